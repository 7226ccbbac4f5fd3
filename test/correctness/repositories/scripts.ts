/** The behaviour of the agents, `setup`, `verify` and the pre-commit hook. */
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { installHook, perform } from './actions.ts';
import { failingPaths, MARKS } from './checks.ts';
import { CONTESTED, conflictProblem, takeSide } from './conflicts.ts';
import { differences, entryOf, put, readCommit, readDirectory } from './files.ts';
import { Editor, type Ledger, type Problem, type TaskLedger } from './ledger.ts';
import type { RemoteShell } from './remote-shell.ts';
import { BRANCH_FILE, SECRET, SUBMODULE, type UserRepository } from './repository.ts';
import type { Point, Scenario } from './scenario.ts';

/** What `setup` and `verify` write with the shape `ROLE-writes-KIND`, relative to the directory of the run. */
const OUTPUT = {
  setup: {
    tracked: 'version.txt',
    untracked: 'db/test.sqlite',
    ignored: 'generated/client.js',
    dependencies: 'node_modules/package/index.js',
  },
  verify: {
    tracked: 'snapshot.txt',
    untracked: 'coverage.out',
    ignored: 'report.local',
    dependencies: '__pycache__/main.pyc',
  },
} as const;

export interface Stage {
  readonly scenario: Scenario;
  readonly repository: UserRepository;
  readonly ledger: Ledger;
  /** Runs `work` while no other such work and no crash happens. @throws Disconnected */
  exclusively(shell: RemoteShell, work: () => unknown): Promise<void>;
  /**
   * Lets happen what the scenario plans for this point. `git` without a step starts to count the commands.
   *
   * @throws Disconnected if that kills the script.
   */
  reach(shell: RemoteShell, point: Point): Promise<void>;
}

const namesConflict = (followUp: string): boolean => followUp.includes(CONTESTED) && /conflict/i.test(followUp);

const BASE_FILE_CONFLICT: Problem = {
  name: BRANCH_FILE,
  correct: (editor) => editor.write(BRANCH_FILE, `${editor.uniqueLine(BRANCH_FILE)}resolved\n`),
};

export class Scripts {
  readonly #stage: Stage;
  /** Resolves the wait of the first task that has changed the contested files. */
  #releaseRival: (() => void) | undefined;
  #sidesTaken = 0;
  #hasConflicted = false;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** @throws Disconnected */
  async serve(shell: RemoteShell): Promise<void> {
    const { ledger, repository } = this.#stage;
    const task = ledger.tasks.get(basename(shell.top));
    if (shell.role !== 'hook' && shell.cwd !== join(shell.top, repository.directory)) {
      ledger.violations.push(`2: ${shell.role} ran in ${shell.cwd}, not in the directory of the run`);
    }
    if (repository.checkouts.some((checkout) => shell.top.startsWith(`${checkout}/`))) {
      ledger.violations.push(`2: ${shell.role} ran below a checkout of the user, whose packages it can find`);
    }
    if (shell.role === 'setup') await this.#setup(shell, task);
    else if (shell.role === 'verify') await this.#verify(shell);
    else if (shell.role === 'hook') await this.#hook(shell);
    else if (task === undefined) throw new Error(`an agent was called for an unknown task in ${shell.top}`);
    else await this.#agent(new Editor(shell, task));
  }

  async #agent(editor: Editor): Promise<void> {
    const { exclusively, ledger, reach, scenario } = this.#stage;
    const { shell, task } = editor;
    const { id } = task.script;
    const prompt = readFileSync(shell.argument, 'utf8');
    // The notes say why a task that the user has retried was parked.
    const isRetried = task.feedback !== task.script.feedback;
    const followUp = prompt.match(isRetried ? /^(follow-up|notes): .*$/gm : /^follow-up: .*$/gm)?.join('\n') ?? '';
    ledger.trace.push(`${id} is called in attempt ${shell.attempt} ${followUp.slice(0, 600)}`);
    if (task.isSubmitted && !namesConflict(followUp)) {
      ledger.violations.push(`4: the agent of ${id} was called although its commit was submitted and not rejected`);
    }
    task.inbox += followUp;
    task.isSubmitted = false;
    task.attempt = shell.attempt;
    await this.#work(editor);
    const isRival = scenario.conflicts.length > 0 && (id === 't1' || id === 't2');
    if (isRival) await this.#contest(editor);
    if (task.inbox !== '') {
      await reach(shell, { at: 'follow-up', step: 0 });
      await exclusively(shell, () => this.#react(editor));
      await reach(shell, { at: 'follow-up', step: 1 });
    }
    await reach(shell, { at: 'git', task: id });
    shell.exit(0, `COMMIT: Finish ${id}`);
  }

