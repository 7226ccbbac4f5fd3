import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { describe, expect, test } from 'vitest';
import { decodeEnvelope, encodeEnvelope, isWellFormed } from '#domain/commands/codec.ts';
import type { Envelope } from '#domain/commands/command.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { NO_USAGE, partialUsage } from '#domain/task/usage.ts';
import { Log } from '../../../support/domain/log.ts';

const plain = new Packr({ useRecords: false });
const fence = { taskId: 'a', fence: 7 };
const hooks = [{ hook: 'post', outcome: 'timed-out', durationMs: 2 ** 40, stdout: 'é\u{1f600}', stderr: '' }];
const held = { queue: 'r', fence: 9 };
const [from, to] = ['a'.repeat(40), 'b'.repeat(64)];
const work = { branch: 'raft/r/task/a', commit: to, merged: false, verified: false };
const rejection = { code: 'BASE_FAILING', reason: 'red', output: '', head: from };

/** One command of each kind, with and without its optional fields. */
const COMMANDS = [
  { kind: 'submit', key: 'k', tasks: [{ id: 'a' }] },
  {
    kind: 'submit',
    key: 'k',
    tasks: [
      {
        id: 'a',
        title: 'A',
        prompt: 'p',
        run: 'r',
        requires: ['x'],
        priority: 'high',
        dependsOn: ['b'],
        timeoutMs: 1,
        retries: 0,
        env: { A: 'b' },
        gate: 'g',
      },
    ],
  },
  { kind: 'assign', assignments: [{ taskId: 'a', instanceId: 'w' }] },
  { kind: 'claim', requestId: 'r', claimant: { id: 'w', capabilities: ['x'] } },
  { kind: 'claim', requestId: 'r', claimant: { id: 'w', capabilities: [] }, taskId: 'a', leaseMs: 1_000 },
  { kind: 'start', ...fence },
  { kind: 'renew', tasks: [fence], reservations: [{ reservationId: 'r', fence: 8 }] },
  { kind: 'note', ...fence, text: 'x'.repeat(300) },
  { kind: 'note', ...fence, text: 'x', whyUndivided: 'no time', instructions: '' },
  { kind: 'complete', ...fence, exitCode: -1, output: 'x', hooks },
  { kind: 'fail', ...fence, reason: 'r', next: 'park' },
  { kind: 'release', ...fence },
  { kind: 'cancel', taskId: 'a' },
  { kind: 'retry', taskId: 'a' },
  { kind: 'approve', taskId: 'a', by: 'ann' },
  { kind: 'expire', ...fence, renewedAt: 9 },
  { kind: 'register', instanceId: 'w', agent: 'a', capabilities: ['x'], capacity: 3, life: 'l' },
  { kind: 'unregister', instanceId: 'w', life: 'l', cause: 'lost' },
  { kind: 'pause', reason: 'look' },
  { kind: 'resume' },
  { kind: 'configure', maxActive: 4, attempts: 2, leaseMs: 500 },
  { kind: 'reserve', reservationId: 'r', holder: 'w', paths: ['src'], task: fence, leaseMs: 500 },
  { kind: 'release-reservation', reservationId: 'r', fence: 2 },
  { kind: 'expire-reservation', reservationId: 'r', fence: 2, renewedAt: 2 },
  { kind: 'session-open', sessionId: 's' },
  { kind: 'session-expire', sessionId: 's', lastIndex: 4 },
  { kind: 'enrol', name: 'builder' },
  { kind: 'announce', memberId: 'builder.7', url: 'ws://localhost:7000' },
  { kind: 'retire', memberId: 'builder.7' },
  { kind: 'revise', task: { id: 'a', title: 'a', requires: [], priority: 'normal', dependsOn: [], env: {} } },
  { kind: 'prioritize', taskId: 'a', priority: 'low' },
  { kind: 'comment', taskId: 'a', by: 'ann', text: 'well done' },
  { kind: 'comment', taskId: 'a', by: 'ann', text: 'stop', interrupt: true },
  { kind: 'record-delivery', taskId: 'a', fence: 3, commentsUpTo: 7 },
  { kind: 'grant', taskId: 'a', by: 'ann', commands: ['npm ci'], scope: 'run' },
  { kind: 'raise-level', level: 2 },
  { kind: 'checkpoint', full: true },
  { kind: 'start-run', key: 'k', name: 'r', plan: { settings: '' } },
  {
    kind: 'start-run',
    key: 'k',
    name: 'r',
    taken: ['r-2'],
    plan: { file: 'plan.yaml', base: 'c'.repeat(40), into: 'main', leaseMs: 500, sharesBudget: true, settings: '{}' },
    adopt: true,
    maxTokens: 1,
    maxCostMicros: null,
  },
  { kind: 'close-run', runId: 'r', fence: 2 },
  { kind: 'stop-run', runId: 'r', fence: 2 },
  { kind: 'report-run', runId: 'r', fence: 2, reason: 'outage' },
  { kind: 'report-run', runId: 'r', fence: 2, reason: '', timeReserve: { limit: 4, kept: 1 } },
  { kind: 'settle-checks', runId: 'r', fence: 2, before: { verify: 'a' }, after: { setup: 'b' }, settings: '{}' },
  {
    kind: 'add-usage',
    taskId: 'r/a',
    usage: { turns: 1, inputTokens: 2, outputTokens: 3, cacheReadTokens: 0, cacheWriteTokens: 0, costMicros: 4 },
  },
  { kind: 'renew-run', runId: 'r', fence: 2 },
  { kind: 'take-run', runId: 'r', fence: 2, host: 'beta', helpers: 'all', isStandIn: true },
  { kind: 'expire-run', runId: 'r', fence: 2, renewedAt: 3 },
  { kind: 'start-run', key: 'k', name: 'r', plan: { settings: '{}', sharing: { host: 'alpha', helpers: 'all' } } },
  {
    kind: 'register',
    instanceId: 'w',
    agent: 'a',
    capabilities: [],
    capacity: 1,
    life: 'l',
    machine: 'beta',
    isJoined: true,
    declined: [2],
    executor: 'codex',
    clone: '/repo',
  },
  { kind: 'fail', ...fence, reason: 'r', isDeclined: true },
  { kind: 'finish-run', runId: 'r', fence: 2 },
  { kind: 'cancel-run', runId: 'r', reason: 'wrong plan' },
  { kind: 'land-run', runId: 'r', result: { into: 'main', pullRequest: 'https://example.com/1', error: 'none' } },
  { kind: 'delete-run', runId: 'r' },
  { kind: 'submit', key: 'k', tasks: [{ id: 'r/a', dependsOn: ['r/b'] }] },
  { kind: 'claim', requestId: 'r', claimant: { id: 'w', capabilities: [] }, runId: 'r' },
  { kind: 'register', instanceId: 'w', agent: 'a', capabilities: [], capacity: 1, life: 'l', runKey: 'k' },
  { kind: 'pause', reason: 'look', runId: 'r' },
  { kind: 'resume', runId: 'r' },
  { kind: 'configure', runId: 'r', maxTokens: 1 },
  {
    kind: 'submit',
    key: 'k',
    tasks: [{ id: 'a', worktree: { run: 'r', base: from, history: 'merge', batch: 1, reverts: to } }],
  },
  { kind: 'report-capacity', ...fence, use: 'none' },
  { kind: 'report-usage', ...fence, workedMs: 3_600_000, usage: NO_USAGE },
  { kind: 'report-queue', queue: 'r', fence: 2, verifyTime: { taskId: 'a', durationMs: 0 } },
  { kind: 'report-phase', ...fence, phase: 'setup', waitsFor: 'a lock' },
  {
    kind: 'record-pass',
    ...fence,
    pass: { state: 'due', authorCommit: to },
    author: { start: from, result: { status: 'done', summary: 's' }, commentsUpTo: 0 },
  },
  { kind: 'report-usage', ...fence, usage: partialUsage(NO_USAGE) },
  { kind: 'start-review', ...fence, commit: to, output: 'done', commentsUpTo: 0 },
  {
    kind: 'record-review',
    ...fence,
    call: 'c1',
    review: {
      diff: 'd'.repeat(64),
      start: from,
      commit: to,
      verdict: 'request-changes',
      summary: 'wrong',
      comments: [{ file: 'a.js', line: 1, text: 'fix it' }],
      agent: 'reviewer',
      executor: 'codex',
      model: 'm',
      holds: [{ kind: 'weakened', text: 'a test is skipped' }],
    },
  },
  { kind: 'enqueue', ...fence, work, requested: { commit: to, start: from }, commentsUpTo: 0 },
  {
    kind: 'enqueue',
    ...fence,
    work,
    exitCode: 0,
    hooks,
    requested: { commit: to, start: from, onto: from, isPlainRevert: true },
    commentsUpTo: 3,
    hasPostHook: true,
  },
  { kind: 'withdraw', ...fence },
  { kind: 'start-queue', queue: 'r', head: from, task: fence },
  { kind: 'take-queue', queue: 'r', holder: 'w' },
  { kind: 'take-queue', queue: 'r', holder: 'w', isLastResort: true },
  { kind: 'report-queue', ...held, base: { commit: to, taskId: 'a' } },
  { kind: 'report-queue', ...held },
  { kind: 'report-queue', ...held, splitReason: 'it failed', advice: 'name the tests' },
  {
    kind: 'report-queue',
    ...held,
    verifying: ['r/a'],
    waitsFor: '',
    base: { commit: from, failure: 'red' },
    output: 'x',
  },
  { kind: 'release-queue', ...held },
  { kind: 'expire-queue', ...held, renewedAt: 9 },
  {
    kind: 'decide-merge',
    ...held,
    from,
    to,
    tasks: [{ taskId: 'a', index: 8, commit: to }],
    rewritten: [],
    verified: false,
  },
  {
    kind: 'decide-merge',
    ...held,
    from,
    to,
    tasks: [],
    rewritten: [{ from, to }],
    verified: true,
    output: '',
    flaky: 'red',
  },
  { kind: 'record-merge', ...held, head: to, notice: 'moved' },
  { kind: 'reject-merge', ...held, taskId: 'a', index: 8, rejection },
  {
    kind: 'reject-merge',
    ...held,
    taskId: 'a',
    index: 8,
    rejection: { ...rejection, ignored: ['dist'], isBaseRed: true },
  },
  { kind: 'decide-landing', ...held, into: 'main', to },
];

