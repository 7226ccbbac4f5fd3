/** Finds the logins of registries in the user's settings, and removes those of public ones, which only publishing needs. */
import { PUBLIC_REGISTRY, withoutPublicLogins } from '#base/shell/tool-variables.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { UserDirectories } from './paths.ts';
import { hostsIn, settingsFiles } from './registries.ts';

/** The files of a kind, and a function that returns the text of one without its secrets. */
export type SecretFilter = readonly [paths: readonly string[], filter: (text: string) => string];

/** Matches the credential of a JavaScript package manager in INI, YAML or TOML. The group has all but its value. */
const CREDENTIAL = /((?:token|_auth|authIdent|password)["']?(?: *[=:] *| +))(?:"[^"]*"|'[^']*'|[^\s,}]+)/gi;

/** Matches the settings for one registry: an indented YAML mapping, one of Bun's tables, or else a line. */
const ENTRY = /^( +)\S.*:\r?\n(?:\1 .*\n?)+|^\[install\.(?:registry|scopes\.)[^[]*|.+/gm;
const DEFAULT_REGISTRY = /^(?:registry|npmRegistryServer)\b.*/gm;
const REGISTRY_VARIABLE = /^(npm_config|BUN_CONFIG|YARN(_NPM)?)_REGISTRY/i;

/** Matches the usual names of the logins for Maven Central and Gradle's plugin portal, and of signing keys. */
const PUBLISHING = /central|ossrh|sonatype|gradle\.publish|signing|gpg|pgp/i;

/** npm's user settings, which pnpm, Yarn 1 and Bun read too. The first is the one that npm uses. */
export function npmUserFiles(user: UserDirectories): readonly string[] {
  return [...user.named('npm_config_userconfig', 'NPM_CONFIG_USERCONFIG'), ...user.inHome('.npmrc')];
}

/** The files that may have a token of a public registry. Each filter keeps all other settings and tokens. */
export function registryFilters(user: UserDirectories, environment: Environment): readonly SecretFilter[] {
  const variables = Object.keys(environment).flatMap((name) => (REGISTRY_VARIABLE.test(name) ? environment[name] : []));
  const javaScript = [
    ...npmUserFiles(user),
    ...user.named('NPM_CONFIG_GLOBALCONFIG'),
    ...user.inHome('.yarnrc', '.yarnrc.yml', '.bunfig.toml'),
    ...user.config('.npmrc', '.bunfig.toml'),
    ...user.preferences('pnpm/rc', 'pnpm/auth.ini', 'pnpm/config.yaml'),
  ];
  const without = (pattern: RegExp) => (text: string) => text.replace(pattern, '');
  return [
    [javaScript, (text) => withoutNpmTokens(text, variables.join(' '))],
    [[...user.inHome('.pypirc', '.gem/credentials'), ...user.data('gem/credentials')], () => ''],
    [[...user.inHome('.pip/pip.conf'), ...user.config('pip/pip.conf', 'uv/uv.toml')], withoutPublicLogins],
    [
      [...user.named('NETRC'), ...user.inHome('.netrc'), ...user.data('uv/credentials/credentials.toml')],
      (text) => text.replace(/(\bmachine\s|\[\[credential\]\]).*?(?=\1|$)/gs, (one) => (isForPypi(one) ? '' : one)),
    ],
    [
      user.config('pypoetry/auth.toml'),
      without(/^\[(?:pypi-token|http-basic\.(?:test-?)?pypi)\].*(?:\r?\n(?!\[).*)*/gm),
    ],
    [
      user.under('CARGO_HOME', '.cargo', 'credentials', 'credentials.toml', 'config', 'config.toml'),
      without(/^(?= *token *=)(?<=^\[registry\][^[]*).*/gm),
    ],
    [user.inHome('.m2/settings.xml'), withoutMavenLogins],
    [
      user.under('GRADLE_USER_HOME', '.gradle', 'gradle.properties'),
      (text) =>
        text.replace(/^([^=:\n]*)[=:](?:\\\r?\n|.)*/gm, (line, key: string) => (PUBLISHING.test(key) ? '' : line)),
    ],
    [
      [...user.inHome('.nuget/NuGet/NuGet.Config'), ...user.config('NuGet/NuGet.Config')],
      without(/<apikeys>.*?<\/apikeys>/gis),
    ],
  ];
}

/** The files in which package managers may find the login of a registry. */
export function userRegistryFiles(user: UserDirectories): readonly string[] {
  return [
    ...settingsFiles(user).map(([path]) => path),
    // NuGet writes every setting as `key="NAME"`, so the search would take the names for secrets.
    ...registryFilters(user, {}).flatMap(([paths]) => paths.filter((path) => !path.endsWith('/NuGet.Config'))),
    ...user.inHome('.bundle/config', '.composer/auth.json', '.docker/config.json'),
    ...user.config('composer/auth.json'),
  ];
}

function isForPypi(entry: string): boolean {
  return /\bpypi\.org\b/.test(entry);
}

/** Empties each credential that is not for a private registry. One that names no host is for the default registry. */
function withoutNpmTokens(text: string, fromVariables: string): string {
  const hostsOf = (part: string): readonly string[] => hostsIn(part.replace(/(?<=^|[\s"'#;])\/\//g, 'https://'));
  const standard = hostsOf(`${fromVariables} ${text.match(DEFAULT_REGISTRY)?.join(' ')}`);
  return withoutPublicLogins(text).replace(ENTRY, (entry) => {
    const named = hostsOf(entry);
    const isPrivate = (named.length > 0 ? named : standard).some((host) => !PUBLIC_REGISTRY.test(host));
    return isPrivate ? entry : entry.replace(CREDENTIAL, '$1""');
  });
}

/** Removes the servers and passphrases for publishing. A private mirror or repository may have the id `central`, too. */
function withoutMavenLogins(text: string): string {
  const sources = text.match(/<(mirror|repository|pluginRepository)>.*?<\/\1>/gs) ?? [];
  const privateSources = sources.filter((one) => hostsIn(one).some((host) => !PUBLIC_REGISTRY.test(host)));
  return text.replace(/<server>.*?<\/server>|<(gpg\.passphrase)>.*?<\/\1>/gs, (element) => {
    const id = /<id>.*?<\/id>/s.exec(element)?.[0] ?? element;
    return PUBLISHING.test(id) && !privateSources.some((one) => one.includes(id)) ? '' : element;
  });
}
