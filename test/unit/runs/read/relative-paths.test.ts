import { expect, test } from 'vitest';
import { relativeTo } from '#runs/read/relative-paths.ts';

test.each([
  { why: 'its worktree', text: 'see `/my app.worktrees/r/fix/a.ts`', shown: 'see `a.ts`' },
  { why: 'the worktree itself', text: 'cd /trees/r/fix/ && ls /trees/r/fix', shown: 'cd . && ls .' },
  { why: 'the checkout of its reviewer', text: '/trees/r/review2--raft/a.ts:7', shown: 'a.ts:7' },
  { why: 'a checkout of an earlier release', text: '/trees/r/merge2+/a.ts:7', shown: 'a.ts:7' },
  { why: 'the worktree of another task', text: '/trees/r/fix-2/a.ts', shown: '/trees/r/fix-2/a.ts' },
  { why: "the user's checkout is not its directory", text: '/my app/a.ts', shown: '/my app/a.ts' },
])('the paths of a task in a worktree: $why', ({ shown, text }) => {
  expect(relativeTo({ repository: '/my app', run: 'r', taskId: 'fix', mayShareCheckout: false })(text)).toBe(shown);
});
