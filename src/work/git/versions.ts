/** Reads, compares and writes the versions of a path in trees, in the index and in a worktree. */
import { existsSync, lstatSync, readlinkSync, type Stats } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ifCode, orElse } from '#base/errors/errors.ts';
import { inTemporaryFolder } from '#base/shell/files.ts';
import type { GitRun } from '#base/shell/git.ts';
import { isBeyondLink } from './linked-paths.ts';
import { gitIn, type Worktree } from './place.ts';
import { loadIndex } from './temporary-index.ts';

/** The version of a path: `MODE OBJECT` as git prints them; undefined where the path does not exist. */
export type Version = string | undefined;

/** The versions of a three-way merge. */
export interface Sides {
  readonly base?: Version;
  readonly ours?: Version;
  readonly theirs?: Version;
}

export interface Change {
  readonly from: Version;
  readonly to: Version;
}

export const SYMLINK = '120000';
export const GITLINK = '160000';

export function modeOf(version: Version): string | undefined {
  return version?.slice(0, 6);
}

export function objectOf(version: Version): string | undefined {
  return version?.slice(7);
}

export function isFile(version: Version): boolean {
  return version?.startsWith('100') === true;
}

/** The paths that differ between two trees. */
export function changesBetween(worktree: Worktree, from: string, to: string): Promise<ReadonlyMap<string, Change>> {
  return readRawDiff(worktree, ['diff-tree', '-r', from, to]);
}

/** Runs a diff command of git, and returns its changes by path. Unmerged paths are left out. */
export async function readRawDiff(
  worktree: Worktree,
  command: readonly string[],
): Promise<ReadonlyMap<string, Change>> {
  const [name = '', ...args] = command;
  const { stdout } = await gitIn(worktree, [
    name,
    '--raw',
    '--no-renames',
    '--ignore-submodules=dirty',
    '-z',
    ...args,
    '--',
  ]);
  const version = (mode = '', id = ''): Version => (mode === '000000' ? undefined : `${mode} ${id}`);
  const changes = new Map<string, Change>();
  for (const [, old, mode, oldId, id, status, path = ''] of stdout.matchAll(
    /:(\d+) (\d+) (\w+) (\w+) (\w)\0([^\0]+)\0/g,
  )) {
    if (status !== 'U') changes.set(path, { from: version(old, oldId), to: version(mode, id) });
  }
  return changes;
}

/** The stages of each unmerged path of the index. */
export async function unmergedPaths(
  worktree: Worktree,
  run: Partial<GitRun> = {},
): Promise<ReadonlyMap<string, Sides>> {
  return parseUnmerged((await gitIn(worktree, ['ls-files', '--unmerged', '-z'], run)).stdout);
}

/** Parses the output of `git ls-files --unmerged -z`. */
export function parseUnmerged(stdout: string): ReadonlyMap<string, Sides> {
  const paths = new Map<string, Sides>();
  for (const [, version, stage, path = ''] of stdout.matchAll(/(\d+ \w+) ([123])\t([^\0]+)\0/g)) {
    paths.set(path, { ...paths.get(path), [stage === '1' ? 'base' : stage === '2' ? 'ours' : 'theirs']: version });
  }
  return paths;
}

/** Replaces all stages of these paths in the index. */
export async function setEntries(
  worktree: Worktree,
  entries: ReadonlyMap<string, Version>,
  run: Partial<GitRun> = {},
): Promise<void> {
  // Mode 0 removes a path, but needs an id of the right length.
  const none = `0 ${await emptyTree(worktree)}`;
  const removed = [...entries.keys()].map((path) => `${none}\t${path}\0`);
  const added = [...entries].flatMap(([path, version]) => (version === undefined ? [] : [`${version}\t${path}\0`]));
  await gitIn(worktree, ['update-index', '-z', '--index-info'], { ...run, input: [...removed, ...added].join('') });
}

/** Writes a copy of `tree` in which `entries` replace or delete their paths, and returns its id. */
export async function editTree(
  worktree: Worktree,
  tree: string,
  entries: ReadonlyMap<string, Version>,
): Promise<string> {
  return inTemporaryFolder(async (folder) => {
    const run = { environment: { GIT_INDEX_FILE: join(folder, 'index') }, settings: ['core.splitIndex=false'] };
    await loadIndex((args, more) => gitIn(worktree, args, { ...run, ...more }), worktree.place, tree);
    await setEntries(worktree, entries, run);
    return (await gitIn(worktree, ['write-tree'], run)).stdout.trim();
  });
}

export async function emptyTree(worktree: Worktree): Promise<string> {
  return (await gitIn(worktree, ['hash-object', '-t', 'tree', '-w', '--stdin'], { input: '' })).stdout.trim();
}

/** The `lstat` of a path in a worktree. Undefined if the path does not exist, or leads through a symbolic link. */
export function statIn({ path: top }: Pick<Worktree, 'path'>, path: string): Stats | undefined {
  if (isBeyondLink(top, path)) return undefined;
  return orElse(() => lstatSync(join(top, path), { throwIfNoEntry: false }), ifCode('ENOTDIR'));
}

