import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { GoalLog } from './goal-log.ts';

const ITEMS = Object.entries({ i1: 'a', i2: 'b' }).map(([id, task]) => ({ id, text: id, coveredBy: [task], item: {} }));
export const GOAL = { criteria: ITEMS, assumptions: [], tester: {}, planner: {}, unfinished: 'skip' };
export const HARD = { maxTokens: 1200, hardBudget: true };

/** A backlog whose task `a` does item i1, and `b` i2. */
export class ReserveLog extends GoalLog {
  readonly #changes: object;

  constructor(limits: object = HARD, changes: object = {}) {
    super();
    this.#changes = changes;
    this.ok({ kind: 'raise-level', level: LATEST_LEVEL });
    this.resumeWith(limits);
    for (const name of ['a', 'b']) this.add(name);
  }

  resumeWith(limits: object): void {
    this.resume({ ...GOAL, ...this.#changes }, limits);
  }

  get budget() {
    return this.run('r').budget;
  }

  /** Reports the total of an attempt, in tokens and in millionths of a dollar alike. Returns the events of the budget. */
  spend(name: string, amount: number, turns = amount) {
    const usage = { ...NO_USAGE, turns, inputTokens: amount, costMicros: amount };
    const { events } = this.apply({ kind: 'report-usage', ...this.held(name), usage });
    return events.filter(({ type }) => type === 'budget');
  }

  /** Merges `a`, and lets `b` work until it is stopped with 300 of 1200 tokens left. */
  reachReserve(): this {
    this.work('a');
    this.spend('b', 900);
    this.ok({ kind: 'release', ...this.held('b'), reason: 'stopped' });
    return this;
  }

  judge(name: string, status: 'met' | 'unmet'): void {
    const { check, ...rest } = this.verdicts(0);
    const outcome = { is: status === 'met' ? 'done' : 'partial' };
    const criteria = [{ id: 'i1', text: 'i1', status, evidence: 'ran it', outcome }];
    const result = { ...rest, check: { ...check, criteria } };
    if (status === 'met') this.ok({ kind: 'complete', ...this.held(name), result });
    else this.stop(name, { code: 'GOAL_UNMET', result });
  }
}