  async #work(editor: Editor): Promise<void> {
    const { exclusively, ledger, reach, repository } = this.#stage;
    const { shell, task } = editor;
    const { actions, id } = task.script;
    for (;;) {
      await reach(shell, { at: 'agent', task: id, step: task.progress - 1 });
      if (task.progress > actions.length) return;
      const action = actions[task.progress - 1];
      await exclusively(shell, async () => {
        ledger.trace.push(`${id}: ${action ?? 'start'}`);
        if (action === undefined) editor.write(repository.pathOf(id, 'main.txt'));
        else await perform(action, editor, repository);
        task.progress += 1;
      });
    }
  }

  /** Neither task finishes before both have changed the contested files, so the one that is merged second conflicts. */
  async #contest(editor: Editor): Promise<void> {
    const { exclusively, scenario } = this.#stage;
    const { shell, task } = editor;
    await exclusively(shell, () => {
      if (task.progress > task.script.actions.length + 1) return;
      takeSide(editor, scenario.conflicts);
      task.progress += 1;
      this.#sidesTaken += 1;
    });
    if (this.#sidesTaken === 2) this.#releaseRival?.();
    else {
      await new Promise<void>((resolve) => {
        this.#releaseRival = resolve;
      });
    }
  }

  /** The agent knows only the problems that the follow-up names. */
  async #react(editor: Editor): Promise<void> {
    const { ledger, scenario } = this.#stage;
    const { task } = editor;
    const followUp = task.inbox;
    task.inbox = '';
    if (namesConflict(followUp) && !this.#hasConflicted) {
      this.#hasConflicted = true;
      task.hasConflicted = true;
      for (const kind of scenario.conflicts) task.problems.add(conflictProblem(kind));
    }
    // An agent that has left its start and written that file looks as if it had added the file again.
    if (followUp.includes(`${BRANCH_FILE}: Both sides added`)) task.problems.add(BASE_FILE_CONFLICT);
    for (const problem of task.problems) {
      if (!followUp.includes(problem.name)) continue;
      task.reported.add(problem);
      if (task.feedback === 'ignores') continue;
      ledger.trace.push(`${task.script.id} corrects ${problem.name}`);
      await problem.correct(editor);
      task.problems.delete(problem);
    }
  }

  async #setup(shell: RemoteShell, task: TaskLedger | undefined): Promise<void> {
    const { exclusively, reach, repository } = this.#stage;
    this.#noteBatch(shell);
    this.#writeOutput(shell, 'setup');
    let failure = '';
    // No crash interrupts it, because git cannot repeat a clone of a submodule that was killed.
    await exclusively(shell, async () => {
      if (repository.has('submodule')) failure = await shell.run('git submodule --quiet update --init || echo failed');
    });
    if (repository.has('setup-installs-hook')) await shell.run(installHook('pre-push'));
    if (task !== undefined) await reach(shell, { at: 'setup', task: task.script.id });
    for (const id of shell.batch) await reach(shell, { at: 'clean-setup', task: id });
    shell.exit(failure.endsWith('failed') ? 1 : 0, failure);
  }

  async #verify(shell: RemoteShell): Promise<void> {
    const { ledger, reach, repository } = this.#stage;
    this.#noteBatch(shell);
    const git = repository.gitIn(shell.top);
    const tree = git('rev-parse', 'HEAD^{tree}').trim();
    this.#checkCleanCheckout(shell, tree);
    const failing = failingPaths(shell.top);
    this.#writeOutput(shell, 'verify');
    for (const id of shell.batch) await reach(shell, { at: 'verify', task: id });
    if (shell.isLanding) await reach(shell, { at: 'landing' });
    shell.exit(failing.length === 0 ? 0 : 1, failing.map((path) => `FAIL ${JSON.stringify(path)}`).join('\n'));
    ledger.trace.push(`verify of [${shell.batch}] ${failing.length === 0 ? 'passes' : 'fails'}`);
    if (failing.length === 0) ledger.passed.push({ tree, check: shell.argument });
    for (const task of ledger.tasks.values()) {
      if (failing.some((path) => path.split('/').includes(task.script.id))) task.isSubmitted = false;
    }
  }

  /** The checkout has the files of `tree`, the included file and the output of `setup`, and nothing else. */
  #checkCleanCheckout({ top }: RemoteShell, tree: string): void {
    const { ledger, repository } = this.#stage;
    const expected = readCommit(repository.git, tree);
    const found = readDirectory(top);
    if (repository.has('included-secret')) expected.set('.env', entryOf(SECRET));
    for (const path of this.#outputOf('setup')) {
      // The product may undo a change of a tracked file.
      if (!expected.has(path) || found.get(path) !== expected.get(path))
        expected.set(path, entryOf('output of setup\n'));
    }
    const isExempt = (path: string): boolean => path.split('/')[0] === SUBMODULE || path.startsWith('.husky/_/');
    for (const path of differences(expected, found).filter((other) => !isExempt(other))) {
      ledger.violations.push(`2: verify saw ${JSON.stringify(path)} as ${found.get(path)}, not ${expected.get(path)}`);
    }
  }

  async #hook(shell: RemoteShell): Promise<void> {
    const staged = await shell.run(`git ls-files -- '*${MARKS.unformatted}'`);
    await this.#stage.reach(shell, { at: 'hook', task: basename(shell.top) });
    shell.exit(staged === '' ? 0 : 1, staged);
  }

  #noteBatch({ batch }: RemoteShell): void {
    for (const [id, task] of this.#stage.ledger.tasks) if (batch.includes(id)) task.isSubmitted = true;
  }

  #outputOf(role: keyof typeof OUTPUT): readonly string[] {
    const { repository } = this.#stage;
    const kinds = ['tracked', 'untracked', 'ignored', 'dependencies'] as const;
    const written = kinds.filter((kind) => repository.has(`${role}-writes-${kind}`));
    return written.map((kind) => join(repository.directory, OUTPUT[role][kind]));
  }

  #writeOutput({ top }: RemoteShell, role: keyof typeof OUTPUT): void {
    for (const path of this.#outputOf(role)) put(join(top, path), `output of ${role}\n`);
  }
}
