import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { TaskJson } from '#domain/task/task.ts';
import type { SupervisorEvent } from '#swarm/hosting/supervisor.ts';
import type { Notice, Overview } from '#swarm/port.ts';

/** Progress of a run, for the surface that started it. Texts may contain user input; the receiver escapes them. */
export type RunEvent =
  /** A problem that does not stop the run. */
  | { readonly type: 'warning'; readonly text: string }
  /** The host itself is waiting out an outage, for `reason`. An undefined reason means that the wait is over. */
  | { readonly type: 'outage'; readonly reason: string | undefined }
  /** The instances are running. */
  | { readonly type: 'launched' }
  /** The run and its tasks are in the log of the swarm in `folder`. */
  | { readonly type: 'started'; readonly runId: string; readonly folder: SwarmFolder }
  | { readonly type: 'notice'; readonly notice: Notice }
  /** The current state of all tasks and paused accounts: after the submission, and after each reconnection. */
  | { readonly type: 'tasks'; readonly tasks: readonly TaskJson[]; readonly holds: Overview['holds'] }
  | { readonly type: 'supervisor'; readonly event: SupervisorEvent }
  /** The run was interrupted: no task starts, and running tasks get a grace period. */
  | { readonly type: 'draining' }
  /** The instances are about to be stopped. */
  | { readonly type: 'stopping' }
  | { readonly type: 'stopped' }
  /** The instances were killed, because `haltSignal` was aborted. */
  | { readonly type: 'halted' }
  /** Progress of landing, or with `isCheck` the output of its `setup` and `verify`. */
  | { readonly type: 'verify-output'; readonly text: string; readonly isCheck?: true }
  /** The end of the output of `setup` and `verify`, repeated after a failure. */
  | { readonly type: 'verify-failed'; readonly output: string };

export type RunListener = (event: RunEvent) => void;
