/** Finds the hosts of package registries in the settings of package managers. */
import { basename, dirname, join } from 'node:path';
import { decodeText } from '#base/shell/encoding.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import { readSettings, UserDirectories, unique } from './paths.ts';

/** The default registries of the package managers, with the hosts from which they serve downloads. */
export const PUBLIC_REGISTRIES: readonly string[] = [
  ...['registry.npmjs.org', 'registry.yarnpkg.com', 'repo.yarnpkg.com', 'jsr.io', 'npm.jsr.io'],
  ...['pypi.org', 'files.pythonhosted.org'],
  ...['index.crates.io', 'static.crates.io'],
  ...['proxy.golang.org', 'sum.golang.org'],
  ...['repo.maven.apache.org', 'repo1.maven.org', 'plugins.gradle.org', 'plugins-artifacts.gradle.org'],
  ...['rubygems.org', 'index.rubygems.org', 'repo.packagist.org', 'api.nuget.org'],
];

const VARIABLES =
  /^(npm_config_(.*:)?registry|(COREPACK_NPM|YARN|BUN_CONFIG)_REGISTRY|YARN_NPM_REGISTRY_SERVER|(PIP|UV)_(EXTRA_)?INDEX_URL|UV_(DEFAULT_)?INDEX|GOPROXY|GOSUMDB|CARGO_REGISTRIES_.*_INDEX|MVNW_REPOURL)$/i;

/** Pairs of patterns: the name of a settings file, and the settings in it that contain the URLs of registries. */
const SETTINGS: readonly (readonly [RegExp, RegExp])[] = [
  [/^(\.?npmrc|rc|auth\.ini|config\.yaml|\.yarnrc)$/, /^[ \t]*"?(@[^\s:]+:)?registry\b.*/gm],
  [/^\.yarnrc\.yml$/, /^[ \t]*npmRegistryServer:.*/gm],
  [/^pip\.conf$/, /^(extra[-_])?index[-_]url\b.*(\r?\n[ \t]+\S.*)*/gim],
  [/^requirements\.txt$/, /^(-i|--(extra-)?index-url)\b.*/gm],
  [/^(uv|pyproject)\.toml$/, /^[ \t]*((extra-)?index-url|url)[ \t]*=[ \t]*(\[[^\]]{0,2000}|.*)/gm],
  [/^config(\.toml)?$/, /^[ \t]*(index|registry)[ \t]*=.*/gm],
  [/^env$/, /^GO(PROXY|SUMDB)=.*/gm],
  [/^(settings|pom)\.xml$/, /<(mirror|repository|pluginRepository)>[\s\S]{0,2000}?<\/\1>/g],
  [/^init\.gradle(\.kts)?$/, /^[ \t]*(maven\b|url\b|setUrl\b).*/gm],
];

/** The files of a repository that can name registries, relative to a project's directory. */
export const REPOSITORY_SETTINGS: readonly string[] = [
  ...['.npmrc', '.yarnrc', '.yarnrc.yml', 'uv.toml', 'pyproject.toml', 'requirements.txt'],
  ...['.cargo/config.toml', 'pom.xml'],
];

/** The user's and the system's settings of package managers, each with the file name that determines its format. */
export function settingsFiles(user: UserDirectories): readonly (readonly [path: string, name: string])[] {
  const files = [
    ...user.inHome('.npmrc', '.yarnrc', '.yarnrc.yml', '.pip/pip.conf', '.m2/settings.xml'),
    ...user.preferences('pnpm/rc', 'pnpm/auth.ini', 'pnpm/config.yaml'),
    ...user.config('pip/pip.conf', 'uv/uv.toml', 'go/env'),
    ...user.under('CARGO_HOME', '.cargo', 'config.toml', 'config'),
    ...user.under('GRADLE_USER_HOME', '.gradle', 'init.gradle', 'init.gradle.kts'),
    join(dirname(process.execPath), '..', 'etc', 'npmrc'),
    ...['/etc/npmrc', '/etc/pip.conf', '/etc/uv/uv.toml'],
  ];
  const named = [
    ...user.named('NPM_CONFIG_USERCONFIG', 'NPM_CONFIG_GLOBALCONFIG').map((file) => [file, '.npmrc'] as const),
    ...user.named('PIP_CONFIG_FILE').map((file) => [file, 'pip.conf'] as const),
    ...user.named('UV_CONFIG_FILE').map((file) => [file, 'uv.toml'] as const),
  ];
  return [...files.map((file) => [file, basename(file)] as const), ...named];
}

/** The registries in the user's and the system's settings, and in the environment. */
export function userRegistries(
  environment: Environment,
  platform: NodeJS.Platform = process.platform,
): readonly string[] {
  const inFiles = settingsFiles(new UserDirectories(environment, platform)).flatMap(([file, name]) =>
    registriesIn(name, readSettings(file) ?? Buffer.of()),
  );
  // npm exports the settings of the project in which it runs a program, and those come from the repository.
  const own = Object.entries(environment).filter(([name]) => !(environment.npm_command && /^npm_config_/.test(name)));
  return unique([...inFiles, ...registriesInVariables(Object.fromEntries(own))]);
}

export function registriesInVariables(environment: Environment): readonly string[] {
  return Object.entries(environment).flatMap(([name, value = '']) => (VARIABLES.test(name) ? hostsIn(value) : []));
}

/** The registries in a settings file. `name` is its file name, which determines the format. */
export function registriesIn(name: string, bytes: Uint8Array): readonly string[] {
  const [, setting] = SETTINGS.find(([names]) => names.test(name)) ?? [];
  if (setting === undefined) return [];
  const text = decodeText(bytes);
  const active = name.endsWith('.xml') ? withoutXmlComments(text) : text.replace(/[ \t][#;].*/g, '');
  return unique([...active.matchAll(setting)].flatMap(([found]) => hostsIn(found)));
}

export function withoutXmlComments(text: string): string {
  const [first = '', ...rest] = text.split('<!--');
  return first + rest.map((part) => part.split('-->')[1] ?? '').join('');
}

/** The hosts of the HTTP URLs in `text`, without credentials. A loopback host always has its port. */
export function hostsIn(text: string): readonly string[] {
  return (text.match(/https?:\/\/[^\s"'<>,|)]+/gi) ?? []).flatMap((found) => {
    if (!URL.canParse(found)) return [];
    const { host, hostname, port, protocol } = new URL(found);
    if (!/^([\w-]+(\.[\w-]+)*|\[[\da-f:]+\])$/.test(hostname)) return [];
    return port === '' && isLoopback(hostname) ? `${host}:${protocol === 'https:' ? 443 : 80}` : host;
  });
}

export function isLoopback(hostname: string): boolean {
  return /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);
}
