import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { compareTrees } from '#work/checks/weakened/trees.ts';
import type { Worktree } from '#work/git/place.ts';
import { baselineOf } from '#work/worktree/commit/baseline.ts';
import { beginAgain, catchUpWithHead, openConflicts } from '#work/worktree/commit/catch-up.ts';
import { readDiffstat } from '#work/worktree/diff/diffstat.ts';
import { listArchives } from '#work/worktree/files/archive.ts';
import { openWorktree, type TaskWorktree } from '#work/worktree/open/worktree.ts';
import { changeRecord, recordFile } from '#work/worktree/record/record.ts';
import { ownStart } from '#work/worktree/record/task-start.ts';
import { stackWork } from '#work/worktree/result/stack.ts';
import { commitIn, land, restack } from '../../../../support/worktree/landing.ts';
import { locked, preparedOnce } from '../../../../support/worktree/prepared.ts';
import { checkoutOf } from '../../../../support/worktree/queue.ts';
import { committed, read, startedRun, write } from '../../../../support/worktree/repository.ts';
import { signCommits } from '../../../../support/worktree/signer.ts';

const LINES = 'one\n\n\n\n\ntwo\n\n\n\n\nthree\n';

/** A run in which `first` has landed, and the worktree of `t` on top of it. */
const startedTask = preparedOnce(async () => {
  const repository = await startedRun({ 'a.txt': LINES });
  const base = repository.git('rev-parse', 'HEAD');
  const { head } = await land(repository, 'first', { 'a.txt': LINES.replace('one', 'first') });
  const opened = await openWorktree({ ...repository.place, head }, 't');
  opened.release();
  return { base, head, opened, repository };
});

async function runningTask() {
  const { base, head, opened, repository } = await startedTask();
  const worktree = await locked(opened);
  const inside = (...args: readonly string[]): string => repository.in(worktree.path, ...args);
  const commit = (files: Record<string, string>): string => commitIn(repository, worktree.path, files);
  const ownPaths = async (now: string): Promise<readonly string[]> => {
    const start = await ownStart(at(worktree, now), inside('rev-parse', 'HEAD'));
    return inside('diff', '--name-only', start, 'HEAD').split('\n').filter(Boolean);
  };
  return { repository, base, head, worktree, inside, commit, ownPaths };
}

function at(worktree: TaskWorktree, head: string): TaskWorktree {
  return { ...worktree, place: { ...worktree.place, head } };
}

test('a new task starts at the head, whatever the result branch has', async () => {
  const repository = await startedRun({ 'a.txt': '' });
  const { head } = await land(repository, 'first', { 'b.txt': '' });
  repository.git('branch', '--force', 'raft/r1/result', repository.commit({ 'foreign.txt': '' }));
  const worktree = await openWorktree({ ...repository.place, head }, 't');
  expect(repository.git('rev-parse', worktree.branch)).toBe(head);
  expect(await ownStart(worktree, head)).toBe(head);
});

test('a conflict has both sides and their ancestor, and names the commits that caused it', async () => {
  const { repository, base, worktree, commit, ownPaths } = await runningTask();
  commit({ 'a.txt': LINES.replace('one', 'first').replace('two', 'ours') });
  await land(repository, 'theirs', { 'a.txt': LINES.replace('one', 'first').replace('two', 'theirs') });
  const { head } = await land(repository, 'other', { 'b.txt': 'b\n' });
  const conflicts = [{ file: 'a.txt', theirs: expect.stringMatching(/^\w+ Do theirs$/) }];
  expect(await catchUpWithHead(worktree, { head, base })).toMatchObject({ conflicts });
  expect(read(worktree.path, 'a.txt')).toMatch(/<{7} .*\nours\n\|{7} .*\ntwo\n={7}\ntheirs\n>{7} /);

  worktree.release();
  const again = await openWorktree({ ...repository.place, head }, 't');
  expect(await openConflicts(again)).toMatchObject(conflicts);
  expect(await catchUpWithHead(again, { head, base })).toMatchObject({ conflicts });
  write(again.path, { 'a.txt': LINES.replace('one', 'first').replace('two', 'both') });
  const resolved = await committed(again);
  expect(await ownPaths(head)).toEqual(['a.txt']);
  const start = await ownStart(again, resolved);
  expect(await readDiffstat(again.place, { start, commit: resolved })).toEqual({
    files: 1,
    insertions: 1,
    deletions: 1,
  });
});

