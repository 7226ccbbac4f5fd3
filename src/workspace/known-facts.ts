/** Remembers what git has computed from commit ids. That never changes, and starting git is most of what a task costs. */
import { BoundedMap } from '../tasks/state.ts';

const MAX_FACTS = 1_000;
const COMMIT_ID = /^[0-9a-f]{40}(?:[0-9a-f]{24})?$/;

const facts = new BoundedMap<string>(MAX_FACTS);

/** The result of `compute`, which must depend only on the question and the commits. Names of refs are never cached. */
export async function factAbout(
  {
    commits,
    question,
    repository,
  }: { readonly repository: string; readonly question: string; readonly commits: readonly string[] },
  compute: () => Promise<string>,
): Promise<string> {
  if (!commits.every((commit) => COMMIT_ID.test(commit))) return compute();
  const key = [repository, question, ...commits].join('\0');
  const fact = facts.get(key) ?? (await compute());
  facts.set(key, fact);
  return fact;
}
