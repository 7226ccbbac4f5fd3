/** The user of a run with the real host. The user resumes the run whenever it can progress, and reviews it if it has a goal. */

import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { settingsOf } from '#domain/goal/proposal.ts';
import { latestCheck } from '#domain/goal/round.ts';
import { formatAnswerSource } from '#domain/item/item.ts';
import { hasEnded } from '#domain/run/run.ts';
import { waitsForPerson } from '#domain/task/decision.ts';
import { toJson } from '#domain/task/task-json.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import type { RunEvent } from '#runs/record/events.ts';
import type { Clone } from '../hosts/clone.ts';
import { HostProcess, type HostSite } from '../hosts/host-process.ts';
import { clientOptionsOf } from '../hosts/log-link.ts';
import { continuedRun, runSettings, TARGET } from '../hosts/planned-run.ts';
import { Violation } from '../violation.ts';
import { ANSWER, goalOf } from './goal.ts';
import type { GoalChecks } from './goal-checks.ts';
import { LEASE_MS, OUTAGE_LIMIT_MS, QUEUE } from './plan.ts';
import type { SharedLog } from './shared-log.ts';
import type { World } from './world.ts';

interface RunUserOptions {
  readonly world: World;
  readonly log: SharedLog;
  readonly clone: Clone;
  /** Present if the run has a goal. */
  readonly goal: GoalChecks | undefined;
  /** Lets the workers hand their tasks back. The simulation starts them again. */
  stopWorkers(): Promise<void>;
}

const MAX_STOP_MS: Millis = 60_000;
const STOPPING = 'stopping the run: ';

export class RunUser {
  readonly #options: RunUserOptions;
  readonly #site: HostSite;
  #host: HostProcess | undefined;
  /** The reason for which the latest host has stopped the run by itself, and the time at which the user resumes it. */
  #stop: { readonly reason: string; readonly until: Millis } | undefined;

  constructor(options: RunUserOptions) {
    const { clone, goal, log, stopWorkers, world } = options;
    const { plan, repository } = world;
    const onLanding = ({ to }: { readonly to: string }): void => goal?.onLanding(to);
    this.#options = options;
    this.#site = {
      name: 'local',
      order: undefined,
      git: { clone, repository, isLinear: plan.remote === undefined, isOffline: () => false, onLanding },
      clientOptions: ({ clock, id }) => clientOptionsOf(world, log, { clock, id }),
      startWorkers: () => ({ drain: stopWorkers, stop: async () => undefined }),
      onEvent: (event) => this.#onEvent(event),
    };
  }

  /** Whether the run has a host, or will get one without a further decision. */
  get isBusy(): boolean {
    const [run] = this.#options.log.machine.describeRuns(QUEUE);
    if (run === undefined || this.#host?.isAlive) return true;
    return !hasEnded(run.state) && (run.state !== 'needs-review' || this.#options.goal !== undefined);
  }

  start(tasks: readonly TaskSpec[]): void {
    const { goal, world } = this.#options;
    const settings = runSettings({
      roster: { leaseMs: LEASE_MS },
      worktrees: {},
      outageLimitMs: { given: OUTAGE_LIMIT_MS },
    });
    const place = { base: world.repository.base, into: TARGET, ...present({ goal: goal && goalOf(world) }) };
    this.#attend({ key: QUEUE, name: QUEUE, settings, tasks, changed: [], ...place });
  }

  /** Looks at the run once, and schedules the next look until it has ended. */
  #attend(first: PlannedRun): void {
    const { goal, log, world } = this.#options;
    const { chance, note, plan, time } = world;
    const { phase } = log.machine.runs.get(QUEUE) ?? {};
    if (phase !== undefined && hasEnded(phase)) return;
    goal?.checkRounds();
    if (plan.hasItems && chance.happens(0.15)) this.#answerItem();
    // Another host would time an outage from its own start.
    if (goal !== undefined && time.now < plan.faultsUntil && chance.happens(plan.faultRate)) {
      note('host', 'host replaced');
      this.#host?.kill();
    }
    if (!this.#host?.isAlive && time.now >= (this.#stop?.until ?? 0)) this.#launch(first);
    time.schedule({ at: time.now + chance.integer(100, 2_000), owner: undefined, run: () => this.#attend(first) });
  }

  #launch(first: PlannedRun): void {
    const { goal, log, world } = this.#options;
    const [run] = log.machine.describeRuns(QUEUE);
    if (this.#stop !== undefined && run?.state !== 'running' && run?.reason !== this.#stop.reason) {
      throw new Violation('A delay has a reason', `the stopped run shows "${run?.reason}"`);
    }
    if (goal !== undefined && run?.endedAt != null) this.#review(goal);
    else if (run?.state === 'needs-review') return;
    this.#stop = undefined;
    // Without a review, a resume would retry every parked task.
    const review = { by: 'user', decisions: new Map() };
    this.#host = new HostProcess(world, this.#site, run ? continuedRun(run, this.#site.order) : first, { review });
    void this.#host.exited.then((exit) => exit.kind === 'failed' && world.fail(exit.error));
  }

  #onEvent(event: RunEvent): void {
    const { log, world } = this.#options;
    if (event.type !== 'warning' || !event.text.startsWith(STOPPING)) return;
    const reason = event.text.slice(STOPPING.length);
    log.delays.onLimit(reason);
    this.#stop = { reason, until: world.time.now + world.chance.integer(1, MAX_STOP_MS) };
  }

  /** Answers the open item once a tester has begun. The log rejects a second answer, and one to a run that is landing. */
  #answerItem(): void {
    const { log } = this.#options;
    const check = latestCheck([...log.machine.tasks.values()]);
    if (check === undefined) return;
    const task = { ...settingsOf(check.spec), id: `${QUEUE}/${ANSWER}`, source: formatAnswerSource('c4') };
    log.execute({ kind: 'submit', key: ANSWER, tasks: [task] });
  }

  #review(goal: GoalChecks): void {
    const { log, world } = this.#options;
    const waiting = [...log.machine.tasks.values()].map(toJson).filter((task) => waitsForPerson(task, 'run'));
    for (const { id: taskId, role } of waiting) {
      const choice = role === 'tester' ? world.chance.pick(['accept', 'answer', 'drop']) : 'drop';
      world.note('user', `${choice} ${role ?? 'task'}`);
      if (choice === 'drop') log.execute({ kind: 'cancel', taskId });
      else if (choice === 'answer') log.execute({ kind: 'retry', taskId, answer: { by: 'user', text: 'again' } });
      else if (log.execute({ kind: 'approve', taskId, by: 'user' }).ok) goal.onAccepted();
    }
  }
}
