/** Finds the instructions that the work in a task's worktree has changed, and hides those changes from a second pass. */

import { join, relative } from 'node:path';
import { parentsOf } from '#base/values/relative-path.ts';
import { type Entry, LINK_MODE, Objects } from '../../git/objects.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { statIn, textOf } from '../../git/versions.ts';
import { pathsBelow, readFileVersion } from '../../sandbox/paths.ts';
import {
  CLIENT_TEXTS,
  DOCUMENT_FILE,
  instructionNames,
  realPathIn,
  withImports,
} from '../checkout/instruction-files.ts';
import { findLocalInstructions } from '../checkout/local-instructions.ts';
import { uncommittedWork } from '../files/provenance.ts';
import { type Substitute, substituteFiles } from '../files/substitutes.ts';
import { changesAt, redirectImports } from './base-instructions.ts';

type Tree = ReadonlyMap<string, Entry>;

/** The instructions, their links and the documents that they import, that differ between `start` and the worktree's `commit`. */
export async function listChangedInstructions(
  worktree: Worktree,
  { commit, start }: Readonly<Record<'commit' | 'start', string>>,
): Promise<readonly string[]> {
  const changed = (await new Objects(worktree.place, undefined).changes(start, commit)).map(({ path }) => path);
  return changed.length === 0 ? [] : findInstructions(worktree, start, changed);
}

/** The instructions, their links and the documents that they import, among the paths that were `changed` since `start`. */
export async function findInstructions(
  worktree: Worktree,
  start: string,
  changed: readonly string[],
): Promise<readonly string[]> {
  const tree = await readTree(worktree, start);
  const { found, loaded } = selectInstructions(worktree, { changed, roots: [...tree.keys(), ...changed], tree });
  const imported = withImports(worktree.path, loaded, (path) => DOCUMENT_FILE.test(path));
  return changed.filter((path) => found.includes(path) || imported.has(path));
}

/**
 * Substitutes the instructions of `base`, and the user's ignored ones, for those of the worktree, except where `isExempt`. An
 * imported file keeps its changes, as in `redirectImports`.
 */
export async function substituteInstructions(
  worktree: Worktree,
  { base, isExempt }: { readonly base: string; isExempt(path: string): boolean },
): Promise<void> {
  const { repository } = worktree.place;
  const [tree, diff, untracked, local] = await Promise.all([
    readTree(worktree, base),
    gitIn(worktree, ['diff', '--name-only', '--no-renames', '--ignore-submodules=all', '-z', base, '--']),
    uncommittedWork(worktree),
    findLocalInstructions(repository, undefined),
  ]);
  const changed = new Set([...diff.stdout.split('\0').slice(0, -1), ...untracked].filter((path) => !isExempt(path)));
  const { isInstruction } = instructionNames(repository);
  const substitutes = new Map<string, Substitute>();
  for (const path of local.filter(
    (one) => isInstruction(one) || (DOCUMENT_FILE.test(one) && !CLIENT_TEXTS.test(one)),
  )) {
    const version = tree.has(path) || isExempt(path) ? undefined : readFileVersion(join(repository, path));
    if (version === undefined) continue;
    substitutes.set(path, { kind: 'file', ...version, realPath: realPathIn(repository, path) });
    changed.delete(path);
  }
  // A link that is restored may lead to further changes.
  for (let roots = [...changed]; ; roots = []) {
    const { found, loaded } = selectInstructions(worktree, {
      changed: [...changed],
      roots: [...roots, ...tree.keys(), ...local],
      tree,
    });
    for (const path of found) {
      changed.delete(path);
      // A file that has taken the place of a link's directory goes with that directory.
      if (!parentsOf(path).some((one) => tree.has(one)))
        substitutes.set(path, await toSubstitute(worktree, tree.get(path)));
    }
    await substituteFiles(worktree, substitutes);
    if (found.length > 0 || roots.length > 0) continue;
    const write = async (path: string, text: string): Promise<void> => {
      if (!isExempt(path)) await substituteFiles(worktree, new Map([[path, fileWith(Buffer.from(text))]]));
    };
    return redirectImports(worktree, { base, changed: [...changed], loaded, write });
  }
}

/** The `changed` paths that alter the instructions among `roots` or beyond their links, and the files that a client loads. */
function selectInstructions(
  worktree: Worktree,
  { changed, roots, tree }: { readonly tree: Tree } & Readonly<Record<'changed' | 'roots', readonly string[]>>,
): Readonly<Record<'found' | 'loaded', readonly string[]>> {
  const { isInstruction, isLoaded } = instructionNames(worktree.place.repository);
  const isLink = (path: string) => tree.get(path)?.mode === LINK_MODE || statIn(worktree, path)?.isSymbolicLink();
  const isRoot = (path: string) => isInstruction(path) || (CLIENT_TEXTS.test(path) && isLink(path));
  const below = (root: string) => pathsBelow(join(worktree.path, root)).map((path) => relative(worktree.path, path));
  const paths = [...new Set(roots.filter(isRoot).flatMap(below))].filter(isRoot);
  // A link to a directory also leads to scripts, which are the task's code.
  const found = paths.flatMap((path) =>
    changesAt(worktree, path, changed).filter((one) => isInstruction(path) || one.endsWith('.md') || isLink(one)),
  );
  return { found: [...new Set(found)].sort(), loaded: paths.filter(isLoaded) };
}

async function readTree({ place }: Worktree, commit: string): Promise<Tree> {
  return new Map((await new Objects(place, undefined).tree(commit)).map((entry) => [entry.path, entry]));
}

async function toSubstitute(worktree: Worktree, entry: Entry | undefined): Promise<Substitute> {
  if (entry?.mode === LINK_MODE)
    return { kind: 'link', target: (await gitIn(worktree, ['cat-file', 'blob', entry.id])).stdout };
  const text = entry && (await textOf(worktree, entry.path, `${entry.mode} ${entry.id}`));
  return text === undefined ? { kind: 'absent' } : fileWith(Buffer.from(text, 'latin1'));
}

function fileWith(bytes: Buffer): Substitute {
  return { kind: 'file', bytes, isExecutable: false };
}
