import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { makeTemporaryFolder, removeAbandonedFolders } from '#base/shell/files.ts';
import { eventually, killAll, openProject } from '../../support/process/harness.ts';
import { ownFolder } from '../../support/shell/playground.ts';

test('nothing of a killed swarm stays in the temporary folder once one is started again', async () => {
  const project = openProject();
  const temporary = join(project.folder, 'tmp');
  await project.run(['up', '--agents', '1']);
  await project.run(['task', 'add', 'long', '--run', 'touch begun; sleep 600', '--retries', '0']);
  await eventually('the script to run', () => existsSync(join(project.folder, 'begun')));
  expect(readdirSync(temporary)).toHaveLength(1);
  await killAll(project.folder);
  const left = readdirSync(temporary);
  expect(left).toHaveLength(1);
  await project.run(['up']);
  await eventually('what was left to be removed', () => !existsSync(join(temporary, left[0] ?? '')));
  await project.run(['down']);
  expect(readdirSync(temporary)).toEqual([]);
});

/** A process that has ended and that its parent does not collect; init can be as slow with those that it inherits. */
async function makeZombie(): Promise<number> {
  const parent = spawn('sh', ['-c', 'cat <&3 & echo $!; exec sleep 600 3<&-'], {
    stdio: ['ignore', 'pipe', 'ignore', 'pipe'],
  });
  onTestFinished(() => void parent.kill('SIGKILL'));
  const [line] = await once(parent.stdout as Readable, 'data');
  // A shell would collect it.
  await eventually('sleep to run', () => readFileSync(`/proc/${parent.pid}/comm`, 'utf8') === 'sleep\n');
  (parent.stdio[3] as Writable).end();
  const stat = `/proc/${Number(String(line))}/stat`;
  await eventually('the process to end', () => / Z /.test(readFileSync(stat, 'latin1')));
  return Number(String(line));
}

test('only folders of dead processes of this machine and user are removed', async () => {
  const [temporary, elsewhere] = [ownFolder(), ownFolder()];
  vi.stubEnv('TMPDIR', temporary);
  onTestFinished(() => void vi.unstubAllEnvs());
  const own = basename(await makeTemporaryFolder());
  const [, , , namespace] = own.split('-');
  // Larger than any pid that a system assigns.
  const dead = `raft-manager-${2 ** 30}-${namespace}`;
  writeFileSync(join(elsewhere, 'a.txt'), '');
  symlinkSync(elsewhere, join(temporary, `${dead}-linked`));
  const removed = [`${dead}-folder`, `raft-manager-${await makeZombie()}-${namespace}-folder`];
  const kept = [`raft-manager-${2 ** 30}-1-other`, 'raft-manager-abc', 'else'];
  for (const name of [...removed, ...kept]) mkdirSync(join(temporary, name));
  await removeAbandonedFolders();
  expect(readdirSync(temporary).sort()).toEqual([own, `${dead}-linked`, ...kept].sort());
  expect(readdirSync(elsewhere)).toEqual(['a.txt']);
});

test('security init names the place of the key before and after the first start', async () => {
  const project = openProject();
  const { stdout } = await project.run(['security', 'init']);
  const [before, after] = [...stdout.matchAll(/(\/\S+\/ca\.key)/g)].map(([path]) => path);
  expect(existsSync(before ?? '')).toBe(true);
  await project.run(['up', '--agents', '1']);
  expect([before, after].map((path) => existsSync(path ?? ''))).toEqual([false, true]);
  await project.run(['down']);
  const again = await project.run(['security', 'init']);
  expect(again.stderr).toContain(`${join(after ?? '', '..')} already contains a certificate authority`);
});
