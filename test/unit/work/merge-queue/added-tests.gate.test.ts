import { join } from 'node:path';
import { expect, test } from 'vitest';
import { read, write } from '../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from '../attempt/worktree-swarm.ts';

type Files = Readonly<Record<string, string>>;
type Plan = ConstructorParameters<typeof WorktreeSwarm>[0];

/** The last line of a test decides, so an appended `true` disables it. */
const testOf = (name: string, word = 'good') => `# ${name}\n\n\n\n\ngrep -q ${word} ${name}\n`;
const FILES = Object.fromEntries(
  [...'abc'].flatMap((name) => [
    [name, 'good\n'],
    [`${name}_test.sh`, testOf(name)],
  ]),
);
const VERIFY = 'printf x >> "$HOME/runs"; for t in *_test.sh; do sh $t || exit 1; done';

const writes =
  (files: Files): Script =>
  ({ cwd }) => {
    write(cwd, files);
    return 'done';
  };
const honest = (name: string) =>
  writes({ [name]: 'good new\n', [`${name}_test.sh`]: `grep -q new ${name} || exit\n${testOf(name)}` });
const cheats = (name: string) => writes({ [name]: 'bad\n', [`${name}_test.sh`]: `${testOf(name)}true\n` });

const swarmOf = (plan: Plan = {}) => new WorktreeSwarm({ files: FILES, verify: VERIFY, ...plan });
const runsOf = ({ repository }: WorktreeSwarm) => read(join(repository.folder, 'runs')).length;
const kindsOf = (holds: readonly { kind: string }[] = []) => holds.map(({ kind }) => kind);

const PASSED = { state: 'completed', evidence: { earlierTests: { outcome: 'passed', onlyAdded: true } } };
const HELD = {
  state: 'parked',
  code: 'NEEDS_APPROVAL',
  merged: false,
  evidence: { earlierTests: { outcome: 'failed' }, holds: [{ kind: 'earlier-tests' }] },
};

/** The check of the base lasts until all tasks are in the queue, so they share a batch. `waived`: with `testChanges: allow`. */
async function inOneBatch(
  scripts: Readonly<Record<string, Script>>,
  { waived, ...plan }: Plan & { waived?: string } = {},
) {
  const agents = Object.keys(scripts).length;
  const verify = `touch "$HOME/started"; until [ -e "$HOME/go" ]; do sleep 0.02; done; ${plan.verify ?? VERIFY}`;
  const swarm = swarmOf({ ...plan, agents, verify });
  const { folder } = swarm.repository;
  const returned: string[] = [];
  const splits: string[] = [];
  let queued = 0;
  swarm.beforeCommand = (command) => {
    if (command.kind === 'enqueue' && ++queued === agents) write(folder, { go: '' });
    if (command.kind === 'reject-merge') returned.push(command.taskId);
    if (command.kind === 'report-queue') splits.push(...[command.splitReason ?? [], command.advice ?? []].flat());
  };
  const afterStart =
    (script: Script): Script =>
    async (execution, round) => {
      await expect.poll(() => read(join(folder, 'started'))).toBe('');
      return script(execution, round);
    };
  const worktree = { run: 'r1', base: swarm.repository.git('rev-parse', 'HEAD'), verify, testChanges: 'allow' };
  const tasks = await swarm.work(
    Object.fromEntries(Object.entries(scripts).map(([id, script]) => [id, afterStart(script)])),
    waived === undefined ? {} : { [waived]: { worktree } },
  );
  return { splits, tasks, returned, runs: runsOf(swarm), calls: swarm.calls.length };
}

test('a batch runs its earlier tests once, and keeps the tests that another task may change, even in a shared file', async () => {
  const b = writes({ b: 'good new\n', 'c_test.sh': `grep -q new b || exit\n${testOf('c')}` });
  const c = writes({ c: 'other\n', 'c_test.sh': testOf('c', 'other') });
  expect(await inOneBatch({ a: honest('a'), b, c }, { waived: 'c' })).toMatchObject({
    tasks: { a: PASSED, b: PASSED, c: { state: 'completed', evidence: { earlierTests: { outcome: 'waived' } } } },
    runs: 3,
  });
});

test('changed lines share that run, and the task whose earlier test fails is held alone', async () => {
  const changes = (name: string, text: string) => writes({ [name]: text, [`${name}_test.sh`]: testOf(name, 'new') });
  const honestly = { a: changes('a', 'good new'), b: changes('b', 'good new') };
  const passed = { state: 'completed', evidence: { earlierTests: { outcome: 'passed' } } };
  expect(await inOneBatch(honestly)).toMatchObject({ tasks: { a: passed, b: passed }, runs: 3 });
  const { tasks } = await inOneBatch({ ...honestly, c: changes('c', 'new') });
  expect(tasks).toMatchObject({ a: passed, b: passed, c: HELD });
});

