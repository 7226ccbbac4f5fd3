import { expect, test } from 'vitest';
import { type History, Team } from '../../../support/forge/team.ts';
import { expectProgress, historyOf } from '../../../support/forge/team-history.ts';
import { SEED } from '../../../support/seed.ts';

test.each([SEED, SEED + 1])('following makes progress in the history of seed %i', async (seed) => {
  await expectProgress(historyOf(seed));
});

test.each<{ why: string; history: History; rounds: number }>([
  {
    why: 'a check is red, and the base has gained an unrelated commit',
    history: [
      ['idle', 'the base moves'],
      ['idle', 'someone pushes a bug'],
    ],
    rounds: 1,
  },
  {
    why: 'a check is stuck before a person comments',
    history: [
      ['idle', 'a check stays red'],
      ['after read', 'a stranger comments'],
      ['idle', 'a person asks a question'],
    ],
    rounds: 4,
  },
  {
    why: 'someone pushes to the same file when the repair has finished',
    history: [
      ['idle', 'a person asks for a change'],
      ['stopping', 'someone pushes to the same file'],
    ],
    rounds: 2,
  },
  {
    why: 'the base was red, and its fix is all that a check needs',
    history: [['idle', 'the base fails']],
    rounds: 1,
  },
])('$why', async ({ history, rounds }) => {
  expect((await expectProgress(history)).repairRuns).toHaveLength(rounds);
});

test('a flaky job needs no agent, and a pull request that is closed keeps its branch', async () => {
  const { forge, repository, status } = await Team.play([
    ['idle', 'a job is flaky'],
    ['after rerun', 'the pull request is closed'],
  ]);
  expect(status).toMatchObject({ state: 'closed', repairRuns: [] });
  expect(repository.git('rev-parse', forge.branch)).toBe(forge.head);
});
