/**
 * Finds the commits of a result that fail the earlier tests. Pure.
 *
 * The source of the result first runs with all unjudged edits of tests undone, which is one run if it passes. After a failure,
 * the edits are halved until those that hide it are found. Each of these is then tried on the source of its own task. If it
 * passes there, a later commit has broken the tests, and a bisection finds that one.
 */

import type { Judgement } from './judge.ts';

/** A commit of the result. */
export interface ResultCommit {
  /** Equal for the commits that are repaired or taken out together, such as those of one item. */
  readonly owner: string;
  readonly task: string;
  /**
   * - `due`: its task has edited tests, and their earlier versions have yet to pass.
   * - `accepted`: a reviewer or a user has accepted its task's edits, which may change what the tests expect.
   * - `passed`: the earlier versions of its task's edits have passed.
   */
  readonly edits: 'accepted' | 'due' | 'none' | 'passed';
}

/** The runs that the search needs. */
export interface BlamePort<C> {
  /** Judges the source of the result, or that of the commit `source`, with the tests as they are without the commits `undone`. */
  judge(undone: readonly C[], source?: C): Promise<Judgement>;
  /** Whether the tests that these commits edit mention one of these names. It only chooses what is tried first. */
  mentions(commits: readonly C[], names: readonly string[]): Promise<boolean>;
}

type FailedJudgement = Exclude<Judgement, { readonly kind: 'no-tests' | 'passed' }>;

/** Earlier tests that fail. */
export interface Blame<C> {
  /** The commits that have edited them. They have one owner. */
  readonly editors: readonly C[];
  /** The commit whose owner has broken them. */
  readonly culprit: C;
  readonly judgement: FailedJudgement;
}

/** The failures of the earlier tests in a result with these `commits`, oldest first. Empty if they pass. */
export async function blameEarlierTests<C extends ResultCommit>(
  commits: readonly C[],
  port: BlamePort<C>,
): Promise<readonly Blame<C>[]> {
  const due = commits.filter(({ edits }) => edits === 'due');
  return (await search([...Map.groupBy(due, ({ owner }) => owner).values()], commits, port)) ?? [];
}

/** The failures that the edits of these groups of commits hide in the result. Undefined if they hide none. */
async function search<C extends ResultCommit>(
  groups: readonly (readonly C[])[],
  commits: readonly C[],
  port: BlamePort<C>,
): Promise<readonly Blame<C>[] | undefined> {
  const judgement = await port.judge(withLater(groups.flat(), commits, ['none']));
  if (!isFailed(judgement)) return undefined;
  if (groups.length > 1) {
    const named: (readonly C[])[] = [];
    for (const group of groups) if (await port.mentions(group, failingIn(judgement))) named.push(group);
    const first = named.length > 0 && named.length < groups.length ? named : groups.slice(0, groups.length / 2);
    const rest = groups.filter((group) => !first.includes(group));
    const found = [await search(first, commits, port), await search(rest, commits, port)];
    // Both halves pass if each hides the failure by itself.
    if (found.some(Boolean)) return found.flatMap((half) => half ?? []);
  }
  const blames: Blame<C>[] = [];
  for (const editors of groups) blames.push(...(await findCulprit({ editors, judgement }, commits, port)));
  return blames;
}

/** Blames the editors if their own source fails too, and otherwise the first later commit that does, unless it is accepted. */
async function findCulprit<C extends ResultCommit>(
  { editors, judgement }: Omit<Blame<C>, 'culprit'>,
  commits: readonly C[],
  port: BlamePort<C>,
): Promise<readonly Blame<C>[]> {
  const last = editors.reduce((_, next) => next);
  // The commits within a task have not been verified, so its last one stands for it.
  const end = commits.findLastIndex(({ task }) => task === last.task);
  const own = await port.judge(editors, commits[end]);
  if (isFailed(own)) return [{ editors, culprit: last, judgement: own.kind === 'failed' ? own : judgement }];
  let found: Blame<C> | undefined;
  for (let [from, to] = [end + 1, commits.length]; from < to;) {
    const middle = Math.floor((from + to) / 2);
    const upTo = commits.slice(0, middle + 1);
    const culprit = commits[middle] ?? last;
    const tried = await port.judge(withLater(editors, upTo, ['due', 'none']), culprit);
    if (tried.kind === 'failed' && sharesFailure(tried, judgement))
      [found, to] = [{ editors, culprit, judgement: tried }, middle];
    else from = middle + 1;
  }
  return found === undefined || found.culprit.edits === 'accepted' ? [] : [found];
}

/** `editors` and the later commits of these `kinds`, whose new tests may need what the editors have added. */
function withLater<C extends ResultCommit>(
  editors: readonly C[],
  commits: readonly C[],
  kinds: readonly C['edits'][],
): readonly C[] {
  const start = commits.findIndex((commit) => editors.includes(commit));
  return commits.filter((commit, at) => editors.includes(commit) || (at > start && kinds.includes(commit.edits)));
}

function isFailed(judgement: Judgement): judgement is FailedJudgement {
  return judgement.kind !== 'passed' && judgement.kind !== 'no-tests';
}

/** The names of the failing tests, as far as they are known. */
export function failingIn(judgement: Judgement): readonly string[] {
  return judgement.kind === 'failed' ? judgement.failing : [];
}

/** False if both name their failing tests, and have none in common. */
function sharesFailure(one: Judgement, other: Judgement): boolean {
  const [names, others] = [failingIn(one), failingIn(other)];
  return names.length === 0 || others.length === 0 || names.some((name) => others.includes(name));
}
