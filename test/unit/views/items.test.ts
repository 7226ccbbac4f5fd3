import { expect, test } from 'vitest';
import { withLaterRun } from '#domain/item/later-outcomes.ts';
import { bodyOf } from '#integrations/pull-request/description.ts';
import { factsOf, landingOf } from '#runs/land/landing-outcome.ts';
import { closingMessageOf } from '#runs/read/closing-message.ts';
import { withLaterFindings, withLaterItems, withLaterNights } from '#runs/read/later-items.ts';
import { reportLines } from '#surfaces/cli/view/run-report.ts';
import { goalView } from '#surfaces/mcp/goal-view.ts';
import { closingLines } from '#views/fixed-issues.ts';
import { goalHeadline } from '#views/goal-report.ts';
import { writeLongReport } from '#views/report.ts';
import { deriveReport } from '#views/report-facts.ts';
import { BacklogLog } from '../../support/domain/backlog-log.ts';

const QUESTION = `${'Which of the many inputs fails? '.repeat(20)}I recommend asking.`;
const CHANGES = Array.from(
  { length: 20 },
  (_, at) => `[behavior-change, low] i1 changes ${'much '.repeat(25)}in case ${at}.`,
);

function checked(): BacklogLog {
  const log = new BacklogLog().deliver({ concerns: CHANGES, items: [{ id: 'i2', is: 'open', reason: QUESTION }] });
  log.judge({ i2: { outcome: { is: 'open' } } });
  return log;
}

