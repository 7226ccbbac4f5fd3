/**
 * Keeps what all worktrees of a repository share intact: configuration, hooks, lock files, branches, tags and the stash.
 * See docs/reference/git.md.
 */
import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { holderOf } from '#consensus/storage/folder-lock.ts';
import { lockOneOf } from '../../git/locks.ts';
import { gitFolder, idOf, type RunPlace, taskBranch, type Worktree } from '../../git/place.ts';
import { grantTopAccess } from '../files/access.ts';
import { areHooksIntact, restoreBaseline } from './baseline.ts';
import { addFindings, takeFindings } from './findings.ts';
import { adoptFormerStore, formerPathOf, ownerOf } from './former-store.ts';
import { installGitWrapper } from './git-wrapper.ts';
import { headLog, moveStashEntries, restoreBranches } from './refs.ts';
import { hooksStamp, realPath } from './snapshot.ts';
import { removePlaceholder, staleLocks } from './stale-locks.ts';
import { type Activity, type Finding, SharedStore } from './store.ts';

const MAX_COMMITS = 5;
const RETRY_MS = 250;
/** How often a check is tried. If other worktrees keep changing shared files for longer, the check is left to them. */
const MAX_TRIES = 20;

/**
 * Runs `work`, which starts programs of the user or an agent in a worktree, and repairs the shared state before and
 * after it. `kind` is `client` if `work` may start a sandbox. `retry` may repeat a repair that has failed, so that
 * `work` is not lost.
 */
export async function guardSharedState<T>(
  worktree: Worktree,
  kind: 'command' | 'client',
  work: () => Promise<T>,
  retry: (repair: () => Promise<void>) => Promise<void> = (repair) => repair(),
): Promise<T> {
  const { path, place, record, slot } = worktree;
  const common = gitFolder(place.repository);
  const store = new SharedStore(common);
  await retry(() => check(place.repository, { record, next: activityOf(worktree, kind) }));
  const before = { log: headLog(worktree), refs: store.refs };
  const remotes = store.read('baseline')?.remotes.map((name) => `- remote/${name}\n`) ?? [];
  installGitWrapper({ common, path, refs: before.refs + remotes.join(''), slot });
  try {
    return await work();
  } finally {
    await grantTopAccess(worktree);
    const repair = () => restoreBranches(worktree, before);
    await retry(() => check(place.repository, { record, next: activityOf(worktree, 'idle'), repair }));
  }
}

/**
 * Runs `commit` under `guardSharedState`, and repeats it if it was refused while another worktree was replacing the
 * user's hooks.
 */
export async function guardCommit<T extends object>(worktree: Worktree, commit: () => Promise<T>): Promise<T> {
  const store = new SharedStore(gitFolder(worktree.place.repository));
  for (let tries = 1; ; tries += 1) {
    const { isDisturbed, outcome } = await guardSharedState(worktree, 'command', async () => {
      const baseline = store.read('baseline');
      const folders = baseline?.hookFolders ?? [];
      const stamp = hooksStamp(folders);
      const isIntact = areHooksIntact(baseline);
      return { outcome: await commit(), isDisturbed: !isIntact || hooksStamp(folders) !== stamp };
    });
    if (!('refused' in outcome) || !isDisturbed || tries === MAX_COMMITS) return outcome;
  }
}

/** Watches the shared state from now until the next command in the worktree, which a claimant is about to get. */
export function watchClaim(worktree: Worktree): Promise<void> {
  return check(worktree.place.repository, { record: worktree.record, next: activityOf(worktree, 'claim') });
}

/** Repairs the shared state before the worktree with this record is removed. */
export function releaseSharedState(repository: string, record: string): Promise<void> {
  const store = new SharedStore(gitFolder(repository));
  const repair = ({ run }: Activity) =>
    moveStashEntries(repository, { branch: taskBranch(run, idOf(basename(record))), userRefs: store.refs });
  return check(repository, { record, repair });
}

/** Returns the findings that no task of the run has a note about yet, a sentence or two each. Each is returned once. */
export async function takeSharedStateNotes({ repository, run }: RunPlace): Promise<readonly string[]> {
  const store = new SharedStore(gitFolder(repository));
  if (!store.read('findings')?.findings.some((one) => one.run === run && !one.isNoted)) return [];
  return withLock(store, async () => takeFindings(store, run, 'note'));
}

/** Repairs the shared state after the processes of a run were killed. */
export async function repairSharedState(repository: string): Promise<void> {
  if (hasStore(repository)) await check(repository, {});
}

