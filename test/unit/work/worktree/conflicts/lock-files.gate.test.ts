import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import type { Worktree } from '#work/git/place.ts';
import { deferLockConflicts, isLockFile, regenerateLockFiles } from '#work/worktree/conflicts/lock-files.ts';
import { startNpmRegistry } from '../../../../support/worktree/npm-registry.ts';
import { read, TestRepository, write } from '../../../../support/worktree/repository.ts';

interface Manager {
  readonly lock: string;
  readonly install: string;
  /** Fails if the lock file does not match the manifest. */
  readonly frozen: string;
  /** Followed by the name of a transitive dependency. */
  readonly update: string;
  readonly pin: (name: string, version: string) => string;
}

const NPM: Manager = {
  lock: 'package-lock.json',
  install: 'npm install --package-lock-only --ignore-scripts',
  frozen: 'npm ci --ignore-scripts',
  update: 'npm update --package-lock-only --ignore-scripts',
  pin: (name, version) => `${name}-${version}.tgz`,
};

const PNPM: Manager = {
  lock: 'pnpm-lock.yaml',
  install: 'pnpm install --lockfile-only --ignore-scripts',
  frozen: 'pnpm install --frozen-lockfile --ignore-scripts',
  update: 'pnpm update --lockfile-only --ignore-scripts --depth 9',
  pin: (name, version) => `${name}@${version}`,
};

/** A checkout with the branches `main` (the result) and `task`, and a registry. */
async function project() {
  const repository = new TestRepository();
  const { folder, git, top } = repository;
  const registry = await startNpmRegistry(repository);
  const environment = {
    PATH: `${resolve('node_modules/.bin')}:${process.env.PATH}`,
    HOME: folder,
    npm_config_registry: registry.url,
    pnpm_config_registry: registry.url,
    pnpm_config_update_notifier: 'false',
    npm_config_audit: 'false',
    npm_config_update_notifier: 'false',
  };
  const record = join(folder, 'record');
  mkdirSync(record);
  const worktree: Worktree = { place: repository.place, path: top, slot: 1, record, release: () => undefined };
  const step = { environment, confinement: undefined, timeoutMs: 60_000, signal: new AbortController().signal };
  const run = (script: string) =>
    promisify(execFile)('bash', ['--norc', '-ec', script], { cwd: top, env: environment });
  return {
    git,
    registry,
    run,
    step,
    top,
    worktree,
    async commit(files: Readonly<Record<string, string>>, script = ':') {
      write(top, files);
      await run(script);
      repository.commit({});
    },
    /** Merges `main` into `task`, and returns the conflicts. */
    async merge(): Promise<readonly string[]> {
      await run('git checkout --quiet task; ! git merge main');
      return git('diff', '--name-only', '--diff-filter=U').split('\n');
    },
  };
}

/** Its scripts leave a file outside the checkout if they run. */
function manifest(...names: readonly string[]): string {
  const dependencies = Object.fromEntries(names.map((name) => [name, '^1.0.0']));
  const scripts = Object.fromEntries(['preinstall', 'prepare'].map((name) => [name, 'touch "$HOME/ran"']));
  return JSON.stringify({ name: 'app', version: '1.0.0', scripts, dependencies }, undefined, 2);
}

/** Lock files that the tools have written, by name and dependencies, with `REGISTRY` for the registry's URL. */
const writtenLocks = new Map<string, string>();

/** The result has added `b` and the task `c`, in `folder`. The task is in the middle of the merge. */
async function bothAdded({ install, lock }: Manager, folder = '.') {
  const context = await project();
  const { commit, git, registry, top } = context;
  const [source, path] = [join(folder, 'package.json'), join(folder, lock)];
  const dependOn = async (...names: readonly string[]): Promise<void> => {
    const key = [lock, ...names].join(' ');
    const known = writtenLocks.get(key)?.replaceAll('REGISTRY', registry.url);
    if (known !== undefined) return commit({ [source]: manifest(...names), [path]: known });
    await commit({ [source]: manifest(...names) }, `cd '${folder}'; ${install}`);
    writtenLocks.set(key, read(top, path).replaceAll(registry.url, 'REGISTRY'));
  };
  for (const name of ['a', 'b', 'c']) registry.publish(name, '1.0.0');
  await dependOn('a');
  git('branch', 'task');
  await dependOn('a', 'b');
  git('checkout', 'task');
  await dependOn('a', 'c');
  return { ...context, conflicts: await context.merge() };
}

