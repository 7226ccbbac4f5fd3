import { expect, test } from 'vitest';
import { ABANDONED } from '#domain/task/submission-gate.ts';
import { applyImport, pruneTasks } from '#integrations/import/apply.ts';
import { itemsOfChecklist } from '#integrations/import/checklist-items.ts';
import { planImport } from '#integrations/import/plan.ts';
import { submitLarge } from '#swarm/client/large-submission.ts';
import { finish, machineClient } from './machine-client.ts';

const FILE = 'specs/001-albums/tasks.md';
const read = (text: string, file = FILE) => itemsOfChecklist(text, { origin: file });

/** What an import did, by ids. */
async function importInto({ client }: ReturnType<typeof machineClient>, text: string, file = FILE) {
  const { added, changed, completed, current, gone, leftOut, reordered } = await applyImport(client, read(text, file));
  const idsOf = (tasks: readonly { readonly id: string }[]) => tasks.map(({ id }) => id);
  const changedIds = idsOf(changed);
  const unchanged = idsOf(current).filter((id) => !changedIds.includes(id));
  const ids = { added: idsOf(added), changed: changedIds, unchanged, completed, gone: idsOf(gone), reordered };
  return { ...Object.fromEntries(Object.entries(ids).filter(([, some]) => some.length > 0)), leftOut };
}

test('a second import changes what has changed, adds what is new, and leaves the rest', async () => {
  const swarm = machineClient();
  const first = '## A\n- [ ] T001 Add a model\n- [ ] T002 Test it\n- [ ] T003 Document it\n';
  expect(await importInto(swarm, first)).toMatchObject({ added: ['T001', 'T002', 'T003'] });
  finish(swarm.log, 'T001');
  const second =
    '## A (1/4)\n\n- [ ] T001 Add a model\n- [ ] T002 Test it well\n- [ ] T003 Document it\n- [ ] T004 Release\n';
  expect(await importInto(swarm, second)).toMatchObject({
    added: ['T004'],
    changed: ['T002'],
    unchanged: ['T003'],
    completed: ['T001'],
  });
  expect(swarm.log.task('T002').spec).toMatchObject({ title: 'Test it well', dependsOn: ['T001'] });
  expect(await importInto(swarm, second)).toMatchObject({ unchanged: ['T002', 'T003', 'T004'], completed: ['T001'] });
});

test('a revised task keeps what a person has set for it', async () => {
  const swarm = machineClient();
  const task = { id: 'T001', title: 'Old', source: `${FILE}#T001`, prompt: 'Old', requires: ['gpu'], model: 'opus' };
  swarm.log.submit(task);
  expect(await importInto(swarm, '- [ ] T001 New\n')).toMatchObject({ changed: ['T001'] });
  expect(swarm.log.task('T001').spec).toMatchObject({ title: 'New', requires: ['gpu'], model: 'opus' });
});

test('two lists with the same numbers become different tasks, also at the next import', async () => {
  const swarm = machineClient();
  await importInto(swarm, '- [ ] T001 Albums\n');
  const other = 'specs/002-billing/tasks.md';
  expect(await importInto(swarm, '- [ ] T001 Bills\n', other)).toMatchObject({ added: ['002-billing-T001'] });
  expect(await importInto(swarm, '- [ ] T001 Bills\n- [ ] T002 Taxes\n', other)).toMatchObject({
    added: ['002-billing-T002'],
    unchanged: ['002-billing-T001'],
  });
  expect(swarm.log.task('002-billing-T002').spec.dependsOn).toEqual(['002-billing-T001']);
});

test('an item that waits for one which is not imported is left out, with all behind it', async () => {
  const swarm = machineClient();
  const { leftOut } = await importInto(swarm, '- [ ] T001 A\n- [~] T002 B\n- [ ] T003 C\n- [ ] T004 D\n');
  expect(leftOut.map(({ key }) => key)).toEqual(['T002', 'T003', 'T004']);
  expect([...swarm.log.machine.tasks.keys()]).toEqual(['T001']);
});

test('of two imports at the same time, the second finds the tasks of the first', async () => {
  const swarm = machineClient();
  const { execute } = swarm.client;
  let isFirst = true;
  swarm.client.execute = (async (command: Parameters<typeof execute>[0]) => {
    if (isFirst) {
      isFirst = false;
      await importInto(swarm, '- [ ] T001 A\n');
    }
    return execute(command);
  }) as typeof execute;
  expect(await importInto(swarm, '- [ ] T001 A\n')).toMatchObject({ unchanged: ['T001'] });
});

