/** Tries the base of a plan with this process's terminal and signals. */

import { plain } from '#base/shell/plain-text.ts';
import { type PlanTrialOptions, type TriedPlan, tryPlan } from '#runs/host/plan-trial.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import type { RunContext } from '#runs/record/context.ts';
import { Interrupts } from '../exit.ts';

interface Invocation {
  readonly context: RunContext;
  readonly flags: { readonly detach?: true };
}

export function trialOptionsOf({ detach }: Invocation['flags']): PlanTrialOptions {
  return {
    location: detach ? 'detached' : 'here',
    onProgress: (line) => void process.stderr.write(`${plain(line)}\n`),
  };
}

/** @throws SwarmError as `tryPlan` */
export function tryInTerminal(
  run: PlannedRun,
  { context, flags }: Invocation,
  options: Pick<PlanTrialOptions, 'isAttended' | 'started'> = {},
): Promise<TriedPlan> {
  const interrupts = new Interrupts();
  return tryPlan(run, { ...trialOptionsOf(flags), ...options, signal: interrupts.signal }, context).finally(() =>
    interrupts.close(),
  );
}
