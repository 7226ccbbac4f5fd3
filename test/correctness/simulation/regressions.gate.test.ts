import { describe, test } from 'vitest';
import { expectProperties } from './expect-properties.ts';
import { APPLIED_AT_ONCE } from './plan.ts';

/** Seeds that found a bug, kept because their runs reach unusual states. */
describe('seeds that found a bug', () => {
  test.each([
    { seed: 8, why: 'two leaders gave commands of one client the same index: the older was never answered' },
    { seed: 142, why: 'the same, after a leader that was cut off had become a follower' },
    { seed: 2, why: 'a new node that did not know the members accepted no links from them' },
    { seed: 26, why: 'the log was compacted past the next append to a follower whose pipeline was full' },
    {
      seed: 1020,
      why: 'the only node with its own demotion in the log did not stand, and no other could win',
    },
    { seed: 1914, why: 'the same after a restart, when the node did not know what was committed' },
    { seed: 13146, why: 'each new term of a node that could not win delayed the one that could' },
    { seed: 3900, why: 'an idle learner always reported recent contact to its leader' },
    { seed: 1613, sleeps: true, why: 'a leader that had slept held its lease beside a newer leader' },
  ])('$seed: $why', async ({ seed, sleeps = false }) => {
    await expectProperties({
      seed,
      adjust: (plan) => ({ ...plan, ...APPLIED_AT_ONCE, sleeps }),
    });
  });

  test('224568913: the simulator removed a voter that an overwritten change on a disk still needed', async () => {
    await expectProperties({ seed: 224_568_913 });
  });
});
