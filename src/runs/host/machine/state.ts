/** The state of a run's host, the steps that it asks for, and the events that advance it. */

import type { SwarmError } from '#base/errors/errors.ts';
import type { RunFence } from '#domain/commands/command.ts';
import type { HostAction, HostReport, HostStepValue } from '../steps.ts';

/**
 * - `local`: the run stays on this machine, and stops with its host.
 * - `shared`: other machines work for the run. The host renews a lease, may lose the run, and then tries to get it back.
 * - `stand-in`: the host replaces a lost one on another machine. No user has asked for it, so it never insists.
 */
export type HostRole = 'local' | 'shared' | 'stand-in';

/** How a host comes to its run: a user starts it, a user resumes it, or the host replaces the one that has `fence`. */
export type HostOrigin = { readonly kind: 'new' | 'resumed' } | { readonly kind: 'takeover'; readonly fence: number };

export interface HostState {
  /** The name of this machine in the log. */
  readonly machine: string;
  /** The id of the run, or the id that is proposed for a new one. */
  readonly runName: string;
  readonly role: HostRole;
  readonly origin: HostOrigin;
  readonly phase: HostPhase;
  /** Present once the host has been told to stop. */
  readonly stop?: Stop | undefined;
  /** Whether the host will try to get its run back if it loses it. */
  readonly mayReturn: boolean;
}

/** An order to stop. It has neither field after an interrupt. */
interface Stop {
  /** The obstacle for which the host stops the run by itself. The report and the log show it. */
  readonly reason?: string;
  /** The error with which the host ends because the run is no longer its own. Such a host changes nothing more. */
  readonly dismissal?: SwarmError;
}

/** What the host is doing. Each phase has one step in progress. */
export type HostPhase = Starting | Holding | Stopping | Lost | Returning;

/** The workers start, and the log is asked for the run. */
interface Starting {
  readonly kind: 'starting';
}

/** The phases in which the host has the run under the fence `held`, unless it has been replaced without knowing. */
export type Holding = { readonly held: RunFence } & Activity;

type Activity =
  /** The tasks are being submitted or retried. */
  | { readonly kind: 'queueing' }
  /** The workers do the tasks. */
  | { readonly kind: 'working' }
  /** The run is paused, and running tasks have their grace period. */
  | { readonly kind: 'draining' }
  /** The log decides whether the run is complete. */
  | { readonly kind: 'closing' }
  /** The result goes to its target. */
  | { readonly kind: 'landing'; readonly isComplete: boolean }
  /** The end of the run is being recorded. */
  | { readonly kind: 'finishing' }
  /** A step has failed, and the log is told why the run stops. */
  | { readonly kind: 'failing'; readonly error: unknown }
  /** The run is being stopped after a failure. */
  | { readonly kind: 'abandoning'; readonly error: unknown; readonly isCheckoutGone: boolean };

/** The workers stop. `held` is absent if the log has not given the run to this host. */
export interface Stopping {
  readonly kind: 'stopping';
  readonly held?: RunFence | undefined;
  readonly outcome: HostOutcome;
}

/** The host has lost its run, and waits for the log to say what has become of it. */
export interface Lost {
  readonly kind: 'lost';
  /** The error with which the host ends unless it gets the run back. */
  readonly error: unknown;
  /** The fence that the host had, or was to replace. Undefined if the log has refused a user's resume. */
  readonly fence: number | undefined;
}

/** The machine of the user reads a run that a stand-in has had (`returning`), and lands one that has ended (`delivering`). */
interface Returning {
  readonly kind: 'returning' | 'delivering';
}

export type HostOutcome =
  { readonly kind: 'report'; readonly report: HostReport } | { readonly kind: 'error'; readonly error: unknown };

export type HostStep = HostAction | { readonly kind: 'end'; readonly outcome: HostOutcome };

/** The end of the step in progress: its value, or its error. */
export type HostStepEnd = HostStepValue | { readonly kind: 'failed'; readonly error: unknown };

/** An event that may come at any time in a tenure, while a step is in progress. */
export type Alarm =
  /** The process has received a signal. */
  | { readonly kind: 'interrupted' }
  /** The run cannot continue, because an outage has reached its limit or the checkout is gone. */
  | { readonly kind: 'obstructed'; readonly reason: string }
  /** The log has given the run to another host. */
  | { readonly kind: 'replaced' }
  /** The renewals of two leases have failed. */
  | { readonly kind: 'cut-off' }
  /** The instances of this machine are down for good, so that waiting for the network would not help. */
  | { readonly kind: 'swarm-failed'; readonly error: SwarmError };

export type HostEvent = Alarm | HostStepEnd;

/** What an alarm does to the step in progress, which still ends with a `HostStepEnd`. */
export type AlarmEffect =
  | { readonly kind: 'none' }
  /** Aborts its waits. The user is warned of a `reason`. */
  | { readonly kind: 'abort'; readonly reason?: string }
  /** Makes it fail with `error` if it waits for the log. `dismiss` also aborts its other waits. */
  | { readonly kind: 'fail' | 'dismiss'; readonly error: SwarmError };

export interface HostTransition<Next = HostStep> {
  readonly state: HostState;
  readonly step: Next;
}
