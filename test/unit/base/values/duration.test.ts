import { expect, test } from 'vitest';
import { durationText } from '#base/values/duration.ts';

test.each([
  { ms: 4.24, text: '4.2 ms' },
  { ms: 180, text: '180 ms' },
  { ms: 999.6, text: '1 s' },
  { ms: 1_500, text: '1.5 s' },
  { ms: 59_499, text: '59 s' },
  { ms: 59_600, text: '1 min' },
  { ms: 3_599_000, text: '1 h' },
  { ms: 5_400_000, text: '1 h 30 min' },
  { ms: 86_399_000, text: '1 d' },
  { ms: 273_600_000, text: '3 d 4 h' },
])('$ms ms is $text', ({ ms, text }) => {
  expect(durationText(ms)).toBe(text);
});
