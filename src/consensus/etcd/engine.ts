import { readFileSync } from 'node:fs';
import { messageOf, SwarmError } from '#base/errors/errors.ts';

/** How to reach an etcd cluster. */
export interface EtcdAccess {
  /** `http://host:port` or `https://host:port` of its members; one that answers is enough. */
  readonly urls: readonly string[];
  readonly user?: { readonly name: string; readonly password: string };
  /** PEM: the authority that its members are checked against, and this client's certificate. */
  readonly ca?: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
}

const SCHEME = /^(etcds?|https?):\/\//i;
const HOST = /^(\[[0-9a-f:.]+\]|[a-z0-9._-]+)(?::(\d{1,5}))?$/i;
const DEFAULT_PORT = 2379;

/**
 * Reads `etcd://host:2379,other:2379`, as it is kept in the roster; `etcds:` is with TLS. Takes the URLs that etcdctl
 * takes, too.
 *
 * @throws SwarmError BAD_INPUT
 */
export function parseEngine(text: string): { readonly engine: string; readonly urls: readonly string[] } {
  const scheme = SCHEME.exec(text)?.[1]?.toLowerCase();
  if (scheme === undefined) throw unreadable(text);
  if (text.includes('@')) {
    const message =
      'the engine URL is stored on disk and must not contain credentials; set ETCDCTL_USER and ETCDCTL_PASSWORD instead';
    throw new SwarmError('BAD_INPUT', message);
  }
  const hosts = text.split(',').map((one) => {
    const [, host, port = DEFAULT_PORT] = HOST.exec(one.trim().replace(SCHEME, '').replace(/\/$/, '')) ?? [];
    if (host === undefined || Number(port) < 1 || Number(port) > 65_535) throw unreadable(text);
    return `${host.toLowerCase()}:${port}`;
  });
  const isSecured = scheme === 'etcds' || scheme === 'https';
  return {
    engine: `${isSecured ? 'etcds' : 'etcd'}://${hosts.join(',')}`,
    urls: hosts.map((host) => `${isSecured ? 'https' : 'http'}://${host}`),
  };
}

function unreadable(text: string): SwarmError {
  const message = `invalid engine "${text}": expected etcd://host:2379, or etcds://host:2379,other:2379 for TLS`;
  return new SwarmError('BAD_INPUT', message);
}

/**
 * The engine of a roster, with the secrets that etcdctl reads from the environment.
 *
 * @throws SwarmError BAD_INPUT
 */
export function accessTo(engine: string, environment: Readonly<Record<string, string | undefined>>): EtcdAccess {
  const { ETCDCTL_CACERT, ETCDCTL_CERT, ETCDCTL_KEY, ETCDCTL_PASSWORD, ETCDCTL_USER = '' } = environment;
  const { urls } = parseEngine(engine);
  const [name = '', ...rest] = ETCDCTL_USER.split(':');
  const password = rest.length > 0 ? rest.join(':') : ETCDCTL_PASSWORD;
  if (name !== '' && password === undefined) {
    throw new SwarmError('BAD_INPUT', `ETCDCTL_USER is set to ${name}, but ETCDCTL_PASSWORD is not set`);
  }
  return {
    urls,
    ...(name === '' ? {} : { user: { name, password: password ?? '' } }),
    ...readNamed('ca', 'ETCDCTL_CACERT', ETCDCTL_CACERT),
    ...readNamed('cert', 'ETCDCTL_CERT', ETCDCTL_CERT),
    ...readNamed('key', 'ETCDCTL_KEY', ETCDCTL_KEY),
  };
}

function readNamed(field: 'ca' | 'cert' | 'key', variable: string, path: string | undefined): Partial<EtcdAccess> {
  if (path === undefined || path === '') return {};
  try {
    return { [field]: readFileSync(path) };
  } catch (error) {
    throw new SwarmError('BAD_INPUT', `cannot read the file specified by ${variable}: ${messageOf(error)}`);
  }
}

/** The engine that the environment names. @throws SwarmError BAD_INPUT */
export function engineIn({ RAFT_MANAGER_ENGINE: text = '' }: NodeJS.ProcessEnv): string | undefined {
  return text === '' ? undefined : parseEngine(text).engine;
}
