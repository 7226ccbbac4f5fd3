import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { collectFindings } from '#domain/findings/collect.ts';
import { needsRepair } from '#domain/findings/finding.ts';
import { FindingSet } from '#domain/findings/finding-set.ts';
import { reportOfConcern } from '#domain/findings/reports.ts';
import { toJson } from '#domain/task/task-json.ts';
import { CheckedLog, found } from '../../../support/domain/checked-log.ts';

const QUOTE = '**C1** … holds';
const said = (state, id = 'check#1') => ({ answers: [{ id, state }] });

test.each([
  { text: '[regression, high] Slow.', read: { kind: 'regression', severity: 'high', summary: 'Slow.' } },
  { text: '[Older fault]: Slow.', read: { kind: 'older-fault', summary: 'Slow.' } },
  { text: '[parser, low] Slow.', read: { summary: '[parser, low] Slow.' } },
  { text: '[defect, low]', read: { summary: '[defect, low]' } },
  {
    text: '[defect, low, security] Open.',
    read: { kind: 'defect', severity: 'low', summary: 'Open.', about: { isSecurity: true } },
  },
  { text: '[defect, low, security] Open.', level: 13, read: { summary: '[defect, low, security] Open.' } },
])('the label of the concern $text', ({ level = 14, read, text }) => {
  expect(reportOfConcern(text, level)).toEqual({ is: 'suspected', ...read });
});

test('a concern stays one record from its author to its repair, and its duplicate is not repaired again', () => {
  const log = new CheckedLog({ concerns: ['[defect, low] Slow.', 'Not fast.'] });
  const shown = { id: 'a#1', state: 'reproduced', kind: 'regression', severity: 'high', evidence: 'time it', of: null };
  log.answer({ answers: [shown, { id: 'a#2', state: 'duplicate', of: 'a#1' }, { id: 'b#1', state: 'absent' }] });
  expect(log.goal.check.defects).toEqual([{ summary: 'Slow.', evidence: 'time it' }]);
  log.repair().answer({ answers: [{ id: 'a#1', state: 'repaired', evidence: 'fine now' }] });
  expect(log.findings).toMatchObject([
    {
      id: 'a#1',
      kind: 'regression',
      severity: 'high',
      evidence: 'time it',
      raisedBy: { role: 'coder', task: 'a' },
      state: { is: 'repaired', role: 'tester', task: 'check-2', commit: log.view.head },
    },
    { id: 'a#2', state: { is: 'duplicate', of: 'a#1' } },
  ]);
});

test('a tester that is silent about a defect is asked once more, and the defect stays', () => {
  const log = new CheckedLog();
  log.answer({ findings: [found('Lost')] });
  expect(log.repair().answer({ answers: [] }).errors).toEqual([expect.stringContaining('check#1')]);
  expect([log.findingStates, log.goal.check.defects.length]).toEqual([{ 'check#1': 'reproduced' }, 1]);
});

/** A check of an old log, which has the list `defects` and no findings. It leaves two criteria unmet. */
function listLostDefect(log: CheckedLog): void {
  const { check, ...result } = log.verdicts(2);
  const defects = [{ summary: 'Lost', evidence: 'try Lost' }];
  log.stop(log.addCheck(), { code: 'GOAL_UNMET', result: { ...result, check: { ...check, defects } } });
}

