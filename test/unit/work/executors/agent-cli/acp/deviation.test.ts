import { expect, test } from 'vitest';
import { deviationIn } from '#work/executors/agent-cli/acp/deviation.ts';
import { showing } from '../../../../../support/executors/acp.ts';

test.each<{ why: string; update: object; says?: string }>([
  { why: 'the same command in a shell', update: { rawInput: { command: ['bash', '-lc', 'make "test"'], cwd: 'src' } } },
  { why: 'a title with a status', update: { title: 'make test (exit 2)' } },
  { why: 'a description', update: { title: 'Ran the tests' } },
  { why: 'output like arguments', update: showing('{"command": "ls"}') },
  { why: 'another command', update: { rawInput: { command: 'make test; ls' } }, says: 'ran "make test; ls"' },
  { why: 'another title', update: { title: 'rm a' }, says: 'ran "rm a"' },
  { why: 'another directory', update: { rawInput: { command: 'make test', cwd: '..' } }, says: 'it in ".."' },
  { why: 'variables', update: { rawInput: { env: { PATH: '.' } } }, says: 'variables' },
])('a later report with $why', ({ says, update }) => {
  const found = deviationIn(
    { toolCallId: 'c', ...update },
    { commands: ['make test'], source: 'title' },
    { cwd: '/garden/tree' },
  );
  expect(found).toEqual(says && expect.stringContaining(says));
});
