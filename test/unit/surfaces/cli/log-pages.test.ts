import { expect, test } from 'vitest';
import { linesFrom } from '#surfaces/cli/commands/cluster/log.ts';
import type { LogLine } from '#swarm/port.ts';

/** An instance whose log begins behind a snapshot. */
function logOf(first: number, last: number) {
  return async (from: number, limit: number): Promise<readonly LogLine[]> => {
    const start = Math.max(from, first);
    const count = Math.max(0, Math.min(limit, last - start + 1));
    return Array.from({ length: count }, (_, at) => ({
      index: start + at,
      term: 1,
      kind: 'noop',
      at: null,
      command: null,
    }));
  };
}

test.each([
  { why: 'the whole log', first: 1, from: 1, limit: undefined, printed: [1, 6_000] },
  { why: 'what a snapshot has left of it', first: 5_000, from: 1, limit: undefined, printed: [5_000, 6_000] },
  { why: 'as many lines as are wanted', first: 5_000, from: 1, limit: 3, printed: [5_000, 5_002] },
])('log prints $why, each line once', async ({ first, from, limit, printed: [begin = 0, end = 0] }) => {
  const printed: number[] = [];
  const options = { from, ...(limit === undefined ? {} : { limit }) };
  for await (const { index } of linesFrom(logOf(first, 6_000), options)) printed.push(index);
  expect(printed).toEqual(Array.from({ length: end - begin + 1 }, (_, at) => begin + at));
});
