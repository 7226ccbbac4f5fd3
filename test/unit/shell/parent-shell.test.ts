import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { findParentShell, startUnderShell } from '../../../src/shell/parent-shell.ts';
import { endSession, reportSessions } from '../../../src/shell/processes.ts';
import { type ProgramResult, type ProgramRun, runProgram } from '../../../src/shell/program.ts';
import { loadSpawn } from '../../../src/shell/spawn.ts';
import { bash, hearing, ownFolder, PATH } from '../../support/shell/playground.ts';

function start(program: string, args: readonly string[], changed: Partial<ProgramRun> = {}): Promise<ProgramResult> {
  const signal = new AbortController().signal;
  return runProgram({ program, args, environment: { PATH }, cwd: '/', timeoutMs: 60_000, signal, ...changed });
}

/** Continues the script once it has been stopped. */
const CONTINUED = '(until ps -o stat= -p $$ | grep -q T; do sleep 0.01; done; kill -s CONT $$) & kill -s STOP $$';

describe('the standard streams of a program can be opened by name', () => {
  test.each([
    { script: 'echo one; echo two > /dev/stdout; echo three', stdout: 'one\ntwo\nthree\n', stderr: '' },
    {
      script: 'echo one >&2; echo two > /dev/stderr; echo three >> /dev/stderr',
      stdout: '',
      stderr: 'one\ntwo\nthree\n',
    },
    { script: 'echo one >&2; echo two | tee /dev/stderr', stdout: 'two\n', stderr: 'one\ntwo\n' },
    { script: 'echo one > /dev/fd/2; cat /dev/stdin', stdout: '', stderr: 'one\n' },
  ])('$script', async ({ script, stderr, stdout }) => {
    expect(await bash(script)).toMatchObject({ end: { kind: 'exited', exitCode: 0 }, stdout, stderr });
  });

  test.each([
    { why: 'after a part was read', script: 'read -r _; cat /dev/stdin', input: 'one\ntwo\n', stdout: 'two\n' },
    { why: 'after its end', script: 'cat; cat /dev/stdin', input: 'one\n', stdout: 'one\n' },
    { why: 'more than a pipe holds', script: 'tail -c 2 < /dev/stdin', input: `${'x'.repeat(1e6)}y`, stdout: 'xy' },
  ])('/dev/stdin: $why', async ({ input, script, stdout }) => {
    expect(await start('sh', ['-c', script], { input })).toMatchObject({ end: { exitCode: 0 }, stdout });
  });

  test('without input, standard input is no pipe', async () => {
    expect((await bash('test -c /dev/stdin')).end).toEqual({ kind: 'exited', exitCode: 0 });
  });
});

describe('a program ends with its own exit code or signal', () => {
  test.each([
    ...[126, 127, 130, 137, 141, 143, 163, 255].map((exitCode) => ({
      script: `exit ${exitCode}`,
      end: { kind: 'exited', exitCode },
    })),
    ...['HUP', 'INT', 'QUIT', 'KILL', 'SEGV', 'PIPE', 'TERM'].map((name) => ({
      script: `ulimit -c 0; exec sh -c 'kill -s ${name} $$'`,
      end: { kind: 'signalled', signal: `SIG${name}` },
    })),
    { script: 'kill -s TERM -- -$$; sleep 1000', end: { kind: 'signalled', signal: 'SIGTERM' } },
    { script: `trap '' TERM; kill -s TERM 0; exit 3`, end: { kind: 'exited', exitCode: 3 } },
    { script: `${CONTINUED}; exit 0`, end: { kind: 'exited', exitCode: 0 } },
    { script: `${CONTINUED}; exit 147`, end: { kind: 'exited', exitCode: 147 } },
    { script: `${CONTINUED}; kill -s TERM $$`, end: { kind: 'signalled', signal: 'SIGTERM' } },
    // Ignored, because no terminal could continue the program.
    { script: 'kill -s TSTP $$; exit 3', end: { kind: 'exited', exitCode: 3 } },
  ])('$script', async ({ script, end }) => {
    expect(await bash(script)).toMatchObject({ end, output: '' });
  });
});

test.each([
  { why: 'is not in the PATH', program: 'nothing-has-this-name', code: 'ENOENT' },
  { why: 'is not executable', program: './text', code: 'EACCES' },
  { why: 'is a folder', program: '/usr', code: 'EACCES' },
])('a program that $why does not start', async ({ code, program }) => {
  const cwd = ownFolder();
  writeFileSync(join(cwd, 'text'), 'true');
  const reason = `Command failed with ${code}: ${program} now\nspawn ${program} ${code}`;
  expect((await start(program, ['now'], { cwd })).end).toEqual({ kind: 'could-not-start', code, reason });
});

describe.runIf(process.platform === 'linux')('the parent shell', () => {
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
    const spawn = await loadSpawn();
    const request = { program: 'touch', args: ['ran'], environment: { PATH }, cwd, signal: controller.signal };
    const starting = startUnderShell(request, findParentShell() ?? '', spawn);
    controller.abort();
    const end = await starting;
    expect(end).toEqual({ kind: 'cancelled' });
    expect(readdirSync(cwd)).toEqual([]);
  });

  test('is reported with the program, whose group ends with the session', async () => {
    const reports: [number, string][] = [];
    reportSessions((pid, change) => reports.push([pid, change]));
    onTestFinished(() => reportSessions(() => undefined));
    const { heard, onOutput } = hearing('ready');
    const running = bash('echo $PPID $$ ready; sleep 1000', { onOutput });
    await heard;
    await endSession(reports[0]?.[0] ?? Number.NaN, 60_000);
    const { end, stdout } = await running;
    const pids = stdout.split(' ', 2).map(Number);
    expect(end).toEqual({ kind: 'signalled', signal: 'SIGTERM' });
    expect(reports).toEqual(['begun', 'ended'].flatMap((change) => pids.map((pid) => [pid, change])));
  });
});
