import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { swarmFolder } from '#base/state/state-layout.ts';
import { convertTask } from '#domain/old-records/convert.ts';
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
    saveArchive(folder, { tasks: [{ detail: task }] } as unknown as RunArchive);
    expect(readArchive(folder)?.tasks).toEqual([{ detail: expected }]);
  });
});
