/** What a client needs in addition to the task's policy when its whole process is confined. */
import { existsSync } from 'node:fs';
import { basename, isAbsolute, join } from 'node:path';
import { mkdir } from '#base/shell/files.ts';
import { trustFolder } from '#base/state/user-folder.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import { canonical } from '../../../sandbox/paths.ts';
import { filesIn } from '../settings-files.ts';

export interface ClientAccess {
  /** Settings and programs within the client's directories. Everything else in those is hidden. */
  readonly readable: readonly string[];
  /** The files with the client's login. They are readable even if the task's policy hides them. */
  readonly login: readonly string[];
  /** The writable paths: the login and the sessions. Files that the client creates elsewhere in its directories are discarded. */
  readonly writable: readonly string[];
  /** A login that the client gets as a copy. */
  readonly copied?: CopiedLogin;
  /** The read-only paths within `writable`. */
  readonly readOnly?: readonly string[];
  /** `HOST` or `HOST:PORT` of the model's API and of the service that refreshes the login. */
  readonly hosts: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
}

type Accounts = Readonly<Record<string, unknown>>;

/** A JSON file with a login. */
export interface CopiedLogin {
  readonly path: string;
  /**
   * Set if all confined processes of the client must share one copy, because it refreshes its login under a lock in the
   * login's directory. `variable` moves that directory, and with it the subdirectories `readOnly`. Default: a link
   * leads to a private copy.
   */
  readonly shared?: { readonly variable: string; readonly readOnly: readonly string[] };
  /** Whether a change that was made in the sandbox is saved. Default: always. */
  accepts?(before: Accounts, after: Accounts): boolean;
}

/** The call for which a client lists what it needs in the sandbox. */
export interface AccessRequest {
  /** The user's variables. Those of a task come from a repository, so they must not open a directory or a host. */
  readonly user: Environment;
  /** The real path of the task's directory. */
  readonly cwd: string;
  /** The session of the call. `parent` is the id of the session that it forks, if any. */
  readonly session: { readonly id: string; readonly parent?: string };
}

/** The entries of `directory` whose names do not match. Unknown ones stay readable, because they may be restrictions. */
export async function entriesExcept(directory: string, hidden: RegExp): Promise<readonly string[]> {
  return (await filesIn(directory)).filter((path) => !hidden.test(basename(path)));
}

/** The directory with the copies of logins. It need not exist. */
export function loginsDirectory({
  environment,
  processEnv,
}: Record<'environment' | 'processEnv', Environment>): string {
  return canonical(join(trustFolder({ HOME: environment.HOME, ...processEnv }), 'logins'));
}

/** Creates a directory that only the user can read, and returns its path. */
export async function privateDirectory(path: string): Promise<string> {
  if (!existsSync(path)) await mkdir(path, { recursive: true, mode: 0o700 });
  return path;
}

/** The key file of the user's Google service account, if there is one. */
export function googleKeyFile({ GOOGLE_APPLICATION_CREDENTIALS: path = '' }: Environment): readonly string[] {
  return isAbsolute(path) ? [path] : [];
}

/** `HOST:PORT` of each value that is an HTTP URL. */
export function hostsOf(urls: readonly unknown[]): readonly string[] {
  return urls.flatMap((text) => {
    if (typeof text !== 'string' || !URL.canParse(text)) return [];
    const { hostname, port, protocol } = new URL(text);
    const defaultPort = { 'http:': '80', 'https:': '443' }[protocol];
    return defaultPort === undefined || hostname.includes('*') ? [] : [`${hostname}:${port || defaultPort}`];
  });
}

/** The hosts of Vertex AI in `region`, and of Google's token service. */
export function vertexHosts(region: string | undefined): readonly string[] {
  const regional = region === undefined || region === 'global' ? [] : [`https://${region}-aiplatform.googleapis.com`];
  return ['aiplatform.googleapis.com', 'oauth2.googleapis.com', ...hostsOf(regional)];
}

/** The hosts of Amazon Bedrock in the user's region. */
export function bedrockHosts(user: Environment): readonly string[] {
  const region = user.AWS_REGION || user.AWS_DEFAULT_REGION || 'us-east-1';
  return hostsOf(['bedrock', 'bedrock-runtime'].map((service) => `https://${service}.${region}.amazonaws.com`));
}
