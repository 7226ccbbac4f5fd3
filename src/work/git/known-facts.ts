/** Remembers what git has computed from commit ids. That never changes, and starting git is most of what a task costs. */
import { BoundedMap } from '#domain/machine/state.ts';

const MAX_FACTS = 1_000;
/**
 * The length of the longest fact that is cached. With `MAX_FACTS`, this limits the memory. A longer fact is computed
 * each time.
 */
const MAX_FACT_CHARS = 16_384;

const facts = new BoundedMap<string>(MAX_FACTS);

/** True for a full id, and false for the name of a ref. */
export function isCommitId(name: string): boolean {
  return /^[0-9a-f]{40}(?:[0-9a-f]{24})?$/.test(name);
}

/** True if both are the same full id. Equal names of refs do not count, because such a ref may be missing. */
export function isSameCommit(one: string, other: string): boolean {
  return one === other && isCommitId(one);
}

/** The result of `compute`, which must depend only on the question and the commits. Names of refs are never cached. */
export async function factAbout(
  {
    commits,
    question,
    repository,
  }: { readonly repository: string; readonly question: string; readonly commits: readonly string[] },
  compute: () => Promise<string>,
): Promise<string> {
  if (!commits.every(isCommitId)) return compute();
  const key = [repository, question, ...commits].join('\0');
  const fact = facts.get(key) ?? (await compute());
  if (fact.length <= MAX_FACT_CHARS) facts.set(key, fact);
  return fact;
}
