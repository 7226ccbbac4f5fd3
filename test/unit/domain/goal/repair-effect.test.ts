import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { planContextOf } from '#domain/machine/plan-context.ts';
import { CheckedLog, found } from '../../../support/domain/checked-log.ts';

const CURED = { id: 'check#1', state: 'repaired' };
const regression = (severity, more = {}) => found(`A ${severity} one`, { kind: 'regression', severity, ...more });
const damage = (severity, more = {}) => regression(severity, { fromRepair: true, ...more });
const OLD = found('Old', { kind: 'older-fault' });
const planners = (log) => Object.keys(log.states).filter((id) => id.startsWith('replan')).length;

test.each([
  { why: 'causes a low regression', findings: [damage('low')], lands: 'repair' },
  { why: 'causes a low risk', findings: [damage('low', { security: true })], lands: 'repair' },
  { why: 'causes a low risk at level 14', level: 14, findings: [damage('low', { security: true })], lands: 'earlier' },
  { why: 'causes a medium one', findings: [damage('medium')], lands: 'earlier' },
  { why: 'cures a high finding, and causes a medium one', was: 'high', findings: [damage('medium')], lands: 'repair' },
  { why: 'cures a high finding, and causes another', was: 'high', findings: [damage('high')], lands: 'earlier' },
  { why: 'cures a high finding, and breaks a criterion', was: 'high', unmet: ['c1'], lands: 'earlier' },
  { why: 'leaves its high finding', was: 'high', answers: [], findings: [damage('medium')], lands: 'earlier' },
  {
    why: 'cures a finding that is only now rated high',
    answers: [{ ...CURED, severity: 'high' }],
    findings: [damage('medium')],
    lands: 'earlier',
  },
  { why: 'brings back a fault of the base', findings: [damage('high', { kind: 'older-fault' })], lands: 'repair' },
  { why: 'brings back one that the goal is about', findings: [damage('medium', { kind: 'defect' })], lands: 'earlier' },
  {
    why: 'turns a listed finding into a regression',
    answers: [CURED, { id: 'check#2', state: 'reproduced', kind: 'regression', fromRepair: true }],
    lands: 'earlier',
  },
  {
    why: 'makes its defect worse',
    answers: [{ id: 'check#1', state: 'reproduced', severity: 'high', fromRepair: true }],
    lands: 'earlier',
  },
  {
    why: 'is blamed for the defect that it has left',
    answers: [{ id: 'check#1', state: 'reproduced', fromRepair: true }],
    lands: 'repair',
  },
])('if the only repair $why, the $lands commit lands', ({ answers = [CURED], lands, was = 'medium', ...rest }) => {
  const log = new CheckedLog({ level: rest.level });
  const earlier = log.view.head;
  log.answer({ findings: [found('First', { severity: was }), OLD] });
  const repair = log.repair().view.head;

  log.answer({ answers, findings: rest.findings ?? [], unmet: rest.unmet });

  if (lands === 'earlier') log.record();
  expect([log.view.head, planners(log)]).toEqual([{ earlier, repair }[lands], 1]);
  expect([log.goal.status, log.close(), log.land()]).toEqual(['met', 'landing', 'ok']);
});

test.each([
  { mark: {}, states: ['completed', 'completed'] },
  { mark: { fromRepair: true }, states: ['completed', 'cancelled'] },
])('the damage of an earlier repair counts again only with a new mark: $mark', ({ mark, states }) => {
  const log = new CheckedLog();
  log.answer({ unmet: ['c1'] });
  log.repair().answer({ findings: [damage('medium')] });
  log
    .repair()
    .answer({ answers: [{ id: 'check-2#1', state: 'reproduced', kind: 'defect', severity: 'high', ...mark }] });
  expect(Object.entries(log.states).flatMap(([id, state]) => (id.startsWith('fix') ? state : []))).toEqual(states);
});

test('a low regression starts no repair as the duplicate of a more severe older fault', () => {
  const log = new CheckedLog({ concerns: ['[older-fault, medium] Old.', '[regression, low] New.'] });
  const duplicate = { id: 'a#2', state: 'duplicate', of: 'a#1' };
  log.answer({ answers: [duplicate, { id: 'a#1', state: 'reproduced', evidence: 'try it' }] });
  expect([planners(log), log.findings[0]]).toMatchObject([0, { kind: 'older-fault', severity: 'medium' }]);
});

test('whatever its check finds, a repair is the last, and what lands has no new finding as severe as the worst old one', async () => {
  const severities = fc.subarray(['high', 'medium', 'low']);
  const rank = (severity) => ['low', 'medium', 'high'].indexOf(severity);
  const story = fc.record({
    cures: severities,
    causes: severities,
    has: fc.subarray(['high', 'medium'], { minLength: 1 }),
    unmet: fc.subarray(['c1']),
  });
  await fc.assert(
    fc.property(story, ({ causes, cures, has, unmet }) => {
      const log = new CheckedLog();
      log.answer({ findings: [...has, 'low'].map((severity) => regression(severity, { kind: 'defect' })) });
      const answers = log.findings.map(({ id, severity }) => ({
        id,
        state: cures.includes(severity) ? 'repaired' : 'reproduced',
      }));
      const findings = causes.map((severity) => damage(severity, { summary: `New ${severity}` }));
      log.repair().answer({ answers, findings, unmet });
      if (log.machine.queues.get('r').decision !== undefined) log.record();

      const worst = (isOne) => Math.max(0, ...log.findings.filter(isOne).map(({ severity }) => rank(severity)));
      const caused = worst(({ isFromRepair }) => isFromRepair);
      expect(caused === 0 || caused < worst(({ state }) => state.is === 'repaired')).toBe(true);
      expect([planners(log), log.goal.status, log.close(), log.land()]).toEqual([1, 'met', 'landing', 'ok']);
    }),
    { numRuns: 40 },
  );
});

test.each([
  { why: 'the defects that they name', prompts: ['Fix check#2.', 'Fix (check#1), check#3.'], gets: [[2], [1]] },
  { why: 'those of a short list', prompts: ['Fix check#1 and #2.', 'Meet c1.'], gets: [[1, 2], []] },
  { why: 'no defect that the planner has left', prompts: ['Fix check#2.', 'Meet c1.'], gets: [[2], []] },
  { why: 'all defects if none names one', prompts: ['Repair it.'], gets: [[1, 2]] },
])('the tasks of a repair get the base, and $why', ({ gets, prompts }) => {
  const log = new CheckedLog({ concerns: ['Slow.'] });
  log.answer({ findings: [found('First'), found('Second'), regression('low'), OLD] });
  log.propose(...prompts.map((prompt, at) => ({ id: `fix-${at}`, prompt })));
  const repairs = prompts.map((_, at) => planContextOf(log.task(`r/fix-${at}`), log.machine).repair);
  expect(repairs).toMatchObject(
    gets.map((numbers) => ({
      base: log.task('r/check').spec.worktree.base,
      defects: numbers.map((number) => ({ id: `check#${number}`, evidence: expect.stringContaining('try') })),
    })),
  );
  expect(planContextOf(log.task('r/a'), log.machine).repair).toBeUndefined();
});
