/** The variables by which a user's tools find proxies, certificates, registries and toolchains. */

type Variables = Readonly<Record<string, string>>;

/** Matches the whole names that one of these regular expressions describes. */
export function anyOf(...patterns: readonly string[]): RegExp {
  return new RegExp(`^(?:${patterns.join('|')})$`);
}

/** What most programs read to make a connection, as an argument of `anyOf`. */
export const NETWORK_VARIABLES =
  '(HTTPS?|ALL|NO)_PROXY|(https?|all|no)_proxy|SSL_CERT_(FILE|DIR)|NODE_(EXTRA_CA_CERTS|USE_(SYSTEM_CA|ENV_PROXY))';

/** Matches the proxy variables of single tools, which take precedence over `HTTPS_PROXY` and `NO_PROXY`. */
const TOOL_PROXY = /^(npm_config|YARN|PIP|CARGO)_(HTTPS?_|NO)?PROXY$/i;

const NPM_SETTING = /^p?npm_config_((@.+:)?registry|cafile|(user|global)config|cache|disturl)$/i;

/** No prefix is passed whole, because tools also read tokens, installation targets and test filters from theirs. */
const LOCATIONS = anyOf(
  NETWORK_VARIABLES,
  // Certificates
  '(CURL|REQUESTS|AWS)_CA_BUNDLE|GIT_SSL_CA(INFO|PATH)|NIX_SSL_CERT_FILE|(PIP|DENO)_CERT|DENO_TLS_CA_STORE',
  'UV_(NATIVE_TLS|SYSTEM_CERTS)|CARGO_HTTP_CAINFO|YARN_(HTTPS_)?CA_FILE_PATH|BUNDLE_SSL_CA_CERT|COMPOSER_CAFILE',
  // Registries
  '(COREPACK_NPM|YARN|BUN_CONFIG)_REGISTRY|YARN_NPM_REGISTRY_SERVER|PLAYWRIGHT_DOWNLOAD_HOST',
  '(PIP|UV)_((EXTRA_)?INDEX_URL|NO_INDEX|FIND_LINKS|CONFIG_FILE)|PIP_TRUSTED_HOST|UV_(DEFAULT_)?INDEX',
  'GO((NO)?PROXY|(NO)?SUMDB|PRIVATE)|CARGO_REGISTRIES_\\w+_(INDEX|PROTOCOL)|RUSTUP_(DIST_SERVER|UPDATE_ROOT)',
  'MVNW_REPOURL|BUNDLE_MIRROR__\\w+|PUB_HOSTED_URL|(HEX|ELECTRON|(NVM_)?NODEJS_ORG|UV_PYTHON_INSTALL)_MIRROR',
  // Toolchains
  '(JAVA|JDK|GRAALVM|MAVEN|M2|GRADLE(_USER)?|ANDROID(_NDK)?|CARGO|RUSTUP|COREPACK|PNPM|GEM|MIX|CUDA)_HOME',
  '(ANDROID_SDK|DOTNET|FLUTTER)_ROOT|GO(ROOT|PATH|ENV|TOOLCHAIN)|RUSTUP_TOOLCHAIN|GEM_PATH|UV_PYTHON_INSTALL_DIR',
  'CC|CXX|SDKROOT|DEVELOPER_DIR|PKG_CONFIG_PATH|CMAKE_PREFIX_PATH|OPENSSL_DIR|PLAYWRIGHT_BROWSERS_PATH',
  // Version managers
  '(PY|RB|NOD|J|GO)ENV_(ROOT|VERSION)|(NVM|FNM|SDKMAN|ASDF)_DIR|VOLTA_HOME|MISE_(ENV|PARANOID|OFFLINE)',
  '(ASDF|MISE)_(\\w+_VERSION|(DATA|CONFIG|CACHE|STATE|INSTALLS)_DIR|(GLOBAL_)?CONFIG_FILE)|MISE_\\w+_CONFIG_PATHS',
  // Settings, and the caches that a sandbox can write to
  'XDG_(CONFIG|DATA|CACHE|STATE)_HOME|(PIP|UV)_CACHE_DIR|YARN_CACHE_FOLDER|GO(MOD)?CACHE',
);

/** Java takes its proxy and certificates from options, among which others load code or hold passwords. */
const JAVA_OPTIONS = anyOf('JAVA_TOOL_OPTIONS|(JAVA|MAVEN|GRADLE|SBT)_OPTS');
const JAVA_PROXY = /(?<!\S)-Dhttps?\.(?:proxyHost|proxyPort|nonProxyHosts)=(?:"[^"]*"|'[^']*'|\S)*/g;
/**
 * Matches Java's options for the trust store. They include the default password, which is no secret, because a PKCS #12
 * store trusts nothing without its password.
 */
const JAVA_TRUST = /(?<!\S)-Djavax\.net\.ssl\.trustStore(?:(?:Type)?=(?:"[^"]*"|'[^']*'|\S)*|Password=changeit(?!\S))/g;

/** Matches the hosts of public registries that take a token. */
export const PUBLIC_REGISTRY: RegExp = anyOf(
  '([\\w-]+\\.)*((npmjs|pypi|maven|gradle|rubygems|nuget)\\.org|(npmjs|yarnpkg|sonatype)\\.com|crates\\.io|maven\\.apache\\.org)(:443)?',
);

/** `text` without the logins in the URLs of public registries. */
export function withoutPublicLogins(text: string): string {
  return text.replace(/(?<=\/\/)[^\s/]+@([\w.-]+)/g, (all, host: string) => (PUBLIC_REGISTRY.test(host) ? host : all));
}

/** The part of the user's environment that locates tools. Its only secrets are the passwords of proxies and private registries. */
export function toolVariables(from: Partial<Variables>): Variables {
  const entries = Object.keys(from).flatMap((name) => {
    // `npx` exports the settings of the user's checkout, which would override the .npmrc of a worktree.
    if (name.startsWith('npm_config_') && from.npm_execpath !== undefined) return [];
    if (JAVA_OPTIONS.test(name)) {
      const options = [JAVA_PROXY, JAVA_TRUST].flatMap((option) => from[name]?.match(option) ?? []);
      return options.length === 0 ? [] : [[name, options.join(' ')]];
    }
    const isListed = LOCATIONS.test(name) || NPM_SETTING.test(name) || TOOL_PROXY.test(name);
    return isListed && from[name] !== undefined ? [[name, withoutPublicLogins(from[name])]] : [];
  });
  return Object.fromEntries(entries);
}

/**
 * Removes the proxy settings of single tools from `environment`. A command in a sandbox can reach no proxy but the one
 * that the sandbox sets.
 */
export function withoutToolProxies(environment: Variables): Variables {
  return Object.fromEntries(
    Object.entries(environment)
      .filter(([name]) => !TOOL_PROXY.test(name))
      .map(([name, value]) => [name, JAVA_OPTIONS.test(name) ? value.replace(JAVA_PROXY, '') : value]),
  );
}
