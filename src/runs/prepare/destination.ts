/** Where a follow-up or a revert would run and land, so that a surface can say so before it starts one. */
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import type { RunContext } from '../record/context.ts';
import { type RunSettings, settingsOf } from '../record/settings.ts';
import type { PlannedRun } from './plan.ts';

export interface RunDestination {
  /** The run that receives the task, or whose result a new run continues; null for the default run. */
  readonly runId: string | null;
  /**
   * How the task gets its run. `added`: it joins `runId`. `resumed`: that run has stopped, and is resumed for the task.
   * `new`: that run has ended, so a new one starts.
   */
  readonly placement: 'added' | 'resumed' | 'new';
  /** The branch on which the result lands when the run finishes; null if it stays on the result branch. */
  readonly into: string | null;
  /** The base branch of the pull request that is opened instead; null if there is none. */
  readonly pullRequestBase: string | null;
}

/** The destination of a task that is delivered like the other work of `run`, or of the default run if `run` is undefined. */
export function destinationIn({ project }: Pick<RunContext, 'project'>, run: RunJson | undefined): RunDestination {
  if (run === undefined) return { runId: null, placement: 'added', into: null, pullRequestBase: null };
  const { id: runId, into, state } = run;
  const placement = hasEnded(state) ? 'new' : state === 'running' ? 'added' : 'resumed';
  return { runId, placement, into, pullRequestBase: pullRequestBaseIn(settingsOf(project, run)) };
}

/** The destination of the task of a planned run that continues the result of `run`. */
export function destinationAfter(run: RunJson, { into, settings }: PlannedRun): RunDestination {
  return { runId: run.id, placement: 'new', into: into ?? null, pullRequestBase: pullRequestBaseIn(settings) };
}

function pullRequestBaseIn({ worktrees }: RunSettings): string | null {
  return worktrees?.pullRequest?.base ?? null;
}
