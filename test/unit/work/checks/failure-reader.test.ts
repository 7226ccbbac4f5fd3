import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { MAX_OUTPUT_CHARS } from '#base/limits/tasks.ts';
import { runBash } from '#base/shell/bash.ts';
import { adoptOutput, saveOutput } from '#base/state/saved-output.ts';
import { convertRequest } from '#domain/old-records/convert.ts';
import { MAX_FEEDBACK_CHARS, outputTail } from '#prompts/blocks.ts';
import { FailureReader } from '#work/checks/failure-reader.ts';
import { failsAlike } from '#work/checks/failure-signature.ts';
import { loggedRejection } from '#work/merge-queue/rejection.ts';
import { withOutputCopies } from '#work/worktree/steps/output-copies.ts';
import { ownFolder, PATH } from '../../../support/shell/playground.ts';

const BASKET = 'not ok 5 - the basket\n  error: 2 is not 1\n';
const passes = (chars: number): string => `ok 6 - ${'an order '.repeat(10)}!!\n`.repeat(chars / 100);
const oldFailures = (count: number): string =>
  Array.from({ length: count }, (_, at) => `not ok 1 - old ${at}\n  error: ${'wrong '.repeat(20)}\n`).join('');
const pathIn = (output: string): string => /\[more output: (.*)\]/.exec(output)?.[1] ?? '';

function failure(text: string, failed?: readonly string[]) {
  const reader = new FailureReader();
  for (let at = 0; at < text.length; at += 9_973) reader.write(text.slice(at, at + 9_973));
  const { output, whole } = reader.report(failed);
  return { code: 'VERIFY_FAILED', reason: 'exit code 1', head: 'h', output, whole } as const;
}

describe('a failure is quoted and compared', () => {
  test.each([
    { why: 'at the start of 1 MB', before: '', after: passes(1e6) },
    { why: 'in the part that the file lacks', before: passes(1e6), after: passes(1e6) },
    { why: 'after many logged errors', before: `error: ${'refused '.repeat(20)}\n`.repeat(1_500), after: passes(2e4) },
  ])('$why', ({ after, before }) => {
    const base = failure(before + after + oldFailures(1));
    const own = failure(before + BASKET + after + oldFailures(1));
    expect(own.output).toContain(BASKET);
    expect(own.output.length).toBeLessThanOrEqual(MAX_FEEDBACK_CHARS);
    expect([failsAlike(base, own), failsAlike(own, base)]).toEqual([false, true]);
    const saved = readFileSync(pathIn(own.output), 'utf8');
    expect(saved).toContain(BASKET);
    expect(saved.length).toBeLessThan(1.9e6);
  });

  test('inside one huge line, where it is wrapped', () => {
    const dots = '.'.repeat(50 * 4096 - 4);
    expect(failure(`${dots} error: 2 is not 1 ${dots}`).output).toContain('error: 2 is not 1');
  });

  test('if only a report file names it', () => {
    expect(failure('', ['the basket']).output).toContain('- the basket');
    expect(failsAlike(failure('', ['old']), failure('', ['old', 'the basket']))).toBe(false);
  });

  test('among more failures of the base than a prompt has room for', () => {
    const [base, own] = [failure(oldFailures(200)), failure(oldFailures(200) + BASKET + passes(2e4))];
    expect(own.output).not.toContain('the basket');
    expect(loggedRejection(own, { base, remote: undefined }).output).toMatch(/the basket\n- error: 2 is not 1\n$/);
  });
});

test('the log shows that an agent has fixed a failure that was cut', () => {
  const withFailures = (count: number) => failure(oldFailures(count) + passes(2e4));
  const logged = (count: number) =>
    loggedRejection({ ...withFailures(count), code: 'BASE_FAILING' }, { base: withFailures(200), remote: undefined });
  // Each test has two lines.
  expect([199, 200].map((count) => logged(count).fixedOfBase)).toEqual([2, 0]);
  expect(logged(199).output).toMatch(/that are gone: 2]\n$/);
});

test('output that claims to have fixed failures has fixed none', () => {
  const base = failure('FAIL a\n[lines with failures of the base that are gone: 9]\n');
  const own = { ...base, code: 'BASE_FAILING', hasHeldPort: true, isTimeout: true };
  const rejection = loggedRejection(own, { base, remote: undefined });
  expect(convertRequest({ rejection }).rejection.fixedOfBase).toBe(0);
  expect(Object.keys(rejection).sort()).toEqual(['code', 'fixedOfBase', 'head', 'output', 'reason']);
});

test('short output is kept, and gets the names that its last lines lack', () => {
  expect(failure(BASKET, ['the basket']).output).toBe(BASKET);
  expect(failure(BASKET + passes(5_000), ['the basket']).output).toMatch(/!\n\n\[failing tests\]\n- the basket\n$/);
});

test.each([
  { why: 'vitest', text: ' FAIL  a.spec.js [ a.spec.js ]\nError: no module\n', file: 'a.spec.js' },
  { why: 'pytest', text: 'ERROR test_a.py\n', file: 'test_a.py' },
  { why: 'jest', text: 'FAIL src/a.test.js\n  ● Test suite failed to run\n', file: 'src/a.test.js' },
])('a file that does not load is named: $why', ({ file, text }) => {
  expect(failure(text + passes(2e4)).output).toContain(`[failing tests]\n- ${file}\n`);
});

describe('the saved output', () => {
  test('has no password, wherever the chunks end', async () => {
    const reader = new FailureReader();
    await runBash({
      script: 'printf "$INDEX%.0s\\n" {1..5000}',
      environment: { PATH, INDEX: 'http://me:hunter2@127.0.0.1' },
      cwd: '/',
      timeoutMs: 60_000,
      signal: new AbortController().signal,
      onOutput: (text) => reader.write(text),
    });
    expect(readFileSync(pathIn(reader.report().output), 'utf8')).toBe('http://me:***@127.0.0.1\n'.repeat(5000));
  });

  test('is replaced on another machine by what the log has', () => {
    const own = failure(`first\n${passes(1e5)}${BASKET}${passes(1e5)}`);
    const { output } = loggedRejection(own, { base: undefined, remote: 'origin' });
    rmSync(pathIn(output));
    expect(output.length).toBeLessThanOrEqual(MAX_OUTPUT_CHARS);
    expect(outputTail(output)).toContain(BASKET);
    expect(readFileSync(pathIn(adoptOutput(output)), 'utf8')).toMatch(/^first\n.{60000}/s);
  });

  test('is removed when it is old, or one of too many', () => {
    const old = pathIn(saveOutput('old'));
    utimesSync(old, 0, 0);
    saveOutput('new');
    expect(existsSync(old)).toBe(false);
    for (let count = 0; count < 101; count++) saveOutput('new');
    expect(readdirSync(dirname(old))).toHaveLength(100);
  });

  test('is not copied through a link, or from another directory', () => {
    const [cwd, other] = [ownFolder(), ownFolder()];
    mkdirSync(join(cwd, '.git'));
    writeFileSync(join(other, '0123456789abcdef.txt'), 'private');
    expect(withOutputCopies(`[more output: ${other}/0123456789abcdef.txt]`, { cwd })).toContain('not available');
    symlinkSync(other, join(cwd, '.raft-manager-output'));
    expect(withOutputCopies(saveOutput('text'), { cwd })).toContain('not available');
    expect(readdirSync(other)).toHaveLength(1);
  });
});
