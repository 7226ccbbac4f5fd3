import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { RequestedWork } from '#domain/commands/queue-command.ts';
import type { RequestView } from '#domain/queue/queue-view.ts';
import { GitWorkspace } from '#work/merge-queue/git-workspace.ts';
import { TestCheck } from '#work/merge-queue/test-check.ts';
import { StoredTestHistory } from '#work/merge-queue/test-history.ts';
import { recordFolder } from '#work/worktree/record/record.ts';
import { PATH } from '../../../support/shell/playground.ts';
import { read, TestRepository, write } from '../../../support/worktree/repository.ts';
import { WorktreeSwarm } from '../attempt/worktree-swarm.ts';

type Files = Readonly<Record<string, string>>;

/** Runs a test for each line of `cases`. That of the line `random` has another name in each run. */
const SUITE = `const { test } = require('node:test');
const fs = require('node:fs');
const counter = process.env.HOME + '/name';
fs.appendFileSync(counter, 'x');
for (const line of fs.readFileSync('cases', 'utf8').split('\\n').filter(Boolean)) {
  const name = line === 'random' ? fs.readFileSync(counter, 'utf8') : line;
  test(name, { skip: line === 'db' && !process.env.DATABASE_URL }, () => {});
}
`;
const RUNNER = 'node suite.test.js';

/** Checks one commit at a time, each as a new holder of the queue would. */
class Holders {
  readonly repository = new TestRepository();
  readonly base: string;
  readonly place = { repository: this.repository.top, root: join(this.repository.folder, 'trees'), run: 'r1' };
  readonly #verify: string;

  constructor(verify: string, files: Files) {
    this.#verify = `echo >> ~/runs; ${verify}`;
    this.base = this.repository.commit({ 'suite.test.js': SUITE, ...files });
  }

  get runs(): number {
    const { folder } = this.repository;
    return existsSync(join(folder, 'runs')) ? read(folder, 'runs').length : 0;
  }

  commit(parent: string, files: Files): string {
    this.repository.git('checkout', '--quiet', '--detach', parent);
    return this.repository.commit(files);
  }

