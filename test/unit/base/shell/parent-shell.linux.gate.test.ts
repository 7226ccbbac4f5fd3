import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { findParentShell, startUnderShell } from '#base/shell/parent-shell.ts';
import { endSession, reportSessions } from '#base/shell/processes.ts';
import { type ProgramResult, type ProgramRun, runProgram } from '#base/shell/program.ts';
import { dismissIdleShells } from '#base/shell/reused-shell.ts';
import { bash, hearing, ownFolder, PATH } from '../../../support/shell/playground.ts';

function start(program: string, args: readonly string[], changed: Partial<ProgramRun> = {}): Promise<ProgramResult> {
  const signal = new AbortController().signal;
  return runProgram({ program, args, environment: { PATH }, cwd: '/', timeoutMs: 60_000, signal, ...changed });
}

describe('the parent shell', () => {
  test.each([32, 34, 35, 64])('reports real-time signal %i', async (number) => {
    const { end } = await bash(`kill -n ${number} $$; echo unreachable`);
    expect(end).toEqual({ kind: 'signalled', signal: `signal ${number}` });
  });

  test.each([
    { name: 'KILL', signal: 'SIGKILL' },
    { name: 'RTMIN', signal: 'a signal' },
  ])('takes the program with it when $name kills it', async ({ name, signal }) => {
    expect((await bash(`kill -s ${name} $PPID; sleep 1000`)).end).toEqual({ kind: 'signalled', signal });
  });

  test('passes on the environment, and runs nothing that it names', async () => {
    const file = join(ownFolder(), 'profile');
    writeFileSync(file, 'exit 9');
    const environment = {
      PATH,
      TASK: `it's\n"$HOME" \`id\` \\ größe`,
      EMPTY: '',
      'no-name': '1',
      LC_ALL: 'xx_XX',
      POSIXLY_CORRECT: 'yes',
      BASH_ENV: file,
      'BASH_FUNC_read%%': '() { exit 9; }',
    };
    const { stderr, stdout } = await start('cat', ['/proc/self/environ'], { environment });
    const found = stdout.split('\0').filter((entry) => !/^(PWD=|SHLVL=|$)/.test(entry));
    const given = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
    expect({ found: found.sort(), stderr }).toEqual({ found: given.sort(), stderr: '' });
  });

  test('passes on no second descriptor of a pipe', async () => {
    const { stdout } = await start('sh', ['-c', 'readlink /proc/$$/fd/[0-2] /proc/$$/fd/*; true'], { input: '' });
    // Other descriptors may come from the process that runs the tests.
    const targets = stdout.trim().split('\n');
    const [standard, all] = [targets.slice(0, 3), targets.slice(3)];
    expect(standard).toEqual(Array(3).fill(expect.stringMatching(/^pipe:/)));
    expect(all.filter((target) => standard.includes(target))).toEqual(standard);
  });

  test('never starts a program that is cancelled while the shell starts', async () => {
    const cwd = ownFolder();
    const controller = new AbortController();
    const request = { program: 'touch', args: ['ran'], environment: { PATH }, cwd, signal: controller.signal };
    const starting = startUnderShell(request, findParentShell() ?? '');
    controller.abort();
    const end = await starting;
    expect(end).toEqual({ kind: 'cancelled' });
    expect(readdirSync(cwd)).toEqual([]);
  });

  test('is reported as the session with which the group of the program ends', async () => {
    // The idle shell of an earlier test file would report its end at any time.
    dismissIdleShells();
    const reports: [number, string][] = [];
    reportSessions((pid, change) => reports.push([pid, change]));
    onTestFinished(() => reportSessions(() => undefined));
    const { heard, onOutput } = hearing('ready');
    // Bash can lose a SIGTERM that arrives while it starts a program, so the program itself reports that it runs.
    const program = `'${process.execPath}' -e 'console.log(process.argv[1]); setTimeout(() => 0, 1e6)'`;
    const running = bash(`exec ${program} "$PPID ready"`, { onOutput });
    await heard;
    await endSession(reports[0]?.[0] ?? Number.NaN, 60_000);
    const { end, stdout } = await running;
    const shell = Number.parseInt(stdout, 10);
    expect(end).toEqual({ kind: 'signalled', signal: 'SIGTERM' });
    expect(reports).toEqual(['begun', 'ended'].map((change) => [shell, change]));
  });
});
