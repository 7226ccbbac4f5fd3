import { describe, expect, test } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import type { HostStep } from '../hosts/host-process.ts';
import { HOST_STEPS } from '../hosts/host-process.ts';
import { CANCELS, INCIDENTS, type Incident, LONG_MS } from './plan.ts';
import { simulateMachines } from './simulation.ts';

const SEEDS_PER_PART = 15;

const REQUIRED_EVENTS = [
  ...INCIDENTS,
  ...CANCELS,
  ...HOST_STEPS.map((step) => `before ${step}`),
  ...['dead host', 'dead member', 'machine returns', 'stand-in', 'second stand-in', 'take-run STALE_FENCE'],
  ...['host launches a host', 'deliver launches a host', 'renew-run STALE_FENCE'],
  ...['user interrupts', 'user stops', 'user resumes', 'user resumes elsewhere'],
  ...[
    'further round of areas',
    'result reconciled',
    'fail ok',
    'landed by host',
    'landed by returned',
    'left to the user',
  ],
];

describe('once the faults of a night stop, the run lands or waits for a decision of its user', () => {
  const seen = new Set<string>();

  // The fixed seeds have every kind of event.
  test.each([1, 1 + SEEDS_PER_PART, 81, 96, SEED + 2 * SEEDS_PER_PART])('from seed %i on', async (first) => {
    for (let seed = first; seed < first + SEEDS_PER_PART; seed++) {
      const { counts, failure } = await simulateMachines({ seed, isNight: true });
      const command = `npm run suite sim -- --hosts --seed ${seed} --trace`;
      expect(failure, `seed ${seed}: ${failure?.message}\n${failure?.tail.join('\n')}\n${command}`).toBeUndefined();
      for (const name of counts.keys()) seen.add(name);
    }
  });

  test('every kind of event has occurred', () => {
    expect(REQUIRED_EVENTS.filter((name) => !seen.has(name))).toEqual([]);
  });

  test('a seed repeats its run', async () => {
    const run = () => simulateMachines({ seed: 2, isNight: true });
    expect(await run()).toEqual(await run());
  });
});

test('a run whose host and helpers have all died is interrupted, and lands after a resume', async () => {
  const faults = ['beta', 'gamma'].map((machine) => ({ kind: 'dead machine', machine, from: 3_000 }));
  const night = { focus: [], incidents: [{ at: 'plan check', kind: 'death', durationMs: LONG_MS }], rate: 0 };
  const plan = { areas: 1, faults, healthy: 'alpha', night, starter: 'alpha', unmetCriteria: 0 };
  const { counts, failure } = await simulateMachines({ seed: 1, isNight: true, plan });
  expect(failure).toBeUndefined();
  expect([...counts.keys()]).toEqual(expect.arrayContaining(['interrupted without workers', 'landed by host']));
});

interface Row {
  readonly why: string;
  /** The incidents, each with the step of a host before which it comes. */
  readonly script: readonly (readonly [HostStep, Incident['kind']])[];
  /** An event that shows that the night went as intended. */
  readonly event: string;
  readonly userLands?: true;
  /** By the number of testers, a seed other than 1 in which the user's choices lead to `event`. */
  readonly seeds?: Readonly<Record<number, number>>;
}

/** The run starts on `beta`, which has joined `alpha` and has another client. */
const ROWS: readonly Row[] = [
  {
    why: 'a machine returns to a moved target',
    script: [
      ['announce', 'commit that breaks a criterion'],
      ['update result', 'death until morning'],
    ],
    event: 'left to the user',
  },
  {
    why: 'a member reconciles with new commits',
    script: [['announce', 'commit that conflicts']],
    event: 'result reconciled',
  },
  {
    why: 'the inviting machine stands in',
    script: [['update result', 'death until morning']],
    event: 'landed by returned',
  },
  {
    why: 'a resume is cut off while it is paused',
    script: [
      ['plan check', 'interrupt'],
      ['open', 'partition'],
    ],
    event: 'landed by host',
  },
  {
    why: 'an interrupt ends the push of a base',
    script: [
      ['announce', 'commit that conflicts'],
      ['push', 'no remote'],
      ['push', 'interrupt'],
    ],
    // A user who resumes on another machine has no conflict there.
    seeds: { 3: 3 },
    event: 'result reconciled',
  },
  {
    why: 'an interrupt precedes the last update',
    script: [
      ['plan check', 'commit that conflicts'],
      ['update result', 'interrupt'],
    ],
    event: 'host interrupted',
  },
  {
    why: 'a cancel follows the last check of a landing',
    script: [['decide', 'stop and cancel']],
    event: 'host cancelled',
  },
  {
    why: 'a cancel follows the decision of a landing',
    script: [['advance', 'stop and cancel']],
    event: 'landed by host',
  },
  {
    why: 'the user cancels and lands while a replaced host sleeps',
    script: [
      ['decide', 'sleep'],
      ['open', 'cancel'],
    ],
    userLands: true,
    event: 'landed by user',
  },
];

const CASES = ROWS.flatMap((row) => [1, 3].map((areas) => ({ ...row, areas })));

test.each(CASES)('with $areas testers, every property holds when $why', async (row) => {
  const { areas, event, script, seeds, userLands = false } = row;
  const incidents = script.map(([at, kind]) => ({ at, kind, durationMs: LONG_MS }));
  const plan = {
    areas,
    healthy: 'alpha',
    night: { focus: [], incidents, rate: 0, userLands },
    starter: 'beta',
    unmetCriteria: 0,
  };
  const { counts, failure } = await simulateMachines({ seed: seeds?.[areas] ?? 1, isNight: true, plan });
  expect(failure, `${failure?.message}\n${failure?.tail.join('\n')}`).toBeUndefined();
  expect([...counts.keys()]).toContain(event);
});
