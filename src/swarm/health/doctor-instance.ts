import { existsSync } from 'node:fs';
import * as z from 'zod';
import { isCode, SwarmError } from '#base/errors/errors.ts';
import { isNewerFormat } from '#base/protocol/stored-format.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { ClusterId, NodeId } from '#base/values/ids.ts';
import { abandonedBy, holderOf } from '#consensus/storage/folder-lock.ts';
import { checkData } from '#consensus/storage/offline-log.ts';
import { soundJson } from '../data-dir/checked-json.ts';
import { readTail } from '../data-dir/files.ts';
import { isRemoved, memberIdOf, quarantineOf, standingOf } from '../data-dir/identity.ts';
import { hasLostAddress, moveAdvice, tryToListen } from '../data-dir/own-address.ts';
import type { Roster, RosterNode } from '../data-dir/roster.ts';
import { INSTANCE_EXIT } from '../server/exit-codes.ts';

/**
 * One thing that `doctor` has to say.
 *
 * - `wrong`: something does not work, or will not.
 * - `note`: good to know; nothing has to be done.
 */
export interface Finding {
  readonly gravity: 'wrong' | 'note';
  readonly about: Topic;
  /** The file or folder that it is about; null: the machine. */
  readonly path: string | null;
  /** Name of the instance; null where it is about none of them alone. */
  readonly instance: string | null;
  readonly what: string;
  /** What to do about it. */
  readonly advice: string;
}

/** Part of the contract of `doctor --json`: add, never rename. */
type Topic =
  | 'node-version'
  | 'git'
  | 'client'
  | 'agents'
  | 'project-file'
  | 'commands'
  | 'variables'
  | 'sandbox'
  | 'disk-space'
  | 'read-only'
  | 'permissions'
  | 'owner'
  | 'missing'
  | 'unreadable'
  | 'roster'
  | 'identity'
  | 'majority'
  | 'foreign'
  | 'newer'
  | 'damaged'
  | 'quarantined'
  | 'removed'
  | 'stale-lock'
  | 'leftover'
  | 'port'
  | 'exit'
  | 'etcd-access'
  | 'etcd-space'
  | 'etcd-compaction';

/** What a check found at one instance, or at none. */
export type Remark = Omit<Finding, 'gravity' | 'instance'>;

export function wrong(remark: Remark, instance: string | null = null): Finding {
  return { gravity: 'wrong', instance, ...remark };
}

export function note(remark: Remark, instance: string | null = null): Finding {
  return { gravity: 'note', instance, ...remark };
}

/** What the file system or one of our own readers refused, as something to be found. Bugs go on. */
export function refusal(error: unknown, { about, advice, path }: Omit<Remark, 'what'>): Remark {
  if (isNewerFormat(error))
    return {
      about: 'newer',
      path,
      what: error.message,
      advice: 'do not modify it; upgrade raft-manager to open it',
    };
  if (error instanceof SwarmError) {
    const { path: exact } = error.details;
    return { about, path: typeof exact === 'string' ? exact : path, what: error.message, advice };
  }
  if (error instanceof Error && 'syscall' in error) {
    const rights = 'grant this user read access (chown, chmod), or run as the owner';
    return { about: 'unreadable', path, what: error.message, advice: rights };
  }
  throw error;
}

/** Looks at one instance of this machine, whether it runs or not. */
export async function checkInstance(place: InstancePlace): Promise<readonly Finding[]> {
  const { folder, member } = place;
  const name = member.id as NodeId;
  const isUp = holderOf(folder.wal(name)) !== undefined;
  return [
    // The next start of a swarm that `run` created brings its own agents.
    ...(existsSync(folder.implicit) ? [] : checkAgentFile(member)),
    ...checkStanding(place),
    ...checkQuarantine(folder, name),
    ...checkLock(folder, name),
    ...(await checkLog(place)),
    ...(isUp ? [] : [...checkLastEnd(folder, name), ...(await checkPort(place))]),
  ];
}

/** Reports a missing agent file. Without it the instance does not start, although the others do. */
export function checkAgentFile({ agentFile, id }: RosterNode): readonly Finding[] {
  if (existsSync(agentFile)) return [];
  const what = `the instance cannot start: agent file ${agentFile} does not exist`;
  const advice =
    'restore the file, or correct "agentFile" for this instance in swarm.json; then run "raft-manager down" and "raft-manager up"';
  return [wrong({ about: 'missing', path: agentFile, what, advice }, id)];
}

/** Whom it would come up as. */
function checkStanding({ folder, member, roster }: InstancePlace): readonly Finding[] {
  const name = member.id as NodeId;
  const path = folder.identity(name);
  if (isRemoved(folder, name)) {
    const what = 'the instance was removed from the swarm and will not be started';
    const advice = 'run "raft-manager members add" to add it back as a learner';
    return [note({ about: 'removed', path: folder.removed(name), what, advice }, name)];
  }
  try {
    const standing = standingOf(folder, name, { isFounder: roster.seeds === undefined });
    if (standing.kind !== 'forgotten' || roster.engine !== undefined) return [];
    const what = `the data of the instance is missing; its previous id was ${standing.former}`;
    const advice = 'no action needed: if a majority is running, it rejoins under a new id and resyncs';
    return [note({ about: 'missing', path: folder.wal(name), what, advice }, name)];
  } catch (error) {
    const advice = `if a majority of the other voters is healthy, move ${folder.nodeFolder(name)} aside and restart the instance`;
    return [wrong(refusal(error, { about: 'identity', path, advice }), name)];
  }
}

