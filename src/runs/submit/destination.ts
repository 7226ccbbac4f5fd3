/** Where a follow-up or a revert would run and land, so that a surface can say so before it starts one. */
import { hasEnded, type RunJson } from '#consensus/tasks/run/run.ts';
import type { RunContext } from '../context.ts';
import type { PlannedRun } from '../host/plan.ts';
import { type RunSettings, settingsOf } from '../host/settings.ts';

export interface Destination {
  /** The run that receives the task, or whose result a new run continues. Null: the default run. */
  readonly runId: string | null;
  /** `added`: to that run. `resumed`: the run has stopped, and is resumed for it. `new`: the run has ended. */
  readonly placement: 'added' | 'resumed' | 'new';
  /** The branch on which the result lands when the run finishes; null if it stays on the result branch. */
  readonly into: string | null;
  /** The base branch of the pull request that is opened instead; null if there is none. */
  readonly pullRequestBase: string | null;
}

/** For a task that is delivered like the other work of `run`; undefined is the default run. */
export function destinationIn({ project }: Pick<RunContext, 'project'>, run: RunJson | undefined): Destination {
  if (run === undefined) return { runId: null, placement: 'added', into: null, pullRequestBase: null };
  const { id: runId, into, state } = run;
  const placement = hasEnded(state) ? 'new' : state === 'running' ? 'added' : 'resumed';
  return { runId, placement, into, pullRequestBase: pullRequestBaseIn(settingsOf(project, run)) };
}

/** For the task of `planned`, which continues the result of `run`. */
export function destinationAfter(run: RunJson, { into, settings }: PlannedRun): Destination {
  return { runId: run.id, placement: 'new', into: into ?? null, pullRequestBase: pullRequestBaseIn(settings) };
}

function pullRequestBaseIn({ worktrees }: RunSettings): string | null {
  return worktrees?.pullRequest?.base ?? null;
}
