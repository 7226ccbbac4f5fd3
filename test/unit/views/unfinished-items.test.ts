import { expect, test } from 'vitest';
import { bodyOf } from '#integrations/pull-request/description.ts';
import { endOf, summaryOf } from '#runs/host/report.ts';
import { entryOf } from '#surfaces/board/run-list.ts';
import { agendaLines } from '#surfaces/cli/view/agenda.ts';
import { runPage } from '#surfaces/cli/view/run-page.ts';
import { reportLines } from '#surfaces/cli/view/run-report.ts';
import { historyLines, runTable } from '#surfaces/cli/view/runs.ts';
import { runAnswer } from '#surfaces/mcp/run-view.ts';
import { closingLines } from '#views/fixed-issues.ts';
import { describeRun } from '#views/history.ts';
import { listResultFindings } from '#views/removed-work.ts';
import { writeLongReport } from '#views/report.ts';
import { deriveReport } from '#views/report-facts.ts';
import { BacklogLog } from '../../support/domain/backlog-log.ts';
import { TASK } from '../../support/domain/ended-task.ts';

const VIEW = { command: 'raft-manager', now: 0, hasNewPlan: false };
const RUN = new BacklogLog().run('r');

const task = (id: string, more = {}) => ({
  ...TASK,
  id,
  title: id,
  runId: 'r',
  state: 'completed',
  merged: true,
  ...more,
});
const item = (id: string, owner: string, more = {}) => ({
  ...{ id, title: `Title ${id.slice(1)}`, source: `acme/app#${id.slice(1)}`, tasks: [owner] },
  ...more,
});
const done = (id: string, more = {}) =>
  item(id, 'a', { state: 'done', evidence: 'ran it', commits: [{ commit: 'a'.repeat(40), task: 'a' }], ...more });

const WAITING = ['i3', 'i4'].map((id) => item(id, 'b', { state: 'pending', delivery: 'skipped' }));
const TAKEN_OUT = item('i2', 'bad', {
  ...{ state: 'unmet', delivery: 'skipped', takenOutBy: 'take-out', evidence: 'It rounds down.' },
  commits: [{ commit: 'b'.repeat(40), task: 'bad' }],
});
const PARKED = { state: 'parked', merged: false, isPrompt: true, attempts: 1, commit: 'c'.repeat(40) };
const HELD = { ...PARKED, code: 'NEEDS_APPROVAL', reason: 'a hook is changed' };

/** A run in which i1 has landed, i2 was taken out, and i3 and i4 wait for the task `b`. */
function morning({
  b = HELD,
  items = [done('i1', { delivery: 'landed' }), TAKEN_OUT, ...WAITING],
  more = [],
  run = {},
} = {}) {
  const criteria = items.map(({ id, title }) => ({
    id,
    text: title,
    status: 'unchecked',
    evidence: '',
    isExempt: true,
  }));
  const goal = { ...RUN.goal, status: 'unmet', unfinished: 'skip', criteria, items };
  const removal = task('take-out', { takesOut: ['i2'], submittedIndex: 20 });
  return {
    run: { ...RUN, state: 'needs-review', goal, landedPart: { into: 'main', commit: 'a'.repeat(40) }, ...run },
    tasks: [task('a', { isLanded: true, commit: 'a'.repeat(40) }), task('bad'), task('b', b), removal, ...more],
    durationMs: 0,
  };
}

const SURFACES = {
  summary: (report) => reportLines(report, { ...VIEW, rows: 10 }).join('\n'),
  'runs show': (report) => historyLines(describeRun(report), VIEW).join('\n'),
  mcp: (report) => runAnswer({ ...report, cursor: 1 }, []).text,
  page: (report) => runPage({ ...report, name: 'plan' }),
  'pull request': ({ run, tasks }) => bodyOf({ goal: run.goal, run, tasks, verify: [] }, 'acme/app'),
};

