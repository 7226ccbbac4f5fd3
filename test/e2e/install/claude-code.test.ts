import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openProject, type Project, ROOT } from '../../support/process/harness.ts';
import { copyRepository, openPlugin } from '../cli/claude-plugin.ts';

/** The program `claude`, which `.ci/run` installs. */
const CLIENT = process.env.CLAUDE_CLIENT ?? 'claude';
/** The client refuses git addresses of local folders, so git replaces this address by the folder. */
const ADDRESS = 'https://git.invalid/';

interface Installed {
  readonly id: string;
  readonly version: string;
  readonly installPath: string;
}

/** The client with its own home folder, without calls that its commands do not need. */
function openClient({ folder }: Project) {
  const home = join(folder, 'client');
  mkdirSync(home);
  writeFileSync(join(home, '.gitconfig'), `[url "file://${folder}/"]\n  insteadOf = ${ADDRESS}\n`);
  const env = { PATH: process.env.PATH, HOME: home, CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1' };
  return (...args: readonly string[]): string => {
    const { error, status, stderr, stdout } = spawnSync(CLIENT, ['plugin', ...args], {
      cwd: folder,
      env,
      encoding: 'utf8',
    });
    if (error !== undefined) throw error;
    expect({ args, status, ...(status === 0 ? {} : { stdout, stderr }) }).toEqual({ args, status: 0 });
    return stdout;
  };
}

/** A repository with the present files of this one. */
function makeRepository({ folder }: Project): string {
  const repository = join(folder, 'repository.git');
  copyRepository(repository);
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  for (const args of [
    ['init', '-q'],
    ['add', '-A'],
    [...identity, 'commit', '-q', '-m', 'test'],
  ]) {
    execFileSync('git', args, { cwd: repository });
  }
  return repository;
}

test('Claude Code accepts the marketplace and the plugin', () => {
  const claude = openClient(openProject());
  expect(claude('validate', '--strict', ROOT)).toContain('Validation passed');
});

test.each([
  { why: 'from git', source: () => `${ADDRESS}repository.git` },
  { why: 'in place, from a checkout', source: (repository: string) => repository },
])('Claude Code installs the plugin $why, and it answers', async ({ source }) => {
  const project = openProject();
  const claude = openClient(project);
  claude('marketplace', 'add', source(makeRepository(project)));
  claude('install', 'raft-manager@raft-manager');
  const installed = JSON.parse(claude('list', '--json')) as readonly Installed[];
  const own = installed.find(({ id }) => id === 'raft-manager@raft-manager');
  if (own === undefined) throw new Error(`not among ${JSON.stringify(installed)}`);
  expect(own).not.toHaveProperty('errors');
  const { ask, hook, run } = openPlugin(project, own.installPath);
  expect(
    await ask('initialize', {
      protocolVersion: '2025-11-25',
      capabilities: {},
      clientInfo: { name: 'test', version: '1' },
    }),
  ).toMatchObject({ serverInfo: { name: 'raft-manager', version: own.version } });
  await run(`"${own.installPath}/bin/raft-manager" up --agents 1`);
  expect((await hook('SessionStart')).stdout).toContain('coordinator raft-manager-1');
  await run(`"${own.installPath}/bin/raft-manager" down`);
});
