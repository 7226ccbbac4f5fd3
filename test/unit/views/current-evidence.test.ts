import { expect, test } from 'vitest';
import { findingsOfTask } from '#domain/findings/collect.ts';
import { isOpenFinding } from '#domain/findings/finding.ts';
import type { Evidence, Hold, Review } from '#domain/task/evidence.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { runArchivesLines } from '#views/archived-files.ts';
import { summarizeEvidence } from '#views/evidence-summary.ts';
import { evidenceLines } from '#views/evidence-text.ts';
import { messagedTasks } from '#views/goal-report.ts';
import { mergedTask, REVIEW } from '../../support/domain/evidence.ts';

const hold = (kind: Hold['kind']): Hold => ({ kind, text: `a hold of kind ${kind}` });
const [WEAKENED, SECRET, UNREVIEWED] = [hold('weakened'), hold('content'), hold('review')];
const approval = (one: Hold, commit = REVIEW.commit) => ({ by: 'ann', at: 50, commit, holds: [one] });
const REQUEST: Review = { ...REVIEW, verdict: 'request-changes', comments: [{ file: 'a.js', text: 'Handle NaN.' }] };
const ESCALATION: Review = { ...REVIEW, verdict: 'escalate' };
/** It starts after the approval. */
const ATTEMPT = { fence: 20, agent: 'n1', outcome: null, startedAt: 60, endedAt: null, code: null, usage: null };

/** `labels` end with `!` if the line is notable. */
test.each<{ why: string; evidence: Partial<Evidence>; task?: Partial<TaskJson>; labels: string }>([
  { why: 'an approved hold', evidence: { holds: [WEAKENED], approvals: [approval(WEAKENED)] }, labels: 'approved!' },
  {
    why: 'an approved hold that a revision has fixed',
    evidence: { approvals: [approval(WEAKENED)] },
    labels: 'earlier approval',
  },
  {
    why: 'a hold that the reviewer has accepted',
    evidence: { holds: [WEAKENED], reviews: [{ ...REVIEW, holds: [WEAKENED] }] },
    labels: 'accepted hold!, reviewer!',
  },
  {
    why: 'revised work that is held for the same hold',
    evidence: { holds: [WEAKENED], approvals: [approval(WEAKENED)] },
    task: { state: 'parked', code: 'NEEDS_APPROVAL', commit: 'revised' },
    labels: 'hold!, earlier approval',
  },
  {
    why: 'a hold that was approved twice',
    evidence: { holds: [WEAKENED], approvals: [approval(WEAKENED), approval(WEAKENED, 'revised')] },
    labels: 'earlier approval, approved!',
  },
  {
    why: 'work that has changed since its reviewer was removed',
    evidence: { reviews: [REQUEST], reviewDropped: true },
    task: { commit: 'revised' },
    labels: 'earlier review, earlier comment, review dropped!',
  },
  {
    why: 'the reviewed commit, after its reviewer was removed',
    evidence: { reviews: [REQUEST], reviewDropped: true },
    task: { commit: REQUEST.commit },
    labels: 'reviewer!, comment!, review dropped!',
  },
  {
    why: 'a withdrawn approval',
    evidence: { approvals: [approval(WEAKENED)], approvalWithdrawn: true },
    labels: 'withdrawn approval',
  },
  ...[SECRET, hold('test-loss')].flatMap((one) => {
    const approvals = [approval(one)];
    const [kept, gone] = [{ holds: [one] }, { holds: [] }];
    return [
      { why: `${one.kind} that was merged`, evidence: { approvals, approved: kept }, labels: 'approved!' },
      {
        why: `${one.kind} that a revision has removed`,
        evidence: { approvals, approved: gone },
        labels: 'earlier approval',
      },
      {
        why: `${one.kind} that has outlasted a message`,
        evidence: { approvals, approved: kept, approvalWithdrawn: true as const },
        labels: 'approved!',
      },
      { why: `${one.kind} in a log without the gate's record`, evidence: { approvals }, labels: 'approval!' },
      {
        why: `${one.kind} in such a log, after a message`,
        evidence: { approvals, approvalWithdrawn: true as const },
        labels: 'approval!',
      },
      {
        why: `${one.kind} that was approved after the gate's record`,
        evidence: { approvals, approved: gone },
        task: { state: 'queued' as const, merged: false, commit: REVIEW.commit },
        labels: 'approved!',
      },
      {
        why: `${one.kind} of a task that ended without changes`,
        evidence: { approvals },
        task: { merged: false, commit: null },
        labels: 'earlier approval',
      },
      { why: `${one.kind} whose approval is not listed`, evidence: { approved: kept }, labels: 'accepted hold!' },
    ];
  }),
  {
    why: 'approved content in work that was approved again for another hold',
    evidence: {
      holds: [WEAKENED],
      approvals: [approval(SECRET), approval(WEAKENED, 'revised')],
      approved: { holds: [SECRET, WEAKENED] },
    },
    labels: 'approved!, approved!',
  },
  {
    why: 'approved content that waits in the merge queue',
    evidence: { approvals: [approval(SECRET)], approved: { holds: [{ ...SECRET, text: 'in other words' }] } },
    task: { state: 'running', merged: false, commit: REVIEW.commit },
    labels: 'approved!',
  },
  {
    why: 'an approval without holds, of work that was revised',
    evidence: { approvals: [{ ...approval(SECRET), holds: [] }], approved: { holds: [] } },
    labels: 'earlier approval',
  },
  {
    why: 'a comment that was addressed',
    evidence: { reviews: [REQUEST, REVIEW] },
    labels: 'earlier review, earlier comment, reviewer',
  },
  {
    why: 'a comment that a user has overruled',
    evidence: { reviews: [REQUEST], approvals: [approval(UNREVIEWED)] },
    labels: 'reviewer!, comment!, approved!',
  },
  {
    why: 'a comment on other work than a user has approved',
    evidence: { reviews: [REQUEST], approvals: [approval(UNREVIEWED, 'revised')] },
    labels: 'earlier review, earlier comment, approved!',
  },
  {
    why: 'an escalation that a later review has replaced',
    evidence: { reviews: [ESCALATION, { ...REVIEW, index: 21 }], approvals: [approval(UNREVIEWED)] },
    task: { history: [ATTEMPT] },
    labels: 'earlier review, reviewer, earlier approval',
  },
  {
    why: 'the holds of a reverted task',
    evidence: { holds: [WEAKENED] },
    task: { revertedBy: 'r/revert-a' },
    labels: 'reverted!, accepted hold',
  },
])('$why is shown as $labels', ({ evidence, labels, task }) => {
  const lines = evidenceLines(mergedTask('a', evidence, task));
  const decisions = lines.filter(({ label }) => !['verify', 'tree', 'batch', 'tests'].includes(label));
  expect(decisions.map(({ isNotable, label }) => `${label}${isNotable ? '!' : ''}`).join(', ')).toBe(labels);
});

