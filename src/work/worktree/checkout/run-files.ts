/** The versions of instructions and hooks that apply in a run, whichever branch the user has checked out meanwhile. */

import { existsSync, readlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gitFolderOf, runGit } from '#base/shell/git.ts';
import { listFetchedTargets } from '../../git/fetched-targets.ts';
import { Objects } from '../../git/objects.ts';
import { listIndex } from '../../git/omitted-paths.ts';
import { isAncestor, isInAny } from '../../git/place.ts';
import { withIndexOf } from '../../git/temporary-index.ts';
import { statIn } from '../../git/versions.ts';
import { isFile, readFileVersion } from '../../sandbox/paths.ts';
import type { Substitute } from '../files/substitutes.ts';
import { isAtOrBelow, realPathIn } from './instruction-files.ts';

/** The top of the user's checkout or a bare repository, and the commit at which the run began. */
type Source = Readonly<Record<'base' | 'repository', string>>;

/**
 * The files of the user's checkout, including uncommitted ones. After a switch of branches, a file that the other branch
 * lacks or has changed is that of the run's base, unless the user has edited it. All paths are relative to the top.
 */
export class RunFiles {
  /** The top of the user's checkout; undefined in a bare repository. */
  readonly checkout: string | undefined;
  readonly #repository: string;
  readonly #base: string;
  readonly #fromBase: ReadonlySet<string>;

  private constructor({ base, repository }: Source, fromBase: readonly string[]) {
    this.checkout = gitFolderOf(repository) === undefined ? undefined : repository;
    this.#repository = repository;
    this.#base = base;
    this.#fromBase = new Set(fromBase);
  }

  /** Compares the user's checkout, as it is now, with `base`. @throws SwarmError as `runGit`. */
  static async open(source: Source): Promise<RunFiles> {
    const known = { ...source, base: (await findCheckoutBehind(source)) ?? source.base };
    return new RunFiles(known, await listLostPaths(known));
  }

  /** Whether the base's version of `path` applies instead of the checkout's. */
  isFromBase(path: string): boolean {
    return this.#fromBase.has(path);
  }

  /** The paths at or below `directory` for which the base's version applies. By default, all of them. */
  listFromBase(directory?: string): readonly string[] {
    return [...this.#fromBase].filter((path) => directory === undefined || isAtOrBelow(path, directory));
  }

  has(path: string): boolean {
    return this.isFromBase(path) || (this.checkout !== undefined && isFile(join(this.checkout, path)));
  }

  /** The run's version of each path. Links are followed. */
  async read(paths: readonly string[]): Promise<Map<string, Substitute>> {
    const readIn = (top: string | undefined, path: string): [string, Substitute] => {
      const file = top === undefined ? undefined : readFileVersion(join(top, path));
      return [path, top && file ? { kind: 'file', ...file, realPath: realPathIn(top, path) } : { kind: 'absent' }];
    };
    const versions = paths.map((path) => readIn(this.checkout, path));
    const lost = paths.filter((path) => this.isFromBase(path));
    if (lost.length === 0) return new Map(versions);
    return withIndexOf(this.#repository, this.#base, async (git, top) => {
      // Each turn checks out the targets of the links of the previous one.
      for (const done = new Set<string>(); ;) {
        const next = lost.flatMap((path) => [path, linkTargetIn(top, path)]).filter((path) => !done.has(path));
        if (next.length === 0) return new Map([...versions, ...lost.map((path) => readIn(top, path))]);
        await git(['checkout-index', '--force', '--quiet', '-z', '--stdin'], {
          input: next.join('\0'),
          exitCodes: [1, 128],
        });
        for (const path of next) done.add(path);
      }
    });
  }

  /** The base's text of `path`, if that applies instead of the checkout's. */
  async readLostText(path: string): Promise<string | undefined> {
    const version = this.isFromBase(path) ? (await this.read([path])).get(path) : undefined;
    return version?.kind === 'file' ? version.bytes.toString() : undefined;
  }
}

/** The path that the link at `path` names, or `path` itself. */
function linkTargetIn(top: string, path: string): string {
  return statIn({ path: top }, path)?.isSymbolicLink() ? join(dirname(path), readlinkSync(join(top, path))) : path;
}

/**
 * The commit that the user had checked out when `base`, or a part of it, was fetched for a run. It takes the place of the
 * base, whose hooks the user has not seen. Undefined for any other base, and once the user has pulled it.
 */
async function findCheckoutBehind({ base, repository }: Source): Promise<string | undefined> {
  const git = async (...args: readonly string[]): Promise<string> =>
    (await runGit(args, { cwd: repository, exitCodes: [1, 128] })).stdout.trim();
  for (const { checkout, commit } of await listFetchedTargets({ repository })) {
    const fetched = await git('merge-base', base, commit);
    const visited = `${await git('rev-parse', 'HEAD')} ${await git('rev-list', '--walk-reflogs', 'HEAD', '--')}`;
    if (fetched !== '' && !(await isInAny({ repository }, fetched, [checkout, ...visited.trim().split(/\s+/)])))
      return checkout;
  }
  return undefined;
}

/** The paths of `base` that the checkout lacks or has in another version, because it is on another branch or sparse. */
async function listLostPaths({ base, repository }: Source): Promise<readonly string[]> {
  const objects = new Objects({ repository }, undefined);
  const git = async (...args: readonly string[]): Promise<string> =>
    (await runGit(args, { cwd: repository, exitCodes: [1, 128] })).stdout;
  const head = gitFolderOf(repository) && (await git('rev-parse', '--verify', '--quiet', 'HEAD')).trim();
  if (!head) return (await objects.tree(base)).map(({ path }) => path);
  const sparse = (await listIndex(repository)).flatMap(({ isSkipped, path }) =>
    isSkipped && !existsSync(join(repository, path)) ? path : [],
  );
  if (head === base) return sparse;
  const moves = listMovesSince(base, await git('log', '--walk-reflogs', '--format=%H %gs', 'HEAD', '--'));
  const branch = (await git('symbolic-ref', '--short', 'HEAD')).trim();
  // On the branch of the base, the user has chosen what the checkout lacks.
  if (moves === undefined ? await isAncestor({ repository }, base, head) : (moves[0] ?? branch) === branch)
    return sparse;
  // Unlike `git diff`, this command does not rewrite the user's index.
  const status = await git('status', '--porcelain', '--no-renames', '--untracked-files=no', '-z');
  const edited = new Set(status.split('\0').map((line) => line.slice(3)));
  const changed = (await objects.changes(base, head)).filter(
    ({ before, path }) => before.length > 0 && !edited.has(path),
  );
  return [...sparse, ...changed.map(({ path }) => path)];
}

/**
 * The branches that HEAD has left since it came to `base`, oldest first; undefined if it was never there. `reflog` has the
 * newest entry first.
 */
function listMovesSince(base: string, reflog: string): readonly string[] | undefined {
  const entries = reflog.split('\n').map((line) => ({
    isAtBase: line.startsWith(base),
    left: /^\w+ checkout: moving from (\S+)/.exec(line)?.[1],
  }));
  // A switch to a new branch stays at the same commit.
  const arrival = entries.findIndex(({ isAtBase, left }, at) => isAtBase && !(left && entries[at + 1]?.isAtBase));
  return arrival === -1
    ? undefined
    : entries
        .slice(0, arrival)
        .flatMap(({ left }) => left ?? [])
        .reverse();
}
