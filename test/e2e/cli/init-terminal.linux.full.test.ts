import { spawn } from 'node:child_process';
import { expect, test } from 'vitest';
import { watchProcess } from '../../support/process/command.ts';
import { eventually, MAIN, openProject } from '../../support/process/harness.ts';

test.each([
  { why: 'Enter installs the basic tools', keys: '\r', args: ['mcp', '--tools', 'work'] },
  { why: '"a" installs all tools', keys: 'a\r', args: ['mcp'] },
  { why: '"n" writes nothing', keys: 'n\r', args: undefined },
  { why: 'the question is readable without a window size', keys: 'n\r', args: undefined, columns: 0 },
  { why: 'Ctrl-C writes nothing', keys: '\u0003', args: undefined },
  { why: 'Ctrl-D writes nothing', keys: '\u0004', args: undefined },
])('init in a terminal: $why', async ({ keys, args, columns = 120 }) => {
  const { env, folder, read } = openProject({ NODE: process.execPath, MAIN, TERM: 'xterm' });
  const command = `stty cols ${columns} rows 40; exec "$NODE" "$MAIN" init`;
  const terminal = spawn('script', ['-qfec', command, '/dev/null'], { cwd: folder, env });
  const init = watchProcess(terminal);
  await eventually('the question', () => init.stdout().includes('Continue?'));
  terminal.stdin.write(keys);
  const { exitCode, stdout: screen } = await init.ended;
  expect(exitCode).toBe(0);
  expect(JSON.parse(read('.mcp.json') || '{}').mcpServers?.['raft-manager'].args).toEqual(args);
  expect(screen.includes('nothing was written')).toBe(args === undefined);
  // The cursor is visible again.
  expect(screen.lastIndexOf('\u001B[?25h')).toBeGreaterThan(screen.lastIndexOf('\u001B[?25l'));
});
