/** The steps of an attempt that an outage can delay. They are models, and the code that repeats them is real. */

import type { Millis } from '#base/values/ids.ts';
import type { TaskFence } from '#domain/commands/command.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { showDelay } from '#work/attempt/show-delay.ts';
import { outlastingOutages } from '#work/executors/calls/model-outage.ts';
import type { Execution, ExecutionResult } from '#work/executors/port.ts';
import { unmeasured } from '#work/merge-queue/measure.ts';
import { Merger } from '#work/merge-queue/merger.ts';
import type { QueueLog } from '#work/merge-queue/port.ts';
import type { Waiter } from '../outages.ts';
import { Violation } from '../violation.ts';
import type { DelayChecks } from './delay-checks.ts';
import { QUEUE } from './plan.ts';
import type { Host, World } from './world.ts';

interface StepOptions {
  readonly world: World;
  readonly host: Host;
  readonly delays?: DelayChecks;
  readonly claim: TaskFence;
  readonly log: QueueLog;
  readonly signal: AbortSignal;
}

export const MAX_AGENT_MS: Millis = 3_000;

export class OutageSteps {
  readonly merger: Merger;
  readonly #options: StepOptions;
  readonly #waiter: Waiter = { role: 'attempt', jobs: 1 };
  readonly #random = (): number => this.#options.world.chance.fraction();

  constructor(options: StepOptions) {
    const { claim, host, log, signal, world } = options;
    this.#options = options;
    this.merger = new Merger({
      claim,
      log,
      signal,
      clock: host.clock,
      random: this.#random,
      measure: unmeasured,
      spec: { run: QUEUE, base: world.repository.base },
    });
  }

  async run(step: 'git' | 'setup'): Promise<void> {
    const { claim, delays, signal, world } = this.#options;
    await this.merger.patiently(async () => world.outages.tryStep(step, this.#waiter));
    if (!signal.aborted) delays?.onStepDone(claim);
  }

  /** Resolves when the agent has finished a round, or after the signal. */
  async callAgent(feedback: string | undefined): Promise<void> {
    const { claim, delays, host, log, signal, world } = this.#options;
    const lease = { claim };
    const executor = outlastingOutages(
      { execute: (execution) => this.#respond(execution, feedback) },
      {
        clock: host.clock,
        random: this.#random,
        show: (reason) => showDelay(lease, log, { phase: 'working', reason }),
      },
    );
    // The model of the agent reads nothing else.
    const result = await executor.execute({ signal, followUp: feedback, budget: { spent: NO_USAGE } } as Execution);
    if (signal.aborted) return;
    if (result.outcome !== 'completed')
      world.fail(new Violation('An outage is not blamed', `${claim.taskId}: ${result.reason}`));
    delays?.onStepDone(claim);
  }

  async #respond({ followUp, isRepeated, signal }: Execution, feedback: string | undefined): Promise<ExecutionResult> {
    const { host, world } = this.#options;
    if (followUp !== feedback) world.fail(new Violation('An outage reaches no agent', `it is told "${followUp}"`));
    if (isRepeated && feedback !== undefined) world.note(host.id, 'feedback repeated');
    const refused = world.outages.tryModel(this.#waiter);
    if (refused !== undefined) return refused;
    await host.step(MAX_AGENT_MS, signal);
    const interrupted = world.outages.tryModel(this.#waiter);
    return interrupted ?? { outcome: 'completed', exitCode: 0, reason: undefined, output: '', durationMs: 0 };
  }
}
