/** Combines the start of a task with the user's commits, where no commit has both. */
import { join } from 'node:path';
import { inTemporaryFolder, writeFile } from '#base/shell/files.ts';
import { gitIn, isAncestor, type Worktree } from '../../git/place.ts';
import { loadIndex } from '../../git/temporary-index.ts';
import {
  isFile,
  modeOf,
  objectOf,
  readBlob,
  type Sides,
  setEntries,
  unmergedPaths,
  type Version,
} from '../../git/versions.ts';
import { readRecord } from '../record/record.ts';
import { ownStart } from '../record/task-start.ts';

/**
 * The tree or commit that the work up to `commit` is compared with. If the task itself has merged its base, this is its
 * start merged with that base, with the base's side of each conflict: the user's changes are never the task's.
 */
export async function baselineOf(worktree: Worktree, commit: string): Promise<string> {
  const { place, record } = worktree;
  const start = await ownStart(worktree, commit);
  const base = (await readRecord(record))?.base;
  if (base === undefined || (await isAncestor(place, base, start)) || !(await isAncestor(place, base, commit))) {
    return start;
  }
  return inTemporaryFolder(async (folder) => {
    const run = { environment: { GIT_INDEX_FILE: join(folder, 'index') } };
    const fork = (await gitIn(worktree, ['merge-base', start, base])).stdout.trim();
    await loadIndex((args, more) => gitIn(worktree, args, { ...run, ...more }), place, start);
    await gitIn(worktree, ['read-tree', '-i', '-m', '--aggressive', fork, start, base], run);
    const entries = new Map<string, Version>();
    for (const [path, sides] of await unmergedPaths(worktree, run)) {
      const merged = await mergeBlobs(worktree, sides, folder);
      entries.set(path, merged === undefined ? sides.theirs : `${modeOf(sides.theirs)} ${merged}`);
    }
    await setEntries(worktree, entries, run);
    // A partial clone may lack the files that the base has added.
    return (await gitIn(worktree, ['write-tree', '--missing-ok'], run)).stdout.trim();
  });
}

/**
 * Merges the versions of a file, with their side of each conflict, and returns the new blob. Undefined unless all three
 * versions are text files.
 */
export async function mergeBlobs(worktree: Worktree, sides: Sides, folder: string): Promise<string | undefined> {
  const files: string[] = [];
  for (const version of [sides.base, sides.ours, sides.theirs]) {
    const blob = objectOf(version);
    if (blob === undefined || !isFile(version)) return undefined;
    const file = join(folder, String(files.length));
    await writeFile(file, await readBlob(worktree, blob), { mode: 0o600 });
    files.push(file);
  }
  const [ancestor = '', ours = '', theirs = ''] = files;
  // Exit code 255: the files are binary.
  const { exitCode } = await gitIn(worktree, ['merge-file', '--theirs', ours, ancestor, theirs], { exitCodes: [255] });
  if (exitCode !== 0) return undefined;
  return (await gitIn(worktree, ['hash-object', '-w', '--no-filters', ours])).stdout.trim();
}