/** Both sides have changed a file with this name, with no tool involved. */
async function bothChanged(name: string, text = '') {
  const context = await project();
  await context.commit({ 'package.json': '{}', [name]: `base\n${text}` });
  context.git('branch', 'task');
  await context.commit({ [name]: `result\n${text}` });
  context.git('checkout', 'task');
  await context.commit({ [name]: `task\n${text}` });
  return { ...context, conflicts: await context.merge() };
}

describe.each([NPM, PNPM])('$lock', { timeout: 120_000 }, (manager) => {
  const { frozen, install, lock, pin, update } = manager;

  test('gets the dependencies of both sides once the manifest is resolved, and no upgrades', async () => {
    const { conflicts, git, registry, run, step, top, worktree } = await bothAdded(manager, 'web [1]');
    const [path, source] = [`web [1]/${lock}`, 'web [1]/package.json'];
    expect(conflicts).toContain(path);
    expect(await deferLockConflicts(worktree, conflicts, step)).toEqual([source]);
    const theirs = git('show', `main:${path}`);
    expect(git('show', `:${path}`)).toBe(theirs);
    expect((await regenerateLockFiles(worktree, step))?.reason).toContain(`Conflict markers remain in ${source}.`);

    write(top, { [source]: manifest('a', 'b', 'unpublished') });
    const failure = await regenerateLockFiles(worktree, step);
    expect(failure?.reason).toContain(`Do not edit ${path}`);
    expect(failure?.output).toContain('unpublished');
    expect(read(top, path).trim()).toBe(theirs);

    for (const name of ['a', 'b', 'c']) registry.publish(name, '1.1.0');
    write(top, { [source]: manifest('a', 'b', 'c'), 'notes.txt': '' });
    expect(await regenerateLockFiles(worktree, step)).toBeUndefined();
    for (const name of ['a', 'b', 'c']) expect(git('show', `:${path}`)).toContain(pin(name, '1.0.0'));
    expect(git('ls-files', '--others')).toBe('notes.txt');
    expect(existsSync(join(step.environment.HOME, 'ran'))).toBe(false);
    await run(`cd 'web [1]'; ${frozen}`);

    write(top, { [source]: 'not read, because nothing is pending' });
    expect(await regenerateLockFiles(worktree, step)).toBeUndefined();
  });

  test('keeps the transitive upgrades of both sides', async () => {
    const { commit, git, merge, registry, step, top, worktree } = await project();
    for (const name of ['x', 'y']) registry.publish(name, '1.0.0');
    registry.publish('a', '1.0.0', { x: '^1.0.0', y: '^1.0.0' });
    await commit({ 'package.json': manifest('a') }, install);
    git('branch', 'task');
    for (const name of ['x', 'y']) registry.publish(name, '1.1.0');
    // Forces a conflict, however far apart the entries are.
    write(top, { '.git/info/attributes': `${lock} merge=binary\n` });
    await commit({}, `rm -rf ~/.cache; ${update} x`);
    git('checkout', 'task');
    await commit({}, `${update} y`);
    expect(read(top, lock)).toContain(pin('x', '1.0.0'));
    expect(await deferLockConflicts(worktree, await merge(), step)).toEqual([]);
    expect(await regenerateLockFiles(worktree, step)).toBeUndefined();
    for (const name of ['x', 'y']) expect(read(top, lock)).toContain(pin(name, '1.1.0'));
  });
});

test('pnpm does not load the pnpmfile of the repository', async () => {
  const { conflicts, step, top, worktree } = await bothAdded(PNPM);
  write(top, {
    '.pnpmfile.cjs': 'require("node:fs").writeFileSync(process.env.HOME + "/ran", "");',
    'pnpm-workspace.yaml': 'ignorePnpmfile: false\n',
    'package.json': manifest('a', 'b', 'c'),
  });
  await deferLockConflicts(worktree, conflicts, step);
  expect(await regenerateLockFiles(worktree, step)).toBeUndefined();
  expect(read(top, PNPM.lock)).toContain(PNPM.pin('c', '1.0.0'));
  expect(existsSync(join(step.environment.HOME, 'ran'))).toBe(false);
}, 120_000);

