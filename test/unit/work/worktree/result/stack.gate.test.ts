import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { isMergeCheckout, openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { stackWork, updateResult, type Work } from '#work/worktree/result/stack.ts';
import { locked, preparedOnce } from '../../../../support/worktree/prepared.ts';
import { checkoutOf, commitOn } from '../../../../support/worktree/queue.ts';
import { read, startedRun, write } from '../../../../support/worktree/repository.ts';

type Files = Readonly<Record<string, string | null>>;

const lines = (changes: Readonly<Record<number, string>> = {}): string =>
  Array.from({ length: 12 }, (_, at) => `${changes[at] ?? `line ${at}`}\n`).join('');

/** A run with a released checkout of the merge queue. */
async function prepare(files: Readonly<Record<string, string>> = {}) {
  const repository = await startedRun({ 'a.txt': lines(), ...files });
  const { git } = repository;
  const base = git('rev-parse', 'HEAD');
  const work = (taskId: string, changes: Files, start = base): Work => ({
    taskId,
    start,
    commit: commitOn(repository, start, changes, `Do ${taskId}\n\n# Café\n\nRaft-Task: r1/${taskId}\n`),
  });
  const show = (commit: string, file: string): string => `${git('show', `${commit}:${file}`)}\n`;
  const log = (format: string, range: string) => git('log', '--reverse', `--format=${format}`, range).split('\n');
  const checkout = await openCheckout(repository.place);
  checkout.release();
  return { repository, git, base, work, show, log, checkout };
}

const plainRun = preparedOnce(prepare);

async function setUp(files?: Readonly<Record<string, string>>) {
  const context = await (files === undefined ? plainRun() : prepare(files));
  return { ...context, checkout: await locked(context.checkout) };
}

describe('stackWork', () => {
  test('adds one commit per task with its author, date and message, and reuses one that fits', async () => {
    const { base, checkout, git, log, repository, show, work } = await setUp();
    const [a, b] = [work('a', { 'a.txt': lines({ 0: 'a' }) }), work('b', { 'a.txt': lines({ 11: 'b' }) })];
    const before = [repository.state(), git('for-each-ref')];
    const stack = await stackWork(checkout, [a, b], { parent: base });
    expect(stack).toMatchObject({ conflicts: [], rewritten: [] });
    expect(stack.stacked).toEqual([
      { taskId: 'a', commit: a.commit },
      { taskId: 'b', commit: stack.commit },
    ]);
    expect(log('%P', `${base}..${stack.commit}`)).toEqual([base, a.commit]);
    expect(log('%an %ae %ai %B', `${stack.commit}^!`)).toEqual(log('%an %ae %ai %B', `${b.commit}^!`));
    expect(show(stack.commit, 'a.txt')).toBe(lines({ 0: 'a', 11: 'b' }));
    expect([repository.state(), git('for-each-ref')]).toEqual(before);
    expect(repository.in(checkout.path, 'status', '--porcelain')).toBe('');
  });

  test('squashes several commits, adds a missing trailer, and keeps a change that became empty', async () => {
    const { base, checkout, git, log, repository, work } = await setUp();
    const first = commitOn(repository, base, { x: 'x' });
    const commit = commitOn(repository, first, { y: 'y' }, 'fix: both\n\nSigned-off-by: Ann\n');
    const batch = [work('a', { z: 'z' }), { taskId: 'b', start: base, commit }, work('same', { x: 'x' })];
    const stack = await stackWork(checkout, batch, { parent: base });
    expect(log('%s', `${base}..${stack.commit}`)).toEqual(['Do a', 'fix: both', 'Do same']);
    expect(log('%b', `${stack.commit}~^!`)).toEqual(['Signed-off-by: Ann', 'Raft-Task: r1/b']);
    expect(git('ls-tree', '--name-only', stack.commit)).toBe('a.txt\nx\ny\nz');
    expect(git('diff', `${stack.commit}^!`)).toBe('');
  });

  test.each([
    { file: 'NOTES.md', later: 'old\nb\n', merged: 'old\na\nb\n' },
    { file: 'NOTES.md', earlier: 'a\n', later: 'b\n' },
    { file: 'NOTES.md', earlier: 'old\n# New\na\n', later: 'old\nb\n', merged: 'old\nb\n# New\na\n' },
    { file: 'CLAUDE.md', later: 'old\nb\n' },
    { file: 'notes.js', later: 'old\nb\n' },
  ])('joins only neighbouring lines, and only in documentation: %j', async (row) => {
    const { earlier = 'old\na\n', file, later, merged } = row;
    const { base, checkout, show, work } = await setUp({ [file]: 'old\n' });
    const batch = [work('a', { [file]: earlier }), work('b', { [file]: later })];
    const { commit, conflicts } = await stackWork(checkout, batch, { parent: base });
    expect([show(commit, file), conflicts.length]).toEqual([merged ?? earlier, merged ? 0 : 1]);
  });

  const CONFLICTS: readonly { why: string; ours: Files; theirs: Files; file: string }[] = [
    { why: 'content', ours: { 'a.txt': 'x' }, theirs: { 'a.txt': 'y' }, file: 'a.txt' },
    { why: 'binary', ours: { 'é "*': '\0x' }, theirs: { 'é "*': '\0y' }, file: 'é "*' },
    { why: 'delete/modify', ours: { 'a.txt': null }, theirs: { 'a.txt': 'y' }, file: 'a.txt' },
    { why: 'rename', ours: { 'a.txt': null, x: lines() }, theirs: { 'a.txt': null, y: lines() }, file: 'y' },
    { why: 'file/directory', ours: { 'x/y': '1' }, theirs: { x: '2' }, file: 'x' },
  ];

  describe.each(['linear', 'merge'] as const)('%s history', (history) => {
    test.each(CONFLICTS)('leaves out a $why conflict and stacks the rest', async ({ file, ours, theirs }) => {
      const { base, checkout, git, work } = await setUp();
      const batch = [work('a', ours), work('b', { ...theirs, lost: '1' }), work('c', { c: '1' })];
      const stack = await stackWork(checkout, batch, { parent: base, history });
      expect(stack.stacked.map(({ taskId }) => taskId)).toEqual(['a', 'c']);
      expect(stack.conflicts).toEqual([
        { taskId: 'b', files: expect.arrayContaining([expect.stringContaining(file)]) },
      ]);
      expect(git('diff', '--name-only', `${batch[0]?.commit}`, stack.commit)).toBe('c');
    });

    test("is independent of the user's settings, hooks and the files in the checkout", async () => {
      const { base, checkout, git, repository, show, work } = await setUp({ 'd/.gitattributes': 'log merge=union\n' });
      const batch = [work('a', { 'd/log': 'a\n' }), work('b', { 'd/log': 'b\n' }), work('c', { 'd/log': 'c\n' })];
      const settings = {
        'merge.ff': 'only',
        'pull.twohead': 'ours',
        'rerere.enabled': 'true',
        'commit.cleanup': 'strip',
        'core.commentChar': 'D',
        'core.autocrlf': 'true',
        'i18n.commitEncoding': 'ISO-8859-1',
        'i18n.logOutputEncoding': 'ISO-8859-1',
        'log.showSignature': 'true',
      };
      for (const [name, value] of Object.entries(settings)) git('config', name, value);
      const hook = join(repository.top, '.git/hooks/post-index-change');
      write('/', { [hook]: `#!/bin/sh\ntouch ${repository.folder}/ran\n` });
      chmodSync(hook, 0o755);
      write(checkout.path, { 'd/log': 'left by verify', 'd/.gitattributes': '' });
      const stack = await stackWork(checkout, batch, { parent: base, history });
      expect(show(stack.commit, 'd/log')).toBe('a\nb\nc\n');
      expect(git('cat-file', 'commit', `${stack.stacked[2]?.commit}`)).toMatch(/\+0\d+\n\nDo c\n\n# Café\n/);
      expect(existsSync(join(repository.folder, 'ran'))).toBe(false);
      expect(read(checkout.path, 'd/log')).toBe('left by verify');
    });

    test('signs every commit that it adds to the first-parent history', async () => {
      const { base, checkout, git, repository, work } = await setUp();
      const batch = [work('a', { a: '1' }), work('b', { b: '1' })];
      const signer = join(repository.folder, 'signer');
      const signature = '-----BEGIN PGP SIGNATURE-----\n\nx\n-----END PGP SIGNATURE-----';
      write('/', {
        [signer]: `#!/bin/sh\ncat >/dev/null\nprintf '\\n[GNUPG:] SIG_CREATED \\n' >&2\necho '${signature}'\n`,
      });
      chmodSync(signer, 0o755);
      git('config', 'commit.gpgSign', 'true');
      git('config', 'gpg.program', signer);
      const { commit } = await stackWork(checkout, batch, { parent: base, history });
      for (const id of [commit, `${commit}~`]) expect(git('cat-file', 'commit', id)).toContain('\ngpgsig ');
    });
  });

  test('reports a conflict of file modes', async () => {
    const { base, checkout, git, repository, work } = await setUp();
    const a = work('a', { tool: 'x' });
    git('checkout', '--quiet', '--detach', a.commit);
    chmodSync(join(repository.top, 'tool'), 0o755);
    git('commit', '--quiet', '--all', '--amend', '--no-edit');
    const b = { taskId: 'b', start: base, commit: git('rev-parse', 'HEAD') };
    const stack = await stackWork(checkout, [a, b], { parent: base });
    expect(stack).toMatchObject({ commit: a.commit, conflicts: [{ taskId: 'b', files: ['tool'] }] });
  });

  test('merges a file that was committed with the wrong line endings', async () => {
    const crlf = (changes = {}): string => lines(changes).replaceAll('\n', '\r\n');
    const { base, checkout, repository, show, work } = await setUp({ dos: crlf() });
    const batch = [0, 4, 8].map((at) => work(`t${at}`, { dos: crlf({ [at]: 'x' }) }));
    const parent = commitOn(repository, base, { other: '1' });
    write(repository.top, { '.git/info/attributes': 'dos text eol=lf\n' });
    const stack = await stackWork(checkout, batch, { parent });
    // Git before 2.34 normalizes the file in the second merge, with which the third then conflicts.
    expect(stack.stacked.length).toBeGreaterThanOrEqual(2);
    expect(show(stack.commit, 'dos').match(/^x/gm)).toHaveLength(stack.stacked.length);
  });

  test('history: merge adds merge commits, except for work that the result contains', async () => {
    const { base, checkout, log, work } = await setUp();
    const [a, b] = [work('a', { a: '1' }), work('b', { b: '1' })];
    const stack = await stackWork(checkout, [a, b], { parent: base, history: 'merge' });
    expect(stack.stacked.map(({ commit }) => commit)).toEqual([a.commit, b.commit]);
    expect(log('%P', `${stack.commit}~^!`)).toEqual([`${base} ${a.commit}`]);
    expect(log('%B', `${stack.commit}^!`)).toEqual(['Merge task b: "Do b" into the result', '', 'Raft-Task: r1/b']);
    expect(await stackWork(checkout, [a, b], { parent: stack.commit, history: 'merge' })).toEqual(stack);
  });

  test('history: merge handles several merge bases', async () => {
    const { base, checkout, git, repository, work } = await setUp();
    const [x, y] = [work('x', { x: '1' }).commit, work('y', { y: '1' }).commit];
    const tree = `${commitOn(repository, x, { y: '1' })}^{tree}`;
    const cross = (message: string): string => git('commit-tree', '-m', message, '-p', x, '-p', y, tree);
    const parent = commitOn(repository, cross('ours'), { x: '2' });
    const theirs = { ...work('a', { y: '2' }, cross('theirs')), start: base };
    const { commit } = await stackWork(checkout, [theirs], { parent, history: 'merge' });
    expect(git('show', `${commit}:x`, `${commit}:y`)).toBe('22');
  });
});

/** A result with tasks a and b, and a newer commit of the user. */
async function diverged(userFiles: Files) {
  const context = await setUp();
  const { base, git, repository, work } = context;
  const a = work('a', { 'a.txt': lines({ 0: 'a' }), 'x/y': '1' }).commit;
  const head = work('b', { b: '1' }, a).commit;
  git('update-ref', 'refs/heads/raft/r1/result', head);
  git('branch', 'raft/r1/task/a', a);
  const onto = commitOn(repository, base, userFiles, 'user');
  git('merge', '--quiet', '--ff-only', onto);
  /** Task c, which started from both and ended with these changes to the head. */
  const late = (files: Files): Work => {
    const tree = `${commitOn(repository, head, files)}^{tree}`;
    const start = git('commit-tree', '-m', 'start', '-p', head, '-p', onto, tree);
    return { ...work('c', { c: '1' }, start), onto };
  };
  return { ...context, a, head, onto, late };
}

const CLASH = { 'a.txt': lines({ 0: 'user' }), x: 'file' };
const RESOLVED = { 'a.txt': lines({ 0: 'both' }) };

describe('stackWork with onto', () => {
  test.each([
    { why: 'without conflicts', user: { u: '1' }, resolved: { u: '1' } },
    { why: "with the task's resolution", user: CLASH, resolved: RESOLVED },
  ])('restacks an unpushed result $why', async ({ resolved, user }) => {
    const { a, checkout, git, head, late, log, onto, show } = await diverged(user);
    const c = late(resolved);
    const stack = await stackWork(checkout, [c], { parent: head });
    const [newA = '', newB] = log('%H', `${onto}..${stack.commit}`);
    expect(log('%s %an %P', `${onto}..${stack.commit}`)).toEqual([
      `Do a Zoë ${onto}`,
      `Do b Zoë ${newA}`,
      `Do c Zoë ${newB}`,
    ]);
    expect(stack.rewritten).toEqual([
      { from: a, to: newA },
      { from: head, to: newB },
    ]);
    expect(git('diff', c.commit, stack.commit)).toBe('');
    expect(show(newA, 'a.txt')).toBe(show(c.commit, 'a.txt'));
  });

  test('reports the restacked id of work that the same call stacked earlier', async () => {
    const { checkout, head, late, log, onto, work } = await diverged({ u: '1' });
    const stack = await stackWork(checkout, [work('d', { d: '1' }, head), late({ u: '1' })], { parent: head });
    expect(stack.stacked.map(({ commit }) => commit)).toEqual(log('%H', `${onto}..${stack.commit}`).slice(2));
    expect(stack.rewritten).toHaveLength(2);
  });

  test.each([
    { history: 'linear', user: { u: '1' }, resolved: { u: '1' }, subjects: [/^Merge commit/, /^Do c/] },
    { history: 'linear', user: CLASH, resolved: RESOLVED, subjects: [/^Do c/] },
    { history: 'merge', user: { u: '1' }, resolved: { u: '1' }, subjects: [/^Merge commit/, /^Merge task c/] },
    { history: 'merge', user: CLASH, resolved: RESOLVED, subjects: [/^Merge task c/] },
  ] as const)('adds $subjects to a pushed $history result', async ({ history, resolved, subjects, user }) => {
    const { checkout, git, head, late, onto } = await diverged(user);
    const c = late(resolved);
    const stack = await stackWork(checkout, [c], { parent: head, history, remote: 'origin' });
    const added = git('log', '--reverse', '--first-parent', '--format=%s', `${head}..${stack.commit}`).split('\n');
    expect(added).toEqual(subjects.map((subject) => expect.stringMatching(subject)));
    expect(git('rev-list', head, onto, `${stack.stacked[0]?.commit}`, `^${stack.commit}`)).toBe('');
    expect([git('diff', c.commit, stack.commit), stack.rewritten]).toEqual(['', []]);
  });

  test('reports a conflict with a head that has moved since', async () => {
    const { checkout, head, late, work } = await diverged({ u: '1' });
    const parent = work('d', { c: 'other' }, head).commit;
    expect(await stackWork(checkout, [late({ u: '1' })], { parent })).toEqual({
      commit: parent,
      stacked: [],
      conflicts: [{ taskId: 'c', files: ['c'] }],
      rewritten: [],
    });
  });
});

describe('updateResult', () => {
  test('restacks an unpushed result, and then has nothing to do', async () => {
    const { checkout, git, head, log, onto } = await diverged({ u: '1' });
    const update = await updateResult(checkout, { head, onto });
    if (update.kind !== 'updated') throw new Error(update.kind);
    expect(log('%H', `${onto}..${update.commit}`)).toEqual(update.rewritten.map(({ to }) => to));
    expect(git('diff', '--name-only', head, update.commit)).toBe('u');
    expect(await updateResult(checkout, { head: update.commit, onto })).toEqual({ ...update, rewritten: [] });
  });

  test.each(['refs/remotes/origin/raft/r1/result', 'refs/heads/mine', 'refs/tags/v1', 'refs/heads/raft/r2/result'])(
    'merges if %s contains a commit of the result',
    async (ref) => {
      const { a, checkout, git, head, onto } = await diverged({ u: '1' });
      git('update-ref', ref, a);
      const update = await updateResult(checkout, { head, onto });
      expect(update.kind === 'updated' && git('rev-parse', `${update.commit}^@`)).toBe(`${head}\n${onto}`);
    },
  );

  test('does not flatten merge commits', async () => {
    const { checkout, git, head, onto, work } = await diverged({ u: '1' });
    const merged = await stackWork(checkout, [work('d', { d: '1' })], { parent: head, history: 'merge' });
    const update = await updateResult(checkout, { head: merged.commit, onto });
    expect(update.kind === 'updated' && git('rev-parse', `${update.commit}^@`)).toBe(`${merged.commit}\n${onto}`);
  });

  test('does not rewrite more than 2,000 commits', async () => {
    const { checkout, git, head, onto, repository } = await diverged({ u: '1' });
    const entry = 'commit refs/heads/raft/r1/result\ncommitter A <a@example.com> 1 +0000\ndata 0\n';
    const input = `${entry}from ${head}\n${entry.repeat(1998)}`;
    execFileSync('git', ['fast-import', '--quiet'], { cwd: repository.top, input });
    const long = git('rev-parse', 'raft/r1/result');
    expect(await updateResult(checkout, { head: long, onto })).toMatchObject({ kind: 'updated', rewritten: [] });
  });

  test.each([{}, { remote: 'origin' }, { history: 'merge' }] as const)('fast-forwards with %o', async (options) => {
    const { base, checkout, head } = await diverged({ u: '1' });
    const update = await updateResult(checkout, { ...options, head: base, onto: head });
    expect(update).toEqual({ kind: 'updated', commit: head, rewritten: [] });
  });

  test('reports conflicts, and rejects unrelated history', async () => {
    const { checkout, git, head, onto } = await diverged({ 'a.txt': 'user' });
    expect(await updateResult(checkout, { head, onto })).toEqual({ kind: 'conflict', files: ['a.txt'] });
    const root = git('commit-tree', '-m', 'root', 'HEAD^{tree}');
    await expect(updateResult(checkout, { head, onto: root })).rejects.toThrow('no common ancestor');
  });
});

test('openCheckout takes the first checkout that nobody holds', async () => {
  const { checkout, repository } = await setUp();
  const second = await checkoutOf(repository.place);
  checkout.release();
  const third = await checkoutOf(repository.place);
  expect([second.path, third.path]).toEqual([join(repository.place.root, 'r1', 'merge2--raft'), checkout.path]);
  expect(['merge+', 'merge2+', 'merge', 'merge2'].filter(isMergeCheckout)).toEqual(['merge+', 'merge2+']);
});
