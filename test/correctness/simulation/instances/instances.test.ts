import { describe, expect, test } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import type { Plan } from '../plan.ts';
import { type SimulationReport, simulate } from '../simulation.ts';

const SEEDS = 40;
/** Separate tests, so that none comes near the timeout on a busy machine. */
const PARTS = 8;

function describeFailure({ seed, failure }: SimulationReport): string {
  if (failure === undefined) return `seed ${seed}: all properties hold`;
  return `${failure.tail.join('\n')}\nseed ${seed}: ${failure.message}\nnpm run test:sim -- --instances --seed ${seed} --trace`;
}

/** Each of these must have occurred, or a green run would prove nothing. */
const REQUIRED_EVENTS = [
  'attempts',
  'attempts that continue',
  'reservations of attempts',
  'attempts in runs',
  'runs finished',
  'runs cancelled',
  'runs interrupted',
  'runs needs-review',
  'run add ok',
  'run close WRONG_STATE',
  'run linger STALE_FENCE',
  'run pause ok',
  'run budget ok',
  'run die ok',
  'run delete ok',
  'run add after the end WRONG_STATE',
  'decide-merge',
  'reject-merge',
  'clock jumps',
  'snapshots installed',
  'submit ok',
  'look ok',
  'claim ok',
  'reserve ok',
  'weigh ok',
  'snapshot ok',
  'count ok',
  'automate ok',
  'crash',
  'partition',
  'pause',
  'failed-disk',
  'graceful-stop',
  'upgrade',
  'terms with a leader',
];

describe('whole instances under random faults', () => {
  const totals = new Map<string, number>();
  const parts = Array.from({ length: PARTS }, (_, part) => ({ from: SEED + (part * SEEDS) / PARTS }));

  test.each(parts)('keep every promise from seed $from on', async ({ from }) => {
    for (let seed = from; seed < from + SEEDS / PARTS; seed++) {
      const report = await simulate({ seed, instances: true });
      expect(report.failure, describeFailure(report)).toBeUndefined();
      for (const [name, count] of report.counts) totals.set(name, (totals.get(name) ?? 0) + count);
    }
  });

  test('every kind of event has occurred', () => {
    expect(REQUIRED_EVENTS.filter((name) => (totals.get(name) ?? 0) === 0)).toEqual([]);
  });

  test.each([5, 8])('seed %i repeats its run', async (seed) => {
    const [first, second] = [await simulate({ seed, instances: true }), await simulate({ seed, instances: true })];
    expect(second.eventHash).toBe(first.eventHash);
    expect(second.events).toBe(first.events);
  });
});

describe('a busy swarm whose last member is upgraded reaches the new level between operations', () => {
  const users = { hosts: 0, hasMerges: false, users: 4, userPauseMs: { min: 1, max: 50 } };
  const adjust = (plan: Plan): Plan => ({
    ...plan,
    faultPhaseMs: 3_000,
    formerRelease: plan.nodes.slice(0, 1).map(({ id }) => id),
    instances: plan.instances && { ...plan.instances, ...users },
  });

  test.each([
    { seeds: [1, 3, 6], why: 'it has to drain', event: 'commands during a drain' },
    { seeds: [20, 64, 80, 81], why: 'tasks start while the level is proposed', event: 'upgrade' },
  ])('$why', async ({ event, seeds }) => {
    let occurrences = 0;
    for (const seed of seeds) {
      const report = await simulate({ seed, instances: true, adjust });
      expect(report.failure, describeFailure(report)).toBeUndefined();
      occurrences += report.counts.get(event) ?? 0;
    }
    expect(occurrences).toBeGreaterThan(0);
  });
});

/** Seeds that find a bug when its fix is taken back. */
describe('seeds that found a bug', () => {
  test.each([
    { seed: 100_025, why: 'an instance that got the level of the log from a snapshot did not publish its URL' },
  ])('$seed: $why', async ({ seed }) => {
    // They were found without runs and merges, which give a seed another history.
    const adjust = (plan: Plan): Plan => ({
      ...plan,
      instances: plan.instances && { ...plan.instances, hosts: 0, hasMerges: false },
    });
    const report = await simulate({ seed, instances: true, adjust });
    expect(report.failure, describeFailure(report)).toBeUndefined();
  });
});
