/** Work in other repositories inside a task's worktree. A commit of the task cannot contain it. */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { lstat, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ifCode, ifMissing, ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { gitFolderOf } from '#base/shell/git.ts';
import { asPath, listText } from '#base/values/text.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { changeRecord, readRecord, type WorktreeRecord } from '../record/record.ts';
import type { Refusal } from '../record/refusal.ts';
import { DEPENDENCY_PATTERNS, isDependencyPath, isInOneOf, markedFolders } from './dependency-folders.ts';
import { isOutsideWorktree, localTips, readTips, type Surroundings, submoduleNames } from './local-commits.ts';
import { removeAll } from './remove-all.ts';
import { findRepositories, gitInNested, type NestedRepository, repositoryAt } from './repository-scan.ts';

type Folder = Pick<Worktree, 'path' | 'record'>;
type State = NonNullable<WorktreeRecord['repositories']>;

/** One thing that exists only in a nested repository. */
interface Item {
  /** The path of the repository. */
  readonly path: string;
  /** What the item is. `hidden` is a file in the directory of a submodule that is not checked out. */
  readonly kind: 'file' | 'ref' | 'hidden' | 'unreadable';
  readonly name: string;
  /** The commit of a ref, or the size and time of a file. */
  readonly version: string;
}

/** What would be lost with one repository. */
export interface NestedWork {
  readonly path: string;
  /** A description of the work, for example `uncommitted changes ("a.c"), a stash`. */
  readonly summary: string;
}

const MAX_LISTED = { repositories: 10, names: 3 } as const;
/** The most commits of one repository that are looked for elsewhere. Each may cost a fetch. */
const MAX_CONFIRMED_COMMITS = 5;
const ifUnreadable = ifCode('ENOENT', 'ENOTDIR', 'EACCES');

/**
 * The repositories in a worktree with uncommitted changes, stashes or commits that exist nowhere else, unless `setup` or
 * `.worktreeinclude` made these. May fetch from the remote of a submodule that has such a commit. Read-only.
 */
export async function nestedWork(worktree: Surroundings): Promise<readonly NestedWork[]> {
  const all = await itemsIn(worktree, await findRepositories(worktree.path));
  if (all.length === 0) return [];
  const generated = new Set((await stateOf(worktree)).generated);
  const byPath = new Map<string, Item[]>();
  for (const item of all.filter((one) => !generated.has(keyOf(one)))) {
    if (!byPath.has(item.path)) byPath.set(item.path, []);
    byPath.get(item.path)?.push(item);
  }
  const work: NestedWork[] = [];
  for (const [path, items] of byPath) {
    const commits = new Set(items.filter(({ kind }) => kind === 'ref').map(({ version }) => version));
    const safe = new Set<string>();
    for (const commit of [...commits].slice(0, MAX_CONFIRMED_COMMITS)) {
      if (await isOutsideWorktree(worktree, path, commit)) safe.add(commit);
    }
    const left = items.filter(({ version }) => !safe.has(version));
    if (left.length > 0) work.push({ path, summary: summarize(left) });
  }
  return work;
}

/** A refusal that tells the agent about its work in nested repositories; undefined if there is none. */
export async function refuseNestedWork(worktree: Surroundings): Promise<Refusal | undefined> {
  const work = await nestedWork(worktree);
  if (work.length === 0) return undefined;
  const found = work.map(({ path, summary }) => `${asPath(path)} has ${summary}`);
  const refused = [
    `work in a nested git repository cannot be merged: ${listText(found, MAX_LISTED.repositories, '; ')}`,
    "This task's commit can contain neither the files nor the commits of another repository. For each of them:",
    '- If its files belong in this repository and it is not a submodule, delete only its .git directory.',
    '- If you created it, or made these changes, only as an experiment, delete it or undo the changes.',
    '- If your task tells you to publish the changes, commit them there and push them to its remote.',
    '- Otherwise leave it as it is, and explain why in your final message. The work is kept, and a user will review it.',
  ].join('\n');
  const told = digest(refused);
  const isFinal = (await stateOf(worktree)).told === told;
  return { refused, isFinal, onTold: () => changeState(worktree, { told }) };
}

/** Runs `setup`, or copies included files, and records what that does in nested repositories as not the agent's work. */
export async function attributeRepositories<T>(worktree: Worktree, run: () => Promise<T>): Promise<T> {
  // A merge checkout has no work. Its record ends with `+`, which no task id does.
  if (worktree.record.endsWith('+')) return run();
  const { isReady, repositories: state = {} } = (await readRecord(worktree.record)) ?? {};
  // What a killed first `setup` has left is not the agent's.
  const isRepeated = state.firstSetup === 'running';
  if (isRepeated) await emptySubmodules(worktree);
  const repositories = await findRepositories(worktree.path);
  const before = isRepeated ? [] : await itemsIn(worktree, repositories);
  const heads = isRepeated ? {} : await headsOf(repositories);
  if (state.firstSetup === undefined && before.length === 0) await changeState(worktree, { firstSetup: 'running' });
  try {
    return await run();
  } finally {
    const now = await findRepositories(worktree.path);
    const moved = Object.entries(await headsOf(now)).filter(([path, head]) => heads[path] !== head);
    const earlier = new Set(state.generated);
    const work = before.filter((item) => !earlier.has(keyOf(item)));
    await rescueHeads(now, work, new Map(moved));
    // A file that the agent has changed stays its work when `setup` changes it again.
    const identity = ({ kind, name, path, version }: Item) => `${path}\0${kind === 'ref' ? version : name}`;
    const agents = new Set(work.map(identity));
    const generated = (await itemsIn(worktree, now)).filter((item) => !agents.has(identity(item))).map(keyOf);
    const settled = { ...state.settled, ...Object.fromEntries(moved) };
    const preparedAt = state.firstSetup === 'ended' ? state.preparedAt : Date.now();
    await changeState(worktree, { generated, settled, preparedAt, firstSetup: isReady ? 'ended' : undefined });
  }
}

/**
 * Deletes the files and git directories of all submodules, because `git submodule update` cannot resume a clone that
 * was killed.
 */
async function emptySubmodules(worktree: Folder): Promise<void> {
  const modules = join(gitFolderOf(worktree.path) ?? join(worktree.path, '.git'), 'modules');
  if (!existsSync(modules)) return;
  for (const path of await submoduleFolders(worktree)) {
    const folder = join(worktree.path, path);
    await removeAll((await readdir(folder)).map((name) => join(folder, name)));
  }
  await removeAll([modules]);
}

/**
 * Keeps the agent's commits on a `before-setup-` branch in each repository whose HEAD has moved, because
 * `git submodule update` abandons commits on a detached HEAD.
 */
async function rescueHeads(
  repositories: readonly NestedRepository[],
  work: readonly Item[],
  moved: ReadonlyMap<string, string>,
): Promise<void> {
  for (const { kind, name, path, version } of work) {
    const repository = repositories.find((one) => one.path === path && one.ownsRefs);
    if (kind !== 'ref' || name !== 'HEAD' || !moved.has(path) || repository === undefined) continue;
    const rescue = ['update-ref', `refs/heads/before-setup-${version.slice(0, 12)}`, version];
    await gitInNested(repository, rescue).catch(ifSwarmError);
  }
}

/** The untracked files of nested repositories, ignored or not, that were written after the first `setup`. */
export async function ignoredInNested(worktree: Folder): Promise<readonly string[]> {
  const found: string[] = [];
  for (const repository of await findRepositories(worktree.path)) {
    if (repository.checkout === undefined) continue;
    const { preparedAt = 0 } = await stateOf(worktree);
    const args = ['ls-files', '-z', '--others', ...DEPENDENCY_PATTERNS.map((one) => `--exclude=${one}`)];
    const names = (await gitInNested(repository, args).catch(ifSwarmError))?.stdout.split('\0') ?? [];
    const marked = markedFolders(names, []);
    for (const name of names.filter((one) => !/(^|\/)$/.test(one) && !isInOneOf(marked, one))) {
      const path = join(repository.path, name);
      const stats = await lstat(join(worktree.path, path)).catch(ifUnreadable);
      if (stats === undefined || Math.floor(stats.ctimeMs) > preparedAt) found.push(path);
    }
  }
  return found;
}

/** The nested repositories that are neither submodules nor inside another one. They are left out of commits. */
export async function strayRepositories(worktree: Folder): Promise<readonly string[]> {
  const paths = (await findRepositories(worktree.path)).flatMap(({ checkout, path }) => (checkout ? [path] : []));
  if (paths.length === 0) return [];
  const submodules = await submoduleNames(worktree, '--file=.gitmodules');
  const start = (await readRecord(worktree.record))?.starts?.[0] ?? 'HEAD';
  const others = paths.filter((path) => !submodules.has(path) && !paths.some((outer) => path.startsWith(`${outer}/`)));
  const tracked = await entriesAt(worktree, start, others);
  if (tracked.size === 0) return others;
  // A former submodule that was removed from the index is stray too.
  const { stdout } = await gitIn(worktree, ['--literal-pathspecs', 'ls-files', '-z', '--', ...tracked.keys()]);
  const isStaged = (path: string): boolean => ['\0', '/'].some((end) => `\0${stdout}`.includes(`\0${path}${end}`));
  return others.filter((path) => !(tracked.has(path) && isStaged(path)));
}

/**
 * Records the HEAD of each submodule that is at its committed gitlink. Call it before other commits are merged or
 * checked out: git then changes gitlinks, but not the submodules.
 */
export async function settleSubmodules(worktree: Folder): Promise<void> {
  const heads = await headsOf(await findRepositories(worktree.path));
  const committed = await entriesAt(worktree, 'HEAD', Object.keys(heads));
  const settled = Object.entries(heads).filter(([path, head]) => committed.get(path) === head);
  if (settled.length === 0) return;
  await changeState(worktree, { settled: { ...(await stateOf(worktree)).settled, ...Object.fromEntries(settled) } });
}

/** The submodules whose HEAD the agent has not moved. Staging one could undo another task's update of it. */
export async function staleSubmodules(worktree: Folder): Promise<readonly string[]> {
  const { settled = {} } = await stateOf(worktree);
  const heads = await headsOf(Object.keys(settled).flatMap((path) => repositoryAt(worktree.path, path) ?? []));
  const paths = Object.keys(heads);
  // Git rejects a pathspec inside a submodule.
  const isNested = (path: string): boolean => paths.some((outer) => path.startsWith(`${outer}/`));
  return paths.filter((path) => heads[path] === settled[path] && !isNested(path));
}

/** The object id of each of `paths` in `commit`, by path. Paths that the commit lacks are left out. */
async function entriesAt(worktree: Folder, commit: string, paths: readonly string[]) {
  const args = ['--literal-pathspecs', 'ls-tree', '-z', commit, '--', ...paths];
  const stdout = paths.length === 0 ? '' : (await gitIn(worktree, args)).stdout;
  return new Map([...stdout.matchAll(/\d+ \w+ (\w+)\t([^\0]+)\0/g)].map(([, id = '', path = '']) => [path, id]));
}

async function headsOf(repositories: readonly NestedRepository[]): Promise<Readonly<Record<string, string>>> {
  const heads: [string, string][] = [];
  for (const repository of repositories.filter(({ checkout }) => checkout !== undefined)) {
    const head = (await readTips(repository).catch(ifSwarmError))?.find(({ ref }) => ref === 'HEAD');
    if (head !== undefined) heads.push([repository.path, head.commit]);
  }
  return Object.fromEntries(heads);
}

async function itemsIn(worktree: Surroundings, repositories: readonly NestedRepository[]): Promise<readonly Item[]> {
  const items: (readonly Item[])[] = [await hiddenFiles(worktree)];
  for (const repository of repositories) {
    const { path } = repository;
    const read = async (): Promise<readonly Item[]> => {
      const tips = await localTips(worktree, repository);
      const refs = tips.map(({ commit, ref }): Item => ({ path, kind: 'ref', name: ref, version: commit }));
      return [...(await changedFiles(repository)), ...refs];
    };
    items.push((await read().catch(ifSwarmError)) ?? [{ path, kind: 'unreadable', name: '', version: '' }]);
  }
  return items.flat();
}

async function changedFiles(repository: NestedRepository): Promise<readonly Item[]> {
  const { checkout, path } = repository;
  if (checkout === undefined) return [];
  // Repositories inside this one are examined separately.
  const args = ['status', '--porcelain', '-z', '--no-renames', '--untracked-files=all', '--ignore-submodules=all'];
  const { stdout } = await gitInNested(repository, args, { settings: await withoutOwnFilters(repository) });
  // Deleted files are still in the commit. After `git clone --no-checkout`, all files are.
  const isCheckedOut = existsSync(join(repository.gitDir, 'index'));
  const entries = stdout.split('\0').filter((entry) => entry !== '' && (isCheckedOut || entry.startsWith('??')));
  const names = entries.flatMap((entry) => {
    const name = entry.slice(3);
    return entry.startsWith('??') && (name.endsWith('/') || isDependencyPath(name)) ? [] : [name];
  });
  return Promise.all(
    names.map(async (name) => ({ path, kind: 'file', name, version: await versionOf(join(checkout, name)) })),
  );
}

/**
 * The git settings that turn off the filters of a nested repository. The agent wrote its configuration, possibly in a
 * sandbox, so the commands in it must not run here.
 */
async function withoutOwnFilters(repository: NestedRepository): Promise<readonly string[]> {
  const config = await readFile(join(repository.gitDir, 'config'), 'utf8').catch(ifMissing);
  const isLinked = existsSync(join(repository.gitDir, 'commondir'));
  if (config !== undefined && !isLinked && !/\[\s*(filter|include|extensions)/i.test(config)) return [];
  const args = ['config', '-z', '--name-only', '--get-regexp', '^filter\\..*\\.(clean|process)$'];
  const { stdout } = await gitInNested(repository, args, { exitCodes: [1] });
  const keys = stdout.split('\0').filter((key) => key !== '');
  // `git -c` cannot name a key that contains "=" or is not valid UTF-8.
  if (keys.some((key) => /[=\uFFFD]/.test(key))) throw new SwarmError('BAD_INPUT', 'a filter cannot be turned off');
  return keys.flatMap((key) => [`${key}=`, `${key.replace(/\w+$/, 'required')}=false`]);
}

/** The files in the directories of submodules that are not checked out. Git reports none of them. */
async function hiddenFiles(worktree: Folder): Promise<readonly Item[]> {
  if (!existsSync(join(worktree.path, '.gitmodules'))) return [];
  const items: Item[] = [];
  for (const path of await submoduleFolders(worktree)) {
    const folder = join(worktree.path, path);
    if (isDependencyPath(`${path}/`) || repositoryAt(worktree.path, path) !== undefined) continue;
    for (const name of await filesIn(folder, '')) {
      items.push({ path, kind: 'hidden', name, version: await versionOf(join(folder, name)) });
    }
  }
  return items;
}

/** The gitlinks of the index that are directories in the worktree. */
async function submoduleFolders(worktree: Folder): Promise<readonly string[]> {
  const { stdout } = await gitIn(worktree, ['ls-files', '-z', '--stage']);
  const paths: string[] = [];
  for (const [, path = ''] of stdout.matchAll(/(?:^|\0)160000 \w+ 0\t([^\0]+)/g)) {
    if ((await lstat(join(worktree.path, path)).catch(ifUnreadable))?.isDirectory()) paths.push(path);
  }
  return paths;
}

/** The files below `top/prefix` without dependencies, relative to `top`. `prefix` is empty or ends with a slash. */
export async function filesIn(top: string, prefix: string): Promise<readonly string[]> {
  const found: (readonly string[])[] = [];
  for (const entry of (await readdir(join(top, prefix), { withFileTypes: true }).catch(ifUnreadable)) ?? []) {
    const name = prefix + entry.name + (entry.isDirectory() ? '/' : '');
    if (entry.name === '.git' || isDependencyPath(name)) continue;
    found.push(entry.isDirectory() ? await filesIn(top, name) : [name]);
  }
  return found.flat();
}

async function versionOf(file: string): Promise<string> {
  const stats = await lstat(file, { bigint: true }).catch(ifUnreadable);
  return stats === undefined ? 'deleted' : `${stats.size} ${stats.mtimeNs}`;
}

function summarize(items: readonly Item[]): string {
  const namesOf = (kind: Item['kind']) => items.filter((item) => item.kind === kind).map(({ name }) => name);
  const part = (what: string, names: readonly string[]) => {
    const shown = names.map(asPath);
    return names.length === 0 ? [] : [`${what} (${listText(shown, MAX_LISTED.names)})`];
  };
  const refs = namesOf('ref');
  const branches = refs.filter((ref) => ref !== 'refs/stash').map((ref) => ref.replace(/^refs\/(heads\/)?/, ''));
  return [
    ...part('uncommitted changes', namesOf('file')),
    ...part('commits that exist nowhere else', branches),
    ...(refs.includes('refs/stash') ? ['a stash'] : []),
    ...part('files, but is a submodule that is not checked out', namesOf('hidden')),
    ...(namesOf('unreadable').length > 0 ? ['data that git cannot read'] : []),
  ].join(', ');
}

/** The hash that identifies an item. A commit has the same hash under any ref. */
function keyOf({ kind, name, path, version }: Item): string {
  return digest([path, kind, kind === 'ref' ? '' : name, version].join('\0'));
}

function digest(text: string): string {
  return createHash('sha256').update(text).digest('base64url').slice(0, 16);
}

async function stateOf({ record }: Folder): Promise<State> {
  return (await readRecord(record))?.repositories ?? {};
}

async function changeState(worktree: Folder, changes: State): Promise<void> {
  await changeRecord(worktree.record, { repositories: { ...(await stateOf(worktree)), ...changes } });
}
