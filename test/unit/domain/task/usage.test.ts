import { expect, test } from 'vitest';
import { addUsage, costText, furthest, NO_USAGE, partialUsage, usageSince, withUnpriced } from '#domain/task/usage.ts';
import { BacklogLog } from '../../../support/domain/backlog-log.ts';
import { Log } from '../../../support/domain/log.ts';

const unknown = { ...NO_USAGE, inputTokens: 10, unpricedTokens: 10 };
const paid = { ...NO_USAGE, inputTokens: 10, costMicros: 1_500_000 };

test.each([
  { why: 'of an agent that reports nothing', usage: NO_USAGE, text: 'cost unknown' },
  { why: 'with a known price', usage: paid, text: '$1.50' },
  { why: 'with an unknown price', usage: unknown, text: 'cost unknown' },
  { why: 'of the first release with an unknown price', usage: { ...NO_USAGE, inputTokens: 10 }, text: 'cost unknown' },
  { why: 'of models with and without a price', usage: addUsage(paid, unknown), text: 'at least $1.50' },
  {
    why: 'with a call that has reported nothing',
    usage: addUsage(paid, partialUsage(NO_USAGE)),
    text: 'at least $1.50',
  },
])('the cost $why is shown as $text', ({ usage, text }) => {
  expect(costText(usage)).toBe(text);
});

test('tokens of an attempt that cost nothing have no known price', () => {
  expect(withUnpriced({ ...NO_USAGE, outputTokens: 7 })).toEqual({ ...NO_USAGE, outputTokens: 7, unpricedTokens: 7 });
  for (const usage of [NO_USAGE, paid, unknown]) expect(withUnpriced(usage)).toEqual(usage);
});

test('tokens without a price are summed, compared and subtracted like others, and absent when there are none', () => {
  expect(addUsage(unknown, unknown)).toMatchObject({ inputTokens: 20, unpricedTokens: 20 });
  expect(furthest(unknown, paid)).toMatchObject({ unpricedTokens: 10, costMicros: 1_500_000 });
  expect(usageSince(unknown, unknown)).toEqual(NO_USAGE);
});

test('a sum names the model only if one has used all of it', () => {
  const [large, small] = ['large', 'small'].map((model) => ({ ...paid, model }));
  if (large === undefined || small === undefined) throw new Error('two models');
  expect(addUsage(NO_USAGE, large).model).toBe('large');
  expect(addUsage(large, NO_USAGE).model).toBe('large');
  expect(addUsage(large, large).model).toBe('large');
  for (const other of [small, paid]) expect(addUsage(large, other)).not.toHaveProperty('model');
});

test('the log takes them from level 5 on, as older members do not know them', () => {
  const log = new Log();
  log.submit('a');
  log.ok({ kind: 'raise-level', level: 4 });
  const complete = { kind: 'complete', taskId: 'a', fence: log.claim('a'), usage: unknown } as const;
  expect(log.code(complete)).toBe('MALFORMED');
  log.ok({ kind: 'raise-level', level: 5 });
  log.ok(complete);
  expect(log.task('a').usage).toEqual(unknown);
  expect(log.machine.usage).toEqual(unknown);
});

const estimate = partialUsage({ ...paid, turns: 2 });
const lower = { ...paid, turns: 2, costMicros: 1_000_000 };

test.each([
  { why: 'an estimate remains a lower bound', reports: [estimate, estimate], total: estimate },
  { why: 'a final figure lowers the estimate', reports: [estimate, lower], total: lower },
  { why: 'an older report corrects nothing', reports: [estimate, { ...lower, turns: 1 }], total: estimate },
  { why: 'a final figure is not lowered', reports: [lower, { ...lower, costMicros: 1 }], total: lower },
])('in an attempt that is then cancelled, $why', ({ reports, total }) => {
  const log = new Log();
  log.submit('a');
  log.ok({ kind: 'raise-level', level: 11 });
  const report = { kind: 'report-usage', taskId: 'a', fence: log.claim('a') } as const;
  for (const usage of reports) log.ok({ ...report, usage });
  log.ok({ kind: 'cancel', taskId: 'a' });
  expect(log.code({ ...report, usage: paid })).toBe('STALE_FENCE');
  expect([log.task('a').usage, log.machine.usage]).toEqual([total, total]);
});

test('the mark of an estimate needs level 11', () => {
  const log = new Log();
  log.submit('a');
  log.ok({ kind: 'raise-level', level: 10 });
  const complete = { kind: 'complete', taskId: 'a', fence: log.claim('a') } as const;
  expect(log.code({ ...complete, usage: estimate })).toBe('MALFORMED');
  log.ok({ kind: 'raise-level', level: 11 });
  log.ok({ ...complete, usage: estimate });
});

test('a call after a task has completed counts towards the task and its run', () => {
  const log = new BacklogLog().deliver();
  const { id: taskId } = log.tasks.find(({ merged }) => merged);
  const costs = () => [log.task(taskId).usage?.costMicros ?? 0, log.run('r').usage.costMicros];
  const before = costs();
  log.ok({ kind: 'add-usage', taskId, usage: paid });
  expect(costs()).toEqual(before.map((micros) => micros + paid.costMicros));
  expect(log.code({ kind: 'add-usage', taskId: 'r/missing', usage: paid })).toBe('UNKNOWN_TASK');
});
