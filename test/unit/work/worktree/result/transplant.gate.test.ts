import { describe, expect, test } from 'vitest';
import { fateOfBase, hasDiscarded, reviewBase } from '#runs/result/landing-base.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { hasTaskCommits } from '#work/worktree/record/task-commits.ts';
import { divideResult } from '#work/worktree/result/base-commits.ts';
import { type HistoryOptions, stackWork, updateResult } from '#work/worktree/result/stack.ts';
import { transplant } from '#work/worktree/result/transplant.ts';
import { checkoutOf, commitOn } from '../../../../support/worktree/queue.ts';
import { startedRun } from '../../../../support/worktree/repository.ts';

type Files = Record<string, string | null>;

/** `main` is at `root`. The run starts at `base`, which adds `secret`. */
async function open(options: HistoryOptions = {}) {
  const repository = await startedRun({ shared: 'root\n' });
  const { git, place } = repository;
  const root = git('rev-parse', 'main');
  const commit = (parent: string, files: Files, subject = 'user') => commitOn(repository, parent, files, subject);
  const base = commit(root, { secret: 'secret\n' }, 'add a secret');
  const authorship = { runs: ['r1'], taskCommits: new Set<string>(), bases: new Set([base]) };
  const divide = (head: string, target: string) => divideResult(place, { head, target }, authorship);
  return {
    ...{ authorship, base, commit, divide, git, place, root },
    files: (id: string) => git('ls-tree', '--name-only', id).split('\n'),
    async task(parent: string, taskId: string, files: Files = { [taskId]: taskId }) {
      const checkout = await openCheckout(place);
      const work = [{ taskId, start: parent, commit: commit(parent, files, taskId) }];
      return (await stackWork(checkout, work, { ...options, parent }).finally(checkout.release)).commit;
    },
    async update(head: string, onto: string) {
      const checkout = await openCheckout(place);
      return (await updateResult(checkout, { ...options, head, onto }).finally(checkout.release)).commit;
    },
    move: async (head: string, onto: string) => transplant(place, await divide(head, onto), onto),
  };
}

describe.each([{}, { history: 'merge' }, { remote: 'origin' }] as const)('with %j', (options) => {
  test('the work moves without its base, and keeps its authors and trailers', async () => {
    const { base, commit, files, git, move, place, root, task } = await open(options);
    const head = await task(await task(base, 'a'), 'b');
    const amended = commit(root, { notes: '' });
    const moved = await move(head, amended);
    expect(files(moved.commit)).toEqual(['a', 'b', 'notes', 'shared']);
    expect(git('log', '--full-history', moved.commit, '--', 'secret')).toBe('');
    const log = (range: string) => git('log', '--topo-order', '--format=%an %B', range);
    expect(log(`${amended}..${moved.commit}`)).toBe(log(`${base}..${head}`));
    expect(moved.rewritten.map(({ to }) => git('show', '--format=', '--name-only', to))).toEqual(['a', 'b']);
    const hasBoth = (target: string, since: string) =>
      hasTaskCommits(place, { target, bases: [since] }, ['r1/a', 'r1/b']);
    expect(await hasBoth(moved.commit, 'f'.repeat(40))).toBe(true);
    expect(await hasBoth(`${moved.commit}~1`, base)).toBe(false);
    expect(await hasBoth(moved.commit, moved.commit)).toBe(false);
  });

  test('a revert that moves names the copy of its commit', async () => {
    const { base, commit, git, move, place, root, task } = await open(options);
    const head = await task(base, 'a');
    const work = git('rev-parse', options.history === 'merge' ? `${head}^2` : head);
    const revert = commit(head, { a: null }, `Revert "a"\n\nThis reverts commit ${work}.`);
    const checkout = await checkoutOf(place);
    const stack = await stackWork(checkout, [{ taskId: 'undo', start: head, commit: revert }], {
      ...options,
      parent: head,
    });
    checkout.release();
    const [copy, undo] = (await move(stack.commit, commit(root, { notes: '' }))).rewritten;
    expect(git('log', '-1', '--format=%b', undo.to)).toContain(`This reverts commit ${copy.to}.`);
  });

  test('a commit that the result took in later, and that the log does not know, is left out too', async () => {
    const { base, commit, divide, files, move, task, update } = await open(options);
    const dropped = commit(base, { dropped: '' });
    const head = await task(await update(await task(base, 'a'), dropped), 'b');
    expect((await divide(head, dropped)).base).toEqual([]);
    expect((await divide(head, base)).base).toMatchObject([{ id: dropped }]);
    expect(files((await move(head, base)).commit)).toEqual(['a', 'b', 'secret', 'shared']);
  });
});

