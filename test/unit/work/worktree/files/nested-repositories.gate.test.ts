import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { closeWorktree } from '#work/worktree/cleanup/remove-worktree.ts';
import { existsElsewhere } from '#work/worktree/files/local-commits.ts';
import { attributeRepositories, nestedWork } from '#work/worktree/files/nested-repositories.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { locked, preparedOnce } from '../../../../support/worktree/prepared.ts';
import { TestRepository } from '../../../../support/worktree/repository.ts';
import { withSubmodule } from '../../../../support/worktree/submodule.ts';

const startedTask = preparedOnce(async () => {
  const repository = new TestRepository();
  const project = withSubmodule(repository);
  const released = await openWorktree({ ...repository.place, head: repository.git('rev-parse', 'HEAD') }, 't');
  released.release();
  return { project, released, repository };
});

async function opened() {
  const { project, released } = await startedTask();
  const worktree = await locked(released);
  const sh = (script: string): string => project.sh(worktree.path, script);
  const found = async () => (await nestedWork(worktree)).map(({ path, summary }) => `${path}: ${summary}`);
  return { ...project, worktree, sh, found };
}

const INIT = 'git submodule -q update --init';
const COMMIT = 'echo new >lib/lib.txt; git -C lib commit -qam new';

test.each([
  {
    why: 'changes that the configuration hides',
    script: `${INIT}; git config submodule.lib.ignore all; git -C lib config status.showUntrackedFiles no; touch lib/new`,
    work: 'lib: uncommitted changes (new)',
  },
  {
    why: 'a commit with a tag and a staged gitlink',
    script: `${INIT}; ${COMMIT}; git -C lib tag v9; git add lib`,
    work: 'lib: commits that exist nowhere else (HEAD, tags/v9)',
  },
  { why: 'a stash', script: `${INIT}; echo new >lib/lib.txt; git -C lib stash -q`, work: 'lib: a stash' },
  {
    why: 'a commit of which only the git directory is left',
    script: `${INIT}; ${COMMIT}; git submodule -q deinit -f lib`,
    work: 'lib: commits that exist nowhere else (HEAD)',
  },
  {
    why: 'files in a submodule that is not checked out',
    script: 'touch lib/new',
    work: 'lib: files, but is a submodule that is not checked out (new)',
  },
  {
    why: 'an ignored repository without commits',
    script: 'git init -q tmp/a; touch tmp/a/new',
    work: 'tmp/a: uncommitted changes (new)',
  },
  {
    why: 'a commit that was pushed only to a repository in the worktree',
    script: `${INIT}; ${COMMIT}; git init -q --bare tmp/r; cd lib; git remote add r ../tmp/r; git push -q r HEAD:refs/heads/x`,
    work: 'lib: commits that exist nowhere else (HEAD, remotes/r/x)',
  },
])('work keeps its worktree: $why', async ({ script, work }) => {
  const { found, sh, worktree } = await opened();
  sh(script);
  expect(await found()).toEqual([work]);
  expect(await closeWorktree(worktree)).toContain('was not removed: the nested repository');
});

test('untouched repositories, published commits and dependencies are no work', async () => {
  const { found, sh, worktree } = await opened();
  sh(`${INIT}; ${COMMIT}; git -C lib push -q origin HEAD:refs/heads/new
    git clone -q "$LIB" clone; git clone -q --depth 1 --branch off-branch "file://$LIB" tmp/shallow 2>&1
    git clone -q --no-checkout "$LIB" tmp/empty; git clone -q . tmp/self; git init -q empty; git worktree add -q --detach tmp/linked
    for d in node_modules/a env/src/a; do git init -q $d; touch $d/file; done; touch env/pyvenv.cfg`);
  expect(await found()).toEqual([]);
  expect(await closeWorktree(worktree)).toBeUndefined();
});

test('what setup does is no work, and a later setup takes none of the work', async () => {
  const { found, sh, top, worktree } = await opened();
  const setup = `${INIT}; echo $$ >lib/built; git init -q tmp/a; git -C tmp/a commit -q --allow-empty -m setup`;
  await attributeRepositories(worktree, async () => sh(setup));
  expect(await found()).toEqual([]);
  const commit = sh(`${COMMIT}; echo edit >>lib/built; git -C lib rev-parse HEAD`);
  await attributeRepositories(worktree, async () => sh(setup));
  expect(await found()).toEqual([
    `lib: uncommitted changes (built), commits that exist nowhere else (before-setup-${commit.slice(0, 12)})`,
  ]);
  worktree.release();
  expect((await cleanWorktrees(top)).kept).toMatchObject([{ task: 't', state: 'uncommitted' }]);
  await cleanWorktrees(top, { run: 'r1', force: true });
  expect(existsSync(worktree.path)).toBe(false);
});

test("the user's work in an included repository is not the agent's", async () => {
  const { git, place, sh, top } = withSubmodule();
  sh(top, 'echo tmp/ >.worktreeinclude; git init -q tmp/a; touch tmp/a/draft');
  const worktree = await openWorktree({ ...place, head: git('rev-parse', 'HEAD') }, 't');
  expect(existsSync(join(worktree.path, 'tmp/a/draft'))).toBe(true);
  expect(await nestedWork(worktree)).toEqual([]);
  worktree.release();
});

test("a filter in a nested repository's configuration does not run", async () => {
  const { found, sh, worktree } = await opened();
  sh(`git clone -q "$LIB" tmp/a; cd tmp/a; git config filter.x.clean 'touch ../ran; cat'
    echo '* filter=x' >.git/info/attributes; echo new >lib.txt`);
  expect(await found()).toEqual(['tmp/a: uncommitted changes (lib.txt)']);
  expect(existsSync(join(worktree.path, 'tmp/ran'))).toBe(false);
});

test('the remote of a submodule that is not checked out is asked for a commit', async () => {
  const { library, sh, worktree } = await opened();
  const commit = sh('cd "$LIB"; for n in 1 2; do git commit -q --allow-empty -m $n; done; git rev-parse HEAD~');
  expect(await existsElsewhere(worktree, 'lib', commit)).toBe(true);
  expect(await existsElsewhere(worktree, 'lib', '1'.repeat(40))).toBe(false);
  rmSync(library, { recursive: true });
  expect(await existsElsewhere(worktree, 'lib', commit)).toBe(false);
});
