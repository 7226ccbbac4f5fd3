/** Decides where a GitHub issue stands, from the facts of GitHub and the runs of this clone. */

import type { IssueAttempt } from './attempt.ts';

/** What has become of an attempt. */
export type Fate = 'in-review' | 'landed' | 'merged' | 'rejected' | 'unfinished';

export interface IssueFacts {
  /** The attempts at each issue, oldest first. All maps and sets have the sources of issues as keys, except `pulls`. */
  readonly attempts: ReadonlyMap<string, readonly IssueAttempt[]>;
  /** The state of each pull request, by URL. One that is missing counts as open. */
  readonly pulls?: ReadonlyMap<string, 'CLOSED' | 'MERGED' | 'OPEN'>;
  /** When each issue was last reopened, as wall clock in ms. */
  readonly reopenedAt?: ReadonlyMap<string, number>;
  /** The issues of `--issue`. */
  readonly named?: ReadonlySet<string>;
}

export type PastAttempt = IssueAttempt & { readonly fate: Fate };

/** Where an issue stands, and the attempt that is the reason. */
export type IssueRecord = { readonly source: string; readonly history: readonly PastAttempt[] } & (
  | { readonly state: 'ready'; readonly attempt?: PastAttempt }
  | { readonly state: 'in-review' | 'in-run' | 'landed' | 'merged'; readonly attempt: PastAttempt }
);

export function findIssueRecord(source: string, facts: IssueFacts): IssueRecord {
  const history = (facts.attempts.get(source) ?? []).map((one) => ({ ...one, fate: findFate(one, facts) }));
  const held = history.findLast(({ isHeld }) => isHeld);
  if (held !== undefined) return { source, history, state: 'in-run', attempt: held };
  if (facts.named?.has(source)) return { source, history, state: 'ready' };
  const isReopened = ({ endedAt }: IssueAttempt): boolean => (facts.reopenedAt?.get(source) ?? 0) > endedAt;
  const landed = history.findLast(({ fate }) => fate === 'landed');
  if (landed !== undefined && !isReopened(landed)) return { source, history, state: 'landed', attempt: landed };
  const attempt = history.findLast(({ isFixed, pullRequest }) => isFixed && pullRequest !== undefined);
  if (attempt?.fate !== 'in-review' && attempt?.fate !== 'merged') return { source, history, state: 'ready' };
  return { source, history, state: isReopened(attempt) ? 'ready' : attempt.fate, attempt };
}

function findFate({ isFixed, landedOn, pullRequest }: IssueAttempt, { pulls }: IssueFacts): Fate {
  if (isFixed && landedOn !== undefined) return 'landed';
  if (!isFixed || pullRequest === undefined) return 'unfinished';
  return ({ CLOSED: 'rejected', MERGED: 'merged', OPEN: 'in-review' } as const)[pulls?.get(pullRequest) ?? 'OPEN'];
}
