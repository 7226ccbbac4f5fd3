import { execFileSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { eventually } from '../../support/process/harness.ts';
import { LandingProject } from '../../support/runs/landing.ts';
import { read, write } from '../../support/worktree/repository.ts';

const INTO = ['--into', 'main'];
const MOVES = 'commit_on_main user.txt user';
const CONFLICTS = 'commit_on_main a.txt user';
const HOLD = 'if [ $count = 1 ]; then touch "$here/held"; exec sleep 600; fi';

describe('a target with new commits', () => {
  test('gets a verified linear history, and every report has the new ids', async () => {
    const story = new LandingProject({ during: MOVES, onLanding: 'test -e user.txt -a -e b.txt || exit 1' });
    const { exitCode, into, tasks } = await story.run(...INTO, '--report', story.path('run.html'));
    expect({ exitCode, into, verifies: story.verifies }).toEqual({ exitCode: 0, into: 'main', verifies: 1 });
    expect(story.history()).toEqual(['work', 'user: user.txt', 'a', 'b']);
    const commits = story.git('rev-list', '--reverse', '-2', 'main').split('\n');
    expect(tasks.map(({ commit }) => commit)).toEqual(commits);
    expect((await story.show()).tasks.map(({ commit }) => commit)).toEqual(commits);
    expect(story.project.read('run.html')).toMatch(/\+\+\+ b\/a\.txt.*\+\+\+ b\/b\.txt/s);
    expect(story.project.read('run.html')).not.toContain('b/user.txt');
    expect(story.git('status', '--porcelain')).toBe('');
    expect(story.git('for-each-ref', '--format=%(refname)')).toBe('refs/heads/main');
  });

  test('gets a merge commit if the result is pushed', async () => {
    const story = new LandingProject({ during: `git push -q origin raft/$RAFT_MANAGER_RUN/result; ${MOVES}` });
    const remote = join(story.repository.folder, 'remote.git');
    story.git('init', '--quiet', '--bare', remote);
    story.git('remote', 'add', 'origin', remote);
    const { exitCode, run, tasks } = await story.run(...INTO);
    expect(exitCode).toBe(0);
    expect(story.git('rev-parse', 'main^1')).toBe(tasks[1]?.commit);
    expect(story.git('log', '-1', '--format=%s', 'main^2')).toBe('user: user.txt');
    expect(story.repository.in(remote, 'rev-parse', `raft/${run}/result`)).toBe(story.git('rev-parse', 'main^1^'));
  });

  test('is followed when it moves during verification, and a flaky failure is reported once', async () => {
    const onLanding = 'case $count in 1|2) commit_on_main $count.txt x ;; 3) exit 1 ;; esac';
    const story = new LandingProject({ during: MOVES, onLanding });
    const { exitCode, stdout } = await story.startRun(...INTO).ended;
    expect(exitCode).toBe(0);
    expect(story.history()).toEqual(['work', 'user: user.txt', 'user: 1.txt', 'user: 2.txt', 'a', 'b']);
    expect(stdout.slice(stdout.indexOf('2 completed')).match(/flaky/g)).toHaveLength(1);
  });

  test('is given up if it never stops moving', async () => {
    const story = new LandingProject({ during: MOVES, onLanding: 'commit_on_main $count.txt x' });
    expect(await story.run(...INTO)).toMatchObject({ exitCode: 1, landingError: expect.stringContaining('it moved') });
    expect(story.files()).not.toContain('a.txt');
  });

  test('gets signed commits if the user signs', async () => {
    const story = new LandingProject({ during: MOVES });
    const sign = `#!/bin/sh\ncat >/dev/null; printf '\\n[GNUPG:] SIG_CREATED \\n' >&2
      printf -- '-----BEGIN PGP SIGNATURE-----\\n\\ntest\\n-----END PGP SIGNATURE-----\\n'`;
    execFileSync('chmod', ['+x', story.project.write('sign', sign)]);
    story.git('config', 'gpg.program', story.path('sign'));
    story.git('config', 'commit.gpgSign', 'true');
    expect(await story.run(...INTO)).toMatchObject({ exitCode: 0 });
    expect(story.history()).toEqual(['work', 'user: user.txt', 'a', 'b']);
    for (const commit of ['main', 'main~1']) expect(story.git('cat-file', 'commit', commit)).toContain('\ngpgsig ');
  });
});

test('a run with failed tasks lands the rest once they are dropped', async () => {
  const story = new LandingProject();
  const tasks = [
    { id: 'good', run: 'echo a > a.txt' },
    { id: 'bad', run: 'echo b > b.txt; exit 1', retries: 0 },
    { id: 'worse', run: 'exit 1', retries: 0 },
    { id: 'after', run: 'echo c > c.txt', dependsOn: ['bad'] },
  ];
  const plan = story.project.write('failing.json', JSON.stringify({ workspace: 'worktree', tasks }));
  const stopped = await story.command('run', plan, '--agents', '1', ...INTO);
  expect(stopped.stdout).toMatch(/but main was not updated: .*\nto land only the merged work: .* runs cancel failing-/);
  expect(stopped.stdout).toContain('or finish without the failed tasks: raft-manager task drop failing-');
  expect((await story.command('review', 'drop', 'after')).stderr).toContain('blocked (its dependency bad is failed)');
  expect((await story.command('task', 'cancel', 'worse')).stderr).toContain('still needs review');

  const { exitCode, stdout } = await story.command('review', 'drop', 'bad');
  expect([exitCode, story.files()]).toEqual([1, ['a.txt', 'base.txt']]);
  expect(stdout).toContain('dependent tasks will not run: after');
  expect(read(/are kept in (.+);/.exec(stdout)?.[1] ?? '', 'b.txt')).toBe('b\n');
});

describe('a base that fails', () => {
  const verify = 'test -e fix.txt || { echo "1 failed"; exit 1; }';

  test('is replaced by the fix of the user when the run is resumed, without calling the agent again', async () => {
    const story = new LandingProject({ verify });
    expect((await story.run(...INTO)).tasks[0]).toMatchObject({ state: 'parked', code: 'BASE_FAILING' });
    story.repository.commit({ 'fix.txt': '' });
    expect(await story.command('runs', 'resume')).toMatchObject({ exitCode: 0 });
    expect(story.history()).toEqual(['work', 'work', 'a', 'b']);
    expect((await story.show()).tasks[0]).toMatchObject({ merged: true, attempts: 1 });
  });

  test('is replaced by a fix that the user has committed during the run', async () => {
    const story = new LandingProject({ verify: `[ -e "$top/fix.txt" ] || commit_on_main fix.txt fix; ${verify}` });
    expect(await story.run(...INTO)).toMatchObject({ exitCode: 0 });
    expect(story.history()).toEqual(['work', 'user: fix.txt', 'a', 'b']);
  });
});

describe('an agent', () => {
  test('resolves a conflict with several tasks in a merge commit, so that each keeps its own change', async () => {
    const story = new LandingProject({ during: `echo b >> a.txt; ${CONFLICTS}`, land: 'echo all > a.txt' });
    const { exitCode, tasks } = await story.run(...INTO);
    expect(exitCode).toBe(0);
    expect(tasks.map(({ commit }) => story.git('show', `${commit}:a.txt`))).toEqual(['a', 'a\nb', 'all']);
    expect(story.git('log', '-1', '--format=%s', 'main^2')).toBe('user: a.txt');
  });

  test('resolves a conflict before the run closes', async () => {
    const story = new LandingProject({ during: CONFLICTS, land: 'grep -q "<<<<" a.txt && echo both > a.txt' });
    const { exitCode, tasks } = await story.run(...INTO);
    expect(exitCode).toBe(0);
    expect(read(story.repository.top, 'a.txt')).toBe('both\n');
    expect(story.history()).toEqual(['work', 'user: a.txt', 'a', 'b', 'land']);
    expect(tasks.map(({ commit }) => commit)).toEqual(story.git('rev-list', '--reverse', '-3', 'main').split('\n'));
  });

  test('fixes changes that fail only together, and is shown the failure', async () => {
    const verify = 'if [ -e user.txt -a -e b.txt -a ! -e fix.txt ]; then echo "b calls a removed function"; exit 1; fi';
    const story = new LandingProject({ during: MOVES, land: 'echo fix > fix.txt', verify });
    expect(await story.run(...INTO)).toMatchObject({ exitCode: 0, into: 'main' });
    expect(story.files()).toEqual(['a.txt', 'b.txt', 'base.txt', 'fix.txt', 'user.txt']);
    expect(story.project.read('land-prompts')).toMatch(/BEGIN output.*b calls a removed function.*END output/s);
  });

  test('is not started if the target fails by itself', async () => {
    const story = new LandingProject({ during: MOVES, verify: 'test ! -e user.txt' });
    const landingError = expect.stringContaining('fails without the work of this run');
    expect(await story.run(...INTO)).toMatchObject({ exitCode: 1, state: 'finished', verified: false, landingError });
    expect([story.project.read('land-prompts'), story.verifies]).toEqual(['', 5]);
    expect(story.files()).toEqual(['base.txt', 'user.txt']);
  });

  test('that gives up leaves the target alone, and is not replaced once it is dropped', async () => {
    const story = new LandingProject({ during: CONFLICTS });
    const { exitCode, stdout } = await story.startRun(...INTO).ended;
    const { run } = await story.show();
    expect([exitCode, run.state]).toEqual([1, 'needs-review']);
    expect(stdout).toContain(`git merge raft/${run.id}/result`);
    await story.command('review', 'drop', 'land');
    const ended = await eventually('the end of the run', async () => {
      const shown = await story.show();
      return shown.run.state === 'finished' && shown;
    });
    expect(ended.tasks.map(({ id }) => id)).toEqual(['a', 'b', 'land']);
    expect(ended.run.result?.error).toContain('conflict with the result in a.txt');
    expect(story.history()).toEqual(['work', 'user: a.txt']);
  });

  test('cannot be had in a run of shell commands, which exits with the manual command', async () => {
    const story = new LandingProject();
    const { top } = story.repository;
    const run = `echo a > a.txt; cd '${top}'; echo user > a.txt; git add a.txt; git commit -qm user`;
    const plan = story.project.write(
      'shell.json',
      JSON.stringify({ workspace: 'worktree', tasks: [{ id: 'a', run }] }),
    );
    const { exitCode, stdout } = await story.command('run', plan, '--agents', '1', ...INTO);
    expect(exitCode).toBe(1);
    expect(stdout).toMatch(/no worker of this run accepts prompts\n.*git merge raft\//);
    expect(story.history()).toEqual(['work', 'user']);
  });
});

describe('a landing that is stopped', () => {
  test.each(['SIGKILL', 'SIGINT'] as const)('by %s continues when the run is resumed', async (signal) => {
    const story = new LandingProject({ during: MOVES, onLanding: HOLD });
    const first = story.startRun(...INTO);
    await eventually('the verification of the result', () => existsSync(story.path('held')));
    first.signal(signal);
    expect((await first.ended).exitCode).toBe(signal === 'SIGINT' ? 1 : null);
    expect(story.history()).toEqual(['work', 'user: user.txt']);
    expect(await story.command('run', '--resume')).toMatchObject({ exitCode: 0 });
    expect(story.history()).toEqual(['work', 'user: user.txt', 'a', 'b']);
  });

  test.each([
    { why: 'between the decision to restack and the update of the branches', ref: 'refs/raft-manager/*/head' },
    { why: 'after the target has moved', ref: 'refs/heads/main' },
  ])('$why lands exactly once', async ({ ref }) => {
    const story = new LandingProject({ during: MOVES, onLanding: 'touch "$here/armed"' });
    story.afterGit(`[ -e "$here/armed" ] || return
      tip=$(git -C "$top" for-each-ref --format='%(objectname)' '${ref}')
      git -C "$top" cat-file -e "$tip:user.txt" && git -C "$top" cat-file -e "$tip:b.txt" || return
      rm "$here/armed"; kill -KILL "$(cat "$here/pid")"`);
    const first = story.startRun(...INTO);
    story.project.write('pid', String(first.pid));
    expect((await first.ended).exitCode).toBeNull();
    expect(await story.command('run', '--resume')).toMatchObject({ exitCode: 0 });
    expect([story.history(), story.verifies]).toEqual([['work', 'user: user.txt', 'a', 'b'], 1]);
    expect(story.git('for-each-ref', '--format=%(refname)')).toBe('refs/heads/main');
  });

  test('by a git that is killed during the clean-up is reported as landed', async () => {
    const story = new LandingProject({ during: MOVES, onLanding: 'touch "$here/armed"' });
    story.afterGit(`[ -e "$here/armed" ] && [[ "$*" = *'refs/heads/raft refs/raft-manager' ]] || return
      git -C "$top" cat-file -e main:b.txt && rm "$here/armed" && kill -KILL $$`);
    const { exitCode, stdout } = await story.startRun(...INTO).ended;
    expect(stdout).toMatch(/warning: cannot clean up: git for-each-ref .* was killed by SIGKILL/);
    expect([exitCode, story.history()]).toEqual([0, ['work', 'user: user.txt', 'a', 'b']]);
    expect(await story.command('worktrees', 'clean')).toMatchObject({ exitCode: 0 });
    expect(story.git('for-each-ref', '--format=%(refname)')).toBe('refs/heads/main');
  });

  test('by a cancel leaves the target alone', async () => {
    const story = new LandingProject({ during: MOVES, onLanding: HOLD });
    const first = story.startRun(...INTO);
    await eventually('the verification of the result', () => existsSync(story.path('held')));
    const { id } = (await story.show()).run;
    const [{ exitCode }] = await Promise.all([first.ended, story.command('runs', 'cancel', id)]);
    expect([exitCode, story.history()]).toEqual([1, ['work', 'user: user.txt']]);
    expect(await story.command('runs', 'land', id)).toMatchObject({ exitCode: 0 });
    expect(story.history()).toEqual(['work', 'user: user.txt', 'a', 'b']);
  });

  test.each(['index.lock', 'refs/heads/main.lock'])('by %s waits for it, and says so', async (name) => {
    const story = new LandingProject({ during: `touch "$top/.git/${name}"` });
    const run = story.startRun(...INTO);
    await eventually('the reason for the delay', () => run.stderr().includes(name));
    rmSync(join(story.repository.top, '.git', name));
    expect((await run.ended).exitCode).toBe(0);
    expect([story.history(), story.git('status', '--porcelain')]).toEqual([['work', 'a', 'b'], '']);
  });
});

test.each([
  { why: 'an untracked file', file: 'a.txt', during: 'echo mine > "$top/a.txt"' },
  {
    why: 'an ignored file',
    file: 'a.txt',
    during: 'echo mine > "$top/a.txt"; echo /a.txt >> "$top/.git/info/exclude"',
  },
])('$why in the checkout is kept, and the exit code is 1', async ({ during, file }) => {
  const story = new LandingProject({ during });
  const { exitCode, into, run } = await story.run(...INTO);
  expect([exitCode, into, read(story.repository.top, file)]).toEqual([1, null, 'mine\n']);
  rmSync(join(story.repository.top, file));
  write(story.repository.top, { 'base.txt': 'unrelated\n' });
  expect(await story.command('runs', 'land', run)).toMatchObject({ exitCode: 0 });
  expect(read(story.repository.top, 'base.txt')).toBe('unrelated\n');
  expect([story.history(), story.verifies]).toEqual([['work', 'a', 'b'], 0]);
});

test('a commit that was put on the result branch during the run is kept and reported, and does not land', async () => {
  const during = `result=refs/heads/raft/$RAFT_MANAGER_RUN/result
    git update-ref $result $(git commit-tree -p $result -m foreign $result^{tree})`;
  const story = new LandingProject({ during });
  const { exitCode, stdout } = await story.startRun(...INTO).ended;
  expect([exitCode, story.history()]).toEqual([0, ['work', 'a', 'b']]);
  const kept = story.git('for-each-ref', '--format=%(refname:short)', 'refs/heads/raft/*/foreign/*');
  expect(story.git('log', '-1', '--format=%s', kept)).toBe('foreign');
  expect(stdout.slice(stdout.indexOf('2 completed'))).toContain(kept);
});
