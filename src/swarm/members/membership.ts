import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, isSystemError, SwarmError } from '#base/errors/errors.ts';
import { type Configuration, isJoint, isVoter, majority, members } from '#base/protocol/state.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { isRetriable, retry } from '#base/time/request-retry.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import type { NodeStatus } from '#consensus/node/port.ts';
import { type MembershipChange, MembershipError, nextConfiguration } from '#consensus/raft/membership.ts';
import { type ClusterClient, withClient } from '../client/client.ts';
import type { ClusterStatus, NodeJson } from '../client/status.ts';
import { localUrlOf } from '../data-dir/endpoints.ts';
import { adoptIdentity, noteAdmission, noteVote, type PendingAdmission, standingOf } from '../data-dir/identity.ts';
import type { MemberJson } from '../port.ts';

export type { MembershipChange };

/** An instance of this machine, which asks its swarm. */
export interface LocalInstance {
  readonly folder: SwarmFolder;
  readonly name: NodeId;
  readonly version: string;
}

interface ResolvedIdentity {
  readonly memberId: NodeId;
  /** The steps that are left until it is a member, for `enterSwarm`; undefined if it is one. */
  readonly admission: PendingAdmission | undefined;
}

/** Long, as a swarm that is just starting has no leader yet. */
const LIMITS = { timeoutMs: 60_000 } as const;

/**
 * Determines the member id of an instance. One that was never a member, or has lost its data and with it its votes,
 * gets a new id from the swarm.
 *
 * @throws SwarmError NO_QUORUM, NOT_RUNNING when the swarm that must give the id cannot be reached; WRONG_PROTOCOL
 *   when it runs another release.
 */
export async function resolveIdentity(
  instance: LocalInstance,
  { hasOwnLog, isFounder }: { readonly isFounder: boolean; readonly hasOwnLog: boolean },
): Promise<ResolvedIdentity> {
  const { folder, name } = instance;
  const standing = standingOf(folder, name, { isFounder });
  if (standing.kind === 'member') return standing;
  const former = standing.kind === 'forgotten' ? standing.former : undefined;
  // An instance without a log of its own neither votes nor acknowledges entries, so it has lost nothing.
  if (former !== undefined && !hasOwnLog) return { memberId: former, admission: undefined };
  const enrolled = await askAny(instance, (client) => client.execute({ kind: 'enrol', name }, LIMITS));
  const memberId = enrolled.memberId as NodeId;
  adoptIdentity(folder, name, { memberId, former });
  return { memberId, admission: { former, votes: false } };
}

/** The URLs of all members, from the log. */
export function askMembers(instance: LocalInstance): Promise<readonly MemberJson[]> {
  return askAny(instance, (client) => client.query({ kind: 'members' }, LIMITS));
}

interface StartedInstance extends LocalInstance {
  readonly memberId: NodeId;
  readonly url: string;
  /** It becomes a voter once it has caught up. So does an instance whose `former` member was a voter. */
  readonly voter: boolean;
}

interface Admission extends StartedInstance, PendingAdmission {
  /** Aborted when the instance stops. The admission continues at its next start. */
  readonly signal: AbortSignal;
  /** Called with the reason of each delay. */
  onRefused(error: unknown): void;
}

/**
 * Brings a started instance into its swarm: one with a new id becomes a member; another one announces its URL.
 * `isFoundLocally`: all voters are in its folder, and read its URL there.
 */
export function enterSwarm(
  instance: StartedInstance | (StartedInstance & PendingAdmission),
  { isFoundLocally, onTrouble }: { readonly isFoundLocally: boolean; onTrouble(error: unknown): void },
): { readonly entered: Promise<void>; abandon(): void } {
  const leaving = new AbortController();
  const { signal } = leaving;
  const admission = { ...instance, signal, onRefused: onTrouble };
  const enter = async (): Promise<void> => {
    if ('former' in admission) await admitMember(admission);
    else if (!isFoundLocally) await announceMember(admission);
  };
  const entered = enter();
  entered.catch((error: unknown) => {
    if (!signal.aborted) onTrouble(error);
  });
  return { entered, abandon: () => leaving.abort() };
}

/**
 * Records the URL of a member in the log, through any node that answers, and repeats that until it succeeds. The
 * member's own node gets no log before the others know its URL.
 */
