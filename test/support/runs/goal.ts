import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { type Ended, eventually, killAll, openProject, type Project } from '../process/harness.ts';
import { TestRepository } from '../worktree/repository.ts';

const CODER = 'echo x > "$TASK_ID.txt"; echo DONE';
const TESTER = `[ -e connect.txt ] && status=met || status=unmet
  printf 'VERDICT %s: {"criteria": [{"id": "c1", "status": "%s", "evidence": "ran ls"}]}' "$RAFT_REVIEW_ID" $status`;
const PLANNER = `echo '{"tasks": [{"id": "connect", "title": "Connect", "prompt": "Write connect.txt."}]}'`;

/** A plan whose task `library` leaves its criterion unmet. The planner adds `connect`, which meets it. */
export class GoalProject {
  readonly repository = new TestRepository();
  readonly project: Project = openProject();
  readonly file: string;

  constructor(keys: object = {}) {
    this.repository.commit({ 'base.txt': 'base\n' });
    this.file = this.writePlan(keys);
  }

  writePlan(keys: object): string {
    const plan = {
      workspace: 'worktree',
      into: 'main',
      agents: 1,
      criteria: ['connect.txt exists.'],
      executor: this.#executor('coder', CODER),
      tester: { executor: this.#executor('tester', TESTER) },
      planner: { executor: this.#executor('planner', PLANNER) },
      tasks: [{ id: 'library', prompt: 'Write library.txt.' }],
    };
    return this.project.write('plan.json', JSON.stringify({ ...plan, ...keys }));
  }

  #executor(name: string, script: string): string {
    const prelude = `here='${this.project.folder}'
      echo "$TASK_ID $(git -C '${this.repository.top}' rev-list --count main)" >> "$here/calls"
      if [ -e "$here/hold-$TASK_ID" ]; then rm "$here/hold-$TASK_ID"; exec sleep 600; fi\n`;
    return `exec: bash ${this.project.write(`${name}.sh`, prelude + script)}`;
  }

  command(...args: readonly string[]): Promise<Ended> {
    return this.project.run(args, { cwd: this.repository.top });
  }

  /** Starts a command, and kills it and all workers while the agent of `task` works. */
  async killDuring(task: string, args: readonly string[]): Promise<Ended> {
    const { project, repository } = this;
    project.write(`hold-${task}`, 'x');
    const { ended } = project.start(args, { cwd: repository.top });
    await eventually(`the agent of ${task}`, () => project.read(`hold-${task}`) === '');
    await killAll(project.folder);
    return ended;
  }

  async show(): Promise<{ readonly run: RunJson; readonly tasks: readonly TaskJson[] }> {
    return JSON.parse((await this.command('runs', 'show', '--json')).stdout);
  }

  /** For each call of an agent: its task, and the number of commits on main at that time. */
  calls(): readonly string[] {
    return this.project.read('calls').trim().split('\n');
  }

  filesOnMain(): readonly string[] {
    return this.repository.git('ls-tree', '--name-only', 'main').split('\n');
  }
}
