import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test, vi } from 'vitest';
import { gitPathSetting, gitSettings, runGit } from '#base/shell/git.ts';
import { lastValue } from '#base/shell/git-settings.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

let repository: TestRepository;

beforeEach(() => {
  repository = new TestRepository();
});

const colour = async (directory = repository.top) => lastValue(await gitSettings(directory), 'test.colour');
const RED = '[test]\n\tcolour = red\n';

test('git lists an unchanged configuration once', async () => {
  expect(await gitSettings(repository.top)).toBe(await gitSettings(repository.top));
});

test.each([
  { why: 'the repository', change: () => repository.git('config', 'test.colour', 'red') },
  { why: 'the global file', change: () => repository.git('config', '--global', 'test.colour', 'red') },
  { why: 'a file that did not exist', change: () => write(repository.folder, { 'git/config': RED }) },
  { why: 'the environment', change: () => vi.stubEnv('GIT_CONFIG_PARAMETERS', "'test.colour=red'") },
])('a change in $why applies at once', async ({ change }) => {
  expect(await colour()).toBeUndefined();
  change();
  expect(await colour()).toBe('red');
});

test('an included file applies once it exists and its condition holds', async () => {
  repository.git('config', 'includeIf.onbranch:other.path', '~/included');
  expect(await colour()).toBeUndefined();
  write(repository.folder, { included: RED });
  expect(await colour()).toBeUndefined();
  repository.git('symbolic-ref', 'HEAD', 'refs/heads/other');
  expect(await colour()).toBe('red');
});

test('the settings of one worktree apply only there', async () => {
  const linked = join(repository.folder, 'linked');
  repository.commit({ a: 'a' });
  repository.git('worktree', 'add', '--quiet', '--detach', linked);
  repository.git('config', 'extensions.worktreeConfig', 'true');
  expect([await colour(), await colour(linked)]).toEqual([undefined, undefined]);
  repository.in(linked, 'config', '--worktree', 'test.colour', 'red');
  expect([await colour(), await colour(linked)]).toEqual([undefined, 'red']);
});

test.each([
  { line: 'Colour', value: 'true' },
  { line: 'colour =', value: '' },
  { line: 'colour = "grün\\nfile:x"', value: 'grün\nfile:x' },
])('reads the line $line', async ({ line, value }) => {
  appendFileSync(join(repository.top, '.git/config'), `${RED}\t${line}\n\tother = 1\n`);
  expect(await colour()).toBe(value);
});

test('an invalid configuration is an error', async () => {
  await colour();
  appendFileSync(join(repository.top, '.git/config'), '[test\n');
  await expect(colour()).rejects.toThrow('bad config line');
});

test.each(['~/hooks', 'a b/hooks', ''])('the path "%s" is read as git reads it', async (path) => {
  repository.git('config', 'core.hooksPath', path);
  const expected = repository.git('config', '--type=path', 'core.hooksPath');
  expect(await gitPathSetting(repository.top, 'core.hookspath')).toBe(expected);
});

test('a filter that is configured later can open /dev/stderr', async () => {
  write(repository.top, { '.gitattributes': 'a filter=loud\n', a: 'a' });
  await runGit(['status'], { cwd: repository.top });
  repository.git('config', 'filter.loud.clean', 'echo cleaning >/dev/stderr && cat');
  repository.git('config', 'filter.loud.required', 'true');
  expect((await runGit(['add', 'a'], { cwd: repository.top })).output).toMatch(/^cleaning$/m);
});
