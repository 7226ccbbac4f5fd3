import { join } from 'node:path';
import { expect, test } from 'vitest';
import { read, write } from '../../support/worktree/repository.ts';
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

const swarmOf = (plan: Plan = {}) => new WorktreeSwarm({ files: FILES, verify: VERIFY, level: 7, ...plan });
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
  const verify = `touch "$HOME/started"; until [ -e "$HOME/go" ]; do sleep 0.02; done; ${VERIFY}`;
  const swarm = swarmOf({ ...plan, agents, verify });
  const { folder } = swarm.repository;
  const returned: string[] = [];
  let queued = 0;
  swarm.beforeCommand = (command) => {
    if (command.kind === 'enqueue' && ++queued === agents) write(folder, { go: '' });
    if (command.kind === 'reject-merge') returned.push(command.taskId);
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
  return { tasks, returned, runs: runsOf(swarm), calls: swarm.calls.length };
}

test('a batch runs its earlier tests once, and keeps the tests that another task may change', async () => {
  const c = writes({ c: 'other\n', 'c_test.sh': testOf('c', 'other') });
  expect(await inOneBatch({ a: honest('a'), b: honest('b'), c }, { waived: 'c' })).toMatchObject({
    tasks: { a: PASSED, b: PASSED, c: { state: 'completed', evidence: { earlierTests: { outcome: 'waived' } } } },
    runs: 3,
  });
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
