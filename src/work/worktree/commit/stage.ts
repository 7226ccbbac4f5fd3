import { join } from 'node:path';
import { rm } from '#base/shell/files.ts';
import { asLines } from '#base/values/text.ts';
import { Pauses } from '../../git/changes.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { isInOneOf, markedFolders, namedFolderOf } from '../files/dependency-folders.ts';
import { strayRepositories } from '../files/nested-repositories.ts';
import { type Listed, listFiles, unquote } from '../files/path-scan.ts';
import { readAttribution, type Writer } from '../files/provenance.ts';
import { exclude } from '../files/setup-changes.ts';
import { restoreOwnFiles } from '../files/substitutes.ts';
import { refreshUnchanged } from '../files/unchanged-files.ts';
import { readRecord } from '../record/record.ts';
import { restoreSubmodules } from './stale-submodules.ts';

type Folder = Pick<Worktree, 'path' | 'record'>;
type Named = Pick<Listed, 'path' | 'quoted'>;

interface Sorted {
  readonly listed: readonly Listed[];
  /** Untracked files that belong in the commit. */
  readonly own: readonly Named[];
  /** New files in the index that belong in the commit. */
  readonly staged: readonly Named[];
  /** Files in the index that do not belong in the commit. */
  readonly stray: readonly Named[];
  readonly placeholders: readonly string[];
  /** Dependency and cache directories that git does not ignore. */
  readonly marked: ReadonlySet<string>;
}

/**
 * Stages the agent's work: its changes to tracked files, and its new files that git does not ignore. What others wrote is
 * unstaged, even if the agent has added or committed it.
 *
 * @returns git's error, which the agent can fix.
 */
export async function stageWork(worktree: Worktree, signal: AbortSignal | undefined): Promise<string | undefined> {
  // The end of a call may have failed to do this, as on a full disk.
  await restoreOwnFiles(worktree);
  const { base, starts = [] } = (await readRecord(worktree.record)) ?? {};
  const { head } = worktree.place;
  const start = starts[0] ?? head ?? 'HEAD';
  const { listed, marked, own, placeholders, stray } = await sortFiles(worktree, { start, signal });
  const update = (options: readonly string[], files: readonly Named[]) =>
    files.length === 0
      ? undefined
      : gitIn(worktree, ['update-index', ...options, '--stdin'], { input: pathInput(files), exitCodes: [128], signal });
  const others = [...starts.slice(1), head, base, 'MERGE_HEAD'].filter((commit) => commit !== undefined);
  await update(['--force-remove'], await absentFrom(worktree, stray, others));
  await update(
    ['--no-assume-unchanged'],
    listed.filter(({ state }) => state === 'hidden'),
  );
  for (const path of placeholders) await rm(join(worktree.path, path), { force: true });
  exclude(worktree, [...marked]);
  await refreshUnchanged(worktree, signal);
  const stale = await restoreSubmodules(worktree, starts);
  const paths = stale.length === 0 ? [] : ['--', '.', ...stale.map((path) => `:(exclude,literal)${path}`)];
  const updated = await gitIn(worktree, ['add', '--update', ...paths], { signal, exitCodes: [1, 128] });
  const { exitCode, output } = (updated.exitCode === 0 && (await update(['--add', '--replace'], own))) || updated;
  return exitCode === 0 ? undefined : output.trim();
}

/** The untracked files that `stageWork` would add, without other repositories. Changes nothing. */
export async function newFiles(worktree: Folder, signal: AbortSignal | undefined): Promise<readonly string[]> {
  const { own } = await sortFiles(worktree, { start: 'HEAD', signal });
  return own.map(({ path }) => path).filter((path) => !path.endsWith('/'));
}

/** The files that the agent has added since the tree `start`, whether untracked, staged or committed. */
export async function filesAddedByAgent(worktree: Folder, start: string, signal?: AbortSignal): Promise<string[]> {
  const { own, staged } = await sortFiles(worktree, { start, signal });
  return [...own, ...staged].map(({ path }) => path).filter((path) => !path.endsWith('/'));
}