/** What `git add` would stage for each path. A directory has no version, unless it is a submodule. */
export async function versionsInWorktree(
  worktree: Worktree,
  paths: readonly string[],
): Promise<ReadonlyMap<string, Version>> {
  const versions = new Map<string, Version>();
  const files: { readonly path: string; readonly mode: string }[] = [];
  for (const path of paths) {
    const stats = statIn(worktree, path);
    if (stats?.isFile()) files.push({ path, mode: stats.mode & 0o100 ? '100755' : '100644' });
    else if (stats?.isDirectory()) versions.set(path, await gitlinkAt(worktree, path));
    else if (stats?.isSymbolicLink()) {
      const input = readlinkSync(join(worktree.path, path));
      versions.set(path, `${SYMLINK} ${(await gitIn(worktree, ['hash-object', '--stdin'], { input })).stdout.trim()}`);
    }
  }
  if (files.length === 0) return versions;
  const input = files.map(({ path }) => `"${path.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"\n`).join('');
  const ids = (await gitIn(worktree, ['hash-object', '--stdin-paths'], { input })).stdout.split('\n');
  for (const [at, { mode, path }] of files.entries()) versions.set(path, `${mode} ${ids[at]}`);
  return versions;
}

async function gitlinkAt(worktree: Worktree, path: string): Promise<Version> {
  if (existsSync(join(worktree.path, path, '.git'))) {
    const head = await gitIn(worktree, ['-C', `./${path}`, 'rev-parse', '--verify', 'HEAD'], { exitCodes: [128] });
    if (head.exitCode === 0) return `${GITLINK} ${head.stdout.trim()}`;
  }
  const { stdout } = await gitIn(worktree, ['--literal-pathspecs', 'ls-files', '--stage', '-z', '--', path]);
  const entries = [...stdout.matchAll(/(160000 \w+) [02]\t([^\0]+)\0/g)];
  return entries.find(([, , name]) => name === path)?.[1];
}

/** The size of the largest file that is read as text. Larger files are not searched for markers or compared by lines. */
const MAX_TEXT_BYTES = 64 * 1024 * 1024;

/** The bytes of a regular text file of the worktree as Latin-1; undefined for anything else. */
export async function textInWorktree(worktree: Worktree, path: string): Promise<string | undefined> {
  const stats = statIn(worktree, path);
  if (!stats?.isFile() || stats.size > MAX_TEXT_BYTES) return undefined;
  return asText(await readFile(join(worktree.path, path), 'latin1'));
}

/** Returns `content`, or undefined if it is binary by git's own test. */
function asText(content: string): string | undefined {
  return content.slice(0, 8000).includes('\0') ? undefined : content;
}

/** The content of a version as it would be checked out at `path`: empty if there is none, undefined unless it is text. */
export async function textOf(worktree: Worktree, path: string, version: Version): Promise<string | undefined> {
  const id = objectOf(version);
  if (id === undefined) return '';
  if (!isFile(version)) return undefined;
  return inTemporaryFolder(async (folder) => {
    const run = { environment: { GIT_INDEX_FILE: join(folder, 'index') }, settings: ['core.splitIndex=false'] };
    await gitIn(worktree, ['update-index', '--add', '--cacheinfo', `100644,${id},${path}`], run);
    await gitIn(worktree, ['checkout-index', '--all', `--prefix=${folder}/files/`], run);
    return await textInWorktree({ ...worktree, path: join(folder, 'files') }, path);
  });
}

type Texts = Readonly<Record<'from' | 'to' | 'text', string>>;

/** True if `text` has every line that the change from `from` to `to` adds, and lacks those that it removes. */
export function hasChange({ from, text, to }: Texts): boolean {
  const [before, after, own] = [countLines(from), countLines(to), countLines(text)];
  return [...new Set([...before.keys(), ...after.keys()])].every((line) => {
    const [old = 0, wanted = 0, found = 0] = [before.get(line), after.get(line), own.get(line)];
    return wanted === old || (wanted > old ? found >= wanted : found <= wanted);
  });
}

/** The number of lines that only one of two texts has, whatever their order. */
export function distance(one: string, other: string): number {
  const counts = countLines(one);
  for (const [line, count] of countLines(other)) counts.set(line, (counts.get(line) ?? 0) - count);
  return [...counts.values()].reduce((sum, count) => sum + Math.abs(count), 0);
}

function countLines(text: string): Map<string, number> {
  const counts = new Map<string, number>();
  for (const line of text.split(/\r?\n/)) if (line !== '') counts.set(line, (counts.get(line) ?? 0) + 1);
  return counts;
}

/** The content of a blob; empty for none. */
export async function readBlob(worktree: Worktree, blob: string | undefined): Promise<string> {
  return blob === undefined ? '' : (await gitIn(worktree, ['cat-file', 'blob', blob])).stdout;
}