test('a restacked result causes no conflict with its former commits, however often it is restacked', async () => {
  const { repository, base, worktree, commit, ownPaths } = await runningTask();
  for (const round of ['1', '2']) {
    commit({ 'a.txt': LINES.replace('one', `ours ${round}`) });
    repository.commit({ [`user${round}.txt`]: '' });
    const head = restack(repository);
    expect(await ownPaths(head)).toEqual(['a.txt']);
    expect(await catchUpWithHead(worktree, { head, base })).toEqual({ conflicts: [] });
    expect(existsSync(join(worktree.path, `user${round}.txt`))).toBe(true);
    expect(read(worktree.path, 'a.txt')).toContain(`ours ${round}`);
    expect(await ownPaths(head)).toEqual(['a.txt']);
  }
});

type Running = Awaited<ReturnType<typeof runningTask>>;

test.each([
  { why: 'nothing else happens', act: () => undefined },
  { why: 'the agent merges it', act: ({ inside }, head) => inside('merge', '--no-edit', head) },
  { why: 'the agent rebases onto it', act: ({ inside }, head) => inside('rebase', head) },
  { why: 'the record is missing', act: ({ worktree }) => rmSync(recordFile(worktree.record)) },
  {
    why: 'git no longer has the recorded start',
    act: ({ worktree }) => changeRecord(worktree.record, { starts: ['1'.repeat(40)] }),
  },
] satisfies { why: string; act(task: Running, head: string): unknown }[])(
  'the own change excludes a restacked result when $why',
  async ({ act }) => {
    const task = await runningTask();
    task.commit({ 'own1.txt': '' });
    task.commit({ 'own2.txt': '' });
    task.repository.commit({ 'user.txt': '' });
    const head = restack(task.repository);
    await act(task, head);
    expect(await task.ownPaths(head)).toEqual(['own1.txt', 'own2.txt']);
  },
);

test('the former start applies again when the agent aborts the merge', async () => {
  const { repository, base, worktree, commit, inside, ownPaths } = await runningTask();
  commit({ 'b.txt': 'ours\n' });
  repository.commit({ 'b.txt': 'user\n' });
  const head = restack(repository);
  expect((await catchUpWithHead(worktree, { head, base })).conflicts).toMatchObject([{ file: 'b.txt' }]);
  inside('merge', '--abort');
  expect(await ownPaths(head)).toEqual(['b.txt']);
});

test('a commit that the agent has cherry-picked from another task does not hide its earlier work', async () => {
  const { repository, head, worktree, commit, inside, ownPaths } = await runningTask();
  commit({ 'own.txt': '' });
  inside('cherry-pick', (await land(repository, 'other', { 'b.txt': '' })).commit);
  rmSync(recordFile(worktree.record));
  expect(await ownPaths(head)).toEqual(['b.txt', 'other.first', 'own.txt']);
});

test('a base ahead of the head becomes the start without a merge commit', async () => {
  const { repository, head, worktree, commit, inside, ownPaths } = await runningTask();
  repository.git('merge', '--quiet', head);
  const base = repository.commit({ 'user.txt': '' });
  await catchUpWithHead(worktree, { head, base });
  expect(inside('rev-parse', 'HEAD')).toBe(base);
  commit({ 'own.txt': '' });
  expect(await ownPaths(head)).toEqual(['own.txt']);

  // As on another machine.
  await changeRecord(worktree.record, { starts: undefined, base: undefined });
  await catchUpWithHead(worktree, { head, base });
  expect(await ownPaths(head)).toEqual(['own.txt']);
});

