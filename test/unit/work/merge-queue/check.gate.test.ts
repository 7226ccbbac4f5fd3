import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { TaskSpec } from '#domain/commands/command.ts';
import { changedFilesNotice } from '#domain/queue/queue-record.ts';
import { verifyOnce } from '#runs/result/verify-commit.ts';
import { PATH } from '../../../support/shell/playground.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

type Commands = Partial<Record<'directory' | 'setup' | 'verify', string>>;

/** A repository with the directory `units` beside it, and a function that checks its commit. */
function withSibling(files: Readonly<Record<string, string>> = {}) {
  const repository = TestRepository.withFiles({ 'app/a': '', ...files });
  const { folder, top } = repository;
  write(folder, { 'units/lib': '' });
  const base = repository.git('rev-parse', 'HEAD');
  return (commands: Commands) =>
    verifyOnce(base, {
      place: { repository: top, root: join(folder, 'my trees'), run: 'r1' },
      task: { id: 'a', env: {}, worktree: { run: 'r1', base, verify: 'true', ...commands } } as unknown as TaskSpec,
      environment: { PATH, HOME: folder },
      stateDir: '/s',
      verifyJobs: undefined,
      signal: new AbortController().signal,
      onOutput: () => undefined,
    });
}

test.each<Commands & { why: string; files?: Record<string, string> }>([
  { why: 'as it is written', setup: 'cat ../units/lib' },
  { why: 'by its resolved path', verify: 'cat "$(dirname "$PWD")/units/lib"' },
  { why: 'from the directory of the task', directory: 'app', verify: 'cat ../../units/lib' },
  { why: 'from another file', files: { 'app/b': 'cat ../../units/lib' }, verify: 'cd app && sh b' },
  {
    why: 'only as a package',
    files: { 'package.json': '{\n  "@shop/ui": "file:../units"\n}', run: 'test -e ../uni?s || ! echo "no @shop/ui"' },
    verify: 'sh run',
  },
])('a dependency outside the repository that a failure names $why has a remedy', async ({ files, ...commands }) => {
  const check = withSibling(files);
  const outcome = await check(commands);
  const reason = outcome.kind === 'failed' ? outcome.failure.reason : '';
  const remedy = /; \.\.\/units is outside the repository.*?"(.*)"/.exec(reason)?.[1];
  expect(await check({ ...commands, setup: `${remedy} && ${commands.setup ?? ':'}` })).toMatchObject({
    kind: 'passed',
  });
});

test.each([
  { why: 'the user lacks it too', verify: 'cat ../gone/lib' },
  { why: 'only the name of a directory is the same', verify: 'cat ../units/other' },
  { why: 'the failure does not name it', verify: 'false', files: { 'go.mod': 'replace a => ../units' } },
  { why: 'it is relative to a subdirectory', verify: 'echo units; false', files: { 'app/b': 'import "../units"' } },
])('a path is not blamed if $why', async ({ files, verify }) => {
  const outcome = await withSibling(files)({ verify });
  expect(outcome).toMatchObject({ failure: { whole: { reason: expect.stringMatching(/exit code 1$/) } } });
});

test.each([
  { why: 'changed and deleted files', verify: 'echo new >lock; rm app/a; touch output', files: ['app/a', 'lock'] },
  { why: 'no file that is written unchanged', verify: 'echo old >lock' },
  { why: 'no change of setup, which is undone', setup: 'echo new >lock' },
])('a pass names $why', async ({ files, ...commands }) => {
  const outcome = await withSibling({ lock: 'old\n' })(commands);
  expect(outcome.kind === 'passed' && outcome.notice).toBe(files && changedFilesNotice(files));
});
