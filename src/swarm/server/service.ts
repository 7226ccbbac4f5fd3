import * as z from 'zod';
import { checked } from '#base/errors/checked.ts';
import { asSwarmError, type Outcome, SwarmError } from '#base/errors/errors.ts';
import { MAX_FRAME_BYTES } from '#base/limits/log.ts';
import { MAX_INSTANCES } from '#base/limits/tasks.ts';
import { NO_DATA } from '#base/protocol/state.ts';
import type { Clock } from '#base/time/clock.ts';
import { systemClock } from '#base/time/clock.ts';
import { type FullId, isId, type NodeId } from '#base/values/ids.ts';
import type { NodeStatus } from '#consensus/node/port.ts';
import type { ReplicatedLog } from '#consensus/node/replicated-log.ts';
import type { SnapshotStore } from '#consensus/storage/port.ts';
import { type ClientRequest, STATUS_ERROR, STATUS_OK } from '#consensus/transport/client-codec.ts';
import type { ClientConnection, ClientHandlers } from '#consensus/transport/client-connection.ts';
import type { LinkRole } from '#consensus/transport/port.ts';
import { decodeEnvelope } from '#domain/commands/codec.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { ApplyResult, TaskMachine } from '#domain/machine/machine.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { toJson } from '#domain/task/task-json.ts';
import {
  type Control,
  pack,
  packError,
  REQUEST,
  type SnapshotTaken,
  unpack,
  unpackError,
  type WireQuery,
} from '../client/wire.ts';
import type { Blobs } from '../data-dir/blob-store.ts';
import type { Notice, Overview } from '../port.ts';
import type { RequestHandler } from './instance-plugin.ts';
import type { LevelBarrier } from './level-barrier.ts';
import { answerOf, inspect, parseQuery } from './queries.ts';
import { checkCommand, checkControl, checkQuery, checkRequest } from './roles.ts';

export interface ServiceOptions {
  readonly node: ReplicatedLog<ApplyResult>;
  readonly machine: TaskMachine;
  readonly barrier: LevelBarrier;
  readonly watchers: Watchers;
  readonly snapshots: SnapshotStore;
  readonly blobs: Blobs;
  readonly version: string;
  /** Request handlers of plugins, by kind of request. */
  readonly requests: ReadonlyMap<number, RequestHandler>;
  /** Default: that of the process. */
  readonly clock?: Clock;
  /** The majority has another state: this node must stop and stay down. */
  onQuarantined(why: string): void;
}

/** The largest answer that fits into a frame with its header. */
const MAX_ANSWER_BYTES = MAX_FRAME_BYTES - 1024;

const controlSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('transfer'), target: z.string().nullable() }),
  z.object({ kind: z.literal('snapshot') }),
  z.object({ kind: z.literal('inspect'), index: z.int().positive() }),
  z.object({ kind: z.literal('quarantine'), index: z.int().positive(), why: z.string() }),
  z.object({
    kind: z.literal('change-membership'),
    changes: z
      .array(
        z.object({
          type: z.enum(['add-voter', 'add-learner', 'remove']),
          id: z.string().refine(isId, 'expected a member id'),
        }),
      )
      .max(MAX_INSTANCES),
  }),
]);

const blobSchema = z.object({ sha256: z.string() });

type Answer = (outcome: Outcome<Uint8Array>) => void;

/** Serves the clients of one node: proposes their commands, answers queries and notifies watchers. */
export class Service {
  readonly #options: ServiceOptions;

  constructor(options: ServiceOptions) {
    this.#options = options;
  }

  accept(connection: ClientConnection): ClientHandlers {
    return {
      onRequests: (requests) => {
        for (const request of requests) this.#serve(connection, request);
      },
      onClosed: () => this.#options.watchers.remove(connection),
    };
  }

