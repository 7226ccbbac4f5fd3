import { spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  readdirSync,
  readlinkSync,
  renameSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { closeWorktree } from '#work/worktree/cleanup/remove-worktree.ts';
import {
  guardCommit,
  guardSharedState,
  reportSharedState,
  takeSharedStateNotes,
  watchClaim,
} from '#work/worktree/shared-state/guard.ts';
import { commitWork, read, write } from '../../../../support/worktree/repository.ts';
import { WorktreeSwarm } from '../../attempt/worktree-swarm.ts';
import { guarded, guardedRun, shell } from './guarded-run.ts';

const COMMON = 'cd "$(git rev-parse --git-common-dir)"';
const INSTALL = `own=$PWD; ${COMMON}; echo "exec $own/.venv/lint" >hooks/pre-commit`;
const MINE = '#!/bin/sh\n# mine\n';

function writeHook(common: string, text = MINE): string {
  const hook = join(common, 'hooks', 'pre-commit');
  writeFileSync(hook, text, { mode: 0o750 });
  return hook;
}

function hooksOf(common: string): readonly string[] {
  return readdirSync(join(common, 'hooks')).filter((name) => !name.endsWith('.sample'));
}

/** The path that ends a finding. */
function copyIn(finding: string | undefined): string {
  return read(/ (\S+)\.$/.exec(finding ?? '')?.[1] ?? '');
}

describe('a hook that points into a worktree', () => {
  test('is restored with its mode, the backup of the installer is removed, and the run is told once', async () => {
    const { common, open, report, repository, worktree } = await guardedRun();
    const hook = writeHook(common);
    const install = `(${COMMON}; mv hooks/pre-commit hooks/pre-commit.legacy); ${INSTALL}`;
    await guarded(worktree, install);
    expect(await takeSharedStateNotes(repository.place)).toHaveLength(1);
    await guarded(await open('two'), install);
    expect(await takeSharedStateNotes(repository.place)).toEqual([]);
    expect([hooksOf(common), read(hook), statSync(hook).mode & 0o777]).toEqual([['pre-commit'], MINE, 0o750]);
    expect((await report()).map(copyIn)).toEqual([`exec ${worktree.path}/.venv/lint\n`]);
  });

  test('is removed if the user had none, and becomes a link again if it was one', async () => {
    const { common, worktree } = await guardedRun();
    symlinkSync('../../a.txt', join(common, 'hooks', 'pre-push'));
    await guarded(worktree, `${INSTALL}; ln -sf "$own/a.txt" hooks/pre-push`);
    expect(hooksOf(common)).toEqual(['pre-push']);
    expect(readlinkSync(join(common, 'hooks', 'pre-push'))).toBe('../../a.txt');
  });

  test("is restored in the directory that the user's core.hooksPath names", async () => {
    const { repository, worktree } = await guardedRun();
    write(repository.folder, { 'hooks/pre-commit': MINE });
    repository.git('config', '--global', 'core.hooksPath', '~/hooks');
    await guarded(worktree, 'echo "$PWD" >"$(git config --type=path core.hooksPath)/pre-commit"');
    expect(read(repository.folder, 'hooks/pre-commit')).toBe(MINE);
  });

  test("gives way to the user's latest version", async () => {
    const { common, report, worktree } = await guardedRun();
    writeHook(common);
    await guarded(worktree, 'true');
    const hook = writeHook(common, `# skips ${worktree.path}2\n`);
    await guarded(worktree, INSTALL);
    expect(read(hook)).toBe(`# skips ${worktree.path}2\n`);
    expect(await report()).toHaveLength(1);
  });

  test('is not replaced by the empty file that another worktree saw while it was written', async () => {
    const { common, open, worktree } = await guardedRun();
    const hook = writeHook(common);
    const other = await open('two');
    await guardSharedState(worktree, 'command', async () => {
      writeFileSync(hook, '');
      const checking = guarded(other, 'true');
      await new Promise(setImmediate);
      writeFileSync(hook, worktree.path);
      await checking;
    });
    expect(read(hook)).toBe(MINE);
  });

  test('is not replaced by the empty file of an installer that stalls', async () => {
    const { common, open, worktree } = await guardedRun();
    const hook = writeHook(common);
    const other = await open('two');
    await guardSharedState(worktree, 'command', async () => {
      writeFileSync(hook, '');
      await guarded(other, 'true');
      writeFileSync(hook, worktree.path);
    });
    expect(read(hook)).toBe(MINE);
  });

  test('does not fail the commit of another task', async () => {
    const { common, open, worktree } = await guardedRun();
    writeHook(common);
    await guarded(worktree, 'true');
    const other = await open('two');
    write(other.path, { 'b.txt': 'b\n' });
    const installs = [INSTALL, 'true'];
    const outcome = await guardCommit(other, () => {
      shell(worktree, installs.shift() ?? '');
      return commitWork(other);
    });
    expect([outcome, installs]).toMatchObject([{ commit: expect.any(String) }, []]);
  });

  test('is restored by another process after the one that ran setup was killed', async () => {
    const { common, report, repository, worktree } = await guardedRun();
    const hook = writeHook(common);
    worktree.release();
    const source = new URL('../../../../../src/work/worktree/', import.meta.url);
    const script = `
      const { openWorktree } = await import('${source}open/worktree.ts');
      const { guardSharedState } = await import('${source}shared-state/guard.ts');
      const worktree = await openWorktree(${JSON.stringify(repository.place)}, 'one');
      await guardSharedState(worktree, 'command', async () => {
        (await import('node:fs')).writeFileSync(${JSON.stringify(hook)}, worktree.path);
        process.kill(process.pid, 'SIGKILL');
      });`;
    const { signal, stderr } = spawnSync(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', script]);
    expect([signal, String(stderr), read(hook)]).toEqual(['SIGKILL', '', worktree.path]);
    expect(await report()).toEqual([expect.stringContaining('Your version was restored')]);
    expect(read(hook)).toBe(MINE);
  });

  test('is restored after the repository has moved, and not in a copy', async () => {
    const { common, repository, worktree } = await guardedRun();
    writeHook(common);
    await watchClaim(worktree);
    shell(worktree, INSTALL);
    const [copy, moved] = [`${repository.top}-copy`, `${repository.top}-moved`];
    cpSync(repository.top, copy, { recursive: true });
    renameSync(repository.top, moved);
    const reportIn = (top: string) => reportSharedState({ ...repository.place, repository: top });
    expect(await reportIn(copy)).toEqual([]);
    expect(await reportIn(moved)).toEqual([expect.stringContaining('Your version was restored')]);
    expect(read(moved, '.git/hooks/pre-commit')).toBe(MINE);
  });

  test("is restored before a claimant's worktree is removed", async () => {
    const { common, worktree } = await guardedRun();
    const hook = writeHook(common);
    await watchClaim(worktree);
    shell(worktree, INSTALL);
    await closeWorktree(worktree, { force: true });
    expect(read(hook)).toBe(MINE);
  });
});

test('a value that points into a worktree is restored, and what the user set meanwhile stays and is reported', async () => {
  const { report, repository, worktree } = await guardedRun('a (b)+');
  repository.git('config', 'core.hooksPath', '.githooks');
  await guardSharedState(worktree, 'client', async () => {
    repository.git('config', 'core.hooksPath', join(worktree.path, '.githooks'));
    repository.git('config', 'filter.x.clean', `'${worktree.path}/clean' %f`);
    repository.git('config', 'http.extraHeader', 'secret');
    repository.git('config', 'branch.main.remote', 'origin');
  });
  const values = repository.git('config', '--get-regexp', 'hookspath|filter.x|http');
  expect(values).toBe('core.hookspath .githooks\nhttp.extraheader secret');
  const findings = await report();
  expect(findings.map((text) => /\w+\.[\w.]+/.exec(text)?.[0])).toEqual([
    'core.hookspath',
    'filter.x.clean',
    'http.extraheader',
  ]);
  expect(findings.join()).not.toContain('secret');
});

test('changes of an unknown author stay, and are reported with what restores them', async () => {
  const { common, report, repository, worktree } = await guardedRun();
  const hook = writeHook(common);
  const first = repository.git('rev-parse', 'HEAD');
  repository.git('tag', 'v1');
  await guardSharedState(worktree, 'client', async () => {
    writeHook(common, '# edited\n');
    write(common, { 'info/attributes': '* -text\n', 'packed-refs.lock': '' });
    utimesSync(join(common, 'packed-refs.lock'), 0, 0);
    repository.commit({ 'b.txt': 'b\n' });
    repository.git('tag', '--force', 'v1');
  });
  expect(read(hook)).toBe('# edited\n');
  const findings = await report();
  expect(findings).toEqual(
    [
      'packed-refs.lock exists',
      'pre-commit was changed',
      'attributes was created',
      `update-ref refs/tags/v1 ${first}`,
    ].map((text) => expect.stringContaining(text)),
  );
  expect(copyIn(findings[1])).toBe(MINE);
});

test("a user's branch on which a task has committed is moved back, and the worktree keeps the commit", async () => {
  const { report, repository, worktree } = await guardedRun();
  repository.git('branch', 'develop');
  await guarded(
    worktree,
    'git checkout -q develop; git commit -q --allow-empty -m 1; git commit -q --allow-empty -m 2',
  );
  expect(repository.git('rev-parse', 'develop')).toBe(repository.git('rev-parse', 'main'));
  expect(repository.in(worktree.path, 'log', '-1', '--format=%s')).toBe('2');
  expect(await report()).toEqual([expect.stringContaining('moved back')]);
});

test("a stash entry that a task has left is moved out of the user's stash when its worktree is removed", async () => {
  const { repository, worktree } = await guardedRun();
  await guarded(worktree, 'echo task >a.txt; git stash');
  write(repository.top, { 'a.txt': 'user\n' });
  repository.git('stash');
  await closeWorktree(worktree, { force: true });
  expect(repository.git('stash', 'list')).toMatch(/^stash@\{0\}: WIP on main: .*$/);
  expect(
    repository.git('show', `${repository.git('for-each-ref', '--format=%(refname)', 'refs/raft-stash')}:a.txt`),
  ).toBe('task');
});

test("a sandbox's config.lock is removed once no client runs, and git's own never", async () => {
  const { common, open, report, worktree } = await guardedRun();
  const lock = join(common, 'config.lock');
  await guardSharedState(worktree, 'client', async () => {
    writeFileSync(lock, '', { mode: 0o444 });
    await guarded(await open('two'), 'true');
    expect(existsSync(lock)).toBe(true);
  });
  expect(existsSync(lock)).toBe(false);
  writeFileSync(lock, '');
  expect(await report()).toEqual([expect.stringContaining('A sandbox left')]);
  expect(existsSync(lock)).toBe(true);
});

test("the queue's clean checkout is guarded too, and one task gets a note", async () => {
  const swarm = new WorktreeSwarm({ verify: `git config user.email ci@example.com; ${INSTALL}` });
  const hook = writeHook(join(swarm.repository.top, '.git'));
  const { one } = await swarm.work({
    one: ({ cwd }) => {
      write(cwd, { 'b.txt': 'b\n' });
      return 'done';
    },
  });
  expect([one?.state, read(hook), swarm.repository.git('config', 'user.email')]).toEqual([
    'completed',
    MINE,
    'ann@example.com',
  ]);
  expect(swarm.log.machine.tasks.get('one')?.notes.map(({ text }) => text)).toEqual([expect.stringContaining(hook)]);
});
