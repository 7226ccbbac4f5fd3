/** Decides between restoring the output of `setup`, waiting for another checkout's, and running the command. */
import { join } from 'node:path';
import { messageOf } from '#base/errors/errors.ts';
import { type Timeline, timed } from '#base/state/timeline.ts';
import type { Millis } from '#base/values/ids.ts';
import { lockOneOf } from '../../git/locks.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { isDependencyPath } from '../files/dependency-folders.ts';
import { attributeRepositories } from '../files/nested-repositories.ts';
import { asSetup, uncommittedWork } from '../files/provenance.ts';
import { confinedPythonLayer } from '../isolation/environment.ts';
import { unconfirmedInputs } from './inputs.ts';
import { lacksInputs, pathBoundKey, type SetupStep } from './key.ts';
import { type Observation, watchSetup } from './output.ts';
import { SourceReads } from './source-reads.ts';
import { hasRecurringPath, readEntry, restoreOutput, saveOutput, writeEntry } from './store.ts';
import { createEntryDirectory, ifStoreFails } from './store-directory.ts';

type ReusableStep = SetupStep & {
  /** See `outputKey`. */
  readonly key: string | undefined;
  readonly isFresh?: boolean | undefined;
  readonly timeoutMs: Millis;
  readonly timeline?: Timeline | undefined;
};

interface Request {
  readonly worktree: Worktree;
  readonly step: ReusableStep;
  readonly key: string;
}

interface Watch {
  readonly reads: SourceReads | undefined;
  observe(): Promise<Observation>;
}

/** Matches the tools that write the checkout's path into their output, so waiting for another checkout gains nothing. */
const WRITES_OWN_PATH = /\b(?:pnpm|venv|virtualenv|uv|poetry|pipenv|pdm|pip3?)\b/;

/**
 * Gives a checkout that nothing has used since `populate` the stored output of `setup`, or else calls `run` and stores
 * what that writes. A failure of the store only prevents reuse.
 */
export async function reuseOrRun<T extends { readonly kind: string }>(
  worktree: Worktree,
  step: ReusableStep,
  run: (reads?: SourceReads) => Promise<T>,
): Promise<T | 'reused'> {
  const { key } = step;
  if (key === undefined) return lacksInputs(step) ? timed(step.timeline, 'unknown-inputs', run) : run();
  const request = { worktree, step, key };
  const reportFailure = (error: unknown): undefined => {
    ifStoreFails(error);
    if (!step.signal.aborted) step.onNotReusable?.(messageOf(error));
  };
  const unlock = await awaitFirstInstall(request).catch(ifStoreFails);
  try {
    const lookup = step.isFresh ? 'missing' : await tryRestore(request).catch(reportFailure);
    if (lookup === 'reused') return lookup;
    const watch = lookup === 'not-reusable' ? undefined : await startWatching(request).catch(reportFailure);
    if (watch === undefined) unlock?.();
    const result = await run(watch?.reads);
    if (result.kind === 'passed' && watch !== undefined) await store(request, watch).catch(reportFailure);
    return result;
  } finally {
    unlock?.();
  }
}

/**
 * Waits while another checkout runs `setup` with the same key. If this checkout is the first, returns the function that
 * releases its lock. The others keep no lock, so after a failure they all install at once.
 */
async function awaitFirstInstall({ key, step, worktree }: Request): Promise<(() => void) | undefined> {
  const { command, isFresh, signal, timeoutMs } = step;
  if (isFresh || WRITES_OWN_PATH.test(command) || (await readEntry(worktree, key)) !== undefined) return undefined;
  let isFirst = true;
  const onWait = (): void => {
    isFirst = false;
  };
  const directory = await createEntryDirectory(worktree, key);
  const unlock = await lockOneOf([directory], { hasHeartbeat: true, onWait, signal, timeoutMs });
  if (isFirst) return unlock;
  unlock();
  return undefined;
}

async function tryRestore(request: Request): Promise<'missing' | 'not-reusable' | 'reused'> {
  const { key, step, worktree } = request;
  const entry = await readEntry(worktree, key);
  if (entry === undefined) return 'missing';
  switch (entry.kind) {
    case 'declined':
      step.onNotReusable?.(entry.reason);
      return 'not-reusable';
    case 'path-bound':
      return hasRecurringPath(worktree) ? tryRestore({ ...request, key: pathBoundKey(worktree, key) }) : 'not-reusable';
    case 'stored': {
      const restore = () => restoreOutput(worktree, { ...entry, key }, step.signal);
      return (await asSetup(worktree, () => attributeRepositories(worktree, restore))) ? 'reused' : 'not-reusable';
    }
  }
}

/**
 * Starts to watch what `setup` reads and writes. Undefined if the command could build on packages that were included,
 * or on the files of a pre hook.
 */
async function startWatching({ step, worktree }: Request): Promise<Watch | undefined> {
  const { command, confinement, directory = '', environment, signal } = step;
  const untracked = (await gitIn(worktree, ['ls-files', '-z', '--others'], { signal })).stdout.split('\0').slice(0, -1);
  if (untracked.some(isDependencyPath)) return undefined;
  if (untracked.length > 0 && (await uncommittedWork(worktree)).length > 0) return undefined;
  // The Python layer is created now, so that it does not count as an effect of the command.
  const cwd = join(worktree.path, directory);
  await confinedPythonLayer(worktree, confinement, { cwd, environment, signal });
  const inputs = await unconfirmedInputs(worktree, step);
  const observe = await watchSetup(worktree, command);
  return observe && { observe, reads: inputs && new SourceReads(worktree, inputs) };
}

async function store({ key, step, worktree }: Request, { observe, reads }: Watch): Promise<void> {
  const ownKey = pathBoundKey(worktree, key);
  // Suspect output is removed first, even if the new output cannot be stored.
  for (const suspect of step.isFresh ? [key, ownKey] : []) {
    if ((await readEntry(worktree, suspect))?.kind === 'stored') await writeEntry(worktree, suspect, undefined);
  }
  const output = await observe();
  const decline = (reason: string): Promise<void> => {
    step.onNotReusable?.(reason);
    return writeEntry(worktree, key, { kind: 'declined', reason });
  };
  if ('reason' in output) return decline(output.reason);
  const otherInput = reads?.findOtherInput(output.stamps.keys());
  if (otherInput !== undefined) return decline(`${otherInput}; list its inputs in setupInputs`);
  if (!output.isPathBound) return saveOutput(worktree, key, output, step.signal);
  await writeEntry(worktree, key, { kind: 'path-bound' });
  if (hasRecurringPath(worktree)) await saveOutput(worktree, ownKey, output, step.signal);
}
