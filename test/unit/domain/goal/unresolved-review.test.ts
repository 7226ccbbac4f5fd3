import { expect, test } from 'vitest';
import { planContextOf } from '#domain/machine/plan-context.ts';
import { toDetail } from '#domain/task/task-json.ts';
import { GoalLog } from '../../../support/domain/goal-log.ts';
import { iterated, restored } from '../../../support/domain/log.ts';
import { BASE } from '../../../support/domain/merge-log.ts';

const REQUEST = 'request-changes';
const COMMENTS = [{ file: 'a.js', text: 'It loses data.' }];
const UNRESOLVED_REVIEWS = [{ task: 'a', prompt: 'Save it.', comments: COMMENTS }];

/** An attempt of `a` that gets these verdicts, and is parked with a hold of this kind. */
function stopAfter(log: GoalLog, verdicts: readonly string[], kind = 'review'): void {
  const [held, commit] = [log.held('a'), 'c'.repeat(40)];
  const review = { diff: 'd'.repeat(64), start: BASE, commit, summary: 'no', agent: 'r', executor: 'x', holds: [] };
  for (const verdict of verdicts) {
    log.ok({ kind: 'start-review', ...held, commit, output: '', commentsUpTo: 0 });
    if (verdict === 'none') continue;
    log.ok({
      kind: 'record-review',
      ...held,
      call: `${log.index}`,
      review: { ...review, verdict, comments: COMMENTS },
    });
  }
  const work = { branch: 'a', commit, merged: false, verified: false, checks: { holds: [{ kind, text: 'no' }] } };
  log.stop('a', { code: 'NEEDS_APPROVAL', work });
}

/** `a` is reviewed only for findings, and was stopped. `b` has no reviewer, and has not started. */
function stopped({ goal = {}, hold = 'review', level = 10, spec = {}, verdicts = [REQUEST, REQUEST, REQUEST] } = {}) {
  const log = new GoalLog(goal);
  log.ok({ kind: 'raise-level', level });
  log.add('a', { review: { agent: 'strict', when: 'findings' } }, { prompt: 'Save it.', ...spec });
  log.add('b');
  stopAfter(log, verdicts, hold);
  return log;
}

function expectBound(log: GoalLog, id: string): void {
  const task = log.task(`r/${id}`);
  expect(task.spec.worktree?.review).toEqual({ agent: 'strict' });
  expect(planContextOf(task, log.machine).unresolvedReviews).toEqual(UNRESOLVED_REVIEWS);
}

test.each([
  { why: 'an escalation', verdicts: [REQUEST, REQUEST, 'escalate'] },
  { why: 'an escalation after the last request', verdicts: [REQUEST, REQUEST, REQUEST, 'escalate'] },
  { why: 'a disputed request below level 10', verdicts: [REQUEST], level: 9 },
  { why: 'a review without a verdict', verdicts: [REQUEST, REQUEST, REQUEST, 'none'] },
  { why: 'held-back content', hold: 'content' },
  { why: 'the last request below level 10', level: 9 },
  { why: 'the last request without a planner', goal: { planner: undefined } },
  { why: 'the last request without retries', spec: { retries: 0 } },
])('$why goes to the user', (row) => {
  const log = stopped(row);
  expect([log.states, log.task('r/a').unresolvedReview]).toEqual([{ a: 'parked', b: 'queued' }, undefined]);
});

test.each([
  { why: 'the last request', verdicts: [REQUEST, REQUEST, REQUEST] },
  { why: 'a request that the author disputes', verdicts: [REQUEST] },
])('$why goes to the planner once', ({ verdicts }) => {
  const log = stopped({ verdicts });
  log.propose('a');
  expect(log.task('r/a').reviews).toHaveLength(verdicts.length);
  stopAfter(log, [REQUEST, REQUEST]);
  expect(log.states).toEqual({ a: 'parked', b: 'queued', replan: 'completed' });
  expectBound(log, 'a');
});

test.each(['a', 'b', 'new'])('the unresolved review binds the work that the planner gives to task %s', (id) => {
  const log = stopped();
  log.propose(id);
  expectBound(log, id);
});

test('the unresolved review binds the planner of another task, also after the user has dropped the work', () => {
  const log = stopped();
  log.ok({ kind: 'cancel', taskId: 'r/a' });
  log.stop('b');
  log.propose('new');
  expectBound(log, 'new');
});

test('once its task is completed, the unresolved review binds only the tasks that were planned before', () => {
  const log = stopped();
  log.propose({ id: 'after', dependsOn: ['a'] });
  log.ok({ kind: 'complete', ...log.held('a'), work: { branch: 'a', merged: false, verified: false } });
  log.stop('b');
  log.propose('new');
  expectBound(log, 'after');
  const task = log.task('r/new');
  expect([task.spec.worktree?.review, planContextOf(task, log.machine).unresolvedReviews]).toEqual([
    undefined,
    undefined,
  ]);
});

test('if the planner proposes nothing, there are no further rounds, and the user can approve the work', () => {
  const log = stopped();
  log.propose();
  expect(toDetail(log.task('r/a')).unresolvedReviewIndex).toBeUndefined();
  log.ok({ kind: 'approve', taskId: 'r/a', by: 'ann' });
  expect(log.task('r/a').approvals).toMatchObject([{ holds: [{ kind: 'review' }] }]);
});

test.each([
  {
    why: 'keeps the unresolved review if the prompt is the original',
    prompt: 'Save it.',
    unresolvedReviews: UNRESOLVED_REVIEWS,
  },
  { why: 'ends the unresolved review if the prompt is new', prompt: 'Print it.', unresolvedReviews: undefined },
])("a user's edit of the task file $why", ({ unresolvedReviews, prompt }) => {
  const log = stopped();
  log.propose('a');
  log.ok({ kind: 'revise', task: { ...log.task('r/a').spec, prompt } });
  expect(planContextOf(log.task('r/a'), log.machine).unresolvedReviews).toEqual(unresolvedReviews);
});

test('a replica that loads a snapshot has the unresolved review', () => {
  const log = stopped();
  const [replica, from] = [restored([...iterated(log.machine.capture())]), log.index];
  log.propose('a', 'new');
  for (const entry of log.entries.slice(from)) replica.apply(entry);
  expect(replica.stateHash).toBe(log.machine.stateHash);
});
