/** Logs and transcripts keep some facts only as text. Each reader must understand its writer, and released data. */

import { expect, test } from 'vitest';
import { heldBackReason, sandboxObstacleIn } from '#base/errors/reasons.ts';
import { denialNotice, isDenialNotice } from '#definitions/agents/final-message.ts';
import { excerptOf, isExcerpt } from '#domain/goal/specification.ts';
import { noteKind, parseCause, withCoverage } from '#domain/old-records/texts.ts';
import { baseFailureNotice, changedFilesNotice, noticeKind } from '#domain/queue/queue-record.ts';
import { isHeldBack } from '#domain/task/decision.ts';
import type { Review } from '#domain/task/evidence.ts';
import { grantNote } from '#domain/task/note.ts';
import { ABANDONED, gateOfSubmission, gateReason, submissionStatus } from '#domain/task/submission-gate.ts';
import { asBlock, hasBlock } from '#prompts/blocks.ts';
import { REPORT, withMarkers } from '#prompts/feedback.ts';
import { causeLines } from '#views/cause-text.ts';
import { reviewHeading, splitCheckOutput, verdictHeading, verifyHeading } from '#views/check-output.ts';
import { nextInstructionNote, readInstructionNote } from '#views/instruction-note.ts';
import { listLabel, stateAndPhase } from '#views/queue-text.ts';
import { reportSections } from '#views/report.ts';
import { noteStop, stopOf } from '#work/attempt/endings/stops.ts';
import { callLine, readCallLine } from '#work/executors/results/call-line.ts';
import { unenforcedBudget } from '#work/executors/results/causes.ts';
import { refusedHostsNote, withSandboxCause } from '#work/sandbox/blocked.ts';
import { TASK } from '../support/domain/ended-task.ts';

const PARKED = { state: 'parked', code: 'NEEDS_APPROVAL', reason: 'other words' } as const;
const holding = (kind: 'content' | 'review') => ({
  evidence: { holds: [{ kind, text: '' }], approvals: [], reviews: [] },
});

test.each([
  { why: 'the hold decides, whatever the reason says', task: holding('content'), isHeld: true },
  { why: 'the reason is enough without holds', task: { reason: heldBackReason('a.ts:7: a token') }, isHeld: true },
  { why: 'so is that of a release, in any state', task: { state: 'queued', reason: 'held back: a.ts' }, isHeld: true },
  { why: 'a dropped task keeps its secret', task: { ...holding('content'), state: 'cancelled' }, isHeld: true },
  { why: 'other holds hide nothing', task: holding('review'), isHeld: false },
  { why: 'approved content is shown', task: { ...holding('content'), state: 'completed' }, isHeld: false },
] as const)('held-back content: $why', ({ isHeld, task }) => {
  expect(isHeldBack({ ...PARKED, ...task })).toBe(isHeld);
});

test.each([
  { why: 'at its gate', reason: gateReason(gateOfSubmission('a.(b)\n')), status: 'waiting' },
  { why: 'in a released log', reason: 'waits for approval: submission k is not complete', status: 'waiting' },
  { why: 'cancelled by the coordinator', reason: ABANDONED, status: 'abandoned' },
  { why: "at a user's gate", reason: gateReason('deploy?'), status: undefined },
])('a task of a large submission: $why', ({ reason, status }) => {
  expect(submissionStatus({ reason })).toBe(status);
});

test('the latest note says which instructions a task changes', () => {
  const note = (fields) => ({ at: 0, index: 0, agent: 'a', ...fields });
  const changed = note(nextInstructionNote([], ['CLAUDE.md', 'a/AGENTS.md']));
  expect(changed.text).toBe('The work changes these instructions for agents: CLAUDE.md, a/AGENTS.md');
  expect(readInstructionNote([changed, note({ text: 'The work no longer changes instructions for agents.' })])).toBe(
    'CLAUDE.md, a/AGENTS.md',
  );
  expect(readInstructionNote([changed, note(nextInstructionNote([changed], []))])).toBeUndefined();
  expect(nextInstructionNote([], [])).toBeUndefined();
});

test('the notices of a merge queue', () => {
  const notices = [
    baseFailureNotice('on a, the base fails: x'),
    baseFailureNotice('x', 'laptop'),
    'the batch was split',
  ];
  expect(notices.map(noticeKind)).toEqual(['base-fails', 'base-fails-on-machine', 'other']);
});

test.each([
  { why: 'short words are whole', summary: 'I need it', parts: undefined },
  {
    why: 'long words are found between semicolons of their own and of the command',
    summary: 'first; then '.repeat(100),
    parts: {
      kind: 'denied',
      problem: 'permission denied: a; b',
      remedy: 'to allow it, run "raft-manager task grant pack"',
    },
  },
  {
    why: 'a command that cannot be granted has a cause',
    summary: 'I need it',
    ungrantable: [{ command: 'a; b', cause: 'a rule denies it' }],
    parts: { kind: 'ungrantable', problem: 'a rule denies it' },
  },
])('the reason of a denial: $why', ({ parts, summary, ungrantable = [] }) => {
  const reported = { result: { status: 'blocked', summary }, ungrantable } as const;
  const { cause, ...stop } = stopOf({ ...reported, denied: ['a; b'] }, TASK.id) ?? {};
  const legacy = { ...TASK, ...reported, ...stop, deniedCommands: ['a; b'] };
  expect(parseCause(legacy)).toEqual(parts);
  expect(causeLines({ ...legacy, ...(cause && { cause }), reason: 'other words' })).toEqual(
    causeLines({ ...legacy, cause: parseCause(legacy) ?? null }),
  );
});

