/** Finds the author's tests that a second pass has removed. The task's start lacks them too, so no other check notices. */
import { MAX_OUTPUT_CHARS } from '#base/limits/tasks.ts';
import { shortened } from '#base/values/text.ts';
import { commitOf, isAncestor, type RunPlace } from '../../git/place.ts';
import { isTestFile } from '../../worktree/files/test-files.ts';
import { finding } from './finding.ts';
import { mayHaveTests, testsIn } from './test-cases.ts';
import { findUndoneTests } from './tests.ts';
import { compareTrees, type FileChange } from './trees.ts';

/** One line for each loss, and the author's lines that are gone, which the task's diff does not show. */
export interface RemovedTests {
  readonly texts: readonly string[];
  readonly output?: string;
}

/** Compares the tests that were added from `start` to `authorCommit` with those of `commit`. */
export async function findRemovedAuthorTests(
  place: RunPlace,
  { authorCommit, commit, start }: Readonly<Record<'authorCommit' | 'commit' | 'start', string>>,
): Promise<RemovedTests> {
  if ((await commitOf(place, authorCommit)) === undefined)
    return {
      texts: [`the author's tests could not be compared: this machine lacks commit ${authorCommit.slice(0, 12)}`],
    };
  const isRead = (path: string): boolean => mayHaveTests(path) || isTestFile(path);
  const added = await (await compareTrees(place, { from: start, to: authorCommit })).changes(isRead);
  const later = await (await compareTrees(place, { from: authorCommit, to: commit })).changes(isRead);
  const originals = new Map(added.map(({ before, path }) => [path, before]));
  const remaining = new Set(later.flatMap(({ after }) => linesOf(after)));
  const losses = later
    .filter(({ path }) => originals.has(path))
    .map((change) => {
      const older = new Set(linesOf(originals.get(change.path)));
      return { ...change, gone: linesOf(change.before).filter((line) => !older.has(line) && !remaining.has(line)) };
    })
    .filter(({ gone }) => gone.length > 0);
  const texts = [
    ...(await findUndoneTests({ added, later })),
    ...losses
      .filter(hasShrunkUnparsed)
      .map(({ path }) => finding({ file: path, line: 1 }, 'lines of tests are removed')),
  ];
  const holds = texts.map((text) => `since the author's commit, ${text}`);
  // A commit that has left the history may have been squashed for a secret, which no reviewer may see.
  if (holds.length === 0 || !(await isAncestor(place, authorCommit, commit))) return { texts: holds };
  const parts = losses
    .filter(({ path }) => texts.some((text) => text.startsWith(path)))
    .map(({ gone, path }) => `Lines of the author that ${path} no longer has:\n${gone.join('\n')}`);
  return { texts: holds, output: shortened(parts.join('\n\n'), MAX_OUTPUT_CHARS) };
}

/** Whether a test file in which no test is recognized, such as a shell script, has become shorter. */
function hasShrunkUnparsed({ after, before, path }: FileChange): boolean {
  const isParsed = testsIn(path, before).some(({ kind }) => kind === 'test');
  return isTestFile(path) && !isParsed && linesOf(after).length < linesOf(before).length;
}

function linesOf(text = ''): readonly string[] {
  return text.split('\n').flatMap((line) => line.trim() || []);
}
