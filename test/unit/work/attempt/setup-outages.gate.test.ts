import { chmodSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ownFolder, PATH } from '../../../support/shell/playground.ts';
import { write } from '../../../support/worktree/repository.ts';
import { WorktreeSwarm } from './worktree-swarm.ts';

const UNHARMED = { state: 'completed', attempts: 1, failures: 0, merged: true };
const unavailable = (host: string): string => `503 Service Unavailable - GET http://${host}/a`;
const failWhileDown = (output: string): string => `if [ -e ~/down ]; then echo '${output}' >&2; exit 1; fi`;

/** The file `down` exists until an outage is reported. Returns the reasons, and whatever is called failing or flaky. */
function watchReports(swarm: WorktreeSwarm): readonly string[] {
  const reports: string[] = [];
  swarm.beforeCommand = (command) => {
    if (command.kind === 'report-queue' && command.base?.failure) reports.push('failing base');
    if (command.kind === 'decide-merge' && command.flaky) reports.push('flaky');
    if (!('waitsFor' in command) || !command.waitsFor?.startsWith('waiting out')) return;
    reports.push(command.waitsFor);
    rmSync(join(swarm.repository.folder, 'down'), { force: true });
  };
  return reports;
}

test('the first setup waits for its registry, and starts again without what it has left', async () => {
  const swarm = new WorktreeSwarm({ setup: `mkdir build && ${failWhileDown('npm error code E503')}` });
  const reports = watchReports(swarm);
  write(swarm.repository.folder, { down: '' });
  const { a } = await swarm.work({
    a({ cwd }) {
      write(cwd, { b: '' });
      return 'done';
    },
  });
  expect(a).toMatchObject(UNHARMED);
  expect(reports).toEqual(['waiting out an outage (network): setup: npm error code E503']);
});

test('a file that a user adds while the first setup waits is kept', async () => {
  const swarm = new WorktreeSwarm({
    setup: '[ -e ~/cwd ] || { printf %s "$PWD" >~/cwd; echo npm error code E503; false; }',
  });
  swarm.beforeCommand = (command) => {
    if (command.kind !== 'report-phase' || command.waitsFor === undefined) return;
    write(readFileSync(join(swarm.repository.folder, 'cwd'), 'utf8'), { notes: 'mine' });
  };
  const { a } = await swarm.work({ a: ({ cwd }) => readFileSync(join(cwd, 'notes'), 'utf8') }, { a: { retries: 0 } });
  expect(a).toMatchObject(UNHARMED);
});

test.each([
  { output: 'curl: (6) Could not resolve host: typo.test', waits: 0 },
  { output: 'npm error request to https://typo.test/a failed, reason: getaddrinfo ENOTFOUND typo.test', waits: 0 },
  { output: 'ssh: Could not resolve hostname typo.test: Temporary failure in name resolution', waits: 1 },
  { output: 'curl: (6) Could not resolve host: registry.test', waits: 1 },
])('a setup that has never passed waits $waits times after $output', async ({ output, waits }) => {
  const files = { '.npmrc': 'registry=http://registry.test/\n' };
  const swarm = new WorktreeSwarm({ files, setup: `${failWhileDown(output)}; false` });
  const reports = watchReports(swarm);
  write(swarm.repository.folder, { down: '' });
  const { a } = await swarm.work({ a: () => 'done' }, { a: { retries: 0 } });
  expect([a?.state, reports.length]).toEqual(['failed', waits]);
});

