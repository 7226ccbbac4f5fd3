import { expect, test } from 'vitest';
import { violations } from '../support/architecture/rules.ts';

const check = (text: string, path = 'src/base/shell/a.ts') => violations(new Map([[path, text]]));

test.each([
  '/already exists/.test(error.message)',
  "const LOCK = /index.lock/; LOCK.exec(message ?? '')",
  "messageOf(error).toLowerCase().includes('locked')",
  "String(error).startsWith('fatal')",
  "(hold?.reason ?? reason).replace(' and retry', '')",
  "error.message === 'not found'",
  'task.reason.startsWith(IMPORTED)',
  "notice.includes('the base fails')",
])('reports %s', (text) => {
  expect(check(text)).toEqual([expect.stringMatching(/:1: .*matches the wording of an error/)]);
});

test.each([
  { why: 'layout', text: "error.message.split('\\n')" },
  { why: "a program's output", text: '/already exists/.test(stderr)' },
  { why: 'a member of a union', text: "reason === 'stale'" },
  { why: 'the module that writes the text', text: "reason.includes('failed')", path: 'src/base/errors/reasons.ts' },
])('accepts $why', ({ path, text }) => {
  expect(check(text, path)).toEqual([]);
});
