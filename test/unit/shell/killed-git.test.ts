import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { git, runGit } from '../../../src/shell/git.ts';
import { ownFolder, PATH } from '../../support/shell/playground.ts';

afterEach(() => vi.unstubAllEnvs());

const REAL_TIME = { signal: 35, synchronous: 'a signal', asynchronous: 'signal 35' };

test.each([
  { signal: 9, synchronous: 'SIGKILL', asynchronous: 'SIGKILL' },
  ...(process.platform === 'linux' ? [REAL_TIME] : []),
])(
  'the partial output of a git that signal $signal kills is no result',
  async ({ asynchronous, signal, synchronous }) => {
    const cwd = ownFolder();
    writeFileSync(join(cwd, 'git'), `#!/bin/sh\necho half; kill -${signal} $$`, { mode: 0o700 });
    vi.stubEnv('PATH', `${cwd}:${PATH}`);
    expect(() => git(['status'], { cwd })).toThrow(`git: killed by ${synchronous}`);
    await expect(runGit(['status'], { cwd })).rejects.toThrow(`git status in ${cwd} was killed by ${asynchronous}`);
  },
);