async function sortFiles(
  worktree: Folder,
  { signal, start }: { readonly start: string; readonly signal: AbortSignal | undefined },
): Promise<Sorted> {
  const [listed, added, attributionOf] = await Promise.all([
    listFiles(worktree, { excludes: ['--exclude-standard'], signal }),
    addedSince(worktree, start),
    readAttribution(worktree),
  ]);
  const untracked = listed.filter(({ state }) => state === 'untracked');
  const isAdded = new Set(added.map(({ path }) => path));
  const old = listed.filter(({ path, state }) => state !== 'untracked' && !isAdded.has(path)).map(({ path }) => path);
  const marked = markedFolders([...isAdded, ...untracked.map(({ path }) => path)], old);
  // Some repositories track their packages.
  const vendored = new Set(added.some(({ path }) => namedFolderOf(path)) ? old.map(namedFolderOf) : []);
  const hasRepository = [...untracked, ...added].some(({ path }) => path.endsWith('/'));
  const clones = new Set(hasRepository ? (await strayRepositories(worktree)).map((path) => `${path}/`) : []);
  const writers = new Map<string, Writer>();
  const pauses = new Pauses();
  for (const { path } of [...untracked, ...added]) {
    const folder = namedFolderOf(path);
    const isDependency = folder !== undefined && !(isAdded.has(path) && vendored.has(folder));
    if (!isDependency && !isInOneOf(marked, path) && !clones.has(path)) writers.set(path, attributionOf(path).writer);
    await pauses.take();
  }
  return {
    listed,
    marked,
    own: untracked.filter(({ path }) => writers.get(path) === 'agent'),
    staged: added.filter(({ path }) => writers.get(path) === 'agent'),
    stray: added.filter(({ path }) => writers.get(path) !== 'agent'),
    placeholders: [...writers].filter(([, writer]) => writer === 'sandbox').map(([path]) => path),
  };
}

/** The files of the index that `commit` lacks; undefined if there is no such commit. */
async function tryAddedSince(worktree: Folder, commit: string): Promise<readonly Named[] | undefined> {
  const args = ['diff-index', '--cached', '--raw', '--no-renames', '--diff-filter=A', commit, '--'];
  const { exitCode, stdout } = await gitIn(worktree, args, { settings: ['core.quotePath=true'], exitCodes: [128] });
  if (exitCode !== 0) return undefined;
  return [...stdout.matchAll(/^:\d+ (\d+) [^\t]+\t(.+)$/gm)].map(([, mode, quoted = '']) => ({
    path: unquote(quoted) + (mode === '160000' ? '/' : ''),
    quoted,
  }));
}

async function addedSince(worktree: Folder, commit: string): Promise<readonly Named[]> {
  return (await tryAddedSince(worktree, commit)) ?? [];
}

/** The `files` that none of `commits` has. Removing the others would revert someone else's work. */
async function absentFrom(
  worktree: Folder,
  files: readonly Named[],
  commits: readonly string[],
): Promise<readonly Named[]> {
  let left = files;
  for (const commit of new Set(commits)) {
    const added = left.length === 0 ? undefined : await tryAddedSince(worktree, commit);
    const paths = new Set((added ?? left).map(({ path }) => path));
    left = left.filter(({ path }) => paths.has(path));
  }
  return left;
}

/** Formats paths for `git update-index --stdin`, which takes a nested repository without the trailing slash. */
function pathInput(files: readonly Named[]): string {
  return asLines(files.map(({ quoted }) => quoted.replace(/\/("?)$/, '$1')));
}

/** The paths that differ between a commit and the index. */
export async function changesSince(worktree: Worktree, commit: string): Promise<readonly string[]> {
  const args = ['diff-index', '--cached', '--name-only', '--no-renames', '--ignore-submodules=none', '-z', commit];
  return (await gitIn(worktree, args)).stdout.split('\0').filter((path) => path !== '');
}
