/**
 * The paths outside the user's sparse checkout of a partial clone. Git has not downloaded their files, and would do so for
 * any command that reads them.
 */
import { lstatSync } from 'node:fs';
import { join } from 'node:path';
import { gitFolderOf, gitSettings, isPartialClone, runGit } from '#base/shell/git.ts';
import { isEnabled } from '#base/shell/git-settings.ts';
import { parentsOf, withParents } from '#base/values/relative-path.ts';
import { BoundedMap } from '#domain/machine/state.ts';

/** Directories and files, relative to the top of the repository. None contains another. */
export type OmittedPaths = ReadonlySet<string>;

/** The most paths that can be omitted. More would not fit on a command line, so then nothing is omitted. */
const MAX_PATHS = 5_000;

/** A cache of the omitted paths, by the version of the user's index. */
const known = new BoundedMap<OmittedPaths>(10);

/**
 * The paths outside the user's sparse checkout of a partial clone. Empty for other repositories, for which no process
 * is started.
 */
export async function omittedPaths(repository: string): Promise<OmittedPaths> {
  const gitDir = isPartialClone(repository) ? gitFolderOf(repository) : undefined;
  if (gitDir === undefined || !isEnabled(await gitSettings(repository), 'core.sparsecheckout')) return new Set();
  const index = lstatSync(join(gitDir, 'index'), { throwIfNoEntry: false });
  const version = `${gitDir}\0${index?.ino}\0${index?.ctimeMs}`;
  const paths = known.get(version) ?? outermostSkipped(await listIndex(repository));
  known.set(version, paths);
  return paths.size > MAX_PATHS ? new Set() : paths;
}

interface IndexEntry {
  readonly path: string;
  /** The entry's skip-worktree bit. */
  readonly isSkipped: boolean;
}

export async function listIndex(checkout: string): Promise<readonly IndexEntry[]> {
  const { stdout } = await runGit(['ls-files', '-t', '-z'], { cwd: checkout });
  return Array.from(stdout.matchAll(/(.) ([^\0]+)\0/g), ([, tag, path = '']) => ({ path, isSkipped: tag === 'S' }));
}

/** The outermost paths that have only skipped entries, among those that `accept` selects. */
export function outermostSkipped(
  entries: readonly IndexEntry[],
  accept: (path: string) => boolean = () => true,
): OmittedPaths {
  const kept = new Set(entries.flatMap(({ isSkipped, path }) => (isSkipped ? [] : parentsOf(path))));
  const outermost = new Set<string>();
  for (const { path } of entries.filter(({ isSkipped }) => isSkipped)) {
    const found = withParents(path).find((one) => outermost.has(one) || (!kept.has(one) && accept(one)));
    if (found !== undefined) outermost.add(found);
  }
  return outermost;
}

export function isOmitted(omitted: OmittedPaths, path: string): boolean {
  return omitted.size > 0 && withParents(path).some((one) => omitted.has(one));
}

/**
 * The omitted paths that contain none of the `changed` files. A directory is checked out whole, because its tests may
 * be anywhere.
 */
export function withoutChanged(omitted: OmittedPaths, changed: readonly { readonly path: string }[]): OmittedPaths {
  const needed = new Set(changed.flatMap(({ path }) => withParents(path)));
  return new Set([...omitted].filter((path) => !needed.has(path)));
}

/** Pathspecs that keep a command from reading the omitted files. */
export async function excludingOmitted(repository: string): Promise<readonly string[]> {
  return [...(await omittedPaths(repository))].map((path) => `:(exclude,literal)${path}`);
}
