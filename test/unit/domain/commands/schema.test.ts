import { describe, expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_COMMAND_BYTES } from '#base/limits/log.ts';
import { encodeEnvelope } from '#domain/commands/codec.ts';
import { parseCommand } from '#domain/commands/schema.ts';

const submit = (spec: unknown) => ({ kind: 'submit', key: 'k', tasks: [spec] });

/** The error for an invalid input. */
function refusal(input: unknown): SwarmError {
  try {
    parseCommand(input);
  } catch (error) {
    if (error instanceof SwarmError) return error;
    throw error;
  }
  throw new Error('was not refused');
}

test('defaults are filled in', () => {
  expect(parseCommand(submit({ id: 'a' }))).toEqual({
    kind: 'submit',
    key: 'k',
    tasks: [{ id: 'a', title: 'a', requires: [], priority: 'normal', dependsOn: [], env: {} }],
  });
});

describe('the output of an attempt', () => {
  const stream = '\u{1f600}'.repeat(40_000);
  const hook = { hook: 'pre', outcome: 'succeeded', durationMs: 1, stdout: stream, stderr: stream };
  const report = (hooks: number) => ({
    kind: 'complete',
    taskId: 'a',
    fence: 1,
    output: `x${stream}`,
    hooks: Array.from({ length: hooks }, () => hook),
  });

  test.each([
    { why: 'two hooks keep 64 Ki of each stream', hooks: 2, kept: 64 * 1024 },
    { why: 'more hooks share the limit', hooks: 8, kept: 16 * 1024 },
  ])('is truncated to fit one command: $why', ({ hooks, kept }) => {
    const body = parseCommand(report(hooks));
    expect(body).toMatchObject({
      hooks: expect.arrayContaining([expect.objectContaining({ stdout: stream.slice(0, kept) })]),
    });
    expect(encodeEnvelope({ at: 1, body }).byteLength).toBeLessThan(MAX_COMMAND_BYTES);
  });

  test('is never truncated within a character', () => {
    expect(parseCommand(report(0))).toMatchObject({ output: `x${stream.slice(0, 64 * 1024 - 2)}` });
  });
});

test('paths are normalized', () => {
  const command = { kind: 'reserve', reservationId: 'r', holder: 'w', paths: ['./src//a/', 'merge'] };
  expect(parseCommand(command)).toMatchObject({ paths: ['src/a/**', 'merge'], mode: 'exclusive' });
});

describe('invalid client input', () => {
  test.each([
    { why: 'not an object', input: 7, says: 'command: ' },
    { why: 'an unknown kind', input: { kind: 'explode' }, says: 'kind: ' },
    {
      why: 'an id with a space',
      input: submit({ id: 'a b' }),
      says: 'tasks[0].id: expected 1 to 64 characters',
    },
    { why: 'an id of 65', input: submit({ id: 'a'.repeat(65) }), says: 'tasks[0].id: ' },
    { why: 'an unknown key', input: submit({ id: 'a', retry: 1 }), says: 'retry' },
    { why: 'an invalid variable name', input: submit({ id: 'a', env: { '1A': '' } }), says: 'tasks[0].env' },
    {
      why: 'NUL in a variable',
      input: submit({ id: 'a', env: { A: '\0' } }),
      says: 'tasks[0].env.A: environment values must not contain NUL',
    },
    { why: 'an undefined field', input: submit({ id: 'a', run: undefined }), says: 'tasks[0].run: ' },
    { why: 'no tasks', input: { kind: 'submit', key: 'k', tasks: [] }, says: 'tasks: ' },
    { why: 'a lease of a millisecond', input: { kind: 'configure', leaseMs: 1 }, says: 'leaseMs: ' },
    {
      why: 'a head that is a branch',
      input: { kind: 'start-queue', queue: 'r', head: 'main' },
      says: 'head: expected a full commit id',
    },
    {
      why: 'a batch of 0',
      input: submit({ id: 'a', worktree: { run: 'r', base: 'a'.repeat(40), batch: 0 } }),
      says: 'tasks[0].worktree.batch: ',
    },
    { why: 'a fence of 0', input: { kind: 'start', taskId: 'a', fence: 0 }, says: 'fence: ' },
    {
      why: 'a path outside',
      input: { kind: 'reserve', reservationId: 'r', holder: 'w', paths: ['../x'] },
      says: 'paths[0]: expected a path or glob inside the repository',
    },
  ])('$why', ({ input, says }) => {
    const error = refusal(input);
    expect([error.code, error.message]).toEqual(['BAD_INPUT', expect.stringContaining(says)]);
  });

  test('is reported with five errors at most, and the number of the others', () => {
    const tasks = Array.from({ length: 7 }, () => ({ id: '' }));
    expect(refusal({ kind: 'submit', key: 'k', tasks }).message).toMatch(/; and 2 more$/);
  });
});
