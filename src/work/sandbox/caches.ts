import { type Dirent, existsSync, lstatSync } from 'node:fs';
import { join } from 'node:path';
import { isWithin } from '#base/shell/files.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import {
  canonical,
  entriesIn,
  installedPath,
  pathEntries,
  readSettings,
  tryToCreate,
  UserDirectories,
  unique,
} from './paths.ts';

interface Caches {
  /** The programs that use the caches. Missing directories are created if one of these is installed. */
  readonly programs: readonly string[];
  readonly paths: readonly string[];
}

/**
 * The cache directories of package managers, which hold only downloads and build results. The directories around them
 * contain settings and installed programs.
 */
function cachesOf(user: UserDirectories): readonly Caches[] {
  const npm = [
    ...user.named('npm_config_cache', 'NPM_CONFIG_CACHE'),
    ...npmSetting(user, 'cache'),
    ...user.inHome('.npm'),
  ];
  const gradle = ['caches', 'wrapper/dists', 'daemon', 'native', 'notifications', 'workers', '.tmp'];
  return [
    {
      programs: ['npm'],
      paths: npm.flatMap((cache) => ['_cacache', '_logs', '_npx'].map((name) => join(cache, name))),
    },
    { programs: ['npm'], paths: user.cache('node-gyp') },
    { programs: ['pnpm'], paths: [...pnpmStores(user), ...user.cache('pnpm'), ...pnpmLocks()] },
    { programs: ['pnpm', 'yarn'], paths: [...user.named('COREPACK_HOME'), ...user.cache('node/corepack')] },
    {
      programs: ['yarn'],
      paths: [
        ...user.named('YARN_CACHE_FOLDER'),
        ...user.cache('yarn'),
        ...user.inHome('.yarn/berry/cache', '.yarn/berry/metadata', '.yarn/berry/index'),
      ],
    },
    { programs: ['bun'], paths: user.inHome('.bun/install/cache') },
    { programs: ['deno'], paths: user.cache('deno') },
    { programs: ['uv'], paths: [...user.named('UV_CACHE_DIR'), ...user.cache('uv')] },
    { programs: ['pip', 'pip3'], paths: [...user.named('PIP_CACHE_DIR'), ...user.cache('pip')] },
    { programs: ['poetry'], paths: user.cache('pypoetry') },
    { programs: ['cargo'], paths: user.under('CARGO_HOME', '.cargo', 'registry', 'git') },
    // Lock files and the database of Cargo's garbage collector.
    { programs: [], paths: user.under('CARGO_HOME', '.cargo', '.package-cache', '.package-cache-mutate') },
    {
      programs: ['go'],
      paths: [
        ...user.named('GOMODCACHE', 'GOCACHE'),
        ...user.under('GOPATH', 'go', 'pkg/mod', 'pkg/sumdb').filter((path) => !path.includes(':')),
        ...user.cache('go-build'),
      ],
    },
    { programs: ['mvn', 'java'], paths: user.inHome('.m2/repository', '.m2/wrapper') },
    { programs: ['gradle', 'java'], paths: user.under('GRADLE_USER_HOME', '.gradle', ...gradle) },
    { programs: ['composer'], paths: user.cache('composer') },
    { programs: ['dotnet'], paths: user.inHome('.nuget/packages') },
  ];
}

function pnpmStores(user: UserDirectories): readonly string[] {
  const inHome = user.named('PNPM_HOME').map((folder) => join(folder, 'store'));
  const inData = user.named('XDG_DATA_HOME').map((folder) => join(folder, 'pnpm/store'));
  return [...npmSetting(user, 'store-dir'), ...inHome, ...inData, ...user.data('pnpm/store').reverse()];
}

/**
 * The directory of pnpm's locks, for which pnpm 12 ignores `TMPDIR`. It is left out if it exists and is not a directory
 * of this user, because another user could have put a link at that path.
 */
function pnpmLocks(): readonly string[] {
  const uid = process.getuid?.();
  const path = `/tmp/pnpm-store-operation-locks-${uid}`;
  const found = lstatSync(path, { throwIfNoEntry: false });
  return found === undefined || (found.isDirectory() && found.uid === uid) ? [path] : [];
}

/**
 * Variables that make pnpm use the user's store. It cannot link files from there in the sandbox, and would create another
 * store in the worktree. npm warns about them, so there are none unless one of `directories` has pnpm's lock file.
 */
export function pnpmVariables(
  environment: Environment,
  writable: readonly string[],
  directories: readonly (string | undefined)[],
): Record<string, string> {
  if (!directories.some((top) => top && existsSync(join(top, 'pnpm-lock.yaml')))) return {};
  const store = pnpmStores(new UserDirectories(environment)).find((path) => writable.includes(canonical(path)));
  return store === undefined ? {} : { npm_config_store_dir: store, pnpm_config_store_dir: store };
}

