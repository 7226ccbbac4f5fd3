import { expect, test } from 'vitest';
import { MAX_LOSSES } from '#base/limits/tasks.ts';
import { AreaLog } from '../../../support/domain/area-log.ts';

const ALL_ENDED = ['completed', 'completed', 'completed'];
const defect = (summary: string, more = {}) => ({ summary, evidence: 'ran it', ...more });

/** A round that waits for the user: `x` has passed, and `y` and `z` have not. */
function stopped(): AreaLog {
  const log = new AreaLog({ planner: undefined });
  log.report('y', 'unmet');
  log.report('z', 'unmet');
  log.report('x');
  return log;
}

test('the goal is met only after every area has passed', () => {
  const log = new AreaLog();
  log.report('z');
  log.report('x');
  expect([log.goal?.check, log.due, log.close(), log.land()]).toEqual([null, undefined, 'WRONG_STATE', 'WRONG_STATE']);
  log.report('y');
  expect([log.goal?.status, log.close(), log.land()]).toEqual(['met', 'landing', 'ok']);
});

test('a verdict on the criterion of another area does not count', () => {
  const log = new AreaLog({ planner: undefined });
  log.check(0, 'check-x');
  log.stop('check-y', { next: 'final' });
  log.report('z');
  expect(log.goal?.criteria.map(({ status }) => status)).toEqual(['met', 'met', 'blocked', 'blocked', 'met']);
});

test.each(['xyz', 'yzx', 'zxy'])('unmet areas share one repair, and all are checked again: order %s', (order) => {
  const log = new AreaLog();
  for (const area of order) {
    expect(Object.values(log.states)).not.toContain('parked');
    expect(log.states.replan).toBeUndefined();
    log.report(area, area === 'x' ? 'met' : 'unmet');
  }
  expect(log.goal).toMatchObject({ status: 'unmet', rounds: 1 });
  log.propose('fix');
  log.work('fix');
  expect([log.testerStates, log.due]).toEqual([ALL_ENDED, { kind: 'add' }]);
  expect(log.addRound()).toEqual(['check-2-x', 'check-2-y', 'check-2-z']);
  // One criterion is open instead of three, so the planner is called again.
  for (const area of order) log.report(area, area === 'z' ? 'unmet' : 'met');
  log.propose();
  expect([log.goal?.rounds, log.testerStates]).toEqual([2, ['completed', 'completed', 'parked']]);
});

test('each area adds up to 20 defects to one list, which has each once', () => {
  const log = new AreaLog();
  const twenty = (area: string) => Array.from({ length: 20 }, (_, at) => defect(`${area}${at}`));
  log.report('x', 'met', { defects: twenty('x') });
  log.report('y', 'met', { defects: twenty('y') });
  log.report('z', 'met', { defects: [defect('x0', { evidence: 'saw it' })] });
  const { check, isInRepair } = log.goal ?? {};
  expect([isInRepair, check?.defects?.length]).toEqual([true, 40]);
  expect(check?.defects?.[0]).toEqual({ summary: 'x0', evidence: 'ran it\nsaw it' });
});

test.each(['met', 'unmet'])('a repair of defects stays only if every area passes: one is %s', (status) => {
  const log = new AreaLog();
  const before = log.view.head;
  for (const area of 'xyz') log.report(area, 'met', area === 'x' ? { defects: [defect('crash')] } : {});
  log.propose('fix');
  log.work('fix');
  log.addRound();
  for (const area of 'xyz') log.report(area, area === 'y' ? status : 'met');
  const isAbandoned = status === 'unmet';
  expect([log.goal?.status, log.goal?.isInRepair, log.view.head === before]).toEqual(['met', undefined, isAbandoned]);
  expect(log.testers.map(({ abandoned = false }) => abandoned)).toEqual(Array(3).fill(isAbandoned));
});

test('the unbuilt parts of all testers count once each, with their own ids', () => {
  const log = new AreaLog();
  const lacking = (...texts: string[]) => ({
    criteria: texts.map((text, at) => ({
      id: `unbuilt ${at + 1}`,
      text,
      status: 'unmet',
      evidence: '',
      isUnbuilt: true,
    })),
  });
  log.report('x', 'unmet', lacking('Export'));
  log.report('y', 'unmet', lacking('Import', 'Export'));
  log.report('z');
  expect(log.goal?.criteria.slice(5).map(({ id, text }) => `${id}: ${text}`)).toEqual([
    'unbuilt 1: Export',
    'unbuilt 2: Import',
  ]);
});

