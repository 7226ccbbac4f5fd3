import { expect } from 'vitest';
import type { BacklogPlan } from './plan.ts';
import { simulateBacklog } from './simulation.ts';

/** Simulates one seed, and returns the kinds of events that have occurred. */
export async function expectBacklogSeed(seed: number, plan: Partial<BacklogPlan> = {}): Promise<readonly string[]> {
  const { counts, failure } = await simulateBacklog({ plan, seed });
  const command = `npm run suite sim -- --backlog --seed ${seed} --trace`;
  expect(failure, `seed ${seed}: ${failure?.message}\n${failure?.tail.join('\n')}\n${command}`).toBeUndefined();
  return [...counts.keys()];
}