const closedBy = ({ goal, tasks }) => bodyOf({ goal, tasks, verify: [] }, 'acme/app').match(/Closes #\d+/g) ?? [];

test('a summary has one line for housekeeping, and none that counts tasks', () => {
  const log = checked();
  const housekeeping = ['archived 3 files', 'run r keeps its branches', 'to delete them: …'];
  const landing = landingOf({
    ...factsOf('host', log.run('r'), { into: 'main' }),
    ...{ kind: 'blocked', operation: 'branch', refusal: { kind: 'error', reason: 'it is locked' } },
    ...{ housekeeping, notices: housekeeping, tally: { merged: 1, reverted: 0, total: 1 } },
  });
  const report = { durationMs: 0, landing, run: log.run('r'), tasks: log.tasks };
  const summary = reportLines(report, { columns: 120, command: 'raft-manager', rows: 40 });
  expect(summary.filter((line) => /archived|branches|locked|tasks/.test(line))).toEqual([
    'main was not updated: it is locked',
    'branches are kept in case you need them; see "raft-manager worktrees"',
  ]);
});

test('a summary in a pipe has whole defects, and the whole reason of an item that needed no work', () => {
  const long = `${'It goes wrong. '.repeat(12)}The end`;
  const log = new BacklogLog().deliver({ concerns: [1, 2, 3].map((at) => `[defect, low] ${long} ${at}.`) });
  log.judge({ i2: { outcome: { is: 'no-change', reason: `${long} of the reason.` } } });
  const report = { durationMs: 0, run: log.run('r'), tasks: log.tasks };
  const text = reportLines(report, { command: 'raft-manager', rows: 10 }).join('\n').replace(/\s+/g, ' ');
  expect(text.match(/Suspected: (It goes wrong\. ){12}The end \d/g)).toHaveLength(3);
  expect(text).toContain(`no change: ${long} of the reason.`);
});

test('the row of an item has the findings that name it, and MCP has every item with its whole question', () => {
  const log = checked();
  const { backlog, open } = writeLongReport(deriveReport(log.goal, log.tasks));
  expect([backlog, open].map(([{ items }]) => items.map(({ label, notes }) => [label, notes.length]))).toEqual([
    [['#1', 20]],
    [
      ['#2', 1],
      ['#3', 1],
      ['#4', 1],
    ],
  ]);
  expect(goalView(log.run('r'), log.tasks).data.goal.items[1]).toMatchObject({ state: 'open', reason: QUESTION });
});

test('a claim closes its issue only in a run without a tester, and the report calls it a claim', () => {
  const [waiting, untested] = [{}, { tester: undefined }].map((goal) => new BacklogLog(goal).deliver());
  expect([waiting, untested, checked()].map(closedBy)).toEqual([[], ['Closes #1', 'Closes #2'], ['Closes #1']]);
  expect(goalHeadline(untested.goal)).toBe(
    '2 of 4 done, 1 needed no work, 1 open; claimed by the agents, and not confirmed by a tester',
  );
  const closing = (result) => closingLines({ ...untested.run('r'), result }, untested.tasks);
  expect([closing(null), closing({ into: 'main' })]).toEqual([
    [],
    [expect.stringContaining('echo 1 2 | xargs -n 1 gh issue close --repo=acme/app')],
  ]);
});

test('a description closes all of 100 done issues, however long their rows are', () => {
  const long = 'Fixes #999. '.repeat(200);
  const items = Array.from({ length: 100 }, (_, at) => ({
    id: `i${at}`,
    title: long,
    state: 'done',
    evidence: long,
    tasks: [],
    source: `acme/app#${at}`,
  }));
  const { goal, tasks } = checked();
  expect(closedBy({ goal: { ...goal, items }, tasks })).toEqual(items.map((_, at) => `Closes #${at}`));
});

test('beside a landed run, an answered item is done only when its follow-up has landed too', () => {
  const run = { ...checked().run('r'), state: 'finished', result: { into: 'main' } };
  const goal = { ...run.goal, items: [{ id: 'i3', state: 'done', tasks: ['answer'] }] };
  const later = {
    ...run,
    id: 'later',
    createdAt: run.createdAt + 1,
    goal,
    settings: JSON.stringify({ itemsOf: run.key }),
  };
  const stateWith = (changes: object) => withLaterItems(run, [{ ...later, ...changes }]).goal.items[2].state;
  expect([{}, { result: null }, { result: null, state: 'cancelled' }].map(stateWith)).toEqual([
    'done',
    'pending',
    'open',
  ]);
});

test.each([
  { why: 'has done it again', item: {}, note: 'tried again in run later: https://github.com/acme/app/pull/9' },
  { why: 'has failed', item: { state: 'unmet', pullRequest: undefined }, note: 'tried again in run later' },
  { why: 'had no time for it', item: { state: 'unmet', delivery: 'skipped', evidence: undefined } },
  { why: 'had another issue', item: { source: 'acme/other#1' } },
  { why: 'was cancelled', night: { state: 'cancelled', pulls: undefined, result: null } },
  { why: 'came first', night: { createdAt: 0 } },
])('a done item keeps its outcome if another night $why, and says: $note', ({ item, night, note }) => {
  const log = checked();
  const run = { ...log.run('r'), createdAt: 1 };
  const items = [{ ...run.goal.items[0], pullRequest: 'https://github.com/acme/app/pull/9', ...item }];
  const later = { ...run, id: 'later', key: 'later', createdAt: 2, goal: { ...run.goal, items }, pulls: [], ...night };
  const { goal } = withLaterNights(run, [later, run]);
  expect(goal.items[0]).toMatchObject(run.goal.items[0]);
  const [row] = writeLongReport(deriveReport(goal, log.tasks)).backlog[0].items;
  expect(row.notes.find((one) => one.startsWith('tried'))).toBe(note);
});

/** A night whose items `i1` and `i2` the run `later` has taken over, with the `concerns` of its coder. */
async function continued(concerns: readonly string[]) {
  const [night, log] = [new BacklogLog().deliver(), new BacklogLog().deliver({ concerns })];
  for (const one of [night, log]) one.judge({});
  const later = { ...log.run('r'), id: 'later' };
  const laterTasks = log.tasks.map((task) => ({ ...task, runId: 'later' }));
  const items = withLaterRun(night.goal.items, { id: 'later', items: later.goal.items.slice(0, 2) });
  const logged = { run: later, log: { tasks: async () => laterTasks } };
  const run = await withLaterFindings({ ...night.run('r'), goal: { ...night.goal, items } }, [logged]);
  return { run, tasks: night.tasks, laterTasks };
}

test('a night has the findings of a later run about the items that it has taken over, each once', async () => {
  const concerns = ['[regression, low] i1 and i2 break mocks.', '[defect, low] i3 is slow.'];
  const { laterTasks, run, tasks } = await continued(concerns);
  const { facts, items } = deriveReport(run.goal, tasks);
  expect(items.map(({ findings }) => findings.length).slice(0, 3)).toEqual([1, 1, 0]);
  expect(facts.filter(({ kind }) => kind === 'finding')).toMatchObject([
    { finding: { id: expect.stringMatching(/^later\//) } },
  ]);
  expect(closingMessageOf(run, tasks).lists).toContainEqual({
    heading: 'What worked before and now fails',
    items: [{ text: expect.stringContaining('break mocks') }],
  });
  // The description of a pull request has the tasks of both runs.
  expect(deriveReport(run.goal, [...tasks, ...laterTasks]).items[0].findings).toHaveLength(1);
});

test('the message of a night names the later runs whose tests and cost it lacks', async () => {
  const { laterTasks, run, tasks } = await continued([]);
  const line = 'The tests and the cost here leave out the later work on #1 and #2.';
  expect(closingMessageOf(run, tasks).firstLines).toContain(line);
  expect(closingMessageOf(run, [...tasks, ...laterTasks]).firstLines).not.toContain(line);
});

test('of two follow-ups that started at once, neither opens what the other has done', () => {
  const item = (id: string, state = 'open') => ({ id, state, tasks: state === 'open' ? [] : ['t'] });
  const runs = [
    { id: 'one', items: [item('a', 'done'), item('b')] },
    { id: 'two', items: [item('a'), item('b', 'done')] },
  ];
  expect(runs.reduce(withLaterRun, [item('a'), item('b')])).toMatchObject([
    { state: 'done', run: 'one' },
    { state: 'done', run: 'two' },
  ]);
});
