import { expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { listDescribedTries } from '#integrations/pull-request/described-tries.ts';
import { bodyOf } from '#integrations/pull-request/description.ts';
import { writeDueDigest } from '#runs/host/digest.ts';
import { closingMessageOf } from '#runs/read/closing-message.ts';
import { runPage } from '#surfaces/cli/view/run-page.ts';
import { reportLines } from '#surfaces/cli/view/run-report.ts';
import { runAnswer } from '#surfaces/mcp/run-view.ts';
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

/** The rows of each section. Those of all paragraphs are under the empty heading. */
function listsOf(log: BacklogLog, tasks = log.tasks) {
  const { lastLists, lists } = closingMessageOf(log.run('r'), tasks);
  const groups = Map.groupBy([...lists, ...lastLists], ({ heading }) => heading);
  return Object.fromEntries(
    [...groups].map(([heading, some]) => [heading, some.flatMap(({ items }) => items.map(({ text }) => text))]),
  );
}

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

const RUN = 'plan-0110-0601-096822';
const [ONE, TWO, GROUND] = ['1', '2', '3'].map((digit) => digit.repeat(40));
const PARTS = [[ONE, 'i1'], [TWO, 'i2'], [GROUND]].map(([commit, ...items]) => ({ commit, items }));
const EVIDENCE = { approvals: [], holds: [], reviews: [] };
const REVIEWED = { outcome: 'reviewed', files: ['a.test.js'], failing: [] };
const SLUG = { kind: 'moved', file: 'a.test.js', from: 'valid', to: 'invalid' };
const CALL = `expect(total(${'price, '.repeat(12)}tax)).toBe`;
const GIT = {
  scripts: { run: ['build'], unrun: ['lint'] },
  commits: new Map(
    Object.entries({
      [ONE]: { breaking: ['codes are lower case'], testChanges: ["'A'", "'B'"].map((before) => ({ ...SLUG, before })) },
      [TWO]: {
        subject: 'feat: add shipping (#2)',
        testChanges: [{ kind: 'replaced', file: 'b.test.js', before: `${CALL}(3)`, after: `${CALL}(8)` }],
      },
      [GROUND]: { subject: `refactor: ${'share a helper, '.repeat(9)}` },
    }).map(([id, facts]) => [id, { subject: '', count: 1, breaking: [], testChanges: [], ...facts }]),
  ),
};

/** A night with every kind of row. `author` changes the task that has done its items. */
function night(author = {}, concerns = []) {
  const log = checked([CONCERNS[0], '[regression, low] i2: `total([])` threw.', ...concerns]);
  const { goal, ...run } = log.run('r');
  const [one, two, ...others] = goal.items;
  const done = [one, two].map((item, at) => ({
    ...{ ...item, commits: [{ commit: PARTS[at].commit, task: 'a' }] },
    tests: { outcome: at === 0 ? 'fail-without' : 'absent', names: [] },
  }));
  const waiting = { id: 'i5', title: 'No hook', source: 'acme/app#5', state: 'pending', tasks: ['hook'] };
  const [a, tester] = log.tasks.map((task) => ({ ...task, id: task.id.slice('r/'.length), runId: RUN }));
  const verification = { command: 'npm test', batchSize: 1, tests: { passed: 9, failed: 0, skipped: 0 } };
  const secondPass = { state: 'done', authorCommit: ONE, commit: ONE, notSearched: 'The browser bundles.' };
  const reason = `coder-2 may not write /home/ann/app.worktrees/${RUN}/hook/.claude/settings.json for task hook in run ${RUN}`;
  const parked = {
    state: 'parked',
    merged: false,
    isPrompt: true,
    code: 'PERMISSION_DENIED',
    agent: 'coder-2',
    reason,
  };
  return {
    run: {
      ...{ ...run, id: RUN, state: 'needs-review', result: { into: 'main' } },
      goal: { ...goal, items: [...done, ...others, waiting], uncheckedCi: '"make e2e", which CI runs' },
    },
    tasks: [
      { ...a, parts: PARTS, secondPass, evidence: { ...EVIDENCE, verification, earlierTests: REVIEWED }, ...author },
      { ...a, ...parked, id: 'hook', commit: null, result: undefined, findingReports: [] },
      { ...tester, findingReports: [{ id: 'a#2', index: 999, role: 'tester', is: 'repaired' }] },
    ],
    durationMs: 0,
  };
}

const printed = (report, git = GIT) => reportLines(report, { command: 'raft-manager', git, rows: 40 }).join('\n');

test('the message has the questions, the risks and the work, in 100 columns and without names of ours', () => {
  expect(printed(night())).toMatchInlineSnapshot(`
    "2 of 5 issues are done, in 3 commits on the local branch main.
    2 need you. 1 can be closed.
    Warning: the work may add a risk to security. See "Security" below.

    Questions for you
      - #3 (Title of #3): Red or blue?
      - #5 (No hook): an agent may not write .claude/settings.json for the work on #5 in this run
        to continue after that: raft-manager task answer plan-0110-0601-096822/hook "TEXT"

    Answer on the issue, or at once: raft-manager task follow-up plan-0110-0601-096822/3 "ANSWER"

    Can be closed
      - #4 is a duplicate of #2: ran #4

    Security
      - New with #1 (suspected): A long code takes seconds.

    For the release notes
      - #1 (breaking): codes are lower case
        Changed in \`a.test.js\`: \`'A'\` and \`'B'\` moved from \`valid\` to \`invalid\`.

    Existing tests that were changed
      - #2, in \`b.test.js\`: \`… price, price, price, price, tax)).toBe(3)\` is now
        \`… price, price, price, price, tax)).toBe(8)\`.

    Not checked: the script \`lint\`; "make e2e", which CI runs; the browser bundles.

    Done
      ISSUE   COMMIT    CHANGE
      #1      11111111  Title of i1
      #2, #4  22222222  feat: add shipping
      -       33333333  refactor: share a helper, share a helper, share a helper, share a helper, share…

    How it was checked
      - \`npm test\` passes, including \`build\`: 9 tests.
      - The tests for #1 fail without the change.
      - There are no tests for #2.
      - An agent that wrote none of the code has tried each finished issue, and accepted it.

    Faults that the work no longer has
      - #2: \`total([])\` threw.

    Details: raft-manager runs show plan-0110-0601-096822
    to close the fixed issues after a push: echo 1 2 | xargs -n 1 gh issue close --repo=acme/app

    next: raft-manager review"
  `);
});

test.each(
  Object.entries({
    mcp: (report) => runAnswer({ ...report, cursor: 1, git: GIT }, []).text,
    page: (report) => runPage({ ...report, git: GIT, name: 'plan' }),
    'pull request': ({ run, tasks }) => bodyOf({ git: GIT, goal: run.goal, run, tasks, verify: [] }, 'acme/app'),
  }),
)('%s has what the commits show', (_name, render) => {
  expect(render(night())).toMatch(
    /in 3 commits.*Questions for you.*Security.*\(breaking\).*moved from.*toBe\(8\).*Not checked.*lint/s,
  );
});

test('a commit that a fold has removed is not counted, and one that a merge brings is', () => {
  const parts = PARTS.with(2, { ...PARTS[2], isRemoved: true });
  const commits = new Map([[ONE, { ...GIT.commits.get(ONE), count: 4 }]]);
  expect(printed(night({ parts }), { ...GIT, commits })).toContain('in 5 commits');
});

test('an edit of tests whose earlier versions still pass is no changed expectation', () => {
  const evidence = { ...EVIDENCE, earlierTests: { ...REVIEWED, outcome: 'passed' } };
  expect(printed(night({ evidence }))).not.toContain('test.js');
  const holds = [{ kind: 'weakened', text: 'an assertion is looser' }];
  expect(printed(night({ evidence: { ...evidence, holds } }))).toContain('b.test.js');
});

test('a commit with many changed expectations shows the two most frequent edits of its main file, and counts the rest', () => {
  const change = (file, before, after) => ({ kind: 'replaced', file, before, after });
  const testChanges = [
    change('a.test.js', 'x(1)', 'x(2)'),
    ...['long(5)', 'n(5)'].map((line) => change('b.test.js', line, line.replace('5', '6'))),
    ...['size(12)', 'max(12)', 'limit(12)'].map((line) => change('b.test.js', line, line.replace('12', '34'))),
    change('b.test.js', '7', '8'),
  ];
  const commits = new Map([[TWO, { ...GIT.commits.get(TWO), testChanges }]]);
  expect(printed(night(), { ...GIT, commits })).toContain(
    '#2, in `b.test.js`: `max(12)` is now `max(34)`; `n(5)` is now `n(6)`; and 5 more, in 2 files.',
  );
});

test('a change of behavior stands below the breaking commit of its issue, and has its own row otherwise', () => {
  const concerns = ['i1: Codes lose their case.', 'i2: Sums grow.'].map((text) => `[behavior-change, medium] ${text}`);
  expect(printed(night({}, concerns))).toMatch(
    /\(breaking\): codes are lower case\n {4}Codes lose their case\.\n {4}Changed in .*\n {2}- #2: Sums grow/,
  );
});

test('changed tests that git does not show are named', () => {
  expect(printed(night(), { ...GIT, commits: new Map() })).toContain('a reviewer has accepted that: `a.test.js`');
});

test('a commit that is reverted is no breaking change', () => {
  const { run, ...report } = night();
  const items = run.goal.items.with(0, { ...run.goal.items[0], state: 'reverted' });
  expect(printed({ ...report, run: { ...run, goal: { ...run.goal, items } } })).not.toMatch(/breaking|moved from/);
});

test.each([
  { outcomes: 'ffff', says: ['The tests for all 4 issues fail without the change.'] },
  {
    outcomes: 'fffaf',
    says: ['There are no tests for #4.', 'The tests for the other 4 issues fail without the change.'],
  },
  { outcomes: 'ffff-', says: ['The tests for #1, #2, #3 and #4 fail without the change.'] },
])('what the tests $outcomes prove is said once', ({ outcomes, says }) => {
  const { run, tasks } = night();
  const items = [...outcomes].map((letter, at) => ({
    ...{ id: `item-${at + 1}`, title: '', state: 'done', tasks: [] },
    ...(letter !== '-' && { tests: { outcome: letter === 'f' ? 'fail-without' : 'absent', names: [] } }),
  }));
  const [{ items: rows }] = closingMessageOf({ ...run, goal: { ...run.goal, items } }, tasks).lastLists;
  expect(rows.slice(1).map(({ text }) => text)).toEqual(says);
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
    'Can be closed': ['#4 is a duplicate of #2: ran #4'],
    'How it was checked': [expect.stringContaining('has tried each finished issue')],
    '': [
      'Answer on the issue, or at once: raft-manager task follow-up r/3 "ANSWER"',
      '#1 and #2 share a commit.',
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
    'Older faults, not fixed': ['Suspected: A tab in a name is dropped.'],
    '': [expect.anything(), expect.anything(), 'Cost: $0.0300. 1 smaller note: raft-manager runs show r'],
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
    'Older faults, not fixed': ['Suspected: Tabs are lost.'],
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

test('the table of a description says what the tests of each done issue prove', () => {
  const { run, tasks } = night();
  const body = bodyOf({ goal: run.goal, run, tasks, verify: [] }, 'acme/app', '');
  expect(body).toMatch(/^\| Closes #1 .*\| tests fail without it \|\n\| Closes #2 .*\| no tests \|$/m);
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
  expect(lists.find(({ heading }) => heading === 'Existing tests that were changed').items[0].text).toMatch(row);
});

const withPass = (log: BacklogLog, secondPass?: object) =>
  log.tasks.map((task) => (task.id.endsWith('a') ? { ...task, secondPass } : task));

test.each([
  { secondPass: { state: 'not-done', reason: 'it has run no command' }, reason: 'it has run no command' },
  { secondPass: { state: 'due' }, reason: 'it has not finished' },
])('a second pass that is $secondPass.state is named, with its issues', ({ reason, secondPass }) => {
  const log = checked([]);
  expect(listsOf(log, withPass(log, secondPass))['']).toContain(
    `Not checked: the work on #1 and #2, which no second agent has tried (${reason}).`,
  );
});

test('without a tester, the message says what no agent has tried', () => {
  const criteria = [
    { id: 'i1', text: 'Add codes.', item: {}, coveredBy: ['a'] },
    { id: 'docs', text: 'The manual is true.' },
  ];
  const log = new BacklogLog({ criteria, tester: undefined }).deliver();
  expect(listsOf(log)['']).toContain(
    'Not checked: the manual is true; the finished work, which no further agent has tried.',
  );
  expect(listsOf(log, withPass(log, { state: 'done', authorCommit: 'c', commit: 'c' }))['']).toContain(
    'Not checked: the manual is true.',
  );
});
