import { expect, test } from 'vitest';
import { failsAlike } from '#work/checks/failure-signature.ts';

const failed = (output: string, reason = '"npm test" failed: exit code 1') => ({ reason, output });

test.each([
  {
    why: 'vitest: colors, durations and totals differ',
    base: ' \u276f v.test.js (3 tests | 2 failed) 21ms\n \u00d7 one 16ms\n \u00d7 two 3ms\n Tests  2 failed | 1 passed (3)',
    candidate: ' \u276f v.test.js (9 tests | 1 failed) 8ms\n \u001b[31m\u00d7\u001b[39m two 5ms\n Tests  1 failed (9)',
  },
  {
    why: 'tsc: the error has moved',
    base: "a.ts(2,1): error TS2304: Cannot find name 'x'.",
    candidate: "a.ts(14,3): error TS2304: Cannot find name 'x'.",
  },
  {
    why: 'cargo: another thread and a passing test',
    base: "test one ... FAILED\nthread 'one' (12353) panicked at src/lib.rs:2:18:",
    candidate: "test error ... ok\ntest one ... FAILED\nthread 'one' (977) panicked at src/lib.rs:3:18:",
  },
  {
    why: 'unittest: one of two failures is fixed',
    base: 'FF\nFAIL: test_a (t.T.test_a)\nFAIL: test_b (t.T.test_b)\nRan 2 tests in 0.001s\nFAILED (failures=2)',
    candidate: '.F\nFAIL: test_b (t.T.test_b)\nRan 2 tests in 0.004s\nFAILED (failures=1)',
  },
  {
    why: 'a script: timestamp, checkout, pid and temporary file differ',
    base: '2026-01-02T09:48:55.864 FAIL in /w/r1/merge+/a (pid 127) /tmp/tmp.wjLE',
    candidate: '2026-01-03T10:00:01.002 FAIL in /x/r1/merge2--raft/a (pid 9) /tmp/tmp.d1Eu',
  },
  { why: 'the same unrecognized output', base: 'want 3, got 4 (2 ms)', candidate: 'want 3, got 4 (17 ms)' },
  { why: 'no output', base: '', candidate: '' },
])('alike: $why', ({ base, candidate }) => {
  expect(failsAlike(failed(base), failed(candidate))).toBe(true);
});

test.each([
  { why: 'an additional failure', base: 'not ok 1 - a', candidate: 'not ok 1 - a\nnot ok 2 - status: ok' },
  { why: 'names that differ in a number', base: 'Test 3 failed', candidate: 'Test 4 failed' },
  { why: 'the same error twice', base: 'a.ts(2,1): error X', candidate: 'a.ts(2,1): error X\na.ts(3,1): error X' },
  { why: 'other unrecognized output', base: 'want 3\nnpm error code 1', candidate: 'want 5\nnpm error code 1' },
  { why: 'the known failure is gone', base: 'building\nFAIL a', candidate: 'building' },
  { why: 'a silent failure', base: 'want 3', candidate: '' },
])('not alike: $why', ({ base, candidate }) => {
  expect(failsAlike(failed(base), failed(candidate))).toBe(false);
});

test('the exit code counts only without failure lines, and a timeout always', () => {
  const other = '"npm test" failed: exit code 2';
  expect(failsAlike(failed('FAIL a\nFAIL b', other), failed('FAIL a'))).toBe(true);
  expect(failsAlike(failed('', other), failed(''))).toBe(false);
  expect(failsAlike(failed('FAIL a'), failed('FAIL a', '"npm test" failed: timed out after 30 min'))).toBe(false);
});
