import { expect, test } from 'vitest';
import { levelOf } from '#domain/commands/level.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { spendingOf } from '#domain/run/spending.ts';
import { freshBudget } from '#domain/task/lifecycle.ts';
import { spentBeforeRetry, spentByAgent } from '#domain/task/review.ts';
import { toDetail, toJson } from '#domain/task/task-json.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { bytesOf, iterated, replay, restored } from '../../../support/domain/log.ts';
import { BASE, commitId, MergeLog } from '../../../support/domain/merge-log.ts';

const COMMIT = commitId(7);
const [DIFF, OTHER_DIFF] = ['a'.repeat(64), 'b'.repeat(64)];
const WORK = { branch: 'a', commit: COMMIT, merged: false, verified: false };

const costing = (costMicros: number) => ({ ...NO_USAGE, costMicros });

/** A log whose task `a` has a reviewer. */
class ReviewLog extends MergeLog {
  constructor(review = {}, worktree = {}, level?: number) {
    super();
    if (level !== undefined) this.ok({ kind: 'raise-level', level });
    this.add('a', { review, ...worktree });
  }

  startReview(more = {}): void {
    this.ok({ kind: 'start-review', ...this.held('a'), commit: COMMIT, output: 'done', commentsUpTo: 0, ...more });
  }

  verdict(verdict: string, more = {}) {
    const by = { agent: 'reviewer', executor: 'codex' };
    const review = { diff: DIFF, start: BASE, commit: COMMIT, verdict, summary: 's', comments: [], holds: [], ...by };
    return { kind: 'record-review', ...this.held('a'), call: `call-${this.index}`, review, ...more } as const;
  }

  review(verdict: string): void {
    this.startReview();
    this.ok(this.verdict(verdict));
  }

  enqueueCode(requested = {}): string {
    return this.code(this.request('a', { requested: { commit: COMMIT, start: BASE, ...requested } }));
  }
}

test.each([
  { why: 'no verdict', verdicts: [], reviewed: DIFF, code: 'WRONG_STATE' },
  { why: 'a request for changes', verdicts: ['request-changes'], reviewed: DIFF, code: 'WRONG_STATE' },
  { why: 'an approval of another diff', verdicts: ['approve'], reviewed: OTHER_DIFF, code: 'WRONG_STATE' },
  { why: 'a superseded approval', verdicts: ['approve', 'escalate'], reviewed: DIFF, code: 'WRONG_STATE' },
  { why: 'an approval', verdicts: ['request-changes', 'approve'], reviewed: DIFF, code: 'ok' },
])('enqueue after $why: $code', ({ code, reviewed, verdicts }) => {
  const log = new ReviewLog();
  for (const verdict of verdicts) log.review(verdict);
  expect([log.enqueueCode(), log.enqueueCode({ reviewed })]).toEqual(['WRONG_STATE', code]);
});

test('a commit that a user has approved needs no verdict, and neither does a request without changes', () => {
  const log = new ReviewLog();
  expect(log.enqueueCode({ commit: BASE })).toBe('ok');
  log.ok({ kind: 'fail', ...log.held('a'), reason: 'escalated', next: 'park', work: { ...WORK, checks: {} } });
  log.ok({ kind: 'approve', taskId: 'r/a', by: 'ann' });
  const merged = commitId(8);
  const requests = [{ commit: merged }, { commit: merged, reviewed: COMMIT }, {}];
  expect(requests.map((requested) => log.enqueueCode(requested))).toEqual(['WRONG_STATE', 'ok', 'ok']);
});

test.each([8, 9])('at level %i, a message withdraws an approval once the agent has received it', (level) => {
  const log = new ReviewLog();
  log.ok({ kind: 'raise-level', level });
  log.ok({ kind: 'fail', ...log.held('a'), reason: 'held', next: 'park', work: { ...WORK, checks: {} } });
  log.ok({ kind: 'approve', taskId: 'r/a', by: 'ann' });
  log.at += 1;
  log.ok({ kind: 'comment', taskId: 'r/a', by: 'ann', text: 'Wait, keep the table.' });
  expect(toDetail(log.task('r/a')).approvedCommit).toBe(COMMIT);
  log.ok({ kind: 'record-delivery', ...log.held('a'), commentsUpTo: log.index });
  const { approvedCommit, evidence } = toDetail(log.task('r/a'));
  expect([approvedCommit, evidence?.approvalWithdrawn]).toEqual([undefined, true]);
});

