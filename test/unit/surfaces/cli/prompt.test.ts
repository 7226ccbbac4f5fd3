import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { askKey } from '#surfaces/cli/prompt.ts';

const OPTIONS = [
  { key: 'v', label: 'view', hint: 'show it again' },
  { key: 'a', label: 'approve', hint: 'merge it' },
];

const HIDE_CURSOR = '\u001B[?25l';
const SHOW_CURSOR = '\u001B[?25h';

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

test('SIGTERM at a prompt restores the cursor and ends the process', async () => {
  const module = new URL('../../../../src/surfaces/cli/prompt.ts', import.meta.url).href;
  const script = `await (await import(${JSON.stringify(module)})).confirm('Continue?');`;
  const child = spawn(process.execPath, ['--import', 'tsx', '--input-type=module', '--eval', script]);
  let shown = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    shown += text;
    if (!child.killed && shown.includes('Continue?')) child.kill('SIGTERM');
  });
  expect(await once(child, 'close')).toEqual([null, 'SIGTERM']);
  expect(shown.lastIndexOf(SHOW_CURSOR)).toBeGreaterThan(shown.lastIndexOf(HIDE_CURSOR));
});