test('an import that was broken off in the middle of a large submission is completed by the next one', async () => {
  const swarm = machineClient();
  const list = read(
    `- [ ] T001 A\n  ${'x'.repeat(250_000)}\n`.concat(
      ...[2, 3, 4, 5].map((n) => `- [ ] T00${n} B\n  ${'y'.repeat(250_000)}\n`),
    ),
  );
  const { execute, query } = swarm.client;
  const dying = {
    query,
    execute: (async (command: { kind: string }) => {
      if (command.kind === 'revise') throw new Error('killed');
      return execute(command as never);
    }) as typeof execute,
  };
  const tasks = planImport(list, [], new Map()).added;
  await expect(submitLarge(dying, { kind: 'submit', key: 'k', tasks })).rejects.toThrow('killed');
  expect(swarm.log.task('T001').phase.state).toBe('parked');
  await applyImport(swarm.client, list);
  expect(swarm.log.task('T001').phase.state).toBe('queued');
  expect([...swarm.log.machine.tasks.values()].map(({ spec }) => spec.prompt)).toEqual(
    list.items.map(({ prompt }) => prompt),
  );
});

test('tasks of a submission that was given up are submitted again', async () => {
  const swarm = machineClient();
  await importInto(swarm, '- [ ] T001 A\n');
  swarm.log.ok({ kind: 'cancel', taskId: 'T001', reason: ABANDONED });
  expect(await importInto(swarm, '- [ ] T001 A\n')).toMatchObject({ added: ['T001'] });
  expect(swarm.log.task('T001').phase.state).toBe('queued');
});

test('pruning lets the tasks go on that depended on an item which a person has ticked', async () => {
  const swarm = machineClient();
  await importInto(swarm, '- [ ] T001 A\n- [ ] T002 B\n- [ ] T003 C\n- [ ] T004 D\n');
  const plan = await applyImport(swarm.client, read('- [x] T001 A\n- [x] T002 B\n- [ ] T003 C\n'));
  expect(plan.gone).toEqual([
    { id: 'T001', why: 'is done at the source' },
    { id: 'T002', why: 'is done at the source' },
    { id: 'T004', why: 'was removed from the source' },
  ]);
  expect(await pruneTasks(swarm.client, plan)).toEqual({ completed: ['T001', 'T002'], cancelled: ['T004'], kept: [] });
  expect([...swarm.log.machine.tasks.values()].map(({ phase }) => phase.state)).toEqual([
    'completed',
    'completed',
    'queued',
    'cancelled',
  ]);
});

test('pruning completes a task in a worktree as unchanged', async () => {
  const swarm = machineClient();
  swarm.log.ok({ kind: 'raise-level', level: 6 });
  await importInto(swarm, '- [ ] T001 A\n- [ ] T002 B\n');
  const worktree = { run: 'r1', base: 'a'.repeat(40), verify: 'false' };
  swarm.log.ok({ kind: 'revise', task: { ...swarm.log.task('T001').spec, worktree } });
  const plan = await applyImport(swarm.client, read('- [x] T001 A\n- [ ] T002 B\n'));
  expect(await pruneTasks(swarm.client, plan)).toEqual({ completed: ['T001'], cancelled: [], kept: [] });
});

test('pruning leaves a task that an agent works on, if others wait for it', async () => {
  const swarm = machineClient();
  await importInto(swarm, '- [ ] T001 A\n- [ ] T002 B\n');
  const claimant = { id: 'agent', capabilities: [] };
  swarm.log.ok({ kind: 'claim', requestId: 'r', claimant, taskId: 'T001' });
  const plan = await applyImport(swarm.client, read('- [x] T001 A\n- [ ] T002 B\n'));
  expect(await pruneTasks(swarm.client, plan)).toEqual({ completed: [], cancelled: [], kept: ['T001'] });
});

