import { expect, test } from 'vitest';
import { checkApproval, checkOutsideRun } from '#runs/record/own-work.ts';

const SCRIPT = { TASK_ID: 'a', FENCE: '7', RAFT_MANAGER_DIR: '/swarm' };
const AGENT = { ...SCRIPT, RAFT_MANAGER_WORK: 'mark' };

test.each([
  { why: 'an agent of the run', runId: 'plan', environment: { ...AGENT, RAFT_MANAGER_RUN: 'plan' } },
  { why: 'a script of the run', runId: 'plan', environment: { ...SCRIPT, RAFT_MANAGER_RUN: 'plan' } },
  { why: 'an agent without a run, for a task without one', runId: null, environment: AGENT },
])('rejects $why', ({ environment, runId }) => {
  expect(() => checkOutsideRun('approve', runId, environment)).toThrow(expect.objectContaining({ code: 'OWN_WORK' }));
});

test.each([
  { why: 'a user', runId: 'plan', environment: {} },
  { why: 'a user who has exported the name of the run', runId: 'plan', environment: { RAFT_MANAGER_RUN: 'plan' } },
  { why: 'a task of another run', runId: 'plan', environment: { ...AGENT, RAFT_MANAGER_RUN: 'other' } },
  { why: 'a script that opens a gate in a background swarm', runId: null, environment: SCRIPT },
])('accepts $why', ({ environment, runId }) => {
  expect(() => checkOutsideRun('approve', runId, environment)).not.toThrow();
});

test('a script of a run may open a gate, but an agent may not, and neither may approve work', () => {
  const approve = (attempts: number, environment: object) => () =>
    checkApproval({ attempts, runId: 'plan' }, { ...environment, RAFT_MANAGER_RUN: 'plan' });
  expect(approve(0, SCRIPT)).not.toThrow();
  expect(approve(0, AGENT)).toThrow('cannot approve');
  expect(approve(1, SCRIPT)).toThrow('cannot approve');
});
