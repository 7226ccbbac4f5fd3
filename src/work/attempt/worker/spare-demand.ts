/** How many spare checkouts the unstarted tasks of a result can use. */
import type { TaskMachine } from '#domain/machine/machine.ts';
import { worksFor } from '#domain/run/sharing.ts';
import { isMerging, leaseOf, type TaskRecord, WORKTREE_WORK, workPhaseOf } from '#domain/task/task.ts';

interface SpareDemand {
  /** The most spares that can be used, which is at most the number of agents. */
  readonly usable: number;
  /** The spares for the tasks that start next, less the checkouts that tasks in the merge queue are about to leave. */
  readonly needed: number;
  /** Whether a task is still queued. One that is starting does not wait for a checkout that is being recycled. */
  readonly hasUnstarted: boolean;
  /** Whether no task has a lease, so that the queued ones may wait for long. */
  readonly isIdle: boolean;
}

/** The demand of the tasks that merge into the same result as `task`. */
export function spareDemand(machine: TaskMachine, { runId, spec }: TaskRecord): SpareDemand {
  const run = runId === undefined ? undefined : machine.runs.get(runId);
  const agents = [...machine.instances.values()]
    .filter((instance) => worksFor(instance, run) && instance.capabilities.includes(WORKTREE_WORK))
    .reduce((sum, { capacity }) => sum + capacity, 0);
  const tasks = [...machine.tasks.values()].filter(
    (task) => task.spec.worktree?.run === spec.worktree?.run && task.spec.role === undefined,
  );
  const leased = tasks.filter((task) => leaseOf(task) !== undefined);
  const unstarted = tasks.filter(({ attempts, phase }) => phase.state === 'queued' && attempts === 0);
  const starting = leased.filter((task) => task.attempts === 1 && workPhaseOf(task) === 'setup');
  const merging = leased.filter((task) => isMerging({ phase: workPhaseOf(task) }));
  const hasBegun = (id: string): boolean => ['running', 'completed'].includes(machine.tasks.get(id)?.phase.state ?? '');
  const next = unstarted.filter((task) => task.spec.dependsOn.every(hasBegun));
  // With a remote, no spares are needed in advance, because another machine may get any of the tasks.
  const isLocal = spec.worktree?.remote === undefined;
  return {
    usable: Math.min(agents, unstarted.length + starting.length),
    needed: isLocal ? Math.max(Math.min(agents, next.length) - merging.length, 0) : 0,
    hasUnstarted: unstarted.length > 0,
    isIdle: leased.length === 0,
  };
}