  async check(
    parent: string,
    files: Files,
    { taskId = 't', ...more }: Partial<RequestedWork> & { taskId?: string } = {},
  ) {
    const start = more.onto ?? parent;
    const work = { start, commit: this.commit(start, files), ...more };
    const worktree = { run: 'r1', base: this.base, verify: this.#verify };
    const outcome = { branch: taskId, merged: false, verified: false };
    const task: RequestView = { taskId, attempts: 1, env: {}, worktree, index: 1, status: 'waiting', work, outcome };
    const environment = { PATH, HOME: this.repository.folder, DATABASE_URL: 'secret', UNRELATED: 'x' };
    const workspace = new GitWorkspace({
      place: async () => this.place,
      environment,
      swarmRoot: '/s',
      variables: () => ({}),
    });
    const batch = { task, requests: [task], ...(more.onto === undefined ? {} : { onto: more.onto }) };
    const order = { batch, parent, signal: new AbortController().signal, onOutput: () => undefined };
    const candidate = await workspace.stack(order);
    const checked = await candidate.verify(order).finally(() => candidate.release());
    const end = await new TestCheck({ ...order, workspace }).conclude(candidate.commit, checked);
    return { commit: candidate.commit, verdict: end.kind === 'passed' ? 'passed' : end.failure.reason };
  }
}

test('an unknown parent is verified once, and later holders find its results unless they are corrupt', async () => {
  const holders = new Holders(RUNNER, { cases: 'a\n' });
  const first = await holders.check(holders.base, { cases: 'a\nb\n' });
  expect([first.verdict, holders.runs]).toEqual(['passed', 2]);
  const second = await holders.check(first.commit, { cases: 'a\nb\nc\n' });
  expect([second.verdict, holders.runs]).toEqual(['passed', 3]);
  const folder = join(recordFolder(holders.place, 'merge+'), 'tests');
  for (const name of readdirSync(folder)) writeFileSync(join(folder, name), '{"runs":[{');
  const { verdict } = await holders.check(second.commit, { cases: 'a\nx\ny\nz\n' });
  expect(verdict).toBe('tests were lost: 4 passed (before: 3 passed); lost: "b" (missing), "c" (missing)');
});

test('detailed runs are not taken for those of the queue, and do not displace them', async () => {
  const holders = new Holders(RUNNER, { cases: 'a\n' });
  const history = new StoredTestHistory(async () => holders.place, {});
  const task = { taskId: 't', attempts: 1, env: {}, worktree: { run: 'r1', base: holders.base, verify: RUNNER } };
  const [checked, run] = [
    { commit: holders.base, task },
    { hasPassed: true, subject: '' },
  ];
  await history.add(checked, run);
  for (let count = 0; count < 3; count++)
    await history.add({ ...checked, isDetailed: true }, { ...run, subject: 'proof' });
  expect(await history.read(checked)).toEqual([run]);
});

test('a command that is not a test runner costs no run of the parent', async () => {
  const holders = new Holders('test -e cases', { cases: 'a\n' });
  expect([(await holders.check(holders.base, { x: '' })).verdict, holders.runs]).toEqual(['passed', 1]);
});

test('results that vanish are a loss, also if the parent is unknown', async () => {
  const holders = new Holders('test -e off || node --test', { cases: 'a\n' });
  const { verdict } = await holders.check(holders.base, { off: '' });
  expect(verdict).toBe('verify no longer reports any tests (before: 1 passed)');
});

test('a random name holds no work', async () => {
  const holders = new Holders(RUNNER, { cases: 'a\nrandom\n' });
  expect([(await holders.check(holders.base, { x: '' })).verdict, holders.runs]).toEqual(['passed', 3]);
});

test('if nothing passes, the reason names the variables that the tests read and verify does not get', async () => {
  const holders = new Holders(RUNNER, { cases: 'db\n', 'README.md': 'UNRELATED' });
  expect((await holders.check(holders.base, { x: '' })).verdict).toBe(
    'no test passes: 0 passed, 1 skipped; verify does not get DATABASE_URL from your environment: if the tests need it, list it in envFrom',
  );
});

test('a command that reads TASK_IDS is compared with its run for the same tasks', async () => {
  const holders = new Holders(`cp "$TASK_IDS" cases; ${RUNNER}`, { one: 'a\n', two: 'b\nc\n' });
  const { commit } = await holders.check(holders.base, { x: '' }, { taskId: 'one' });
  const { verdict } = await holders.check(commit, { two: 'a\nb\n' }, { taskId: 'two' });
  expect(verdict).toMatch(/lost: "c" \(missing\)$/);
});

test("a task on a commit of the user answers for that commit's tests, and not for those that it removes", async () => {
  const holders = new Holders(RUNNER, { cases: 'a\nb\n' });
  const onto = holders.commit(holders.base, { cases: 'a\nc\n' });
  expect((await holders.check(holders.base, { x: '' }, { onto })).verdict).toBe('passed');
  expect((await holders.check(holders.base, { cases: 'a\nb\n' }, { onto })).verdict).toMatch(/lost: "c" \(missing\)$/);
});

test("if the user's commit conflicts with the result, the tests that both have must remain", async () => {
  const holders = new Holders(RUNNER, { cases: 'a\nb\n' });
  const [head, onto] = [
    holders.commit(holders.base, { cases: 'a\nc\n' }),
    holders.commit(holders.base, { cases: 'a\nd\n' }),
  ];
  holders.repository.git('merge', '--quiet', '--strategy=ours', '--no-edit', head);
  const commit = holders.repository.commit({ cases: 'd\ne\n' });
  const { verdict } = await holders.check(head, { x: '' }, { onto, commit });
  expect(verdict).toMatch(/lost: "a" \(missing\)$/);
});

test('a task that loses a test is told which, and lands once it is back', async () => {
  const swarm = new WorktreeSwarm({ verify: RUNNER, files: { 'suite.test.js': SUITE, cases: 'a\nb\n' } });
  const { t } = await swarm.work({
    t: ({ cwd }, round) => {
      write(cwd, { cases: round === 1 ? 'a\nc\n' : 'a\nb\nc\n' });
      return 'done';
    },
  });
  expect(swarm.told.get('t')?.[1]).toContain('missing: b');
  expect(t?.state).toBe('completed');
  const tree = swarm.repository.git('rev-parse', 'raft/r1/result^{tree}');
  const verification = { tree, tests: { passed: 3 }, parentTests: { passed: 2 } };
  expect(t?.evidence?.verification).toMatchObject(verification);
});