function checkQuarantine(folder: SwarmFolder, name: NodeId): readonly Finding[] {
  const quarantine = quarantineOf(folder, name);
  if (quarantine === undefined) return [];
  const path = folder.quarantined(name);
  const what = `quarantined since ${quarantine.at}: ${quarantine.why}`;
  const advice = `move ${folder.nodeFolder(name)} aside (keep it for diagnosis); the instance rejoins under a new id and resyncs from the others. To start it with its current data instead, delete the "quarantined" file`;
  return [wrong({ about: 'quarantined', path, what, advice }, name)];
}

function checkLock(folder: SwarmFolder, name: NodeId): readonly Finding[] {
  const path = folder.wal(name);
  const pid = abandonedBy(path);
  if (pid === undefined) return [];
  const what = `process ${pid} was killed while holding the lock`;
  return [
    note({ about: 'stale-lock', path, what, advice: 'no action needed: the next start takes over the lock' }, name),
  ];
}

const DATA_ADVICE: Readonly<Record<string, string>> = {
  DATA_DAMAGED:
    'if a majority of the other voters is healthy, move the data directory of the instance aside and restart it; it rejoins under a new id and resyncs',
  DATA_FOREIGN:
    'restore the correct data directory, or move this one aside; two instances must never share a data directory',
};

/** Every byte of log and snapshots. */
async function checkLog({ folder, roster, member }: InstancePlace): Promise<readonly Finding[]> {
  const name = member.id as NodeId;
  const path = folder.wal(name);
  if (!existsSync(path) || roster.engine !== undefined) return [];
  try {
    const owner = { clusterId: roster.clusterId as ClusterId, nodeId: memberIdOf(folder, name) };
    await checkTwice(folder, name, () => checkData(path, owner));
    return [];
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? String(error.code) : '';
    const about = code === 'DATA_FOREIGN' ? 'foreign' : 'damaged';
    return [wrong(refusal(error, { about, path, advice: DATA_ADVICE[code] ?? '' }), name)];
  }
}

/** A node at work removes and replaces files while they are read: what is really wrong is so a second time. */
async function checkTwice(folder: SwarmFolder, name: NodeId, check: () => Promise<unknown>): Promise<void> {
  const isBusy = holderOf(folder.wal(name)) !== undefined;
  try {
    await check();
  } catch (error) {
    if (!isBusy) throw error;
    await check();
  }
}

/** What the end of a log holds; longer lines than this are not of an end. */
const TAIL_BYTES = 64 * 1024;

const lineSchema = z.object({ msg: z.string(), exitCode: z.int().exactOptional() });

/** Advice for each exit code; docs/reference/errors.md has the details. */
const ADVICE: Readonly<Record<number, string>> = {
  [INSTANCE_EXIT.damaged]: 'if a majority of the other voters is healthy, move its data directory aside and restart it',
  [INSTANCE_EXIT.bug]: 'keep its data directory, and report the bug with its log attached',
  [INSTANCE_EXIT.diskFull]:
    'free up disk space; the instance is restarted every five seconds while the swarm is running',
  [INSTANCE_EXIT.diskFailed]: 'repair or replace the disk, then run "raft-manager down" and "raft-manager up"',
  [INSTANCE_EXIT.inUse]: 'stop the process named in the message; the instance is restarted every five seconds',
  [INSTANCE_EXIT.revoked]:
    'no action needed if the revocation was intended; otherwise move its data directory aside and rejoin under a new id',
  [INSTANCE_EXIT.misconfigured]: 'fix the configuration error in the message',
};

/** Nothing is wrong; or what is wrong is seen in its folder. */
const TOLD_ELSEWHERE: ReadonlySet<number> = new Set([INSTANCE_EXIT.stopped, INSTANCE_EXIT.quarantined]);

/** How an instance that is down has ended, where it ended by itself. */
function checkLastEnd(folder: SwarmFolder, name: NodeId): readonly Finding[] {
  const path = folder.nodeLog(name);
  const last = lastLine(path);
  if (last?.exitCode === undefined || TOLD_ELSEWHERE.has(last.exitCode)) return [];
  const { exitCode, msg } = last;
  const what = `the instance exited with code ${exitCode}: ${msg}`;
  return [wrong({ about: 'exit', path, what, advice: ADVICE[exitCode] ?? 'check the last lines of its log' }, name)];
}

/** What the instance itself has logged last; other output of its process is no matter here. */
function lastLine(path: string): z.output<typeof lineSchema> | undefined {
  const lines = readTail(path, TAIL_BYTES).split('\n').reverse();
  // The first line may be cut at the front, and the last one by a full disk.
  const line = lines.find((text) => soundJson(text, lineSchema) !== undefined);
  return line === undefined ? undefined : soundJson(line, lineSchema);
}

const PORT_ADVICE: Readonly<Record<string, string>> = {
  EADDRINUSE: 'stop the process that is using the port, or change "port" in the roster',
  EACCES: 'ports below 1024 require elevated privileges; change "port" in the roster',
};

/** Whether an instance that is down could have its port now. Asked by taking it for a moment. */
async function checkPort({ roster, member, folder }: InstancePlace): Promise<readonly Finding[]> {
  const { id, port } = member;
  const { host = '127.0.0.1' } = roster;
  const error = await tryToListen(host, port);
  if (error === undefined) return [];
  const advice = (await hasLostAddress(roster))
    ? `the address is no longer assigned to this machine; ${await moveAdvice(roster)}`
    : (Object.entries(PORT_ADVICE).find(([code]) => isCode(error, code))?.[1] ?? 'correct "host" and "port"');
  const what = `${id} cannot listen on ${host}:${port}: ${error.message}`;
  return [wrong({ about: 'port', path: folder.roster, what, advice }, id)];
}

export interface InstancePlace {
  readonly folder: SwarmFolder;
  readonly roster: Roster;
  readonly member: RosterNode;
}
