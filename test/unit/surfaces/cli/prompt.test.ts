import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { askKey } from '#surfaces/cli/prompt.ts';

const OPTIONS = [
  { key: 'v', label: 'view', hint: 'show it again' },
  { key: 'a', label: 'approve', hint: 'merge it' },
];

test.each([
  { why: 'a key chooses its option', typed: 'a', key: 'a' },
  { why: 'case does not matter', typed: 'A', key: 'a' },
  { why: 'other keys are ignored', typed: 'xya', key: 'a' },
  { why: 'Enter chooses the first option', typed: '\r', key: 'v' },
  { why: 'Ctrl-C cancels', typed: '\u0003', key: undefined },
  { why: 'Ctrl-D cancels', typed: '\u0004', key: undefined },
  { why: 'the end of input cancels', typed: undefined, key: undefined },
])('$why', async ({ key, typed }) => {
  const terminal = { input: new PassThrough(), output: new PassThrough() };
  const answer = askKey(terminal, 'Review a', OPTIONS);
  await once(terminal.output, 'data');
  if (typed === undefined) terminal.input.end();
  else terminal.input.write(typed);
  expect(await answer).toBe(key);
});