test.each([
  { why: 'git alone has made it', worktree: { reverts: BASE }, verdicts: [], code: 'ok' },
  { why: 'the task reverts nothing', worktree: {}, verdicts: [], code: 'WRONG_STATE' },
  { why: 'changes were requested', worktree: { reverts: BASE }, verdicts: ['request-changes'], code: 'WRONG_STATE' },
])('enqueue of a plain revert without an approval, if $why: $code', ({ code, verdicts, worktree }) => {
  const log = new ReviewLog({}, worktree);
  log.ok({ kind: 'raise-level', level: 9 });
  for (const verdict of verdicts) log.review(verdict);
  expect([log.enqueueCode(), log.enqueueCode({ isPlainRevert: true })]).toEqual(['WRONG_STATE', code]);
});

test('members of an earlier level do not know plain reverts', () => {
  const request = new ReviewLog().request('a', { requested: { commit: COMMIT, start: BASE, isPlainRevert: true } });
  expect(levelOf(parseCommand(request))).toBe(9);
});

test('members of an earlier level do not know the record of approved work', () => {
  const request = new ReviewLog().request('a');
  const work = { ...request.work, checks: { approved: { holds: [] } } };
  expect(levelOf(parseCommand({ ...request, work }))).toBe(9);
});

test('members of an earlier level do not know restated concerns', () => {
  const command = new ReviewLog().verdict('approve');
  expect(levelOf(parseCommand({ ...command, review: { ...command.review, restatesConcerns: true } }))).toBe(9);
});

test.each([{ coverage: 'partial' }, { comments: [{ file: 'a.js', text: 'no', finding: 'a#1' }] }])(
  'members of an earlier level do not know a review with %j',
  (fields) => {
    const command = new ReviewLog().verdict('approve');
    expect(levelOf(parseCommand({ ...command, review: { ...command.review, ...fields } }))).toBe(11);
  },
);

test('a verdict needs the lease and a started review, and is recorded once', () => {
  const log = new ReviewLog();
  expect(log.code(log.verdict('approve'))).toBe('WRONG_STATE');
  log.startReview();
  expect(toJson(log.task('r/a')).phase).toBe('review');
  const verdict = log.verdict('approve', { usage: costing(5) });
  expect([verdict, verdict].map((command) => log.code(command))).toEqual(['ok', 'ok']);
  expect(log.task('r/a')).toMatchObject({ reviews: { length: 1 }, stage: 'working', usage: { costMicros: 5 } });
  log.loseLease('a');
  expect(log.code(verdict)).toBe('STALE_FENCE');
});

test("the usage of a review that dies counts for the task and the run, apart from the agent's", () => {
  const log = new ReviewLog();
  log.startReview({ usage: costing(100) });
  for (const [call, cost] of [
    ['x', 10],
    ['x', 30],
    ['y', 5],
  ] as const) {
    log.ok({ kind: 'record-review', ...log.held('a'), call, usage: costing(cost) });
  }
  log.loseLease('a');
  const record = log.task('r/a');
  expect([record.usage, log.machine.runs.get('r')?.usage]).toEqual([costing(135), costing(135)]);
  expect(spentBeforeRetry({ ...record, ...freshBudget(record) })).toEqual(costing(100));
  expect(spentByAgent(record)).toEqual(costing(100));
  expect(spendingOf(toJson(record)).map(({ agent, usage }) => [agent, usage.costMicros])).toEqual([
    ['claimant', 100],
    ['reviewer', 35],
  ]);
  const copy = restored([...iterated(log.machine.capture())]);
  expect([bytesOf(copy), bytesOf(replay(log.entries))]).toEqual([bytesOf(log.machine), bytesOf(log.machine)]);
});

test.each<{ why: string; isKept: boolean; act(log: ReviewLog): unknown }>([
  { why: 'a lost lease', isKept: true, act: (log) => log.loseLease('a') },
  { why: 'an approval', isKept: true, act: (log) => log.ok(log.verdict('approve')) },
  { why: 'a request for changes', isKept: false, act: (log) => log.ok(log.verdict('request-changes')) },
  { why: 'a comment', isKept: false, act: (log) => log.ok({ kind: 'comment', taskId: 'r/a', by: 'ann', text: 'x' }) },
  { why: 'a new prompt', isKept: false, act: (log) => revise(log, { prompt: 'other' }) },
  { why: 'no reviewer', isKept: true, act: (log) => revise(log, { worktree: { run: 'r', base: BASE } }) },
])('after $why, the next attempt skips the agent: $isKept', ({ act, isKept }) => {
  const log = new ReviewLog();
  log.startReview();
  act(log);
  expect(toDetail(log.task('r/a')).pendingReview?.commit).toBe(isKept ? COMMIT : undefined);
});

