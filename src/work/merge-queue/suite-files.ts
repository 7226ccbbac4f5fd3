/** Reads and removes the files of test suites in git. */

import type { RequestedWork } from '#domain/commands/queue-command.ts';
import { commitTree, readTexts } from '../checks/earlier-tests/earlier-tree.ts';
import { mayHaveTests, testsIn } from '../checks/weakened/test-cases.ts';
import { isFile, Objects } from '../git/objects.ts';
import type { RunPlace, Worktree } from '../git/place.ts';
import { editTree } from '../git/versions.ts';
import { isTestFile } from '../worktree/files/test-files.ts';
import { type DeclaredTests, suiteOf } from './test-suites.ts';

/** Counts the declarations of tests in the files that the work changes, before and after it. */
export async function countDeclaredTests(place: RunPlace, { commit, start }: RequestedWork): Promise<DeclaredTests> {
  const versions = (await new Objects(place, undefined).changes(start, commit))
    .filter(({ path }) => isSuiteFile(path))
    .flatMap(({ before, ...after }) => [{ ...after, sign: 1 }, ...before.map((entry) => ({ ...entry, sign: -1 }))])
    .filter(isFile);
  const texts = await readTexts(
    { place },
    versions.map(({ id }) => id),
  );
  const declared = new Map<string, number>();
  for (const { id, path, sign } of versions) {
    const count = testsIn(path, texts.get(id)).filter(({ kind }) => kind === 'test').length;
    declared.set(suiteOf(path), (declared.get(suiteOf(path)) ?? 0) + sign * count);
  }
  return declared;
}

/** Writes a commit that has the files of `commit` except those of `suite`. No ref points to it. */
export async function commitWithoutSuite(
  checkout: Worktree,
  { commit, suite }: Record<'commit' | 'suite', string>,
): Promise<string> {
  const entries = await new Objects(checkout.place, undefined).tree(commit);
  const files = entries.filter(({ path }) => isSuiteFile(path) && suiteOf(path) === suite);
  const tree = await editTree(checkout, commit, new Map(files.map(({ path }) => [path, undefined])));
  return commitTree(checkout, tree, commit);
}

function isSuiteFile(path: string): boolean {
  return isTestFile(path) && mayHaveTests(path);
}