/** Repairs the shared state when a run stops. Returns all that was found since its last report. */
export async function reportSharedState({
  repository,
  run,
}: Pick<RunPlace, 'repository' | 'run'>): Promise<readonly string[]> {
  const store = new SharedStore(gitFolder(repository));
  if (!hasStore(repository)) return [];
  await check(repository, { run });
  return withLock(store, async () => takeFindings(store, run, 'report'));
}

/** The worktrees in which something has run. `isBusy`: a command, an agent or a claimant is at work there now. */
export function listActivities(
  repository: string,
): readonly (Activity & { readonly record: string; readonly isBusy: boolean })[] {
  const worktrees = new SharedStore(gitFolder(repository)).read('activity')?.worktrees ?? {};
  return Object.entries(worktrees).map(([record, activity]) => {
    const isBusy = activity.kind === 'claim' || (activity.kind !== 'idle' && isRunning(record, activity));
    return { ...activity, record, isBusy };
  });
}

function hasStore(repository: string): boolean {
  const common = gitFolder(repository);
  return existsSync(new SharedStore(common).folder) || formerPathOf(common) !== undefined;
}

function activityOf({ path, place }: Worktree, kind: Activity['kind']): Activity {
  return { path, run: place.run, kind, pid: process.pid };
}

interface Check {
  /** The record of the worktree that the caller holds. */
  readonly record?: string;
  /** The worktree's activity after the check. Default: none. */
  readonly next?: Activity;
  /** A run that is told about repairs, besides those that are active. */
  readonly run?: string;
  /** A repair that concerns this worktree only. */
  repair?(activity: Activity): Promise<readonly Finding[]>;
}

async function check(repository: string, options: Check): Promise<void> {
  const store = new SharedStore(gitFolder(repository));
  for (let tries = 1; ; tries += 1) {
    const isLast = tries === MAX_TRIES;
    if ((await withLock(store, () => checkOnce(repository, store, { ...options, isLast }))) || isLast) return;
    await delay(RETRY_MS);
  }
}

/**
 * Repairs the shared state once, and records the findings and activities. Returns false if it must be repeated because
 * a file is being changed.
 */
async function checkOnce(
  repository: string,
  store: SharedStore,
  options: Check & { isLast: boolean },
): Promise<boolean> {
  const { isLast, next, record = '', repair } = options;
  const common = gitFolder(repository);
  if (!existsSync(join(store.folder, 'baseline.json'))) await adoptFormerStore(common);
  const all = new Map(Object.entries(store.read('activity')?.worktrees ?? {}));
  const own = all.get(record);
  const run = options.run ?? (next ?? own)?.run;
  const active = [...all].filter(([, { kind }]) => kind !== 'idle');
  const running = new Map(active.filter(([key, one]) => key !== record && isRunning(key, one)));
  if (own !== undefined && repair !== undefined) addFindings(store, [own.run], await repair(own));
  const runs = active.map(([, one]) => one.run);
  const hasClient = [...running.values()].some(({ kind }) => kind === 'client');
  const told = run === undefined ? runs : [...runs, run];
  addFindings(store, told, [...(hasClient ? [] : removePlaceholder(common)), ...staleLocks(common)]);
  const worktrees = [...new Set([...all.values()].flatMap(({ path }) => [path, realPath(path)]))];
  const found = await restoreBaseline({
    repository,
    store,
    worktrees,
    isBusy: running.size > 0,
    wasActive: active.length > 0,
  });
  if (found === 'unsettled' && !isLast) return false;
  if (found !== 'unsettled') {
    addFindings(store, told, found.repaired);
    // What changed while nothing of ours ran is the user's.
    addFindings(store, runs, found.changed);
    endActivities(all, (key, { kind }) => !running.has(key) && (kind !== 'claim' || key === record));
  }
  if (next !== undefined) all.set(record, next);
  store.write('activity', { worktrees: Object.fromEntries(all), owner: ownerOf(common) });
  return true;
}

/** Marks the activities that have ended as idle, and forgets worktrees that are gone. */
function endActivities(all: Map<string, Activity>, hasEnded: (record: string, activity: Activity) => boolean): void {
  for (const [record, activity] of all) {
    if (!existsSync(activity.path)) all.delete(record);
    else if (hasEnded(record, activity)) all.set(record, { ...activity, kind: 'idle' });
  }
}

function isRunning(record: string, { kind, pid }: Activity): boolean {
  return kind !== 'claim' && holderOf(record) === pid;
}

async function withLock<T>(store: SharedStore, work: () => Promise<T>): Promise<T> {
  const release = await lockOneOf([store.folder], { hasHeartbeat: true });
  try {
    return await work();
  } finally {
    release();
  }
}
