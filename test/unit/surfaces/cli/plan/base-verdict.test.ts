import { expect, test } from 'vitest';
import { verdictLines } from '#surfaces/cli/plan/base-verdict.ts';

// A setup that cannot reach its registry counts as an outage, so the run waits for hours instead of stopping.
test('the remedy for a failing base says to stop the run before it is resumed', () => {
  const failure = { phase: 'setup', reason: 'setup exited with 1' };
  expect(verdictLines({ kind: 'failed', choices: [], failure }, {})).toEqual([
    'warning: your last commit, the base of the run, fails its checks: setup exited with 1',
    expect.stringMatching(/set setup in the plan\.$/),
    expect.stringMatching(/stop it with Ctrl-C, and continue it with: .* runs resume$/),
  ]);
});
