import { MAX_INSTANCES } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import type { CommandOf } from '../commands/command.ts';
import { applies } from '../commands/level-rules.ts';
import type { TaskResult } from '../commands/result.ts';
import { forgetFaults, releaseQueuesOf } from '../queue/queue-lease.ts';
import { loseLease, returnLease } from '../task/lease.ts';
import { leaseOf } from '../task/task.ts';
import { accept, type Change, dropInstance, type Held, putInstance, refuse } from './change.ts';
import { releaseHeldBy } from './reservation.ts';
import { sitesOf } from './sites.ts';
import { clearSite } from './stand-aside.ts';
import type { Member } from './state.ts';

/** Gives a member its id. A node that lost its data gets a new one, as it has forgotten its promises. */
export function enrol(change: Change, { name }: CommandOf<'enrol'>): TaskResult<'enrol'> {
  if (change.state.members.size >= MAX_INSTANCES) {
    return refuse('LIMIT_EXCEEDED', `${MAX_INSTANCES} members are enrolled, which is the most there may be`);
  }
  const memberId = `${name}.${change.index}`;
  putMember(change, { id: memberId, name, url: undefined }, 'enrolled');
  return accept({ memberId });
}

/** Founding members were not enrolled, so their first announcement adds them. */
export function announce(change: Change, { memberId, url }: CommandOf<'announce'>): TaskResult<'announce'> {
  const known = change.state.members.get(memberId);
  if (known?.url !== url) {
    putMember(change, { id: memberId, name: known?.name ?? memberId, url }, 'announced');
  }
  return accept({ memberId });
}

export function retire(change: Change, { memberId }: CommandOf<'retire'>): TaskResult<'retire'> {
  const { state, hash, events } = change;
  if (state.members.delete(memberId)) {
    hash.value(memberId);
    events.push({ type: 'member', memberId, change: 'retired' });
  }
  endLeasesOf(change, { holder: memberId, cause: 'lost', why: 'was removed from the swarm' });
  if (state.instances.has(memberId)) dropInstance(change, memberId);
  return accept({ memberId });
}

function putMember({ state, hash, events }: Change, member: Member, change: 'enrolled' | 'announced'): void {
  state.members.set(member.id, member);
  hash.value(member);
  events.push({ type: 'member', memberId: member.id, change });
}

/**
 * Registers an instance. If its process was restarted (another `life`), the tasks of the former process return to the
 * queue at once. Repeating the command has no effect.
 */
export function register(change: Change, command: CommandOf<'register'>): TaskResult<'register'> {
  const { state, index } = change;
  const { instanceId, agent, capabilities, capacity, life, account, runKey, steering } = command;
  const { clone, executor, isJoined, machine } = command;
  const known = state.instances.get(instanceId);
  if (known === undefined && state.instances.size >= MAX_INSTANCES) {
    return refuse('LIMIT_EXCEEDED', `${MAX_INSTANCES} instances are registered, which is the most there may be`);
  }
  const isNewLife = known !== undefined && known.life !== life;
  const returned = isNewLife
    ? endLeasesOf(change, { holder: instanceId, cause: 'lost', why: 'was started again' })
    : [];
  const registeredIndex = known === undefined || isNewLife ? index : known.registeredIndex;
  const instance = { id: instanceId, agent, capabilities, capacity, life, registeredIndex };
  const failed = isNewLife ? undefined : known?.failed;
  const declined = exclusionsOf(change, command);
  const optional = present({ account, runKey, steering, machine, isJoined, declined, executor, clone, failed });
  putInstance(change, { ...instance, ...optional });
  // A user who has repaired a machine restarts its workers.
  if (registeredIndex === index) {
    for (const site of sitesOf({ ...instance, ...optional })) clearSite(change, site);
    if (capacity > 0) forgetFaults(change, machine);
  }
  return accept({ instanceId, returned });
}

/**
 * The fences of the runs from which a registering instance is excluded. From level 8 the log itself excludes a helper
 * from a run, and that exclusion lasts until the helper's process is restarted.
 */
function exclusionsOf({ state }: Change, { declined, instanceId, life }: CommandOf<'register'>) {
  const known = state.instances.get(instanceId);
  if (!applies('lastingExclusions', state) || known?.life !== life || known.declined === undefined) return declined;
  return [...new Set([...known.declined, ...(declined ?? [])])];
}

export function unregister(change: Change, command: CommandOf<'unregister'>): TaskResult<'unregister'> {
  const { instanceId, life, cause } = command;
  const known = change.state.instances.get(instanceId);
  if (known === undefined) return refuse('UNKNOWN_INSTANCE', `there is no instance ${instanceId}`);
  if (known.life !== life) {
    return refuse('UNKNOWN_INSTANCE', `${instanceId} was started again since: that life of it is over`);
  }
  const why = cause === 'lost' ? 'was lost' : 'stopped';
  const returned = endLeasesOf(change, { holder: instanceId, cause, why });
  dropInstance(change, instanceId);
  return accept({ instanceId, returned });
}

/** Ends all leases of a holder, in order of submission, so that all replicas do the same. */
function endLeasesOf(
  change: Change,
  { holder, cause, why }: { readonly holder: string; readonly cause: 'stopped' | 'lost'; readonly why: string },
): readonly string[] {
  const { state } = change;
  const helds: Held[] = [];
  for (const id of state.index.heldBy(holder)) {
    const record = state.tasks.get(id);
    const lease = record === undefined ? undefined : leaseOf(record);
    if (record !== undefined && lease !== undefined) helds.push({ ok: true, record, lease });
  }
  helds.sort((a, b) => a.record.order - b.record.order);
  const giveUp = cause === 'lost' ? loseLease : returnLease;
  for (const held of helds) giveUp(change, held, `${holder} ${why}`);
  releaseHeldBy(change, holder);
  releaseQueuesOf(change, holder);
  return helds.map((held) => held.record.id);
}
