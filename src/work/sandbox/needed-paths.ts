/** Finds the paths that a command needs and the file sandbox denies, without letting the command change them. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { inTemporaryFolder, isWithin } from '#base/shell/files.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import { hiddenPathsOf, refusedPaths } from './blocked.ts';
import { packageCaches, toolDirectories } from './caches.ts';
import { Overlays } from './overlay.ts';
import { canonical, isFile, UserDirectories, unique } from './paths.ts';
import type { SandboxPolicy } from './policy.ts';

interface PathSearch {
  /** The policy under which the command has failed, and what it has printed. */
  readonly policy: SandboxPolicy;
  readonly output: string;
  readonly environment: Environment;
  /** The top of the user's checkout, and its git directory. */
  readonly repository: string;
  readonly gitDirectory: string;
  /** Whether the command may read the hidden paths. */
  readonly isTrusted: boolean;
  /** Runs the command after the prefix for its policy. Default: that of the file sandbox. */
  passes(prefixOf?: (policy: SandboxPolicy) => readonly string[]): Promise<boolean>;
}

/** The directories in the home directory in which each program has an entry of its own. */
const SHARED_DIRECTORIES = ['.cache', '.config', '.local/share', '.local/state', 'Library/Application Support'];

/**
 * The paths with which the command passes; undefined if the sandbox is not the cause of its failure. A trusted command is
 * tried with disposable copies of the protected directories. Without these, only its output decides.
 */
export async function findNeededPaths(search: PathSearch): Promise<readonly string[] | undefined> {
  const { environment, gitDirectory, isTrusted, output, passes, policy, repository } = search;
  const home = canonical(new UserDirectories(environment).home);
  const hidden = hiddenPathsOf(policy);
  const isParent = (path: string): boolean =>
    [repository, ...SHARED_DIRECTORIES.map((name) => join(home, name))].some((one) => isWithin(path, one));
  const entryOf = (path: string): string => (isParent(dirname(path)) ? path : entryOf(dirname(path)));
  const refused = refusedPaths(output)
    .filter((path) => isWithin(home, path) || isWithin(repository, path))
    .map(entryOf);
  const named = (paths: readonly string[]): readonly string[] => paths.filter((path) => output.includes(path));
  // Caches are copied too. A tool that remembers passed tests, as Go does, would otherwise not run them in the sandbox again.
  const caches = [...packageCaches(environment, [repository]), ...toolDirectories(environment).writable].filter(
    existsSync,
  );
  const withCopies = <T>(closed: readonly string[], use: (overlays: Overlays) => Promise<T>): Promise<T> => {
    const copied = [home, repository, gitDirectory, ...hidden, ...caches].filter(
      (one) => !isFile(one) && !closed.includes(one),
    );
    return inTemporaryFolder((folder) => use(new Overlays(unique(copied), folder, environment)));
  };
  if (!isTrusted || !(await withCopies([], async (overlays) => overlays.canMount()))) {
    const paths = unique([...named(hidden), ...refused]);
    return paths.length > 0 ? paths : undefined;
  }
  /** Runs the command while the `closed` paths stay protected. Returns what it has changed, or undefined if it fails. */
  const tryWithout = (closed: readonly string[]): Promise<readonly string[] | undefined> =>
    withCopies(closed, async (overlays) => {
      const unreadable = hidden.filter((path) => closed.includes(path));
      const masks = policy.masks?.filter(({ path }) => closed.includes(path)) ?? [];
      const prefixOf = (own: SandboxPolicy): readonly string[] =>
        overlays.prefix({ ...own, masks, unreadable, readOnly: [...own.readOnly, ...hidden, ...closed] });
      return (await passes(prefixOf)) ? overlays.changedPaths(isParent) : undefined;
    });
  const changed = await tryWithout([]);
  // The failure may have been flaky.
  if (changed === undefined || (await passes())) return undefined;
  const written = unique(
    [...refused, ...changed].map((path) => (isWithin(gitDirectory, path) ? gitDirectory : path)),
  ).filter((path) => !isParent(path) && ![...hidden, ...caches].some((one) => isWithin(one, path)));
  // An existing path is named only if it is needed. The user would otherwise open it to a test that deletes it in passing.
  const suspects = [...written.filter((path) => existsSync(path)), ...hidden];
  const suffice = async (open: readonly string[]): Promise<boolean> =>
    (await tryWithout(suspects.filter((path) => !open.includes(path)))) !== undefined;
  const likely = named(suspects);
  const candidates = likely.length > 0 && (await suffice(likely)) ? likely : suspects;
  return [...written.filter((path) => !existsSync(path)), ...(await bisect(candidates, [], suffice))];
}

/** A minimal subset of `paths` that suffices together with `kept`, provided that all of them do. */
async function bisect(
  paths: readonly string[],
  kept: readonly string[],
  suffice: (paths: readonly string[]) => Promise<boolean>,
): Promise<readonly string[]> {
  if (paths.length === 0 || (await suffice(kept))) return [];
  if (paths.length === 1) return paths;
  const first = paths.slice(0, paths.length / 2);
  const ofSecond = await bisect(paths.slice(first.length), [...kept, ...first], suffice);
  return [...(await bisect(first, [...kept, ...ofSecond], suffice)), ...ofSecond];
}