  #serve(connection: ClientConnection, { requestId, kind, body }: ClientRequest): void {
    const answer: Answer = (outcome) => {
      if (!outcome.ok) connection.respond(requestId, STATUS_ERROR, packError(outcome.error));
      else if (outcome.value.length <= MAX_ANSWER_BYTES) connection.respond(requestId, STATUS_OK, outcome.value);
      else connection.respond(requestId, STATUS_ERROR, packError(tooLarge(outcome.value.length)));
    };
    try {
      this.#dispatch(connection, { kind, body }, answer);
    } catch (error) {
      if (!(error instanceof SwarmError)) throw error;
      answer({ ok: false, error });
    }
  }

  #dispatch(connection: ClientConnection, { kind, body }: Pick<ClientRequest, 'kind' | 'body'>, answer: Answer): void {
    const { node, watchers, blobs } = this.#options;
    const { role } = connection;
    checkRequest(role, kind);
    switch (kind) {
      case REQUEST.propose:
        checkCommand(role, body);
        refuseLevel(body);
        return this.#propose(body, answer);
      case REQUEST.query:
        return this.#query(role, parseQuery(body), answer);
      case REQUEST.watch:
        watchers.add(connection, node.status());
        return answer({ ok: true, value: NO_DATA });
      case REQUEST.control:
        return this.#control(role, checked(controlSchema, unpack(body), 'invalid control request'), answer);
      case REQUEST.storeBlob:
        return told(blobs.put(body).then(pack), answer);
      case REQUEST.readBlob:
        return told(readBlob(blobs, unpack(body)), answer);
      default:
        return this.#askPlugin(connection, { kind, body }, answer);
    }
  }

  #propose(command: Uint8Array, answer: Answer): void {
    const { barrier, node } = this.#options;
    // A copy, because the entry would keep the memory of the whole frame.
    const copy = command.slice();
    barrier.pass(answer, () =>
      node.propose(copy, (outcome) => {
        answer(outcome.ok ? { ok: true, value: pack(outcome.value.result.result) } : outcome);
      }),
    );
  }

  #askPlugin(connection: ClientConnection, { kind, body }: Pick<ClientRequest, 'kind' | 'body'>, answer: Answer): void {
    const handle = this.#options.requests.get(kind);
    if (handle === undefined) throw new SwarmError('MALFORMED', `unknown request type ${kind}`);
    told(handle(body, connection), answer);
  }

  #query(role: LinkRole, query: WireQuery, answer: Answer): void {
    checkQuery(role, query);
    const { barrier, node } = this.#options;
    if (query.kind === 'status') return answer({ ok: true, value: pack(node.status()) });
    barrier.pass(answer, () => node.readBarrier((outcome) => answer(outcome.ok ? this.#answerOf(query) : outcome)));
  }

  #answerOf(query: Exclude<WireQuery, { kind: 'status' }>): Outcome<Uint8Array> {
    try {
      return { ok: true, value: pack(answerOf(query, this.#options)) };
    } catch (error) {
      if (!(error instanceof SwarmError)) throw error;
      return { ok: false, error };
    }
  }

  #snapshot(answer: (outcome: Outcome<SnapshotTaken>) => void): void {
    const { clock = systemClock, node, snapshots } = this.#options;
    const began = clock.now();
    node.snapshot((outcome) => {
      if (!outcome.ok) return answer(outcome);
      const { index } = outcome.value;
      const durationMs = Math.round(clock.now() - began);
      answer({ ok: true, value: { index, bytes: snapshots.latestBytes, durationMs } });
    });
  }

  /** The process that was compared has recorded the checkpoint. A later one has not. */
  #quarantine({ index, why }: { readonly index: number; readonly why: string }, answer: Answer): void {
    const { machine, onQuarantined } = this.#options;
    if (machine.checkpointAt(index) === undefined) {
      throw new SwarmError(
        'NOT_READY',
        `this node has no checkpoint at index ${index}, where it was reported to diverge`,
      );
    }
    answer({ ok: true, value: NO_DATA });
    onQuarantined(why);
  }

  #control(role: LinkRole, control: Control, answer: Answer): void {
    checkControl(role, control);
    const { barrier, node } = this.#options;
    const packed = (outcome: Outcome<unknown>): void => {
      answer(outcome.ok ? { ok: true, value: pack(outcome.value) } : outcome);
    };
    switch (control.kind) {
      case 'snapshot':
        return this.#snapshot(packed);
      case 'inspect':
        return told(inspect(this.#options, control.index).then(pack), answer);
      case 'quarantine':
        return this.#quarantine(control, answer);
      case 'transfer':
        return node.transfer(control.target === null ? undefined : (control.target as NodeId), packed);
      case 'change-membership': {
        const changes = control.changes.map(({ type, id }) => ({ type, id: id as NodeId }));
        return barrier.pass(answer, () => node.changeMembership(changes, packed));
      }
    }
  }
}

function told(work: Promise<Uint8Array>, answer: Answer): void {
  work.then(
    (value) => answer({ ok: true, value }),
    (error: unknown) => answer({ ok: false, error: asSwarmError(error, 'DATA_DAMAGED') }),
  );
}

async function readBlob(blobs: Blobs, request: unknown): Promise<Uint8Array> {
  const parsed = blobSchema.safeParse(request);
  if (!parsed.success) throw new SwarmError('MALFORMED', 'invalid blob request');
  const { sha256 } = parsed.data;
  const content = await blobs.get(sha256);
  if (content === undefined) throw new SwarmError('UNKNOWN_BLOB', `blob ${sha256} was not found on this node`);
  return content;
}

function tooLarge(length: number): SwarmError {
  return new SwarmError(
    'LIMIT_EXCEEDED',
    `the response (${length} bytes) exceeds the maximum frame size; request less data`,
  );
}

/** MessagePack encodes short strings verbatim, so the name of the command is in its bytes. */
const RAISE = Buffer.from('raise-level');

/**
 * Refuses clients that raise the level of the log. A member that does not know the new level would stop, at every start
 * again.
 *
 * @throws SwarmError UNAUTHORIZED
 */
export function refuseLevel(command: Uint8Array): void {
  const bytes = Buffer.from(command.buffer, command.byteOffset, command.byteLength);
  if (!bytes.includes(RAISE) || decodeEnvelope(command)?.body.kind !== 'raise-level') return;
  throw new SwarmError('UNAUTHORIZED', 'only the coordinator can raise the level of the log');
}

/** Events after which the record of the task is another one. */
const RECORD_EVENTS: ReadonlySet<TaskEvent['type']> = new Set([
  'task',
  'turn',
  'note',
  'delivered',
  'prioritized',
  'phase',
]);

/** Clients that are notified of everything that is applied. The connection of a slow one is closed. */
export class Watchers {
  readonly #machine: TaskMachine;
  readonly #connections = new Set<ClientConnection>();

  constructor(machine: TaskMachine) {
    this.#machine = machine;
  }

  /** The first notice is the present status of the node. */
  add(connection: ClientConnection, status: NodeStatus): void {
    this.#connections.add(connection);
    connection.push(pack({ type: 'role', status } satisfies Notice));
  }

  remove(connection: ClientConnection): void {
    this.#connections.delete(connection);
  }

  onApplied(index: number, events: readonly TaskEvent<FullId>[]): void {
    if (this.#connections.size === 0 || events.length === 0) return;
    const tasks: TaskJson[] = [];
    for (const event of events) {
      const isAboutRecord = RECORD_EVENTS.has(event.type) && 'taskId' in event && event.taskId !== undefined;
      const record = isAboutRecord ? this.#machine.tasks.get(event.taskId) : undefined;
      if (record !== undefined) tasks.push(toJson(record));
    }
    this.push({ type: 'applied', index, events, tasks });
  }

  push(notice: Notice): void {
    if (this.#connections.size === 0) return;
    const body = pack(notice);
    for (const connection of this.#connections) connection.push(body);
  }
}

/** The response to `GET /status`: the node's view of the swarm, for monitoring without a WebSocket client. */
export interface StatusReport {
  readonly status: NodeStatus;
  /** The overview of the swarm. Only the leader includes it. */
  readonly overview?: Overview;
  /** The blackboard, as the CRDT synchronizer reports it. Only the leader includes it. */
  readonly blackboard?: unknown;
}

/**
 * Asks the service of this node as a client with `role` would. `connect`: as for a connection of a client.
 *
 * @throws SwarmError as the service answers: UNAUTHORIZED, NO_QUORUM
 */
export async function reportStatus(
  connect: (connection: ClientConnection) => ClientHandlers,
  role: LinkRole,
): Promise<StatusReport> {
  const answers = new Map<number, (status: number, body: Uint8Array) => void>();
  const { onClosed, onRequests } = connect({
    client: 'http',
    role,
    respond: (requestId, status, body) => answers.get(requestId)?.(status, body),
    push: () => undefined,
    close: () => undefined,
  });
  const ask = (kind: number, request: { readonly kind: string }): Promise<unknown> =>
    new Promise((resolve, reject) => {
      const requestId = answers.size + 1;
      answers.set(requestId, (status, body) =>
        status === STATUS_OK ? resolve(unpack(body)) : reject(unpackError(body)),
      );
      onRequests([{ requestId, kind, body: pack(request) }]);
    });
  try {
    const status = (await ask(REQUEST.query, { kind: 'status' })) as NodeStatus;
    if (status.role !== 'leader') return { status };
    const [overview, blackboard] = await Promise.all([
      ask(REQUEST.query, { kind: 'overview' }),
      ask(REQUEST.crdt, { kind: 'blackboard' }),
    ]);
    return { status, overview: overview as Overview, blackboard };
  } finally {
    onClosed();
  }
}
