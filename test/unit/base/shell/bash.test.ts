import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { MAX_OUTPUT_CHARS } from '#base/limits/tasks.ts';
import { freezeClock } from '../../../support/freeze-clock.ts';
import { bash, hearing, ownFolder, PATH } from '../../../support/shell/playground.ts';

describe('a script', () => {
  test.each([
    { why: 'succeeds with exit code 0', script: 'true', end: { kind: 'exited', exitCode: 0 } },
    { why: 'fails with its exit code', script: 'exit 7', end: { kind: 'exited', exitCode: 7 } },
    { why: 'stops at the first failure', script: 'false; echo on', end: { kind: 'exited', exitCode: 1 } },
    {
      why: 'fails when a part of a pipe fails',
      script: 'false | true',
      end: { kind: 'exited', exitCode: 1 },
    },
    { why: 'fails on an unset variable', script: 'echo "$NOT_SET"', end: { kind: 'exited', exitCode: 1 } },
    { why: 'fails on a syntax error', script: 'if then', end: { kind: 'exited', exitCode: 2 } },
    { why: 'succeeds when it is empty', script: '', end: { kind: 'exited', exitCode: 0 } },
    {
      why: 'can be killed by a signal',
      script: 'kill -s KILL $$',
      end: { kind: 'signalled', signal: 'SIGKILL' },
    },
  ])('$why: $script', async ({ script, end }) => {
    const result = await bash(script);
    expect(result.end).toEqual(end);
    expect(result.stdout).toBe('');
  });

  test('gets an empty standard input, not the terminal of the node', async () => {
    const { end, stdout } = await bash('cat; echo done');
    expect({ end, stdout }).toEqual({ end: { kind: 'exited', exitCode: 0 }, stdout: 'done\n' });
  });

  test('gets only the given environment', async () => {
    process.env.RAFT_MANAGER_TEST_SECRET = 'secret';
    const { stdout } = await bash('env', { environment: { PATH, GREETING: 'hello' } });
    delete process.env.RAFT_MANAGER_TEST_SECRET;
    const names = stdout.split('\n').map((line) => line.split('=')[0]);
    // The last three are bash's own.
    expect(names.filter((name) => name !== '').sort()).toEqual(['GREETING', 'PATH', 'PWD', 'SHLVL', '_']);
  });

  test('runs in the given folder', async () => {
    const folder = ownFolder();
    const { stdout } = await bash('pwd -P', { cwd: folder });
    expect(stdout).toBe(`${folder}\n`);
  });

  test('leaves no temporary file behind', async () => {
    const folder = ownFolder();
    const before = process.env.TMPDIR;
    process.env.TMPDIR = folder;
    const { stdout } = await bash('ls -ld "$0" "$(dirname "$0")" | cut -c 1-10');
    if (before === undefined) delete process.env.TMPDIR;
    else process.env.TMPDIR = before;
    expect(stdout).toBe('drwx------\n-rw-------\n');
    expect(readdirSync(folder)).toEqual([]);
  });
});

describe('a script that cannot run', () => {
  test.each([
    { why: 'a missing folder', cwd: 'gone' },
    { why: 'a folder that is a file', cwd: 'file' },
  ])('is reported with its reason: $why', async ({ cwd }) => {
    const folder = ownFolder();
    writeFileSync(join(folder, 'file'), '');
    const { end } = await bash('echo on', { cwd: join(folder, cwd) });
    expect(end).toMatchObject({ kind: 'could-not-start', reason: expect.stringContaining(join(folder, cwd)) });
  });

  test('is reported with its reason: an environment larger than the system allows', async () => {
    // Linux allows 128 KiB for one variable, and macOS 1 MiB for all.
    const environment = { PATH, MUCH: 'x'.repeat(2 * 1024 * 1024) };
    const { end } = await bash('echo on', { environment });
    expect(end).toMatchObject({ kind: 'could-not-start', reason: expect.stringContaining('E2BIG') });
  });

  test('is reported with its reason: no bash in the PATH', async () => {
    const empty = ownFolder();
    const { end } = await bash('echo on', { environment: { PATH: empty } });
    expect(end).toMatchObject({
      kind: 'could-not-start',
      reason: `cannot run the script: bash was not found in PATH (${empty}); install bash or add its directory to PATH`,
    });
  });

  test.each([
    { why: 'NUL in a value', environment: { PATH, A: 'x\0y' } },
    { why: 'NUL in a name', environment: { PATH, 'A\0': 'x' } },
    { why: 'a name that would set another variable', environment: { PATH, 'BASH_ENV=/canary': 'x' } },
    { why: 'an empty name', environment: { PATH, '': 'x' } },
  ])('is refused as BAD_INPUT: $why', async ({ environment }) => {
    const cwd = ownFolder();
    await expect(bash('touch ran', { environment, cwd })).rejects.toMatchObject({ code: 'BAD_INPUT' });
    expect(readdirSync(cwd)).toEqual([]);
  });

  test('does not start when it was already cancelled', async () => {
    const cwd = ownFolder();
    const { end, output } = await bash('touch ran', { cwd, signal: AbortSignal.abort() });
    expect({ end, output }).toEqual({ end: { kind: 'cancelled' }, output: '' });
    expect(readdirSync(cwd)).toEqual([]);
  });
});

