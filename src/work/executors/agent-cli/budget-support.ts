import { isBound, NO_USAGE, tokensOf, type UsageLimits } from '#domain/task/usage.ts';
import type { Execution, ExecutionResult } from '../port.ts';
import { type ExplainedFailure, unenforcedBudget } from '../results/causes.ts';
import { type AgentClient, modelOf } from './client.ts';

/** Whether a client reports the usage that each kind of budget limits. */
type Reported = Readonly<Record<'cost' | 'token', boolean>>;

const NOTHING: Reported = { cost: false, token: false };

const LIMITS = [
  { kind: 'cost', limit: (from: UsageLimits) => from.maxCostMicros },
  { kind: 'token', limit: (from: UsageLimits) => from.maxTokens },
] as const;

/** Rejects the budgets that cannot be enforced with the usage that a client reports. */
export class BudgetSupport {
  readonly #client: Pick<AgentClient, 'reports' | 'title'>;
  /** The kinds of usage that each model has reported. Kept so that not every task makes one call outside the budget. */
  readonly #seen = new Map<string | undefined, Reported>();

  constructor({ lacksPrices, reports, title }: Pick<AgentClient, 'lacksPrices' | 'reports' | 'title'>) {
    // Only an answer shows whether such a client knows the price of its model.
    this.#client = { reports: lacksPrices ? 'unknown' : reports, title };
  }

  /** Returns a failure if it is known before the call that a budget cannot be enforced. */
  errorBefore(execution: Execution): ExplainedFailure | undefined {
    const { reports } = this.#client;
    const declared = { cost: reports === 'cost', token: reports !== 'nothing' };
    const reported = reports === 'unknown' ? this.#seen.get(modelOf(execution)) : declared;
    return reported && this.#errorOf(execution, reported);
  }

  /** Returns `result`, or a failure that parks the task if it is an answer without the usage that a budget limits. */
  apply(execution: Execution, result: ExecutionResult): ExecutionResult {
    // An agent that has said nothing may not have reached its model.
    if (this.#client.reports !== 'unknown' || result.outcome !== 'completed' || result.doubt === 'silent')
      return result;
    const { usage = NO_USAGE } = result;
    const before = this.#seen.get(modelOf(execution));
    const reported = { cost: before?.cost || usage.costMicros > 0, token: before?.token || tokensOf(usage) > 0 };
    // An answer without a result may be an error message, which shows nothing about other answers.
    if (result.doubt === undefined) this.#seen.set(modelOf(execution), reported);
    const failure = this.#errorOf(execution, result.usage === undefined ? NOTHING : reported);
    return failure === undefined ? result : { ...result, outcome: 'failed', ...failure, next: 'park' };
  }

  #errorOf({ budget, swarmBudget }: Execution, reported: Reported): ExplainedFailure | undefined {
    const missing = LIMITS.find(
      ({ kind, limit }) => !reported[kind] && (isBound(limit(budget)) || isBound(limit(swarmBudget))),
    );
    if (missing === undefined) return undefined;
    return unenforcedBudget(missing.kind, isBound(missing.limit(swarmBudget)) ? swarmBudget : 'task', {
      why: `${this.#client.title} does not report this usage`,
      advice: ', or use another executor',
    });
  }
}
