import { type Dirent, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { userInfo } from 'node:os';
import { basename, dirname, isAbsolute, join, resolve } from 'node:path';
import { ifCode, ifSwarmError, isSystemError, orElse } from '#base/errors/errors.ts';
import { mkdirSync } from '#base/shell/files.ts';
import { findProgram } from '#base/shell/parent-shell.ts';
import { absolutePath } from '#base/shell/program.ts';
import type { Environment } from '#definitions/hooks/environment.ts';

const MAX_SETTINGS_BYTES = 1024 * 1024;

const ifInaccessible = ifCode('ENOENT', 'ENOTDIR', 'EACCES', 'EPERM', 'ELOOP', 'ENAMETOOLONG', 'ERR_INVALID_ARG_VALUE');

/** Resolves the symbolic links in the part of `path` that exists. */
export function canonical(path: string): string {
  const real = orElse(() => realpathSync.native(path), ifInaccessible);
  return real ?? (dirname(path) === path ? path : join(canonical(dirname(path)), basename(path)));
}

export function unique(values: readonly string[]): string[] {
  return [...new Set(values)];
}

/** The absolute directories of `PATH`. */
export function pathEntries(environment: Environment): readonly string[] {
  return absolutePath(environment.PATH).split(':');
}

/** The executable named `program` in the absolute directories of `PATH`; undefined if it is not installed. */
export function installedPath(program: string, environment: Environment): string | undefined {
  const found = findProgram({ program, cwd: '/', environment: { PATH: absolutePath(environment.PATH) } });
  return 'path' in found ? found.path : undefined;
}

/** The entries of a directory; none if it cannot be read. */
export function entriesIn(directory: string): readonly Dirent[] {
  return orElse(() => readdirSync(directory, { withFileTypes: true }), ifInaccessible) ?? [];
}

/** Creates a directory for confined commands, which could not. A failure is ignored, because a command that needs it reports that. */
export function tryToCreate(path: string, mode?: number): void {
  orElse(
    () => mkdirSync(path, { recursive: true, mode }),
    (error) => (isSystemError(error) ? undefined : ifSwarmError(error)),
  );
}

/** Maximum number of paths that `pathsBelow` lists. A link may lead to a tree of any size. */
const MAX_LISTED_PATHS = 5_000;

/** `path` and the paths below it, parents first, without `.git` and `node_modules`. Follows links, except to a parent. */
export function pathsBelow(path: string): readonly string[] {
  const paths = [path];
  for (const one of paths) {
    const names = entriesIn(one).flatMap(({ name }) => (name === '.git' || name === 'node_modules' ? [] : name));
    if (names.length === 0 || `${canonical(dirname(one))}/`.startsWith(join(canonical(one), '/'))) continue;
    paths.push(...names.slice(0, MAX_LISTED_PATHS - paths.length).map((name) => join(one, name)));
  }
  return paths;
}

/** Whether `path` leads to a regular file. False if it cannot be examined. */
export function isFile(path: string): boolean {
  return orElse(() => statSync(path).isFile(), ifInaccessible) === true;
}

/** The content and the mode of the regular file to which `path` leads; undefined if there is none that can be read. */
export function readFileVersion(path: string): { readonly bytes: Buffer; readonly isExecutable: boolean } | undefined {
  const read = () => ({ bytes: readFileSync(path), isExecutable: (statSync(path).mode & 0o100) !== 0 });
  return isFile(path) ? orElse(read, ifInaccessible) : undefined;
}

/** The bytes of a settings file. Undefined unless it is a readable regular file of a plausible size. */
export function readSettings(path: string): Buffer | undefined {
  return orElse(() => {
    const found = statSync(path);
    return found.isFile() && found.size <= MAX_SETTINGS_BYTES ? readFileSync(path) : undefined;
  }, ifInaccessible);
}

/** Where a user's programs keep their files. A task may lack a variable that moves one, so the default is always listed. */
export class UserDirectories {
  readonly #environment: Environment;
  readonly #platform: NodeJS.Platform;
  readonly home: string;

  constructor(environment: Environment, platform: NodeJS.Platform = process.platform) {
    const { HOME = '' } = environment;
    this.#environment = environment;
    this.#platform = platform;
    this.home = isAbsolute(HOME) ? HOME : userInfo().homedir;
  }

  /** The absolute paths among the values of these variables. */
  named(...variables: readonly string[]): string[] {
    return variables.map((name) => this.#environment[name] ?? '').filter(isAbsolute);
  }

  /** `names` in the directory that `variable` names, and in its default, which is relative to the home directory. */
  under(variable: string, standard: string, ...names: readonly string[]): string[] {
    const folders = [...this.named(variable), join(this.home, standard)];
    return folders.flatMap((folder) => names.map((name) => join(folder, name)));
  }

  inHome(...names: readonly string[]): string[] {
    return names.map((name) => join(this.home, name));
  }

  /** The absolute form of a path that starts with `~/` or is relative to `directory`. */
  resolve(directory: string, path: string): string {
    return path.startsWith('~/') ? join(this.home, path.slice(2)) : resolve(directory, path);
  }

  config(...names: readonly string[]): string[] {
    return this.under('XDG_CONFIG_HOME', '.config', ...names).concat(this.#library('Application Support', names));
  }

  /** `names` in the configuration directories of a program that uses `~/Library/Preferences` on macOS. */
  preferences(...names: readonly string[]): string[] {
    return this.under('XDG_CONFIG_HOME', '.config', ...names).concat(this.#library('Preferences', names));
  }

  cache(...names: readonly string[]): string[] {
    return this.under('XDG_CACHE_HOME', '.cache', ...names).concat(this.#library('Caches', names));
  }

  data(...names: readonly string[]): string[] {
    return this.under('XDG_DATA_HOME', '.local/share', ...names).concat(this.#library('', names));
  }

  #library(folder: string, names: readonly string[]): string[] {
    return this.#platform === 'darwin' ? names.map((name) => join(this.home, 'Library', folder, name)) : [];
  }
}
