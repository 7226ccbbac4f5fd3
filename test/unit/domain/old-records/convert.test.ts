import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { swarmFolder } from '#base/state/state-layout.ts';
import { convertItem, convertRequest, convertTask } from '#domain/old-records/convert.ts';
import type { Review } from '#domain/task/evidence.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { type RunArchive, readArchive, saveArchive } from '#swarm/data-dir/run-folder.ts';
import { TASK } from '../../../support/domain/ended-task.ts';

const note = { at: 1, index: 1, agent: 'ann', text: 'Do b.', isAnswer: true, deliveredAt: 2 } as const;
const result = { status: 'done', summary: 'Did a.\n\nAfter a follow-up:\nDid b.' } as const;
const messages = [{ by: 'ann', at: 1, text: 'Do b.', interrupt: false, deliveredAt: 2 }];
const answered = { result, messages, notes: [note], output: 'Did b.' };
const reason = 'cannot enforce the cost budget: no price; remove the budget with "raft-manager swarm budget --none"';
const attempt = { fence: 1, agent: 'coder', startedAt: 1, endedAt: 2, code: 'QUESTION', usage: null };
const undivided = {
  merged: true,
  notes: [
    { ...note, kind: 'remark', text: 'flaky: a\nThe task lands as one commit instead of one for each item: no time' },
  ],
} as const;
const changes = {
  at: 1,
  index: 1,
  agent: 'a',
  kind: 'remark',
  text: 'The work changes these instructions for agents: CLAUDE.md',
} as const;
const withdraws = { ...changes, text: 'The work no longer changes instructions for agents.' };
const removal = { state: 'cancelled', takesOut: ['i1'], reason: 'the pull request with that work was merged' } as const;
const reviewed = (review: Partial<Review>) => ({ evidence: { approvals: [], reviews: [review as Review] } });

describe.each<{ why: string; stored: Partial<TaskJson>; converted?: object }>([
  {
    why: 'the answer to a message is in the output',
    stored: answered,
    converted: { result: { ...result, answer: 'Did b.' }, notes: [{ ...note, kind: 'message' }] },
  },
  {
    why: "a program's log is no answer",
    stored: { ...answered, output: 'loading\nDid b.' },
    converted: { notes: [{ ...note, kind: 'message' }] },
  },
  {
    why: 'a record whose notes have kinds is not parsed',
    stored: { ...answered, notes: [{ ...note, kind: 'message' }] },
  },
  {
    why: 'the cause is in the reason',
    stored: { state: 'parked', reason },
    converted: { cause: expect.objectContaining({ kind: 'unenforced-budget', limit: { kind: 'cost' } }) },
  },
  { why: 'a stated lack of a cause counts', stored: { state: 'parked', reason, cause: null } },
  { why: 'a note says why a change is undivided', stored: undivided, converted: { whyUndivided: 'no time' } },
  { why: "an agent's note in our words says nothing", stored: { ...undivided, whyUndivided: null } },
  {
    why: 'notes say which instructions are changed',
    stored: { notes: [changes, withdraws] },
    converted: {
      notes: [
        { ...changes, instructions: 'CLAUDE.md' },
        { ...withdraws, instructions: '' },
      ],
    },
  },
  { why: 'an agent cannot withdraw that', stored: { notes: [{ ...changes, instructions: 'CLAUDE.md' }, withdraws] } },
  { why: 'the reason says that a merge has cancelled a removal', stored: removal, converted: { cancelledBy: 'merge' } },
  { why: "a user's reason in our words says nothing", stored: { ...removal, cancelledBy: 'request' } },
  { why: 'only a parked task has a cause', stored: { state: 'cancelled', reason } },
  {
    why: 'the coverage of a review is in its summary',
    stored: reviewed({ summary: '(partial review) Fine.' }),
    converted: reviewed({ summary: 'Fine.', coverage: 'partial' }),
  },
  {
    why: 'a parked attempt has failed',
    stored: { history: [{ ...attempt, outcome: 'failed' }] },
    converted: { history: [{ ...attempt, outcome: 'parked' }] },
  },
])('$why', ({ converted, stored }) => {
  const task = { ...TASK, ...stored };
  const expected = { ...task, ...converted };

  test('in one conversion and in two', () => {
    expect([convertTask(task), convertTask(convertTask(task))]).toEqual([expected, expected]);
  });

  test('in an archive', () => {
    const folder = swarmFolder(mkdtempSync(join(tmpdir(), 'raft-manager-archive-')));
    onTestFinished(() => rmSync(folder.root, { recursive: true }));
    saveArchive(folder, { run: {}, tasks: [{ detail: task }] } as unknown as RunArchive);
    expect(readArchive(folder)?.tasks).toEqual([{ detail: expected }]);
  });
});

test('the output of an old rejection says how many failures of the base are gone', () => {
  const rejection = { code: 'BASE_FAILING', output: 'FAIL b\n[lines with failures of the base that are gone: 2]\n' };
  expect(convertRequest({ rejection } as never).rejection?.fixedOfBase).toBe(2);
});

test.each([
  { text: 'It needs item-1, item-12, which was taken out. See item-3.', items: ['item-1', 'item-12'] },
  { text: 'It needs item-1 to be done first.', items: undefined },
])('an archived item with the reason "$text"', ({ items, text }) => {
  const item = { id: 'item-2', title: '', state: 'unmet', tasks: [], reason: text } as const;
  expect(convertItem(item).cause).toEqual(items && { kind: 'needs', items });
});
