import { expect, test } from 'vitest';
import { MAX_GOAL_ROUNDS } from '#base/limits/tasks.ts';
import { LATEST_LEVEL, levelOf } from '#domain/commands/level.ts';
import { listDueRemovals } from '#domain/goal/due-steps.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import { findItemRepairs } from '#domain/item/repairs.ts';
import { toJson } from '#domain/task/task-json.ts';
import { damageRefusal } from '#runs/land/landing-rule.ts';
import { offerOf } from '#work/attempt/goal/agent-offer.ts';
import { replanQuestion } from '#work/attempt/goal/replanner.ts';
import { testerQuestion } from '#work/attempt/goal/tester.ts';
import { CommandWatch } from '#work/executors/calls/command-watch.ts';
import { found } from '../../../support/domain/checked-log.ts';
import { TASK } from '../../../support/domain/ended-task.ts';
import { GoalLog } from '../../../support/domain/goal-log.ts';

const loss = (more = {}) => found('Invoices are lost.', { kind: 'regression', severity: 'high', ...more });
const REPAIRED = { answers: [{ id: 'check#1', state: 'repaired' }] };
const BACKLOG = {
  unfinished: 'skip',
  criteria: [
    { id: 'i1', text: 'Sort', coveredBy: ['a'], item: {}, area: 'x' },
    { id: 'i2', text: 'Save', coveredBy: ['b'], item: {}, area: 'y' },
    { id: 'i3', text: 'Print', item: { outcome: { is: 'no-change' } }, area: 'y' },
  ],
};

/** A run with the merged tasks `a` and `b`. Its testers call every criterion met, and its planner proposes nothing. */
class Night extends GoalLog {
  constructor(goal: object = {}, passFindings: readonly object[] = []) {
    super();
    this.upgrade(LATEST_LEVEL);
    this.resume(goal);
    this.work('a');
    this.work('b');
    const findingReports = passFindings.map((one) => ({ ...one, id: 'b#1', role: 'second-pass', index: 1 }));
    this.passed = { findingReports };
  }

  /** The criteria that are unmet because of damage. */
  get damaged(): readonly string[] {
    return this.goal.criteria.flatMap(({ damage, id }) => (damage ? id : []));
  }

  get mayLand(): boolean {
    return goalStanding(this.goal).mayLand;
  }

  /** Whether a host may open one pull request, and whether it may open one for each finished item. */
  get mayPropose(): readonly boolean[] {
    return [{}, { prPerItem: true }].map((plan) => damageRefusal('host', this.goal, plan) === undefined);
  }

  get dueRemovals(): readonly string[] {
    return listDueRemovals(this.run('r'), [...this.machine.tasks.values()].map(toJson)).map(({ id }) => id);
  }

  #setting(name: string) {
    const tasks = () =>
      [...this.machine.tasks.values()].map((one) => (one.id === 'r/b' ? { ...one, ...this.passed } : one));
    return { checkout: '/checkout', goal: this.run('r').plannedGoal, record: this.task(`r/${name}`), tasks };
  }

  /** Returns the tester's command, and the errors of its first answer. */
  judge(fields: object = {}, { executor = 'claude-code', name = this.addCheck(), unmet = [] } = {}) {
    const held = this.held(name);
    const { onEntry, read } = testerQuestion({
      ...this.#setting(name),
      ...{ id: 'f00', level: LATEST_LEVEL, commit: this.view.head, tree: this.view.head, restored: [] },
      commands: new CommandWatch(),
      agent: { executor: { name: executor }, definition: {} },
    });
    onEntry({ type: 'tool-call', name: 'Bash', id: '1' });
    onEntry({ type: 'tool-result', id: '1' });
    const criteria = this.run('r').plannedGoal.criteria.map(({ id, item }) => ({
      ...{ id, status: unmet.includes(id) ? 'unmet' : 'met', evidence: 'ran it', outcome: item?.outcome },
    }));
    const answer = { output: '', denied: [], structured: { criteria, ...fields } };
    const first = read(answer);
    const end = first.errors ? read(answer) : first;
    const command = { ...end, ...held, kind: end.kind === 'failed' ? 'fail' : 'complete' };
    this.ok(command);
    return { command, errors: first.errors };
  }

  /** The latest planner answers with `output`. Returns the tasks that the run gets. */
  plan(output = '{"tasks": []}') {
    const name = Object.keys(this.states).findLast((id) => id.startsWith('replan'));
    const reading = replanQuestion(this.#setting(name), offerOf([])).read({ output });
    const { result } = reading.fallback ?? reading;
    this.ok({ kind: 'complete', ...this.held(name), result });
    return result.proposed;
  }

  /** Merges whatever follows from the planner's answer. */
  repair(output?: string): this {
    for (const { id } of this.plan(output)) this.work(id);
    return this;
  }
}

