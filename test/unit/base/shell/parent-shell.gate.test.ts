import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type ProgramResult, type ProgramRun, runProgram } from '#base/shell/program.ts';
import { bash, ownFolder, PATH } from '../../../support/shell/playground.ts';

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
      // Perl, because bash ignores SIGQUIT, and is the sh of macOS.
      script: `ulimit -c 0; exec perl -e 'kill ${name} => $$; sleep 1000'`,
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