test('"runs show" has the items that need the user first, with one command each', () => {
  const text = SURFACES['runs show'](morning());
  expect(text).toMatch(
    /taken out.*Title 2.*It rounds down.*follow-up r\/2 .*waits for task b.*Title 3.*Title 4.*a hook is changed.*task approve r\/b.*done, landed.*Title 1/s,
  );
  expect(text.match(/task approve/g)).toHaveLength(1);
  expect(text).not.toMatch(/bbbbbbbb|earlier result|not met/);
});

test.each(['summary', 'mcp', 'page', 'pull request'])('%s has the closing message, with one command each', (name) => {
  const [text] = SURFACES[name](morning()).split('Every item and finding');
  expect(text).toMatch(
    /3 need you.*#2 .*was taken out: It rounds down.*#3 \(.*\), #4 \(.*\): a hook is changed.*task approve r\/b.*follow-up r\/2 /s,
  );
  expect(text.match(/task approve/g)).toHaveLength(1);
  expect(text).not.toMatch(/bbbbbbbb|since the tester|not met/i);
});

test.each(Object.entries(SURFACES))('%s has the titles of 40 done items', (_name, render) => {
  const items = [...WAITING, ...Array.from({ length: 41 }, (_, at) => done(`i${at + 10}`))];
  expect(render(morning({ items }))).toContain('Title 49');
});

test('a summary gives the reason of a task once, also if it has no item', () => {
  const text = SURFACES.summary(morning({ more: [task('own', { ...HELD, reason: 'a test is gone' })] }));
  expect(text.match(/a hook is changed|"own": a test is gone|a test is gone|approve r\/own/g)).toHaveLength(3);
});

test('a part that did not land is named with its cause, also by a watch and by the agenda', () => {
  const result = { into: null, pullRequest: null, error: 'main was not updated: a.txt is in the way' };
  const report = morning({ items: [done('i1'), ...WAITING], run: { landedPart: undefined, result } });
  const agenda = agendaLines({ runs: [report.run], waiting: [report.tasks[2]] }, VIEW).join('\n');
  for (const text of [SURFACES.summary(report), agenda])
    expect(text).toMatch(/did not land: main was not.*runs\s+resume\s+r\b/s);
});

const QUEUED = { state: 'queued', merged: false };
const SPENT = { budget: { ...RUN.budget, maxCostUsd: 5, exhausted: '$5 of $5' } };

test.each([
  { why: 'a hold is approved', b: HELD, says: 'task approve r/b' },
  { why: 'a gate is opened', b: { ...PARKED, attempts: 0, commit: null }, says: 'task approve r/b' },
  { why: 'a question is answered', b: { ...PARKED, code: 'QUESTION' }, says: 'task answer r/b "TEXT"' },
  { why: 'an approval cannot pass verify', b: { ...PARKED, code: 'VERIFY_FAILED' }, says: 'task answer r/b "TEXT"' },
  { why: 'a failure is retried', b: { ...PARKED, state: 'failed' }, says: 'task retry r/b' },
  {
    why: 'a secret is neither quoted nor approved',
    b: { ...HELD, reason: 'question: is hunter2 right?', evidence: { holds: [{ kind: 'content' }] } },
    says: /^b \(parked\): its changes are held back, [a-z ]+\n.*task answer r\/b/,
  },
  {
    why: 'the decision is on the task that it depends on',
    b: { ...QUEUED, dependsOn: ['c'] },
    more: [task('c', HELD)],
    says: 'task approve r/c',
  },
  {
    why: 'a task that is ready lacks only budget',
    b: QUEUED,
    run: SPENT,
    says: /\$5 of \$5\n.*runs resume r --budget-usd AMOUNT/,
  },
  { why: 'a task that can progress needs nothing', b: QUEUED, run: { state: 'running' }, says: /^$/ },
])('the command for a waiting item: $why', ({ says, ...changes }) => {
  const { run, tasks } = morning({ items: WAITING, ...changes });
  const rows = writeLongReport(deriveReport(run.goal, tasks, { run })).open.flatMap(({ items }) => items);
  expect(rows.flatMap(({ notes = [] }) => notes).join('\n')).toMatch(says);
});

