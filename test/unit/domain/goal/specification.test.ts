import { expect, test } from 'vitest';
import { excerptOf, wholeGoal, withoutSpecification } from '#domain/goal/specification.ts';
import { planContextOf } from '#domain/machine/plan-context.ts';
import { checkGoalWithin } from '#runs/config/restrictions.ts';
import { goalHeadline } from '#views/goal-report.ts';
import { GoalLog } from '../../../support/domain/goal-log.ts';

const specification = 'Add pages. Add a feed.';
const EXCERPT = excerptOf(specification, 10);

/** A run with the specification, and one merged task. */
function specifiedRun(goal = {}): GoalLog {
  const log = new GoalLog();
  log.ok({ kind: 'raise-level', level: 10 });
  log.resume({ text: EXCERPT, specification, ...goal });
  log.work('pages');
  return log;
}

test.each([
  { why: 'no goal', text: undefined, whole: specification },
  { why: 'an excerpt is not repeated', text: EXCERPT, whole: specification },
  { why: 'an edit of it counts', text: `${EXCERPT}\nBe brief.`, whole: `${EXCERPT}\nBe brief.\n\n${specification}` },
  { why: 'a goal of its own', text: 'A blog.', whole: `A blog.\n\n${specification}` },
])('the whole goal: $why', ({ text, whole }) => {
  expect(wholeGoal({ specification, text })).toBe(whole);
});

test('tasks and further hosts get the specification from the log, until the run has ended', () => {
  const log = specifiedRun();
  expect(planContextOf(log.task('r/pages'), log.machine)).toMatchObject({ specification });
  expect(log.run('r').plannedGoal).toMatchObject({ specification });
  log.ok({ kind: 'cancel-run', runId: 'r' });
  expect(log.run('r').plannedGoal).not.toHaveProperty('specification');
  expect(log.goal).not.toHaveProperty('lacksSpecification');
});

test.each([EXCERPT, 'A blog.', undefined])('below its level, the report on %j says what was not checked', (text) => {
  const log = new GoalLog(withoutSpecification(specifiedRun({ text }).run('r').plannedGoal ?? expect.unreachable()));
  log.work('pages');
  log.check(0);
  expect(goalHeadline(log.goal)).toMatch(/; the specification was not checked$/);
});

test('a session may add to the specification, but remove nothing', () => {
  const saved = specifiedRun().run('r').plannedGoal ?? expect.unreachable();
  const resume = (edited: string) => () => checkGoalWithin({}, { ...saved, specification: edited }, saved);
  expect(resume(`${specification} Add tags.`)).not.toThrow();
  expect(resume('Add pages.')).toThrow('removes or rewords `specification`');
});

test.each([9, 10])('a session may add to a goal that was stored at level %i, but remove nothing', (level) => {
  const goal = specifiedRun({ text: 'A blog. Be brief.' }).run('r').plannedGoal ?? expect.unreachable();
  const resume = (text: string) => () =>
    checkGoalWithin({}, { ...goal, text }, level < 10 ? withoutSpecification(goal) : goal);
  expect(resume('A blog. Be brief. Add tags.')).not.toThrow();
  expect(resume('A blog.')).toThrow('removes or rewords `goal`');
});
