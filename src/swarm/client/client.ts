import { type ErrorCode, hasCode, reworded, SwarmError } from '#base/errors/errors.ts';
import type { Configuration } from '#base/protocol/state.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { Clock } from '#base/time/clock.ts';
import { pause, systemClock } from '#base/time/clock.ts';
import { isRefusedForNow, type RetryOptions, retry } from '#base/time/request-retry.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import type { MembershipChange } from '#consensus/raft/membership.ts';
import { STATUS_ERROR, STATUS_OK } from '#consensus/transport/client-codec.ts';
import { type ClientLink, type ClientLinkOptions, openClientLink } from '#consensus/transport/client-link.ts';
import type { BlobName, TaskCommand } from '#domain/commands/command.ts';
import type { ResultValues, TaskResult } from '#domain/commands/result.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { isUp } from '../data-dir/discovery.ts';
import { joinedSwarmEndpoints, knownAddresses, localEndpoints } from '../data-dir/endpoints.ts';
import { credentialsFor } from '../data-dir/link-credentials.ts';
import { loadRoster, loadToken } from '../data-dir/roster.ts';
import { isSecured } from '../data-dir/security-folder.ts';
import type { Answers, ExecuteOptions, Notice, Query, Swarm } from '../port.ts';
import { isLarge, submitLarge } from './large-submission.ts';
import { explainUnanswered, isUnanswered } from './lost-quorum.ts';
import { clientIdentity } from './release.ts';
import { clientOfRun, noticeOfRun, type TaskClient } from './run-view.ts';
import { CommandSession } from './session.ts';
import {
  type Control,
  type Inspection,
  pack,
  REQUEST,
  type SnapshotTaken,
  type TaskPage,
  unpack,
  unpackError,
  unpackNotice,
  type WireQuery,
} from './wire.ts';

export const DEFAULT_TIMEOUT_MS = 10_000;
const REDIAL_PAUSE_MS = 50;
/** The least time for an attempt, even when the deadline is nearer. */
const MIN_ATTEMPT_MS = 200;
/** A node that does not answer for this long may be paused or cut off, so another one is asked. */
const NO_ANSWER_MS = 3_000;

/** Refusals that every node would repeat. */
const REFUSED_FOR_GOOD: ReadonlySet<ErrorCode> = new Set(['UNAUTHORIZED', 'REVOKED']);

/** Time allowed for an answer from a node whose process is not seen, and whose address may belong to another program by now. */
const UNSEEN_TIMEOUT_MS = 1_000;

const ANY_NODE: ReadonlySet<number> = new Set([REQUEST.propose, REQUEST.query]);

/** How a client finds nodes and connects to them. */
export interface Dialler {
  /** URLs of all nodes that are known here. */
  addresses(): readonly string[];
  /** @throws SwarmError as `openClientLink` does */
  open(how: Pick<ClientLinkOptions, 'url' | 'timeoutMs' | 'onPush' | 'onClosed'>): Promise<ClientLink>;
}

/** What a simulator replaces. */
export interface ClientSurroundings {
  /** Default: that of the process. */
  readonly clock?: Clock | undefined;
  /** Returns a random number that is at least 0 and below 1. Default: `Math.random`. */
  readonly random?: (() => number) | undefined;
  /** Default: over sockets, with the addresses and the credentials of the folder. */
  readonly dialler?: Dialler | undefined;
}

export interface ClientOptions extends ClientSurroundings {
  readonly folder: SwarmFolder;
  /** Appears in the logs of the nodes. */
  readonly name: string;
  readonly version: string;
  /** Connects to this member only. Default: any node that answers. */
  readonly only?: string;
  /** Connects to this URL only. */
  readonly url?: string;
  /** Each address is dialled once. Default: again until the time is over. */
  readonly dials?: 'once';
  /** Default timeout of commands and queries. Default 10 s. */
  readonly timeoutMs?: Millis;
  /** An instance of this folder that is not asked, because it asks the others. */
  readonly except?: string;
  /** Called for everything that is applied, from the first connection on, also after a reconnection. */
  onNotice?(notice: Notice): void;
  /** Notices may have been missed, by a reconnection or a snapshot: read the state again. */
  onRelinked?(): void;
}

