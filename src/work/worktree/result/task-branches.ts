import { existsSync, lstatSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ifCode, orElse } from '#base/errors/errors.ts';
import type { BareId } from '#base/values/ids.ts';
import { lockOneOf } from '../../git/locks.ts';
import { type AbortOptions, gitIn, type RunPlace, refName, type Worktree } from '../../git/place.ts';
import { branchPrefix, readRefs, updateRefs } from '../../git/refs.ts';
import { readRecord, recordFolder } from '../record/record.ts';

export interface Move {
  readonly ref: string;
  readonly taskId: BareId;
  readonly from: string;
  readonly to: string;
}

type Folder = Pick<Worktree, 'path' | 'record'>;

/** The most refs that are named on the command line. With more tasks, all task branches are read instead. */
const MAX_NAMED_REFS = 200;

/** The local part of `followTasks`. */
export async function moveTaskBranches(
  place: RunPlace,
  moves: readonly Move[],
  { signal }: AbortOptions,
): Promise<void> {
  const patterns = moves.length > MAX_NAMED_REFS ? [`${branchPrefix(place.run)}task/`] : moves.map(({ ref }) => ref);
  const refs = await readRefs(place, patterns, { signal });
  const bare: Move[] = [];
  for (const move of moves) {
    const { checkout, commit } = refs.get(move.ref) ?? {};
    if (commit !== move.from) continue;
    if (checkout === undefined || !existsSync(checkout)) bare.push(move);
    else await moveWorktree(place, move, { checkout, signal });
  }
  if (!(await updateRefs(place, bare, { signal }))) {
    for (const move of bare) await updateRefs(place, [move], { signal });
  }
}

async function moveWorktree(
  place: RunPlace,
  move: Move,
  { checkout: path, signal }: AbortOptions & { readonly checkout: string },
): Promise<void> {
  const record = recordFolder(place, refName(move.taskId));
  const own = (await readRecord(record))?.path;
  if (own === undefined || !existsSync(own) || realpathSync.native(own) !== realpathSync.native(path)) return;
  const folder = { path, record };
  // This needs a lock of its own, because the attempt holds the worktree's lock while it waits for the verdict.
  const release = await lockOneOf([join(record, 'follow')], { signal, hasHeartbeat: true });
  try {
    const state = ['rev-parse', 'HEAD', '--symbolic-full-name', 'HEAD'];
    const { stdout } = await gitIn(folder, state, { exitCodes: [128], signal });
    if (stdout === `${move.from}\n${move.ref}\n`) {
      // These commands get no signal, because half a reset would look like uncommitted work.
      if (!(await hasObstacle(folder, move)) && (await reset(folder, move.to))) return;
      await gitIn(folder, ['update-ref', '--no-deref', 'HEAD', move.from, move.from]);
    }
    await updateRefs(place, [move], { signal });
  } finally {
    release();
  }
}

async function reset(folder: Folder, commit: string): Promise<boolean> {
  const tryReset = async (): Promise<boolean> =>
    (await gitIn(folder, ['reset', '--quiet', '--keep', commit], { exitCodes: [1, 128] })).exitCode === 0;
  if (await tryReset()) return true;
  // `reset --keep` takes a file with a new timestamp for modified.
  await gitIn(folder, ['update-index', '-q', '--refresh'], { exitCodes: [1, 128] });
  return tryReset();
}

/** True if something exists where the move adds a file. `git reset --keep` would overwrite it if it is ignored. */
async function hasObstacle(folder: Folder, { from, to }: Move): Promise<boolean> {
  const diff = ['diff-tree', '-r', '-z', '--name-only', '--no-renames', '--diff-filter=A', from, to];
  const added = (await gitIn(folder, diff)).stdout.split('\0').filter((path) => path !== '');
  const statOf = (path: string) => orElse(() => lstatSync(join(folder.path, path)), ifCode('ENOENT', 'ENOTDIR'));
  return added.some((path) => {
    if (statOf(path) !== undefined) return true;
    for (let parent = dirname(path); parent !== '.'; parent = dirname(parent)) {
      if (statOf(parent)?.isDirectory() === false) return true;
    }
    return false;
  });
}
