import { describe, expect, onTestFinished, test } from 'vitest';
import { plainLines } from '#base/shell/plain-text.ts';
import { type ProgramResult, type ProgramRun, runProgram } from '#base/shell/program.ts';
import { numberIn, ownFolder, PATH, SETSID } from '../../../support/shell/playground.ts';

/** More than the buffer of a pipe. */
const MUCH = 'x'.repeat(1_000_000);

function sh(script: string, changed: Partial<ProgramRun> = {}): Promise<ProgramResult> {
  return runProgram({
    program: 'sh',
    args: ['-c', script, 'sh'],
    environment: { PATH },
    cwd: '/',
    timeoutMs: 60_000,
    signal: new AbortController().signal,
    ...changed,
  });
}

describe('a program', () => {
  test('gets its arguments unchanged', async () => {
    const args = ['%s\n', '$HOME', 'two words', '--flag=`id`', ''];
    const { stdout } = await sh('', { program: 'printf', args });
    expect(stdout).toBe('$HOME\ntwo words\n--flag=`id`\n\n');
  });

  test.each([
    { why: 'all of it', script: 'wc -c | tr -d " "', input: MUCH, said: '1000000\n' },
    { why: 'text as UTF-8', script: 'cat', input: 'größer\n', said: 'größer\n' },
    { why: 'empty input', script: 'cat; echo end', input: '', said: 'end\n' },
    { why: 'no input at all', script: 'cat; echo end', input: undefined, said: 'end\n' },
    { why: 'without reading it', script: 'echo done', input: MUCH, said: 'done\n' },
    { why: 'after closing it', script: 'exec <&-; echo done', input: MUCH, said: 'done\n' },
  ])('gets its input: $why', async ({ script, input, said }) => {
    const { end, stdout } = await sh(script, input === undefined ? {} : { input });
    expect({ end, stdout }).toEqual({ end: { kind: 'exited', exitCode: 0 }, stdout: said });
  });

  test('that prints faster than its output is processed does not block the event loop', async () => {
    const stop = new AbortController();
    let [charsInTurn, mostCharsInTurn, totalChars] = [0, 0, 0];
    const onOutput = (text: string): void => {
      if (stop.signal.aborted) return;
      plainLines(text);
      charsInTurn += text.length;
      totalChars += text.length;
      mostCharsInTurn = Math.max(mostCharsInTurn, charsInTurn);
      setImmediate(() => {
        charsInTurn = 0;
      });
      if (totalChars > 2_000_000) stop.abort();
    };
    // Lines of four bytes fill the pages of a pipe completely.
    await sh('exec yes abc', { onOutput, signal: stop.signal });
    expect(mostCharsInTurn).toBeLessThanOrEqual(4 * 64 * 1024);
  });

  test('does not wait for a daemon that inherited its input and does not read it', async () => {
    // The program ends only after the daemon has left its process group.
    const daemon = `${SETSID} sh -c 'echo pid=$$ > up; exec sleep 1000' <&0 >/dev/null 2>&1`;
    const { end, stdout } = await sh(`mkfifo up; ${daemon} & cat up`, { cwd: ownFolder(), input: MUCH });
    const pid = numberIn(stdout, 'pid');
    onTestFinished(() => {
      process.kill(pid, 'SIGKILL');
    });
    expect(end).toEqual({ kind: 'exited', exitCode: 0 });
  });

  test('has its output reported as one stream, and standard output alone', async () => {
    let [both, out] = ['', ''];
    await sh('echo out; echo err >&2', {
      onOutput: (text) => {
        both += text;
      },
      onStdout: (text) => {
        out += text;
      },
    });
    expect(out).toBe('out\n');
    expect(both.split('\n').sort()).toEqual(['', 'err', 'out']);
  });

  test('that does not exist is named in the error', async () => {
    const { end } = await sh('', { program: '/nowhere/claude' });
    expect(end).toMatchObject({ kind: 'could-not-start', reason: expect.stringContaining('/nowhere/claude') });
  });
});
