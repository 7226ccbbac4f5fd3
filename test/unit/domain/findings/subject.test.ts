import { expect, test } from 'vitest';
import { levelOf } from '#domain/commands/level.ts';
import { FindingSet } from '#domain/findings/finding-set.ts';
import { toJson } from '#domain/task/task-json.ts';
import { goalHeadline } from '#views/goal-report.ts';
import { formatRow, writeLongReport } from '#views/report.ts';
import { deriveReport } from '#views/report-facts.ts';
import { CheckedLog, found } from '../../../support/domain/checked-log.ts';

/** A log whose criteria are items. */
function backlog(options = {}): CheckedLog {
  const log = new CheckedLog(options);
  const criteria = log.goal.criteria.map(({ id, text }) => ({ id, text, item: {} }));
  log.resume({ criteria, text: 'Reject a name with a `slash`.', planner: undefined });
  return log;
}

test.each([
  { why: 'are those that the agent gives', finding: found('Unlike c1, it fails', { items: ['c2'] }), items: ['c2'] },
  { why: 'come from its summary if it gives none', finding: found('c1 and c3 fail, but not c22'), items: ['c1', 'c3'] },
  { why: 'or only unknown ones', finding: found('c1 fails', { items: ['#12', 'c9'] }), items: ['c1'] },
  { why: 'may be none', finding: found('It fails'), items: [] },
])('the items of a finding $why', ({ finding, items }) => {
  const log = backlog();
  log.answer({ findings: [finding] });
  expect(log.findings.map(({ about }) => about)).toEqual([{ items }]);
});

test('an answer and a duplicate add to what is known of a finding, and an earlier level stores none of it', () => {
  const answer = {
    answers: [
      { id: 'a#1', state: 'reproduced', items: ['c1'] },
      { id: 'a#2', state: 'duplicate', of: 'a#1' },
    ],
  };
  const [log, earlier] = [14, 13].map((level) =>
    backlog({ level, concerns: ['Slow.', '[defect, low, security] Hangs.'] }),
  );
  for (const one of [log, earlier]) one.answer(answer);
  expect([log, earlier].map(({ findings }) => findings[0].about)).toEqual([
    { items: ['c1'], isSecurity: true },
    undefined,
  ]);
  const result = { status: 'done', summary: '', findings: [{ id: 'a#1', is: 'absent', about: {} }] };
  expect(levelOf({ kind: 'complete', taskId: 'r/a', fence: 1, result })).toBe(14);
});

test('a gap shows in the outcome of its item, and an older risk is never minor', () => {
  const log = backlog();
  const gap = found('Tabs are not trimmed', { kind: 'gap', severity: 'low', items: ['c2'] });
  log.answer({ findings: [gap, found('A long name hangs', { kind: 'older-fault', severity: 'low', security: true })] });
  const tasks = [...log.machine.tasks.values()].map(toJson);
  const { backlog: items, problems } = writeLongReport(deriveReport(log.goal, tasks));
  expect(goalHeadline(log.goal, tasks)).toBe('5 of 5 done; with 1 gap');
  expect(items[0].items[1]).toMatchObject({
    outcome: { text: 'done, with a gap' },
    notes: ['[gap, low] Tabs are not trimmed'],
  });
  expect(
    problems.map(({ heading, items: rows }) => [heading, ...rows.filter(({ isUrgent }) => isUrgent).map(formatRow)]),
  ).toEqual([
    ['still wrong', '[gap, low] check#1: c2: Tabs are not trimmed'],
    ['serious older faults', '[older fault, low, security] check#2: A long name hangs'],
  ]);
});

test.each([
  { quote: 'reject a name with a slash', kind: 'behavior-change', errors: 0 },
  { quote: 'Reject a name with a space', kind: 'regression', errors: 1 },
  { quote: undefined, kind: 'regression', errors: 1 },
])('a behavior change with the quote $quote is a $kind', ({ errors, kind, quote }) => {
  const log = backlog({ concerns: ['[behavior-change, low] Some names are rejected.'] });
  const said = log.answer({ answers: [{ id: 'a#1', state: 'reproduced', evidence: 'try it', quote }] });
  expect([log.findings[0].kind, said.errors?.length ?? 0]).toEqual([kind, errors]);
  expect(said.message).toContain('BEGIN behavior changes');
});

test.each([
  { kind: undefined, about: { items: ['c2'], isGap: true } },
  { kind: 'defect', about: { items: ['c2'] } },
])('a gap that is answered with the kind $kind has $about', ({ about, kind }) => {
  const [set, witness] = [new FindingSet([]), { task: 'check', role: 'tester' }];
  set.apply(
    { id: 'a#1', is: 'reproduced', summary: 'Tabs', kind: 'defect', about: { items: ['c2'], isGap: true } },
    witness,
  );
  set.apply({ id: 'a#1', is: 'reproduced', kind }, witness);
  expect(set.all[0].about).toEqual(about);
});
