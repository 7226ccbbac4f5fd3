/** The host of the run, with the real `OutageWatch`, and a user who resumes the run when it has stopped. */

import type { Clock } from '#base/time/clock.ts';
import { type Millis, nodeId } from '#base/values/ids.ts';
import type { TaskEvent } from '#consensus/tasks/machine/change.ts';
import type { TaskJson, TaskRecord } from '#consensus/tasks/task/task.ts';
import { bareId } from '#consensus/tasks/task/task-id.ts';
import { toJson } from '#consensus/tasks/task/task-json.ts';
import { OutageWatch } from '#runs/host/outage-watch.ts';
import { createNodeClock } from '../../../support/simulation/virtual-time.ts';
import { Violation } from '../violation.ts';
import { GOAL } from './goal.ts';
import { OUTAGE_LIMIT_MS, QUEUE } from './plan.ts';
import type { SharedLog } from './shared-log.ts';
import type { World } from './world.ts';

const MAX_STOP_MS: Millis = 60_000;

/** As the client of a run receives it. */
function scopedJson(record: TaskRecord): TaskJson {
  return { ...toJson(record), id: bareId(record.id) };
}

export class RunHost {
  readonly #world: World;
  readonly #log: SharedLog;
  readonly #clock: Clock;
  readonly #restartWorkers: () => void;
  #watch: OutageWatch | undefined;

  constructor(world: World, log: SharedLog, restartWorkers: () => void) {
    this.#world = world;
    this.#log = log;
    this.#clock = createNodeClock(world.time, nodeId('host'), { offsetMs: 0, rate: 1 });
    this.#restartWorkers = restartWorkers;
  }

  /** Starts or resumes the run, unless it was cancelled. */
  start(): void {
    const { machine } = this.#log;
    const { plan, repository } = this.#world;
    const goal = plan.unmetCriteria !== undefined && { base: repository.base, goal: GOAL };
    if (!this.#log.execute({ kind: 'start-run', key: QUEUE, name: QUEUE, plan: { settings: '{}', ...goal } }).ok)
      return;
    if (plan.outages.length === 0) return;
    this.#watch = new OutageWatch({
      clock: this.#clock,
      limitMs: OUTAGE_LIMIT_MS,
      readQueued: async () =>
        machine.describeRuns().flatMap(({ queue }) => (queue ? [...queue.waiting, ...queue.returned] : [])),
      onLimit: (reason) => this.#stop(reason),
    });
    this.#watch.onEvent({ type: 'tasks', tasks: [...machine.tasks.values()].map(scopedJson), holds: [] });
  }

  /** Like a client, it learns only of the tasks that the events name. */
  onApplied(events: readonly TaskEvent[]): void {
    if (this.#watch === undefined) return;
    const { appliedIndex: index, tasks } = this.#log.machine;
    const changed = events.flatMap((event) =>
      event.type === 'task' || event.type === 'phase' ? (tasks.get(event.taskId) ?? []) : [],
    );
    this.#watch.onEvent({ type: 'notice', notice: { type: 'applied', index, events, tasks: changed.map(scopedJson) } });
  }

  #stop(reason: string): void {
    const { delays, machine } = this.#log;
    const held = { runId: QUEUE, fence: machine.runs.get(QUEUE)?.fence ?? 0 };
    delays.onLimit(reason);
    if (!this.#log.execute({ kind: 'report-run', ...held, reason }).ok) return;
    this.#log.execute({ kind: 'stop-run', ...held });
    this.#restartWorkers();
    this.#clock.setTimer(this.#clock.now() + this.#world.chance.integer(1, MAX_STOP_MS), () => {
      const run = machine.runs.get(QUEUE);
      if (run?.phase === 'stopped' && run.reason !== reason) {
        throw new Violation('A delay has a reason', `the stopped run shows "${run.reason}"`);
      }
      this.start();
    });
  }
}
