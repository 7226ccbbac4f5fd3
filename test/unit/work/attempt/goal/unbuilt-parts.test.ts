import { expect, test } from 'vitest';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { toJson } from '#domain/task/task-json.ts';
import { writeLongReport } from '#views/report.ts';
import { deriveReport } from '#views/report-facts.ts';
import { offerOf } from '#work/attempt/goal/agent-offer.ts';
import { replanQuestion } from '#work/attempt/goal/replanner.ts';
import { testerQuestion } from '#work/attempt/goal/tester.ts';
import { unbuiltVerdicts } from '#work/attempt/goal/unbuilt-parts.ts';
import { CommandWatch } from '#work/executors/calls/command-watch.ts';
import { AreaLog } from '../../../../support/domain/area-log.ts';
import { GoalLog } from '../../../../support/domain/goal-log.ts';

const FEED = { kind: 'unbuilt', summary: 'The feed.', evidence: 'no feed.xml' };

function mergedRun(goal = {}): GoalLog {
  const log = new GoalLog();
  log.upgrade(LATEST_LEVEL);
  log.resume({ text: 'Add pages and a feed.', ...goal });
  log.work('pages');
  return log;
}

function settingOf(log: GoalLog, name: string) {
  const goal = log.run('r').plannedGoal ?? expect.unreachable();
  return { checkout: '/checkout', goal, record: log.task(`r/${name}`), tasks: () => [...log.machine.tasks.values()] };
}

/** Lets a tester meet its criteria and report `findings`. Returns its message. */
function check(log: GoalLog, findings: readonly object[], name = log.addCheck()) {
  const { commit, criteria, tree } = log.verdicts(0).check;
  const agent = { executor: { name: 'program' } } as never;
  const call = { id: 'f00', commit, tree, agent, sandbox: undefined, restored: [] };
  const { message, read } = testerQuestion({ commands: new CommandWatch(), ...settingOf(log, name), ...call });
  const end = read({ output: '', denied: [], structured: { criteria, findings } } as never);
  if ('errors' in end) throw new Error(end.errors.join());
  const command = {
    ...end,
    ...log.held(name),
    kind: end.kind === 'failed' ? 'fail' : 'complete',
  } as never;
  log.ok(command);
  return message;
}

const problemsIn = (log: GoalLog) =>
  writeLongReport(deriveReport(log.goal, [...log.machine.tasks.values()].map(toJson))).problems.flatMap(({ items }) =>
    items.map(({ text }) => text),
  );

test('an unbuilt part is repaired and checked again, by agents that have the whole specification', () => {
  const specification = 'A long line.\n'.repeat(5_000);
  const log = mergedRun({ specification });
  expect(check(log, [FEED])).toContain(specification);
  expect([log.goal?.status, log.close()]).toEqual(['unmet', 'WRONG_STATE']);
  const { message } = replanQuestion(settingOf(log, 'replan'), offerOf([]));
  expect(message).toContain(specification);
  expect(message).toContain('unbuilt 1 (unmet): The feed.');
  log.propose('feed');
  log.work('feed');
  expect(check(log, [])).toMatch(/BEGIN unbuilt parts.*\nThe feed\./);
  expect([log.goal?.status, log.close()]).toEqual(['met', 'landing']);
  expect(problemsIn(log)).toEqual([]);
});

test.each([
  { why: 'there is no planner', goal: { planner: undefined }, next: () => undefined },
  { why: 'the planner proposes nothing', next: (log: GoalLog) => log.propose() },
  {
    why: 'the repair does not build it',
    next(log: GoalLog) {
      log.propose('feed');
      log.work('feed');
      check(log, [FEED]);
    },
  },
])('the user decides on an unbuilt part if $why', ({ goal, next }) => {
  const log = mergedRun(goal);
  check(log, [FEED]);
  next(log);
  const taskId = `r/${log.goal?.check?.task}`;
  expect([log.goal?.status, log.task(taskId).phase.state, problemsIn(log)]).toEqual(['unmet', 'parked', ['The feed.']]);
  log.ok({ kind: 'approve', taskId, by: 'ann' });
  expect(log.goal?.status).toBe('accepted');
});

test('a part that is found after a repair of defects does not let the earlier result land', () => {
  const log = mergedRun();
  log.findDefect();
  log.propose('fix');
  log.work('fix');
  check(log, [FEED]);
  expect(log.goal?.status).toBe('unmet');
  expect(log.states).toMatchObject({ fix: 'completed', 'replan-2': 'queued' });
});

test.each([0, 2])('a part that tester %i of three reports counts for the round', (finder) => {
  const log = new AreaLog();
  log.upgrade(LATEST_LEVEL);
  for (const [at, { id }] of log.testers.entries()) check(log, at === finder ? [FEED] : [], id.slice('r/'.length));
  expect([log.goal?.status, log.goal?.criteria.length, log.states.replan]).toEqual(['unmet', 6, 'queued']);
  log.propose('feed');
  log.work('feed');
  const messages = log.addRound().map((name) => check(log, [], name));
  expect(messages.findIndex((text) => text.includes('BEGIN unbuilt parts'))).toBe(finder);
  expect(log.goal?.status).toBe('met');
});

test('the tester is told what the user has dropped, and the report does not call that built', () => {
  const log = mergedRun();
  expect(check(log, [FEED])).not.toContain('dropped tasks');
  log.propose('other', { id: 'feed', prompt: 'Write the feed.' });
  log.ok({ kind: 'cancel', taskId: 'r/feed' });
  log.work('other');
  expect(check(log, [])).toMatch(/BEGIN dropped tasks.*\nFix\nWrite the feed\.\n=/);
  expect(problemsIn(log)).toEqual([]);
});

test('each part counts once, also without evidence, and those beyond the limit are combined', () => {
  const parts = Array.from({ length: 21 }, (_, at) => ({ summary: `part ${at}` }));
  expect(unbuiltVerdicts([{ summary: '' }, ...parts, ...parts]).slice(18)).toMatchObject([
    { text: 'part 18' },
    { text: '2 more parts of the goal', evidence: 'part 19\npart 20' },
  ]);
});
