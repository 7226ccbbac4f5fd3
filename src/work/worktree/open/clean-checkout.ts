import { SwarmError } from '#base/errors/errors.ts';
import { type AbortOptions, gitFolder, gitIn, type Worktree } from '../../git/place.ts';
import { grantTopAccess } from '../files/access.ts';
import { endDaemons } from '../isolation/daemons.ts';
import { changeRecord } from '../record/record.ts';
import { setAsideOutput } from '../setup/store.ts';
import { populate, removeStaleLocks, stateOf, writeExcludes } from './worktree.ts';

/**
 * Leaves exactly the files of `commit` and of `.worktreeinclude` in a worktree, with a detached HEAD, after any use.
 * The next `runSetup` is not skipped, because the output of the last one is gone.
 *
 * @throws SwarmError BAD_INPUT if a command has replaced its `.git`; as `runGit` does.
 */
export async function makeClean(worktree: Worktree, commit: string, { signal }: AbortOptions = {}): Promise<void> {
  const { path, place, record } = worktree;
  await endDaemons(worktree);
  await grantTopAccess(worktree);
  if (stateOf(path, gitFolder(place.repository), true) === 'foreign') {
    throw new SwarmError('BAD_INPUT', `${path} is no longer a worktree of ${place.repository}; remove it`);
  }
  await changeRecord(record, { prepared: undefined });
  await setAsideOutput(worktree);
  await removeStaleLocks(place, path, undefined);
  await writeExcludes(place, record);
  await gitIn(worktree, ['update-ref', '--no-deref', 'HEAD', commit], { signal });
  await populate(worktree, signal);
}
