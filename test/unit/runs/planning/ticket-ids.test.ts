import { expect, test } from 'vitest';
import { readGoalAnswer } from '#runs/planning/answer.ts';
import { readOpenTickets } from '#runs/planning/ticket-skips.ts';
import { listDivisions } from '#runs/planning/tickets.ts';
import { readPlannings } from '#swarm/data-dir/plannings.ts';
import { PlanningBench } from '../../../support/runs/planning.ts';

/** The answer of a planner for the tickets of `file` that are called Dates and Times. One called Done is skipped. */
function readPlan(
  file: string,
  {
    answered = ['item-1', 'item-2'],
    issues = [] as string[],
    tasks = [{ id: 'all', prompt: 'Do it.' }],
    outcome = undefined as object | undefined,
  },
) {
  const divisions = listDivisions(file);
  const open = divisions.map((all) => all.filter(({ text }) => !text.includes('Done')));
  const criteria = [
    { id: answered[0], text: 'Dates in reports', item: true, coveredBy: ['all'] },
    { id: answered[1], text: 'Times', item: true, coveredBy: outcome ? [] : ['all'], outcome },
    ...issues.map((id) => ({ id, text: 'An issue', item: true, coveredBy: ['all'] })),
  ];
  const context = { commandIds: [], mayAsk: false, tickets: { divisions, issues, open } };
  return readGoalAnswer({ output: '', structured: { criteria, tasks } }, context).plan;
}

test.each([
  { why: 'a heading has a number', file: '## #101 Dates\n## Ticket 7: Times', ids: ['item-101', 'item-7'] },
  { why: 'a list entry has one', file: '101. Dates\n102. Times', ids: ['item-101', 'item-102'] },
  { why: 'it has a key', file: '1. **PROJ-7** Dates\n2. [PROJ-9] Times', ids: ['PROJ-7', 'PROJ-9'] },
  { why: 'the planner has sorted them', file: '- #8 Times\n- #9 Dates', ids: ['item-9', 'item-8'] },
  { why: 'an earlier one is skipped', file: '1. Done\n2. Dates\n3. Times', ids: ['item-2', 'item-3'] },
  { why: 'none has a number', file: '- [x] Shipped\n- Done\n- Dates\n- Times', ids: ['item-3', 'item-4'] },
  { why: 'all have the same number', file: '1. Done\n1. Dates\n1. Times', ids: ['item-2', 'item-3'] },
  { why: 'only some have one', file: '## Dates\n## #1 Times', ids: ['dates-in-reports', 'item-1'] },
  { why: 'a title starts with a number', file: '## 404 for Dates\n## Times', ids: ['item-1', 'item-2'] },
  {
    why: 'the planner has found them further on',
    file: '1. Dates (#3101)\n2. Times (APP-3)',
    answered: ['item-3101', 'item-APP-3'],
    ids: ['item-3101', 'APP-3'],
  },
  {
    why: 'the plan also has issues',
    file: '11. Dates\n12. Times',
    issues: ['item-12'],
    ids: ['ticket-11', 'ticket-12', 'item-12'],
  },
  {
    why: 'the planner has them right, although the titles have the words of each other',
    file: '101. Times\n102. Dates',
    answered: ['item-101', 'item-102'],
    ids: ['item-101', 'item-102'],
  },
  {
    why: 'an issue has the id of one',
    file: '- APP-1 Dates\n- APP-2 Times',
    issues: ['APP-1'],
    ids: ['APP-1-2', 'APP-2', 'APP-1'],
  },
  { why: 'the file has other parts than the plan', file: '7. Dates\n8. Times\n9. More', ids: ['item-1', 'item-2'] },
])('tickets are $ids if $why', ({ file, ids, ...answer }) => {
  expect(readPlan(file, answer).criteria.map(({ id }) => id)).toEqual(ids);
});

test('whatever names a ticket gets its new id, also if that was the id of another', () => {
  const plan = readPlan('2. Dates\n3. Times', {
    outcome: { is: 'duplicate', of: 'item-1', reason: 'As item-1.' },
    tasks: [{ id: 'all', prompt: 'Do item-1, not item-2.' }],
  });
  expect(plan.criteria[1]).toMatchObject({ id: 'item-3', item: { outcome: { of: 'item-2', reason: 'As item-2.' } } });
  expect(plan.tasks[0].prompt).toBe('Do item-2, not item-3.');
});

test('a word of the file stays, also if the planner has taken it for an id', () => {
  const tasks = [{ id: 'all', prompt: 'Give dates the class item-1, and ask for times over ipv6.' }];
  const plan = readPlan('7. Dates have the class `item-1`\n8. Times over ipv6', {
    answered: ['item-1', 'ipv6'],
    tasks,
  });
  expect(plan.criteria.map(({ id }) => id)).toEqual(['item-7', 'item-8']);
  expect(plan.tasks[0].prompt).toBe(tasks[0].prompt);
});

test.each([
  { why: 'its number', file: '101. Times\n102. Dates', ids: ['item-101', 'item-102'], first: 'item-101' },
  {
    why: 'its title, if its id may be a position',
    file: '1. Times\n2. Dates',
    ids: ['item-1', 'item-2'],
    first: 'item-2',
  },
])('a later night knows the ticket of an item by $why', async ({ file, first, ids }) => {
  const context = new PlanningBench({ 'todo.md': file }).context();
  const tickets = await readOpenTickets({ ...context, backlog: undefined, from: `${context.cwd}/todo.md` });
  const criteria = ['Dates', 'Times'].map((text, at) => ({ id: ids[at], text, item: {} }));
  tickets.record({ criteria, tasks: [], text: '' });
  const { digest } = listDivisions(file).at(-1)[0];
  expect(readPlannings(context.project)[0].tickets).toContainEqual({ digest, ids: [first] });
});
