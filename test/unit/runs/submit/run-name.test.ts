import { expect, test } from 'vitest';
import { runName } from '#runs/submit/worktree-plan.ts';

test('runs that start at the same time have its minute, but different names', () => {
  const names = Array.from({ length: 20 }, () => runName('My Plan.yaml', new Date(2026, 11, 23, 14, 5, 37)));
  expect(names).toEqual(names.map(() => expect.stringMatching(/^my-plan-1223-1405-37\d{4}$/)));
  expect(new Set(names).size).toBeGreaterThan(10);
});