async function announceMember(admission: Omit<Admission, keyof PendingAdmission>): Promise<void> {
  const { memberId, url } = admission;
  const announce = (client: ClusterClient) => client.execute({ kind: 'announce', memberId, url }, LIMITS);
  await retryStep(() => withMember(admission, undefined, announce), admission);
}

const PAUSE_MS: Millis = 200;

/**
 * Makes a node a member: records its URL, adds it as a learner in the place of `former`, if that is given, and makes it
 * a voter once it has caught up, if it is to vote. Also ends when an operator has removed the node meanwhile.
 *
 * @throws SwarmError for an error that `isTemporary` excludes; AbortError when `signal` is aborted.
 */
async function admitMember(admission: Admission): Promise<void> {
  await announceMember(admission);
  const { folder, name, signal, voter, votes } = admission;
  let progress: AdmissionProgress = { ...admission, voter: voter || votes, wasMember: false, hasRetired: false };
  for (;;) {
    const taken = await retryStep(() => takeStep(admission, progress), admission);
    if (taken === 'superseded') return;
    if (taken === 'done') break;
    progress = taken;
    await delay(PAUSE_MS, undefined, { signal });
  }
  await retryStep(async () => noteAdmission(folder, name), admission);
}

async function takeStep(
  admission: Admission,
  progress: AdmissionProgress,
): Promise<AdmissionProgress | 'done' | 'superseded'> {
  const { folder, name, former } = admission;
  return atLeader(admission, async (client, status) => {
    const step = nextStep(status, progress);
    switch (step.kind) {
      case 'done':
      case 'superseded':
        return step.kind;
      case 'wait':
        return progress;
      case 'retire':
        if (former !== undefined) await client.execute({ kind: 'retire', memberId: former });
        return { ...progress, hasRetired: true };
      case 'change': {
        // Stored first: once `former` is removed, the configuration no longer shows that it voted.
        const votes = former !== undefined && isVoter(status.configuration, former);
        if (votes) noteVote(folder, name);
        await client.changeMembership(step.changes);
        return { ...progress, voter: progress.voter || votes, wasMember: true };
      }
    }
  });
}

/** The goal of an admission, and how far it is. */
export interface AdmissionProgress {
  readonly memberId: NodeId;
  /** The member that it replaces: itself, before it lost its data. */
  readonly former: NodeId | undefined;
  /** It is to become a voter. */
  readonly voter: boolean;
  /** It was a member already. If it is none now, it has been removed since. */
  readonly wasMember: boolean;
  /** The tasks of `former` are released. */
  readonly hasRetired: boolean;
}

/**
 * - `change`: request these changes from the leader. Without changes: have it confirm that its configuration is
 *   committed.
 * - `retire`: release the tasks of `former`.
 * - `wait`: a joint phase must end, or the learner catch up.
 * - `superseded`: an operator has removed the node meanwhile.
 */
export type AdmissionStep =
  | { readonly kind: 'change'; readonly changes: readonly MembershipChange[] }
  | { readonly kind: 'retire' | 'wait' | 'done' | 'superseded' };

/** The lag at which a learner becomes a voter: fewer entries than arrive during one round trip. */
const MAX_VOTER_LAG = 100;

/**
 * The next step, from the leader's view of the swarm. Earlier requests do not matter, so that a lost answer, a new
 * leader or another change in between makes no difference.
 */
export function nextStep(
  { configuration, peers }: Pick<NodeStatus, 'configuration' | 'peers'>,
  { memberId, former, voter, wasMember, hasRetired }: AdmissionProgress,
): AdmissionStep {
  const isMember = members(configuration).includes(memberId);
  if (isJoint(configuration)) return { kind: 'wait' };
  if (!isMember && wasMember) return { kind: 'superseded' };
  const changes: MembershipChange[] = [];
  if (former !== undefined && members(configuration).includes(former)) {
    changes.push({ type: 'remove', id: former });
  }
  if (!isMember) changes.push({ type: 'add-learner', id: memberId });
  if (changes.length > 0 || !wasMember) return { kind: 'change', changes };
  if (former !== undefined && !hasRetired) return { kind: 'retire' };
  if (!voter || isVoter(configuration, memberId)) return { kind: 'done' };
  // A voter that is far behind would slow down every decision.
  const peer = peers.find(({ id }) => id === memberId);
  if (peer?.mode !== 'replicate' || peer.lag >= MAX_VOTER_LAG) return { kind: 'wait' };
  return { kind: 'change', changes: [{ type: 'add-voter', id: memberId }] };
}