test('the row of a waiting item links to its issue, and has its reason and the task that needs the decision', () => {
  const { run, tasks } = morning({ items: WAITING, b: { ...QUEUED, dependsOn: ['c'] }, more: [task('c', HELD)] });
  const [row] = writeLongReport(deriveReport(run.goal, tasks, { run })).open.flatMap(({ items }) => items);
  expect(row).toMatchObject({
    issueUrl: expect.stringMatching(/^https:\/\/github\.com\/acme\/app\/issues\/\d$/),
    waitReason: expect.stringMatching(/^c \(parked\)/),
    tasks: ['c', 'b'],
  });
});

test.each([
  { why: 'it waits', run: {} },
  { why: 'it has a reason to stop', run: { state: 'interrupted', reason: 'the disk is full' } },
  { why: 'it is cancelled', run: { state: 'cancelled' } },
])('every view of a run says that a part has landed, although $why', ({ run: changes }) => {
  const report = morning({ run: changes });
  const { run, tasks } = report;
  const texts = [
    ...[SURFACES['runs show'], SURFACES.mcp, SURFACES.page].map((render) => render(report)),
    ...[runTable([run], VIEW).join(), endOf(report).summary, entryOf(run, undefined).landed],
  ];
  expect(texts.filter((text) => !text.includes('1 item landed on main'))).toEqual([]);
  expect(SURFACES.summary(report)).toContain('1 of 4 issues is done, in 1 commit on the local branch main.');
  expect(closingLines(run, tasks)).toEqual([expect.stringMatching(/gh issue close --repo=acme\/app 1$/)]);
});

test('once the rest has landed, no item is marked as landed', () => {
  const report = morning({
    items: [done('i1', { delivery: 'landed' }), done('i3')],
    run: { result: { into: 'main' } },
  });
  expect(SURFACES.summary(report)).not.toContain('landed');
});

test('"status" names the items that a task holds up, and the unmet ones', () => {
  const { run, tasks } = morning();
  const lines = agendaLines({ runs: [run], waiting: [{ ...tasks[2], id: 'r/b' }] }, VIEW);
  expect(lines.join('\n')).toMatch(/holds up #3: Title 3.*holds up #4.*1 unmet item: #2/s);
});

test('a removal is not counted, and a pull request closes and lists only what it has', () => {
  const report = morning();
  const body = SURFACES['pull request'](report);
  expect(summaryOf(report)).toMatch(/^2 completed, 1 parked/);
  expect(body.match(/Closes #\d+/g)).toEqual(['Closes #1']);
  expect(body).toMatch(/\| #2 \| {2}\| Title 2 \| \*\*taken out\*\* It rounds down\. \|/);
});

test.each([
  { why: 'a change of an item that stays', by: 'a', kind: 'behavior-change', about: 'i1', isListed: true },
  { why: 'a change of the removed item', by: 'a', kind: 'behavior-change', about: 'i2', isListed: false },
  { why: 'a defect of both', by: 'a', kind: 'defect', about: 'i1 and i2', isListed: true },
  { why: 'a defect of a task whose work is removed', by: 'bad', kind: 'defect', about: 'it', isListed: false },
  { why: 'an older fault that it has noticed', by: 'bad', kind: 'older-fault', about: 'i2', isListed: true },
  { why: 'a change that is not merged', by: 'b', kind: 'behavior-change', about: 'it', isListed: false },
  { why: 'what the removal has left behind', by: 'check', kind: 'defect', about: 'i2', isListed: true },
])('the report of a backlog has a finding only if its result can: $why', ({ about, by, isListed, kind }) => {
  const { run, tasks } = morning({ more: [task('check', { role: 'tester', merged: false, submittedIndex: 30 })] });
  const findingReports = [{ id: `${by}#1`, index: 1, role: 'coder', is: 'reproduced', kind, summary: `See ${about}.` }];
  const reporting = tasks.map((one) => (one.id === by ? { ...one, findingReports } : one));
  expect(listResultFindings(run.goal, reporting)).toHaveLength(Number(isListed));
});