test.each([
  { why: 'setup fails without saying why', setup: failWhileDown('oops'), cause: 'setup' },
  { why: 'the check of earlier tests meets it', setup: failWhileDown('npm error code E503'), file: 'a.test.js' },
  { why: 'only the base is cached', setup: `[ ! -e b ] || ${failWhileDown(unavailable('registry.test'))}` },
  { why: "setup's cache has no space", setup: failWhileDown('ENOSPC: no space left on device'), cause: 'disk' },
  { why: 'the commit has no space', clean: failWhileDown('write error. Out of diskspace'), cause: 'disk' },
  { why: 'git is killed in the queue', smudge: '[ ! -e ~/down ] || kill -KILL $PPID', cause: 'git' },
])('finished work waits if $why', async ({ cause = 'network', clean = ':', file = 'b', setup = ':', smudge = ':' }) => {
  const files = { '.npmrc': 'registry=http://registry.test/\n', '.gitattributes': 'b filter=f\n', 'a.test.js': 'a\n' };
  const swarm = new WorktreeSwarm({ files, setup, verify: 'true' });
  const { repository } = swarm;
  for (const [name, script] of Object.entries({ clean, smudge })) {
    repository.git('config', `filter.f.${name}`, `HOME='${repository.folder}'; ${script}; cat`);
  }
  repository.git('config', 'filter.f.required', 'true');
  const reports = watchReports(swarm);
  const { a } = await swarm.work({
    async a({ cwd }) {
      await expect.poll(() => swarm.log.machine.queues.get('r1')?.verified).toBe(true);
      write(cwd, { [file]: 'b\n' });
      write(repository.folder, { down: '' });
      return 'done';
    },
  });
  expect(a).toMatchObject(UNHARMED);
  expect([swarm.calls, reports]).toEqual([['a'], [expect.stringContaining(`outage (${cause})`)]]);
});

test('an outage that each build meets after the start of verify counts as one', async () => {
  const swarm = new WorktreeSwarm({
    setup: `if rm ~/down; then echo ${unavailable('github.com')}; false; fi`,
    verify: 'if [ -e b ] && (mkdir ~/1 || mkdir ~/2); then touch ~/down; echo EADDRINUSE :1999; false; fi',
  });
  const reports = watchReports(swarm);
  const { a } = await swarm.work({
    async a({ cwd }) {
      await expect.poll(() => swarm.log.machine.queues.get('r1')?.verified).toBe(true);
      write(cwd, { b: '' });
      return 'done';
    },
  });
  expect([a, reports.length]).toMatchObject([UNHARMED, 1]);
});

test('an agent is told about a dead host that only its own change names', async () => {
  const swarm = new WorktreeSwarm({ setup: '! grep -s http .npmrc', verify: 'true' });
  const reports = watchReports(swarm);
  const { a } = await swarm.work({
    a({ cwd }, round) {
      write(cwd, { '.npmrc': round === 1 ? unavailable('dead.test') : '' });
      return 'done';
    },
  });
  expect(a).toMatchObject(UNHARMED);
  expect([swarm.told.get('a'), reports]).toEqual([[undefined, expect.stringContaining('dead.test')], []]);
});

test('a lock file waits for the registry of its tool', async () => {
  const bin = ownFolder();
  const npm = `[ "$1" != --version ] || exec echo 11.0.0\n${failWhileDown('npm error code E503')}\necho {} >package-lock.json`;
  write(bin, { npm: `#!/bin/sh\n${npm}\n` });
  chmodSync(join(bin, 'npm'), 0o755);
  const lock = (name: string) => ({ 'package-lock.json': JSON.stringify({ name, lockfileVersion: 3, packages: {} }) });
  const files = { 'package.json': '{}', ...lock('base') };
  const swarm = new WorktreeSwarm({ agents: 2, environment: { PATH: `${bin}:${PATH}` }, files });
  const reports = watchReports(swarm);
  write(swarm.repository.folder, { down: '' });
  const edit = async ({ cwd, taskId }: Record<'cwd' | 'taskId', string>): Promise<string> => {
    await expect.poll(() => swarm.calls.length).toBeGreaterThan(1);
    write(cwd, lock(taskId));
    return 'done';
  };
  expect(await swarm.work({ a: edit, b: edit })).toMatchObject({ a: UNHARMED, b: UNHARMED });
  expect([swarm.calls.length, reports]).toEqual([2, ['waiting out an outage (network): npm: npm error code E503']]);
});