/**
 * Removes members from the swarm for good and releases what they hold. `asker`: an instance that can reach the swarm.
 *
 * @throws SwarmError NO_QUORUM, NOT_RUNNING and other errors that last until the timeout.
 */
export async function removeMembers(asker: LocalInstance, ids: readonly NodeId[], timeoutMs: Millis): Promise<void> {
  const remove = async (client: ClusterClient, { configuration }: NodeStatus): Promise<void> => {
    const changes = members(configuration).flatMap((id) => (ids.includes(id) ? [{ type: 'remove', id } as const] : []));
    if (changes.length > 0) await client.changeMembership(changes, timeoutMs);
    await Promise.all(ids.map((memberId) => client.execute({ kind: 'retire', memberId }, { timeoutMs })));
  };
  await retryStep(() => atLeader(asker, remove), { timeoutMs });
}

const MAX_RETRY_PAUSE_MS: Millis = 2_000;

/** Repeats a step, which changes nothing when it is done already. */
function retryStep<T>(
  step: () => Promise<T>,
  limits: Pick<Admission, 'signal' | 'onRefused'> | { readonly timeoutMs: Millis },
): Promise<T> {
  const options = 'signal' in limits ? { signal: limits.signal, onRetry: limits.onRefused } : limits;
  return retry(step, { ...options, when: isTemporary, maxPauseMs: MAX_RETRY_PAUSE_MS });
}

/**
 * Errors after which a step of a membership change is repeated. They include more than for other requests: a session
 * that expired while the machine slept, a file that could not be written for lack of space or handles.
 */
export function isTemporary(error: unknown): boolean {
  return isRetriable(error) || hasCode(error, 'SESSION_EXPIRED') || isSystemError(error);
}

type Asker = LocalInstance & { readonly signal?: AbortSignal };

function askAny<T>(asker: Asker, request: (client: ClusterClient) => Promise<T>): Promise<T> {
  return withMember(asker, undefined, (client) => retryStep(() => request(client), LIMITS));
}

async function atLeader<T>(asker: Asker, work: (client: ClusterClient, status: NodeStatus) => Promise<T>): Promise<T> {
  const url = await withMember(asker, undefined, async (client) => {
    const { leaderId } = await client.query({ kind: 'status' });
    if (leaderId === undefined) throw new SwarmError('NO_QUORUM', 'the swarm currently has no coordinator');
    const announced = await client.query({ kind: 'members' });
    return localUrlOf(asker.folder, leaderId) ?? announced.find(({ id }) => id === leaderId)?.url ?? undefined;
  });
  if (url === undefined) throw new SwarmError('NOT_RUNNING', 'the URL of the coordinator is not known yet');
  return withMember(asker, url, async (client) => work(client, await client.query({ kind: 'status' })));
}

/** Calls `work` with a client of the member at `url`, by default of any. The client is closed when `signal` aborts. */
function withMember<T>(
  { folder, name, version, signal }: Asker,
  url: string | undefined,
  work: (client: ClusterClient) => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  const options = { folder, name: `join-${process.pid}`, version, except: name, ...(url === undefined ? {} : { url }) };
  return withClient(options, async (client) => {
    const close = (): void => void client.close();
    signal?.addEventListener('abort', close);
    try {
      return await work(client);
    } finally {
      signal?.removeEventListener('abort', close);
    }
  });
}

/** A change that an operator requests. */
export type MembershipRequest =
  | { readonly kind: 'add' | 'promote' | 'demote' | 'remove'; readonly ids: readonly string[] }
  | { readonly kind: 'replace'; readonly former: string; readonly next: string };

/** The lag up to which a learner can be promoted without `--force`. */
const MAX_PROMOTION_LAG = 1_000;

/**
 * The changes for a request, all in one step; none when the members are as requested already.
 *
 * @throws SwarmError UNKNOWN_NODE, UNKNOWN_MEMBER.
 */