const envelopeOf = (body: unknown): Envelope => ({
  at: 1_700_000_000_000,
  session: { id: 's', sequence: 2, ack: 1 },
  body: parseCommand(body),
});

describe('every command', () => {
  test.each(COMMANDS)('is decoded as it was encoded: $kind', (body) => {
    const envelope = envelopeOf(body);
    expect(decodeEnvelope(encodeEnvelope(envelope))).toEqual(envelope);
  });

  test.each(COMMANDS)('is refused with an extra field, or with one missing: $kind', (body) => {
    const envelope = envelopeOf(body);
    const strange = { ...envelope, body: { ...envelope.body, extra: 1 } };
    expect(decodeEnvelope(plain.pack(strange))).toBe(undefined);
    const kindOnly = { ...envelope, body: { kind: body.kind } };
    const needsMore = body.kind !== 'resume' && body.kind !== 'configure';
    expect(decodeEnvelope(plain.pack(kindOnly)) === undefined).toBe(needsMore);
  });
});

describe('untrusted bytes', () => {
  test.each([
    { why: 'nothing', bytes: [] },
    { why: 'a count without items', bytes: [0xdd, 0xff, 0xff, 0xff, 0xff] },
    { why: 'a map length without entries', bytes: [0xdf, 0x01, 0x00, 0x00, 0x00, 0x01] },
    { why: 'a text longer than the remaining bytes', bytes: [0xdb, 0x7f, 0xff, 0xff, 0xff, 0x61] },
    { why: 'deeply nested lists', bytes: Array.from({ length: 10_000 }, () => 0x91) },
    { why: 'two values', bytes: [0x01, 0x02] },
    { why: 'a map whose key is a list', bytes: [0x81, 0x90, 0x01] },
    { why: 'a map without its last value', bytes: [0x82, 0xa1, 0x61, 0x01, 0xa1, 0x62] },
    { why: 'an extension', bytes: [0xd6, 0xff, 0, 0, 0, 0] },
    { why: 'the reserved byte', bytes: [0xc1] },
  ])('are not decoded: $why', ({ bytes }) => {
    expect(isWellFormed(Uint8Array.from(bytes))).toBe(false);
    expect(decodeEnvelope(Uint8Array.from(bytes))).toBe(undefined);
  });

  test('MessagePack of other encoders is well-formed', async () => {
    await fc.assert(
      fc.property(fc.jsonValue({ maxDepth: 4 }), (value) => {
        expect(isWellFormed(plain.pack(value))).toBe(true);
      }),
    );
  });

  const seedOfBytes = fc.constantFrom(...COMMANDS.map((body) => encodeEnvelope(envelopeOf(body))));
  const damaged = fc
    .tuple(seedOfBytes, fc.array(fc.tuple(fc.nat(400), fc.nat(255)), { minLength: 1, maxLength: 4 }))
    .map(([bytes, edits]) => {
      const copy = Uint8Array.from(bytes);
      for (const [at, byte] of edits) copy[at % copy.length] = byte;
      return copy;
    });

  test('the machine answers without throwing, and all machines answer alike', async () => {
    await fc.assert(
      fc.property(fc.array(fc.oneof(fc.uint8Array({ maxLength: 60 }), damaged), { maxLength: 20 }), (blobs) => {
        const [one, other] = [new Log(), new Log()];
        for (const blob of blobs) expect(one.append(blob)).toEqual(other.append(blob));
        expect(one.machine.stateHash).toBe(other.machine.stateHash);
      }),
      { numRuns: 1_500 },
    );
  });

  test('bytes that are no command are refused as BAD_INPUT', () => {
    const log = new Log();
    const { result, events } = log.append(plain.pack({ at: 1, body: { kind: 'explode' } }));
    expect(result).toEqual({ ok: false, code: 'MALFORMED', message: 'entry 1 holds no task command' });
    expect([events, log.machine.appliedIndex]).toEqual([[], 1]);
  });
});

test.each([
  { why: 'a short text, which msgpackr encodes itself', start: 'a' },
  { why: 'a long text, which Node encodes', start: 'a'.repeat(100) },
])('half a character is stored as U+FFFD in $why', ({ start }) => {
  const comment = (text: string) => ({ at: 1, body: { kind: 'comment', taskId: 'a', by: 'ann', text } }) as const;
  expect(encodeEnvelope(comment(`${start}\ud83d 👩 \udc69`))).toEqual(
    encodeEnvelope(comment(`${start}\uFFFD 👩 \uFFFD`)),
  );
});
