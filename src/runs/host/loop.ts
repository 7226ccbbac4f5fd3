/** Executes the steps that the state machine of a host asks for. Real hosts and the simulator both use it. */

import { wallTimeOf } from '#base/time/clock.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { isShared } from '../submit/sharing.ts';
import { begin, next } from './machine/next.ts';
import type { Alarm, AlarmEffect, HostOrigin, HostRole, HostStepEnd } from './machine/state.ts';
import type { RunReport } from './report.ts';
import { returnSteps, takeBack } from './return.ts';
import type { HostLoopOptions } from './run-options.ts';
import type { HostAction, HostSteps, ReturnSteps } from './steps.ts';
import { Tenure } from './tenure.ts';

/**
 * Hosts the run. If it loses the run to a stand-in or a partition, it takes the run back once the log responds, or else lands
 * what the stand-in has finished.
 *
 * @throws SwarmError the error of a failed step; ALREADY_RUNNING if a user has resumed the run on another machine.
 */
export async function hostRun(run: PlannedRun, options: HostLoopOptions): Promise<RunReport> {
  const { clock, machine } = options;
  const startedAt = wallTimeOf(clock);
  const identity = { machine, origin: originOf(run), role: roleOf(run), runName: run.name };
  let { state, step } = begin(identity, run.duty === 'deliver' ? 'deliver' : 'host');
  const raise = (alarm: Alarm): AlarmEffect => {
    const transition = next(state, alarm);
    state = transition.state;
    return transition.step;
  };
  const returning = returnSteps(run, options);
  let tenure: Tenure | undefined;
  while (step.kind !== 'end') {
    if (step.kind === 'start') {
      const planned = step.takesBack === undefined ? run : takeBack(tenure?.run ?? run, step.takesBack, options);
      tenure = new Tenure(planned, options, raise);
    }
    // An alarm may change the state while the step is in progress.
    const result = await execute(step.kind in returning ? returning : tenure, step);
    ({ state, step } = next(state, result));
  }
  if (step.outcome.kind === 'error') throw step.outcome.error;
  return { ...step.outcome.report, durationMs: wallTimeOf(clock) - startedAt };
}

async function execute(steps: ReturnSteps | Tenure | undefined, action: HostAction): Promise<HostStepEnd> {
  try {
    // The compiler cannot see that the object, the method and its argument belong to the same kind.
    return { kind: action.kind, value: await (steps as HostSteps)[action.kind](action as never) } as HostStepEnd;
  } catch (error) {
    return { kind: 'failed', error };
  }
}

function roleOf({ duty, settings }: PlannedRun): HostRole {
  if (duty === 'stand-in') return 'stand-in';
  return isShared(settings) ? 'shared' : 'local';
}

function originOf({ duty, resumedIn, staleFence }: PlannedRun): HostOrigin {
  if (duty !== undefined && staleFence !== undefined) return { kind: 'takeover', fence: staleFence };
  return { kind: resumedIn === undefined ? 'new' : 'resumed' };
}
