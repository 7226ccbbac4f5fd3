import type { MessageParam } from '@anthropic-ai/sdk/resources/messages';
import { expect, test } from 'vitest';
import { withCacheBreakpoints } from '#work/executors/anthropic-api/model-client.ts';

/** One turn with `calls` parallel tool calls after a thought. */
function turn(calls: number): MessageParam[] {
  const ids = Array.from({ length: calls }, (_, at) => `toolu_${at}`);
  return [
    {
      role: 'assistant',
      content: [
        { type: 'thinking', thinking: 'hm', signature: 's' },
        ...ids.map((id) => ({ type: 'tool_use' as const, id, name: 'Read', input: {} })),
      ],
    },
    { role: 'user', content: ids.map((tool_use_id) => ({ type: 'tool_result' as const, tool_use_id, content: 'x' })) },
  ];
}

/** Positions of the marked blocks, counted from the end. */
function marksIn(messages: readonly MessageParam[]): readonly number[] {
  const blocks = withCacheBreakpoints(messages).flatMap(({ content }) => (typeof content === 'string' ? [] : content));
  return blocks.flatMap((block, at) => ('cache_control' in block ? [blocks.length - 1 - at] : [])).reverse();
}

test.each([
  { why: 'a short conversation: the end alone', messages: turn(3), marks: [0] },
  { why: 'a turn with many calls', messages: [...turn(2), ...turn(20)], marks: [0, 16, 32] },
  {
    why: 'many short turns, with a thought where a mark would be',
    messages: Array.from({ length: 20 }, () => turn(2)).flat(),
    marks: [0, 16, 32],
  },
  { why: 'text alone', messages: [{ role: 'user' as const, content: 'go' }], marks: [] },
])('marks for the cache are no more than 20 blocks apart: $why', ({ messages, marks }) => {
  const found = marksIn(messages);
  expect(found).toHaveLength(marks.length);
  for (const [at, position] of found.entries()) expect(position - (found[at - 1] ?? 0)).toBeLessThanOrEqual(20);
});
