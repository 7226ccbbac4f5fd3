import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, isIP } from 'node:net';
import { basename } from 'node:path';
import { ifBadInput, ifCode, isCode, messageOf, orElse, SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { projectForge } from '#runs/config/forge.ts';
import type { RunContext } from '#runs/record/context.ts';
import { expectRunning } from '#swarm/client/client.ts';
import { findSwarmOrJoined, isUp } from '#swarm/data-dir/discovery.ts';
import { loadRoster, loadToken } from '#swarm/data-dir/roster.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import { OneTimeCode } from './guard.ts';
import { BoardMetrics, type MeteredSwarm } from './metrics.ts';
import { loadPage } from './page-files.ts';
import { BoardRuns } from './project.ts';
import { notRunning } from './run-view.ts';
import { createWebServer } from './server.ts';

export interface ServeOptions {
  readonly context: RunContext;
  /** The run to show by default. Default: see `chooseRun`. */
  readonly run?: string | undefined;
  /** The user name that is recorded in the log. */
  readonly by: string;
  readonly host: string;
  /** 0 selects a free port. */
  readonly port: number;
  /** The certificate and key in PEM format. Required unless `host` is a loopback address. */
  readonly tls?: { readonly cert: Buffer; readonly key: Buffer } | undefined;
  onTrouble(error: unknown): void;
}

export interface RunningBoard {
  /** The URL with the access token, to display to the user. */
  readonly link: string;
  /** A one-time URL that is safe to pass to a browser as an argument. */
  readonly openingLink: string;
  close(): Promise<void>;
}

/**
 * Serves the board until `close` is called. No swarm needs to be running, and none is started in order to read.
 *
 * @throws SwarmError BAD_INPUT if a required certificate is missing, invalid or for another host; PORT_IN_USE;
 *   UNKNOWN_RUN.
 */
export async function serveBoard(options: ServeOptions): Promise<RunningBoard> {
  const { by, host, onTrouble, port, tls } = options;
  const names = hostNamesOf(host, tls);
  const files = loadPage();
  const context = withoutRepeats(options.context);
  const folder = orElse(() => findSwarmOrJoined(context.project), ifCode('NOT_RUNNING'));
  const workspace = folder === undefined ? context.cwd : loadRoster(folder).workspace;
  const repository = await findRepository(workspace).catch(ifBadInput);
  const runs: BoardRuns = new BoardRuns({
    context,
    onTrouble,
    repository,
    forge: await projectForge(context),
    name: basename(repository ?? workspace),
    unseen: folder !== undefined && (await isUnseen(folder, context)) ? folder : undefined,
    onNotice: (notice) => metrics.onNotice(notice),
  });
  const metrics = new BoardMetrics({ version: context.identity.version, find: () => meteredSwarm(runs) });
  const closing = new AbortController();
  const code = new OneTimeCode();
  const hosts = new Set<string>();
  const scheme = tls === undefined ? 'http' : 'https';
  const access = { scheme, hosts, token: randomBytes(24).toString('base64url') } as const;
  const actor = { by, context, signal: closing.signal };
  const planners = new Set<Promise<void>>();
  const services = { actor, planners, repository, runs, waiting: new Map() };
  const server = createWebServer({ ...services, access, code, files, metrics, onTrouble, tls });
  try {
    await runs.start(options.run);
    server.listen(port, host);
    await once(server, 'listening');
  } catch (error) {
    await runs.close();
    throw isCode(error, 'EADDRINUSE')
      ? new SwarmError('PORT_IN_USE', `port ${port} is already in use; specify another with --port`)
      : error;
  }
  const { port: bound } = server.address() as AddressInfo;
  for (const name of names) hosts.add(`${name}:${bound}`);
  const origin = `${scheme}://${names[0]}:${bound}`;
  return {
    link: `${origin}/#${access.token}`,
    openingLink: `${origin}/open#${code.text}`,
    async close() {
      closing.abort();
      const closed = runs.close();
      server.close();
      server.closeAllConnections();
      await Promise.all([closed, Promise.allSettled(planners)]);
    },
  };
}

/** The logs are read again and again, and would repeat their warnings. */
function withoutRepeats(context: RunContext): RunContext {
  const shown = new Set<string>();
  const warn = (text: string): void => {
    if (!shown.has(text)) context.warn(text);
    shown.add(text);
  };
  return { ...context, warn };
}

/** Whether a swarm responds although none of its processes is visible. */
async function isUnseen(folder: SwarmFolder, { identity }: RunContext): Promise<boolean> {
  if (isUp(folder)) return false;
  const responds = await expectRunning({ ...identity, folder }).then(() => true, ifCode('NOT_RUNNING'));
  return responds === true && !isUp(folder);
}

async function meteredSwarm(runs: BoardRuns): Promise<MeteredSwarm> {
  await runs.find(undefined);
  const view = runs.metered;
  const { folder, live: swarm = { query: () => Promise.reject(notRunning()) } } = view;
  if (folder === undefined) throw notRunning();
  return { swarm, clusterId: loadRoster(folder).clusterId, localToken: loadToken(folder), status: () => view.status() };
}

const LOOPBACK: Readonly<Record<string, readonly string[]>> = {
  '127.0.0.1': ['127.0.0.1', 'localhost'],
  localhost: ['localhost', '127.0.0.1'],
  '::1': ['[::1]', 'localhost'],
};

/** The host names that the board accepts. The first is used in its URL. */
function hostNamesOf(host: string, tls: ServeOptions['tls']): readonly string[] {
  const local = Object.hasOwn(LOOPBACK, host) ? LOOPBACK[host] : undefined;
  if (tls === undefined && local !== undefined) return local;
  if (tls === undefined) {
    throw new SwarmError(
      'BAD_INPUT',
      `serving the board on ${host} requires TLS because other machines can connect to it; specify --tls-cert FILE --tls-key FILE, or omit --host and forward the port: ssh -L PORT:127.0.0.1:PORT`,
    );
  }
  const name = (local?.[0] ?? (host.includes(':') ? `[${host}]` : host)).toLowerCase();
  const certificate = certificateIn(tls);
  const isCovered = isIP(host) === 0 ? certificate.checkHost(name) : certificate.checkIP(host);
  if (isCovered !== undefined) return [name];
  const others = certificate.subjectAltName?.replaceAll(/(DNS|IP Address):/g, '') ?? certificate.subject;
  throw new SwarmError(
    'BAD_INPUT',
    `the certificate is valid for ${others}, not ${host}; specify one of those with --host`,
  );
}

function certificateIn({ cert, key }: NonNullable<ServeOptions['tls']>): X509Certificate {
  const refuse = (message: string): never => {
    throw new SwarmError('BAD_INPUT', message);
  };
  const certificate = orElse(
    () => new X509Certificate(cert),
    (error) => refuse(`--tls-cert: expected a PEM certificate: ${messageOf(error)}`),
  );
  const privateKey = orElse(
    () => createPrivateKey(key),
    (error) => refuse(`--tls-key: expected an unencrypted PEM private key: ${messageOf(error)}`),
  );
  return certificate.checkPrivateKey(privateKey)
    ? certificate
    : refuse('--tls-key: the key does not match the certificate');
}
