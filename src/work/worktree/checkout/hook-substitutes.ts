/** The run's versions of the scripts of hooks, and of the files beside them in a directory of hooks. */

import { existsSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { rm } from '#base/shell/files.ts';
import { SOURCE_FILE } from '../../clients/command-operand.ts';
import { hookDirectory } from '../../clients/hook-scripts.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { entriesIn, isFile, pathsBelow, readFileVersion, readSettings } from '../../sandbox/paths.ts';
import { isDependencyPath } from '../files/dependency-folders.ts';
import { FileState } from '../files/path-scan.ts';
import { readHookFiles } from '../files/provenance.ts';
import { listSubstituted, restoreOwnFiles, type Substitute, substituteFiles } from '../files/substitutes.ts';
import { isAtOrBelow } from './instruction-files.ts';
import type { RunFiles } from './run-files.ts';

type Checkout = Pick<Worktree, 'path' | 'record'>;

/** Matches the logs that hooks keep beside their scripts. They are not substituted, unless git tracks them. */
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

/** The state that hooks have written in each open worktree, for its later calls. */
const STATES = new WeakMap<Checkout, Map<string, Substitute>>();

/** The files that the hooks of one call get. All paths are relative to the top of the worktree. */
export class HookSubstitutes {
  readonly #worktree: Checkout;
  readonly #contents: Contents;
  /** The paths that were substituted already, as for a second pass. They stay so. */
  readonly #foreign: ReadonlyMap<string, string>;
  /** The `FileState.writeStamp` of each file that may be state, when the latest hook began. Undefined between hooks. */
  #stamps: ReadonlyMap<string, string> | undefined;
  /** The files that the running hooks have written. */
  readonly #written = new Set<string>();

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
    const { checkout } = files;
    const paths = directories.flatMap((one) => [
      ...files.listFromBase(one),
      ...(checkout ? listFiles(checkout, one) : []),
    ]);
    const modules = checkout ? listUntrackedModules(checkout, scripts, fixed) : [];
    const versions = await files.read([
      ...scripts,
      ...modules,
      ...paths.filter((path) => fixed.has(path) || !LOG.test(path)),
    ]);
    for (const path of directories.flatMap((directory) => PACKAGES.map((name) => join(directory, name)))) {
      const target = checkout && join(checkout, path);
      if (target && existsSync(target)) versions.set(path, { kind: 'fallback', target });
    }
    const substitutes = new HookSubstitutes(worktree, { directories, versions, fixed });
    const earlier = await readHookFiles(worktree);
    for (const path of substitutes.#stampState().keys()) if (earlier.has(path)) substitutes.#keepState(path);
    for (const [path, state] of STATES.get(worktree) ?? []) if (!fixed.has(path)) versions.set(path, state);
    return substitutes;
  }

  /** Prepares the files for a hook. Returns those whose versions of the task it does not get. */
  async beginHook(): Promise<readonly string[]> {
    this.#findWrittenState();
    await this.apply();
    this.#stamps = this.#stampState();
    return [...listSubstituted(this.#worktree)].flatMap(([path, own]) =>
      isFile(own) && !this.#foreign.has(path) ? path : [],
    );
  }

  /** Restores the files as `restore` does, when no hook is running. Returns the new or changed files of the hooks. */
  async endHooks(kept: readonly string[]): Promise<readonly string[]> {
    this.#findWrittenState();
    this.#stamps = undefined;
    const [written, substituted] = [[...this.#written], listSubstituted(this.#worktree)];
    this.#written.clear();
    // State is no edit of the task, to be merged into its version.
    for (const path of written.filter((one) => substituted.has(one)))
      await rm(join(this.#worktree.path, path), { force: true });
    await this.restore(kept);
    return written.filter((path) => !substituted.has(path));
  }

  /** Substitutes the files that the task has changed, added or removed, or never had: all, or those within `only`. */
  async apply(only?: readonly string[]): Promise<void> {
    const added = this.#listInWorktree()
      .filter((path) => !LOG.test(path))
      .map((path): [string, Substitute] => [path, { kind: 'absent' }]);
    const all = [...new Map([...added, ...this.#contents.versions])];
    await substituteFiles(
      this.#worktree,
      new Map(all.filter(([path]) => !only || only.some((one) => isAtOrBelow(path, one)))),
    );
  }

  /** Gives the task its own files back, except those within `kept` and the links that led to them. */
  async restore(kept: readonly string[] = []): Promise<void> {
    const isKept = (path: string): boolean => kept.some((one) => isAtOrBelow(path, one) || isAtOrBelow(one, path));
    await restoreOwnFiles(this.#worktree, (path) => !this.#foreign.has(path) && !isKept(path));
  }

  /** Finds the files that hooks have written or removed since the latest one began. */
  #findWrittenState(): void {
    const [before, now] = [this.#stamps, this.#stampState()];
    for (const path of before === undefined ? [] : new Set([...before.keys(), ...now.keys()])) {
      if (before?.get(path) === now.get(path)) continue;
      this.#written.add(path);
      this.#keepState(path);
    }
  }

  /** Makes the present file the version that later hooks get. */
  #keepState(path: string): void {
    if (LOG.test(path)) return;
    const file = readFileVersion(join(this.#worktree.path, path));
    const state: Substitute = file === undefined ? { kind: 'absent' } : { kind: 'file', ...file };
    this.#contents.versions.set(path, state);
    STATES.set(this.#worktree, (STATES.get(this.#worktree) ?? new Map()).set(path, state));
  }

  #stampState(): ReadonlyMap<string, string> {
    const paths = this.#listInWorktree().filter((path) => !this.#contents.fixed.has(path) && !SOURCE_FILE.test(path));
    return new Map(paths.map((path) => [path, new FileState(this.#worktree, path).writeStamp]));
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

/** The files below `directory`, relative to `top`, without caches and installed packages. */
function listFiles(top: string, directory: string): readonly string[] {
  return pathsBelow(join(top, directory))
    .map((path) => relative(top, path))
    .filter((path) => !isDependencyPath(path) && isFile(join(top, path)));
}
