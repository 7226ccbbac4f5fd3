/** Which instances work for a run. A shared run also has the workers of other machines. From log level 7. */

import type { Millis } from '#base/values/ids.ts';

/** What a host says about a run whose branches go through a remote. */
export interface Sharing {
  /** The name of the machine that hosts the run. */
  readonly host: string;
  /** `joined`: the host has its own workers, so only members in other clones help. `all`: it has none. */
  readonly helpers: 'joined' | 'all';
  /** Present if the host has replaced a lost one by itself: the machine on which the user runs it. From log level 8. */
  readonly standsInFor?: string;
}

/** The machine on which a user last started or resumed the run. */
export function startingMachineOf({ host, standsInFor = host }: Sharing): string {
  return standsInFor;
}

/** What the log knows about a shared run. */
export interface SharingJson extends Sharing {
  /** The host has not responded within its lease. Any member may resume the run. */
  readonly isHostLost: boolean;
  /** A task can progress, and a member is there to work on it even without the host. */
  readonly isHelped: boolean;
  /** Present if a stand-in has stopped it with tasks left, and the starting machine is yet to land the finished part. */
  readonly awaitsStarter?: true;
}

/** The part of an instance's registration that decides whose tasks it takes. */
export interface WorkerRole {
  /** The key of the run whose tasks it takes. Absent: it takes the tasks without a run, and helps shared runs. */
  readonly runKey?: string;
  /** It has joined from another clone than the one that founded the swarm. */
  readonly isJoined?: true;
  /**
   * The fences of the shared runs from which it is excluded. A resumed run has a new fence, and tries it again. The worker
   * registers them at log level 7; from level 8, the log keeps them (`machine/stand-aside.ts`).
   */
  readonly declined?: readonly number[];
}

type Shared = { readonly sharing?: Sharing };

/** A `RunRecord` or a `RunJson`. */
type StaffedRun = { readonly key: string; readonly fence: number } & (Shared | { readonly plan: Shared });

const MAX_HOST_LEASE_MS: Millis = 30_000;

/** How long the host of a shared run may be silent before another member may resume the run. */
export function hostLeaseMs({ leaseMs = MAX_HOST_LEASE_MS }: { readonly leaseMs?: number }): Millis {
  return Math.min(leaseMs, MAX_HOST_LEASE_MS);
}

/** Whether the instance takes tasks of `run`. Undefined: the tasks without a run. */
export function worksFor(worker: WorkerRole, run: StaffedRun | undefined): boolean {
  return worker.runKey === run?.key || (run !== undefined && helps(worker, run));
}

/** Whether it works for `run` without belonging to its host. */
export function helps(worker: WorkerRole, run: StaffedRun): boolean {
  const { sharing } = 'plan' in run ? run.plan : run;
  if (worker.runKey !== undefined || sharing === undefined || isExcluded(worker, run)) return false;
  return worker.isJoined === true || sharing.helpers === 'all';
}

/** Whether it has turned out to be unfit for `run`: it gets no task and no merge queue, and does not stand in for the host. */
export function isExcluded({ declined }: WorkerRole, { fence }: Pick<StaffedRun, 'fence'>): boolean {
  return declined?.includes(fence) === true;
}
