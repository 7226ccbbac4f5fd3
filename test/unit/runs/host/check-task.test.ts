import { expect, test } from 'vitest';
import { planCheck, planRound } from '#runs/host/check-task.ts';
import type { RunSettings } from '#runs/record/settings.ts';
import { GoalLog } from '../../../support/domain/goal-log.ts';

function checkWith(defaults: object) {
  const log = new GoalLog({ tester: { model: 'opus' } });
  log.ok({ kind: 'raise-level', level: 11 });
  const worktree = { setup: 'npm ci', directory: 'web', testChanges: 'allow', review: {}, secondPass: true };
  log.add('a', worktree, { sandbox: 'strict', env: { MODE: 'test' } });
  const settings = { defaults, worktrees: { repository: '/repository', root: '/worktrees' } } as RunSettings;
  return planCheck('check', { planned: [log.task('r/a').spec], run: log.run('r'), settings });
}

test("a check has the run's commands and its tester", async () => {
  const { role, worktree } = await checkWith({ verify: 'make test' });
  expect([role, worktree?.verify, worktree?.directory]).toEqual([
    { name: 'tester', model: 'opus' },
    'make test',
    undefined,
  ]);
});

test('it has the commands and restrictions that only tasks state, but not their waivers', async () => {
  const check = await checkWith({});
  const worktree = { setup: 'npm ci', verify: 'npm test', directory: 'web', review: {}, secondPass: true };
  expect(check).toMatchObject({ sandbox: 'strict', env: { MODE: 'test' }, worktree });
  expect(check.worktree?.testChanges).toBeUndefined();
});

test.each([
  { why: 'no area', areas: [undefined], ids: ['check'] },
  { why: 'one area', areas: ['cli', undefined, 'cli'], ids: ['check'] },
  { why: 'similar names', areas: ['C++', 'C#'], ids: ['check-c', 'check-c-2'] },
  { why: 'names that are no ids', areas: ['検索', 'a'.repeat(128)], ids: ['check-area', `check-${'a'.repeat(40)}`] },
])('the ids of the testers for $why', ({ areas, ids }) => {
  const criteria = areas.map((area, at) => ({ id: `c${at}`, text: 'It works.', ...(area && { area }) }));
  expect(planRound({ id: 'check' } as never, { criteria, assumptions: [] }, []).map(({ id }) => id)).toEqual(ids);
});
