/** A repository with a shell script as its planner. */
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { GoalRequest, PlanningEvent } from '#runs/planning/goal-plan.ts';
import type { RunContext } from '#runs/record/context.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { TestRepository, write } from '../worktree/repository.ts';

export class PlanningBench {
  readonly repository = new TestRepository('shop');
  readonly events: PlanningEvent[] = [];
  readonly warnings: string[] = [];
  /** Outside the repository. A planner's script knows it as `$OUT`. */
  readonly out = join(this.repository.folder, 'planner');

  /** Without `files` the repository has no commit. */
  constructor(files?: Readonly<Record<string, string>>) {
    mkdirSync(this.out);
    if (files !== undefined) this.repository.commit(files);
  }

  context({ cwd = this.repository.top, environment = process.env } = {}): RunContext {
    return {
      project: openProject({ cwd, environment }),
      cwd,
      environment,
      identity: { name: 'test', version: '0.0.0' },
      warn: (text) => this.warnings.push(text),
      removeLog: async () => undefined,
    };
  }

  /** A request whose planner runs `script`, and then prints the answer of its attempt, or else the last one. */
  request(answers: readonly unknown[], script = '') {
    for (const attempt of [1, 2, 3, 4]) {
      const answer = answers[attempt - 1] ?? answers.at(-1);
      write(this.out, { [`answer-${attempt}`]: typeof answer === 'string' ? answer : JSON.stringify(answer) });
    }
    const body = `cat > "$OUT/prompt-$RAFT_PLAN_ATTEMPT"\n${script}\ncat "$OUT/answer-$RAFT_PLAN_ATTEMPT"\n`;
    write(this.out, { 'planner.sh': `OUT='${this.out}'\n${body}` });
    const executor = `exec: /bin/sh ${this.out}/planner.sh` as const;
    const onEvent = (event: PlanningEvent): void => void this.events.push(event);
    return { goal: 'Sell roses', executor, onEvent } satisfies GoalRequest;
  }

  /** A file that the planner has written to `$OUT`, such as `prompt-1`. */
  read(name: string): string | undefined {
    return existsSync(join(this.out, name)) ? readFileSync(join(this.out, name), 'utf8') : undefined;
  }

  /** The checkout, its refs and its worktrees. */
  state(): readonly unknown[] {
    const { git, place } = this.repository;
    return [...this.repository.state(), git('for-each-ref'), git('worktree', 'list'), existsSync(place.root)];
  }
}
