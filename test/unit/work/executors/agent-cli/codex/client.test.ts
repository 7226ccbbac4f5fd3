import { expect, test } from 'vitest';
import { codexFailure } from '#work/executors/agent-cli/codex/client.ts';

const NOW = Date.parse('2026-12-23T12:42:00Z');

// As codex-rs/protocol/src/error.rs writes them.
test.each([
  { words: 'You’ve hit your usage limit. Visit a page or try again at 1:43 PM.', at: '2026-12-23T13:44:00Z' },
  { words: "You've hit your usage limit. Try again at 12:05 PM.", at: '2026-12-23T12:06:00Z' },
  { words: "You've hit your usage limit. Try again at Dec 24th, 2026 12:05 AM.", at: '2026-12-24T00:06:00Z' },
  { words: "You've hit your usage limit. Try again at Jan 1st, 2027 9:00 PM.", at: '2027-01-01T21:01:00Z' },
  { words: "You've hit your usage limit. Try again later.", at: undefined },
])('the limit ends at $at: $words', ({ words, at }) => {
  const expected = { code: 'USAGE_LIMIT', resetsAt: at === undefined ? undefined : Date.parse(at) };
  expect({ resetsAt: undefined, ...codexFailure(words, NOW) }).toMatchObject(expected);
});
