/** Makes spare checkouts: new ones, and from the directories of finished tasks. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ifMissing } from '#base/errors/errors.ts';
import { cp, mkdir, rename, rm, writeFile } from '#base/shell/files.ts';
import { isDirectoryInUse } from '#base/shell/listening.ts';
import { linkFilterKeys } from '../../git/filter-keys.ts';
import { omittedPaths } from '../../git/omitted-paths.ts';
import { type AbortOptions, gitFolder, resultTip, type Worktree } from '../../git/place.ts';
import { checkSpace } from '../checkout/check.ts';
import { checkOutHead } from '../checkout/checkout-files.ts';
import { trashOf } from '../checkout/remove-checkout.ts';
import { ALL_FILES, isSparse } from '../checkout/sparse-checkout.ts';
import { checkoutStateFile, readCheckoutState } from '../record/checkout-state.ts';
import { prepareOutput, setAsideOutput } from '../setup/store.ts';
import { ifStoreFails } from '../setup/store-directory.ts';
import { addSpare, type Spare } from './pool.ts';

export interface SpareOptions extends AbortOptions {
  /** No spare is made if the run has this many. */
  readonly limit: number;
  /** A commit by which the size of a checkout is estimated, once per process. Default: the head. */
  readonly base?: string | undefined;
}

/**
 * Checks out the head of the result as a spare, beside a task's worktree and with the git settings that the worktree
 * began with. If the output of the worktree's `setup` is reusable, also copies it for the next `runSetup`.
 *
 * @returns false if there are enough spares, space is short, or the checkout has failed.
 */
export async function prepareSpare(worktree: Worktree, options: SpareOptions): Promise<boolean> {
  const { limit, signal = new AbortController().signal } = options;
  const isAdded = await createSpare(worktree, options, async (draft, checkOut) => {
    await mkdir(draft.path, { recursive: true });
    await checkOut(draft.path);
  });
  if (isAdded) await prepareOutput(worktree, limit, signal).catch(ifStoreFails);
  return isAdded;
}

/** Turns the files of a removed worktree, which are at `trash`, into a spare. The caller deletes whatever stays there. */
export async function recycleCheckout(worktree: Worktree, trash: string, options: SpareOptions): Promise<void> {
  await createSpare(worktree, options, async (draft, checkOut) => {
    // A process follows its directory through a rename, and would write into the next task's worktree.
    if (await isDirectoryInUse(trash)) return;
    await setAsideOutput({ ...worktree, path: trash });
    await cp(checkoutStateFile(worktree.record), checkoutStateFile(draft.record));
    try {
      await checkOut(trash);
      if (!existsSync(trashOf(trash))) await rename(trash, draft.path);
    } finally {
      // `checkOutHead` may have moved away the files of another user. They go back, so that the caller reports them.
      await rename(trashOf(trash), join(trash, 'undeletable')).catch(ifMissing);
    }
  });
}

/** Puts files at the draft's path, or gives up. `checkOut` leaves exactly the files of the head in a directory. */
type Source = (draft: Spare, checkOut: (path: string) => Promise<void>) => Promise<void>;

async function createSpare(
  worktree: Worktree,
  { base, limit, signal }: SpareOptions,
  source: Source,
): Promise<boolean> {
  const { place } = worktree;
  const create = async (spare: Spare): Promise<void> => {
    const [head, state] = await Promise.all([resultTip(place), readCheckoutState(worktree.record)]);
    // In a sparse partial clone, a spare would download the omitted files.
    if (head === undefined || state === undefined || (await omittedPaths(place.repository)).size > 0) return;
    // Twice the limit leaves as much room again for checkouts that are needed.
    await checkSpace(place, base ?? head, 2 * limit);
    const record = join(spare.record, 'draft');
    await rm(record, { recursive: true, force: true });
    await mkdir(join(record, 'info'), { recursive: true });
    await source({ ...spare, record }, async (path) => {
      await linkToRepository({ ...worktree, path, record }, { head, config: state.config });
      await checkOutHead({ ...worktree, path, record }, signal);
    });
    if (existsSync(spare.path)) await rename(checkoutStateFile(record), checkoutStateFile(spare.record));
  };
  return (await addSpare(worktree, limit, create).catch(ifStoreFails)) === true;
}

/** Makes the record the git directory of a worktree, as in gitrepository-layout(5), but outside git's list of them. */
async function linkToRepository(
  { path, place, record }: Worktree,
  { config, head }: Readonly<Record<'config' | 'head', string>>,
): Promise<void> {
  await writeFile(join(record, 'commondir'), `${gitFolder(place.repository)}\n`);
  await writeFile(join(record, 'HEAD'), `${head}\n`);
  await writeFile(join(record, 'config.worktree'), config);
  if (await isSparse(place.repository)) await writeFile(join(record, 'info', 'sparse-checkout'), ALL_FILES);
  await rm(join(path, '.git'), { force: true });
  await writeFile(join(path, '.git'), `gitdir: ${record}\n`);
  await linkFilterKeys(place.repository, path);
}
