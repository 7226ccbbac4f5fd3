import { expect, test } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import { MAIN_VERIFY, type PlannedTask } from './plan.ts';
import { simulateQueue } from './simulation.ts';

const SEEDS = 10;
const TASKS = 10;

function overlappingTasks(files: number): readonly PlannedTask[] {
  return Array.from({ length: TASKS }, (_, at) => ({
    id: `t${at}`,
    verify: MAIN_VERIFY,
    dependsOn: [],
    effect: { file: `${at % files}.ts`, ...(at % 4 === 3 && { breaks: `test-${at}` }) },
    isStubborn: false,
    isLate: at % 5 === 4,
  }));
}

test.each([1, 2])('N tasks on each of %i files finish within N-1 conflict rounds, despite faults', async (files) => {
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    const plan = { hasRepairTurns: true, tasks: overlappingTasks(files), failing: [] } as const;
    const { counts, failure } = await simulateQueue({ seed, plan });
    expect(failure, `seed ${seed}`).toBeUndefined();
    // These make a task start again, without its turn.
    const restarts = (counts.get('retry ok') ?? 0) + (counts.get('revise ok') ?? 0);
    expect(counts.get('rejected MERGE_CONFLICT') ?? 0, `seed ${seed}`).toBeLessThanOrEqual(TASKS - files + restarts);
  }
});

test('random plans keep every property with repair turns', async () => {
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    expect((await simulateQueue({ seed, plan: { hasRepairTurns: true } })).failure, `seed ${seed}`).toBeUndefined();
  }
});