/** How a client introduces itself, and how long it waits for a response. */
export type ClientIdentity = Pick<ClientOptions, 'name' | 'timeoutMs' | 'version'>;

/** Dials as a process of the folder, whose roster is read once. */
function folderDialler({ except, folder, name, only, version }: ClientOptions): Dialler {
  const { beside, clusterId, host = '', nodes, seeds = [] } = loadRoster(folder);
  const token = loadToken(folder);
  return {
    addresses() {
      const own = localEndpoints(folder).filter((one) => one.name !== except);
      const joined = joinedSwarmEndpoints(folder);
      // Instances that join together cannot serve each other until they are members.
      const near = (nodes.length > 1 ? [...joined, ...own] : [...own, ...joined])
        .filter(({ memberId }) => only === undefined || memberId === only)
        .map(({ url }) => url);
      // The other instances of this machine may be as cut off as the one that asks: all of them may have new addresses.
      const prefersFar = except !== undefined && beside === undefined && host !== '';
      if (only !== undefined || (seeds.length === 0 && !prefersFar)) return near;
      const known = nodes.flatMap(({ id }) => knownAddresses(folder, id as NodeId));
      const far = [...new Set([...seeds, ...known])].filter((url) => !near.includes(url));
      return prefersFar ? [...far, ...near] : [...near, ...far];
    },
    // Nodes of the folder listen on `host`, from which this process dials, too.
    open: async (how) => {
      const identity = clientIdentity({ clusterId, name, token, version });
      const credentials = credentialsFor(folder, how.url);
      return openClientLink({ ...how, from: host, credentials, identity }).catch((error: unknown) => {
        throw withLocalRemedy(error, { folder, url: how.url });
      });
    },
  };
}

/** If this machine's own node runs an older release, the new one is installed already, and only the restart is missing. */
function withLocalRemedy(
  error: unknown,
  { folder, url }: { readonly folder: SwarmFolder; readonly url: string },
): unknown {
  if (!hasCode(error, 'WRONG_PROTOCOL') || error.details.olderVersion === undefined) return error;
  if (![...localEndpoints(folder), ...joinedSwarmEndpoints(folder)].some((own) => own.url === url)) return error;
  const remedy =
    'Run "raft-manager stop --all", which keeps all work, and then "raft-manager runs resume" or "raft-manager up"';
  return reworded(error, `the swarm on this machine was started with release ${error.details.olderVersion}. ${remedy}`);
}

function isOtherRelease({ code }: SwarmError): boolean {
  return code === 'WRONG_PROTOCOL';
}

function notRunning({ root }: SwarmFolder, last: SwarmError | undefined): SwarmError {
  const why = last === undefined ? '' : ` (${last.message})`;
  return new SwarmError(
    'NOT_RUNNING',
    `cannot connect to any node of the swarm in ${root}${why}; start it with "raft-manager up"`,
  );
}

type Where = Pick<ClientLinkOptions, 'url' | 'timeoutMs'>;

/** Does `work` with a client, which is closed then. */
export async function withClient<T>(options: ClientOptions, work: (client: ClusterClient) => Promise<T>): Promise<T> {
  const client = new ClusterClient(options);
  try {
    return await work(client);
  } finally {
    await client.close();
  }
}

/**
 * Connects once where no process of the swarm is seen: it may run in a container that shares the folder.
 *
 * @throws SwarmError NOT_RUNNING when nothing answers, without waiting for a start.
 */
export async function expectRunning(options: ClientOptions): Promise<void> {
  const { root } = options.folder;
  if (isUp(options.folder)) return;
  try {
    await withClient({ ...options, dials: 'once' }, (client) => client.watch(UNSEEN_TIMEOUT_MS));
  } catch (error) {
    if (!hasCode(error, 'NOT_RUNNING')) throw error;
    throw new SwarmError('NOT_RUNNING', `no swarm is running in ${root}; start it with "raft-manager up"`);
  }
}

/**
 * A client of a swarm. Finds a node that answers, and another one when the link breaks; executes each command exactly once; repeats
 * queries until the timeout.
 */
