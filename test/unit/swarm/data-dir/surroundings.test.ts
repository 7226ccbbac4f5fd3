import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { realPathOf } from '#base/shell/files.ts';
import { besideGit, locateProject } from '#base/state/state-layout.ts';
import { pathFrom, surroundingsOf } from '#swarm/data-dir/discovery.ts';

/**
 * outer/                 a repository with a swarm
 *   vendor/lib/          a clone, with a swarm of its own
 *   vendor/plain/        a clone without one
 *   sub/                 a submodule
 *   trees/two/           a worktree of outer
 *   link -> vendor/lib
 * three/                 another worktree of outer
 * loose/                 no repository, with a swarm
 *   inner/               a clone
 */
let home = '';

beforeAll(() => {
  home = realpathSync(mkdtempSync(join(tmpdir(), 'raft-manager-test-')));
  const git = (cwd: string, ...args: string[]) => {
    const settings = ['user.name=a', 'user.email=a@example.com', 'protocol.file.allow=always'];
    const flags = settings.flatMap((setting) => ['-c', setting]);
    execFileSync('git', [...flags, ...args], { cwd: join(home, cwd), stdio: 'pipe' });
  };
  mkdirSync(join(home, 'origin'));
  git('origin', 'init', '--quiet');
  git('origin', 'commit', '--quiet', '--allow-empty', '--message', 'x');
  for (const clone of ['outer', 'outer/vendor/lib', 'outer/vendor/plain', 'loose/inner']) {
    git('.', 'clone', '--quiet', 'origin', clone);
  }
  git('outer', 'submodule', '--quiet', 'add', join(home, 'origin'), 'sub');
  git('outer', 'worktree', 'add', '--quiet', 'trees/two');
  git('outer', 'worktree', 'add', '--quiet', '../three');
  for (const project of ['outer/.git', 'outer/vendor/lib/.git', 'loose'])
    mkdirSync(join(home, project, '.raft-manager'));
  symlinkSync('vendor/lib', join(home, 'outer/link'));
});

afterAll(() => rmSync(home, { recursive: true, force: true }));

/** As macOS resolves a path on a disk that ignores case. */
function onDiskWithoutCase(path: string): string {
  return realpathSync(path.replace(/OUTER|SRC|VENDOR/g, (name) => name.toLowerCase()));
}

/** Who is asked about a file by a session in `cwd`, and under which paths. */
function asked(file: string, cwd: string, dir?: string): Record<string, readonly string[]> {
  const real = realPathOf(join(home, file), onDiskWithoutCase);
  const own = locateProject(dir === undefined ? undefined : join(home, dir), {}, join(home, cwd));
  const { ownTops, others } = surroundingsOf(dirname(real), own);
  return Object.fromEntries(
    [{ project: own, tops: ownTops }, ...others].map(({ project, tops }) => [
      relative(home, dirname(besideGit(project.state))),
      tops.map((top) => pathFrom(top, real)),
    ]),
  );
}

describe('a file is known to every repository around it', () => {
  test.each([
    {
      why: 'in one repository',
      file: 'outer/src/a.ts',
      cwd: 'outer/vendor',
      expected: { outer: ['src/a.ts'] },
    },
    {
      why: 'in a clone without a swarm',
      file: 'outer/vendor/plain/a.ts',
      cwd: 'outer',
      expected: { outer: ['vendor/plain/a.ts'] },
    },
    {
      why: 'in a clone with its own',
      file: 'outer/vendor/lib/new/a.ts',
      cwd: 'outer',
      expected: { outer: ['vendor/lib/new/a.ts'], 'outer/vendor/lib': ['new/a.ts'] },
    },
    {
      why: 'for a session in the clone',
      file: 'outer/vendor/lib/a.ts',
      cwd: 'outer/vendor/lib',
      expected: { 'outer/vendor/lib': ['a.ts'], outer: ['vendor/lib/a.ts'] },
    },
    {
      why: 'through a link',
      file: 'outer/link/a.ts',
      cwd: 'outer',
      expected: { outer: ['vendor/lib/a.ts'], 'outer/vendor/lib': ['a.ts'] },
    },
    {
      why: 'on a disk that ignores case',
      file: 'OUTER/VENDOR/lib/a.ts',
      cwd: 'outer',
      expected: { outer: ['vendor/lib/a.ts'], 'outer/vendor/lib': ['a.ts'] },
    },
    { why: 'in a submodule', file: 'outer/sub/a.ts', cwd: 'outer', expected: { outer: ['sub/a.ts'] } },
    {
      why: 'in a worktree inside, by both paths',
      file: 'outer/trees/two/a.ts',
      cwd: 'outer',
      expected: { outer: ['a.ts', 'trees/two/a.ts'] },
    },
    { why: 'in a worktree elsewhere', file: 'three/a.ts', cwd: 'outer', expected: { outer: ['a.ts'] } },
    { why: 'for a session in a worktree', file: 'outer/a.ts', cwd: 'three', expected: { outer: ['a.ts'] } },
    {
      why: 'in a clone within a folder without git',
      file: 'loose/inner/a.ts',
      cwd: 'loose/inner',
      expected: { 'loose/inner': ['a.ts'], loose: ['inner/a.ts'] },
    },
    { why: 'outside of all', file: 'a.ts', cwd: 'outer', expected: { outer: [] } },
    {
      why: 'in another repository than the session',
      file: 'loose/inner/a.ts',
      cwd: 'outer',
      expected: { outer: [], loose: ['inner/a.ts'] },
    },
  ])('$why', ({ file, cwd, expected }) => {
    expect(asked(file, cwd)).toEqual(expected);
  });

  test('where the state folder lies elsewhere, by all its paths', () => {
    expect(asked('outer/vendor/plain/a.ts', 'outer', 'elsewhere/state')).toEqual({
      elsewhere: ['a.ts', 'vendor/plain/a.ts'],
      outer: ['vendor/plain/a.ts'],
    });
  });

  test('where it lies elsewhere and there is no repository, from the project', () => {
    expect(asked('plain/src/a.ts', 'plain', 'elsewhere/state')).toEqual({ elsewhere: ['src/a.ts'] });
    expect(asked('a.ts', 'plain', 'elsewhere/state')).toEqual({ elsewhere: [] });
  });

  test('a .git that leads nowhere hides nothing', () => {
    mkdirSync(join(home, 'outer/broken'));
    writeFileSync(join(home, 'outer/broken/.git'), 'gitdir: /nowhere\n');
    expect(asked('outer/broken/a.ts', 'outer')).toEqual({ outer: ['broken/a.ts'] });
  });
});
