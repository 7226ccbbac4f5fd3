/** The steps that the state machine of a host asks for. `tenure.ts` and `return.ts` implement them. */

import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { RunFence } from '#domain/commands/command.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import type { LandingEnd, LandingReport } from './port.ts';
import type { RunReport } from './report.ts';

/** The report of a host, without the duration, which the loop measures. */
export type HostReport = Omit<RunReport, 'durationMs'>;

/** The run as the log has it just after its host has closed or stopped it. */
interface ClosedRun {
  /** Whether no task is left, so that the run is in its landing phase. */
  readonly isComplete: boolean;
  readonly run: Pick<RunJson, 'fence' | 'sharing' | 'state'>;
  readonly tasks: readonly TaskJson[];
  /** Whether the run had stopped before this host closed it. */
  readonly isStoppedByOther: boolean;
}

/** The run as a host finds it on its return. */
export interface FoundRun {
  readonly run: Pick<RunJson, 'endedAt' | 'fence' | 'id' | 'paused' | 'sharing'>;
  /** The directory of the swarm. */
  readonly folder: SwarmFolder;
}

/** The coordinator when the run closed, and how often it had changed. */
type Leadership = Pick<RunReport, 'coordinator' | 'elections' | 'term'>;

/** What the host does in one tenure: the time from its start in the log to the stop of its workers. */
export interface TenureSteps {
  /**
   * Starts the workers, starts, resumes or takes over the run, and keeps renewing its lease if it is shared. The log may be
   * too old to share it. `takesBack` is the run that this host has found on its return.
   */
  start(step: {
    readonly takesBack?: FoundRun | undefined;
  }): Promise<{ readonly held: RunFence; readonly isShared: boolean }>;
  /** Submits or retries the tasks. */
  queue(): Promise<void>;
  /** Waits until no task can progress, or the host is told to stop. Meanwhile it adds the tasks that landing needs. */
  watch(): Promise<void>;
  /** Pauses the run, and gives running tasks their grace period. */
  drain(): Promise<void>;
  /** Closes the run, or stops it if a task can still progress. */
  close(): Promise<ClosedRun>;
  /** Lands the result. `isHalted`: a user has stopped or cancelled the run through the log. */
  land(
    step: Pick<ClosedRun, 'isComplete' | 'tasks'> & { readonly isHalted: boolean },
  ): Promise<LandingEnd & Leadership>;
  /** Ends the landing phase with `command`, if there is one, and builds the report. */
  finish(step: {
    readonly command: 'finish-run' | 'stop-run' | undefined;
    readonly delivery: LandingReport & Leadership;
  }): Promise<HostReport>;
  /** Looks for the checkout, and records the reason for the stop. */
  explain(): Promise<{ readonly isCheckoutGone: boolean }>;
  /** Stops the run, if its swarm still responds. */
  abandon(): Promise<void>;
  /** Stops the lease, the client and the workers. */
  shutDown(): Promise<void>;
}

/** What the machine of the user does about a run that another host has had. */
export interface ReturnSteps {
  /** Reads the run. */
  find(): Promise<FoundRun>;
  /** Reads the run once the log responds, or fails at the outage limit. */
  awaitLog(): Promise<FoundRun>;
  /** Lands the result of a run that has ended, if that is due, and builds the report. */
  deliver(): Promise<HostReport>;
}

export type HostSteps = TenureSteps & ReturnSteps;

type Arguments<Kind extends keyof HostSteps> = Parameters<HostSteps[Kind]> extends [infer Given] ? Given : unknown;

/** A call of one of the `HostSteps`, as data. */
export type HostAction = { [Kind in keyof HostSteps]: { readonly kind: Kind } & Arguments<Kind> }[keyof HostSteps];

/** A step that has succeeded, with its value. */
export type HostStepValue = {
  [Kind in keyof HostSteps]: { readonly kind: Kind; readonly value: Awaited<ReturnType<HostSteps[Kind]>> };
}[keyof HostSteps];
