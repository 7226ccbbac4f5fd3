import { SwarmError } from '#base/errors/errors.ts';
import type { Ballot, Misconduct } from '#base/protocol/message.ts';
import type { Configuration } from '#base/protocol/state.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { Clock } from '#base/time/clock.ts';
import type { FullId, Millis, NodeId } from '#base/values/ids.ts';
import type { PhaseListener } from '#consensus/node/phases.ts';
import type { NodeStatus } from '#consensus/node/port.ts';
import type { MembershipChange } from '#consensus/raft/membership.ts';
import type { ClientConnection } from '#consensus/transport/client-connection.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import { type Dialler, withClient } from '../client/client.ts';
import type { ExecuteOptions } from '../port.ts';

/** What an instance offers to its plugins. */
export interface PluginHost {
  /** Member id in the cluster. */
  readonly id: NodeId;
  /** Name of the instance in its folder and on the command line. */
  readonly name: NodeId;
  readonly folder: SwarmFolder;
  /** Version of this package. */
  readonly version: string;
  readonly clock: Clock;
  /** Returns a random number that is at least 0 and below 1. */
  random(): number;
  /** The dialler for clients of other members. If undefined, they connect over sockets. */
  readonly dialler: Dialler | undefined;
  /** Read-only, and not to be kept across an `await`. */
  readonly machine: TaskMachine;
  status(): NodeStatus;
  /** Times the commands that this node appends while it leads. Returns a function that ends it. */
  onPhases(listener: PhaseListener): () => void;
  /** Applies a command exactly once, through any change of leader. @throws SwarmError as `Swarm.execute` does */
  execute<C extends TaskCommand>(command: C, options?: ExecuteOptions): Promise<ResultValues[C['kind']]>;
  /** Resolves when everything that was committed before the call is applied here. @throws SwarmError NO_QUORUM */
  readBarrier(): Promise<void>;
  /** Leader only. @throws SwarmError as `ReplicatedLog.changeMembership` says */
  changeMembership(changes: readonly MembershipChange[]): Promise<Configuration>;
  /** Leader only. @throws SwarmError as `ReplicatedLog.transfer` says */
  transfer(target: NodeId | undefined): Promise<NodeId>;
  /** Adds to this node's election rank: a higher rank waits longer before it stands for election. */
  shiftRank(shift: number): void;
  /** The URL of a member, this instance included; undefined while it is unknown here. */
  urlOf(member: NodeId): string | undefined;
  /** Stops a member until an operator lets it start again. @throws SwarmError when the member cannot be reached */
  quarantine(member: NodeId, why: string): Promise<void>;
  /** Writes to the operator's log. */
  onTrouble(error: unknown): void;
}

/** Answers one request of a client link. A `SwarmError` that it throws is sent back to the client. */
export type RequestHandler = (body: Uint8Array, connection: ClientConnection) => Promise<Uint8Array>;

/** An engine that runs inside every instance, beside its node. Events arrive in log order. */
export interface InstancePlugin {
  /** Handlers by kind of request (`REQUEST`). */
  readonly requests?: ReadonlyMap<number, RequestHandler>;
  /** The node is up: the host can be used from now on. */
  start?(): void;
  /** This node was elected leader. */
  onLeading?(): void;
  /** This node lost leadership, or stops. May come without `onLeading`. */
  onNotLeading?(): void;
  onApplied?(index: number, events: readonly TaskEvent<FullId>[]): void;
  /** The cluster's configuration changed in this node's log. */
  onConfiguration?(): void;
  /** A peer or client broke the protocol. May come before `start`. */
  onMisconduct?(misconduct: Misconduct): void;
  /** This node saw a member grant its vote. */
  onBallot?(ballot: Ballot): void;
  /** A snapshot replaced the state machine: anything may have changed. */
  onRestored?(): void;
  /** The instance stops. Resolves when all that must be durable is. */
  stop?(): Promise<void>;
}

export type PluginFactory = (host: PluginHost) => InstancePlugin;

/**
 * Sends one request to another member, over a link of its own. `kind`: see `REQUEST`.
 *
 * @throws SwarmError NOT_RUNNING if its URL is unknown or nothing answers there; NO_QUORUM after `timeoutMs`; OUTCOME_UNKNOWN
 *   if the link closes first; and the member's own errors
 */
export function askMember(
  host: Pick<PluginHost, 'clock' | 'dialler' | 'folder' | 'name' | 'random' | 'urlOf' | 'version'>,
  member: NodeId,
  { body, kind, timeoutMs }: { readonly kind: number; readonly body: Uint8Array; readonly timeoutMs: Millis },
): Promise<Uint8Array> {
  const { clock, dialler, folder, name, random, version } = host;
  const url = host.urlOf(member);
  if (url === undefined) throw new SwarmError('NOT_RUNNING', `no URL is known for ${member}`);
  const options = { clock, dialler, folder, name, random, version, url, dials: 'once' } as const;
  return withClient(options, (client) => client.ask(kind, body, timeoutMs));
}
