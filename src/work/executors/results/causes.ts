/** Builds the failures of an executor that have a `FailureCause`. */

import { SwarmError } from '#base/errors/errors.ts';
import { budgetRemedy, unenforcedBudgetReason } from '#base/errors/reasons.ts';
import { present } from '#base/values/present.ts';
import type { FailureCause, SharedLimit } from '#domain/task/cause.ts';
import { causeText } from '#views/cause-text.ts';
import type { ExecutionResult } from '../port.ts';

/** A cause with the reason of the task that it parks. */
export interface ExplainedFailure {
  readonly reason: string;
  readonly cause: FailureCause;
}

const TASK_KEYS = { cost: 'maxCostUsd', token: 'maxTokens' } as const;

/** The owner of a budget: the task, a run, or the swarm if there is no `runId`. */
export type BudgetOwner = 'task' | { readonly runId?: string | undefined };

/** The failure for a limit that cannot be enforced. `advice` continues the sentence that asks to remove the limit. */
export function unenforcedBudget(
  kind: SharedLimit['kind'],
  owner: BudgetOwner,
  { advice, why }: Record<'advice' | 'why', string>,
): ExplainedFailure {
  const removal = owner === 'task' ? `remove \`${TASK_KEYS[kind]}\` from the task` : budgetRemedy(owner.runId);
  const cause: FailureCause = {
    kind: 'unenforced-budget',
    problem: `${unenforcedBudgetReason(kind)}: ${why}`,
    remedy: removal + advice,
    ...(owner !== 'task' && { limit: { kind, ...present({ runId: owner.runId }) } }),
  };
  return { reason: causeText(cause), cause };
}

/** The error of a client that cannot start until the user has corrected its settings. `tip` is a sentence after the remedy. */
export function settingsError({
  problem,
  remedy,
  tip,
}: Record<'problem' | 'remedy', string> & { readonly tip?: string }): SwarmError {
  const end = tip === undefined ? '' : `. ${tip}`;
  const failureCause: FailureCause = { kind: 'settings', problem, remedy: remedy + end };
  return new SwarmError('BAD_INPUT', `${causeText({ problem, remedy })} and retry the task${end}`, { failureCause });
}

/** The reason that an error gives, and its cause if it is a `settingsError`. */
export function explanationOf({ details, message }: SwarmError): Pick<ExecutionResult, 'cause' | 'reason'> {
  return { reason: message, ...present({ cause: details.failureCause as FailureCause | undefined }) };
}
