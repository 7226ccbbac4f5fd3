import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { toJson } from '#domain/task/task-json.ts';
import { testerQuestion } from '#work/attempt/goal/tester.ts';
import { CommandWatch } from '#work/executors/calls/command-watch.ts';
import { GoalLog } from './goal-log.ts';

const item = (id: string, coveredBy: string | undefined, more: object = {}) => ({
  ...{ id, text: `Title of ${id}`, coveredBy: coveredBy && [coveredBy] },
  item: { source: `acme/app#${id.slice(1)}`, ...more },
});

const ITEMS = [
  item('i1', 'a'),
  item('i2', 'a'),
  item('i3', undefined, { outcome: { is: 'open', reason: 'Red or blue?' } }),
  item('i4', undefined, { outcome: { is: 'duplicate', of: 'i2' } }),
];

/** A `GoalLog` with a backlog. Task `a` covers i1 and i2, i3 is open, and i4 is a duplicate of i2. */
export class BacklogLog extends GoalLog {
  constructor(goal: object = {}) {
    super();
    this.ok({ kind: 'raise-level', level: LATEST_LEVEL });
    this.resume({ criteria: ITEMS, ...goal });
    this.add('a');
  }

  get tasks() {
    return [...this.machine.tasks.values()].map(toJson);
  }

  /** The states of the items, in their order. */
  get outcomes(): string {
    return this.goal.items.map(({ state }) => state).join(' ');
  }

  /** Merges task `a`, whose coder reports `more`. */
  deliver(more: object = {}): this {
    this.enqueue('a');
    this.merge('a');
    this.ok({ kind: 'complete', ...this.held('a'), result: { status: 'done', summary: '', ...more } });
    return this;
  }

  /** The question for a new tester, which is a program. */
  ask() {
    const name = this.addCheck();
    const { commit, tree } = this.verdicts(0).check;
    const question = testerQuestion({
      ...{ checkout: '/checkout', id: 'f00', commit, tree, restored: [] },
      commands: new CommandWatch(),
      agent: { executor: { name: 'program' }, definition: {} },
      goal: this.run('r').plannedGoal,
      record: this.task(`r/${name}`),
      tasks: () => [...this.machine.tasks.values()],
    });
    return { ...question, name };
  }

  /** A tester confirms the planner's claims and finds the rest done, except for `changes`. Returns its errors. */
  judge(changes: Readonly<Record<string, object>> = {}): readonly string[] | undefined {
    const { name, read } = this.ask();
    const criteria = ITEMS.map(({ id, item: { outcome } }) => ({
      ...{ id, status: 'met', evidence: `ran ${id}`, outcome: outcome && { is: outcome.is } },
      ...changes[id],
    }));
    const answer = read({ output: '', denied: [], structured: { criteria } });
    const end = answer.fallback ?? answer;
    this.ok({ ...end, ...this.held(name), kind: end.kind === 'failed' ? 'fail' : 'complete' });
    return answer.errors;
  }
}
