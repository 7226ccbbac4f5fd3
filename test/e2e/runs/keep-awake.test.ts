import { chmodSync, existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { eventually, openProject, type Project } from '../../support/process/harness.ts';
import { listProcesses } from '../../support/processes.ts';

/** A project whose inhibitor is this script, with a task that waits until `isReady` holds. */
function projectWith({
  inhibitor,
  isReady,
  keys = '',
}: {
  inhibitor: string;
  isReady: string;
  keys?: string;
}): Project {
  const project = openProject();
  const bin = join(project.folder, 'bin');
  mkdirSync(bin);
  for (const name of ['caffeinate', 'systemd-inhibit']) {
    chmodSync(project.write(`bin/${name}`, `#!/bin/sh\ncd '${project.folder}'\necho $$ >>pids\n${inhibitor}\n`), 0o755);
  }
  project.env.PATH = `${bin}:${project.env.PATH}`;
  project.write(
    'plan.yaml',
    `${keys}\nagents: 1\ntasks:\n- {id: a, run: 'touch started; until ${isReady}; do sleep 0.1; done'}\n`,
  );
  return project;
}

const isAlive = (pid: number): boolean => listProcesses().some((one) => one.pid === pid);

const RUNS_ITS_COMMAND = 'for command; do :; done; exec "$command"';

test('the inhibitor ends with a host that is killed, and a resume reads keepAwake again', async () => {
  const project = projectWith({ inhibitor: RUNS_ITS_COMMAND, isReady: 'test -e go' });
  const host = project.start(['run', 'plan.yaml']);
  await eventually('the task', () => existsSync(join(project.folder, 'started')) && project.read('pids') !== '');
  const pid = Number(project.read('pids'));
  expect(isAlive(pid)).toBe(true);
  host.signal('SIGKILL');
  await eventually('the inhibitor to end', () => !isAlive(pid));

  project.write('go', '');
  project.write('plan.yaml', `keepAwake: false${project.read('plan.yaml')}`);
  expect(await project.run(['run', '--resume'])).toMatchObject({ exitCode: 0 });
  expect(project.read('pids')).toBe(`${pid}\n`);
});

test('a refusing inhibitor fails no run, and is reported to a user who asked for it', async () => {
  const project = projectWith({ inhibitor: 'exit 1', isReady: 'test -e go', keys: 'keepAwake: true' });
  const host = project.start(['run', 'plan.yaml']);
  await eventually('the warning', () =>
    /`keepAwake` has no effect, because \S+ exited with code 1/.test(host.stdout() + host.stderr()),
  );
  project.write('go', '');
  expect(await host.ended).toMatchObject({ exitCode: 0 });
});

test('an inhibitor that hangs delays no run, and ends with it', async () => {
  const project = projectWith({ inhibitor: 'exec sleep 600', isReady: 'test -s pids' });
  expect(await project.run(['run', 'plan.yaml'])).toMatchObject({ exitCode: 0 });
  await eventually('the inhibitor to end', () => !isAlive(Number(project.read('pids'))));
});
