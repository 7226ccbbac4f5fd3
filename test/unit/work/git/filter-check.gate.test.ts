import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { checkRepository } from '#work/worktree/checkout/check.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

const FILES = { 'data/.gitattributes': '*.txt filter=a.b\n', 'data/z ü.txt': 'text\n', 'a.sh': 'cat\n' };

function withFilter(settings: Readonly<Record<string, string>>): TestRepository {
  const repository = TestRepository.withFiles(FILES);
  write(repository.top, { 'untracked.sh': 'cat\n' });
  for (const [name, value] of Object.entries(settings)) repository.git('config', `filter.a.b.${name}`, value);
  return repository;
}

const required = { required: 'true', smudge: 'cat', clean: 'cat' };

test.each([
  { why: 'its program is missing', settings: { ...required, smudge: 'no-such-program' }, cause: 'no-such-program' },
  { why: 'it cannot clean', settings: { ...required, clean: 'echo no key >&2; false' }, cause: 'no key' },
  { why: 'its process is missing', settings: { ...required, process: 'no-such-program' }, cause: 'no-such-program' },
  { why: 'it has no command', settings: { required: 'true' }, cause: 'a.b' },
  { why: 'it needs an untracked file', settings: { ...required, smudge: 'sh untracked.sh' }, cause: 'untracked.sh' },
])('a required filter is rejected if $why', async ({ cause, settings }) => {
  const { top } = withFilter(settings);
  const before = readdirSync(join(top, '.git'));
  const message = expect.stringMatching(`^git filter "a.b" of data/z ü.txt fails in a new worktree: .*${cause}`);
  await expect(checkRepository(top)).rejects.toMatchObject({ code: 'BAD_INPUT', message });
  expect(readdirSync(join(top, '.git'))).toEqual(before);
});

test.each([
  { why: 'works', settings: required },
  { why: 'is a tracked script', settings: { ...required, smudge: 'sh a.sh', clean: 'sh a.sh' } },
  { why: 'fails but is optional', settings: { smudge: 'false', clean: 'false' } },
  { why: 'is not configured', settings: {} },
])('a filter is accepted if it $why', async ({ settings }) => {
  expect((await checkRepository(withFilter(settings).top, { base: 'main' })).notes).toEqual([]);
});

test('a broken filter is accepted if no file has it', async () => {
  const repository = withFilter({});
  repository.git('config', 'filter.other.required', 'true');
  expect((await checkRepository(repository.top, { base: 'main' })).notes).toEqual([]);
});

test('a filter of info/attributes is checked in a bare repository', async () => {
  const repository = withFilter({});
  const bare = join(repository.folder, 'bare.git');
  repository.git('clone', '--quiet', '--bare', '--config=filter.local.required=true', '.', bare);
  write(bare, { 'info/attributes': 'a.sh filter=local\n' });
  await expect(checkRepository(bare)).rejects.toThrow('git filter "local" of a.sh');
});