export function changesFor(request: MembershipRequest, clusterStatus: ClusterStatus): readonly MembershipChange[] {
  const { configuration } = clusterStatus;
  if (request.kind !== 'replace') {
    const ids = request.ids.map((id) => knownId(id, clusterStatus));
    return ids.flatMap((id) => changeFor(request.kind, id, configuration) ?? []);
  }
  const former = knownId(request.former, clusterStatus);
  const next = knownId(request.next, clusterStatus);
  if (!members(configuration).includes(former)) {
    if (members(configuration).includes(next)) return [];
    throw new SwarmError('UNKNOWN_MEMBER', `cannot replace ${former}: it is not a member`);
  }
  const type = isVoter(configuration, former) ? 'add-voter' : 'add-learner';
  const leaves = { type: 'remove', id: former } as const;
  return isAlready(configuration, next, type) ? [leaves] : [{ type, id: next }, leaves];
}

/** True when the member is already what `type` would make it. */
function isAlready({ voters, learners }: Configuration, id: NodeId, type: 'add-voter' | 'add-learner'): boolean {
  return (type === 'add-voter' ? voters : learners).includes(id);
}

function changeFor(
  kind: Exclude<MembershipRequest['kind'], 'replace'>,
  id: NodeId,
  configuration: Configuration,
): MembershipChange | undefined {
  const isMember = members(configuration).includes(id);
  switch (kind) {
    case 'add':
      return isMember ? undefined : { type: 'add-learner', id };
    case 'remove':
      return isMember ? { type: 'remove', id } : undefined;
    case 'promote':
    case 'demote': {
      if (!isMember) {
        const message = `${id} is not a member; add it first: raft-manager members add ${id}`;
        throw new SwarmError('UNKNOWN_MEMBER', message);
      }
      const type = kind === 'promote' ? 'add-voter' : 'add-learner';
      return isAlready(configuration, id, type) ? undefined : { type, id };
    }
  }
}

/** @throws SwarmError UNKNOWN_NODE with the ids of all nodes. */
function knownId(id: string, { nodes }: ClusterStatus): NodeId {
  if (nodes.some((node) => node.id === id)) return id as NodeId;
  const ids = nodes.map((node) => node.id).join(', ');
  throw new SwarmError('UNKNOWN_NODE', `unknown node ${id}; nodes: ${ids}`);
}

/**
 * Checks that a majority of the voters would be up after the changes, and that new voters have nearly all of the log.
 *
 * @throws SwarmError UNSAFE_CHANGE with the remedy; CHANGE_IN_FLIGHT, NO_VOTERS_LEFT as the coordinator does
 */
export function checkDanger(changes: readonly MembershipChange[], clusterStatus: ClusterStatus): void {
  const { configuration, engine, nodes } = clusterStatus;
  // Then the members of etcd decide, and not those of the swarm.
  if (engine !== null) return;
  const next = nextConfiguration(configuration, changes);
  if (next instanceof MembershipError) {
    throw new SwarmError(next.code === 'JOINT_PHASE' ? 'CHANGE_IN_FLIGHT' : next.code, next.message);
  }
  for (const node of nodes) {
    const id = node.id as NodeId;
    if (isVoter(next, id) && !isVoter(configuration, id)) checkNewVoter(node);
  }
  const isUp = (id: NodeId): boolean => nodes.some((node) => node.id === id && node.role !== 'down');
  const down = next.voters.filter((id) => !isUp(id));
  const needed = majority(next.voters.length);
  if (next.voters.length - down.length >= needed) return;
  throw new SwarmError(
    'UNSAFE_CHANGE',
    `the change would cause quorum loss: ${needed} of the remaining ${next.voters.length} voters must be running (down: ${down.join(', ')}). Start them first, or use --force`,
  );
}

function checkNewVoter({ id, role, lag, progress }: NodeJson): void {
  if (role === 'down') {
    throw new SwarmError('UNSAFE_CHANGE', `${id} is down and cannot vote. Start it first, or use --force`);
  }
  const lacking = progress?.lag ?? lag;
  if (lacking <= MAX_PROMOTION_LAG) return;
  throw new SwarmError(
    'UNSAFE_CHANGE',
    `${id} is ${lacking} entries behind and would delay commits. Wait until it is at most ${MAX_PROMOTION_LAG} entries behind, or use --force`,
  );
}