test('a tester that fails or is lost is repeated alone', () => {
  const log = new AreaLog();
  log.report('x');
  log.stop('check-z', { next: 'retry' });
  log.report('z');
  for (let losses = 0; losses < MAX_LOSSES; losses++) {
    const held = log.held('check-y');
    log.ok({ kind: 'expire', ...held, renewedAt: held.fence });
  }
  expect(log.testerStates).toEqual(['completed', 'parked', 'completed']);
  log.ok({ kind: 'retry', taskId: 'r/check-y' });
  log.report('y');
  expect([log.goal?.status, log.testers.map(({ attempts }) => attempts)]).toEqual(['met', [1, MAX_LOSSES + 1, 2]]);
});

test('one task asks the user, for all areas', () => {
  const log = stopped();
  expect([log.testerStates, log.close()]).toEqual([['completed', 'parked', 'completed'], 'stopped']);
  expect([log.task('r/check-y').reason, log.goal?.check?.task]).toEqual(['y: stuck; z: stuck', 'check-y']);
});

test.each([
  { command: { kind: 'approve', by: 'ann' }, states: ALL_ENDED, status: 'accepted' },
  { command: { kind: 'cancel' }, states: ['completed', 'cancelled', 'completed'], status: 'unmet' },
  { command: { kind: 'retry' }, states: ['completed', 'queued', 'queued'], status: 'unchecked' },
] as const)('$command.kind acts on the round', ({ command, states, status }) => {
  const log = stopped();
  log.ok({ ...command, taskId: 'r/check-y' });
  expect([log.testerStates, log.goal?.status, log.due]).toEqual([states, status, undefined]);
});

test('an answer reaches every tester', () => {
  const log = stopped();
  log.ok({ kind: 'retry', taskId: 'r/check-y', answer: { by: 'ann', text: 'Use UTC.' } });
  const told = { phase: { state: 'queued' }, notes: [{ agent: 'ann', text: 'Use UTC.', deliveredAt: null }] };
  expect(log.testers).toMatchObject([told, told, told]);
});

test('the tester with a denied command asks, and a grant covers those that have not passed', () => {
  const log = new AreaLog();
  log.stop('check-z', { denied: ['make demo'] });
  log.report('y', 'blocked');
  log.report('x');
  log.ok({ kind: 'grant', taskId: 'r/check-z', by: 'ann', commands: ['make demo'], scope: 'task' });
  expect([log.testerStates, log.task('r/check-y').granted]).toEqual([['completed', 'queued', 'queued'], ['make demo']]);
});

test('dropping one tester stops the others, and a retry starts them again', () => {
  const log = new AreaLog();
  log.report('x');
  log.held('check-y');
  log.ok({ kind: 'cancel', taskId: 'r/check-z' });
  expect([log.testerStates, log.due]).toEqual([['completed', 'cancelled', 'cancelled'], undefined]);
  log.ok({ kind: 'retry', taskId: 'r/check-z' });
  expect(log.testerStates).toEqual(['completed', 'queued', 'queued']);
});

test('turning the tester off ends a round that is under way', () => {
  const log = new AreaLog();
  log.report('x', 'unmet');
  log.held('check-y');
  log.resume({ tester: undefined });
  expect([log.testerStates, log.close()]).toEqual([ALL_ENDED, 'landing']);
});

test('reports on different commits form no verdict, and the outdated one is repeated', () => {
  const log = new AreaLog();
  const commit = log.view.head;
  log.held('check-x');
  log.work('b');
  log.report('y');
  log.report('z');
  log.report('x', 'met', { commit });
  expect([log.testerStates, log.goal?.check]).toEqual([['queued', 'completed', 'completed'], null]);
});

test('after further work, an area that had passed is checked again beside the others', () => {
  const log = stopped();
  log.work('b');
  expect(log.due).toEqual({ kind: 'repeat', taskId: 'r/check-y' });
  log.ok({ kind: 'retry', taskId: 'r/check-y' });
  log.held('check-y');
  expect(log.testerStates).toEqual(['queued', 'assigned', 'queued']);
});

test('a target that keeps moving gets four rounds, however many testers they have', () => {
  const log = new AreaLog();
  for (let round = 1; round <= 4; round++) {
    if (round > 1) log.addRound();
    for (const area of 'xyz') log.report(area);
    log.merge();
    expect(log.due).toEqual(round < 4 ? { kind: 'add' } : undefined);
  }
});
