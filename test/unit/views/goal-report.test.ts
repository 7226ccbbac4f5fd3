import { expect, test } from 'vitest';
import { levelOf, resultAt } from '#consensus/tasks/commands/level.ts';
import { toJson } from '#consensus/tasks/task/task-json.ts';
import { goalLines } from '#surfaces/cli/view/goal.ts';
import { goalLists, goalSections } from '#views/goal-report.ts';
import { REVIEW } from '../../support/tasks/evidence.ts';
import { GoalLog } from '../../support/tasks/goal-log.ts';

const FINDINGS = {
  defects: [{ summary: 'Wrong sum', evidence: 'ran it' }],
  uncovered: ['Corner\nran it', 'Slow', 'Script injection\nran it', 'Corner\nran it again', 'Wrong sum\nran it'],
  severities: [
    { finding: 'Corner', severity: 'low' },
    { finding: 'Script injection', severity: 'high' },
  ],
};

/** A run whose defect "No default." has had its repair. */
function afterRepair(): GoalLog {
  const log = new GoalLog();
  log.ok({ kind: 'raise-level', level: 10 });
  log.work('cli');
  log.findDefect();
  log.propose('fix');
  log.work('fix');
  return log;
}

function pass(log: GoalLog, findings = {}): void {
  const { check, ...result } = log.verdicts(0);
  log.ok({ kind: 'complete', ...log.held(log.addCheck()), result: { ...result, check: { ...check, ...findings } } });
}

const tasksOf = (log: GoalLog) => [...log.machine.tasks.values()].map(toJson);
const textsOf = (sections) =>
  Object.fromEntries(sections.map(({ items, key }) => [key, items.map(({ text }) => text.split('\n')[0])]));

test('a report has what was repaired, then what remains, the serious first and each once', () => {
  const log = afterRepair();
  pass(log, FINDINGS);
  expect(Object.entries(textsOf(goalSections(log.goal, tasksOf(log)))).slice(0, 4)).toEqual([
    ['repaired', ['No default.']],
    ['serious', ['Script injection']],
    ['defects', ['Wrong sum']],
    ['uncovered', ['Slow', 'Corner']],
  ]);
  expect(goalLines(log.goal, tasksOf(log), { detail: 'first-problems' })[2]).toBe('1 problem caught and repaired');
  expect(textsOf(goalLists(log.goal, tasksOf(log))).uncovered).toEqual(['Script injection', 'Slow', 'Corner']);
});

test.each([
  { why: 'before the next check', end: (log) => log.addCheck() },
  { why: 'if it remains', end: (log) => pass(log, { defects: [{ summary: 'No default.', evidence: 'still' }] }) },
  { why: 'if it remains as a finding', end: (log) => pass(log, { uncovered: ['No default.\nstill'] }) },
  { why: 'if the repair is abandoned', end: (log) => log.check(1) },
])('a defect is not called repaired $why', ({ end }) => {
  const log = afterRepair();
  end(log);
  expect(textsOf(goalSections(log.goal, tasksOf(log))).repaired).toBeUndefined();
});

test.each([
  { why: 'is repaired once other work is approved', last: { diff: 'revised' }, repaired: ['Off by one.'] },
  { why: 'is not if the same work is approved', last: {} },
  { why: 'is not if the user has overruled the reviewer', last: { diff: 'revised', verdict: 'request-changes' } },
])('the comment of a reviewer $why', ({ last, repaired }) => {
  const request = { ...REVIEW, verdict: 'request-changes', comments: [{ file: 'a.js', text: 'Off by one.' }] };
  const reviews = [request, request, { ...REVIEW, verdict: 'approve', ...last }];
  const task = toJson({ ...afterRepair().task('r/cli'), reviews });
  expect(textsOf(goalSections(undefined, [task])).repaired).toEqual(repaired);
});

test('severities need level 10, and are left out below it', () => {
  const command = { kind: 'complete', result: { check: { ...FINDINGS, criteria: [] } } };
  expect([10, 9].map((level) => levelOf(resultAt(level, command)))).toEqual([10, 8]);
});

test.each(['all', 'problems', 'first-problems'])(
  'a summary of %s has the messages that override the plan',
  (detail) => {
    const log = afterRepair();
    const notes = [{ at: 1, index: 1, agent: 'ann', text: 'Make it 50.', isAnswer: true, deliveredAt: 2 }];
    expect(goalLines(log.goal, [toJson({ ...log.task('r/cli'), notes })], { detail })).toContain(
      '  - ann to cli: Make it 50.',
    );
  },
);
