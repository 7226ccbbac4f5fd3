import { expect, test } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import { type BacklogPlan, type Item, planTasks } from './plan.ts';
import { expectBacklogSeed } from './seeds.ts';

const RANDOM_SEEDS = 7;
/** The budget is used up, and a task loses its agent while its work is in the merge queue. */
const LOST_AGENT_SEED = 162;

/** A plan without faults, in which item `iN` belongs to task `tN` unless it says otherwise. */
function calmPlan(given: readonly Partial<Item>[], more: Partial<BacklogPlan> = {}): Partial<BacklogPlan> {
  const items = given.map(
    (item, at): Item => ({ id: `i${at}`, tasks: [`t${at}`], rightAfter: 'build', obstacles: {}, ...item }),
  );
  const calm = { budget: undefined, crashRate: 0, decisionRate: 0, docs: undefined, faultRate: 0, stormMs: 0 };
  return { ...calm, divisionRate: 0, hasPlanner: false, hasTester: true, items, tasks: planTasks(items), ...more };
}

test.each([
  {
    why: 'a task waits',
    plan: calmPlan([{}, { obstacles: { build: 'question' } }], { docs: ['t0', 't1'] }),
    events: ['first landing of a part', 'docs met'],
  },
  {
    why: 'an unmet item shares its commit',
    plan: calmPlan([{}, { rightAfter: 'user', tasks: ['t0'] }]),
    events: ['removal from a shared commit', 'unmet item taken out'],
  },
  {
    why: 'an item needs a blocked one',
    plan: calmPlan([{}, { rightAfter: 'untestable' }, { needs: { item: 'i1', isEntangled: true } }]),
    events: ['blocked item taken out', 'revert conflicts', 'item goes with another'],
  },
  {
    why: 'their testers start before the merge',
    plan: calmPlan([{ area: 'a' }, { area: 'b' }, { area: 'b', needs: { item: 'i1', isEntangled: false } }]),
    events: ['early tester on unmerged work', 'early verdict carried'],
  },
  {
    why: 'one is repaired',
    plan: calmPlan([{}, { rightAfter: 'repair' }], { hasPlanner: true }),
    events: ['verdict carried', 'verdict not carried'],
  },
  {
    why: 'only claims decide',
    plan: calmPlan([{}, { rightAfter: 'user', tasks: ['t0'] }], { divisionRate: 1, hasTester: false }),
    events: ['clean revert'],
  },
  {
    why: 'the budget runs out',
    plan: calmPlan([{}, { needs: { item: 'i0', isEntangled: false } }, { needs: { item: 'i1', isEntangled: false } }], {
      budget: 2.5,
    }),
    events: ['landed within the budget', 'budget raised', 'further landing at the end'],
  },
])('the good items land if $why', async ({ events, plan }) => {
  expect(await expectBacklogSeed(SEED, plan)).toEqual(expect.arrayContaining(events));
});

test.each([...Array.from({ length: RANDOM_SEEDS }, (_, at) => SEED + at), LOST_AGENT_SEED])(
  'despite faults and decisions, what is finished lands, and nothing else: seed %i',
  async (seed) => {
    await expectBacklogSeed(seed);
  },
);
