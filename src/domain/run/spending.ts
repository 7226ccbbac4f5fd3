import type { TaskJson } from '../task/task.ts';
import { addUsage, isNothing, NO_USAGE, type Usage, usageSince } from '../task/usage.ts';

/** What one attempt has used. `null`: not known. */
export interface Spending {
  /** Null: of tasks that the log no longer keeps. */
  readonly task: string | null;
  /** An instance, a claimant, or `reviewer` for all reviews of the task. */
  readonly agent: string | null;
  readonly model: string | null;
  /** End of the attempt, or its beginning while it lasts: wall clock in ms. */
  readonly at: number | null;
  readonly usage: Usage;
}

/** What the attempts at a task have used. Together it is all that the task has used. */
export function spendingOf(task: TaskJson): readonly Spending[] {
  const { agent, endedAt, history, id, reviewUsage = NO_USAGE, submittedAt, usage } = task;
  const attempts = (history ?? []).flatMap((attempt): readonly Spending[] => {
    if (attempt.usage === null || isNothing(attempt.usage)) return [];
    const at = attempt.endedAt ?? attempt.startedAt;
    return [{ task: id, agent: attempt.agent, model: attempt.usage.model ?? null, at, usage: attempt.usage }];
  });
  const at = endedAt ?? attempts.at(-1)?.at ?? submittedAt ?? null;
  const reviews = { task: id, agent: 'reviewer', model: reviewUsage.model ?? null, at, usage: reviewUsage };
  const known = isNothing(reviewUsage) ? attempts : [...attempts, reviews];
  const rest = restOf(usage ?? NO_USAGE, known);
  if (rest === undefined) return known;
  // Attempts before those that are kept; or all, if a member of the first release has answered.
  const whose = history === undefined ? { agent, at: endedAt } : { agent: null, at: submittedAt ?? null };
  return [{ task: id, ...whose, model: rest.model ?? null, usage: rest }, ...known];
}

/** All that a swarm has used: `total` includes tasks that it no longer keeps. */
export function spendingOfSwarm(tasks: Iterable<TaskJson>, total: Usage): readonly Spending[] {
  const known = [...tasks].flatMap(spendingOf);
  const rest = restOf(total, known);
  if (rest === undefined) return known;
  return [{ task: null, agent: null, model: rest.model ?? null, at: null, usage: rest }, ...known];
}

function restOf(total: Usage, known: readonly Spending[]): Usage | undefined {
  const rest = usageSince(
    known.reduce((sum, { usage }) => addUsage(sum, usage), NO_USAGE),
    total,
  );
  return isNothing(rest) && rest.partialCalls === undefined ? undefined : rest;
}
