import { beforeEach, describe, expect, test } from 'vitest';
import { PROMPT_WORK, WORKTREE_WORK } from '#domain/task/task.ts';
import { toJson } from '#domain/task/task-json.ts';
import { Log } from '../../../support/domain/log.ts';

const BASE = 'a'.repeat(40);
const COMMIT = 'b'.repeat(40);
const worktree = { run: 'r1', base: BASE, verify: 'npm test' };
const work = { branch: 'raft/r1/task/a', commit: COMMIT, merged: false, verified: true };

let log: Log;
beforeEach(() => {
  log = new Log();
  log.ok({ kind: 'raise-level', level: 5 });
  log.submit({ id: 'a', prompt: 'work', worktree });
});

function assign(): number {
  log.register('w', { capabilities: [PROMPT_WORK, WORKTREE_WORK], capacity: 1 });
  return log.ok({ kind: 'assign', assignments: log.machine.plan(log.at) }).assigned[0]?.fence ?? 0;
}

describe('a task in a worktree', () => {
  test('is only for outside agents that ask for it, as others would work in the folder of the user', () => {
    const claimant = { id: 'session', capabilities: [] };
    expect(log.code({ kind: 'claim', requestId: 'r', claimant })).toBe('NOTHING_READY');
    const able = { ...claimant, capabilities: [WORKTREE_WORK] };
    expect(log.ok({ kind: 'claim', requestId: 'r', claimant: able }).taskId).toBe('a');
  });

  const merged = { ...work, merged: true };
  const unchanged = { branch: work.branch, merged: false, verified: false };
  test.each([
    { why: 'merged and verified', level: 6, report: { work: merged }, state: 'completed' },
    { why: 'unchanged', level: 6, report: { work: unchanged }, state: 'completed' },
    { why: 'silent about its work', level: 6, report: {}, state: 'assigned' },
    { why: 'not merged', level: 6, report: { work }, state: 'assigned' },
    { why: 'merged without verify', level: 6, report: { work: { ...merged, verified: false } }, state: 'assigned' },
    { why: 'silent, as in the logs of level 5', level: 5, report: {}, state: 'completed' },
  ])('is $state after a completion that is $why', ({ level, report, state }) => {
    log.ok({ kind: 'raise-level', level });
    const code = log.code({ kind: 'complete', taskId: 'a', fence: assign(), ...report });
    expect(code).toBe(state === 'completed' ? 'ok' : 'WRONG_STATE');
    expect(log.task('a').phase.state).toBe(state);
  });

  test('shows its commit and that it was merged', () => {
    log.ok({ kind: 'complete', taskId: 'a', fence: assign(), work: { ...work, merged: true } });
    expect(toJson(log.task('a'))).toMatchObject({ branch: work.branch, commit: COMMIT, merged: true, verified: true });
  });

  test('has a diffstat and follow-ups from level 6', () => {
    const counted = { ...work, merged: true, diffstat: { files: 2, insertions: 3, deletions: 0 } };
    const complete = { kind: 'complete', taskId: 'a', fence: assign(), work: counted } as const;
    const followUp = { kind: 'submit', key: 'k', tasks: [{ id: 'b', prompt: 'more', continues: 'a' }] } as const;
    expect([log.code(complete), log.code(followUp)]).not.toContain('ok');
    log.ok({ kind: 'raise-level', level: 6 });
    expect([log.code(complete), log.code(followUp)]).toEqual(['ok', 'ok']);
    expect(toJson(log.task('a')).diffstat).toEqual(counted.diffstat);
  });

  test('approval of a parked task applies to the commit that the person saw', () => {
    const parked = { next: 'park', code: 'NEEDS_APPROVAL', reason: 'it deletes tests/a.test.ts' };
    log.ok({ kind: 'fail', taskId: 'a', fence: assign(), ...parked, work });
    log.ok({ kind: 'approve', taskId: 'a', by: 'ann' });
    const { approvedCommit, phase, reason } = log.task('a');
    expect({ approvedCommit, state: phase.state, reason }).toEqual({
      approvedCommit: COMMIT,
      state: 'queued',
      reason: 'approved by ann',
    });
  });

  test.each([
    { why: 'ends with a new prompt', level: 8, task: { prompt: 'other work' }, approvedCommit: undefined },
    { why: 'outlasts a new title', level: 8, task: { title: 'other' }, approvedCommit: COMMIT },
    {
      why: 'outlasts a new prompt in the logs of level 7',
      level: 7,
      task: { prompt: 'other work' },
      approvedCommit: COMMIT,
    },
  ])('the approval of a commit $why', ({ approvedCommit, level, task }) => {
    log.ok({ kind: 'raise-level', level });
    log.ok({ kind: 'fail', taskId: 'a', fence: assign(), next: 'park', code: 'NEEDS_APPROVAL', reason: 'held', work });
    log.ok({ kind: 'approve', taskId: 'a', by: 'ann' });
    log.ok({ kind: 'revise', task: { ...log.task('a').spec, ...task } });
    expect(log.task('a').approvedCommit).toBe(approvedCommit);
  });

  test.each([
    { why: 'ends when the agent receives a later message', level: 9, order: ['approve', 'comment'], kept: undefined },
    { why: 'ends when it receives an earlier one', level: 9, order: ['comment', 'approve'], kept: undefined },
    { why: 'outlasts a delivery without a message', level: 9, order: ['approve'], kept: COMMIT },
    { why: 'outlasts a message in the logs of level 8', level: 8, order: ['approve', 'comment'], kept: COMMIT },
  ])('the approval of a commit $why', ({ kept, level, order }) => {
    log.ok({ kind: 'raise-level', level });
    log.ok({ kind: 'fail', taskId: 'a', fence: assign(), next: 'park', code: 'NEEDS_APPROVAL', reason: 'held', work });
    for (const kind of order) {
      if (kind === 'approve') log.ok({ kind, taskId: 'a', by: 'ann' });
      else log.ok({ kind: 'comment', taskId: 'a', by: 'ann', text: 'Wait, keep the table.' });
    }
    log.ok({ kind: 'record-delivery', taskId: 'a', fence: assign(), commentsUpTo: log.index });
    expect(log.task('a').approvedCommit).toBe(kept);
  });

  test('without a commit there is nothing to approve', () => {
    log.ok({ kind: 'fail', taskId: 'a', fence: assign(), next: 'park', reason: 'no login' });
    expect(log.code({ kind: 'approve', taskId: 'a', by: 'ann' })).toBe('WRONG_STATE');
  });

  test('an answer reaches the next attempt as a note', () => {
    log.ok({ kind: 'fail', taskId: 'a', fence: assign(), next: 'park', reason: 'which port?' });
    log.ok({ kind: 'retry', taskId: 'a', answer: { by: 'ann', text: 'port 80' } });
    expect(log.task('a')).toMatchObject({
      phase: { state: 'queued' },
      notes: [{ agent: 'ann', text: 'port 80', isAnswer: true }],
    });
  });
});