describe('output', () => {
  test('is kept per stream, and combined in the order in which it arrived', async () => {
    const cwd = ownFolder();
    const first = hearing('one');
    const second = hearing('two');
    const onOutput = (text: string): void => {
      first.onOutput(text);
      second.onOutput(text);
    };
    const script = 'mkfifo a b; echo one; read -r _ < a; echo two >&2; read -r _ < b; echo three';
    const running = bash(script, { cwd, onOutput });
    await first.heard;
    await writeFile(join(cwd, 'a'), '\n');
    await second.heard;
    await writeFile(join(cwd, 'b'), '\n');
    const { stdout, stderr, output } = await running;
    expect({ stdout, stderr }).toEqual({ stdout: 'one\nthree\n', stderr: 'two\n' });
    expect(output).toBe('one\ntwo\nthree\n');
  });

  test('is complete when a character arrives in two parts with output of the other stream in between', async () => {
    const cwd = ownFolder();
    const { heard, onOutput } = hearing('between');
    const script = `mkfifo go; printf '\\xf0\\x9f'; echo between >&2; read -r _ < go; printf '\\x97\\xb3'`;
    const running = bash(script, { cwd, onOutput });
    await heard;
    await writeFile(join(cwd, 'go'), '\n');
    const { stdout, output } = await running;
    expect(stdout).toBe('🗳');
    expect(output).toBe('between\n🗳');
  });

  test('shows an incomplete character', async () => {
    expect(await bash(`printf 'a\\xe2\\x82'`)).toMatchObject({ stdout: 'a\ufffd', output: 'a\ufffd' });
  });

  test('keeps the end of each stream, and the length of the dropped part', async () => {
    const { stdout, stderr, output } = await bash('seq 1 200000; echo "the end"; echo short >&2');
    expect(stdout.length).toBeLessThanOrEqual(MAX_OUTPUT_CHARS);
    expect(stdout.length).toBeGreaterThan(MAX_OUTPUT_CHARS - 100);
    expect(stdout.endsWith('199999\n200000\nthe end\n')).toBe(true);
    const [notice = '', ...lines] = stdout.split('\n');
    const dropped = Number(/^\[(\d+) earlier characters discarded\]$/.exec(notice)?.[1]);
    const printed = Array.from({ length: 200_000 }, (_, at) => `${at + 1}\n`).join('');
    expect(dropped + lines.join('\n').length).toBe(`${printed}the end\n`.length);
    expect(stderr).toBe('short\n');
    expect(output.length).toBeLessThanOrEqual(MAX_OUTPUT_CHARS);
  });

  test('never starts within a character', async () => {
    const { stdout } = await bash(`yes 🗳 | tr -d '\\n' | head -c 400000`);
    expect(Buffer.from(stdout).toString()).toBe(stdout);
    expect(stdout).not.toContain('\ufffd');
  });

  test('of any length needs a bounded buffer', async () => {
    const { end, stdout } = await bash('head -c 200000000 /dev/zero | tr "\\0" x');
    expect(end).toEqual({ kind: 'exited', exitCode: 0 });
    expect(stdout.length).toBeLessThanOrEqual(MAX_OUTPUT_CHARS);
  });

  test('of a process that ends just after the script is complete', async () => {
    freezeClock();
    // It prints only after the script has ended, so killing it with the script would lose the line.
    const { stdout } = await bash(
      'exec > >(while kill -0 $$ 2> /dev/null; do :; done; read -r line; echo "late: $line"); echo hello',
    );
    expect(stdout).toBe('late: hello\n');
  });

  test('of a `tee` that the script does not wait for is complete', async () => {
    freezeClock();
    const cwd = ownFolder();
    const { stdout } = await bash('exec > >(tee log); seq 1 5000', { cwd });
    const expected = Array.from({ length: 5000 }, (_, at) => `${at + 1}\n`).join('');
    expect(stdout).toBe(expected);
    expect(readFileSync(join(cwd, 'log'), 'utf8')).toBe(expected);
  });
});