function revise(log: ReviewLog, changed: object): void {
  log.ok({ kind: 'revise', task: { ...log.task('r/a').spec, ...changed } });
}

test('the evidence shows a dropped review until the task has a reviewer again', () => {
  const log = new ReviewLog();
  const dropped = (id: string) => toJson(log.task(id)).evidence?.reviewDropped;
  const worktree = { run: 'r', base: BASE };
  revise(log, { worktree });
  revise(log, { prompt: 'other' });
  expect(dropped('r/a')).toBe(true);
  expect(restored([...iterated(log.machine.capture())]).tasks.get('r/a')?.reviewDropped).toBe(true);
  revise(log, { worktree: { ...worktree, review: {} } });
  expect(dropped('r/a')).toBeUndefined();
  log.add('b');
  log.ok({ kind: 'revise', task: { ...log.task('r/b').spec, prompt: 'other' } });
  expect(dropped('r/b')).toBeUndefined();
});

test('a new prompt voids an approval', () => {
  const log = new ReviewLog();
  log.review('approve');
  revise(log, { prompt: 'other' });
  expect(log.enqueueCode({ reviewed: DIFF })).toBe('WRONG_STATE');
});

test("a usage limit during a review pauses the reviewer's account", () => {
  const log = new ReviewLog({ executor: 'codex' });
  log.startReview();
  log.ok({ kind: 'release', ...log.held('a'), hold: { code: 'USAGE_LIMIT', until: log.at + 1, reason: 'limit' } });
  expect(log.machine.holds).toMatchObject([{ account: 'codex' }]);
});

const PASSES = {
  due: {
    pass: { state: 'due', authorCommit: COMMIT },
    author: { start: BASE, result: { status: 'done', summary: '' }, commentsUpTo: 0 },
  },
  done: { pass: { state: 'done', authorCommit: COMMIT, commit: COMMIT } },
  failed: { pass: { state: 'not-done', reason: 'it failed' } },
};

function afterPass(states: readonly string[], review: object = { when: 'findings' }): ReviewLog {
  const log = new ReviewLog(review, { secondPass: true }, 11);
  for (const state of states) log.code({ kind: 'record-pass', ...log.held('a'), ...PASSES[state] });
  return log;
}

test.each([
  { why: 'no pass', states: [], code: 'WRONG_STATE' },
  { why: 'a running pass', states: ['due'], code: 'WRONG_STATE' },
  { why: 'a pass that never began', states: ['done'], code: 'WRONG_STATE' },
  { why: 'a finished pass', states: ['due', 'done'], code: 'ok' },
  { why: 'a late beginning', states: ['due', 'done', 'due'], code: 'ok' },
  { why: 'another pass after a failed one', states: ['due', 'failed', 'due', 'done'], code: 'WRONG_STATE' },
  { why: 'a failed pass and a full review', states: ['due', 'failed'], approved: {}, code: 'ok' },
  {
    why: 'a failed pass and a review of holds',
    states: ['due', 'failed'],
    approved: { scope: 'holds' },
    code: 'WRONG_STATE',
  },
  {
    why: 'a failed pass and a partial review',
    states: ['due', 'failed'],
    approved: { coverage: 'partial' },
    code: 'WRONG_STATE',
  },
  { why: 'a finished pass and a review of holds', states: ['due', 'done'], approved: { scope: 'holds' }, code: 'ok' },
  {
    why: 'the same under `review: true`',
    states: ['due', 'done'],
    review: {},
    approved: { scope: 'holds' },
    code: 'WRONG_STATE',
  },
])('with `secondPass`, enqueue after $why: $code', ({ approved, code, review, states }) => {
  const log = afterPass(states, review);
  if (approved) {
    log.startReview();
    const command = log.verdict('approve');
    log.ok({ ...command, review: { ...command.review, ...approved } });
  }
  expect(log.enqueueCode({ reviewed: DIFF })).toBe(code);
});

test('a finished pass outlasts a revision of settings, but not other work', () => {
  const log = afterPass(['due', 'done']);
  const { taskId } = log.held('a');
  const after = (change: object) => {
    log.ok({ kind: 'revise', task: { ...log.machine.tasks.get(taskId)?.spec, ...change } });
    return log.machine.tasks.get(taskId)?.secondPass?.state;
  };
  expect([after({ retries: 5 }), after({ prompt: 'other work' })]).toEqual(['done', undefined]);
});
