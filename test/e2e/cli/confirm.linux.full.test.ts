import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { shellWord } from '#base/values/shell-word.ts';
import { layOutSwarm } from '../../security/trust/state-repository.ts';
import { watchProcess } from '../../support/process/command.ts';
import { eventually, MAIN, ok, openProject } from '../../support/process/harness.ts';

const HIDE_CURSOR = '\u001B[?25l';
const SHOW_CURSOR = '\u001B[?25h';

/** Runs `up` in a pseudo-terminal on a state directory of unknown origin, and types `keys` at the prompt. */
async function answerUp(keys: string, directory = 'state') {
  const project = openProject();
  const [state, trace] = [join(project.folder, directory), join(project.folder, 'trace')];
  await layOutSwarm(state, { trace, url: 'ws://127.0.0.1:9' });
  const command = [process.execPath, MAIN, 'up'].map(shellWord).join(' ');
  const terminal = spawn('script', ['-qfec', `stty cols 200 rows 50; exec ${command}`, '/dev/null'], {
    cwd: project.folder,
    env: { ...project.env, RAFT_MANAGER_DIR: state, SHELL: '/bin/sh', TERM: 'xterm-256color' },
  });
  const up = watchProcess(terminal);
  await eventually('the prompt', () => up.stdout().includes('run its pending tasks? [y/N]'));
  terminal.stdin.write(keys);
  const { exitCode, stdout: screen } = await up.ended;
  return { exitCode, project, screen, trace };
}

test.each([
  { why: 'Enter alone', keys: '\r' },
  { why: 'no', keys: 'n\r' },
  { why: 'pasted text that contains a y', keys: 'cat tasks.yaml\r' },
  { why: 'Ctrl-C, even after a y', keys: 'y\u0003' },
  { why: 'the end of input', keys: '\u0004' },
])('"up" does not trust a state directory after $why', async ({ keys }) => {
  const { exitCode, project, screen, trace } = await answerUp(keys);
  expect({ exitCode, hasRun: existsSync(trace) }).toEqual({ exitCode: 2, hasRun: false });
  expect(screen).toContain('[DATA_FOREIGN]');
  expect(screen.lastIndexOf(SHOW_CURSOR)).toBeGreaterThan(screen.lastIndexOf(HIDE_CURSOR));
  expect(await project.run(['status'])).toMatchObject({ stderr: expect.stringContaining('[DATA_FOREIGN]') });
});

test('"up" runs the tasks of a state directory after a yes', async () => {
  const { exitCode, project, trace } = await answerUp('y\r');
  expect(exitCode).toBe(0);
  await eventually('the pending task to run', () => existsSync(trace));
  await ok(project, ['down']);
});

test('the prompt escapes control characters in the path', async () => {
  const { screen } = await answerUp('\r', 'a\u001B[2Jb');
  expect(screen.slice(0, screen.indexOf('[y/N]'))).toContain('a\\u001b[2Jb');
  expect(screen).not.toContain('\u001B[2J');
});
