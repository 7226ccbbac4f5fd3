/** Recognizes a resolution of conflicts that has changed only documentation. */

import { posix } from 'node:path';
import { Objects } from '../git/objects.ts';
import { excludingOmitted } from '../git/omitted-paths.ts';
import { gitIn, type Worktree } from '../git/place.ts';
import { TreeMerger } from '../git/tree-merger.ts';
import { CLIENT_FILES } from '../worktree/checkout/instruction-files.ts';
import type { Range } from '../worktree/diff/review-diff.ts';
import { findInstructions } from '../worktree/open/changed-instructions.ts';
import { readTexts } from './earlier-tests/earlier-tree.ts';
import { isTestFile } from './earlier-tests/test-files.ts';

/** Formats of prose. `.txt` also has lists of packages and build scripts, and MDX has code. */
const PROSE = /\.(?:md|markdown|rst)$/i;
/** Where other tools, plugins and products keep texts for models. */
const FOR_MODELS = /(?:^|\/)(?:(?:\.[^/]+|agents|prompts|rules|skills)\/|SKILL\.md$)/i;
const DOCTEST = /^\s*>>> /m;

/**
 * The files in which `later`, the worktree's commit, differs from git's merge of `earlier` with its start. Undefined unless that
 * merge has conflicts, and all these files are documentation that no agent, test or one of the `commands` uses.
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
    return instructions.length > 0 || (await isNamedByTest(worktree, later.commit, paths)) ? undefined : paths;
  } finally {
    await merger.close();
  }
}

function isDocumentPath(path: string): boolean {
  return PROSE.test(path) && !isTestFile(path) && !CLIENT_FILES.test(path) && !FOR_MODELS.test(path);
}

/** Whether a test in `commit` has the name of one of the files. Any Rust source may have tests, or include a document as one. */
async function isNamedByTest(worktree: Worktree, commit: string, paths: readonly string[]): Promise<boolean> {
  const omitted = await excludingOmitted(worktree.place.repository);
  const args = ['grep', '-l', '-z', '--no-color', '--fixed-strings', '-f', '-', commit, '--', ...omitted];
  const input = paths.map((path) => posix.basename(path)).join('\n');
  const found = (await gitIn(worktree, args, { input, exitCodes: [1] })).stdout.split('\0');
  return found.map((name) => name.slice(commit.length + 1)).some((path) => isTestFile(path) || path.endsWith('.rs'));
}