test('a defect that a later check of an old log omits is not reported again, and is tried again', () => {
  const log = new CheckedLog({ level: 10 });
  listLostDefect(log);
  log.repair().check(1);
  expect([log.findingStates, log.goal.check.defects]).toEqual([{ 'check#1': 'not-reported-again' }, undefined]);
  log.upgrade(LATEST_LEVEL);
  expect(log.repair().answer({ findings: [found('Lost')] }).message).toMatch(/BEGIN defects.*\n- check#1: Lost/);
  expect(log.findingStates).toEqual({ 'check#1': 'reproduced', 'check-3#1': 'duplicate' });
});

test('a later tester gets a repaired defect with its command, and can open it again', () => {
  const log = new CheckedLog();
  log.answer({ unmet: ['c1', 'c2'], findings: [found('Lost'), found('Old', { kind: 'older-fault' })] });
  log.repair().answer({ unmet: ['c1'], ...said('repaired') });
  const { message } = log.repair().answer(said('reproduced'));
  expect(message).toMatch(/BEGIN defects.*\n- check#1: Lost .*repaired\)\n {2}Evidence: try Lost\n=/);
  expect(message).toMatch(/do not repeat them.*\n.*BEGIN earlier findings.*\n- check#2: Old/);
  expect(log.findings.filter(needsRepair)).toMatchObject([{ id: 'check#1', isFromRepair: true }]);
});

test('findings keep their ids through an upgrade and through an attempt without an answer', () => {
  const log = new CheckedLog({ level: 10 });
  const retry = () => log.ok({ kind: 'retry', taskId: 'r/check' });
  log.resume({ planner: undefined });
  listLostDefect(log);
  log.upgrade(LATEST_LEVEL);
  retry();
  log.answer({ unmet: ['c1'], findings: [found('Other')] }, 'check');
  retry();
  log.stop('check');
  expect(log.findings.filter(needsRepair).map(({ id, summary }) => `${id} ${summary}`)).toEqual([
    'check#1 Lost',
    'check#2 Other',
  ]);
});

test.each([
  { kind: 'regression', severity: 'low' },
  { kind: 'regression', severity: 'medium', planner: 'queued' },
  { kind: 'defect', severity: 'medium', planner: 'queued' },
  { kind: 'defect', severity: 'high', evidence: '' },
  { kind: 'defect', severity: 'low' },
  { kind: 'older-fault', severity: 'high' },
  { kind: 'regression', severity: 'low', security: true },
  { kind: 'defect', severity: 'low', security: true },
  { kind: 'consequence', severity: 'medium', quote: QUOTE },
  { kind: 'consequence', severity: 'low', security: true, quote: QUOTE },
  { kind: 'consequence', severity: 'medium', planner: 'queued' },
  { kind: 'older-fault', severity: 'low', security: true },
  { kind: 'gap', severity: 'low' },
  { kind: 'behavior-change', severity: 'high', quote: QUOTE },
  { kind: 'behavior-change', severity: 'high', planner: 'queued' },
])('whether a $severity $kind goes to the planner: $planner', ({ planner, ...finding }) => {
  const log = new CheckedLog();
  log.answer({ findings: [found('It', finding)] });
  expect([log.states.replan, log.findings.length]).toEqual([planner, 1]);
});

test.each([
  {
    why: 'a new one of high severity',
    findings: [found('It', { kind: 'consequence', severity: 'high', quote: QUOTE })],
  },
  { why: 'a new risk', findings: [found('It', { kind: 'consequence', security: true, quote: QUOTE })] },
  { why: 'a known risk', answers: [{ id: 'a#1', state: 'reproduced', kind: 'consequence', quote: QUOTE }] },
])('a consequence of the goal is still damage if it is $why', ({ why: _why, ...answer }) => {
  const log = new CheckedLog({ concerns: ['[regression, medium, security] Open.'] });
  log.answer(answer);
  expect(log.goal.criteria.at(-1)).toMatchObject({ id: 'no damage', status: 'unmet' });
});

test("a reviewer's comment that a tester confirms as low is reported, and starts no repair", () => {
  const log = new CheckedLog();
  const comment = { id: 'a#1', role: 'reviewer', index: 1, is: 'suspected', summary: 'Odd.', kind: 'defect' };
  log.machine.tasks.set('r/a', { ...log.task('r/a'), findingReports: [{ ...comment, isChangeRequest: true }] });
  log.answer({ answers: [{ id: 'a#1', state: 'reproduced', severity: 'low' }] });
  expect([log.states.replan, log.findingStates]).toEqual([undefined, { 'a#1': 'reproduced' }]);
});

test('no duplicates, and no answers of another tester of the same commit, hide a reproduced defect', async () => {
  const id = fc.constantFrom('x#1', 'a#1', 'a#2');
  const report = fc.record({ id, of: id, is: fc.constantFrom('duplicate', 'absent', 'repaired', 'suspected') });
  const witness = (task, role = 'tester') => ({ task, role, commit: 'c' });
  await fc.assert(
    fc.property(fc.array(report), (reports) => {
      const set = new FindingSet();
      for (const name of ['a#1', 'a#2'])
        set.apply(
          { id: name, is: 'suspected', ...found(name, { kind: 'older-fault', severity: 'low' }) },
          witness('a', 'coder'),
        );
      set.apply({ id: 'x#1', is: 'reproduced', ...found('Lost') }, witness('x'));
      for (const one of reports) set.apply(one, witness('y'));
      expect(set.all.filter(needsRepair)).toHaveLength(1);
    }),
  );
});

test.each([
  { level: 12, ratings: ['low', 'high'], severity: 'high' },
  { level: 12, ratings: ['high', 'low'], severity: 'high' },
  { level: 11, ratings: ['low', 'high'], severity: 'low' },
])('at level $level, a regression that two testers rate $ratings is $severity', ({ level, ratings, severity }) => {
  const set = new FindingSet([], level);
  for (const [at, rated] of ratings.entries()) {
    const report = { id: `t${at}#1`, is: 'reproduced', ...found('Lost', { kind: 'regression', severity: rated }) };
    set.apply(report, { task: `t${at}`, role: 'tester', commit: 'c' });
  }
  expect(set.original('t1#1').severity).toBe(severity);
});

test('a revert takes the changes of behavior with it, but not an older fault or what a tester has reproduced', () => {
  const log = new CheckedLog({ concerns: ['[behavior-change] New.', '[older-fault] Old.', 'Slow.', 'Racy.'] });
  log.answer({ answers: ['a#1', 'a#3'].map((id) => ({ id, state: 'reproduced', quote: QUOTE })) });
  const [work, check] = [...log.machine.tasks.values()].map(toJson);
  expect(collectFindings([{ ...work, revertedBy: 'r/undo' }, check]).map(({ id }) => id)).toEqual(['a#2', 'a#3']);
});
