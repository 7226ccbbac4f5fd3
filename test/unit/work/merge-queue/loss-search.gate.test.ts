import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { RequestedWork } from '#domain/commands/queue-command.ts';
import type { RequestView } from '#domain/queue/queue-view.ts';
import { GitWorkspace } from '#work/merge-queue/git-workspace.ts';
import type { SplitNotice } from '#work/merge-queue/split-text.ts';
import { TestCheck } from '#work/merge-queue/test-check.ts';
import { PATH } from '../../../support/shell/playground.ts';
import { read, TestRepository } from '../../../support/worktree/repository.ts';

type Work = Pick<RequestedWork, 'addedTests' | 'tests'> & { readonly files: Readonly<Record<string, string>> };

const it = (name: string) => `it('${name}', () => check('${name}'));\n`;
const pathOf = (suite: string, id: string) => `test/${suite}/${id}.test.js`;

/** Prints only a count, of the suites in the file `suites`. Files that exit, and tests named "slow", are not counted. */
const VERIFY = `printf x >>~/runs; echo "$(cat $(grep -rL exit $(cat suites)) | grep -v slow | grep -c '^it') passed in 0.01s"`;

/** Work that only adds lines, to the file of its task in a suite. */
const appends =
  (suite: string, text = it('new')) =>
  (id: string): Work => ({ files: { [pathOf(suite, id)]: it(id) + text }, addedTests: [pathOf(suite, id)] });
const [unit, e2e, slow] = [appends('unit'), appends('e2e'), appends('unit', it('slow'))];
const exits = appends('unit', `${it('new')}process.exit(0);\n`);
const deletes = (id: string): Work => ({ files: { [pathOf('unit', id)]: '' }, tests: 'may-rename' });

/** A result branch whose batches are each checked by a new holder. */
class Queue {
  readonly #repository = new TestRepository();
  #head: string;

  constructor() {
    const files = [...'abcdef'].flatMap((id) => ['unit', 'e2e'].map((suite) => [pathOf(suite, id), it(id)]));
    this.#head = this.#repository.commit({ ...Object.fromEntries(files), suites: 'test/unit' });
  }

  /** Merges the batch if it passes. `runs`: those of `verify` after its own. */
  async check(works: Readonly<Record<string, (id: string) => Work>>) {
    const { folder, top } = this.#repository;
    const requests = Object.entries(works).map(([id, work], index) => this.#request(id, work(id), index));
    const [task = this.#request('base', { files: { empty: '' } }, 0)] = requests;
    const workspace = new GitWorkspace({
      place: async () => ({ repository: top, root: join(folder, 'trees'), run: 'r1' }),
      environment: { PATH, HOME: folder },
      swarmRoot: '/s',
      variables: () => ({}),
    });
    const reasons: string[] = [];
    const onSplit = async ({ reason }: SplitNotice) => void reasons.push(reason);
    const { signal } = new AbortController();
    const order = { batch: { task, requests }, parent: this.#head, signal, onOutput: () => undefined, onSplit };
    const candidate = await workspace.stack(order);
    const checked = await candidate.verify(order).finally(() => candidate.release());
    const before = read(folder, 'runs').length;
    const end = await new TestCheck({ ...order, workspace }).conclude(candidate.commit, checked);
    if (end.kind === 'passed') this.#head = candidate.commit;
    const verdict = end.kind === 'passed' ? 'passed' : `lost by ${end.culprit?.taskId}`;
    return { verdict, runs: read(folder, 'runs').length - before, reasons };
  }

  #request(taskId: string, { files, ...more }: Work, index: number): RequestView {
    this.#repository.git('checkout', '--quiet', '--detach', this.#head);
    const work = { start: this.#head, commit: this.#repository.commit(files), ...more };
    const worktree = { run: 'r1', base: this.#head, verify: VERIFY };
    const outcome = { branch: taskId, merged: false, verified: false };
    return { taskId, attempts: 1, env: {}, worktree, index, status: 'waiting', work, outcome };
  }
}

async function verifiedQueue(): Promise<Queue> {
  const queue = new Queue();
  await queue.check({});
  return queue;
}

test('one run shows that verify does not count a suite, and later batches and holders need none', async () => {
  const queue = await verifiedQueue();
  expect(await queue.check({ a: e2e, b: e2e, c: unit })).toEqual({
    verdict: 'passed',
    runs: 1,
    reasons: [
      'fewer new tests pass than the batch of a, b, c declares; checking whether verify runs test/e2e/**/*.test.js',
    ],
  });
  expect(await queue.check({ d: e2e, e: unit, f: e2e })).toEqual({ verdict: 'passed', runs: 0, reasons: [] });
});

test('if no suite explains the count, the batch takes one run for each task, and is merged whole', async () => {
  const { reasons, ...end } = await (await verifiedQueue()).check({ a: slow, b: slow, c: slow, d: slow });
  expect([end, reasons.at(-1)]).toEqual([
    { verdict: 'passed', runs: 4 },
    'splitting the batch of a, b, c, d to look for lost tests: 6 passed (before: 6 passed), and it declares 4 more',
  ]);
});

test.each([
  { why: 'disables a test and declares another', e: exits },
  { why: 'deletes a test', e: deletes },
  {
    why: 'moves a test out of verify',
    e: (id: string) => ({ files: { [pathOf('unit', id)]: '', [pathOf('e2e', 'moved')]: it(id) } }),
  },
])('after batches that have lost nothing, new tests do not hide a task that $why', async ({ e }) => {
  const queue = await verifiedQueue();
  await queue.check({ a: e2e, b: e2e });
  expect((await queue.check({ c: e2e, d: unit, e, f: e2e })).verdict).toBe('lost by e');
});

test('the new tests of a suite hide no loss once verify has begun to run it', async () => {
  const queue = await verifiedQueue();
  await queue.check({ a: e2e, b: e2e });
  await queue.check({ c: () => ({ files: { suites: 'test/unit test/e2e' } }) });
  expect((await queue.check({ d: e2e, e: appends('unit', 'process.exit(0);\n') })).verdict).toBe('lost by e');
});

test.each([
  { why: 'is merged whole', b: e2e, verdict: 'passed' },
  { why: 'shows the loss of another task', b: deletes, verdict: 'lost by b' },
])('a batch with a task that may lose tests $why', async ({ b, verdict }) => {
  const a = (id: string): Work => ({ ...deletes(id), tests: 'may-lose' });
  expect((await (await verifiedQueue()).check({ a, b })).verdict).toBe(verdict);
});
