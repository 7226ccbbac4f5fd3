import type { Environment } from '#definitions/hooks/environment.ts';
import { CLIENTS } from '../clients/catalog.ts';
import { readSettings, UserDirectories } from './paths.ts';

const IN_HOME = [
  ...['.ssh', '.gnupg', '.password-store', '.git-credentials', '.pgpass', '.my.cnf', '.pypirc', '.gem/credentials'],
  ...['.aws', '.azure', '.kube', '.docker', '.oci', '.boto', '.s3cfg', '.vault-token', '.terraformrc'],
  ...['.terraform.d/credentials.tfrc.json', '.pulumi/credentials.json', '.fly/config.yml', '.cache/huggingface/token'],
  ...['.bash_history', '.zsh_history', '.mozilla', 'Library/Keychains', 'Library/Cookies'],
  ...['.anthropic', 'Library/Safari', 'Library/Containers/com.apple.Safari'],
];

const IN_CONFIG = [
  ...['gh', 'hub', 'glab-cli', 'git/credentials', 'github-copilot', 'gcloud', 'doctl', 'op', 'rclone', 'sops'],
  ...['containers/auth.json', 'anthropic'],
];

/** Profiles with cookies and passwords, in the configuration directory. */
const BROWSERS = {
  linux: ['google-chrome', 'chromium', 'microsoft-edge', 'BraveSoftware', 'mozilla'],
  darwin: ['Google/Chrome', 'Chromium', 'Microsoft Edge', 'BraveSoftware', 'Firefox', 'Arc'],
};

/** Variables that name a file or directory with credentials. */
const VARIABLES = [
  ...['GNUPGHOME', 'GH_CONFIG_DIR', 'DOCKER_CONFIG', 'KUBECONFIG', 'CLOUDSDK_CONFIG', 'AZURE_CONFIG_DIR'],
  ...['AWS_SHARED_CREDENTIALS_FILE', 'AWS_WEB_IDENTITY_TOKEN_FILE', 'GOOGLE_APPLICATION_CREDENTIALS'],
];

/** The files in Docker's hidden directory that its client needs: plugins, contexts, sockets, and settings without a login. */
export function dockerFiles(user: UserDirectories): readonly string[] {
  const hasLogin = (file: string): boolean => /"(?:auth|identitytoken)"/.test(String(readSettings(file)));
  return [
    ...user.under('DOCKER_CONFIG', '.docker', 'bin', 'cli-plugins', 'contexts', 'desktop', 'run'),
    ...user.under('DOCKER_CONFIG', '.docker', 'config.json').filter((file) => !hasLogin(file)),
  ];
}

/**
 * The usual locations of a user's credentials, including the logins of agent clients. Files that a package manager needs
 * to install from one of `registries` are not listed.
 */
export function credentialPaths(
  environment: Environment,
  registries: readonly string[],
  platform: NodeJS.Platform = process.platform,
): readonly string[] {
  const user = new UserDirectories(environment, platform);
  const names = new Set(registries.map((host) => host.replace(/:\d+$/, '')));
  const textOf = (file: string): string => readSettings(file)?.toString() ?? '';
  const hasRegistryLogin = (file: string): boolean =>
    [...textOf(file).matchAll(/\bmachine\s+(\S+)/g)].some(([, name = '']) => names.has(name.toLowerCase()));
  return [
    ...user.inHome(...IN_HOME),
    ...user.config(...IN_CONFIG, ...(platform === 'darwin' ? BROWSERS.darwin : BROWSERS.linux)),
    ...user.data('keyrings', 'gem/credentials'),
    ...user.named(...VARIABLES).flatMap((list) => list.split(':').filter((path) => path.startsWith('/'))),
    ...CLIENTS.flatMap((client) => client.credentials(user)),
    ...[...user.named('NETRC'), ...user.inHome('.netrc')].filter((file) => !hasRegistryLogin(file)),
    // The token of crates.io is needed only to publish.
    ...user
      .under('CARGO_HOME', '.cargo', 'credentials', 'credentials.toml')
      .filter((file) => !/^\s*\[registries\./m.test(textOf(file))),
  ];
}
