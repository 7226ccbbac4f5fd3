import { describe, expect, test } from 'vitest';
import { SEED } from '../../support/seed.ts';
import { APPLIED_AT_ONCE } from './plan.ts';
import { type SimulationReport, simulate } from './simulation.ts';

const SEEDS = 500;
/** Separate tests, so that none comes near the timeout on a busy machine. */
const PARTS = 10;

function describeFailure({ seed, failure }: SimulationReport): string {
  if (failure === undefined) return `seed ${seed}: all properties hold`;
  return `${failure.tail.join('\n')}\nseed ${seed}: ${failure.message}\nnpm run test:sim -- --seed ${seed} --trace`;
}

/** Each of these must have occurred, or a green run would prove nothing. */
const REQUIRED_EVENTS = [
  'swarms of 1',
  'swarms of 2',
  'swarms of 3',
  'swarms of 5',
  'append ok',
  'read ok',
  'append PROPOSAL_DROPPED',
  'append OUTCOME_UNKNOWN',
  'append BUSY',
  'crash',
  'power-cut',
  'pause',
  'sleep',
  'partition',
  'isolate',
  'one-way',
  'clog',
  'reset',
  'slow-disk',
  'stuck-disk',
  'failed-disk',
  'stops by a failed disk',
  'transfer',
  'graceful-stop',
  'handicap cut-off',
  'handicap deaf',
  'handicap mute',
  'handicap down',
  'handicap parted',
  'handicap stuck-disk',
  'leadership transfers',
  'terms with a leader',
  'entries committed',
  'entries cut',
  'writes lost in a crash',
  'snapshots installed',
  'wipe',
  'machines lost',
  'damage',
  'logs damaged',
  'change ok',
  'change CHANGE_IN_FLIGHT',
  'change OUTCOME_UNKNOWN',
  'removals learned',
  'swarms of two releases',
  'upgrade',
];

describe('the node under random faults and membership changes', () => {
  const totals = new Map<string, number>();
  const parts = Array.from({ length: PARTS }, (_, part) => ({ from: SEED + (part * SEEDS) / PARTS }));

  test.each(parts)('keeps every property from seed $from on', async ({ from }) => {
    for (let seed = from; seed < from + SEEDS / PARTS; seed++) {
      const report = await simulate({ seed });
      expect(report.failure, describeFailure(report)).toBeUndefined();
      for (const [name, count] of report.counts) totals.set(name, (totals.get(name) ?? 0) + count);
    }
  });

  test('every kind of fault and event has occurred', () => {
    expect(REQUIRED_EVENTS.filter((name) => (totals.get(name) ?? 0) === 0)).toEqual([]);
  });

  test.each([3, 142, 2026])('seed %i produces the same trace twice', async (seed) => {
    const [first, second] = [await simulate({ seed }), await simulate({ seed })];
    expect(second.eventHash).toBe(first.eventHash);
    expect(second.events).toBe(first.events);
  });

  test('the trace does not depend on whether frames are encoded', async () => {
    const [wire, objects] = [await simulate({ seed: 7 }), await simulate({ seed: 7, encoding: 'objects' })];
    expect(objects.eventHash).toBe(wire.eventHash);
  });

  test('different seeds produce different traces', async () => {
    const hashes = await Promise.all([11, 12, 13, 14].map(async (seed) => (await simulate({ seed })).eventHash));
    expect(new Set(hashes).size).toBe(4);
  });
});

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
    const report = await simulate({
      seed,
      adjust: (plan) => ({ ...plan, ...APPLIED_AT_ONCE, formerRelease: [], sleeps }),
    });
    expect(report.failure, describeFailure(report)).toBeUndefined();
  });

  test('224568913: the simulator removed a voter that an overwritten change on a disk still needed', async () => {
    const report = await simulate({ seed: 224_568_913 });
    expect(report.failure, describeFailure(report)).toBeUndefined();
  });
});