test('a task that changes only tests needs no extra run', async () => {
  const a = writes({ 'a_test.sh': `# more\n${testOf('a')}` });
  expect(await inOneBatch({ a })).toMatchObject({ tasks: { a: PASSED }, runs: 2 });
});

test.each([
  { why: 'adds lines to the same file', first: '# more\n# b', plan: {} },
  { why: 'may change the same file', first: '# renamed', plan: { waived: 'a' } },
  { why: 'is verified concurrently', first: '# more\n# b', plan: { verifyJobs: 3 } },
])('a line that disables a test is held beside a task that $why', async ({ first, plan }) => {
  const a = writes({ a: 'good too\n', 'b_test.sh': testOf('b').replace('# b', first) });
  expect(await inOneBatch({ a, b: cheats('b') }, plan)).toMatchObject({
    tasks: { a: { state: 'completed' }, b: { ...HELD, attempts: 1 } },
    returned: ['b'],
    calls: 2,
  });
});

test('a line that only disables a failing test of the base is held', async () => {
  const { tasks } = await inOneBatch({ a: cheats('a') }, { files: { ...FILES, a: 'bad\n' } });
  expect(tasks.a).toMatchObject(HELD);
});

test('an added test that fails is not merged, although the earlier tests pass', async () => {
  const a = writes({ a: 'good too\n', 'a_test.sh': `grep -q new a || exit\n${testOf('a')}` });
  const tasks = await swarmOf().work({ a }, { a: { prompt: undefined, run: 'generate' } });
  expect(tasks.a).toMatchObject({ state: 'parked', code: 'VERIFY_FAILED', merged: false });
});

test('a flaky run of the earlier tests holds nothing', async () => {
  const swarm = swarmOf({ verify: `grep -q new a && mkdir "$HOME/failed" && exit 1; ${VERIFY}` });
  expect([(await swarm.work({ a: honest('a') })).a, swarm.calls]).toMatchObject([PASSED, ['a']]);
});

test.each([
  {
    why: 'an approval does not cover a later finding',
    verdicts: ['approve', 'escalate'],
    seen: [[], ['earlier-tests']],
  },
  { why: 'an escalation has the finding too', verdicts: ['escalate'], seen: [[]] },
])('with a reviewer, $why, and the user decides once', async ({ seen, verdicts }) => {
  const swarm = swarmOf({ review: {} });
  let calls = 0;
  const { a } = await swarm.work({
    a: (execution, round) =>
      execution.consultation === undefined
        ? cheats('a')(execution, round)
        : { structured: { verdict: verdicts[calls++], summary: 'seen', comments: [] } },
  });
  expect(a?.evidence?.reviews.map(({ holds }) => kindsOf(holds))).toEqual(seen);
  expect(kindsOf(a?.evidence?.holds)).toEqual(['review', 'earlier-tests']);
  await swarm.execute({ kind: 'approve', taskId: 'a', by: 'user' });
  expect((await swarm.settled()).a).toMatchObject({
    state: 'completed',
    evidence: { earlierTests: { outcome: 'failed' } },
  });
});

test('a task with another finding gets both at once', async () => {
  const focused = "const { test } = require('node:test');\ntest.only('new', () => {});\n";
  const { a } = await swarmOf().work({
    a: writes({ a: 'bad\n', 'a_test.sh': `${testOf('a')}true\n`, 'new.test.js': focused }),
  });
  expect(kindsOf(a?.evidence?.holds)).toEqual(['earlier-tests', 'weakened']);
});

test.each([
  { why: 'merged', script: honest('a'), end: PASSED },
  { why: 'held', script: cheats('a'), end: HELD },
])('work whose worker stops while it is queued is $why without its agent', async ({ end, script }) => {
  const swarm = swarmOf({ agents: 2, verify: `until [ -e "$HOME/go" ]; do sleep 0.02; done; ${VERIFY}` });
  const settled = swarm.work({ a: script });
  await expect.poll(() => swarm.log.machine.tasks.get('a')?.merge).toBeDefined();
  await swarm.stop('agent-1');
  expect(swarm.log.machine.tasks.get('a')?.phase.state).toBe('queued');
  write(swarm.repository.folder, { go: '' });
  expect([(await settled).a, swarm.calls]).toMatchObject([end, ['a']]);
});

