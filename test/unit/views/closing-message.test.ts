import { expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { listDescribedTries } from '#integrations/pull-request/described-tries.ts';
import { bodyOf } from '#integrations/pull-request/description.ts';
import { writeDueDigest } from '#runs/host/digest.ts';
import { closingMessageOf } from '#runs/read/closing-message.ts';
import { listIssueRows } from '#views/closing/table.ts';
import { deriveReport } from '#views/report-facts.ts';
import { BacklogLog } from '../../support/domain/backlog-log.ts';

const CONCERNS = [
  '[regression, high, security] i1: A long code takes seconds.',
  '[older-fault, low, security] The receipt is not escaped.',
  '[regression, low] i2: `total([])` throws.',
  '[regression, medium] i1: `total(null)` throws.',
  '[behavior-change, medium] i2: Totals include shipping.',
  '[older-fault, low] Tabs are lost.',
  '[defect, low] i1: The log is noisy.',
];

function checked(concerns = CONCERNS, verdicts = {}): BacklogLog {
  const log = new BacklogLog().deliver({ concerns });
  log.judge(verdicts);
  return log;
}

const listsOf = (log: BacklogLog, tasks = log.tasks) =>
  Object.fromEntries(
    closingMessageOf(log.run('r'), tasks).lists.map(({ heading, items }) => [heading, items.map(({ text }) => text)]),
  );

const bodyFor = (log: BacklogLog, more = {}, before = '') =>
  bodyOf({ goal: log.goal, run: log.run('r'), tasks: log.tasks, verify: [], ...more }, 'acme/app', before);

/** Lets the host ask a writer, which gets a function from words to the id of their note. Returns the warnings and the number of calls. */
async function write(log: BacklogLog, answer, { run = {} } = {}) {
  const seen = { calls: 0, warnings: [] };
  await writeDueDigest({
    signal: new AbortController().signal,
    warn: (text) => seen.warnings.push(text),
    client: { execute: async (command) => log.ok(command) },
    store: {
      ...{ run: async () => ({ ...log.run('r'), ...run }), tasks: async () => log.tasks },
      spec: async (id) => log.task(id).spec,
    },
    askWriter: async ({ question: { message } }) => {
      seen.calls += 1;
      return answer((words) => /"id":"(n\d+)"/.exec(message.split('\n').find((line) => line.includes(words)))[1]);
    },
  });
  return seen;
}

const merging = (id) => ({
  usage: { ...NO_USAGE, turns: 1, costMicros: 30_000 },
  answer: {
    rows: [
      { section: 'regression', text: '`total()` throws without prices.', ids: [id('([])'), id('(null)')] },
      { section: 'older', text: 'A tab in a name is dropped.', ids: [id('Tabs')] },
    ],
  },
});

test('the table describes an item by its own commit, not by groundwork that it shares', () => {
  const commits = { a: ['ground', 'pair'], b: ['ground', 'own b', 'repair b'], c: ['pair', 'own c'], d: ['ground'] };
  const items = Object.entries(commits).map(([id, ids]) => ({
    ...{ id, title: id, state: 'done', tasks: ['t'] },
    commits: ids.map((commit) => ({ commit, task: 't' })),
  }));
  const subjects = new Map(Object.values(commits).flatMap((ids) => ids.map((id) => [id, id])));
  const rows = listIssueRows(deriveReport({ criteria: [], items }, []).items, { subjects });
  expect(rows.map(({ change }) => change)).toEqual(['pair', 'own b', 'own c', 'ground']);
});

test('the count of commits includes groundwork, and tests that a reviewer has let change are no small note', () => {
  const log = checked([]);
  const run = log.run('r');
  const own = (id) => ({ commits: [{ commit: id, task: 'a' }], needs: [{ commit: 'ground', task: 'a' }] });
  const items = run.goal.items.map((item) => (item.state === 'done' ? { ...item, ...own(item.id) } : item));
  const evidence = {
    approvals: [],
    holds: [],
    reviews: [],
    earlierTests: { outcome: 'reviewed', files: ['a.test.js'], failing: [] },
  };
  const tasks = log.tasks.map((task, at) => (at === 0 ? { ...task, evidence } : task));
  const message = JSON.stringify(closingMessageOf({ ...run, goal: { ...run.goal, items } }, tasks));
  expect(message).toMatch(/2 of \d issues are done, in 3 commits.*a reviewer has accepted that/);
});

test('without a digest, the sections have the words of the findings, and the minor ones are counted', () => {
  expect(listsOf(checked())).toEqual({
    Security: [
      'New with #1 (suspected): A long code takes seconds.',
      'Older, still there (suspected): The receipt is not escaped.',
    ],
    'What worked before and now fails': [
      '#1 (suspected): `total(null)` throws.',
      '#2 (suspected): `total([])` throws.',
    ],
    'For the release notes': ['#2: Totals include shipping.'],
    'Questions for you': ['#3 (Title of #3): Red or blue?'],
    '': [
      'Answer on the issue, or at once: raft-manager task follow-up r/3 "ANSWER"',
      '2 smaller notes: raft-manager runs show r',
    ],
  });
});

test('the rows of a model are written once and paid from the budget, and what it leaves out is added', async () => {
  const log = checked();
  expect([await write(log, merging), await write(log, merging)].map(({ calls }) => calls)).toEqual([1, 0]);
  expect(log.run('r').usage.costMicros).toBe(30_000);
  expect(listsOf(log)).toMatchObject({
    Security: [expect.stringContaining('A long code'), expect.stringContaining('The receipt')],
    'What worked before and now fails': ['#1 and #2 (suspected): `total()` throws without prices.'],
    'Older faults': ['Suspected: A tab in a name is dropped.'],
    '': [expect.anything(), 'Cost: $0.0300. 1 smaller note: raft-manager runs show r'],
  });
});

test.each([
  { why: 'is in another section', row: (id) => ({ section: 'older', ids: [id('([])')] }) },
  { why: 'hides an older risk in a new one', row: (id) => ({ section: 'new-risk', ids: [id('long'), id('receipt')] }) },
  { why: 'covers an unknown note', row: (id) => ({ section: 'regression', ids: [id('([])'), 'n99'] }) },
  { why: 'covers nothing', row: () => ({ section: 'regression', ids: [] }) },
  { why: 'is a page long', row: (id) => ({ section: 'regression', ids: [id('([])')], text: 'Fine. '.repeat(99) }) },
])('a row that $why is not shown', async ({ row }) => {
  const log = checked();
  await write(log, (id) => ({ answer: { rows: [{ text: 'All is well.', ...row(id) }, null] } }));
  expect(listsOf(log)).toEqual(listsOf(checked()));
});

test.each([
  { why: 'is repaired', report: { is: 'repaired' }, rows: ['#1 (suspected): `total(null)` throws.'] },
  {
    why: 'is reproduced',
    report: { is: 'reproduced', severity: 'high' },
    rows: ['#2: `total([])` throws.', '#1 (suspected): `total(null)` throws.'],
  },
])('a row is not shown once one of its findings $why', async ({ report, rows }) => {
  const log = checked();
  await write(log, merging);
  const later = { ...report, id: 'a#3', index: 999, role: 'tester' };
  const tasks = log.tasks.map((task) => (task.role === 'tester' ? { ...task, findingReports: [later] } : task));
  expect(listsOf(log, tasks)['What worked before and now fails']).toEqual(rows);
});

test.each([
  { why: 'has few findings', concerns: CONCERNS.slice(2) },
  { why: 'has used up its budget', run: { budget: { exhausted: '$5 of $5' } } },
])('no model is asked in a run that $why', async ({ concerns, ...options }) => {
  expect((await write(checked(concerns), merging, options)).calls).toBe(0);
});

test('no model is asked while a task can still change the result', async () => {
  const log = checked();
  log.add('more');
  expect((await write(log, merging)).calls).toBe(0);
});

test('a call that fails is named, and not repeated', async () => {
  const log = checked();
  const fail = () => Promise.reject(new SwarmError('BAD_INPUT', 'no client'));
  expect([await write(log, fail), await write(log, fail)]).toEqual([
    { calls: 1, warnings: [expect.stringContaining('no client')] },
    { calls: 0, warnings: [] },
  ]);
});

test('all of few findings are shown', () => {
  expect(listsOf(checked(CONCERNS.slice(-2)))).toMatchObject({
    'Where issues are not fully met': ['#1 (suspected): The log is noisy.'],
    'Older faults': ['Suspected: Tabs are lost.'],
  });
});

test.each([
  { asked: 'One. Is `a? b` right? Three.', shown: 'One. Is `a? b` right? Three.' },
  {
    asked: 'I looked. I tried. I failed. Red or blue? I recommend red.',
    shown: 'I looked. Red or blue? I recommend red. […]',
  },
])('the question "$asked" has at most three sentences', ({ asked, shown }) => {
  const log = checked([], { i3: { outcome: { is: 'open', reason: asked } } });
  expect(listsOf(log)['Questions for you']).toEqual([`#3 (Title of #3): ${shown}`]);
  expect(bodyFor(log)).toContain(`**open** ${asked}`);
});

test('a description only counts older risks, and has none of our bookkeeping', () => {
  const log = checked();
  const [body, ofTasks] = [bodyFor(log), bodyFor(log, { goal: { ...log.goal, items: undefined } })];
  for (const text of [body, ofTasks]) {
    expect(text).toContain('1 older fault of security');
    expect(text).not.toContain('receipt');
  }
  expect(body).toContain('- #2 (suspected): `total([])` throws.');
  expect(body).not.toMatch(/\b(?:tasks|batch|holds?|second pass|criteri\w+|tree)\b/i);
});

test('no text of an agent links, mentions, closes or leaves its cell', () => {
  const text = 'fixes #9, @eve [a](http://x.test) <b> `fixes #8 | @bob <!--` (`ok`)';
  const body = bodyFor(checked([`[regression, high] ${text}`], { i3: { outcome: { is: 'open', reason: text } } }));
  expect(body).not.toMatch(/#[89]|@[eb]|(?<!\\)[[<][ab]|:\/\//);
  expect(body.match(/\(`ok`\)/g)).toHaveLength(3);
  expect(/^\| #3 .*/m.exec(body)[0].match(/(?<!\\)\|/g)).toHaveLength(5);
});

test('a description is updated and read back', () => {
  const log = checked([], { i3: { outcome: { is: 'open', reason: 'Is `a_b` or a|b right?' } } });
  const body = bodyFor(log);
  expect(bodyFor(log, {}, `Above\n${body}\nBelow`)).toBe(`Above\n${body}\nBelow`);
  expect(listDescribedTries({ body, createdAt: 0, url: '' }, 'acme/app')).toMatchObject([
    { source: 'acme/app#1', outcome: 'fixed', commits: [expect.stringMatching(/^\w{8}$/)] },
    { source: 'acme/app#2', outcome: 'fixed' },
    { source: 'acme/app#3', outcome: 'asked', account: 'Is `a_b` or a|b right?' },
    { source: 'acme/app#4', outcome: 'needless', of: 'item-2' },
  ]);
});

test('the description of release 0.10.0 is read too', () => {
  const rows =
    '- **open** `item-3`: Colors (#3)\n  - Red or blue\\_?\n- **done** `item-1`: Codes Closes #1\n  - 0123abcd';
  const body = `<!-- raft-manager -->\n### Goal\nx\n\n### Items\n${rows}\n\n### Tasks\n<!-- raft-manager -->`;
  expect(listDescribedTries({ body, createdAt: 0, url: '' }, 'acme/app')).toMatchObject([
    { outcome: 'asked', account: 'Red or blue_?' },
    { outcome: 'fixed', commits: ['0123abcd'] },
  ]);
});

test('a finding about an issue that is not finished says so', () => {
  const log = checked();
  const goal = { ...log.goal, items: log.goal.items.map((item) => ({ ...item, state: 'pending' })) };
  expect(bodyFor(log, { goal })).toContain('- New with #1 (suspected, in unfinished work): A long code');
});

test.each([
  { failing: ['cart > adds'], row: /^#2: Tests that would now fail/ },
  { failing: ['cart > adds', 'cart > of no item'], row: /^Tests that would now fail/ },
])('the changed tests $failing are shown with their item only if each has one', ({ failing, row }) => {
  const log = checked([]);
  const run = log.run('r');
  const proof = { outcome: 'fail-without', names: ['adds'] };
  const items = run.goal.items.map((item) => ({ ...item, ...(item.id === 'i2' && { tests: proof }) }));
  const earlierTests = { outcome: 'failed', files: ['cart.test.js'], failing };
  const tasks = log.tasks.map((task) => ({
    ...task,
    evidence: { approvals: [], holds: [], reviews: [], earlierTests },
  }));
  const { lists } = closingMessageOf({ ...run, goal: { ...run.goal, items } }, tasks);
  expect(lists.find(({ heading }) => heading === 'Tests').items[0].text).toMatch(row);
});

const withPass = (log: BacklogLog, secondPass?: object) =>
  log.tasks.map((task) => (task.id.endsWith('a') ? { ...task, secondPass } : task));

test.each([
  { secondPass: { state: 'not-done', reason: 'it has run no command' }, reason: 'it has run no command' },
  { secondPass: { state: 'due' }, reason: 'it has not finished' },
])('a second pass that is $secondPass.state is named, with its issues', ({ reason, secondPass }) => {
  const log = checked([]);
  expect(listsOf(log, withPass(log, secondPass)).Tests).toEqual([`#1 and #2: Task a had no second pass: ${reason}`]);
});

test('without a tester, the message says what no agent has tried', () => {
  const criteria = [
    { id: 'i1', text: 'Add codes.', item: {}, coveredBy: ['a'] },
    { id: 'docs', text: 'The manual is true.' },
  ];
  const log = new BacklogLog({ criteria, tester: undefined }).deliver();
  expect(listsOf(log).Tests).toEqual([
    'No agent has tried the finished work: it had neither a second pass nor a tester.',
    'Not checked: The manual is true.',
  ]);
  expect(listsOf(log, withPass(log, { state: 'done', authorCommit: 'c', commit: 'c' })).Tests).toEqual([
    'Not checked: The manual is true.',
  ]);
});