export class ClusterClient implements Swarm {
  /** Sees the whole swarm, also after `scopeTo`. */
  readonly unscoped: TaskClient = {
    execute: (command, options) => this.#explained(this.#execute(command, options)),
    query: (query, options) => this.#explained(this.#query(query, options)),
  };
  #scoped = this.unscoped;
  readonly #options: ClientOptions;
  readonly #clock: Clock;
  readonly #session: CommandSession;
  #link: ClientLink | undefined;
  #dialling: Promise<ClientLink> | undefined;
  /** URLs of nodes that did not answer or sent invalid frames, the latest last. They are dialled after all others. */
  readonly #unreliable = new Set<string>();
  #closed = false;
  #runId: string | undefined;

  constructor(options: ClientOptions) {
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    const send = async (command: Uint8Array): Promise<TaskResult> =>
      unpack(await this.ask(REQUEST.propose, command)) as TaskResult;
    this.#session = new CommandSession(send, options);
  }

  /**
   * Limits this client to one run, which it then sees as if it were the whole swarm: the run's tasks under their bare
   * ids, its notices, and its counts, budget and pause. Tasks that the client submits are added to the run.
   */
  scopeTo(runId: string): void {
    this.#runId = runId;
    this.#scoped = clientOfRun(this.unscoped, runId);
  }

  /** The run of `scopeTo`. */
  get runId(): string | undefined {
    return this.#runId;
  }

  execute<C extends TaskCommand>(command: C, options: ExecuteOptions = {}): Promise<ResultValues[C['kind']]> {
    return this.#scoped.execute(command, options);
  }

