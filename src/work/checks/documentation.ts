/** Recognizes the resolution of a conflict that has changed nothing but documentation. */

import { posix } from 'node:path';
import { Objects } from '../git/objects.ts';
import { excludingOmitted } from '../git/omitted-paths.ts';
import { gitIn, type Worktree } from '../git/place.ts';
import { TreeMerger } from '../git/tree-merger.ts';
import { isDocumentPath, PROSE } from '../worktree/conflicts/documents.ts';
import type { Range } from '../worktree/diff/review-diff.ts';
import { isTestFile } from '../worktree/files/test-files.ts';
import { findInstructions } from '../worktree/open/changed-instructions.ts';
import { readTexts } from './earlier-tests/earlier-tree.ts';

/** Manifests and settings, which name documents to package them. */
const SETTINGS = /(?:\.(?:json|toml|ya?ml|cfg|in|gemspec)|(?:^|\/)(?:\.\w+ignore|\.gitattributes|CODEOWNERS))$/;
const DOCTEST = /^\s*>>> /m;

/**
 * The files in which `later`, the worktree's commit, differs from git's merge of `earlier` with its start. Undefined unless that
 * merge has conflicts, and all these files are documentation that no agent, test, code or one of the `commands` uses.
 *
 * @throws SwarmError BAD_INPUT if git no longer has the earlier commits.
 */
export async function findResolvedDocuments(
  worktree: Worktree,
  { commands, earlier, later }: Record<'earlier' | 'later', Range> & { readonly commands: string },
): Promise<readonly string[] | undefined> {
  const objects = new Objects(worktree.place, undefined);
  const merger = new TreeMerger(worktree, undefined);
  try {
    const read = await merger.read([later.start, earlier.commit]);
    const merged = await merger.apply(read(later.start), earlier.start, read(earlier.commit));
    if ('tree' in merged) return undefined;
    const edits = await objects.changes(await merger.resolve(merged.conflicts, later.commit), later.commit);
    const paths = [...merged.conflicts, ...edits.map(({ path }) => path)];
    if (!paths.every((path) => isDocumentPath(path) && !commands.includes(posix.extname(path)))) return undefined;
    const trees = await Promise.all([earlier.commit, later.start, later.commit].map((one) => objects.tree(one)));
    const versions = trees.flat().filter(({ path }) => paths.includes(path));
    if (versions.some(({ mode }) => mode !== '100644')) return undefined;
    const ids = versions.map(({ id }) => id);
    const texts = await readTexts(worktree, ids);
    if (ids.some((id) => !texts.has(id) || DOCTEST.test(texts.get(id) ?? ''))) return undefined;
    const instructions = await findInstructions(worktree, later.start, paths);
    return instructions.length > 0 || (await isUsedByCode(worktree, later, paths)) ? undefined : paths;
  } finally {
    await merger.close();
  }
}

/** Whether a test, other code or a setting for tests has the name of one of the files, before or after the change. */
async function isUsedByCode(worktree: Worktree, { commit, start }: Range, paths: readonly string[]): Promise<boolean> {
  const omitted = await excludingOmitted(worktree.place.repository);
  const args = ['grep', '-I', '-z', '--no-color', '--no-line-number', '--no-column', '--fixed-strings', '-f', '-'];
  const input = paths.map((path) => posix.basename(path)).join('\n');
  const { stdout } = await gitIn(worktree, [...args, start, commit, '--', ...omitted], { input, exitCodes: [1] });
  return [...stdout.matchAll(/^\w+:([^\0]+)\0(.*)/gm)].some(
    ([, path = '', line = '']) => isTestFile(path) || (SETTINGS.test(path) ? /test/i.test(line) : !PROSE.test(path)),
  );
}
