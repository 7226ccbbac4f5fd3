/** The run's versions of the scripts of hooks, and of the files beside them in a directory of hooks. */

import { existsSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { SOURCE_FILE } from '../../clients/command-operand.ts';
import { hookDirectory } from '../../clients/hook-scripts.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { entriesIn, isFile, pathsBelow, readFileVersion, readSettings } from '../../sandbox/paths.ts';
import { isDependencyPath } from '../files/dependency-folders.ts';
import { readHookFiles } from '../files/provenance.ts';
import { listSubstituted, restoreOwnFiles, type Substitute, substituteFiles } from '../files/substitutes.ts';
import { isAtOrBelow } from './instruction-files.ts';
import type { RunFiles } from './run-files.ts';

type Checkout = Pick<Worktree, 'path' | 'record'>;

/** Matches the logs that hooks keep beside their scripts. */
const LOG = /\.(log|jsonl)$/;

/** The directories of installed packages that a directory of hooks may have. */
const PACKAGES = ['node_modules', '.venv'];

interface Contents {
  /** The directories of hooks. */
  readonly directories: readonly string[];
  readonly versions: Map<string, Substitute>;
  /** The scripts and the tracked files. Any other file that is not source code may be the state of a hook. */
  readonly fixed: ReadonlySet<string>;
}

/** The files that the hooks of one call get. All paths are relative to the top of the worktree. */
export class HookSubstitutes {
  readonly #worktree: Checkout;
  readonly #contents: Contents;
  /** The paths that were substituted already, as for a second pass. They stay so. */
  readonly #foreign: ReadonlyMap<string, string>;

  private constructor(worktree: Checkout, contents: Contents) {
    this.#worktree = worktree;
    this.#contents = contents;
    this.#foreign = listSubstituted(worktree);
  }

  /** Reads the run's versions for these `scripts`. @throws SwarmError as `runGit`. */
  static async read(worktree: Checkout, files: RunFiles, scripts: readonly string[]): Promise<HookSubstitutes> {
    const directories = [...new Set(scripts.flatMap((script) => hookDirectory(script) ?? []))];
    const pathspecs = [...directories, ...scripts.map(dirname)];
    const { stdout } = await gitIn(worktree, ['--literal-pathspecs', 'ls-files', '-z', '--', ...pathspecs]);
    const fixed = new Set([...scripts, ...stdout.split('\0')]);
    const versions = await files.read([...scripts, ...directories.flatMap((one) => files.listFromBase(one))]);
    const { checkout } = files;
    if (checkout !== undefined) {
      const beside = directories.flatMap((directory) => listFiles(checkout, directory));
      for (const entry of await files.read([...beside, ...listUntrackedModules(checkout, scripts, fixed)]))
        versions.set(...entry);
      for (const path of directories.flatMap((directory) => PACKAGES.map((name) => join(directory, name)))) {
        const target = join(checkout, path);
        if (existsSync(target)) versions.set(path, { kind: 'fallback', target });
      }
    }
    const substitutes = new HookSubstitutes(worktree, { directories, versions, fixed });
    const earlier = await readHookFiles(worktree);
    substitutes.keepState((path) => earlier.has(path));
    return substitutes;
  }

  /** Substitutes the files that the task has changed, added or removed, or never had: all, or those within `only`. */
  async apply(only?: readonly string[]): Promise<void> {
    const added = this.#listInWorktree().map((path): [string, Substitute] => [path, { kind: 'absent' }]);
    const all = [...new Map([...added, ...this.#contents.versions])];
    await substituteFiles(
      this.#worktree,
      new Map(all.filter(([path]) => !only || only.some((one) => isAtOrBelow(path, one)))),
    );
  }

  /** Takes the state that hooks have written since `apply` for the run's version, so that the next hook finds it. */
  keepState(isSelected: (path: string) => boolean = () => true): void {
    for (const path of new Set([...this.#listInWorktree(), ...this.#contents.versions.keys()])) {
      if (!isSelected(path) || this.#contents.fixed.has(path) || SOURCE_FILE.test(path) || isDependencyPath(path))
        continue;
      const file = readFileVersion(join(this.#worktree.path, path));
      this.#contents.versions.set(path, file === undefined ? { kind: 'absent' } : { kind: 'file', ...file });
    }
  }

  /** Gives the task its own files back, except those within `kept` and the links that led to them. */
  async restore(kept: readonly string[] = []): Promise<void> {
    const isKept = (path: string): boolean => kept.some((one) => isAtOrBelow(path, one) || isAtOrBelow(one, path));
    await restoreOwnFiles(this.#worktree, (path) => !this.#foreign.has(path) && !isKept(path));
  }

  #listInWorktree(): readonly string[] {
    return this.#contents.directories.flatMap((directory) => listFiles(this.#worktree.path, directory));
  }
}

/** The source files beside `scripts` in the user's `checkout` that these name, directly or not, and that are not `tracked`. */
function listUntrackedModules(
  checkout: string,
  scripts: readonly string[],
  tracked: ReadonlySet<string>,
): readonly string[] {
  const found = new Set(scripts);
  for (const script of found) {
    const words = new Set(String(readSettings(join(checkout, script)) ?? '').match(/[\w-]+/g));
    for (const { name } of entriesIn(join(checkout, dirname(script)))) {
      const path = join(dirname(script), name);
      if (SOURCE_FILE.test(name) && words.has(name.replace(SOURCE_FILE, '')) && !tracked.has(path)) found.add(path);
    }
  }
  return [...found];
}

/** The files below `directory`, relative to `top`, without logs, caches and installed packages. */
function listFiles(top: string, directory: string): readonly string[] {
  return pathsBelow(join(top, directory))
    .map((path) => relative(top, path))
    .filter((path) => !isDependencyPath(path) && !LOG.test(path) && isFile(join(top, path)));
}