test.each(['question', 'blocked'] as const)('the note of an agent with the status %s', async (status) => {
  const notes = ['a question: why?'];
  await noteStop({ result: { status, summary: 'why?' } }, { note: async (text) => void notes.push(text) });
  expect(notes.map((text) => noteKind({ text }))).toEqual(['remark', 'stop']);
});

test('the notice about denied tools', () => {
  const notices = [denialNotice(['Edit']), denialNotice(['Edit'], ['Edit']), denialNotice(['Edit', 'Bash'], ['Bash'])];
  expect(notices.filter(isDenialNotice)).toEqual([
    '[permission denied for: Edit]',
    '[a hook blocked: Edit]',
    '[permission denied for: Edit; a hook blocked: Bash]',
  ]);
});

test('the headings of checks', () => {
  const texts = [
    'added 3 packages\n',
    `${verifyHeading('npm test')}ok\n`,
    reviewHeading('0123456789abcdef', { agent: 'reviewer', executor: 'codex' }),
    verdictHeading('request-changes', 'two: things\n- a.ts: x\n'),
  ];
  expect(splitCheckOutput(texts.join(''))).toEqual([
    { kind: 'other', text: texts[0] },
    { kind: 'verify', text: texts[1] },
    { kind: 'review', text: texts[2] },
    { kind: 'verdict', text: texts[3], verdict: 'request-changes', summary: 'two: things\n- a.ts: x\n' },
  ]);
});

test.each([
  {
    line: callLine({ name: 'Bash', input: { command: 'a: b' } }),
    call: { text: 'Bash: a: b', name: 'Bash', argument: 'a: b' },
  },
  { line: callLine({ name: 'Read', input: null }), call: { text: 'Read', name: 'Read' } },
  { line: callLine({ name: 'a:b', input: null }), call: { text: 'a:b' } },
  { line: 'see → Bash', call: {} },
])('the tool call in $line', ({ call, line }) => {
  expect({ ...readCallLine(line) }).toEqual(call);
});

test.each(Object.values(REPORT))('a claimant is told how to "%s"', (request) => {
  expect(withMarkers(`${request}.`)).toMatch(/\n- "[A-Z]+/);
});

test('a goal that is only the start of its specification', () => {
  const released = 'a\n\n[This is the start of a longer specification. Each task contains the parts that concern it.]';
  expect([excerptOf('a'), excerptOf(''), released, 'a'].map(isExcerpt)).toEqual([true, true, true, false]);
});

test('a report has the notices about the files that verify has changed', () => {
  const notices = [changedFilesNotice(['a.lock']), 'verify passed, but changed tracked files: b'];
  const items = notices.map((text) => ({ text }));
  expect(reportSections(undefined, [], { notices: ['other', ...notices] })).toMatchObject([
    { key: 'unchecked', items },
  ]);
});

test('a quoted block', () => {
  expect([`It failed:\n${asBlock('output', 'x')}`, 'It failed.'].map(hasBlock)).toEqual([true, false]);
});

test('the hosts that a sandbox has refused', () => {
  expect(withSandboxCause('failed', refusedHostsNote(['a.test:443', 'b.test']))).toContain(
    'to a.test:443, b.test, which',
  );
});

test('a task or a batch that waits for its turn is not shown as verifying', () => {
  const reason = 'waiting for its turn to run verify';
  expect(stateAndPhase({ state: 'running', phase: 'verifying', reason })).toBe('running (waiting to verify)');
  expect([listLabel('verifying', reason), listLabel('verifying', null)]).toEqual(['next', 'verifying']);
});

test('the message of a grant', () => {
  const stored = 'I have allowed these commands for this task. Continue the task. ["make"]';
  expect(grantNote('task', ['make'])).toBe(stored);
  expect([stored, 'Allow it.'].map((text) => noteKind({ text, isAnswer: true }))).toEqual(['grant', 'message']);
});

test('a reason names the kind of limit to remove, and whose it is', () => {
  const reason =
    'cannot enforce the cost budget: Codex does not report this usage; remove the budget with "raft-manager swarm budget --none --run plan-1", or use another executor';
  const words = { why: 'Codex does not report this usage', advice: ', or use another executor' };
  expect(unenforcedBudget('cost', { runId: 'plan-1' }, words)).toEqual({
    reason,
    cause: parseCause({ ...TASK, reason }),
  });
  const limits = ([{}, 'task'] as const).map(
    (owner) => parseCause({ ...TASK, reason: unenforcedBudget('token', owner, words).reason })?.limit,
  );
  expect(limits).toEqual([{ kind: 'token' }, undefined]);
});

test.each([
  { summary: '(partial review) Fine.', coverage: 'partial' },
  { summary: '(may be a partial review) Fine.', coverage: 'unknown' },
  { summary: 'Fine.', coverage: undefined },
])('the summary $summary has the coverage $coverage', ({ coverage, summary }) => {
  expect(withCoverage({ summary } as Review)).toEqual({ summary: 'Fine.', coverage });
});

test('an outage of the sandbox', () => {
  const reasons = ['waiting out an outage (sandbox): add a path', 'waiting out an outage (disk): full'];
  expect(reasons.map(sandboxObstacleIn)).toEqual(['add a path', undefined]);
});
