/** The other clients that may continue a task after a failure of this one or of its account. */

import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { shortened } from '#base/values/text.ts';
import type { Instance } from '#domain/machine/state.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import { mayHelp } from '../../executors/results/failures.ts';
import type { AttemptOutcome } from '../outcome.ts';
import type { AttemptOptions } from './attempt-options.ts';
import { foreignModel } from './fitness.ts';

type Worker = Pick<AttemptOptions, 'instanceId' | 'machine'>;

export class OtherClients {
  readonly #worker: Worker;
  readonly #record: TaskRecord;

  constructor(worker: Worker, record: TaskRecord) {
    this.#worker = worker;
    this.#record = record;
  }

  /** Whether another site could review the work. A reviewer's own executor has another account only on another machine. */
  mayReview(): boolean {
    const { instanceId, machine } = this.#worker;
    const isNamed = this.#record.spec.worktree?.review?.executor !== undefined;
    const here = machine.instances.get(instanceId)?.machine;
    return this.#able.some((other) => !isNamed || other.machine !== here);
  }

  /**
   * Returns the outcome to report to the log. A failure with which another client may help is declined, so the log
   * offers the task once to each other site, and applies only the failure of the last.
   */
  offer(outcome: AttemptOutcome): AttemptOutcome {
    if (outcome.kind !== 'failed' || outcome.work !== undefined) return outcome;
    const { isDeclined, ...failure } = outcome;
    if (mayHelp('another-client', failure)) {
      // The task is declined even if no other site has a worker for it, because workers may still be starting.
      const isFutile = this.#takers.length > 0 && this.#able.length === 0;
      return isFutile ? failure : { ...failure, isDeclined: true };
    }
    const { cause } = this;
    if (isDeclined === undefined || cause === undefined) return outcome;
    const reason = `another client stopped with ${cause}, and this one cannot continue: ${failure.reason}`;
    return { ...outcome, reason: shortened(reason, MAX_LINE_CHARS) };
  }

  /** The code of the failure after which another site has left the task to this one; undefined if none has. */
  get cause(): string | undefined {
    const { declinedBy, earlier = [] } = this.#record;
    if (declinedBy === undefined) return undefined;
    return earlier.findLast((one) => one.outcome === 'released' && mayHelp('another-client', one))?.code;
  }

  get #takers(): readonly Instance[] {
    return this.#worker.machine.takersElsewhere(this.#worker.instanceId, this.#record);
  }

  /** The workers at other sites that could take the task, and can be expected to run its models. */
  get #able(): readonly Instance[] {
    return this.#takers.filter(({ executor = '' }) => foreignModel(this.#record.spec, executor) === undefined);
  }
}
