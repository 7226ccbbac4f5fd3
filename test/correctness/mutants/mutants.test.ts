import { afterAll, describe, expect, test } from 'vitest';
import { IS_SAMPLE, sample } from '../../support/seed.ts';
import { MUTANTS } from './list.ts';
import type { Mutant } from './mutant.ts';
import type { Target } from './planter.ts';
import { PlanterPool } from './planter-pool.ts';

const SIMULATOR = 'correctness/mutants/simulator.test.ts';

/** `npm test` checks that each can still be planted, and the gate runs every test that they name. */
const CHOSEN = sample(MUTANTS, 18);

const planters = new PlanterPool();
const rows: string[] = [];
afterAll(() => {
  planters.close();
  console.log(['| bug | found by | seconds |', '|---|---|---|', ...rows.sort()].join('\n'));
});

// Otherwise a test that always fails would kill every mutant.
describe.concurrent('without a bug no test fails', () => {
  // A sample is part of the gate, which runs the named tests itself.
  const controlled = CHOSEN.filter((mutant) => !IS_SAMPLE || mutant.test === undefined);
  const targets = [...controlled.map(targetOf), { file: SIMULATOR }];
  for (const [title, target] of new Map(targets.map((one) => [Object.values(one).join(' ').trim(), one]))) {
    test(title, async () => {
      expect(await planters.run({ ...target, mutant: undefined })).toEqual({ kind: 'survived' });
    });
  }
});

test.concurrent.each([
  { why: 'no test', title: 'no test has this title' },
  { why: 'several tests', title: 'a ' },
])('a title that matches $why kills no mutant', async ({ title }) => {
  const order = {
    file: 'unit/domain/goal/status.test.ts',
    test: title,
    mutant: 'verdict-outlives-its-commit',
  };
  expect(await planters.run(order)).toEqual({ kind: 'unclear', why: expect.stringContaining('not one') });
});

function targetOf(mutant: Mutant): Target {
  return { file: mutant.killedBy, test: mutant.test };
}

async function kill({ bug, id }: Mutant, target: Target): Promise<void> {
  const { file } = target;
  const begun = performance.now();
  const verdict = await planters.run({ ...target, mutant: id });
  expect(verdict, JSON.stringify(verdict)).toMatchObject({ kind: 'killed' });
  const seconds = ((performance.now() - begun) / 1_000).toFixed(1);
  const { test: title = '', message = '' } = verdict.kind === 'killed' ? verdict : {};
  const how = file === SIMULATOR ? `the simulator, after ${Number.parseInt(message, 10)} seeds` : `${file}: ${title}`;
  rows.push(`| ${bug} | ${how} | ${seconds} |`);
}

describe.concurrent('a test fails when', () => {
  for (const mutant of CHOSEN) test(`${mutant.bug} (${mutant.id})`, () => kill(mutant, targetOf(mutant)));
});

describe.concurrent('the simulator notices when', () => {
  const simulated = sample(
    MUTANTS.filter(({ isSimulated }) => isSimulated),
    27,
  );
  for (const mutant of simulated) test(`${mutant.bug} (${mutant.id})`, () => kill(mutant, { file: SIMULATOR }));
});