  async #execute<C extends TaskCommand>(command: C, options: ExecuteOptions = {}): Promise<ResultValues[C['kind']]> {
    if (isLarge(command)) return (await submitLarge(this.unscoped, command, options)) as ResultValues[C['kind']];
    const deadline = this.#clock.now() + (options.timeoutMs ?? this.#timeoutMs);
    const leftMs = (): Millis => deadline - this.#clock.now();
    // Without a link nothing is sent, so the outcome is known.
    if (this.#link === undefined) {
      await this.#retry(() => this.#linked(leftMs()), { when: isRefusedForNow, timeoutMs: leftMs() });
    }
    return this.#session.execute(command, { timeoutMs: leftMs() });
  }

  /** If `request` fails because a node of this machine lacks the voters of other machines, its error names those. */
  #explained<T>(request: Promise<T>): Promise<T> {
    const { dialler, folder, name, only, url: there, version } = this.#options;
    if ((dialler ?? only ?? there) !== undefined) return request;
    return request.catch(async (error: unknown) => {
      if (!isUnanswered(error) || this.#closed || !isSecured(folder)) throw error;
      const cause = await explainUnanswered(folder, (url) =>
        withClient({ folder, name, version, url, dials: 'once' }, (client) =>
          client.query({ kind: 'status' }, { timeoutMs: UNSEEN_TIMEOUT_MS }),
        ),
      );
      throw cause === undefined ? error : reworded(error, cause);
    });
  }

  #retry<T>(request: () => Promise<T>, options: RetryOptions): Promise<T> {
    const { clock, random } = this.#options;
    return retry(request, { ...options, clock, random });
  }

  get #timeoutMs(): Millis {
    return this.#options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
  }

  query<Q extends Query>(query: Q, options: ExecuteOptions = {}): Promise<Answers[Q['kind']]> {
    return this.#scoped.query(query, options);
  }

  async #query<Q extends Query>(query: Q, options: ExecuteOptions = {}): Promise<Answers[Q['kind']]> {
    const deadline = this.#clock.now() + (options.timeoutMs ?? this.#timeoutMs);
    if (query.kind !== 'tasks') return (await this.#ask(query, deadline)) as Answers[Q['kind']];
    const tasks: TaskJson[] = [];
    for (let from: number | null = 0; from !== null;) {
      const page = (await this.#ask({ ...query, from }, deadline)) as TaskPage;
      tasks.push(...page.tasks);
      from = page.next;
    }
    return tasks as Answers['tasks'] as Answers[Q['kind']];
  }

  #ask(query: WireQuery, deadline: number): Promise<unknown> {
    const body = pack(query);
    return this.#retry(async () => unpack(await this.ask(REQUEST.query, body, deadline - this.#clock.now())), {
      timeoutMs: deadline - this.#clock.now(),
    });
  }

  /**
   * Asks the connected node, which must lead, to transfer leadership. Returns the new leader.
   *
   * @throws SwarmError NOT_LEADER, TRANSFER_FAILED
   */
  transfer(target: string | undefined): Promise<string> {
    return this.#control({ kind: 'transfer', target: target ?? null });
  }

  /**
   * Asks the connected node, which must lead, to change the members. Returns the committed configuration.
   *
   * @throws SwarmError as `ReplicatedLog.changeMembership` says.
   */
  changeMembership(changes: readonly MembershipChange[], timeoutMs?: Millis): Promise<Configuration> {
    return this.#control({ kind: 'change-membership', changes }, timeoutMs);
  }

  /** The connected node takes a snapshot. @throws SwarmError DISK_FAILED, NOT_READY */
  snapshot(timeoutMs?: Millis): Promise<SnapshotTaken> {
    return this.#control({ kind: 'snapshot' }, timeoutMs);
  }

  /** The connected node verifies its state at a full checkpoint. @throws SwarmError NOT_READY, DATA_DAMAGED */
  inspect(index: number, timeoutMs?: Millis): Promise<Inspection> {
    return this.#control({ kind: 'inspect', index }, timeoutMs);
  }

  async #control<T>(control: Control, timeoutMs?: Millis): Promise<T> {
    return unpack(await this.ask(REQUEST.control, pack(control), timeoutMs)) as T;
  }

  /**
   * The connected node stops, keeps its data, and stays down until an operator decides.
   *
   * @throws SwarmError NOT_READY when it does not know that checkpoint, so that another node was compared.
   */
  async quarantine(order: { readonly index: number; readonly why: string }, timeoutMs?: Millis): Promise<void> {
    await this.ask(REQUEST.control, pack({ kind: 'quarantine', ...order } satisfies Control), timeoutMs);
  }

  /** Stores a blob on the disk of the connected node. @throws SwarmError LIMIT_EXCEEDED */
  async storeBlob(content: Uint8Array): Promise<BlobName> {
    return unpack(await this.ask(REQUEST.storeBlob, content)) as BlobName;
  }

  /** @throws SwarmError UNKNOWN_BLOB when the connected node does not have it. */
  readBlob(sha256: string): Promise<Uint8Array> {
    return this.ask(REQUEST.readBlob, pack({ sha256 }));
  }

  /** Connects, so that `onNotice` is called from now on. */
  async watch(timeoutMs = DEFAULT_TIMEOUT_MS): Promise<void> {
    await this.#linked(timeoutMs);
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#link?.close();
  }

  /** Sends one request to the connected node. */
  async ask(kind: number, body: Uint8Array, timeoutMs = DEFAULT_TIMEOUT_MS): Promise<Uint8Array> {
    const link = await this.#linked(timeoutMs);
    // Only the node that was told to do something knows the outcome. Other requests can go to another node.
    const waitMs = ANY_NODE.has(kind) ? Math.min(timeoutMs, NO_ANSWER_MS) : timeoutMs;
    return new Promise((resolve, reject) => {
      const cancel = this.#clock.setTimer(this.#clock.now() + waitMs, () => {
        if (waitMs < timeoutMs) {
          this.#abandon(link);
          reject(
            new SwarmError(
              'OUTCOME_UNKNOWN',
              `no response through ${link.nodeId}: it is paused, or cannot reach a majority of the voters; see "raft-manager status"`,
            ),
          );
        } else {
          // Only a query leaves nothing behind that the caller would have to look for.
          const code = kind === REQUEST.query ? 'NO_QUORUM' : 'OUTCOME_UNKNOWN';
          reject(
            new SwarmError(
              code,
              `no response within ${Math.ceil(timeoutMs)} ms; check that a majority of the voters is running`,
            ),
          );
        }
      });
      link.request(kind, body, (status, answer) => {
        cancel();
        if (status === STATUS_OK) resolve(answer);
        else if (status === STATUS_ERROR) reject(unpackError(answer));
        else
          reject(
            new SwarmError('OUTCOME_UNKNOWN', `the connection to ${link.nodeId} closed before a response arrived`),
          );
      });
    });
  }

  /** A paused process keeps its links open and does not answer, so another node is asked. */
  #abandon(link: ClientLink): void {
    if (this.#link !== link) return;
    this.#link = undefined;
    this.#dialLast(link);
    void link.close();
  }

  #dialLast({ url }: ClientLink): void {
    this.#unreliable.delete(url);
    this.#unreliable.add(url);
  }

  async #linked(timeoutMs: number): Promise<ClientLink> {
    if (this.#closed) throw new SwarmError('STOPPED', 'this client is closed');
    if (this.#link !== undefined) return this.#link;
    this.#dialling ??= this.#dial(this.#clock.now() + timeoutMs).finally(() => {
      this.#dialling = undefined;
    });
    return this.#dialling;
  }

  async #dial(deadline: number): Promise<ClientLink> {
    const { dialler = folderDialler(this.#options), dials, folder, url: there } = this.#options;
    let failures: SwarmError[];
    do {
      failures = [];
      for (const url of there === undefined ? this.#reliableFirst(dialler.addresses()) : [there]) {
        const timeoutMs = Math.min(NO_ANSWER_MS, Math.max(MIN_ATTEMPT_MS, deadline - this.#clock.now()));
        const outcome = await this.#connect(dialler, { url, timeoutMs });
        if (!(outcome instanceof SwarmError)) return outcome;
        failures.push(outcome);
      }
      // While some node has not refused this release, it may be starting.
      if (dials === 'once' || (failures.length > 0 && failures.every(isOtherRelease))) break;
      await pause(this.#clock, REDIAL_PAUSE_MS);
    } while (this.#clock.now() < deadline && !this.#closed);
    throw failures.find(isOtherRelease) ?? notRunning(folder, failures.at(-1));
  }

  #reliableFirst(urls: readonly string[]): readonly string[] {
    const unreliable = [...this.#unreliable];
    return [...urls].sort((a, b) => unreliable.indexOf(a) - unreliable.indexOf(b));
  }

  /** A link to the node at `url`, or why there is none. */
  async #connect(dialler: Dialler, where: Where): Promise<ClientLink | SwarmError> {
    try {
      return await this.#open(dialler, where);
    } catch (error) {
      if (!(error instanceof SwarmError) || REFUSED_FOR_GOOD.has(error.code)) throw error;
      return error;
    }
  }

  async #open(dialler: Dialler, where: Where): Promise<ClientLink> {
    const { onNotice, onRelinked } = this.#options;
    let isOpen = false;
    const link = await dialler.open({
      ...where,
      onPush: (body) => {
        // An abandoned link delivers until its close is confirmed. Those notices are older than the next link's.
        if (isOpen && this.#link !== link) return undefined;
        const notice = unpackNotice(body);
        if (!notice.ok) return notice.error;
        const seen = this.#runId === undefined ? notice.value : noticeOfRun(this.#runId, notice.value);
        if (seen !== undefined) onNotice?.(seen);
        if (notice.value.type === 'restored') onRelinked?.();
        return undefined;
      },
      onClosed: ({ code }) => {
        if (this.#link === link) this.#link = undefined;
        const pauseMs = code === 'MALFORMED' ? REDIAL_PAUSE_MS : 0;
        // A node that sends invalid frames is dialled last, and after a pause in case it is the only one.
        if (pauseMs > 0) this.#dialLast(link);
        if (onNotice !== undefined) this.#reconnectAfter(pauseMs);
      },
    });
    if (this.#closed) void link.close();
    this.#link = link;
    isOpen = true;
    if (onNotice !== undefined) {
      link.request(REQUEST.watch, new Uint8Array(0), () => onRelinked?.());
    }
    return link;
  }

  #reconnectAfter(pauseMs: Millis): void {
    if (pauseMs === 0) this.#reconnect();
    else this.#clock.setTimer(this.#clock.now() + pauseMs, () => this.#reconnect());
  }

  /** Reconnects a watcher, which may send no request that would do it. */
  #reconnect(): void {
    if (this.#closed) return;
    this.#linked(this.#timeoutMs).catch((error: unknown) => {
      if (this.#closed) return;
      if (!(error instanceof SwarmError)) throw error;
      // That will not change by itself. The watcher reads the state again, and so gets the refusal.
      if (error.code === 'WRONG_PROTOCOL') return this.#options.onRelinked?.();
      // A missing folder fails at once. Without the pause this would keep the event loop busy.
      this.#reconnectAfter(REDIAL_PAUSE_MS);
    });
  }
}
