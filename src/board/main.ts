import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { type AddressInfo, isIP } from 'node:net';
import { basename } from 'node:path';
import { sessionIn } from '../executors/agent-cli/saved-session.ts';
import { isCode, messageOf, orElse, SwarmError } from '../protocol/errors.ts';
import { ClusterClient } from '../swarm/client/client.ts';
import { fetchClusterStatus } from '../swarm/cluster/fetch-status.ts';
import { isUp } from '../swarm/data-dir/discovery.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';
import { loadRoster, loadToken } from '../swarm/data-dir/roster.ts';
import { readRunOrder } from '../swarm/data-dir/run-folder.ts';
import type { ExecuteOptions, Notice, Query, Swarm } from '../swarm/port.ts';
import type { TaskSpec } from '../tasks/command.ts';
import { isFinished, type TaskDetail, type TaskJson, toDetail } from '../tasks/task.ts';
import { Board } from './board.ts';
import type { SwarmKind } from './cards.ts';
import { OneTimeCode } from './guard.ts';
import { BoardMetrics } from './metrics.ts';
import { loadPage } from './page-files.ts';
import { createWebServer } from './server.ts';

export interface BoardTarget {
  readonly folder: SwarmFolder;
  readonly kind: SwarmKind;
  /** The repository that contains the task worktrees, if there are any. */
  readonly repository: string | undefined;
}

export interface ServeOptions extends BoardTarget {
  /** The user name that is recorded in the log. */
  readonly by: string;
  readonly version: string;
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

const STATUS_TIMEOUT_MS = 1_500;

/**
 * Serves the board until `close` is called.
 *
 * @throws SwarmError BAD_INPUT if a required certificate is missing, invalid or for another host; PORT_IN_USE;
 *   NOT_RUNNING if no node is reachable.
 */
export async function serveBoard(options: ServeOptions): Promise<RunningBoard> {
  const { by, folder, host, kind, onTrouble, port, repository, tls, version } = options;
  const names = hostNamesOf(host, tls);
  const files = loadPage();
  const client: ClusterClient = new ClusterClient({
    folder,
    version,
    name: `board-${process.pid}`,
    onNotice(notice) {
      run?.onNotice(notice);
      board.onNotice(notice);
      metrics.onNotice(notice);
    },
    onRelinked: () => board.onRelinked(),
  });
  const run = kind === 'run' ? new RunSwarm(client, folder) : undefined;
  const swarm = run ?? client;
  const status = () => fetchClusterStatus(folder, version, STATUS_TIMEOUT_MS);
  const { clusterId, workspace } = loadRoster(folder);
  const metrics = new BoardMetrics({ clusterId, localToken: loadToken(folder), swarm, version, status });
  const board = new Board({
    kind,
    onTrouble,
    swarm,
    name: basename(repository ?? workspace),
    status,
    ...(run === undefined ? {} : { findEnd: () => run.findEnd() }),
  });
  const code = new OneTimeCode();
  const hosts = new Set<string>();
  const scheme = tls === undefined ? 'http' : 'https';
  const access = { scheme, hosts, token: randomBytes(24).toString('base64url') } as const;
  const server = createWebServer({
    access,
    code,
    files,
    board,
    metrics,
    repository,
    tls,
    onTrouble,
    actor: { by, swarm },
  });
  try {
    await client.watch();
    server.listen(port, host);
    await once(server, 'listening');
  } catch (error) {
    board.close();
    await client.close();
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
      board.close();
      server.close();
      server.closeAllConnections();
      await client.close();
    },
  };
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

/**
 * The swarm of a run. Its nodes stop when the run ends, and its directory is removed if all tasks completed. After
 * that, queries are served from the last known state of the tasks.
 */
class RunSwarm implements Pick<Swarm, 'execute' | 'query'> {
  readonly #client: ClusterClient;
  readonly #folder: SwarmFolder;
  readonly #specs: ReadonlyMap<string, TaskSpec>;
  /** The last known state of each task. */
  readonly #lastKnown = new Map<string, TaskJson>();
  #finalTasks: ReadonlyMap<string, TaskDetail> | undefined;

  constructor(client: ClusterClient, folder: SwarmFolder) {
    this.#client = client;
    this.#folder = folder;
    this.#specs = new Map(readRunOrder(folder)?.tasks.map((spec) => [spec.id, spec]));
  }

  onNotice(notice: Notice): void {
    if (notice.type === 'applied') for (const task of notice.tasks) this.#lastKnown.set(task.id, task);
  }

  execute: Swarm['execute'] = async (command, options) => {
    if (this.#finalTasks === undefined) return this.#client.execute(command, options);
    throw new SwarmError(
      'STOPPED',
      'the run has ended; use "raft-manager review" to review pending tasks and resume it',
    );
  };

  query = (async (query: Query, options?: ExecuteOptions) => {
    if (this.#finalTasks === undefined) {
      const result = await this.#client.query(query, options);
      if (query.kind === 'tasks') for (const task of result as readonly TaskJson[]) this.#lastKnown.set(task.id, task);
      return result;
    }
    if (query.kind === 'task') return this.#finalTasks.get(query.id) ?? null;
    if (query.kind === 'log') return { lines: [], commitIndex: 0, next: query.from + query.limit + 1 };
    throw new SwarmError('STOPPED', 'the run has ended');
  }) as Swarm['query'];

  /** Returns the final tasks if the run has ended, and undefined otherwise. */
  async findEnd(): Promise<readonly TaskJson[] | undefined> {
    if (this.#finalTasks !== undefined) return [...this.#finalTasks.values()];
    const hasRoster = existsSync(this.#folder.roster);
    if (hasRoster && isUp(this.#folder)) return undefined;
    // Otherwise the client would search for nodes in a directory that may have been removed.
    await this.#client.close();
    const tasks = hasRoster
      ? await this.#readTasks()
      : [...this.#lastKnown.values()].map((task) => this.#completed(task));
    this.#finalTasks = new Map(tasks.map((task) => [task.id, task]));
    return tasks;
  }

  async #readTasks(): Promise<readonly TaskDetail[]> {
    const { readStoppedSwarm } = await import('../swarm/cluster/surviving-data.ts');
    const records = (await readStoppedSwarm(this.#folder))?.tasks.values() ?? [];
    return [...records].map((record) => ({ ...toDetail(record), session: sessionIn(record.saved) }));
  }

  /** Treats an unfinished task as completed, because the final notices may not have arrived. */
  #completed(task: TaskJson): TaskDetail {
    const {
      maxTurns = null,
      model = null,
      prompt = null,
      run = null,
      timeoutMs = null,
      worktree = null,
    } = this.#specs.get(task.id) ?? {};
    const state = isFinished(task.state) ? task.state : 'completed';
    return { ...task, state, maxTurns, model, prompt, run, timeoutMs, worktree, maxTokens: null, maxCostUsd: null };
  }
}
