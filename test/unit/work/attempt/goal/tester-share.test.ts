import { expect, test } from 'vitest';
import { testerMessage } from '#prompts/tester.ts';
import { testerShare } from '#work/attempt/goal/tester-share.ts';
import { AreaLog } from '../../../../support/domain/area-log.ts';
import { REVIEW } from '../../../../support/domain/evidence.ts';

/** The shares of the latest testers, if task `a` has a concern and covers the criteria `covered`. */
function sharesOf(log: AreaLog, covered: readonly string[] = []) {
  const planned = log.run('r').plannedGoal ?? expect.unreachable();
  const criteria = planned.criteria.map((one) => (covered.includes(one.id) ? { ...one, coveredBy: ['a'] } : one));
  const reviews = [{ ...REVIEW, concerns: ['Slow.'] }];
  const tasks = () => [...log.machine.tasks.values()].map((one) => (one.id === 'r/a' ? { ...one, reviews } : one));
  return log.testers.map((record) => {
    const setting = { checkout: '/c', goal: { ...planned, criteria }, record, tasks };
    const share = testerShare(setting);
    const message = testerMessage({ ...setting, ...share, tasks: tasks(), commit: 'c', isModel: true, restored: [] });
    return { ...share, message };
  });
}

test('each tester gets its criteria and hears of the others, and the first owns the rest', () => {
  const shares = sharesOf(new AreaLog());
  expect(shares.map(({ criteria }) => criteria.map(({ id }) => id).join())).toEqual(['c1,c2', 'c3,c4', 'c5']);
  const [first, second] = shares.map(({ message }) => message.slice(message.indexOf('You are one of')));
  expect(first).toMatch(/one of 3 testers.*"x".*You also check.*c3 holds.*c5 holds.*RAFT_SLOT/s);
  expect(second).not.toMatch(/You also check|c3 holds/);
});

test('a tester gets the title of each other item once, to attribute its findings', () => {
  const log = new AreaLog();
  const [record] = log.testers;
  const goal = log.run('r').plannedGoal ?? expect.unreachable();
  const setting = { checkout: '/c', goal, record, tasks: () => [...log.machine.tasks.values()] };
  const items = goal.criteria.map(({ id, text }) => ({ id, title: text, state: 'done', tasks: [] }));

  const message = testerMessage({ ...setting, ...testerShare(setting), items, tasks: [], commit: 'c', restored: [] });

  expect(message).toMatch(/BEGIN other items.*\nc3: c3 holds.*\nc4: c4 holds.*\nc5: c5 holds.*\n=+ END/);
  expect(message.match(/c3 holds/g)).toHaveLength(1);
});

test.each([
  { why: 'no criterion: the first area', covered: [], counts: [1, 0, 0] },
  { why: 'one area: only that', covered: ['c3', 'c4'], counts: [0, 1, 0] },
  { why: 'two areas: both', covered: ['c3', 'c5'], counts: [0, 1, 1] },
])('who gets the concern of a task that covers $why', ({ counts, covered }) => {
  expect(sharesOf(new AreaLog(), covered).map(({ findings }) => findings.length)).toEqual(counts);
});

test('after a repair, a tester gets the earlier report on its own area', () => {
  const log = new AreaLog();
  for (const area of 'xyz') log.report(area, 'unmet', { uncovered: [area] });
  log.propose('fix');
  log.work('fix');
  log.addRound();
  log.report('x', 'met', { uncovered: ['new'] });
  expect(sharesOf(log).map(({ earlier }) => earlier.map(({ uncovered }) => uncovered).join())).toEqual([
    'new',
    'y',
    'z',
  ]);
});

test('after a repair, a shared concern goes only to the area that has answered it', () => {
  const log = new AreaLog();
  for (const area of 'xyz') log.report(area, 'unmet', area === 'z' ? { confirmedConcerns: [['a#1']] } : {});
  log.propose('fix');
  log.work('fix');
  log.addRound();
  const shares = sharesOf(log, ['c3', 'c5']);
  expect(shares.map(({ findings }) => findings.length)).toEqual([0, 0, 1]);
  expect(shares[2].shared).toEqual([]);
});
