import { expect, test } from 'vitest';
import type { TaskRecord } from '#domain/task/task.ts';
import { toJson } from '#domain/task/task-json.ts';
import { bodyOf } from '#integrations/pull-request/description.ts';
import { offerOf } from '#work/attempt/goal/agent-offer.ts';
import { replanQuestion } from '#work/attempt/goal/replanner.ts';
import { testerQuestion } from '#work/attempt/goal/tester.ts';
import { CommandWatch } from '#work/executors/calls/command-watch.ts';
import { REVIEW } from '../../../../support/domain/evidence.ts';
import { GoalLog } from '../../../../support/domain/goal-log.ts';

/** What the tester, the planner and a pull request say about a run whose merged task has `changes`. */
function textsWith(changes: Partial<TaskRecord>) {
  const log = new GoalLog({ assumptions: ['Times are not parsed.'] });
  log.work('dates');
  log.check(1);
  const tasks = () =>
    [...log.machine.tasks.values()].map((one) => (one.id === 'r/dates' ? { ...one, ...changes } : one));
  const goal = log.run('r').plannedGoal ?? expect.unreachable();
  const setting = { checkout: '/checkout', goal, record: log.task('r/replan'), tasks };
  const agent = { executor: { name: 'claude-code' } } as never;
  const check = { id: 'f00', commit: log.view.head, tree: 't', agent, sandbox: undefined, restored: [] };
  return {
    tester: testerQuestion({ commands: new CommandWatch(), ...setting, ...check }).message,
    planner: replanQuestion(setting, offerOf([])).message,
    description: bodyOf({ goal: log.goal, tasks: tasks().map(toJson), verify: [] }, 'acme/app'),
  };
}

const notes = [{ at: 1, index: 1, agent: 'ann', text: 'Also parse times.', isAnswer: true, deliveredAt: 2 }] as const;

test.each(['tester', 'planner'] as const)(
  'the %s gets the messages to merged tasks, which override the plan',
  (role) => {
    expect(textsWith({ notes })[role]).toMatch(/overrides the task, the plan.*"task":"dates".*Also parse times\./s);
    expect(textsWith({})[role]).not.toContain('user-comments');
  },
);

test('the tester is to say which criteria a message has changed', () => {
  expect(textsWith({ notes }).tester).toContain('judge the criterion as changed');
  expect(textsWith({}).tester).not.toContain('criterion as changed');
});

test('a pull request says that a message overrides the assumptions, and does not quote it', () => {
  const { description } = textsWith({ notes });
  expect(description).toMatch(/with later instructions.*1 assumption \(later messages override/s);
  expect(description).toContain('### Criteria not met (later messages override the plan)');
  expect(description).not.toContain('Also parse times');
  expect(textsWith({}).description).toContain('>1 assumption<');
});

test('the tester is told which concerns a later review has dropped', () => {
  const reviews = [
    { ...REVIEW, concerns: ['Slow.', 'Racy.'] },
    { ...REVIEW, diff: 'revised', concerns: ['Racy.'], restatesConcerns: true as const },
  ];
  expect(textsWith({ reviews }).tester).toMatch(/- dates#1: Slow\. \(not reported again\)\n- dates#2: Racy\./);
});

test('the tester searches only what no second pass has searched', () => {
  const secondPass = { state: 'done', authorCommit: 'a1', commit: 'b2', notSearched: 'Leap years.' };
  const report = {
    id: 'dates#1',
    role: 'second-pass',
    index: 1,
    kind: 'regression',
    summary: 'Slow.',
    evidence: 'time it',
  };
  const findingReports = [
    { ...report, is: 'repaired' },
    { ...report, id: 'dates#2', is: 'reproduced' },
  ];
  const last = { outcome: 'completed', work: { commit: 'c3', merged: true } };
  const { tester } = textsWith({ findingReports, last, secondPass });
  expect(tester).toMatch(/Do not repeat that search.*author: a1\n {2}pass: b2\n {2}not searched: Leap years/s);
  expect(tester).toMatch(/BEGIN defects.*dates#2.*BEGIN repairs.*dates#1.*time it/s);
  expect(tester).not.toContain('Search all');
  expect(textsWith({ last, secondPass: { state: 'not-done', reason: 'it failed' } }).tester).toContain('Search all');
});
