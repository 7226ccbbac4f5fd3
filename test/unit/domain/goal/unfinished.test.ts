import { expect, test } from 'vitest';
import { levelOf } from '#domain/commands/level.ts';
import { listDueRemovals, listNotPlanned } from '#domain/goal/due-steps.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import { undoesMergedWork } from '#domain/item/delivery.ts';
import { listFoldedWork } from '#domain/item/folded-work.ts';
import { listUnlandedCommits, planFolds } from '#domain/item/folds.ts';
import { NOT_PLANNED_REASON, NOT_PLANNED_SOURCE } from '#domain/item/issue-reading.ts';
import { markReverted, revertSourceOf } from '#domain/task/reverts.ts';
import { bareId, unusedId } from '#domain/task/task-id.ts';
import { toJson } from '#domain/task/task-json.ts';
import { repairMessage } from '#prompts/repair.ts';
import { followUpSpec } from '#runs/act/follow-up-task.ts';
import { selectWork } from '#runs/act/revert-target.ts';
import { planRemoval } from '#runs/host/removal-task.ts';
import { goalDoubt } from '#views/landing-text.ts';
import { testerQuestion } from '#work/attempt/goal/tester.ts';
import { CommandWatch } from '#work/executors/calls/command-watch.ts';
import { GoalLog } from '../../../support/domain/goal-log.ts';
import { commitId } from '../../../support/domain/merge-log.ts';

const CRITERIA = [
  ...Object.entries({ i1: 'a', i2: 'a', i3: 'b' }).map(([id, task]) => ({ id, text: id, coveredBy: [task], item: {} })),
  { id: 'docs', text: 'The documentation is true.', coveredBy: ['a', 'b'] },
  { id: 'of-b', text: 'Only b makes this true.', coveredBy: ['b'] },
];

/** A run with `unfinished: skip`. Task `a` has the items i1 and i2, and task `b` has i3. */
class Night extends GoalLog {
  readonly #goal: object;
  /** The message of the latest tester. */
  message = '';