/** An absolute path that the user's settings of npm or pnpm give for `key`. */
function npmSetting(user: UserDirectories, key: string): readonly string[] {
  return [...user.preferences('pnpm/rc'), ...user.inHome('.npmrc')].flatMap((file) => {
    const value = new RegExp(`^${key} *= *"?(~?/[^"\r\n]*)`, 'm').exec(readSettings(file)?.toString() ?? '')?.[1];
    return value === undefined ? [] : [value.trim().replace(/^~/, () => user.home)];
  });
}

/**
 * The existing package caches of a user, after creating those of installed package managers.
 *
 * @param excluded - canonical paths. A "cache" that contains one of them, or the home directory, is left out.
 */
export function packageCaches(environment: Environment, excluded: readonly string[]): readonly string[] {
  const user = new UserDirectories(environment);
  const kept = [...excluded, canonical(user.home)];
  const programFolders = pathEntries(environment).map(canonical);
  const isCache = (path: string): boolean => !kept.some((one) => isWithin(path, one)) && !programFolders.includes(path);
  const caches = cachesOf(user).flatMap(({ paths, programs }) => {
    const candidates = paths.map(canonical).filter(isCache);
    if (programs.some((program) => installedPath(program, environment)))
      for (const path of candidates) tryToCreate(path, 0o700);
    return candidates.filter(existsSync);
  });
  return unique(caches);
}

/**
 * The directories in which tools keep both settings and downloads. Each is opened whole, because its tool creates locks
 * at the top, and renames files between its parts, which fails across mounts.
 */
function toolHomesOf(user: UserDirectories): readonly string[] {
  return [
    ...user.named('CARGO_HOME', 'RUSTUP_HOME', 'GRADLE_USER_HOME', 'PNPM_HOME', 'PUB_CACHE', 'HEX_HOME', 'MIX_HOME'),
    ...user.inHome('.npm', '.volta', '.cargo', '.rustup', '.gradle', '.ivy2', '.konan', '.gem', '.bundle', '.dotnet'),
    ...user.inHome('.hex', '.mix', '.pub-cache', '.cabal', '.stack', '.conda', '.mamba'),
    ...user.data('pnpm', 'mamba'),
  ].map(canonical);
}

/** Whether an entry of a tool's home is the user's: settings, credentials, or what they have installed by hand. */
function belongsToUser(entry: Dirent): boolean {
  if (entry.isFile()) return !/cache|lock|sqlite|notifier|^environments\.txt$/.test(entry.name);
  return entry.isDirectory() && /^(?:bin|envs|init\.d|local|global|global-project)$/.test(entry.name);
}

/**
 * The directories below the home directory in which tools keep what they have downloaded or can compute again, and the
 * user's paths in them. Only the file sandbox makes them writable, because the programs in them later run unconfined.
 */
export function toolDirectories(environment: Environment): Record<'writable' | 'readOnly', readonly string[]> {
  const user = new UserDirectories(environment);
  const data = (...names: readonly string[]) => user.under('XDG_DATA_HOME', '.local/share', ...names);
  const ifInstalled = (program: string, paths: readonly string[]) => (installedPath(program, environment) ? paths : []);
  // Few are created, because a directory can change its tool: with `~/.gem`, RubyGems ignores its other gems.
  const created = [
    ...user.cache(''),
    ...ifInstalled('uv', data('uv/python')),
    ...ifInstalled('gem', data('gem')),
    ...ifInstalled('micromamba', [...data('mamba/pkgs'), ...user.inHome('.conda')]),
  ];
  for (const path of created) tryToCreate(path, 0o700);
  const downloads = [
    ...user.named('GEM_HOME', 'UV_PYTHON_INSTALL_DIR', 'PLAYWRIGHT_BROWSERS_PATH', 'CCACHE_DIR'),
    ...data('uv/python', 'gem', 'mise', 'virtualenv', 'virtualenvs', 'hatch', 'NuGet'),
    // Bundler installs gems into the Ruby of a version manager.
    ...user.inHome('.rbenv/versions', '.rbenv/shims', '.rvm/gems', '.asdf/installs', '.asdf/shims'),
    ...user.inHome('.sbt/boot', '.sbt/1.0/zinc', '.ccache', '.node-gyp', '.electron-gyp', '.terraform.d/plugin-cache'),
  ];
  const home = canonical(user.home);
  const isBelowHome = (path: string): boolean => path !== home && isWithin(home, path);
  const homes = toolHomesOf(user).filter(isBelowHome);
  return {
    writable: [...homes, ...[...created, ...downloads].map(canonical).filter(isBelowHome)],
    readOnly: homes
      .flatMap(entriesIn)
      .filter(belongsToUser)
      .map(({ name, parentPath }) => join(parentPath, name)),
  };
}