test.each([
  { why: 'a high regression', finding: {}, lands: false },
  { why: 'a medium regression', finding: { severity: 'medium' }, lands: true },
  { why: 'a high regression without evidence', finding: { evidence: '' }, lands: true },
  { why: 'a high defect', finding: { kind: 'defect' }, lands: true },
  { why: 'a medium risk', finding: { kind: 'defect', severity: 'medium', security: true }, lands: false },
  { why: 'an unrated risk', finding: { severity: undefined, security: true }, lands: false },
  { why: 'a low risk', finding: { severity: 'low', security: true }, lands: true },
  { why: 'a risk that the base has', finding: { kind: 'older-fault', security: true }, lands: true },
  { why: 'a gap in a fix of a risk', finding: { kind: 'gap', security: true }, lands: true },
  { why: 'a change that no one asked for', finding: { kind: 'behavior-change', quote: 'Fine.' }, lands: false },
  { why: 'a change that was asked for', finding: { kind: 'behavior-change', quote: 'c1 holds' }, lands: true },
])('a result with $why may land: $lands', ({ finding, lands }) => {
  const night = new Night({ planner: undefined });
  const { command } = night.judge({ findings: [loss(finding)] });
  expect([night.mayLand, levelOf(command) < 15]).toEqual([lands, lands]);
});

test.each([
  { why: 'in a goal without items', goal: {} },
  { why: 'in a backlog', goal: BACKLOG },
])('$why, damage of no item that survives its repair lands only with an approval', ({ goal }) => {
  const night = new Night(goal);
  night.judge({ findings: [loss()] });
  night.repair().judge({ answers: [{ id: 'check#1', state: 'reproduced' }] });
  night.close();
  night.resume(goal);
  expect([night.states['check-2'], night.damaged, night.mayLand]).toEqual(['parked', ['no damage'], false]);
  expect(night.mayPropose).toEqual([false, false]);
  expect(damageRefusal('user', night.goal, {})).toBeUndefined();
  night.ok({ kind: 'approve', taskId: 'r/check-2', by: 'ada' });
  expect([night.mayLand, night.mayPropose]).toEqual([true, [true, true]]);
});

test.each([
  { why: 'a model says that it is repaired', fields: REPAIRED, lands: true },
  { why: 'a model does not answer it', fields: { answers: [] }, isAsked: true, lands: false },
  { why: 'a model gives no list of answers', fields: {}, isAsked: true, lands: false },
  { why: 'a program answers that it is repaired', executor: 'program', fields: REPAIRED, lands: true },
  { why: 'a program does not answer it', executor: 'program', fields: {}, lands: false },
  { why: 'a model calls it repaired on the same commit', fields: REPAIRED, isSame: true, lands: false },
])('after a repair, $why', ({ executor, fields, isAsked = false, isSame, lands }) => {
  const night = new Night();
  night.judge({ findings: [loss()] });
  if (isSame) night.ok({ kind: 'cancel', taskId: `r/${night.plan()[0].id}`, reason: 'dropped' });
  else night.repair();
  const { errors } = night.judge(fields, { executor });
  expect([errors !== undefined, night.mayLand]).toEqual([isAsked, lands]);
});

test.each([
  { why: 'the item that it names', findings: [loss({ items: ['i2'] })], damaged: ['i2'] },
  { why: 'all items that it names', findings: [loss({ items: ['i1', 'i2'] })], damaged: ['i1', 'i2'] },
  { why: 'the result, if it names no item', findings: [loss()], damaged: ['no damage'] },
  {
    why: 'the result, if its item has no work to take out',
    findings: [loss({ items: ['i3'] })],
    damaged: ['no damage'],
  },
  { why: 'the items of the task whose pass has left it', pass: [loss({ is: 'reproduced' })], damaged: ['i2'] },
])('damage counts against $why', ({ damaged, findings = [], pass }) => {
  const night = new Night({ ...BACKLOG, planner: undefined }, pass);
  night.judge({ findings, answers: [] });
  expect([night.damaged, night.dueRemovals, night.mayLand]).toEqual([
    damaged,
    damaged.filter((id) => id !== 'no damage'),
    false,
  ]);
});

test('damage counts against the item of another tester, which has found it met', () => {
  const night = new Night({ ...BACKLOG, planner: undefined });
  for (const area of 'xy') night.add(`check-${area}`, {}, { role: { name: 'tester', area, round: 1 } });
  night.judge({ findings: [loss({ items: ['i2'] })] }, { name: 'check-x' });
  night.judge({}, { name: 'check-y' });
  expect(night.dueRemovals).toEqual(['i2']);
  expect(night.goal.items[1]).toMatchObject({ damage: ['Invoices are lost.'], state: 'unmet' });
});

test.each(['Invoices are lost', 'Invoices are lost.'])('the evidence begins with "%s" as a sentence', (summary) => {
  const night = new Night({ ...BACKLOG, planner: undefined });
  night.judge({ findings: [loss({ items: ['i2'], summary })] });
  expect(night.goal.items[1].evidence).toMatch(/^Regression: Invoices are lost\.\n/);
});