  constructor(goal: object = {}) {
    super();
    this.#goal = { criteria: CRITERIA, unfinished: 'skip', ...goal };
    this.ok({ kind: 'raise-level', level: 13 });
    this.resume(this.#goal);
    for (const name of ['a', 'b']) this.add(name);
  }

  get tasks() {
    return [...this.machine.tasks.values()].map(toJson).map((task) => ({ ...task, id: bareId(task.id) }));
  }

  /** The state of each item, with its delivery. */
  get items(): string {
    return this.goal.items.map(({ delivery, state }) => (delivery ? `${state}/${delivery}` : state)).join(' ');
  }

  get mayLand(): boolean {
    return goalStanding(this.goal).mayLand;
  }

  get dueRemovals(): readonly string[] {
    return listDueRemovals(this.run('r'), this.tasks).map(({ id }) => id);
  }

  /** Merges a task with one commit for each of `parts`, or undivided. */
  deliver(name: string, { claims = undefined, parts = [] }: { claims?: object[]; parts?: string[] } = {}): void {
    this.holder = this.take('holder');
    this.enqueue(name);
    const decision = this.decision([name]);
    const commits = parts.map((id, at) => ({
      items: [id],
      commit: at === parts.length - 1 ? decision.to : commitId(5_000 + 10 * this.index + at),
    }));
    this.ok({ ...decision, tasks: [{ ...decision.tasks[0], ...(parts.length > 0 && { parts: commits }) }] });
    this.record();
    this.ok({
      kind: 'complete',
      ...this.held(name),
      result: { status: 'done', summary: '', ...(claims && { items: claims }) },
    });
  }

  hold(name: string): void {
    this.stop(name, { code: 'QUESTION' });
  }

  /** Runs the check that is due. Every criterion that `statuses` lacks is met. Returns the ids that were judged. */
  judge(statuses: Record<string, string> = {}, more: object = {}): string {
    const { due } = this;
    expect(due).toBeDefined();
    if (due.kind === 'repeat') this.ok({ kind: 'retry', taskId: due.taskId });
    const name = due.kind === 'repeat' ? bareId(due.taskId) : this.addCheck();
    const held = this.held(name);
    const { message, read } = testerQuestion({
      ...{
        checkout: '/checkout',
        id: 'f00',
        level: 13,
        commit: this.view.head,
        tree: commitId(1),
        restored: [],
      },
      commands: new CommandWatch(),
      agent: { executor: { name: 'program' }, definition: {} },
      goal: this.run('r').plannedGoal,
      record: this.task(`r/${name}`),
      tasks: () => [...this.machine.tasks.values()],
    });
    this.message = message;
    const criteria = this.goal.criteria.map(({ id }) => ({ id, status: statuses[id] ?? 'met', evidence: `ran ${id}` }));
    const end = read({ output: '', denied: [], structured: { criteria, ...more } });
    this.ok({ ...end, ...held, kind: end.kind === 'failed' ? 'fail' : 'complete' });
    return end.result.check.criteria.map(({ id }) => id).join(' ');
  }

  /** Adds the removal that is due, as the host does, and returns its spec. */
  async addRemoval({ items = listDueRemovals(this.run('r'), this.tasks), ...fields } = {}) {
    const store = { tasks: async () => this.tasks, spec: async (id) => this.task(`r/${id}`).spec };
    const spec = await planRemoval(
      { ...this.task('r/a').spec, id: `r/${unusedId('take-out', this.tasks)}` },
      {
        findReverted: async (merged) => merged.map(({ commit }) => commit).reverse(),
        items,
        others: this.goal.items,
        store,
      },
    );
    this.submit({ ...spec, ...fields });
    return spec;
  }

  /** Records that the issues of these items were closed as not planned, and returns the items to take out for that. */
  closeIssues(...ids: readonly string[]) {
    const issues = { changes: ids.map((item) => ({ item, text: 'was closed', isNotPlanned: true })) };
    const command = { kind: 'report-run', runId: 'r', fence: this.run('r').fence, reason: '', issues };
    expect(levelOf(command)).toBe(13);
    this.ok(command);
    return listNotPlanned(this.run('r'), this.tasks);
  }

  /** Closes the run, lands its finished part, and resumes it. */
  landPart(): void {
    expect([this.close(), this.land()]).toEqual(['stopped', 'ok']);
    this.ok({ kind: 'land-run', runId: 'r', result: { part: { into: 'main', commit: this.view.head } } });
    this.resume(this.#goal);
  }

  commitsOf(id: string): readonly string[] {
    return this.goal.items.find((item) => item.id === id).commits.map(({ commit }) => commit);
  }
}

/** Both tasks are merged, and the tester has found i2 unmet. */
function withUnmetItem(goal = {}, parts = ['i1', 'i2']): Night {
  const night = new Night(goal);
  night.deliver('a', { parts });
  night.deliver('b');
  night.judge({ i2: 'unmet' });
  return night;
}

test('what is finished is judged and lands while a task waits, and the rest follows', () => {
  const night = new Night();
  night.hold('b');
  expect(night.due).toBeUndefined();
  night.deliver('a');
  expect([night.close(), night.land()]).toEqual(['WRONG_STATE', 'WRONG_STATE']);
  expect(night.judge()).toBe('i1 i2 docs');
  expect(night.message).toMatch(/lands without these items.*\n.*"i3"/);
  night.landPart();
  expect([night.items, night.due]).toEqual(['done/landed done/landed pending/skipped', undefined]);

  night.ok({ kind: 'retry', taskId: 'r/b' });
  night.deliver('b');
  expect(night.land()).toBe('WRONG_STATE');
  expect(night.judge()).toBe('i3 docs of-b');
  expect(night.message).toMatch(/have landed already.*\n.*"i1"/);
  expect([night.goal.status, night.goal.items[0].evidence, night.close()]).toEqual(['met', 'ran i1', 'landing']);
});

test('without the key, nothing is judged while a task waits', () => {
  const night = new Night({ unfinished: undefined });
  night.deliver('a');
  night.hold('b');
  expect([night.due, night.items, night.close(), night.land()]).toEqual([
    undefined,
    'done done pending',
    'stopped',
    'WRONG_STATE',
  ]);
});

test.each([
  {
    why: 'is dropped',
    items: 'done done unmet/skipped',
    act: (night) => night.ok({ kind: 'cancel', taskId: 'r/b', reason: '' }),
  },
  {
    why: 'is reverted',
    items: 'done done reverted/skipped',
    act(night) {
      night.deliver('b');
      night.work('undo', { source: revertSourceOf(toJson(night.task('r/b'))) });
    },
  },
  {
    why: 'has its item reverted',
    items: 'done done reverted/skipped',
    act(night) {
      night.deliver('b');
      night.work('undo', { source: revertSourceOf(toJson(night.task('r/b')), 'i3') });
    },
  },
])('a task that $why keeps nothing from landing, and its item is not judged', ({ act, items }) => {
  const night = new Night();
  night.deliver('a');
  act(night);
  expect(night.judge({ i3: 'unmet' })).not.toContain('i3');
  expect([night.items, night.close(), night.land()]).toEqual([items, 'landing', 'ok']);
});

test('after a part has landed, dropping the rest needs no further check', () => {
  const night = new Night();
  night.deliver('a');
  night.hold('b');
  night.judge();
  night.landPart();
  night.ok({ kind: 'cancel', taskId: 'r/b', reason: '' });
  night.ok(night.decision([]));
  night.record();
  expect([night.due, night.mayLand, night.close()]).toEqual([undefined, true, 'landing']);
});

test('an item for which the planner has nothing is reverted, and the rest is judged again', async () => {
  const night = withUnmetItem();
  night.propose();
  expect([night.items, night.due, night.close(), night.land()]).toEqual([
    'done unmet/to-take-out done',
    undefined,
    'WRONG_STATE',
    'WRONG_STATE',
  ]);
  const { worktree } = await night.addRemoval();
  expect([worktree.takesOut, [worktree.reverts]]).toEqual([['i2'], night.commitsOf('i2')]);
  night.deliver('take-out');
  expect(night.land()).toBe('WRONG_STATE');
  expect(night.judge()).toBe('i1 i3 docs of-b');
  expect(night.message).toMatch(/merged and then taken out.*\n.*"i2"/);
  expect(night.goal.items[1]).toMatchObject({
    state: 'unmet',
    evidence: 'ran i2',
    delivery: 'skipped',
    takenOutBy: 'take-out',
  });
  expect([goalStanding(night.goal), night.close()]).toMatchObject([{ mayLand: true, isReached: false }, 'landing']);
});

test('a fold drops an item with its removal, keeps the verdict, and needs its log level', async () => {
  const night = withUnmetItem({ planner: undefined });
  expect(goalDoubt(night.goal)).toBe('the result has work on the unmet i2');
  await night.addRemoval();
  night.deliver('take-out');
  night.judge();
  const backlog = { items: night.goal.items, tasks: markReverted(night.tasks) };
  const [i1, i2, i3, removal] = listUnlandedCommits(backlog).map(({ commit }) => commit);
  expect(planFolds(listUnlandedCommits(backlog), backlog)).toEqual([{ kind: 'cancel', commits: [i2, removal] }]);

  const head = commitId(7);
  const groups = [
    { commit: i1, from: [i1] },
    { commit: head, from: [i3] },
  ];
  const fold = night.decision([], {
    to: head,
    folded: listFoldedWork({ dropped: [i2, removal], groups, head }, backlog),
  });
  expect(levelOf(fold)).toBe(14);
  night.ok({ kind: 'raise-level', level: 14 });
  night.ok(fold);
  night.record();
  expect(['i1', 'i2', 'i3'].flatMap((id) => night.commitsOf(id))).toEqual([i1, i2, head]);
  expect(night.tasks[0]).toMatchObject({ commit: i1, parts: [{ commit: i1 }, { commit: i2, isRemoved: true }] });
  expect([night.items, night.due, night.close(), night.land()]).toEqual([
    'done unmet/skipped done',
    undefined,
    'landing',
    'ok',
  ]);
});

test.each([
  { level: 13, due: { kind: 'add' } },
  { level: 14, due: undefined },
])(
  'at level $level, the check of a result whose work is all taken out while a task waits: $due',
  async ({ due, level }) => {
    const night = new Night({ planner: undefined });
    night.ok({ kind: 'raise-level', level });
    night.deliver('a', { parts: ['i1', 'i2'] });
    night.hold('b');
    night.judge({ i1: 'unmet', i2: 'unmet' });
    await night.addRemoval();
    night.deliver('take-out');
    expect([night.goal.isUndone, night.due]).toEqual([true, due]);
  },
);

test('an item that shares its commit goes to a coder, and one that needs it goes too', async () => {
  const night = withUnmetItem({ planner: undefined }, []);
  const { prompt, worktree } = await night.addRemoval();
  expect([worktree.reverts, prompt]).toEqual([undefined, expect.stringContaining('undo only a part')]);
  night.deliver('take-out', { claims: [{ id: 'i3', is: 'partial', of: 'i2' }] });
  expect([night.dueRemovals, night.goal.items[2].reason]).toEqual([['i3'], 'It needs i2, which was taken out.']);
  expect(night.goal.items[2].cause).toEqual({ kind: 'needs', items: ['i2'] });
});

test('only the repair that names an item is reverted with it', async () => {
  const night = new Night();
  night.deliver('a', { parts: ['i1', 'i2'] });
  night.deliver('b');
  night.judge({ i2: 'unmet', i3: 'unmet' });
  night.propose({ id: 'fix2', prompt: 'Repair i2.' }, { id: 'fix3', prompt: 'Repair i3.' });
  for (const name of ['fix2', 'fix3']) night.deliver(name);
  night.judge({ i2: 'unmet' });
  night.propose();
  const { reverts, revertsAlso } = (await night.addRemoval()).worktree;
  const [a, fix2] = ['a', 'fix2'].map((name) => toJson(night.task(`r/${name}`)).commit);
  expect([reverts, revertsAlso]).toEqual([fix2, [a]]);
});

test('an item whose repair waits is taken out without another check, and is judged again after that repair', async () => {
  const night = withUnmetItem();
  night.propose('fix');
  night.hold('fix');
  expect([night.dueRemovals, night.due]).toEqual([['i2'], undefined]);
  await night.addRemoval();
  night.deliver('take-out');
  night.judge();
  night.landPart();
  night.ok({ kind: 'retry', taskId: 'r/fix' });
  night.deliver('fix');
  expect([night.judge(), night.items]).toEqual(['i2 docs of-b', 'done/landed done done/landed']);
});

test('the planner is not asked to repair an item whose repair the user has dropped', () => {
  const night = new Night();
  night.deliver('a', { parts: ['i1', 'i2'] });
  night.deliver('b');
  night.judge({ i1: 'unmet', i2: 'unmet', i3: 'unmet' });
  night.propose({ id: 'fix1', prompt: 'Repair i1.' }, { id: 'fix2', prompt: 'Repair i2.' });
  night.ok({ kind: 'cancel', taskId: 'r/fix2', reason: '' });
  night.deliver('fix1');
  night.judge({ i2: 'unmet', i3: 'unmet' });
  const [goal, record, tasks] = [
    night.run('r').plannedGoal,
    night.task('r/replan-2'),
    [...night.machine.tasks.values()],
  ];
  const message = repairMessage({ agents: [], checkout: '/checkout', goal, record, runtimes: {}, tasks });
  expect(message.match(/^i\d \(\w+/gm)).toEqual(['i1 (met', 'i2 (skipped', 'i3 (unmet']);
});

test.each([
  { why: 'its commit must not land', claim: 'partial', items: 'done pending done', mayLand: false },
  { why: 'an open one has no commit', claim: 'open', items: 'done pending/skipped done', mayLand: true },
])('while the follow-up of an item waits, $why', ({ claim, items, mayLand }) => {
  const night = new Night({ tester: undefined });
  night.deliver('a', { claims: [{ id: 'i2', is: claim }] });
  night.deliver('b');
  night.add('again', {}, { source: 'item:i2' });
  night.hold('again');
  expect([night.items, night.mayLand]).toEqual([items, mayLand]);
});

test('without a tester, the rest of an item is taken out when one of its tasks is reverted', () => {
  const criteria = [{ id: 'i1', text: 'i1', coveredBy: ['a', 'b'], item: {} }];
  const night = new Night({ criteria, tester: undefined });
  for (const name of ['a', 'b']) night.deliver(name);
  night.work('undo', { source: revertSourceOf(toJson(night.task('r/b'))) });
  expect([night.items, night.mayLand]).toEqual(['reverted/to-take-out', false]);
});

test('work that has landed together with its removal does not return when the item is tried again', async () => {
  const night = new Night({ tester: undefined });
  night.hold('b');
  night.deliver('a', { parts: ['i1', 'i2'], claims: [{ id: 'i2', is: 'partial' }] });
  await night.addRemoval();
  night.deliver('take-out');
  night.landPart();
  night.add('again', {}, { source: 'item:i2' });
  night.hold('again');
  night.ok({ kind: 'retry', taskId: 'r/b' });
  night.deliver('b');
  expect([night.items, night.mayLand]).toEqual(['done/landed pending/skipped done', true]);
});

test('an item that was left out needs neither a removal nor another check', () => {
  const night = withUnmetItem({ planner: undefined }, ['i1']);
  expect([night.items, night.close(), night.land()]).toEqual(['done unmet/skipped done', 'landing', 'ok']);
});

test('a later repair of defects does not bring a skipped item back', () => {
  const night = withUnmetItem({}, ['i1']);
  night.propose();
  night.work('mine');
  night.judge({}, { findings: [{ kind: 'defect', severity: 'high', summary: 'It crashes.', evidence: 'ran it' }] });
  night.propose('fix');
  night.deliver('fix');
  expect([night.judge(), night.items]).toEqual(['i1 i3 docs of-b', 'done unmet/skipped done']);
});

test.each([
  { why: 'a criterion that is no item is unmet', statuses: { docs: 'unmet' } },
  { why: 'the tester could find out nothing', statuses: Object.fromEntries(CRITERIA.map(({ id }) => [id, 'blocked'])) },
])('nothing is taken out or lands if $why', ({ statuses }) => {
  const night = new Night({ planner: undefined });
  for (const name of ['a', 'b']) night.deliver(name);
  night.judge(statuses);
  expect([night.states.check, night.dueRemovals, night.close(), night.land()]).toEqual([
    'parked',
    [],
    'stopped',
    'WRONG_STATE',
  ]);
});

test('a removal that waits keeps everything from landing, and one that is dropped leaves the item to the user', async () => {
  const night = withUnmetItem({ planner: undefined });
  await night.addRemoval();
  night.hold('take-out');
  expect([night.dueRemovals, night.due, night.mayLand]).toEqual([[], undefined, false]);
  night.ok({ kind: 'cancel', taskId: 'r/take-out', reason: '' });
  night.judge({ i2: 'unmet' });
  expect([night.states['check-2'], night.dueRemovals, night.land()]).toEqual(['parked', [], 'WRONG_STATE']);
});

test('dropping the check lands nothing', () => {
  const night = new Night();
  night.deliver('a');
  night.hold('b');
  night.ok({ kind: 'cancel', taskId: `r/${night.addCheck()}`, reason: '' });
  expect([night.close(), night.land()]).toEqual(['stopped', 'WRONG_STATE']);
});

test('each part has its own repair of defects, which is abandoned although a task waits', () => {
  const defect = (summary) => ({ findings: [{ kind: 'defect', severity: 'high', summary, evidence: 'ran it' }] });
  const night = new Night();
  night.deliver('a');
  night.hold('b');
  night.judge({}, defect('It crashes.'));
  const checked = night.view.head;
  night.propose('fix');
  night.deliver('fix');
  night.judge({ i1: 'unmet' });
  night.record();
  expect([night.view.head, night.items]).toEqual([checked, 'done done pending/skipped']);
  night.landPart();
  night.ok({ kind: 'retry', taskId: 'r/b' });
  night.deliver('b');
  night.judge({}, defect('It hangs.'));
  expect(night.states['replan-2']).toBe('queued');
});

test('without a tester, the claims decide', async () => {
  const night = new Night({ tester: undefined });
  night.hold('b');
  night.deliver('a', { parts: ['i1', 'i2'], claims: [{ id: 'i2', is: 'partial' }] });
  expect([night.close(), night.land()]).toEqual(['WRONG_STATE', 'WRONG_STATE']);
  await night.addRemoval();
  night.deliver('take-out');
  night.landPart();
  expect(night.items).toBe('done/landed unmet/skipped pending/skipped');
});

test.each([
  { why: 'it has several items', name: 'a', goal: {}, state: 'queued' },
  { why: 'it has one item', name: 'b', goal: {}, state: 'parked' },
  { why: 'the run waits for all items', name: 'a', goal: { unfinished: undefined }, state: 'parked' },
])('a task whose commit is refused is $state if $why', ({ goal, name, state }) => {
  const night = new Night(goal);
  night.stop(name, { code: 'COMMIT_REFUSED' });
  expect(night.states[name]).toBe(state);
});

test.each([
  { kind: 'start-run', plan: { goal: { criteria: [], unfinished: 'skip' } } },
  { kind: 'submit', tasks: [{ worktree: { takesOut: ['i1'] } }] },
  { kind: 'land-run', result: { part: {} } },
])('$kind with the new fields belongs to level 13', (command) => {
  expect(levelOf(command)).toBe(13);
});

/** The commits that the revert of a task or an item would undo, or why it is refused. */
function revertOf(night: Night, name: string): readonly string[] | string {
  const [record, tasks] = [night.run('r'), [...night.machine.tasks.values()].map(toJson)];
  const [task, item] = [tasks.find(({ id }) => id === `r/${name}`), record.goal.items.find(({ id }) => id === name)];
  try {
    return selectWork({ run: { record }, ...(task ? { task } : { item }) }, tasks).commits.map(({ commit }) => commit);
  } catch (error) {
    return error.message;
  }
}

test('a revert leaves alone what was taken out, and a follow-up has only its own work', async () => {
  const night = withUnmetItem({ planner: undefined });
  const spec = await night.addRemoval();
  expect(revertOf(night, 'i2')).toContain('already being taken out by r/take-out');
  night.deliver('take-out');
  for (const name of ['i2', 'take-out']) expect(revertOf(night, name)).toContain('task follow-up r/i2 TEXT');
  expect(revertOf(night, 'a')).toEqual(night.commitsOf('i1'));
  const task = night.tasks.find(({ id }) => id === 'take-out');
  const { worktree } = followUpSpec({ history: '', spec, task }, { id: 'more', text: 'More.' });
  expect(worktree).not.toHaveProperty('takesOut');

  night.add('again', {}, { source: 'item:i2' });
  night.deliver('again');
  expect(revertOf(night, 'i2')).toEqual(night.commitsOf('i2').slice(1));
  expect(night.judge()).toContain('i2');
});

test('a follow-up run neither judges nor repairs an unmet item until the user asks for another try', () => {
  const carried = { id: 'old', text: 'old', item: { outcome: { is: 'partial', reason: 'It rounds down.' } } };
  const night = new Night({ criteria: [...CRITERIA, carried] });
  for (const name of ['a', 'b']) night.deliver(name);
  expect([night.judge(), night.items, night.mayLand]).toEqual([
    'i1 i2 i3 docs of-b',
    'done done done unmet/skipped',
    true,
  ]);
  night.add('again', {}, { source: 'item:old' });
  night.deliver('again');
  expect(night.judge()).toContain('old');
});

test('an item whose issue is closed as not planned after its check is taken out, and is not repaired', async () => {
  const night = new Night();
  night.deliver('a', { parts: ['i1', 'i2'] });
  night.deliver('b');
  night.judge();
  await night.addRemoval({ items: night.closeIssues('i2'), source: NOT_PLANNED_SOURCE });
  expect([night.items, night.mayLand]).toEqual(['done unmet/to-take-out done', false]);
  night.deliver('take-out');
  expect([night.closeIssues('i2'), night.judge(), night.close()]).toEqual([[], 'i1 i3 docs of-b', 'landing']);
  expect(night.goal.items[1]).toMatchObject({ state: 'unmet', delivery: 'skipped', reason: NOT_PLANNED_REASON });
  const reasonAfter = (change: object): string => {
    const issues = { changes: [{ item: 'i2', isNotPlanned: true, ...change }] };
    night.ok({ kind: 'report-run', runId: 'r', fence: night.run('r').fence, reason: '', issues });
    return night.goal.items[1].reason;
  };
  const text = 'acme/app#2 was closed as duplicate';
  expect(reasonAfter({ text }), 'an old log has only the text').toContain('closed as a duplicate');
  night.ok({ kind: 'raise-level', level: 15 });
  expect(reasonAfter({ text, causes: [] })).toBe(NOT_PLANNED_REASON);
  expect(reasonAfter({ text: 'other words', causes: ['rejected'] })).toContain('closed unmerged');
});

test('a closed issue takes out nothing that has landed, that still waits, or whose removal the user has dropped', async () => {
  const night = new Night();
  night.deliver('a', { parts: ['i1', 'i2'] });
  night.hold('b');
  await night.addRemoval({ items: night.closeIssues('i2', 'i3'), source: NOT_PLANNED_SOURCE });
  expect(night.task('r/take-out').spec.worktree.takesOut).toEqual(['i2']);
  night.ok({ kind: 'cancel', taskId: 'r/take-out', reason: '' });
  expect(night.closeIssues('i2')).toEqual([]);
  night.judge();
  night.landPart();
  expect(night.closeIssues('i1')).toEqual([]);
});

/** Reports that the pull request with all completed tasks is merged, or only the items that are gone. */
function recordTarget(night: Night, { goneItems = [] as string[], isMerged = true } = {}): void {
  const reading = { goneItems, ...(isMerged && { merged: { commit: commitId(9_000), upTo: night.index } }) };
  const command = { kind: 'record-target', runId: 'r', reading };
  expect(levelOf(command)).toBe(14);
  night.ok({ kind: 'raise-level', level: 14 });
  night.ok(command);
}

test.each([
  { why: 'judged', goal: {}, isJudged: true },
  { why: 'not judged', goal: {}, isJudged: false },
  { why: 'only claimed', goal: { tester: undefined }, isJudged: false },
])('the items of a merged pull request have landed, or are reverted, if they were $why', ({ goal, isJudged }) => {
  const night = new Night(goal);
  night.deliver('a', { parts: ['i1', 'i2'] });
  night.hold('b');
  if (isJudged) night.judge();
  recordTarget(night, { goneItems: ['i2'] });
  expect([night.items, night.due]).toEqual(['done/landed reverted/skipped pending/skipped', undefined]);
  night.ok({ kind: 'retry', taskId: 'r/b' });
  night.deliver('b');
  expect(night.due && night.judge()).toBe('tester' in goal ? undefined : 'i3 docs of-b');
  expect([night.items, night.mayLand]).toEqual(['done/landed reverted/skipped done', true]);
  recordTarget(night, { isMerged: false });
  expect(night.items).toBe('done/landed done/landed done');
});

test('an unmet item stays if its pull request is merged while its removal waits', async () => {
  const night = withUnmetItem();
  night.propose();
  await night.addRemoval();
  night.hold('take-out');
  recordTarget(night);
  expect([night.items, night.dueRemovals, night.task('r/take-out').phase.state]).toEqual([
    'done/landed unmet/landed done/landed',
    [],
    'cancelled',
  ]);
});

test.each([14, 15])(
  'an item that was not merged gets a new removal if the one that it shares is cancelled, at level %i',
  async (level) => {
    const night = new Night();
    night.deliver('a', { parts: ['i1', 'i2'] });
    const upTo = night.index;
    night.deliver('b');
    await night.addRemoval({ items: night.closeIssues('i2', 'i3'), source: NOT_PLANNED_SOURCE });
    night.hold('take-out');
    night.ok({ kind: 'raise-level', level });
    night.ok({ kind: 'record-target', runId: 'r', reading: { goneItems: [], merged: { commit: commitId(1), upTo } } });
    expect(night.items).toBe('done/landed done/landed unmet/to-take-out');
    expect(night.dueRemovals).toHaveLength(1);
    expect(night.task('r/take-out').phase.cancelledBy).toBe(level === 15 ? 'merge' : undefined);
  },
);

test('a user who drops a removal has refused it, whatever reason they give', async () => {
  const night = withUnmetItem();
  night.propose();
  await night.addRemoval();
  night.ok({ kind: 'raise-level', level: 15 });
  night.ok({ kind: 'cancel', taskId: 'r/take-out', reason: 'the pull request with that work was merged' });
  expect(night.dueRemovals).toEqual([]);
});

test('a removal that precedes the merge of its item undoes merged work, and may be reverted', async () => {
  const night = withUnmetItem();
  night.propose();
  const upTo = night.index;
  await night.addRemoval();
  night.deliver('take-out');
  const task = night.tasks.at(-1);
  const revert = () => selectWork({ run: { record: night.run('r') }, task }, night.tasks);
  expect(undoesMergedWork(task, night.goal.items)).toBe(false);
  expect(revert).toThrow('would deliver the unmet');
  night.ok({ kind: 'raise-level', level: 14 });
  night.ok({ kind: 'record-target', runId: 'r', reading: { goneItems: [], merged: { commit: commitId(1), upTo } } });
  expect([undoesMergedWork(task, night.goal.items), revert().commits.length]).toEqual([true, 1]);
});
