import { expect, test } from 'vitest';
import { describeCiOffer, describeVerdict } from '#runs/planning/trial-text.ts';

const ci = { checks: ['npm run lint'], others: ['make e2e'] };
const PLAN = { choices: [{ what: 'verify', value: 'npm test', reason: 'package.json', ci }] } as const;

// A setup that cannot reach its registry counts as an outage, so the run waits for hours instead of stopping.
test('the remedy for a failing base says to stop the run before it is resumed', () => {
  const failure = { phase: 'setup', reason: 'setup exited with 1' } as const;
  expect(describeVerdict({ kind: 'failed', choices: [], failure }, PLAN)).toEqual([
    'your last commit, the base of the run, fails its checks: setup exited with 1',
    expect.stringMatching(/set setup in the plan\.$/),
    expect.stringMatching(/stop it with .* stop", and continue it with: .* runs resume$/),
  ]);
});

test('a check of CI is offered before the trial, and named as left out if it has not passed', () => {
  expect(describeCiOffer(PLAN)).toEqual([
    'verify also gets those of these that pass on your last commit: npm run lint',
    expect.stringMatching(/^verify leaves out .*: "make e2e"$/),
  ]);
  expect(describeVerdict({ kind: 'passed', choices: [] }, PLAN)).toEqual([
    expect.stringMatching(/^verify leaves out .*: "npm run lint"$/),
  ]);
});