test('an update that precedes the first task is not a commit of the user', async () => {
  const { authorship, base, commit, divide, place, root, task, update } = await open({ history: 'merge' });
  // As in the repair of a pull request: its branch is at `base`, and the task starts from the new tip of main.
  const main = commit(root, { unrelated: '' });
  authorship.bases.add(main);
  const division = await divide(await task(await update(base, main), 'a'), base);
  expect(division).toMatchObject({ base: [{ id: main }], work: [{ tasks: ['r1/a'] }] });
  expect(await fateOfBase(place, division, { base: main, target: base })).toBe('included');
});

test('commits that the user adds on the result are work', async () => {
  const { base, commit, files, move, root, task } = await open();
  const head = commit(await task(base, 'a'), { fix: '' });
  expect(files((await move(head, root)).commit)).toEqual(['a', 'fix', 'shared']);
});

test('the tasks of another run are work only if this run continues it', async () => {
  const { authorship, base, commit, files, move, root, task } = await open();
  const head = await task(commit(base, { earlier: '' }, 'earlier\n\nRaft-Task: r0/x'), 'a');
  expect(files((await move(head, root)).commit)).toEqual(['a', 'shared']);
  authorship.runs.push('r0');
  expect(files((await move(head, root)).commit)).toEqual(['a', 'earlier', 'shared']);
});

test('the merge of an earlier release, without a trailer, is known from the log', async () => {
  const { authorship, base, commit, files, git, move, root } = await open();
  const work = commit(base, { a: '' });
  authorship.taskCommits.add(work);
  const head = git('commit-tree', '-m', 'Merge task a: work', '-p', base, '-p', work, `${work}^{tree}`);
  expect(files((await move(head, root)).commit)).toEqual(['a', 'shared']);
});

test('the work moves onto an amended root commit', async () => {
  const { base, files, git, move, root, task } = await open();
  const unrelated = git('commit-tree', '-m', 'amended', `${root}^{tree}`);
  expect(files((await move(await task(base, 'a'), unrelated)).commit)).toEqual(['a', 'shared']);
});

test('work that changes the base conflicts, and no commit has the base if a later task undoes that', async () => {
  const { base, git, move, root, task } = await open();
  const changed = await task(base, 'a', { a: '', secret: 'secret\nmore\n' });
  expect(await move(changed, root)).toEqual({ kind: 'conflict', files: ['secret'] });
  const moved = await move(await task(changed, 'b', { secret: 'secret\n' }), root);
  expect(git('log', '--format=', '--name-only', `${root}..${moved.commit}`)).toBe('a');
});

test('a task below a dropped commit of the user is not dropped with it', async () => {
  const { authorship, base, commit, move, task } = await open();
  const later = commit(await task(base, 'a'), { later: '' });
  authorship.bases.add(later);
  expect(await move(await task(later, 'b'), base)).toEqual({ kind: 'inseparable' });
});

test('a base is discarded once only the branches of runs have it', async () => {
  const { base, divide, git, place, root, task } = await open();
  const head = await task(base, 'a');
  git('branch', '--force', 'raft/r1/result', head);
  expect(await hasDiscarded(place, await divide(head, root))).toBe(true);
  git('branch', 'feature', base);
  expect(await hasDiscarded(place, await divide(head, root))).toBe(false);
});

test('--with-base approves the commits that were listed, as long as their branch has them', async () => {
  const { base, commit, divide, git, place, root, task } = await open();
  const wip = commit(base, { wip: '' }, 'WIP \x1b[2J');
  git('reset', '--quiet', '--hard', base);
  git('branch', 'feature', wip);
  const start = { ...place, base: wip, branch: 'feature', into: 'main', pullRequest: undefined, withBase: true };
  const { approval, warning } = await reviewBase(start);
  expect(warning).toContain(`feature, which has 1 commit that main lacks (${wip.slice(0, 12)} WIP`);
  expect(warning).not.toContain('\x1b');
  await expect(reviewBase({ ...start, into: undefined })).rejects.toThrow('--with-base requires a target');

  const head = await task(wip, 'a');
  expect(await fateOfBase(place, await divide(head, base), undefined)).toBe('omitted');
  expect(await fateOfBase(place, await divide(head, base), approval)).toBe('included');
  expect(await fateOfBase(place, await divide(head, root), approval)).toBe('undecided');
  git('branch', '--force', 'feature', base);
  expect(await fateOfBase(place, await divide(head, base), approval)).toBe('undecided');
});