test('pruning leaves a failed task that blocks others, and says so', async () => {
  const swarm = machineClient();
  await importInto(swarm, '- [ ] T001 A\n- [ ] T002 B\n');
  const claimant = { id: 'agent', capabilities: [] };
  const { fence } = swarm.log.ok({ kind: 'claim', requestId: 'r', claimant, taskId: 'T001' });
  swarm.log.ok({ kind: 'fail', taskId: 'T001', fence, output: '', hooks: [], reason: 'no', next: 'final' });
  const plan = await applyImport(swarm.client, read('- [ ] T002 B\n'));
  expect(plan).toMatchObject({ blocked: ['T002'], gone: [{ id: 'T001' }] });
  expect(await pruneTasks(swarm.client, plan)).toEqual({ completed: [], cancelled: [], kept: ['T001'] });
  const none = await applyImport(swarm.client, read('- [x] T001 A\n- [x] T002 B\n'));
  expect(await pruneTasks(swarm.client, none)).toEqual({ completed: [], cancelled: ['T002'], kept: [] });
  expect(await importInto(swarm, '- [x] T001 A\n- [x] T002 B\n')).not.toHaveProperty('gone');
});

test('what the user has added to the prompt of a completed task is no change of its item', async () => {
  const swarm = machineClient();
  swarm.log.submit({ id: 'T001', title: 'A', source: `${FILE}#T001`, prompt: 'Be brief.\nA, in Rust\nand B' });
  finish(swarm.log, 'T001');
  expect(await importInto(swarm, '- [ ] T001 A\n  and B\n')).toEqual({ completed: ['T001'], leftOut: [] });
});

const FEW_NUMBERS = '- [ ] 1. Model\n  - [ ] 1.1 Alpha\n- [ ] 2. Ship\n  - [ ] 2.1 Beta\n';
const MANY_NUMBERS = `${FEW_NUMBERS}  - [ ] 2.2 Gamma\n`;

test.each([
  { why: 'become ids', first: FEW_NUMBERS, second: MANY_NUMBERS, alpha: '1-model.1-1-alpha', added: ['2.2'] },
  { why: 'cease to be ids', first: MANY_NUMBERS, second: `${MANY_NUMBERS}- [ ] 3. A\n`, alpha: '1.1', added: ['3-a'] },
])('items keep their tasks when their numbers $why', async ({ added, alpha, first, second }) => {
  const swarm = machineClient();
  await importInto(swarm, first);
  finish(swarm.log, alpha);
  const result = await importInto(swarm, second);
  expect(result).toMatchObject({ added, completed: [alpha] });
  expect(result).not.toHaveProperty('gone');
  expect(await importInto(swarm, second)).not.toHaveProperty('added');
});

test.each([
  { why: 'renumbered', list: '- [ ] T001 Start\n- [ ] T003 Model\n', added: ['T001'], skipped: ['T003 has the title'] },
  {
    why: 'reworded',
    list: '- [ ] T002 Other\n- [ ] T003 Ship\n',
    skipped: ['T002 has changed', 'T003 depends on T002'],
  },
  { why: 'extended', list: '- [ ] T002 Model\n  Also a view\n', skipped: ['T002 has changed'] },
  { why: 'displaced', list: '- [ ] T002 New\n- [ ] T003 Model\n', skipped: ['T002 has changed', 'T003 has the title'] },
  { why: 'only partly checked', list: '### T002 Model\n- [x] It works\n- [ ] It is fast\n', completed: ['T002'] },
])('the item of a completed task that was $why', async ({ added = [], completed = [], list, skipped = [] }) => {
  const swarm = machineClient();
  await importInto(swarm, list.startsWith('#') ? list.replace('[x]', '[ ]') : '- [ ] T002 Model\n');
  finish(swarm.log, 'T002');
  const plan = await applyImport(swarm.client, read(list));
  expect(plan).toMatchObject({
    added: added.map((id) => ({ id })),
    completed,
    leftOut: skipped.map((text) => ({ key: text.slice(0, 4), why: expect.stringContaining(text.slice(5)) })),
    outdated: skipped.includes('T002 has changed') ? ['T002'] : [],
  });
});

test('an item that is marked as done although its task has failed is reported', () => {
  const tasks = (['failed', 'completed', 'parked'] as const).map((state, at) => {
    return { id: `T00${at}`, source: `${FILE}#T00${at}`, state, title: 'A' };
  });
  expect(
    planImport(read('### T000 A\n- [x] It works\n### [x] T001 A\n### [x] T002 A\n'), tasks, new Map()).warnings,
  ).toEqual([
    expect.stringContaining('T000 has failed, but is done at the source'),
    expect.stringContaining('T002 needs review, but is done at the source'),
  ]);
});
