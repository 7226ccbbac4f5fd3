/** What a caller passes to the host of a run. */

import type { Clock } from '#base/time/clock.ts';
import type { UsageLimits } from '#domain/task/usage.ts';
import type { Notifier } from '#integrations/notifications/notify.ts';
import type { BaseTrial } from '../planning/base-trial.ts';
import type { RunListener } from '../record/events.ts';
import type { TimeLimit } from '../record/time-limit.ts';
import type { HostPort } from './port.ts';
import type { UserDecisions } from './start.ts';

export interface RunOptions {
  /** Limits for all tasks together; an absent limit keeps its stored value. */
  readonly budget: UsageLimits;
  /** Keep the directory of the run after its last task. Also applies when the run is resumed. */
  readonly keep: boolean;
  /** The absolute path of the HTML report, which the caller writes. Default: the path before the run was resumed. */
  readonly reportFile?: string;
  /** Whether a user can log in to an agent's account while the run waits. */
  readonly isAttended: boolean;
  /** Where to send notifications: `desktop` or a URL. Default: where they were sent before the run was resumed, or that of the file. */
  readonly notify?: string;
  /** The decisions that a resumed run applies instead of retrying all failed and parked tasks. */
  readonly review?: UserDecisions;
}

/** The program that hosts a run. */
export interface RunHost {
  /** Interrupts the run: running tasks get a grace period, and the run can be resumed. */
  readonly signal: AbortSignal;
  /** Kills the workers without a grace period. The run can still be resumed. */
  readonly haltSignal: AbortSignal;
  readonly onEvent: RunListener;
  /** The trial of the base, if this process has started it. The run takes it over. */
  readonly trial?: BaseTrial | undefined;
}

/** Everything that the loop of a host uses. The simulator passes its own port and clock. */
export interface HostLoopOptions
  extends Pick<RunOptions, 'budget' | 'isAttended' | 'review'>,
    Pick<RunHost, 'onEvent' | 'signal'> {
  readonly port: HostPort;
  readonly clock: Clock;
  readonly timeLimit?: TimeLimit | undefined;
  /** Returns a random number in [0, 1). Default: `Math.random`. */
  readonly random?: (() => number) | undefined;
  /** The name of this machine in the log. */
  readonly machine: string;
  readonly notifier?: Pick<Notifier, 'onAccount' | 'onBaseFailure' | 'onTasks'> | undefined;
  warn(text: string): void;
}
