/** Tasks in worktrees for whole instances, on the model of git of the merge queue's simulation. */

import { SwarmError } from '#base/errors/errors.ts';
import type { Clock } from '#base/time/clock.ts';
import { pause } from '#base/time/clock.ts';
import { tolerate } from '#base/time/request-retry.ts';
import type { TaskCommand, TaskSpec } from '#domain/commands/command.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import { TaskMachine } from '#domain/machine/machine.ts';
import type { ClusterClient } from '#swarm/client/client.ts';
import type { AttemptRunner } from '#work/attempt/worker/worker-attempt.ts';
import type { MergeSettings } from '#work/merge-queue/keeper.ts';
import type { Chance } from '../../../support/simulation/chance.ts';
import type { VirtualTime } from '../../../support/simulation/virtual-time.ts';
import type { Count } from '../clients.ts';
import { modelAttempts } from '../merge-queue/attempt.ts';
import { QueueLedger } from '../merge-queue/ledger.ts';
import { type Effect, MAIN_VERIFY, type PlannedTask, planOf, QUEUE } from '../merge-queue/plan.ts';
import { Repository } from '../merge-queue/repository.ts';
import { ModelWorkspace } from '../merge-queue/workspace.ts';
import type { Host, World } from '../merge-queue/world.ts';
import type { Outages } from '../outages.ts';
import { Violation } from '../violation.ts';

interface MergesOptions {
  readonly time: VirtualTime;
  readonly chance: Chance;
  readonly outages: Outages;
  readonly count: Count;
  readonly note: (who: string, what: string) => void;
  readonly onAlarm: (error: unknown) => void;
}

const BATCH = 4;
/** Agents and tests are this much faster here, because the faults last only some seconds. */
const SPEED = 5;

/** The base passes here, so a task alters only the test that is named after it. */
function withOwnTest({ alters, ...effect }: Effect, id: string): Effect {
  return alters === undefined ? effect : { ...effect, alters: { ...alters, test: `old-${id}` } };
}

export class Merges {
  /** Undefined once all tasks are submitted. */
  doing: string | undefined = 'submit tasks in worktrees';
  readonly #world: World;
  readonly #ledger: QueueLedger;
  readonly #tried = new Set<string>();
  /** That of the node that was the first to apply the latest command. */
  #machine = new TaskMachine();

  constructor({ chance, count, note, onAlarm, outages, time }: MergesOptions) {
    const drawn = planOf(chance);
    // The operator retries parked tasks until all have ended.
    const tasks = drawn.tasks.map((task) => ({
      ...task,
      id: `merge-${task.id}`,
      effect: withOwnTest(task.effect, `merge-${task.id}`),
      verify: MAIN_VERIFY,
      isStubborn: false,
      dependsOn: [],
    }));
    this.#world = {
      time,
      chance,
      outages,
      plan: { ...drawn, tasks, failing: [], batch: BATCH, capacities: [Number.POSITIVE_INFINITY] },
      repository: new Repository([]),
      note: (who, event, details) => {
        count(event, 1);
        note(who, `${event} ${details?.() ?? ''}`);
      },
      fail: onAlarm,
    };
    this.#ledger = new QueueLedger(this.#world, () => this.#machine);
  }

  /** What one process needs for tasks in worktrees. */
  partsOf(id: string, { clock, machine }: { readonly clock: Clock; readonly machine: TaskMachine }) {
    const world = this.#world;
    const step: Host['step'] = (maxMs, signal) => pause(clock, world.chance.integer(1, maxMs / SPEED), signal);
    const git: Host['git'] = async (signal) => {
      await step(50, signal);
      if (signal?.aborted) throw new SwarmError('STOPPED', 'git was interrupted');
    };
    const host = { id, clock, git, step };
    const runAttempt: AttemptRunner = modelAttempts({ world, host, machine, ledger: this.#ledger });
    const openWorkspace = () => new ModelWorkspace(world, host, this.#tried);
    return { runAttempt, merging: { openWorkspace, jobs: world.plan.jobs } satisfies MergeSettings };
  }

  /** Submits one task after another. `batch` makes the log reject them until it has the level of merge queues. */
  async submit(client: ClusterClient, clock: Clock): Promise<void> {
    for (const task of this.#world.plan.tasks) {
      const command = { kind: 'submit', key: task.id, tasks: [this.#specOf(task)] } as const;
      do await pause(clock, this.#world.chance.integer(1, 1_500));
      while ((await tolerate(() => client.execute(command))) === undefined);
    }
    this.doing = undefined;
  }

  #specOf({ id }: PlannedTask): TaskSpec {
    const worktree = { run: QUEUE, base: this.#world.repository.base, verify: MAIN_VERIFY, batch: BATCH };
    return { id, title: id, prompt: 'work', requires: [], env: {}, priority: 'normal', dependsOn: [], worktree };
  }

  /** The log has accepted a command for the first time. */
  onAccepted(command: TaskCommand, events: readonly TaskEvent[], machine: TaskMachine): void {
    this.#machine = machine;
    if (command.kind === 'decide-merge' || command.kind === 'reject-merge') this.#world.note('log', command.kind);
    this.#ledger.onAccepted(command, events);
    this.#ledger.checkRefs();
  }

  checkAtEnd(): void {
    const { branch } = this.#world.repository;
    if (branch !== this.#ledger.head) throw new Violation('Completed means merged', `the result branch is ${branch}`);
  }
}
