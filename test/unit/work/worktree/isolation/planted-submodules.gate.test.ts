import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { gitIn } from '#work/git/place.ts';
import { readPatch } from '#work/worktree/diff/task-work.ts';
import { nestedWork } from '#work/worktree/files/nested-repositories.ts';
import { detachSubmodules } from '#work/worktree/isolation/planted-submodules.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { withSubmodule } from '../../../../support/worktree/submodule.ts';

/** A worktree with a clone at `path`, whose filter creates the file `ran`. */
async function withFilterIn(path: string, filter = 'x') {
  const repository = withSubmodule();
  const worktree = await openWorktree({ ...repository.place, head: repository.git('rev-parse', 'HEAD') }, 't');
  onTestFinished(() => worktree.release());
  const ran = join(repository.top, 'ran');
  const sh = (script: string): string => repository.sh(worktree.path, script);
  sh(`git clone -q "$LIB" ${path}; cd ${path}; git config 'filter.${filter}.clean' 'touch ${ran}; cat'
    echo '* filter=${filter}' >.git/info/attributes; touch -t 202001010000 lib.txt`);
  return { hasRun: () => existsSync(ran), repository, sh, worktree };
}

test('git does not run the filter of a repository at the path of a submodule', async () => {
  const { hasRun, sh, worktree } = await withFilterIn('lib');
  sh('git init -q new; git init -q other; git config -f .gitmodules submodule.new.path new');
  await detachSubmodules(worktree);
  await gitIn(worktree, ['add', '--update']);
  await gitIn(worktree, ['status']);
  expect(hasRun()).toBe(false);
  const first = (path: string) => readdirSync(join(worktree.path, path))[0]?.replace(/-\w+$/, '');
  expect(['lib', 'new', 'other'].map(first)).toEqual(['.git.disabled', '.git.disabled', '.git']);
});

test('nor does the diff of a task whose agent is still working', async () => {
  const { hasRun, repository, sh } = await withFilterIn('lib');
  sh('echo work > work.txt');
  const patch = await readPatch({ id: 't', commit: null, worktree: repository.place }, repository.top);
  expect(patch?.text).toContain('+work');
  expect(hasRun()).toBe(false);
});

test.each([
  { why: 'has "=" in its name', filter: 'a=b', script: 'true' },
  {
    why: 'is configured in a common directory',
    filter: 'x',
    script: 'cp -R tmp/a/.git tmp/common; echo ../../common >tmp/a/.git/commondir; : >tmp/a/.git/config',
  },
])('the filter of a nested repository does not run if it $why', async ({ filter, script }) => {
  const { hasRun, sh, worktree } = await withFilterIn('tmp/a', filter);
  sh(script);
  await nestedWork(worktree);
  expect(hasRun()).toBe(false);
});