test("the reviewer's approval of earlier work is not counted", () => {
  const task = mergedTask('a', { reviews: [REVIEW], approvals: [approval(UNREVIEWED, 'revised')] });
  expect(summarizeEvidence([task]).totals).toEqual([]);
});

test('a current approval names the content that remains, not all that was approved', () => {
  const task = mergedTask('a', {
    approvals: [approval(SECRET)],
    approved: { holds: [{ ...SECRET, text: 'one token' }] },
  });
  expect(summarizeEvidence([task]).notes).toMatchObject([{ text: 'cccccccccccc by ann, waiving: one token' }]);
});

test.each([
  { why: 'a review of revised work closes what it does not repeat', diff: 'revised', open: ['a#2'] },
  { why: 'a reviewer who was not given them closes nothing', diff: 'revised', isBlind: true, open: ['a#1', 'a#2'] },
  { why: 'a second review of the same work closes nothing', diff: REVIEW.diff, open: ['a#1', 'a#2'] },
])('concerns in an old log: $why', ({ diff, isBlind, open }) => {
  const reviews = [
    { ...REQUEST, concerns: ['Slow.', 'Racy.'] },
    { ...REVIEW, diff, concerns: ['Racy.'], ...(!isBlind && { restatesConcerns: true as const }) },
  ];
  const concerns = findingsOfTask(mergedTask('a', { reviews })).filter(({ isChangeRequest }) => !isChangeRequest);
  expect(concerns.filter(isOpenFinding).map(({ id }) => id)).toEqual(open);
});

test('the archives of many tasks get one line', () => {
  const archives = ['a', 'b'].map((task) => ({
    task,
    location: `/archive/r/${task}`,
    files: 2,
    bytes: 1,
    paths: ['x', 'y'],
  }));
  expect(runArchivesLines(archives)).toEqual([
    'archived 4 uncommitted files of 2 tasks in /archive/r (kept for 90 days)',
  ]);
});

const MESSAGE = { by: 'ann', at: 1, text: 'Do b.', interrupt: false, deliveredAt: 2 };

test.each<{ why: string; task: Partial<TaskJson>; count: number }>([
  { why: 'merged work', task: {}, count: 1 },
  { why: 'reverted work', task: { revertedBy: 'undo' }, count: 0 },
  { why: 'work that is not merged', task: { merged: false, state: 'parked' }, count: 0 },
  { why: 'a check', task: { role: 'tester' }, count: 0 },
  { why: 'an agent that has not received it', task: { messages: [{ ...MESSAGE, deliveredAt: null }] }, count: 0 },
])('whether a message overrides the plan: $why', ({ count, task }) => {
  expect(messagedTasks([{ ...mergedTask('a', {}), messages: [MESSAGE], ...task }])).toHaveLength(count);
});
