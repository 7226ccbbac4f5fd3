/** The corrections of repairs: those of defects at log level 11, and those of criteria at any later level too. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { CheckedLog, found } from '../../../support/domain/checked-log.ts';

const repaired = (...ids) => ({ answers: ids.map((id) => ({ id, state: 'repaired' })) });
const broke = (summary) => ({ findings: [found(summary, { kind: 'regression', fromRepair: true })] });
const LOW_DAMAGE = { kind: 'regression', severity: 'low', fromRepair: true };
const BREAKS_USE = { ...repaired('check#1'), ...broke('Second') };
const BREAKS_CRITERION = { ...repaired('check#1'), unmet: ['c1'] };

/** A run whose first check has met the criteria with a defect. A repair precedes each further answer. */
function afterRepairs(answers, level = 11) {
  const log = new CheckedLog({ level });
  const checked = log.view.head;
  log.answer({ findings: [found('First')] });
  for (const answer of answers) log.repair().answer(answer);
  return { checked, log };
}

test.each([
  { why: 'a regression is corrected', answers: [BREAKS_USE, repaired('check#1', 'check-2#1')] },
  { why: 'a broken criterion is corrected', answers: [BREAKS_CRITERION, repaired('check#1')] },
  {
    why: 'a new regression is older than the repair',
    answers: [{ ...repaired('check#1'), findings: [found('Second', { kind: 'regression' })] }],
  },
  { why: 'the log is at level 10', answers: [BREAKS_USE], level: 10 },
])('the repair lands if $why', ({ answers, level }) => {
  const { checked, log } = afterRepairs(answers, level);
  expect(log.view.head).not.toBe(checked);
  expect([log.goal.status, log.close(), log.land()]).toEqual(['met', 'landing', 'ok']);
});

test.each([
  { why: 'the repair only breaks something', answers: [broke('Second')] },
  {
    why: 'the repair causes a low regression',
    answers: [{ findings: [found('Second', LOW_DAMAGE)] }],
  },
  { why: 'the regression remains', answers: [BREAKS_USE, { answers: [{ id: 'check-2#1', state: 'reproduced' }] }] },
  { why: 'the tester is silent about the regression', answers: [BREAKS_USE, repaired('check#1')] },
  { why: 'the criterion stays broken', answers: [BREAKS_CRITERION, BREAKS_CRITERION] },
  { why: 'the planner does not correct a regression', answers: [BREAKS_USE], end: (log) => log.propose() },
  { why: 'the planner does not correct a criterion', answers: [BREAKS_CRITERION], end: (log) => log.propose() },
  {
    why: 'the correction is blocked',
    answers: [BREAKS_CRITERION],
    end(log) {
      log.propose('undo');
      log.stop('undo');
    },
  },
  {
    why: 'the third round breaks something too',
    answers: [
      BREAKS_USE,
      { ...repaired('check-2#1'), ...broke('Third') },
      { ...repaired('check-3#1'), ...broke('Fourth') },
    ],
  },
])('the commit before the repair lands, with its defect, if $why', ({ answers, end }) => {
  const { checked, log } = afterRepairs(answers);
  end?.(log);
  log.record();
  expect([log.view.head, log.goal.check.task, log.findingStates]).toEqual([
    checked,
    'check',
    { 'check#1': 'reproduced' },
  ]);
  expect([log.goal.status, log.close(), log.land()]).toEqual(['met', 'landing', 'ok']);
});

test('what the check of an abandoned repair has found besides stays as a suspicion', () => {
  const { log } = afterRepairs([{ findings: [...broke('Second').findings, found('Old', { kind: 'older-fault' })] }]);
  expect(log.findingStates).toEqual({ 'check#1': 'reproduced', 'check-2#2': 'suspected' });
});

test('a correction after work of the user is removed alone', () => {
  const { log } = afterRepairs([]);
  log.repair().work('mine');
  const { head } = log.view;
  log.answer(BREAKS_USE);
  log.repair().answer({ unmet: ['c1'] });
  const repairs = Object.entries(log.states).flatMap(([id, state]) => (id.startsWith('fix') ? state : []));
  expect([log.view.head, log.goal.status, repairs]).toEqual([head, 'met', ['completed', 'cancelled']]);
});

test.each([
  { why: 'breaks another criterion', answers: [{ unmet: ['c2'] }], state: 'queued' },
  { why: 'breaks the same one in another way', answers: [{ ...BREAKS_USE, unmet: ['c1'] }], state: 'queued' },
  {
    why: 'only causes a low regression',
    answers: [{ ...BREAKS_USE, findings: [found('Corner', LOW_DAMAGE)], unmet: ['c1'] }],
    state: 'parked',
  },
  { why: 'only cures a low finding', answers: [{ ...repaired('check#2'), unmet: ['c1', 'c2'] }], state: 'parked' },
  { why: 'does so at level 10', answers: [{ unmet: ['c2'] }], level: 10, state: 'parked' },
  { why: 'repairs nothing', answers: [{ ...broke('Second'), unmet: ['c1', 'c2'] }], state: 'parked' },
  { why: 'undoes the one before', answers: [{ unmet: ['c2'] }, { unmet: ['c1'] }], state: 'parked' },
  { why: 'is the third', answers: [{ unmet: ['c2'] }, { unmet: ['c3'] }, { unmet: ['c4'] }], state: 'parked' },
])('after a repair of a criterion that $why, the check is $state', ({ answers, level, state }) => {
  const log = new CheckedLog({ level });
  log.answer({ unmet: ['c1'], findings: [found('First'), found('Minor', { kind: 'regression', severity: 'low' })] });
  for (const answer of answers) log.repair().answer(answer);
  expect(log.states[`check-${answers.length + 1}`]).toBe(state);
});

test('whatever follows a check that has met the criteria, a checked result without damage lands within three rounds', async () => {
  const round = fc.record({
    plan: fc.constantFrom('merged', 'merged', 'merged', 'none', 'blocked'),
    unmet: fc.subarray(['c1', 'c2'], { maxLength: 1 }),
    breaks: fc.boolean(),
    states: fc.array(fc.constantFrom('repaired', 'repaired', 'reproduced'), { minLength: 3, maxLength: 3 }),
  });
  await fc.assert(
    fc.property(fc.tuple(round, round, round), (rounds) => {
      const { log } = afterRepairs([]);
      for (const [at, { breaks, plan, states, unmet }] of rounds.entries()) {
        if (!log.goal.isInRepair) break;
        const answers = log.findings.map(({ id }, index) => ({ id, state: states[index] }));
        if (plan === 'merged') log.repair().answer({ answers, unmet, ...(breaks && broke(`Broken ${at}`)) });
        else log.propose(...{ none: [], blocked: ['stuck'] }[plan]);
        if (plan === 'blocked') log.stop('stuck');
      }
      log.record();
      const damage = log.findings.filter(({ state, summary }) => summary !== 'First' && state.is !== 'repaired');
      expect([damage, log.goal.status, log.close(), log.land()]).toEqual([[], 'met', 'landing', 'ok']);
    }),
    { numRuns: 40 },
  );
});