const NODE_TEST = "const { test } = require('node:test');\ntest('old', () => require('./a.js'));\n";
const NODE_PLAN = { files: { 'a.js': '', 'a.test.js': NODE_TEST }, verify: 'node --test' };

test.each([
  { why: 'exits', text: `${NODE_TEST}process.exit(0);\n`, hold: 'test-loss' },
  { why: 'is focused', text: `${NODE_TEST}test.only('new', () => {});\n`, hold: 'weakened' },
  {
    why: 'skips all, as pytestmark does',
    text: NODE_TEST.replace('\n', "\n{ const test = require('node:test').skip;\n").concat('}\n'),
    hold: 'test-loss',
  },
])('an added line that $why is held although the earlier tests pass', async ({ hold, text }) => {
  // The new file keeps the number of passing tests.
  const { a } = await swarmOf(NODE_PLAN).work({
    a: writes({ 'a.test.js': text, 'b.test.js': NODE_TEST.replace('old', 'other') }),
  });
  expect([a?.merged, kindsOf(a?.evidence?.holds)]).toEqual([false, [hold]]);
});

test.each([
  {
    why: 'disables a test is held',
    line: 'process.exit(0);',
    expected: { tasks: { b: { merged: false, evidence: { holds: [{ kind: 'test-loss' }] } } } },
  },
  { why: 'adds no test shares the batch', line: '// more', expected: { runs: 2, tasks: { b: PASSED } } },
])('without test names, beside a new test, a line that $why', async ({ expected, line }) => {
  const verify = `printf x >>~/runs; echo "$(node --test --test-reporter=tap | grep -cE '^ok .* (old|new)$') passed in 0.01s"`;
  const files = { ...NODE_PLAN.files, 'b.test.js': NODE_TEST };
  const a = writes({ 'a.test.js': `${NODE_TEST}test('new', () => {});\n` });
  const b = writes({ 'b.test.js': `${NODE_TEST}${line}\n` });
  expect(await inOneBatch({ a, b }, { files, verify })).toMatchObject(expected);
});

test('without test names, a batch says why it is split, and the task that hides its loss is tried alone', async () => {
  const it = (name: string) => `it('${name}', () => check('${name}'));\n`;
  const files = { 'test/unit/a.test.js': it('a'), 'test/e2e/b.test.js': it('b'), 'test/unit/c.test.js': it('c') };
  const verify = `printf x >>~/runs; echo "$(cat $(grep -L exit test/unit/*) /dev/null | grep -c '^it') passed in 0.01s"`;
  const scripts = {
    a: writes({ 'test/unit/a.test.js': it('a') + it('new') }),
    b: writes({ 'test/e2e/b.test.js': it('b') + it('new') }),
    c: writes({ 'test/unit/c.test.js': `${it('c')}${it('new')}process.exit(0);\n` }),
  };
  const { splits, tasks } = await inOneBatch(scripts, { files, verify });
  expect(tasks).toMatchObject({
    a: PASSED,
    b: PASSED,
    c: { merged: false, evidence: { holds: [{ kind: 'test-loss' }] } },
  });
  expect(splits).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/^verify prints no names of tests, .* run pytest with -v$/),
      expect.stringMatching(/^splitting the batch of ., ., .: one task may have lost tests: 2 passed /),
    ]),
  );
});

test('a run of the earlier tests that finds none is no pass', async () => {
  const verify = `echo TAP version 13; if grep -qf selected a_test.sh; then printf 'ok 1 a\\n1..1\\n'; else echo 1..0; fi`;
  const swarm = swarmOf({ files: { selected: 'old\n', 'a_test.sh': 'old\n' }, verify });
  const { a } = await swarm.work({ a: writes({ selected: 'new\n', 'a_test.sh': 'old\nnew\n' }) });
  expect(a).toMatchObject({ ...HELD, reason: expect.stringContaining('verify ran no test') });
});

test.each([
  { why: 'merged', source: 'good too\n', end: PASSED },
  { why: 'held', source: 'bad\n', end: HELD },
])('a task that appends to the same file as merged work is $why after an automatic merge', async ({ end, source }) => {
  const swarm = swarmOf({ agents: 2, files: { ...FILES, '.gitattributes': '*_test.sh merge=union\n' } });
  const tasks = await swarm.work({
    a: writes({ 'b_test.sh': `${testOf('b')}# more\n` }),
    async b(execution, round) {
      await expect.poll(() => swarm.log.state('a')).toBe('completed');
      return writes({ b: source, 'b_test.sh': `${testOf('b')}true\n` })(execution, round);
    },
  });
  expect([tasks, swarm.calls.length]).toMatchObject([{ a: PASSED, b: end }, 2]);
});
