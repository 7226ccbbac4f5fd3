/**
 * What replaces the lost host of a shared run. The *starting machine* is the one on which a user last started or resumed the
 * run. A *stand-in* is a host on another machine, which no user has asked for.
 */

import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { CommandOf } from '../commands/command.ts';
import type { TaskResult } from '../commands/result.ts';
import { accept, type Change, putRun, refuse, unknownRun } from '../machine/change.ts';
import { keepExclusions } from '../machine/stand-aside.ts';
import type { Instance } from '../machine/state.ts';
import { noteIncident } from './incidents.ts';
import type { RunRecord } from './run-record.ts';
import { helps, hostLeaseMs, startingMachineOf } from './sharing.ts';

/** The namespace of the records in which members say whether they could stand in. Each writes one for each start of a run. */
export const READINESS_NAMESPACE = 'stand-in';

/**
 * The delay between the turns of two machines to take over. It only avoids starting needless processes: the log admits
 * one successor in any case.
 */
const TURN_MS: Millis = 3_000;

/** A clone whose instance could start a host. */
export interface Candidate {
  readonly instanceId: string;
  /** The clone has the files of a run that a user started or resumed in it. */
  readonly hasStarted: boolean;
  /** The member machine that follows the pull request of the run, or is about to. */
  readonly follower?: string | undefined;
  /** The last process of the run in this clone has died without being asked to stop, as in a reboot. */
  readonly hasLostProcess?: boolean;
}

/** What a clone is to do for a run, after `delayMs` and only while the run has this `fence`. */
export interface Succession {
  /** `stand-in` and `host`: take the run over. `deliver`: land what a stand-in has finished. `follow`: replace its follower. */
  readonly duty: 'stand-in' | 'host' | 'deliver' | 'follow';
  /** The fence of the run. For the duty `follow`, the version of the follower's record, or 0 if it has written none. */
  readonly fence: number;
  readonly delayMs: Millis;
}

interface Swarm {
  readonly instances: ReadonlyMap<string, Instance>;
}

/** Whether `successionOf` can tell what an instance is to do. An instance that has just started is not registered yet. */
export function isSuccessionKnown({ instances }: Swarm, instanceId: string): boolean {
  return instances.get(instanceId)?.machine !== undefined;
}

/** Undefined if the candidate has nothing to do for the run. The starting machine has the first turn. */
export function successionOf(swarm: Swarm, run: RunRecord, candidate: Candidate): Succession | undefined {
  const { fence, phase, plan } = run;
  const self = swarm.instances.get(candidate.instanceId);
  if (plan.sharing === undefined || self === undefined) return undefined;
  const isStarter = candidate.hasStarted && self.machine === startingMachineOf(plan.sharing);
  const isReturning = isStarter && plan.sharing.standsInFor !== undefined;
  if (phase === 'finished') {
    return isReturning ? { duty: 'deliver', fence, delayMs: 0 } : followingOf(swarm, run, { ...candidate, self });
  }
  if (isStarter && awaitsStarter(run)) return { duty: 'host', fence, delayMs: 0 };
  if (!isUnderway(run) || (run.renewedAt !== undefined && !isReturning)) return undefined;
  return takeoverOf(swarm, run, { isStarter, self });
}

function takeoverOf(
  swarm: Swarm,
  run: RunRecord,
  { isStarter, self }: { readonly isStarter: boolean; readonly self: Instance },
): Succession | undefined {
  const { fence } = run;
  const helpers = machinesOf(swarm, (one) => one.capacity > 0 && helps(one, run));
  // A run that no member works for has stopped with its host, as a local run does.
  if (isStarter) return helpers.length === 0 ? undefined : { duty: 'host', fence, delayMs: 0 };
  const turn = helpers.indexOf(self.machine);
  return turn === -1 ? undefined : { duty: 'stand-in', fence, delayMs: (turn + 1) * TURN_MS };
}

/**
 * A follower has no lease. It counts as lost once its machine has left the swarm for as long as a host may be silent. A machine
 * that returns sooner replaces its own follower.
 */
function followingOf(
  swarm: Swarm,
  { follow, plan }: RunRecord,
  { follower, hasLostProcess, self }: Candidate & { readonly self: Instance },
): Succession | undefined {
  const machines = machinesOf(swarm, ({ runKey }) => runKey === undefined);
  if (follower === undefined || (follow !== undefined && follow.status.state !== 'following')) return undefined;
  const fence = follow?.version ?? 0;
  if (follow !== undefined && hasLostProcess && follower === self.machine) return { duty: 'follow', fence, delayMs: 0 };
  if (machines.includes(follower)) return undefined;
  return { duty: 'follow', fence, delayMs: hostLeaseMs(plan) + machines.indexOf(self.machine) * TURN_MS };
}

/**
 * Whether a stand-in has closed a backlog with tasks left. It lands nothing, so the starting machine takes the run back, and
 * closes it again to land the finished part.
 */
export function awaitsStarter({ changedIndex, closedIndex, paused, phase, plan }: RunRecord): boolean {
  const isClosed = phase === 'stopped' && closedIndex === changedIndex && paused === undefined;
  return isClosed && plan.sharing?.standsInFor !== undefined;
}

/** An interrupt pauses the run first, so a paused run may be one whose host the user has killed with a second Ctrl-C. */
function isUnderway({ paused, phase }: RunRecord): boolean {
  return (phase === 'running' || phase === 'landing') && paused === undefined;
}

function machinesOf({ instances }: Swarm, counts: (one: Instance) => boolean): readonly (string | undefined)[] {
  return [...new Set([...instances.values()].filter(counts).map(({ machine }) => machine))].sort();
}

/**
 * Replaces the host that has `fence`. Unlike `start-run`, it continues a stopped run only if that `awaitsStarter`, and leaves the
 * plan, the budget and the holds on accounts as they are. The starting machine need not wait for the lease of the host.
 */
export function takeRun(change: Change, command: CommandOf<'take-run'>): TaskResult<'take-run'> {
  const { fence, helpers, host, isStandIn, runId } = command;
  const known = change.state.runs.get(runId);
  if (known === undefined) return unknownRun(runId);
  const { reason: _ofFormerHost, ...run } = known;
  const { sharing } = run.plan;
  const isOpen = run.phase === 'running' || run.phase === 'landing' || awaitsStarter(run);
  if (sharing === undefined || run.fence !== fence || !isOpen) {
    return refuse('STALE_FENCE', `cannot take over run ${runId}: it is ${run.phase} under fence ${run.fence}`);
  }
  if (isStandIn && (run.renewedAt !== undefined || !isUnderway(run))) {
    return refuse('STALE_FENCE', `cannot take over run ${runId}: it is paused, or its host has responded`);
  }
  // Only its host can submit them, and a run without tasks would finish at once.
  if (isStandIn && change.state.index.ofRun(runId).ids.size === 0) {
    return refuse('WRONG_STATE', `cannot take over run ${runId}: its tasks were not submitted`);
  }
  const standsInFor = isStandIn && startingMachineOf(sharing);
  const plan = { ...run.plan, sharing: { host, helpers, ...present({ standsInFor }) } };
  const { at: changedAt, index } = change;
  const taken = { plan, phase: 'running', fence: index, renewedAt: index, changedIndex: index, changedAt } as const;
  keepExclusions(change, known, index);
  putRun(change, { ...run, ...taken }, 'running');
  const takeover = { kind: 'takeover', at: changedAt, from: sharing.host, to: host } as const;
  if (host !== sharing.host) noteIncident(change, runId, takeover);
  return accept({ runId, fence: index });
}
