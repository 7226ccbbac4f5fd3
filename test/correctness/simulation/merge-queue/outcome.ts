/** What must hold when the faults have stopped and no task can progress. */

import { isInQueue } from '#domain/queue/queue-record.ts';
import { bareId } from '#domain/task/task-id.ts';
import { mentionsOutage } from '../outages.ts';
import { Violation } from '../violation.ts';
import { losesTests, QUEUE, type QueuePlan } from './plan.ts';
import type { QueueSwarm } from './swarm.ts';
import type { World } from './world.ts';

export function checkOutcome(world: World, swarm: QueueSwarm): void {
  checkTasks(world, swarm);
  checkQueue(world, swarm);
  checkOutagesAreOver(world, swarm);
  swarm.log.checkReplay();
}

/**
 * Work that passes needs at most the runs of `verify` of a serial queue: one for the base, one for each task, and one for its
 * earlier tests. If whole suites explain the counts, a batch needs only its own two runs, once the suites are known.
 */
export function checkRuns({ isCalm, tasks }: QueuePlan, counts: ReadonlyMap<string, number>): void {
  const effects = tasks.map(({ effect }) => effect);
  if (!isCalm || effects.some(losesTests)) return;
  const count = (event: string): number => counts.get(event) ?? 0;
  const runs = count('verify passed') + count('earlier tests');
  const serial = 1 + tasks.length + effects.filter(({ earlierTests }) => earlierTests).length;
  const isWaived = effects.some(({ waiver }) => waiver);
  const suites = new Set(effects.map(({ suite }) => suite));
  const batched = 2 * suites.size + 2 * count('decide-merge ok');
  const bound = !isWaived && !suites.has('filtered') ? Math.min(serial, batched) : serial;
  if (runs > bound) throw new Violation('A green batch is cheap', `verify ran ${runs} times, and ${bound} suffice`);
}

/** A task stays parked only if it is bad, or if a task that the base needs was cancelled. */
function checkTasks({ note, plan, repository }: World, { log, unfinished }: QueueSwarm): void {
  const plannedAs = (taskId: string) => plan.tasks.find(({ id }) => id === bareId(taskId));
  const isFixCancelled = [...log.machine.tasks.values()].some(
    ({ id, phase }) => phase.state === 'cancelled' && plannedAs(id)?.effect.fixes !== undefined,
  );
  for (const { id, merge, phase, reason, spec } of unfinished) {
    const isRed = repository.failuresOf(spec.worktree?.verify, repository.changesOf(log.ledger.head)).length > 0;
    const waits = spec.dependsOn.some((other) => log.machine.tasks.get(other)?.phase.state !== 'completed');
    const isExcused = phase.state === 'parked' ? plannedAs(id)?.isStubborn || (isRed && isFixCancelled) : waits;
    if (!isExcused || isInQueue(merge)) throw new Violation('Liveness', `${id} stays ${phase.state}: ${reason}`);
    if (merge?.status === 'standby') note('end', 'left on standby');
  }
  if (plan.failing.length > 1 && !isFixCancelled) note('end', 'base fixed by several tasks');
}

function checkOutagesAreOver({ plan }: World, { log: { machine } }: QueueSwarm): void {
  const tasks = [...machine.tasks.values()];
  // A run keeps the outages that have ended, for its report.
  const runs = [...machine.runs.values()].map((run) => ({
    ...run,
    incidents: run.incidents?.filter((one) => one.kind !== 'outage' || one.until === undefined),
  }));
  const marked = [...tasks, ...runs, ...machine.queues.values()].find(mentionsOutage);
  if (marked !== undefined) throw new Violation('A reason ends', `an outage remains in ${JSON.stringify(marked)}`);
  const lost = plan.faultRate === 0 ? tasks.find(({ losses }) => losses > 0) : undefined;
  if (lost !== undefined) throw new Violation('An outage is not blamed', `${lost.id} has lost a lease without a fault`);
}

function checkQueue({ repository }: World, { log, processes }: QueueSwarm): void {
  const { decision, lease, waitsFor } = log.machine.queues.get(QUEUE) ?? {};
  const left = Object.entries({ decision, lease, waitsFor }).find(([, value]) => value !== undefined);
  if (left !== undefined) throw new Violation('Liveness', `the idle queue keeps ${JSON.stringify(left)}`);
  if (!repository.contains(repository.branch, log.ledger.head)) {
    throw new Violation('Completed means merged', `the result branch lacks the head ${log.ledger.head}`);
  }
  const leaking = processes.find(({ workspace }) => workspace.open.size > 0);
  if (leaking !== undefined) throw new Violation('Checkouts are released', `${leaking.id} keeps one`);
}
