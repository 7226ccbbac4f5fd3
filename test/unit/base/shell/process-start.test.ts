import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, test, vi } from 'vitest';
import { processStart, variablesFromPs } from '#base/shell/processes.ts';
import { holderOf, lockFolder } from '#consensus/storage/folder-lock.ts';
import { claimFolder } from '#consensus/storage/wal-file.ts';
import { Folders } from '../../../support/storage/wal-folder.ts';

const folders = new Folders();
afterEach(() => vi.unstubAllEnvs());
afterAll(() => folders.dispose());

/** Puts the script `ps` first in `PATH`, and returns its directory. */
function installPs(ps: string): string {
  const bin = folders.create();
  mkdirSync(bin);
  writeFileSync(join(bin, 'ps'), `#!/bin/sh\n${ps}\n`);
  chmodSync(join(bin, 'ps'), 0o755);
  vi.stubEnv('PATH', `${bin}:${process.env.PATH}`);
  return bin;
}

/** Simulates a system without /proc, such as macOS. */
function startWithPs(ps: string): string | undefined {
  return processStart(process.pid, join(installPs(ps), 'no-proc'));
}

test('the variables of a process are read from the ps of macOS, without its arguments', () => {
  installPs('printf "codex -c TASK_ID=x"; case $1 in *E*) echo " DIR=/My Projects/a=b EMPTY=" ;; *) echo ;; esac');
  expect(variablesFromPs(process.pid)).toEqual({ DIR: '/My Projects/a=b', EMPTY: '' });
});

describe('the start time of a process', () => {
  test('is the same each time, and undefined for a process that has ended', () => {
    expect(processStart(process.pid)).toMatch(/\d/);
    expect(processStart(process.pid)).toBe(processStart(process.pid));
    expect(processStart(2 ** 30)).toBeUndefined();
  });

  test.each([
    { why: 'a running process', ps: 'echo "S+   Fri Dec 18 16:51:05 2026"', start: 'Fri Dec 18 16:51:05 2026' },
    { why: 'a zombie', ps: 'echo "Z    Fri Dec 18 16:51:05 2026"', start: undefined },
    { why: 'an ended process', ps: 'exit 1', start: undefined },
    // As on Linux without /proc, where a lock would otherwise be taken from a running process.
    { why: 'unknown', ps: 'echo "Error, do this: mount -t proc proc /proc" >&2; exit 47', start: '' },
  ])('is read from ps without /proc: $why', ({ ps, start }) => {
    expect(startWithPs(ps)).toBe(start);
  });

  test('is read once for this process, and each time for another', () => {
    const proc = join(installPs('echo "S $$"'), 'no-proc');
    expect(processStart(process.pid, proc)).toBe(processStart(process.pid, proc));
    expect(processStart(process.ppid, proc)).not.toBe(processStart(process.ppid, proc));
  });
});

test('a process with the pid of a former lock holder does not hold the lock', () => {
  const folder = folders.create();
  mkdirSync(folder);
  lockFolder(folder);
  const stale = { pid: process.pid, begun: 'Fri Dec 18 16:51:05 2026' };
  writeFileSync(join(folder, 'lock-1'), JSON.stringify(stale));
  expect(holderOf(folder)).toBeUndefined();
});

test.each(['EACCES', 'EPERM', 'EROFS', 'EINVAL', 'ENOTSUP'])(
  'a parent folder that cannot be synced (%s) does not prevent a start',
  async (code) => {
    const folder = folders.create();
    const synced: string[] = [];
    const unlock = await claimFolder(folder, async (path) => {
      if (path !== folder) throw Object.assign(new Error(code), { code });
      synced.push(path);
    });
    unlock();
    expect(synced).toEqual([folder]);
    const failing = claimFolder(folder, () => Promise.reject(Object.assign(new Error('EIO'), { code: 'EIO' })));
    await expect(failing).rejects.toThrow('EIO');
  },
);
