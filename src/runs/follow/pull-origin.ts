/** Where the repairs of a pull request get their workers, checks and restrictions. */

import { SwarmError } from '#base/errors/errors.ts';
import { whenAborted } from '#base/time/abortable-wait.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { tryPlan } from '../host/plan-trial.ts';
import type { RunHost } from '../host/run-options.ts';
import { settleRun } from '../planning/open-trial.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import type { NamedRun } from '../project/run.ts';
import type { RunContext } from '../record/context.ts';
import { type RunSettings, settingsOf } from '../record/settings.ts';

/** Stands for a run that this clone lacks. Tonight's run lends its settings. */
export interface MissingRun {
  readonly context: RunContext;
  readonly record?: undefined;
  /** The description of the pull request, which is all that is known of the work. */
  readonly description: string;
  /** Returns tonight's run with its final `setup` and `verify`. */
  planStandIn(): Promise<PlannedRun>;
}

/** The run that has opened a pull request. */
export type PullOrigin = NamedRun | MissingRun;

/** The settings of a run. For one that is missing, `standIns` are the tasks whose checks replace those of its own. */
export async function readOrigin(
  run: PullOrigin,
): Promise<{ readonly settings: RunSettings; readonly standIns: readonly TaskSpec[] }> {
  if (run.record !== undefined) return { settings: settingsOf(run.context.project, run.record), standIns: [] };
  const { settings, tasks } = await run.planStandIn();
  return { settings, standIns: tasks };
}

/** Returns `run` with the commands that the trial of its base has chosen in the end. Its plan file is left to its host. */
export async function withFinalChecks(
  { file: _file, ...run }: PlannedRun,
  { signal, trial }: Pick<RunHost, 'signal' | 'trial'>,
  context: RunContext,
): Promise<PlannedRun> {
  const tried = await tryPlan(run, { location: 'here', signal }, context);
  try {
    if (tried.run.settings.trial === undefined) return tried.run;
    const verdict = await Promise.race([(tried.trial ?? trial)?.ended, whenAborted(signal)]);
    if (!verdict) throw new SwarmError('STOPPED', 'the trial of the base has not ended');
    return (await settleRun(tried.run, verdict, context)).run;
  } finally {
    await tried.trial?.stop();
  }
}
