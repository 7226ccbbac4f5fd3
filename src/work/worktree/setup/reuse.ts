/** Decides between restoring the output of `setup`, waiting for another checkout's, and running the command. */
import { dirname, join } from 'node:path';
import { messageOf } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { type Timeline, timed } from '#base/state/timeline.ts';
import type { Millis } from '#base/values/ids.ts';
import { lockOneOf } from '../../git/locks.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { isDependencyPath } from '../files/dependency-folders.ts';
import { attributeRepositories } from '../files/nested-repositories.ts';
import { asSetup, uncommittedWork } from '../files/provenance.ts';
import { confinedPythonLayer } from '../isolation/environment.ts';
import { commitDigest, unconfirmedInputs } from './inputs.ts';
import type { SetupStep } from './key.ts';
import { type Observation, type Output, watchSetup } from './output.ts';
import { findOutsideEffect, isScript } from './scripts.ts';
import { SourceReads } from './source-reads.ts';
import type { SetupState } from './state.ts';
import { type Entry, hasRecurringPath, readEntry, restoreOutput, saveOutput, writeEntry } from './store.ts';
import { createEntryDirectory, ifStoreFails, storeUserOf, TRIALS, useStore } from './store-directory.ts';

export interface ReuseOptions {
  /** True to run `setup` even if earlier output could be reused. */
  readonly isFresh?: boolean | undefined;
  /**
   * True if nothing would repeat a failure with a fresh `setup`. If the command has read more than its `setupInputs`,
   * only the output of the same commit is then reused.
   */
  readonly isExact?: boolean | undefined;
}

type ReusableStep = SetupStep &
  ReuseOptions &
  Pick<SetupState, 'key' | 'lacksInputs'> & { readonly timeoutMs: Millis; readonly timeline?: Timeline | undefined };

interface Request {
  readonly worktree: Worktree;
  readonly step: ReusableStep;
  /** False if the command must run here. Its output may still serve other checkouts. */
  readonly mayRestore: boolean;
  /** The value of each bound in this checkout. */
  readonly bounds: Readonly<Record<Bound, string>>;
}

/** What output may depend on besides its inputs: the commit, the directory of the run, or the path of its checkout. */
type Bound = 'commit-bound' | 'run-bound' | 'path-bound';

/** The place in the store for the output of one checkout. */
interface Location {
  readonly key: string;
  /** The bounds that `key` includes. */
  readonly bounds: readonly Bound[];
  readonly entry?: Entry | undefined;
  /** Set while other checkouts wait for this one to write the entry. */
  readonly unlock?: () => void;
}

interface Watch {
  readonly reads: SourceReads | undefined;
  observe(): Promise<Observation>;
}

/**
 * Gives a checkout that nothing has used since `populate` the stored output of `setup`, or else calls `run` and stores
 * what that writes. A failure of the store only prevents reuse.
 */
export async function reuseOrRun<T extends { readonly kind: string }>(
  worktree: Worktree,
  step: ReusableStep,
  run: (reads?: SourceReads) => Promise<T>,
): Promise<T | 'reused'> {
  const reportFailure = (error: unknown): undefined => {
    ifStoreFails(error);
    if (!step.signal.aborted) step.onNotReusable?.(messageOf(error));
  };
  const request = await prepare(worktree, step).catch(reportFailure);
  const { key = '' } = step;
  const location = request && (await locate(request, { key, bounds: [] }).catch(ifStoreFails));
  if (request === undefined || location === undefined) return run();
  try {
    const lookup = await tryRestore(request, location).catch(reportFailure);
    if (lookup === 'reused') return lookup;
    const watch = lookup === 'not-reusable' ? undefined : await startWatching(request).catch(reportFailure);
    if (watch === undefined) location.unlock?.();
    const result = await timed(step.lacksInputs ? step.timeline : undefined, 'unknown-inputs', () => run(watch?.reads));
    if (result.kind === 'passed' && watch !== undefined) await store(request, location, watch).catch(reportFailure);
    // Without an entry, those that wait would take the lock in turn, and fail one after another. That is wanted only after a stop.
    if (watch !== undefined && !step.signal.aborted && (await readEntry(worktree, location.key)) === undefined)
      await writeEntry(worktree, location.key, { kind: 'failed' }).catch(ifStoreFails);
    return result;
  } finally {
    location.unlock?.();
  }
}

/** Undefined if the store has nothing to do with this run of the command. */
async function prepare(worktree: Worktree, step: ReusableStep): Promise<Request | undefined> {
  const { confinement, directory = '', environment, isFresh, key, signal } = step;
  const effect = key !== undefined && step.lacksInputs ? findOutsideEffect(worktree, step, []) : undefined;
  if (effect !== undefined) step.onNotReusable?.(effect);
  if (key === undefined || effect !== undefined) return undefined;
  // The Python layer is created now, because output may link to it, and it must not count as an effect of the command.
  await confinedPythonLayer(worktree, confinement, { cwd: join(worktree.path, directory), environment, signal });
  await useStore(worktree);
  // A script may have an effect that nothing shows, so it runs wherever `verify` decides what lands.
  const isDecisive = /merge\d*\+$/.test(worktree.record) && storeUserOf(worktree.place) !== TRIALS;
  const commit = await commitDigest(worktree, step);
  const { path, slot } = worktree;
  const bounds = { 'commit-bound': commit, 'run-bound': dirname(path), 'path-bound': `${slot}:${path}` };
  return { worktree, step, bounds, mayRestore: !isFresh && !(isDecisive && isScript(step)) };
}

