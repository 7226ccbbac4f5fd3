import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { listArchives } from '#work/worktree/files/archive.ts';
import { read, write } from '../../../../support/worktree/repository.ts';
import { withSubmodule } from '../../../../support/worktree/submodule.ts';
import { type Script, WorktreeSwarm } from '../worktree-swarm.ts';

const files = { '.gitignore': 'tmp/\n' };
const writes =
  (written: Readonly<Record<string, string>>, answer = ''): Script =>
  ({ cwd }) => {
    write(cwd, written);
    return answer;
  };

test('a merged task has its ignored files archived, except build output', async () => {
  const steps = { setup: 'mkdir -p tmp; echo 1 >tmp/config; echo 1 >tmp/made', verify: 'echo $$ >tmp/built' };
  const swarm = new WorktreeSwarm({ files, ...steps });
  const { a } = await swarm.work({ a: writes({ 'b.txt': '', 'tmp/notes': 'n', 'tmp/built': '', 'tmp/config': '2' }) });
  await swarm.stop('agent-1');
  const [{ task: _task, ...archive } = { task: '' }] = await listArchives(swarm.repository.top, 'r1');
  expect(archive).toMatchObject({ files: 2, bytes: 2, paths: ['tmp/config', 'tmp/notes'] });
  expect([a?.merged, a?.archived]).toEqual([true, archive]);
  expect(existsSync(join(swarm.repository.place.root, 'r1', 'a'))).toBe(false);
});

test('a task without changes names its archive', async () => {
  const swarm = new WorktreeSwarm({ files });
  const { a } = await swarm.work({ a: writes({ 'tmp/report': 'r' }, 'NO CHANGES: see the report') });
  expect(read(a?.archived?.location ?? '', 'tmp/report')).toBe('r');
});

test("an ignored file is archived before another task's file replaces it", async () => {
  const swarm = new WorktreeSwarm({ files, agents: 2 });
  const task =
    (own: string): Script =>
    ({ cwd }, round) => {
      write(cwd, {
        'a.txt': round === 1 ? own : 'both',
        ...(round === 1 && { [`tmp/${own}`]: 'tracked', [`tmp/${1 - Number(own)}`]: own }),
      });
      swarm.repository.in(cwd, 'add', '--force', `tmp/${own}`);
      return '';
    };
  const { a, b } = await swarm.work({ a: task('0'), b: task('1') });
  expect([a?.merged, b?.merged]).toEqual([true, true]);
  expect([read(a?.archived?.location ?? '', 'tmp/1'), read(b?.archived?.location ?? '', 'tmp/0')]).toEqual(['0', '1']);
});

function submoduleSwarm() {
  const swarm = new WorktreeSwarm();
  const { git, sh, top } = withSubmodule(swarm.repository);
  const worktree = { run: 'r1', base: git('rev-parse', 'HEAD'), setup: 'git submodule -q update --init' };
  const runs =
    (script: string): Script =>
    ({ cwd }) =>
      sh(cwd, script);
  return { git, runs, sh, swarm, top, worktree };
}

test('a commit in a submodule goes back to the agent, then to review, and stays', async () => {
  const { runs, sh, swarm, top, worktree } = submoduleSwarm();
  const { a } = await swarm.work({ a: runs('git -C lib commit -q --allow-empty -m mine') }, { a: { worktree } });
  expect(swarm.told.get('a')).toEqual([undefined, expect.stringContaining('lib has commits that exist nowhere else')]);
  expect(a).toMatchObject({ state: 'parked', code: 'COMMIT_REFUSED', reason: expect.stringContaining('lib has') });
  await swarm.stop('agent-1');
  const { kept } = await cleanWorktrees(top);
  expect(sh(kept[0]?.path ?? '', 'git -C lib log -1 --format=%s')).toBe('mine');
});

test.each([
  { why: 'checked it out without setup', stage: 'test -e lib/.git || git submodule -q update --init', hasSetup: false },
  { why: 'stages everything', stage: 'git add --all', hasSetup: true },
])(
  'an update of a submodule lands without clones, and stays when a concurrent task $why',
  async ({ hasSetup, stage }) => {
    const { git, runs, sh, swarm, top, worktree } = submoduleSwarm();
    const newer = sh(top, 'cd "$LIB"; git commit -q --allow-empty -m newer; git rev-parse HEAD');
    const clones = 'git clone -q "$LIB" clone; git init -q empty';
    const bump = runs(`echo bump >a.txt; git -C lib checkout -q ${newer}; ${clones}; touch lib/a.log`);
    // The first attempt of `b` sets up its worktree before the update; the second conflicts with it.
    const other: Script = ({ cwd }, round) =>
      round === 1 ? { outcome: 'failed', reason: 'later', next: 'park' } : sh(cwd, `echo ${round} >a.txt; ${stage}`);
    await swarm.work({ b: other }, { b: { worktree: hasSetup ? worktree : { run: 'r1', base: worktree.base } } });
    await swarm.work({ a: bump }, { a: { worktree } });
    await swarm.execute({ kind: 'retry', taskId: 'b' });
    const { a, b } = await swarm.settled();
    expect(swarm.told.get('b')?.at(-1)).toContain('conflict');
    expect([a?.merged, b?.merged, a?.archived?.paths]).toEqual([true, true, ['lib/a.log']]);
    expect(git('ls-tree', 'raft/r1/result', 'lib', 'clone', 'empty')).toBe(`160000 commit ${newer}\tlib`);
  },
);