describe('a pending lock file', { timeout: 120_000 }, () => {
  test('is regenerated after a cancelled and a killed run, also if the merge was committed', async () => {
    const { commit, conflicts, step, top, worktree } = await bothAdded(NPM);
    await deferLockConflicts(worktree, conflicts, step);
    await commit({ 'package.json': manifest('a', 'b', 'c') });
    const before = read(top, NPM.lock);
    const cancelled = regenerateLockFiles(worktree, { ...step, signal: AbortSignal.abort() });
    await expect(cancelled).rejects.toMatchObject({ code: 'STOPPED' });
    expect(read(top, NPM.lock)).toBe(before);
    write(top, { [NPM.lock]: '<<<<<<< result\n{' });
    expect(await regenerateLockFiles(worktree, step)).toBeUndefined();
    expect(read(top, NPM.lock)).toContain(NPM.pin('c', '1.0.0'));
  });

  test.each([
    { why: 'the merge was aborted', script: 'git merge --abort; echo broken > package.json' },
    { why: 'the task started again', script: 'git reset --hard main; echo broken > package.json' },
    { why: 'its package was removed', script: 'rm package.json' },
  ])('is forgotten if $why', async ({ script }) => {
    const { conflicts, run, step, top, worktree } = await bothChanged(NPM.lock);
    expect(await deferLockConflicts(worktree, conflicts, step)).toEqual([]);
    await run(script);
    const before = read(top, NPM.lock);
    expect(await regenerateLockFiles(worktree, step)).toBeUndefined();
    expect(read(top, NPM.lock)).toBe(before);
  });

  test('reports once that an upgrade of the task is lost', async () => {
    const { commit, git, merge, registry, step, top, worktree } = await project();
    registry.publish('a', '1.0.0');
    await commit({ 'package.json': manifest('a') }, NPM.install);
    git('branch', 'task');
    await commit({ 'package.json': manifest('a').replace('^1.0.0', '~1.0.0') }, NPM.install);
    git('checkout', 'task');
    registry.publish('a', '1.1.0');
    await commit({ '.git/info/attributes': `${NPM.lock} merge=binary\n` }, `${NPM.update} a`);
    await deferLockConflicts(worktree, await merge(), step);
    expect((await regenerateLockFiles(worktree, step))?.reason).toContain('that you chose: a@1.1.0.');
    expect(read(top, NPM.lock)).toContain(NPM.pin('a', '1.0.0'));
    expect(await regenerateLockFiles(worktree, step)).toBeUndefined();
  });
});

test.each(['main', 'task'])('a lock file that %s deleted and the other side changed is deleted', async (deleting) => {
  const { commit, git, merge, step, top, worktree } = await project();
  await commit({ 'package.json': '{}', 'yarn.lock': 'base' });
  git('branch', 'task');
  for (const branch of ['main', 'task']) {
    git('checkout', branch);
    await commit({}, branch === deleting ? 'rm yarn.lock' : 'echo changed > yarn.lock');
  }
  expect(await deferLockConflicts(worktree, await merge(), step)).toEqual([]);
  expect(git('ls-files')).toBe('package.json');
  expect(existsSync(join(top, 'yarn.lock'))).toBe(false);
});

describe('the conflict is left to the agent', () => {
  test('if the tool is not installed', async () => {
    const { conflicts, top, worktree } = await bothChanged(NPM.lock);
    expect(
      await deferLockConflicts(worktree, conflicts, { confinement: undefined, environment: { PATH: top } }),
    ).toEqual([NPM.lock]);
    expect(read(top, NPM.lock)).toContain('<<<<<<<');
  });

  test('if there is no manifest', async () => {
    const { conflicts, step, top, worktree } = await bothChanged(NPM.lock);
    rmSync(join(top, 'package.json'));
    expect(await deferLockConflicts(worktree, conflicts, step)).toEqual([NPM.lock]);
  });

  test('if the lock file depends on a pnpmfile', async () => {
    const { conflicts, step, worktree } = await bothChanged(PNPM.lock, 'pnpmfileChecksum: sha256-x\n');
    expect(await deferLockConflicts(worktree, conflicts, step)).toEqual([PNPM.lock]);
  });
});

test.each([
  { path: 'a/b/Cargo.lock', is: true },
  { path: 'go.work.sum', is: true },
  { path: 'old-yarn.lock', is: false },
  { path: 'constructor', is: false },
])('isLockFile($path) is $is', ({ is, path }) => {
  expect(isLockFile(path)).toBe(is);
});

test('Yarn 1 takes the lock in its cache that a detected setup takes', async () => {
  const { run, step, top, worktree } = await bothChanged('yarn.lock');
  const bin = join(step.environment.HOME, 'bin');
  write(bin, {
    yarn: '#!/bin/sh\ncase $* in --version) echo 1.22.0 ;; *"cache dir") echo /a cache ;; *) echo "$*" >yarn.lock ;; esac\n',
  });
  await run('chmod +x ~/bin/yarn');
  const withYarn = { ...step, environment: { PATH: `${bin}:${process.env.PATH}` } };
  await deferLockConflicts(worktree, ['yarn.lock'], withYarn);
  await regenerateLockFiles(worktree, withYarn);
  expect(read(top, 'yarn.lock')).toContain('--mutex file:/a cache/.mutex ');
});