test.each([
  { why: 'no tester mentions it again', answers: [], lands: true },
  { why: 'it still occurs', answers: [{ id: 'check#1', state: 'reproduced' }], lands: false },
])('after its item is taken out, $why', ({ answers, lands }) => {
  const night = new Night({ ...BACKLOG, planner: undefined });
  night.judge({ findings: [loss({ items: ['i2'] })] });
  expect(night.mayPropose).toEqual([false, true]);
  night.add('take-out', { takesOut: ['i2'] });
  night.work('take-out');
  night.judge({ answers });
  expect([night.mayLand, night.mayPropose[0]]).toEqual([lands, lands]);
});

test.each([
  { why: 'the same finding', summary: 'Invoices are lost.', damaged: [] },
  { why: 'no other finding', summary: 'Customers are lost.', damaged: ['i2'] },
])('an acceptance covers $why', ({ damaged, summary }) => {
  const night = new Night(BACKLOG);
  night.add('answer', { accepts: ['Invoices are lost.'] }, { source: 'item:i2' });
  night.work('answer');
  night.judge({ findings: [loss({ items: ['i2'], summary })] });
  expect([night.damaged, 'replan' in night.states]).toEqual([damaged, damaged.length > 0]);
});

const tasks = (prompt: string) => JSON.stringify({ tasks: [{ id: 'fix', prompt }] });

test.each([
  { why: 'proposes nothing', output: undefined, ids: ['repair-damage'] },
  { why: 'gives no valid answer', output: 'It is only medium.', ids: ['repair-damage'] },
  { why: 'repairs only another item', output: tasks('Finish i1.'), ids: ['fix', 'repair-damage'] },
  { why: 'names its item', output: tasks('Repair i2.'), ids: ['fix'] },
  { why: 'names the finding', output: tasks('Repair check#1.'), ids: ['fix'] },
  { why: 'names nothing', output: tasks('Repair it all.'), ids: ['fix'] },
])('damage gets a repair if the planner $why', ({ ids, output }) => {
  const night = new Night(BACKLOG);
  night.judge({ findings: [loss({ items: ['i2'] })] }, { unmet: ['i1'] });
  const proposed = night.plan(output);
  expect(proposed.map(({ id }) => id)).toEqual(ids);
  expect(proposed.at(-1).items).toEqual(proposed.at(-1).prompt.includes('i2') ? ['i2'] : []);
  expect(night.goal.items[1].tasks).toEqual(['b', ids.at(-1)]);
});

test.each([
  { why: 'its list, whatever its text says', items: ['i1'], repaired: ['i1'] },
  { why: 'its text, in an old log', items: undefined, repaired: ['i2'] },
])('a repair is for the items in $why', ({ items, repaired }) => {
  const check = { criteria: ['i1', 'i2'].map((id) => ({ id, status: 'unmet' })) };
  const proposed = [
    { id: 'fix', title: 'Fix', prompt: 'Repair i2.', items },
    { id: 'rest', title: 'Fix', prompt: 'Do the rest.' },
  ];
  const repairs = findItemRepairs(BACKLOG, [
    { ...TASK, id: 'r/check', role: 'tester', submittedIndex: 1, result: { check } },
    { ...TASK, id: 'r/replan', role: 'planner', submittedIndex: 2, result: { proposed } },
  ]);
  expect([...repairs].flatMap(([item, ids]) => (ids.has('fix') ? item : []))).toEqual(repaired);
});

test('new damage gets a repair without progress, in at most one round beyond the limit', () => {
  const night = new Night(BACKLOG);
  for (let round = 0; night.dueRemovals.length === 0; round++) {
    night.judge({ findings: [loss({ items: ['i2'], summary: `Loss ${round}` })] });
    if (night.dueRemovals.length === 0) night.repair();
  }
  expect([night.goal.rounds, night.dueRemovals]).toEqual([MAX_GOAL_ROUNDS + 1, ['i2']]);
});

test.each([
  { why: 'has caused it', fields: { findings: [loss({ fromRepair: true })] }, fix: 'cancelled' },
  { why: 'has not caused it', fields: { findings: [loss()] }, fix: 'completed' },
  {
    why: 'has left what an earlier one caused',
    fields: { answers: [{ id: 'check#1', state: 'reproduced', severity: 'high' }] },
    fix: 'completed',
  },
])('damage lands with neither result if a repair of defects $why', ({ fields, fix }) => {
  const night = new Night();
  night.judge({ findings: [loss({ summary: 'Slow.', severity: 'medium', fromRepair: true })] });
  night.repair(tasks('Speed it up.')).judge(fields);
  expect([night.states.fix, night.mayLand]).toEqual([fix, fix === 'cancelled']);
});
