/** Combines the start of a task with the user's commits, where no commit has both. */
import { join } from 'node:path';
import { makeTemporaryFolder, rm, writeFile } from '../shell/files.ts';
import type { GitRun } from '../shell/git.ts';
import { gitIn, type Worktree } from './place.ts';
import { readRecord } from './record.ts';
import { isAncestor, ownStart } from './task-start.ts';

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
  const folder = await makeTemporaryFolder();
  try {
    const run = { environment: { GIT_INDEX_FILE: join(folder, 'index') } };
    const fork = (await gitIn(worktree, ['merge-base', start, base])).stdout.trim();
    await gitIn(worktree, ['read-tree', '-i', '-m', '--aggressive', fork, start, base], run);
    const entries: string[] = [];
    for (const [path, stages] of await unmergedIn(worktree, run)) {
      // Mode 0 removes all stages of the path.
      entries.push(`0 ${'0'.repeat(base.length)}\t${path}\0`);
      const [, , theirs] = stages;
      if (theirs === undefined) continue;
      entries.push(`${theirs.mode} ${(await mergeBlobs(worktree, stages, folder)) ?? theirs.blob}\t${path}\0`);
    }
    await gitIn(worktree, ['update-index', '-z', '--index-info'], { ...run, input: entries.join('') });
    return (await gitIn(worktree, ['write-tree'], run)).stdout.trim();
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** The ancestor's, our and their version of a path; undefined where it does not exist. */
type Stages = ({ readonly mode: string; readonly blob: string } | undefined)[];

async function unmergedIn(worktree: Worktree, run: Partial<GitRun>): Promise<ReadonlyMap<string, Stages>> {
  const { stdout } = await gitIn(worktree, ['ls-files', '--unmerged', '-z'], run);
  const paths = new Map<string, Stages>();
  for (const [, mode = '', blob = '', stage, path = ''] of stdout.matchAll(/(\d+) (\w+) ([123])\t([^\0]+)\0/g)) {
    const stages = paths.get(path) ?? [undefined, undefined, undefined];
    stages[Number(stage) - 1] = { mode, blob };
    paths.set(path, stages);
  }
  return paths;
}

/** Undefined unless all three versions are text files. */
async function mergeBlobs(worktree: Worktree, stages: Stages, folder: string): Promise<string | undefined> {
  const files: string[] = [];
  for (const stage of stages) {
    if (stage === undefined || !stage.mode.startsWith('100')) return undefined;
    const file = join(folder, String(files.length));
    await writeFile(file, (await gitIn(worktree, ['cat-file', 'blob', stage.blob])).stdout, { mode: 0o600 });
    files.push(file);
  }
  const [ancestor = '', ours = '', theirs = ''] = files;
  // Exit code 255: the files are binary.
  const { exitCode } = await gitIn(worktree, ['merge-file', '--theirs', ours, ancestor, theirs], { exitCodes: [255] });
  if (exitCode !== 0) return undefined;
  return (await gitIn(worktree, ['hash-object', '-w', '--no-filters', ours])).stdout.trim();
}