test('a base beside the head is merged into the start, also when the head moves on', async () => {
  const { repository, head, worktree, commit, inside, ownPaths } = await runningTask();
  const base = repository.commit({ 'a.txt': LINES.replace('three', 'user') });
  expect(await catchUpWithHead(worktree, { head, base })).toEqual({ conflicts: [] });
  expect(await ownPaths(head)).toEqual([]);
  commit({ 'own.txt': '' });
  expect(await ownPaths(head)).toEqual(['own.txt']);

  const later = (await land(repository, 'later', { 'b.txt': '' })).head;
  expect(await catchUpWithHead(worktree, { head: later, base })).toEqual({ conflicts: [] });
  expect(inside('symbolic-ref', '--short', 'HEAD')).toBe(worktree.branch);
  expect(read(worktree.path, 'a.txt')).toBe(LINES.replace('one', 'first').replace('three', 'user'));
  expect(await ownPaths(later)).toEqual(['own.txt']);
  rmSync(recordFile(worktree.record));
  expect(await ownPaths(later)).toEqual(['own.txt']);
});

async function readChanges(worktree: Worktree, commit: string) {
  const comparison = await compareTrees(worktree.place, { from: await baselineOf(worktree, commit), to: commit });
  return comparison.changes(() => true);
}

test("the agent resolves a conflict between head and base, and the user's changes are not its own", async () => {
  const { repository, head, worktree, commit } = await runningTask();
  const user = LINES.replace('one', 'user').replace('three', 'user');
  const base = repository.commit({ 'a.txt': user, 'user.txt': 'u\n' });
  expect(await catchUpWithHead(worktree, { head, base })).toMatchObject({
    conflicts: [{ file: 'a.txt', theirs: expect.stringContaining(base.slice(0, 7)) }],
  });
  const resolved = commit({ 'a.txt': user.replace('user', 'both') });
  expect(await readChanges(worktree, resolved)).toEqual([
    { path: 'a.txt', before: user, after: user.replace('user', 'both') },
  ]);

  const later = (await land(repository, 'later', { 'b.txt': 'b\n' })).head;
  expect(await catchUpWithHead(worktree, { head: later, base })).toEqual({ conflicts: [] });
  const edited = commit({ 'user.txt': 'edited\n' });
  expect(await readChanges(at(worktree, later), edited)).toMatchObject([
    { path: 'a.txt' },
    { path: 'user.txt', before: 'u\n', after: 'edited\n' },
  ]);
});

test("a head that begins to conflict with the base does not revert the user's changes", async () => {
  const { repository, head, worktree, commit } = await runningTask();
  const base = repository.commit({ 'b.txt': 'user\n', 'user.txt': '' });
  await catchUpWithHead(worktree, { head, base });
  commit({ 'own.txt': '' });
  const later = (await land(repository, 'later', { 'b.txt': 'later\n' })).head;
  expect((await catchUpWithHead(worktree, { head: later, base })).conflicts).toMatchObject([{ file: 'b.txt' }]);
  expect(existsSync(join(worktree.path, 'user.txt'))).toBe(true);
});

test.each([
  { why: 'merged with the base', files: { 'user.txt': '' }, hasBase: true },
  { why: 'alone if it conflicts with the base', files: { 'user.txt': '', 'a.txt': '' }, hasBase: false },
])('a command begins again at the head, $why', async ({ files, hasBase }) => {
  const { repository, worktree, commit, inside, ownPaths } = await runningTask();
  commit({ 'own.txt': '' });
  const { head } = await land(repository, 'later', { 'b.txt': '' });
  await beginAgain(worktree, { head, base: repository.commit(files as Record<string, string>) });
  const exists = (name: string): boolean => existsSync(join(worktree.path, name));
  expect(['own.txt', 'b.txt', 'user.txt'].map(exists)).toEqual([false, true, hasBase]);
  expect(inside('status', '--porcelain', '--branch')).toBe(`## ${worktree.branch}`);
  expect(await ownPaths(head)).toEqual([]);
});

