import { once } from 'node:events';
import { request as httpRequest } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { encodeEnvelope } from '#domain/commands/codec.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import { toJson } from '#domain/task/task-json.ts';
import { Board } from '#surfaces/board/board.ts';
import { OneTimeCode } from '#surfaces/board/guard.ts';
import { BoardMetrics } from '#surfaces/board/metrics.ts';
import type { ShownRun } from '#surfaces/board/run-view.ts';
import { createWebServer } from '#surfaces/board/server.ts';
import { recordOf } from '#swarm/client/task-requests.ts';
import { unpackNotice } from '#swarm/client/wire.ts';
import type { Swarm } from '#swarm/port.ts';
import { answerOf } from '#swarm/server/queries.ts';
import { Watchers } from '#swarm/server/service.ts';
import { jsonLines } from '../../../support/board/json-lines.ts';
import { Log } from '../../../support/domain/log.ts';
import { testContext } from './context.ts';

const TOKEN = 'secret';

/** A board over real HTTP, whose swarm is one task machine that answers and notifies as a node does. */
export class LogSwarm {
  readonly log = new Log();
  readonly board: Board;
  readonly metrics: BoardMetrics;
  readonly code = new OneTimeCode();
  readonly troubles: unknown[] = [];
  port = 0;
  /** Nodes that are up. */
  up: readonly string[] = ['n1', 'n2', 'n3'];
  /** Tells the board of everything that is applied, in the form in which it goes over a link. */
  readonly #watchers = new Watchers(this.log.machine);

  constructor() {
    this.log.ok({ kind: 'raise-level', level: 5 });
    this.board = new Board({
      name: 's',
      runId: null,
      onTrouble: (error) => this.troubles.push(error),
      source: {
        live: this.#swarm,
        status: async () => ({ coordinator: this.up[0] ?? null, nodes: this.#nodes }) as never,
        storedTasks: () => Promise.reject(new Error('the swarm is up')),
        titles: async () => new Map(),
        diffstat: async () => undefined,
      },
    });
    this.metrics = new BoardMetrics({
      version: '1',
      find: async () => ({
        clusterId: 'c',
        localToken: 'of-the-folder',
        swarm: this.#swarm,
        status: async () => ({ elections: 1, nodes: this.#nodes, term: 2 }) as never,
      }),
    });
    const push = (bytes: Uint8Array): void => {
      const notice = unpackNotice(bytes);
      if (!notice.ok) throw notice.error;
      this.board.onNotice(notice.value);
      this.metrics.onNotice(notice.value);
    };
    this.#watchers.add({ push } as never, { leaderId: 'n1' } as never);
  }

  get #nodes() {
    return ['n1', 'n2', 'n3'].map((id) => {
      return { id, member: true, lag: 0, role: this.up.includes(id) ? 'follower' : 'down' };
    });
  }

  /** A command of anyone in the swarm. */
  readonly apply = (command: TaskCommand): unknown => {
    const { events, result } = this.log.append(encodeEnvelope({ at: this.log.at, body: command }));
    this.#watchers.onApplied(this.log.index, events);
    if (!result.ok) throw new SwarmError(result.code, result.message);
    return result.value;
  };

  readonly #swarm = {
    execute: async (command: TaskCommand) => this.apply(command) as never,
    query: async (query: Parameters<Swarm['query']>[0]) => {
      const { entries, machine } = this.log;
      if (query.kind === 'tasks') return [...machine.tasks.values()].map(toJson) as never;
      const node = {
        committed: (from: number, limit: number) => entries.slice(Math.max(1, from) - 1, Math.max(1, from) - 1 + limit),
        status: () => ({ commitIndex: entries.length }),
      };
      return answerOf(query as never, { machine, node: node as never }) as never;
    },
  };

  /** Lets the board listen, and read what there is. */
  async serve(): Promise<this> {
    const hosts = new Set<string>();
    const { board } = this;
    const swarm = this.#swarm;
    const run: ShownRun = {
      revertedBy: async () => null,
      board,
      runId: null,
      live: swarm,
      execute: swarm.execute,
      detail: (id) => recordOf(swarm, id),
    };
    const server = createWebServer({
      planners: new Set(),
      waiting: new Map(),
      access: { scheme: 'http', hosts, token: TOKEN },
      code: this.code,
      runs: { find: async () => run, open: (stream) => stream.onClosed(board.open(stream)), refresh: board.reload },
      repository: undefined,
      files: new Map([['/', { type: 'text/html', content: Buffer.from('<p>board</p>'), etag: '"1"' }]]),
      actor: { by: 'ann', context: testContext(), signal: new AbortController().signal },
      metrics: this.metrics,
      onTrouble: (error) => this.troubles.push(error),
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    this.port = (server.address() as AddressInfo).port;
    hosts.add(`127.0.0.1:${this.port}`);
    await board.reload();
    onTestFinished(() => {
      this.board.close();
      server.closeAllConnections();
      server.close();
    });
    return this;
  }

  /** Sends what a browser could not, such as another `Host`. */
  send(
    path: string,
    { body, headers = {}, method = 'GET' }: { method?: string; headers?: Record<string, string>; body?: string } = {},
  ): Promise<{ status: number; headers: NodeJS.Dict<string | string[]>; text: string }> {
    return new Promise((resolve, reject) => {
      const request = httpRequest({ host: '127.0.0.1', port: this.port, path, method, headers }, async (response) => {
        let text = '';
        for await (const part of response.setEncoding('utf8')) text += part;
        resolve({ status: response.statusCode ?? 0, headers: response.headers, text });
      });
      request.on('error', reject);
      request.end(body);
    });
  }

  /** As the page does. */
  async ask<T>(path: string, body?: object): Promise<T & { readonly code?: string; readonly error?: string }> {
    const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' };
    const sent = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
    return JSON.parse((await this.send(path, { headers, ...sent })).text);
  }

  /** The messages of a stream, one by one. */
  async *stream<T>(path: string): AsyncGenerator<T> {
    const url = `http://127.0.0.1:${this.port}${path}`;
    const gone = new AbortController();
    onTestFinished(() => gone.abort());
    const { body } = await fetch(url, { headers: { authorization: `Bearer ${TOKEN}` }, signal: gone.signal });
    yield* jsonLines<T>(body);
  }
}

/** The next message that fits. */
export async function nextOf<T>(messages: AsyncGenerator<T>, isWanted: (message: T) => boolean): Promise<T> {
  for (;;) {
    const { done, value } = await messages.next();
    if (done === true) throw new Error('the stream has ended');
    if (isWanted(value)) return value;
  }
}
