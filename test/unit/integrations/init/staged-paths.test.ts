import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { stagedPaths } from '#integrations/init/staged-paths.ts';
import { ownFolder } from '../../../support/shell/playground.ts';

let folder = '';

function git(...args: readonly string[]): void {
  const identity = ['-c', 'user.name=a', '-c', 'user.email=a@example.com'];
  execFileSync('git', [...identity, ...args], { cwd: folder, stdio: 'ignore' });
}

function write(name: string, lines: readonly string[]): void {
  writeFileSync(join(folder, name), lines.map((line) => `${line}\n`).join(''));
}

beforeEach(() => {
  folder = ownFolder();
  vi.stubEnv('GIT_CONFIG_GLOBAL', '/dev/null');
  git('init', '--quiet');
  git('symbolic-ref', 'HEAD', 'refs/heads/main');
});
afterEach(() => {
  vi.unstubAllEnvs();
});

test('lists all staged files, in the first commit and later ones, with both names of renamed ones', () => {
  write('a', ['1']);
  git('add', '.');
  expect(stagedPaths(folder)).toEqual(['a']);
  git('commit', '-m', 'a');
  git('mv', 'a', 'b');
  write('c', ['not staged']);
  expect(stagedPaths(folder)).toEqual(['a', 'b']);
});

test('lists only files edited for the merge in the commit that ends it', () => {
  const numbers = Array.from({ length: 9 }, (_, at) => `${at}`);
  for (const name of ['carried', 'combined', 'conflict', 'edited']) write(name, numbers);
  git('add', '.');
  git('commit', '-m', 'base');
  git('checkout', '-b', 'theirs');
  write('carried', ['theirs']);
  write('combined', [...numbers, 'theirs']);
  write('conflict', ['theirs']);
  write('edited', [...numbers, 'theirs']);
  git('commit', '-am', 'theirs');
  git('checkout', '-b', 'ours', 'main');
  write('combined', ['ours', ...numbers]);
  write('conflict', ['ours']);
  write('edited', ['ours', ...numbers]);
  git('commit', '-am', 'ours');
  expect(() => git('merge', 'theirs')).toThrow();
  write('conflict', ['both']);
  write('edited', ['ours', 'more', ...numbers, 'theirs']);
  git('add', '.');
  expect(stagedPaths(folder)).toEqual(['conflict', 'edited']);
});