test.each([
  { why: 'merge cleanly', line: 'three', history: 'linear' },
  { why: 'merge cleanly', line: 'three', history: 'merge' },
  { why: 'conflict', line: 'one', history: 'linear' },
  { why: 'conflict', line: 'one', history: 'merge' },
] as const)('the queue lands the work when head and base $why: $history history', async ({ history, line }) => {
  const { repository, head, worktree } = await runningTask();
  const { git, place } = repository;
  const base = repository.commit({ 'a.txt': LINES.replace(line, 'user'), 'user.txt': '' });
  await catchUpWithHead(worktree, { head, base });
  write(worktree.path, { 'a.txt': 'resolved\n', 'own.txt': '' });
  const commit = await committed(worktree);
  const work = { taskId: 't', commit, start: await ownStart(worktree, commit), onto: base };
  const stack = await stackWork(await checkoutOf(place), [work], { parent: head, history });
  expect(git('diff', stack.commit, commit)).toBe('');
  const start = await ownStart(at(worktree, stack.commit), stack.stacked[0]?.commit ?? '');
  expect(git('diff', '--name-only', start, commit)).toContain('own.txt');
  expect(git('diff', '--name-only', start, commit)).not.toContain('first');
});

test('a crash while head and base are merged is undone by the next attempt', async () => {
  const { repository, head, worktree, commit, inside } = await runningTask();
  const own = commit({ 'own.txt': '' });
  await changeRecord(worktree.record, { isMerging: true });
  inside('checkout', '--quiet', '--detach', head);
  inside('merge', '--no-commit', repository.commit({ 'user.txt': '' }));
  worktree.release();
  await openWorktree(worktree.place, 't');
  expect(inside('status', '--porcelain', '--branch')).toBe(`## ${worktree.branch}`);
  expect(inside('rev-parse', 'HEAD')).toBe(own);
});

test('uncommitted changes that are in the way are reported and survive', async () => {
  const { repository, base, worktree, commit } = await runningTask();
  commit({ 'own.txt': '' });
  write(worktree.path, { 'a.txt': 'uncommitted' });
  const { head } = await land(repository, 'later', { 'a.txt': 'later' });
  await expect(catchUpWithHead(worktree, { head, base })).rejects.toThrow('a.txt');
  const newer = repository.commit({ 'user.txt': '' });
  await expect(catchUpWithHead(worktree, { head, base: newer })).rejects.toThrow('uncommitted changes');
  worktree.release();
  expect(read((await openWorktree(worktree.place, 't')).path, 'a.txt')).toBe('uncommitted');
});

test("the commits of a catch-up are signed where the user's are", async () => {
  const { repository, head, worktree, commit, inside } = await runningTask();
  const base = repository.commit({ 'user.txt': '' });
  const later = (await land(repository, 'later', { 'b.txt': '' })).head;
  signCommits(repository);
  await catchUpWithHead(worktree, { head, base });
  commit({ 'own.txt': '' });
  await catchUpWithHead(worktree, { head: later, base });
  const merges = inside('rev-list', '--merges', 'HEAD').split('\n');
  expect(merges.map((id) => inside('cat-file', 'commit', id).includes('\ngpgsig '))).toEqual([true, true, true, true]);
});

test("an ignored file is archived before a file of the user's newer commit replaces it", async () => {
  const repository = await startedRun({ '.gitignore': 'notes\n' });
  const head = repository.git('rev-parse', 'HEAD');
  const worktree = await openWorktree({ ...repository.place, head }, 't');
  write(worktree.path, { notes: 'agent' });
  const base = repository.commit({ '.gitignore': '', notes: 'user' });
  await catchUpWithHead(worktree, { head, base });
  const archives = await listArchives(repository.top, repository.place.run);
  expect(archives.map(({ location }) => read(location, 'notes'))).toEqual(['agent']);
});
