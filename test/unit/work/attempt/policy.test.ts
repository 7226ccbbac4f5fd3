import { expect, test } from 'vitest';
import { keepAgentMs } from '#work/attempt/policy.ts';

test.each([
  { why: 'for a review as long as a round', awaited: 'review', roundMs: 540_000, keepMs: 540_000 },
  {
    why: 'for minutes after a quick round, since the next may be long',
    awaited: 'review',
    roundMs: 5_000,
    keepMs: 180_000,
  },
  { why: 'only briefly for a commit, which is rarely refused', awaited: 'commit', roundMs: 540_000, keepMs: 2_000 },
] as const)('an idle agent is kept $why', ({ awaited, keepMs, roundMs }) => {
  expect(keepAgentMs(awaited, roundMs)).toBe(keepMs);
});