/**
 * Follows the entries that lead to narrower keys. If the last is missing, waits while another checkout runs `setup` for
 * it, and otherwise locks it.
 *
 * @throws SwarmError DATA_LOCKED instead of waiting for output that the checkout may not use.
 */
async function locate(request: Request, location: Location): Promise<Location> {
  const { mayRestore, step, worktree } = request;
  let entry = await readEntry(worktree, location.key);
  if (entry === undefined) {
    const options = { hasHeartbeat: true, signal: step.signal, timeoutMs: mayRestore ? step.timeoutMs : 0 };
    const unlock = await lockOneOf([await createEntryDirectory(worktree, location.key)], options);
    entry = await readEntry(worktree, location.key);
    if (entry === undefined) return { ...location, unlock };
    unlock();
  }
  if (entry.kind === 'commit-bound' || (entry.kind === 'stored' && entry.readsMore && step.isExact))
    return locate(request, narrowed(request, location, 'commit-bound'));
  if (entry.kind === 'run-bound' || (entry.kind === 'path-bound' && hasRecurringPath(worktree)))
    return locate(request, narrowed(request, location, entry.kind));
  return { ...location, entry };
}

/** The location whose key also has this checkout's value of `bound`. */
function narrowed(request: Request, { bounds, key }: Location, bound: Bound): Location {
  return { key: sha256Of(`${key} ${request.bounds[bound]}`), bounds: [...bounds, bound] };
}

async function tryRestore(
  { mayRestore, step, worktree }: Request,
  { entry, key }: Location,
): Promise<'missing' | 'not-reusable' | 'reused'> {
  if (entry === undefined || entry.kind === 'failed' || step.isFresh) return 'missing';
  if (entry.kind === 'declined') step.onNotReusable?.(entry.reason);
  if (entry.kind !== 'stored' || !mayRestore) return 'not-reusable';
  const restore = () => restoreOutput(worktree, { ...entry, key }, step.signal);
  return (await asSetup(worktree, () => attributeRepositories(worktree, restore))) ? 'reused' : 'not-reusable';
}

/**
 * Starts to watch what `setup` reads and writes. Undefined if the command could build on packages that were included,
 * or on the files of a pre hook.
 */
async function startWatching({ step, worktree }: Request): Promise<Watch | undefined> {
  const { command, signal } = step;
  const untracked = (await gitIn(worktree, ['ls-files', '-z', '--others'], { signal })).stdout.split('\0').slice(0, -1);
  if (untracked.some(isDependencyPath)) return undefined;
  if (untracked.length > 0 && (await uncommittedWork(worktree)).length > 0) return undefined;
  const inputs = step.lacksInputs ? new Set<string>() : await unconfirmedInputs(worktree, step);
  const observe = await watchSetup(worktree, command);
  return observe && { observe, reads: inputs && new SourceReads(worktree, inputs) };
}

async function store(request: Request, location: Location, { observe, reads }: Watch): Promise<void> {
  const { step, worktree } = request;
  // Suspect output is removed first, even if the new output cannot be stored.
  if (location.entry?.kind === 'stored') await writeEntry(worktree, location.key, undefined);
  const decline = (reason: string): Promise<void> => {
    step.onNotReusable?.(reason);
    return writeEntry(worktree, location.key, { kind: 'declined', reason });
  };
  const output = await observe();
  if ('reason' in output) return decline(output.reason);
  const effect = step.lacksInputs ? findOutsideEffect(worktree, step, reads?.otherFiles()) : undefined;
  return effect === undefined ? saveNarrowly(request, location, { output, reads }) : decline(effect);
}

/** Saves the output under a key that has all that it depends on, and leads from `location` to that key. */
async function saveNarrowly(
  request: Request,
  location: Location,
  { output, reads }: Pick<Watch, 'reads'> & { readonly output: Output },
): Promise<void> {
  const { step, worktree } = request;
  let target = location;
  const bind = async (kind: Bound): Promise<void> => {
    if (target.bounds.includes(kind)) return;
    await writeEntry(worktree, target.key, { kind });
    target = narrowed(request, target, kind);
  };
  const isInferred = step.inputs === undefined && !step.lacksInputs;
  const otherInput = isInferred ? reads?.findOtherInput(output.stamps.keys()) : undefined;
  if (otherInput !== undefined) step.onNotReusable?.(`${otherInput}; list its inputs in setupInputs`, 'other commits');
  if (step.lacksInputs || otherInput !== undefined) await bind('commit-bound');
  if (output.isRunBound) await bind('run-bound');
  if (output.isPathBound) await bind('path-bound');
  if (output.isPathBound && !hasRecurringPath(worktree)) return;
  const readsMore = !isInferred && !target.bounds.includes('commit-bound') && reads?.otherFiles()?.length !== 0;
  await saveOutput(worktree, target.key, { ...output, readsMore }, step.signal);
}
