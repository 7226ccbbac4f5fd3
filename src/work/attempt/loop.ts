/** Executes the steps that the state machine of an attempt asks for. Workers, claimants and the simulator all use it. */

import type { ExecutionResult } from '../executors/port.ts';
import { next } from './machine/next.ts';
import { resume } from './machine/resume.ts';
import { failsSecondPass } from './machine/second-pass.ts';
import type { AttemptFacts, AttemptStep, Transition } from './machine/state.ts';
import { type AttemptOutcome, outcomeOfRound } from './outcome.ts';
import type { AttemptEffect, AttemptSteps, EffectResult } from './steps.ts';

/** Executes steps until it is the agent's turn, or the attempt has ended. */
export async function advance(
  steps: AttemptSteps,
  from: Transition,
): Promise<Transition<Exclude<AttemptStep, AttemptEffect>>> {
  let { state, step } = from;
  while (step.kind !== 'runAgent' && step.kind !== 'end') ({ state, step } = next(state, await execute(steps, step)));
  return { state, step };
}

/** Runs a whole attempt. `runAgent` gets the feedback on the work so far. */
export async function runToEnd(
  facts: AttemptFacts,
  steps: AttemptSteps,
  runAgent: (message: string | undefined) => Promise<ExecutionResult>,
): Promise<AttemptOutcome> {
  let { state, step } = await advance(steps, resume(facts));
  while (step.kind === 'runAgent') {
    const value = await runAgent(step.message);
    if (value.outcome !== 'completed' && !failsSecondPass(state, value)) return outcomeOfRound(value);
    if (step.cause?.kind === 'retry') await step.cause.onTold?.();
    ({ state, step } = await advance(steps, next(state, { ...step, value })));
  }
  return step.outcome;
}

async function execute(steps: AttemptSteps, effect: AttemptEffect): Promise<EffectResult> {
  // The compiler cannot see that the method and its argument belong to the same kind.
  return { ...effect, value: await steps[effect.kind](effect as never) } as EffectResult;
}
