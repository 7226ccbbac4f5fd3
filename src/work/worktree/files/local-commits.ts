/** Decides which commits of a nested repository would be lost with the worktree around it. */
import { existsSync, realpathSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { isAbsolute, join, posix, relative, resolve } from 'node:path';
import { ifMissing, ifSwarmError } from '#base/errors/errors.ts';
import { inTemporaryFolder } from '#base/shell/files.ts';
import { runGit } from '#base/shell/git.ts';
import { gitAt, gitIn, type Worktree } from '../../git/place.ts';
import { readRecord } from '../record/record.ts';
import { diesWith, gitInNested, type NestedRepository, repositoryAt } from './repository-scan.ts';

/** A worktree, and the top of the user's checkout. */
export interface Surroundings extends Pick<Worktree, 'path' | 'record'> {
  readonly place: Pick<Worktree['place'], 'repository'>;
}

export interface Tip {
  /** `HEAD`, or the full name of a ref. */
  readonly ref: string;
  readonly commit: string;
}

const FETCH_TIMEOUT_MS = 2 * 60_000;
/** Reflog messages of commands that move HEAD to a commit without creating it. */
const MOVES = /^(clone|checkout|reset|fetch|branch)\b|Fast-forward$|\((start|finish|abort)\):|^$/;

/** Reads HEAD and all refs of a nested repository. Tags are peeled. */
export async function readTips(repository: NestedRepository): Promise<readonly Tip[]> {
  const { stdout } = await gitInNested(repository, ['show-ref', '--head', '--dereference'], { exitCodes: [1] });
  const lines = [...stdout.matchAll(/^(\w+) (.+?)(?:\^\{\})?$/gm)];
  return [...new Map(lines.map(([, commit = '', ref = '']) => [ref, { ref, commit }])).values()];
}

/** The tips that no remote has, as far as the repository knows. Does not use the network. */
export async function localTips(
  worktree: Surroundings,
  repository: NestedRepository,
  wanted?: readonly Tip[],
): Promise<readonly Tip[]> {
  const all = await readTips(repository);
  const tips = wanted ?? all.filter(({ ref }) => repository.ownsRefs || ref === 'HEAD');
  if (tips.length === 0) return [];
  const known = repository.ownsRefs
    ? await receivedCommits(worktree, repository, all)
    : all.filter(({ ref }) => ref !== 'HEAD').map(({ commit }) => commit);
  const published = new Set(known);
  const others = tips.filter(({ commit }) => !published.has(commit));
  if (others.length === 0) return [];
  const input = [...others.map(({ commit }) => `${commit}\n`), ...known.map((commit) => `^${commit}\n`)].join('');
  const { stdout } = await gitInNested(repository, ['rev-list', '--ignore-missing', '--stdin'], { input });
  const local = new Set(stdout.split('\n'));
  return others.filter(({ commit }) => local.has(commit));
}

/** Commits that were fetched from, or pushed to, a repository which outlives the worktree. */
async function receivedCommits(
  worktree: Surroundings,
  repository: NestedRepository,
  all: readonly Tip[],
): Promise<readonly string[]> {
  const text = async (name: string) => (await readFile(join(repository.gitDir, name), 'utf8').catch(ifMissing)) ?? '';
  const isOutside = (url: string): boolean => {
    const paths = ['', '.git'].map((end) => resolve(repository.checkout ?? repository.gitDir, localPath(url) + end));
    const path = paths.find(existsSync);
    if (isNetworkUrl(url) || path === undefined) return isNetworkUrl(url);
    // The worktree itself is a remote whose refs are the user's.
    const source = repositoryAt(worktree.path, relative(worktree.path, path.replace(/\/\.git$/, '')));
    return source === undefined ? !diesWith(worktree.path, realpathSync.native(path)) : !source.ownsRefs;
  };
  const config = ['config', '-z', '--get-regexp', '^remote\\..*\\.url$'];
  const { stdout } = await gitInNested(repository, config, { exitCodes: [1] });
  const remotes = [...stdout.matchAll(/remote\.([^\n\0]+)\.url\n([^\0]*)/g)].filter(([, , url = '']) => isOutside(url));
  const prefixes = remotes.map(([, name]) => `refs/remotes/${name}/`);
  const tracked = all.filter(({ ref }) => prefixes.some((prefix) => ref.startsWith(prefix)));
  const fetched = [...(await text('FETCH_HEAD')).matchAll(/^(\w+)\t[^\t]*\t(?:.*?' of )?(.+)$/gm)]
    .filter(([, , url = '']) => isOutside(url))
    .map(([, commit = '']) => commit);
  const certain = [...tracked.map(({ commit }) => commit), ...fetched];
  // Git does not record where tags and the commits of a shallow clone are from, but the reflog has those made here.
  const reflog = [...(await text('logs/HEAD')).matchAll(/^\w+ (\w+) [^\t\n]*\t?(.*)$/gm)];
  if (certain.length + remotes.length === 0 || reflog.length === 0) return certain;
  const created = new Set(reflog.filter(([, , message = '']) => !MOVES.test(message)).map(([, commit]) => commit));
  const tags = all.filter(({ ref }) => ref.startsWith('refs/tags/')).map(({ commit }) => commit);
  const shallow = (await text('shallow')).split('\n').filter((line) => line !== '');
  return [...certain, ...[...tags, ...shallow].filter((commit) => !created.has(commit))];
}

/**
 * Whether a commit of the repository at `path` outlives the worktree: a remote of that repository is known to have it,
 * the user's checkout has it at the same path, or the submodule's remote serves it. The repository need not be checked
 * out. False if that cannot be determined, for example because the remote is unreachable.
 */
export async function existsElsewhere(worktree: Surroundings, path: string, commit: string): Promise<boolean> {
  const own = repositoryAt(worktree.path, path);
  if (own !== undefined && (await hasCommit(own, commit))) {
    const local = await localTips(worktree, own, [{ ref: 'HEAD', commit }]).catch(ifSwarmError);
    if (local?.length === 0) return true;
  }
  return isOutsideWorktree(worktree, path, commit);
}

/** Whether a commit outlives the worktree. Unlike `existsElsewhere`, it does not ask the repository in the worktree. */
export async function isOutsideWorktree(worktree: Surroundings, path: string, commit: string): Promise<boolean> {
  const users = repositoryAt(worktree.place.repository, path);
  if (users !== undefined && (await hasCommit(users, commit))) {
    const outside = ['rev-list', '--max-count=1', commit, '--not', '--all'];
    if ((await gitInNested(users, outside).catch(ifSwarmError))?.stdout === '') return true;
  }
  const start = (await readRecord(worktree.record))?.starts?.[0];
  if (start === undefined) return false;
  const pinned = await gitIn(worktree, ['rev-parse', '--quiet', '--verify', `${start}:${path}`], { exitCodes: [1] });
  if (pinned.stdout.trim() === commit) return true;
  const url = await submoduleUrl(worktree, { path, start });
  return url !== undefined && serves(url, commit);
}

async function hasCommit(repository: NestedRepository, commit: string): Promise<boolean> {
  return (await gitInNested(repository, ['cat-file', '-e', `${commit}^{commit}`]).catch(ifSwarmError)) !== undefined;
}

/** The names of submodules by path. `source` selects a `.gitmodules` for `git config`. */
export async function submoduleNames(
  worktree: Pick<Worktree, 'path' | 'record'>,
  source: string,
): Promise<ReadonlyMap<string, string>> {
  const args = ['config', source, '-z', '--get-regexp', '^submodule\\..*\\.path$'];
  const { stdout } = await gitIn(worktree, args, { exitCodes: [1, 3, 128] });
  const entries = [...stdout.matchAll(/submodule\.([^\n\0]+)\.path\n([^\0]*)/g)];
  return new Map(entries.map(([, name = '', path = '']) => [path.replace(/\/+$/, ''), name]));
}

/**
 * The URL of the submodule at `path`. It is read from the commit at which the task started, because the user's
 * credentials must not be used for a URL that the agent chose.
 */
async function submoduleUrl(
  worktree: Surroundings,
  { path, start }: { readonly path: string; readonly start: string },
): Promise<string | undefined> {
  const source = `--blob=${start}:.gitmodules`;
  const name = (await submoduleNames(worktree, source)).get(path);
  if (name === undefined) return undefined;
  const get = async (...args: readonly string[]) =>
    (await gitAt(worktree.place, ['config', ...args], { exitCodes: [1] })).stdout.trim();
  const url = await get(source, '--get', `submodule.${name}.url`);
  if (!/^\.\.?\//.test(url)) return isNetworkUrl(url) || isAbsolute(localPath(url)) ? url : undefined;
  const base = (await get('--get', 'remote.origin.url')) || worktree.place.repository;
  const [, host, rest = ''] = /^(\w+:\/\/[^/]*|[^/]+:)(.*)$/.exec(base) ?? [];
  return host === undefined ? resolve(worktree.place.repository, base, url) : host + posix.join(rest, url);
}

/**
 * Whether the remote at `url` serves `commit`. Fetches it into a temporary repository, which has none of the agent's
 * configuration.
 */
async function serves(url: string, commit: string): Promise<boolean> {
  return inTemporaryFolder(async (cwd) => {
    await runGit(['init', '--quiet', '--bare', ...(commit.length > 40 ? ['--object-format=sha256'] : [])], { cwd });
    const fetch = ['fetch', '--quiet', '--no-tags', '--depth=1', '--', url, commit];
    // Version 2 serves any commit, and is not the default before git 2.26.
    const run = { cwd, environment: { GIT_DIR: cwd }, settings: ['protocol.version=2'], timeoutMs: FETCH_TIMEOUT_MS };
    return (await runGit(fetch, run).catch(ifSwarmError)) !== undefined;
  });
}

function isNetworkUrl(url: string): boolean {
  return !url.startsWith('file://') && /^[^/]+:/.test(url);
}

function localPath(url: string): string {
  return url.replace(/^file:\/\//, '');
}
