/** Reads the numbered lines of a change from git, and writes the trees of its parts. No filter or diff driver runs. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { inTemporaryFolder, writeFile } from '#base/shell/files.ts';
import { present } from '#base/values/present.ts';
import { type Change, isPresent, Objects } from '../../git/objects.ts';
import { type AbortOptions, gitAt, type Worktree } from '../../git/place.ts';
import { editTree, isFile, modeOf, type Version } from '../../git/versions.ts';
import { type Assignment, type DiffLine, type FileDiff, fileAtPart, type NumberedChange } from './lines.ts';

/** The size above which a file counts as binary. As a number of context lines, it makes a diff show all of a smaller file. */
const MAX_FILE_BYTES = 1024 * 1024;

/**
 * The files that differ between two commits. Only a text file that is added or edited in place has `lines`.
 *
 * @throws SwarmError as `runGit` does.
 */
export async function readFileDiffs(
  { place }: Pick<Worktree, 'place'>,
  { commit, signal, start }: AbortOptions & Record<'commit' | 'start', string>,
): Promise<readonly FileDiff[]> {
  const changes = await new Objects(place, signal).changesWithRenames(start, commit);
  const patch = await inTemporaryFolder(async (folder) => {
    const format = ['-p', '-M', '--full-index', '--diff-filter=AM', '--histogram', `--unified=${MAX_FILE_BYTES}`];
    const settings = [`core.bigFileThreshold=${MAX_FILE_BYTES}`, 'diff.suppressBlankEmpty=false'];
    await gitAt(place, ['diff-tree', '-r', ...format, `--output=${join(folder, 'diff')}`, start, commit], {
      settings,
      signal,
    });
    return readFile(join(folder, 'diff'), 'latin1');
  });
  const linesByBlobs = new Map(patch.split(/(?<=\n)(?=diff --git )/).map(parseFilePatch));
  return changes.map((change) => toFileDiff(change, linesByBlobs));
}

/** The key `OLD..NEW` of the two blobs of a patch, and its lines. A binary or empty file has none. */
function parseFilePatch(patch: string): readonly [string, readonly DiffLine[] | undefined] {
  const [, blobs = ''] = /\nindex (\w+\.\.\w+)/.exec(patch) ?? [];
  const at = patch.indexOf('\n@@ ');
  if (at === -1) return [blobs, undefined];
  const matches = patch.slice(patch.indexOf('\n', at + 1) + 1).matchAll(/([ +-])([^\n]*)\n(\\[^\n]*\n)?/g);
  const lines = Array.from(matches, ([, sign, text, unended]) => ({ sign, text: unended ? text : `${text}\n` }));
  return [blobs, lines as DiffLine[]];
}

function toFileDiff(change: Change, linesByBlobs: ReadonlyMap<string, readonly DiffLine[] | undefined>): FileDiff {
  const { id, mode, path } = change;
  const [earlier] = change.before;
  const before = earlier && `${earlier.mode} ${earlier.id}`;
  const after = isPresent(change) ? `${mode} ${id}` : undefined;
  if (earlier !== undefined && earlier.path !== path) return { path, from: earlier.path, before, after };
  const isText = isFile(after) && isFile(before ?? after);
  const lines = isText ? linesByBlobs.get(`${earlier?.id ?? '0'.repeat(id.length)}..${id}`) : undefined;
  return { path, before, after, ...present({ lines }) };
}

/** `diffs` in which the files at these positions, counted from 1, have one number each. */
export function withWholeFiles(diffs: readonly FileDiff[], positions: readonly number[]): readonly FileDiff[] {
  const whole = new Set(positions);
  return diffs.map(({ lines, ...file }, at) => ({ ...file, ...(lines && !whole.has(at + 1) && { lines }) }));
}

/**
 * Writes the tree of `start` with the parts of a change up to the index `upTo`, and returns its id.
 *
 * @throws SwarmError as `runGit` does.
 */
export async function writePartTree(
  checkout: Worktree,
  { files }: NumberedChange,
  { assignment, start, upTo }: { readonly assignment: Assignment; readonly start: string; readonly upTo: number },
): Promise<string> {
  const entries = new Map<string, Version>();
  for (const file of files) {
    const version = fileAtPart(file, assignment, upTo);
    if (version === 'before') continue;
    if (file.from !== undefined && !entries.has(file.from)) entries.set(file.from, undefined);
    entries.set(
      file.path,
      version === 'after' ? file.after : `${modeOf(file.after)} ${await writeBlob(checkout, version.text)}`,
    );
  }
  return editTree(checkout, start, entries);
}

/** Stores bytes, which standard input would encode as UTF-8. */
function writeBlob({ place }: Worktree, text: string): Promise<string> {
  return inTemporaryFolder(async (folder) => {
    const file = join(folder, 'blob');
    await writeFile(file, Buffer.from(text, 'latin1'));
    return (await gitAt(place, ['hash-object', '-w', '--no-filters', '--', file])).stdout.trim();
  });
}
