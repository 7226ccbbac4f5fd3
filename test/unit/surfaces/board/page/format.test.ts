import { describe, expect, test } from 'vitest';
import { amount, clock, cost, duration, membersText, statusText, visible } from '#surfaces/board/page/format.ts';
import { card } from '../../../../support/board/scripted-server.ts';

const NOW = new Date(2026, 11, 23, 16, 5).getTime();

describe('times', () => {
  test.each([
    { ms: -5000, text: '1 s' },
    { ms: 59_999, text: '59 s' },
    { ms: 60_000, text: '1 min' },
    { ms: 59 * 60_000, text: '59 min' },
    { ms: 65 * 60_000, text: '1 h 5 min' },
    { ms: 24 * 3_600_000, text: '1 d' },
    { ms: 76 * 3_600_000, text: '3 d 4 h' },
  ])('$ms ms are $text', ({ ms, text }) => {
    expect(duration(ms)).toBe(text);
  });

  test('have a date unless it is that of today', () => {
    expect(clock(NOW - 60_000, NOW)).toBe('16:04');
    expect(clock(NOW - 24 * 3_600_000, NOW)).toBe('22 Dec 16:05');
  });
});

describe('costs', () => {
  test.each([
    { why: 'nothing was used', costUsd: null, tokens: 0, isPartial: false, text: '' },
    { why: 'no price is known', costUsd: null, tokens: 12_345, isPartial: true, text: '12k tokens' },
    { why: 'all prices are known', costUsd: 0.42, tokens: 10, isPartial: false, text: '$0.42' },
    { why: 'some prices are known', costUsd: 1.5, tokens: 10, isPartial: true, text: '≥ $1.50' },
    { why: 'less than a cent', costUsd: 0.0004, tokens: 10, isPartial: false, text: '< $0.01' },
    { why: 'much', costUsd: 1234.5, tokens: 10, isPartial: false, text: '$1235' },
  ])('$why', ({ costUsd, isPartial, text, tokens }) => {
    expect(cost({ costUsd, costIsPartial: isPartial, tokens })).toBe(text);
  });

  test.each([
    [999, '999'],
    [1000, '1.0k'],
    [9949, '9.9k'],
    [9950, '10k'],
    [999_499, '999k'],
    [999_500, '1.0M'],
    [34_000_000, '34M'],
  ])('%i tokens are %s', (count, text) => {
    expect(amount(count)).toBe(text);
  });
});

test('members that are down are named, or counted', () => {
  const members = (...states: ('up' | 'down')[]) => states.map((state, at) => ({ id: `n${at}`, state, lag: 0 }));
  expect(membersText(members('up'))).toBe('1 member');
  expect(membersText(members('up', 'down', 'up'))).toBe('3 members, n1 is down');
  expect(membersText(members('down', 'down', 'up'))).toBe('3 members, 2 are down');
});

describe('below the title stands', () => {
  test.each([
    { why: 'what the agent does', changed: { activity: '→ Bash: ls', activityText: 'Running ls' }, text: 'Running ls' },
    { why: 'what is asked', changed: { column: 'needs-you', reason: 'Which one?' }, text: 'Which one?' },
    { why: 'that something is needed', changed: { column: 'needs-you' }, text: 'The task needs review.' },
    { why: 'what it waits for', changed: { waitsFor: ['a', 'b'] }, text: 'waiting for a, b' },
    { why: 'the first of many', changed: { waitsFor: [...'abcdefg'] }, text: 'waiting for a, b, c, d, e and 2 more' },
    {
      why: 'what stops it',
      changed: { waitsFor: ['a'], state: 'blocked', reason: 'a has failed' },
      text: 'a has failed',
    },
    {
      why: 'until when it waits',
      changed: { waitsUntil: NOW + 60_000, reason: 'exit 1' },
      text: 'delayed until 16:06 · exit 1',
    },
    { why: 'nothing of a pause that is over', changed: { waitsUntil: NOW - 60_000 }, text: '' },
  ] as const)('$why', ({ changed, text }) => {
    expect(statusText(card('x', changed), NOW)).toBe(text);
  });
});

describe('text of users and models', () => {
  test.each([
    { why: 'lines and tabs stay', text: 'a\r\n\tb\n', shown: 'a\n\tb\n' },
    { why: 'markup is text already', text: '<b>&amp;</b>', shown: '<b>&amp;</b>' },
    { why: 'an escape sequence', text: '\x1b[31mred\x07', shown: '␛[31mred␇' },
    { why: 'a line drawn over another', text: '10%\r20%', shown: '10%␍20%' },
    { why: 'a changed direction', text: 'gpj.\u202Etxt', shown: 'gpj.[U+202E]txt' },
    { why: 'letters without a width', text: 'a\u200Bb\uFEFF', shown: 'a[U+200B]b[U+FEFF]' },
    { why: 'text hidden in tags', text: 'ok\u{E0041}', shown: 'ok[U+E0041]' },
    { why: 'Arabic, Persian and emoji stay', text: 'می‌خواهم 👩‍💻', shown: 'می‌خواهم 👩‍💻' },
  ])('$why', ({ shown, text }) => {
    expect(visible(text)).toBe(shown);
  });
});
