/** Combines the tries that this clone knows with those that GitHub has records of. */

import type { IssueTry } from './issue-try.ts';

/**
 * The `own` tries, and the `recorded` ones that they lack. One try may have several records: a comment, the pull requests of an
 * early part and of the rest, and that of its revert. The last one with an outcome counts. Another pull request remains as an
 * unfinished try, because people may answer there too.
 */
export function joinTries(own: readonly IssueTry[], recorded: readonly IssueTry[]): readonly IssueTry[] {
  const identify = ({ source, startedAt }: IssueTry): string => `${source} ${startedAt}`;
  const known = new Map(own.map((issueTry) => [identify(issueTry), issueTry]));
  const added = [...Map.groupBy(recorded, identify)].flatMap(([key, copies]) => {
    const chosen = known.get(key) ?? copies.findLast(({ outcome }) => outcome !== 'unfinished') ?? copies[0];
    if (chosen === undefined) return [];
    const others = copies.filter(({ pullRequest }) => pullRequest !== undefined && pullRequest !== chosen.pullRequest);
    const { pendingRevert } = copies.findLast((one) => one.pendingRevert) ?? {};
    return [...others.map(withoutOutcome), ...(known.has(key) ? [] : [{ ...chosen, pendingRevert }])];
  });
  return [...own, ...added];
}

/** A try that decides nothing, and only adds the comments of its pull request to its issue. */
export function withoutOutcome(issueTry: IssueTry): IssueTry {
  return { ...issueTry, outcome: 'unfinished', startedAt: 0 };
}
