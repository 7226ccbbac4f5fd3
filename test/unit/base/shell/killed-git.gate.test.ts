import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { git, runGit } from '#base/shell/git.ts';
import { ownFolder, PATH } from '../../../support/shell/playground.ts';

afterEach(() => vi.unstubAllEnvs());

/** Makes this script the git in `PATH`, and returns its directory. */
function scriptedGit(script: string): string {
  const cwd = ownFolder();
  writeFileSync(join(cwd, 'git'), `#!/bin/sh\n${script}`, { mode: 0o700 });
  vi.stubEnv('PATH', `${cwd}:${PATH}`);
  return cwd;
}

const SIGNALS = [
  { signal: 9, synchronous: 'SIGKILL', asynchronous: 'SIGKILL' },
  ...(process.platform === 'linux' ? [{ signal: 35, synchronous: 'a signal', asynchronous: 'signal 35' }] : []),
];

describe.each([
  { why: 'may run scripts', command: 'push' },
  { why: 'runs no script', command: 'rev-list' },
])('a git command that $why', ({ command }) => {
  test.each(SIGNALS)('has no result if signal $signal kills it', async ({ asynchronous, signal, synchronous }) => {
    const cwd = scriptedGit(`echo half; kill -${signal} $$`);
    expect(() => git([command], { cwd })).toThrow(`git: killed by ${synchronous}`);
    const answer = runGit([command], { cwd, exitCodes: [1, 128] });
    await expect(answer).rejects.toThrow(`git ${command} in ${cwd} was killed by ${asynchronous}`);
  });

  test.each(SIGNALS)('has no result if signal $signal kills its process group', async ({ signal }) => {
    const cwd = scriptedGit(`kill -${signal} 0`);
    await expect(runGit([command], { cwd, exitCodes: [1, 128] })).rejects.toThrow('was killed by');
  });

  test.each([0, 1, 128, 129, 255])('has its input, arguments and exit code %i', async (exitCode) => {
    const cwd = scriptedGit(`cat; for last; do :; done; printf %s "$last"; exit ${exitCode}`);
    const answer = await runGit([command, `$(exit 9) * '"`], { cwd, exitCodes: [exitCode], input: 'in\n' });
    expect(answer).toMatchObject({ exitCode, stdout: `in\n$(exit 9) * '"` });
  });

  test('ends at its timeout', async () => {
    const cwd = scriptedGit('tail -f /dev/null');
    await expect(runGit([command], { cwd, timeoutMs: 1 })).rejects.toMatchObject({ code: 'TIMEOUT' });
  });

  test('tells a missing directory from a missing git', async () => {
    const cwd = ownFolder();
    await expect(runGit([command], { cwd: join(cwd, 'gone') })).rejects.toThrow('gone does not exist');
    vi.stubEnv('PATH', cwd);
    await expect(runGit([command], { cwd })).rejects.toThrow('git was not found');
  });
});
