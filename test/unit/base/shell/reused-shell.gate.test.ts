// Also runs with bash as sh: see .ci/bash-as-sh.
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { processStart, reportSessions, signalGroup } from '#base/shell/processes.ts';
import { type ProgramRun, runProgram } from '#base/shell/program.ts';
import { dismissIdleShells } from '#base/shell/reused-shell.ts';
import { eventually } from '../../../support/process/harness.ts';
import { hearing, numberIn, ownFolder, PATH, SETSID } from '../../../support/shell/playground.ts';

function sh(script: string, changed: Partial<ProgramRun> = {}) {
  return runProgram({
    program: 'sh',
    args: ['-c', script],
    environment: { PATH },
    cwd: '/',
    timeoutMs: 60_000,
    signal: new AbortController().signal,
    runsScripts: false,
    ...changed,
  });
}

/** Perl, because `ps` may be missing. */
const GROUP = `perl -e 'print "group=", getpgrp, "\\n"'`;

test('the next program has the same shell, and nothing of the environment or directory of the last', async () => {
  const cwd = ownFolder();
  const script = `${GROUP}; pwd; printf "%s\\n" "$TEXT"`;
  const text = `it's "$HOME" \`id\` \\n\n) é`;
  const first = await sh(script, { cwd, environment: { PATH, TEXT: text, 'not;a name': '', UID: '1000' } });
  const group = `group=${numberIn(first.stdout, 'group')}`;
  expect(first.stdout).toBe(`${group}\n${cwd}\n${text}\n`);
  expect((await sh(script)).stdout).toBe(`${group}\n/\n\n`);
});

test('concurrent programs get their own input, output and status, of any length', async () => {
  const lengths = [0, 1, 35, 36, 37, 4_096, 4_097, 65_536, 3_000_000];
  for (const source of ['input', 'program']) {
    const runs = lengths.map(async (length, at) => {
      let data = '';
      const onData = (text: string) => {
        data += text;
      };
      const input = source === 'input' ? { input: '\0'.repeat(length) } : {};
      const print = source === 'input' ? 'cat' : `perl -e 'print "\\0" x ${length}'`;
      const { end, stderr } = await sh(`${print}; printf ${at} >&2; exit ${at}`, { ...input, onData });
      return { end, stderr, length: data.length };
    });
    expect(await Promise.all(runs)).toEqual(
      lengths.map((length, at) => ({ end: { kind: 'exited', exitCode: at }, stderr: String(at), length })),
    );
  }
});

test.each([1, 1_000])('input that a program leaves unread does not reach the next: %i words', async (count) => {
  await sh(':', { input: 'unread'.repeat(count) });
  expect((await sh('cat', { input: 'own'.repeat(2 * count) })).stdout).toBe('own'.repeat(2 * count));
});

test('a short input arrives unchanged, and the next program has the same shell', async () => {
  const input = `-v it's "$HOME" \`id\` %s \\n\\c\n\x001 é 😀`;
  const { stdout } = await sh(`${GROUP}; cat`, { input });
  expect(stdout).toBe(`${(await sh(GROUP)).stdout}${input}`);
});

test('a session is reported from its first program until its shell is dismissed', async () => {
  dismissIdleShells();
  const reports: unknown[] = [];
  reportSessions((leader, change) => reports.push([leader, change]));
  onTestFinished(() => reportSessions(() => undefined));
  const pid = numberIn((await sh(GROUP)).stdout, 'group');
  await sh(':');
  expect(reports).toEqual([[pid, 'begun']]);
  dismissIdleShells();
  expect(reports).toEqual([
    [pid, 'begun'],
    [pid, 'ended'],
  ]);
});

test('a process that a program leaves behind is killed, and its shell is not used again', async () => {
  const { end, stdout } = await sh(`${GROUP}; sleep 1000 & echo "left=$!"`);
  expect(end).toEqual({ kind: 'exited', exitCode: 0 });
  expect(processStart(numberIn(stdout, 'left'))).toBeUndefined();
  expect(numberIn((await sh(GROUP)).stdout, 'group')).not.toBe(numberIn(stdout, 'group'));
});

test('the output is whole although a daemon keeps the pipes open', async () => {
  const ready = join(ownFolder(), 'ready');
  const daemon = `${SETSID} sh -c 'touch "$READY"; exec sleep 1000' & until [ -e "$READY" ]; do sleep 0.01; done`;
  const { stdout } = await sh(`${daemon}; printf '%-100s end' "daemon=$!"`, { environment: { PATH, READY: ready } });
  process.kill(numberIn(stdout, 'daemon'), 'SIGKILL');
  expect(stdout).toMatch(/ end$/);
});

test('a cancelled program takes no other with it', async () => {
  const cancel = new AbortController();
  const { heard, onOutput } = hearing('ready');
  // Output is passed on with a delay of a few bytes.
  const cancelled = sh('printf "%-100s" ready; sleep 1000', { onOutput, signal: cancel.signal });
  await heard;
  const other = sh('echo other');
  cancel.abort();
  expect((await cancelled).end).toEqual({ kind: 'cancelled' });
  expect([(await other).stdout, (await sh('echo next')).stdout]).toEqual(['other\n', 'next\n']);
});

test('a program whose parent is killed has not succeeded', async () => {
  expect((await sh('kill -KILL $PPID')).end).toMatchObject({ kind: 'signalled' });
});

test.each([
  { why: 'is killed', end: (pid: number) => process.kill(pid, 'SIGKILL') },
  { why: 'is not needed for a while', end: () => undefined },
])('an idle shell that $why ends, and is replaced', async ({ end }) => {
  const pid = numberIn((await sh(GROUP)).stdout, 'group');
  end(pid);
  await eventually('the shell to be collected', () => !signalGroup(pid, 0));
  expect((await sh('echo next')).stdout).toBe('next\n');
});

test.each([
  { why: 'a missing directory', change: () => ({ cwd: join(ownFolder(), 'gone') }), code: 'ENOENT' },
  { why: 'a NUL character in an argument', change: () => ({ args: ['-c', 'echo a\0b'] }), code: 'EINVAL' },
])('$why prevents the start', async ({ change, code }) => {
  expect(await sh('echo ran', change())).toMatchObject({ end: { kind: 'could-not-start', code }, stdout: '' });
});
