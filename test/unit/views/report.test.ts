import { expect, test } from 'vitest';
import { levelOf } from '#domain/commands/level.ts';
import { toJson } from '#domain/task/task-json.ts';
import { reportSections, taskSections } from '#views/report.ts';
import { mergedTask, REVIEW } from '../../support/domain/evidence.ts';
import { GoalLog } from '../../support/domain/goal-log.ts';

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

test('a report of an old log has what remains, the serious first and each once, and calls nothing repaired', () => {
  const log = afterRepair();
  pass(log, FINDINGS);
  const texts = textsOf(reportSections(log.goal, tasksOf(log)));
  expect(texts.defects).toEqual(['Script injection', 'Wrong sum', 'Slow', 'Corner']);
  expect([texts['not-reported-again'], texts.repaired]).toEqual([['No default.'], undefined]);
});

test.each([
  { why: 'before the next check', end: (log) => log.addCheck() },
  { why: 'if it remains', end: (log) => pass(log, { defects: [{ summary: 'No default.', evidence: 'still' }] }) },
  { why: 'if it remains as a finding', end: (log) => pass(log, { uncovered: ['No default.\nstill'] }) },
  { why: 'if the repair is abandoned', end: (log) => log.check(1) },
])('a defect is still wrong $why', ({ end }) => {
  const log = afterRepair();
  end(log);
  expect(textsOf(reportSections(log.goal, tasksOf(log))).defects).toEqual(['No default.']);
});

test.each([
  { why: 'is not reported again once other work is approved', last: { diff: 'revised' } },
  { why: 'is not called repaired if the same work is approved', last: {} },
])('the comment of a reviewer in an old log $why', ({ last }) => {
  const request = { ...REVIEW, verdict: 'request-changes', comments: [{ file: 'a.js', text: 'Off by one.' }] };
  const reviews = [request, request, { ...REVIEW, verdict: 'approve', ...last }];
  const task = toJson({ ...afterRepair().task('r/cli'), reviews });
  expect(textsOf(reportSections(undefined, [task]))['not-reported-again']).toEqual(['a.js: Off by one.']);
});

test('severities need level 10', () => {
  const { severities: _severities, ...unrated } = FINDINGS;
  const reports = [FINDINGS, unrated].map((lists) => ({
    kind: 'complete',
    result: { check: { ...lists, criteria: [] } },
  }));
  expect(reports.map(levelOf)).toEqual([10, 8]);
});

test.each([
  { reviews: [], says: '1 task searched by no one before the merge' },
  { reviews: [REVIEW], says: '1 task had no second pass' },
])('after a failed second pass, $says', ({ reviews, says }) => {
  const task = mergedTask('a', { reviews }, { secondPass: { state: 'not-done', reason: 'no shell' } });
  const reverted = { ...task, id: 'b', revertedBy: 'revert-b' };
  expect(textsOf(reportSections(undefined, [task, reverted])).unchecked).toEqual([says, 'no second pass: no shell']);
});

test('a task shows its findings with the answers of later tasks, and a parked check all that are open', () => {
  const raised = ['Slow.', 'Leaks.'].map(
    (summary, at) => ({ id: `a#${at + 1}`, summary, is: 'suspected', role: 'coder', index: 1 }) as const,
  );
  const answer = { id: 'a#1', is: 'repaired', role: 'tester', commit: 'c0ffee', index: 2 } as const;
  const work = mergedTask('a', {}, { findingReports: raised });
  const check = mergedTask('check', {}, { role: 'tester', findingReports: [answer] });
  const shown = [work, check, { ...check, state: 'parked' } as const].map((task) => taskSections(task, [work, check]));
  const both = { defects: ['Leaks.'], closed: ['Slow.'] };
  expect(shown.map(textsOf)).toEqual([both, { closed: ['Slow.'] }, both]);
  expect(shown[1]?.[0]?.items[0]?.provenance).toBe(
    'repaired according to check (tester) on c0ffee; raised by a (coder)',
  );
});
