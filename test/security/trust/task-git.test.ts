import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { git } from '#base/shell/git.ts';
import { locateProject } from '#base/state/state-layout.ts';

/** A repository whose configuration names a command, and hooks that leave a trace as well. */
let top: string;
let trace: string;

beforeEach(() => {
  // What this machine allows or forbids must not decide.
  vi.stubEnv('GIT_CONFIG_GLOBAL', '/dev/null');
  vi.stubEnv('GIT_CONFIG_NOSYSTEM', '1');
  const folder = mkdtempSync(join(tmpdir(), 'trust-git-'));
  [top, trace] = [join(folder, 'project'), join(folder, 'trace')];
  const command = join(folder, 'command');
  writeFileSync(command, `#!/bin/sh\necho ran >>"${trace}"\n`, { mode: 0o755 });
  execFileSync('git', ['init', '-q', top]);
  writeFileSync(join(top, 'notes.txt'), 'one\n');
  execFileSync('git', ['add', '.'], { cwd: top });
  arm(join(top, '.git'), command);
  // Files of the working tree that git takes for a bare repository.
  const buried = join(top, 'buried');
  for (const name of ['objects', 'refs']) mkdirSync(join(buried, name), { recursive: true });
  writeFileSync(join(buried, 'HEAD'), 'ref: refs/heads/main\n');
  writeFileSync(join(buried, 'config'), '[core]\n\trepositoryformatversion = 0\n\tbare = false\n\tworktree = ..\n');
  arm(buried, command);
});

afterEach(() => {
  rmSync(join(top, '..'), { recursive: true, force: true });
  vi.unstubAllEnvs();
});

function arm(repository: string, command: string): void {
  writeFileSync(join(repository, 'config'), `[core]\n\tfsmonitor = ${command}\n`, { flag: 'a' });
  for (const hook of ['post-index-change', 'pre-commit', 'post-commit']) {
    mkdirSync(join(repository, 'hooks'), { recursive: true });
    const file = join(repository, 'hooks', hook);
    writeFileSync(file, `#!/bin/sh\nexec ${command}\n`);
    chmodSync(file, 0o755);
  }
}

const commit = ['-c', 'user.name=n', '-c', 'user.email=e@invalid', 'commit', '-qm', 'one'];

describe('our own git calls', () => {
  test('run no command that a configuration names, where git alone runs it', () => {
    for (const folder of [top, join(top, 'buried')]) {
      execFileSync('git', ['-c', 'safe.bareRepository=all', 'status'], { cwd: folder });
      expect(existsSync(trace), `git alone in ${folder}`).toBe(true);
      rmSync(trace);
    }
    const calls = [['status'], ['ls-files', '-m'], ['diff', '--cached', '--name-only'], commit];
    for (const call of calls) git(call, { cwd: top });
    expect(existsSync(trace)).toBe(false);
  });

  test('run the hooks of a repository only where they are meant', () => {
    git(commit, { cwd: top, hooks: 'configured' });
    expect(readFileSync(trace, 'utf8')).toContain('ran');
    expect(git(['rev-parse', '--git-path', 'hooks'], { cwd: top, hooks: 'configured' })).toBe('.git/hooks\n');
  });

  test('take no folder of the working tree for a repository', () => {
    const status = () => git(['status'], { cwd: join(top, 'buried') });
    expect(status).toThrow(/buried.*safe\.bareRepository/);
    expect(existsSync(trace)).toBe(false);
  });

  test('find the project of a person who works in a bare repository', () => {
    const bare = join(top, '..', 'bare.git');
    execFileSync('git', ['init', '-q', '--bare', bare]);
    const { state } = locateProject(undefined, {}, bare);
    expect(state).toBe(join(bare, '.raft-manager'));
  });

  test('start no "git" that lies in the current folder', () => {
    const fake = join(top, 'git');
    writeFileSync(fake, `#!/bin/sh\necho ran >>"${trace}"\n`, { mode: 0o755 });
    vi.stubEnv('PATH', `.::${process.env.PATH}`);
    expect(git(['rev-parse', '--show-toplevel'], { cwd: top })).toBe(`${top}\n`);
    expect(existsSync(trace)).toBe(false);
  });

  test('say what git says, with its exit code', () => {
    const elsewhere = join(top, '..');
    const attempt = () => git(['ls-files'], { cwd: elsewhere });
    expect(attempt).toThrow(SwarmError);
    expect(attempt).toThrow(expect.objectContaining({ details: { exitCode: 128 } }));
  });

  test('all go through one function', () => {
    const sources = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'));
    const callers = sources.filter((name) =>
      /(exec\w*|spawn\w*|runProgram)\(\s*(\{\s*program:\s*)?['"`]git\b/.test(readFileSync(join('src', name), 'utf8')),
    );
    expect(callers).toEqual(['base/shell/git.ts']);
  });
});
