import { execSync } from 'node:child_process';
import { chmodSync, cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { addRemote, commitOn } from '../../../support/worktree/queue.ts';
import { read, write } from '../../../support/worktree/repository.ts';
import { type MergedRun, mergedRun, onFeature, RESULT } from './merged-run.ts';

describe('a target with new commits', () => {
  test('gets a linear history that was verified with them, and the log gets the new ids', async () => {
    const run = await mergedRun({ verify: 'test -e user.txt -a -e b.txt' });
    run.commit({ 'user.txt': '' });
    expect(await run.host()).toMatchObject({ into: 'main', lines: ['merged 2 of 2 tasks into main'] });
    expect([run.history(), run.verified]).toEqual([['user', 'a', 'b'], ['.']]);
    expect(await run.commits()).toEqual(run.git('rev-list', '--reverse', '-2', 'main').split('\n'));
    expect([run.refs(), run.git('status', '--porcelain')]).toEqual([['refs/heads/main'], '']);
  });

  test('gets a merge commit if the result is pushed', async () => {
    const run = await mergedRun();
    const remote = addRemote(run.repository);
    run.git('push', '--quiet', 'origin', RESULT);
    const [head, user] = [run.git('rev-parse', RESULT), run.commit({ 'user.txt': '' })];
    await run.host();
    expect(run.git('log', '-1', '--format=%P', 'main')).toBe(`${head} ${user}`);
    expect([(await run.commits())[1], run.repository.in(remote, 'rev-parse', RESULT)]).toEqual([head, head]);
  });

  test('is followed when it moves during verification', async () => {
    const run = await mergedRun();
    run.commit({ 'user.txt': '' });
    run.onVerify = (count) => count === 1 && run.commit({ 'later.txt': '' });
    await run.host();
    expect([run.history(), run.verified]).toEqual([
      ['user', 'user', 'a', 'b'],
      ['.', '.'],
    ]);
  });

  test('is given up if it never stops moving', async () => {
    const run = await mergedRun({ into: null });
    run.finish();
    run.commit({ 'user.txt': '' });
    run.onVerify = (count) => run.commit({ [`${count}.txt`]: '' });
    await expect(run.land()).rejects.toThrow('it moved 5 times');
    expect(run.files()).not.toContain('a.txt');
  });

  test('gets signed commits if the user signs', async () => {
    const run = await mergedRun();
    const { folder } = run.repository;
    run.commit({ 'user.txt': '' });
    const sign = `#!/bin/sh\ncat >/dev/null; printf '\\n[GNUPG:] SIG_CREATED \\n' >&2
      printf -- '-----BEGIN PGP SIGNATURE-----\\n\\ntest\\n-----END PGP SIGNATURE-----\\n'`;
    write(folder, { sign });
    chmodSync(join(folder, 'sign'), 0o755);
    run.git('config', 'gpg.program', join(folder, 'sign'));
    run.git('config', 'commit.gpgSign', 'true');
    await run.host();
    expect(run.history()).toEqual(['user', 'a', 'b']);
    for (const commit of ['main', 'main~1']) expect(run.git('cat-file', 'commit', commit)).toContain('\ngpgsig ');
  });
});

test.each([
  { why: 'an untracked file', exclude: '' },
  { why: 'an ignored file', exclude: '/a.txt\n' },
])('$why that is in the way is kept, and so is a change to another file', async ({ exclude }) => {
  const run = await mergedRun();
  const { top } = run.repository;
  write(top, { 'a.txt': 'mine\n', 'base.txt': 'unrelated\n', '.git/info/exclude': exclude });
  const { into, lines } = await run.host();
  expect([into, read(top, 'a.txt'), run.history()]).toEqual([null, 'mine\n', []]);
  expect(lines.at(-1)).toBe('commit, stash (with -u) or move these files, then run: raft-manager land r1');

  run.git('clean', '--force', '-x');
  await run.land();
  expect([run.history(), read(top, 'base.txt'), run.verified]).toEqual([['a', 'b'], 'unrelated\n', []]);
});

test('a commit that was put on the result branch during the run is kept and reported, and does not land', async () => {
  const run = await mergedRun();
  const foreign = commitOn(run.repository, run.git('rev-parse', RESULT), { 'foreign.txt': '' });
  run.git('branch', '--force', RESULT, foreign);
  const { lines } = await run.host();
  const kept = `raft/r1/foreign/${foreign.slice(0, 12)}`;
  expect([run.history(), run.git('rev-parse', kept)]).toEqual([['a', 'b'], foreign]);
  expect(lines.join('\n')).toContain(kept);
});

test('a run with a failed task does not land until that is dropped', async () => {
  const run = await mergedRun();
  const { log } = run.swarm;
  log.submit({ id: 'r1/bad', retries: 0, worktree: run.worktree() });
  log.ok({ kind: 'fail', taskId: 'r1/bad', fence: log.claim('r1/bad'), reason: 'broke' });
  expect((await run.host()).lines).toEqual([
    `merged 2 of 3 tasks into ${RESULT}, but main was not updated: the run lands when it finishes`,
    'to land only the merged work: raft-manager runs cancel r1 && raft-manager land r1',
  ]);
  await expect(run.land()).rejects.toThrow('run r1 has unfinished tasks');
  expect(run.history()).toEqual([]);

  log.ok({ kind: 'cancel', taskId: 'r1/bad' });
  run.resume();
  await run.host();
  expect(run.history()).toEqual(['a', 'b']);
});

describe('a target that is missing', () => {
  async function mergedAndDeleted(): Promise<MergedRun> {
    const run = await mergedRun({ into: 'feature', before: onFeature });
    run.git('switch', '--quiet', 'main');
    run.git('merge', '--quiet', '--no-ff', '--message', 'merge', 'feature');
    run.git('branch', '--delete', 'feature');
    return run;
  }

  test.each(['main', 'feature'])('is not created again unasked, and the advice to land on %s works', async (into) => {
    const run = await mergedAndDeleted();
    const { lines, record } = await run.host();
    expect(record).toEqual({ error: 'feature was not updated: it has been deleted since the run started' });
    expect(lines).toContainEqual(expect.stringContaining(`: raft-manager land r1 --into ${into}`));
    await expect(run.land()).rejects.toThrow('it has been deleted');
    expect(run.refs()).not.toContain('refs/heads/feature');
    await run.land({ into });
    expect(run.files(into)).toEqual(['a.txt', 'b.txt', 'base.txt', 'wip.txt']);
  });

  test('is created, with a notice, if it never existed', async () => {
    const run = await mergedRun({ into: 'new' });
    expect((await run.host()).lines).toEqual(['created branch new', 'merged 2 of 2 tasks into new']);
  });
});

describe('a target whose linked worktree', () => {
  async function checkedOutElsewhere() {
    const run = await mergedRun({ into: 'side' });
    const path = join(run.repository.folder, 'side');
    run.git('worktree', 'add', '--quiet', '-b', 'side', path);
    return { path, run };
  }

  test('was deleted without git lands', async () => {
    const { path, run } = await checkedOutElsewhere();
    rmSync(path, { recursive: true });
    expect(await run.host()).toMatchObject({ into: 'side' });
  });

  test('belongs to the original of a copied repository lands without changing that', async () => {
    const { path, run } = await checkedOutElsewhere();
    const original = join(run.repository.folder, 'original');
    cpSync(run.repository.top, original, { recursive: true });
    write(path, { '.git': `gitdir: ${original}/.git/worktrees/side\n` });
    expect(await run.host()).toMatchObject({ into: 'side' });
    expect([run.repository.in(path, 'rev-parse', 'HEAD'), run.files('side')]).toEqual([
      run.base,
      ['a.txt', 'b.txt', 'base.txt'],
    ]);
  });

  test('has lost a repository that moved lands after the printed repair', async () => {
    const { path, run } = await checkedOutElsewhere();
    write(path, { '.git': `gitdir: ${run.repository.folder}/former/.git/worktrees/side\n` });
    const [, repair = ''] = /run: (git .+)/.exec((await run.host()).lines.join('\n')) ?? [];
    execSync(repair, { stdio: 'ignore' });
    await run.land();
    expect(read(path, 'b.txt')).toBe('b\n');
  });
});

test('a stand-in neither moves the branch of its clone nor takes commits from it, and the user can land there', async () => {
  const run = await mergedRun();
  const own = run.commit({ 'own.txt': '' });
  const { lines } = await run.host({ isStandIn: true });
  expect(lines).toEqual([
    `merged 2 of 2 tasks into ${RESULT}, but main was not updated: alpha lands it when it returns`,
    'to land it now from any clone: raft-manager land r1',
  ]);
  expect([run.git('rev-parse', 'main'), run.files(RESULT)]).toEqual([own, ['a.txt', 'b.txt', 'base.txt']]);
  await run.land();
  expect(run.history()).toEqual(['user', 'a', 'b']);
});
