import { expect, test } from 'vitest';
import { RESTORED_WORK } from '#prompts/feedback.ts';
import { madeUpToken } from '../../../../support/worktree/made-up-secrets.ts';
import { read } from '../../../../support/worktree/repository.ts';
import type { Script } from '../worktree-swarm.ts';
import { relay, sh } from './relay.ts';

const DONE = { state: 'completed', failures: 0 };
const STATUS = 'git status --porcelain';

test('each author gets the latest work as uncommitted changes, also on a machine that has older work', async () => {
  const { die, does, inTurn, remote, seen, swarm } = relay({ history: 'merge' });
  const { one } = await swarm.work({
    one: inTurn(
      does(`echo ${madeUpToken()} >key; echo 1 >b; rm a.txt; git add .; git commit -qm Private`, die),
      does(`${STATUS}; mv b c`, die),
      does(STATUS),
    ),
  });
  expect(one).toMatchObject({ ...DONE, machine: 'host-agent-1' });
  expect(seen).toEqual(['', ' D a.txt\n?? b', ' D a.txt\n?? c']);
  expect(swarm.told.get('one')).toEqual([undefined, RESTORED_WORK, RESTORED_WORK]);
  expect(sh(remote, 'git ls-tree --name-only raft/r1/result')).toBe('c');
  expect(sh(remote, 'git log --branches')).not.toMatch(/Unfinished|Private/);
  expect(sh(remote, 'git cat-file --batch-all-objects --batch')).not.toContain(madeUpToken());
  expect(read(one?.archived?.location ?? '', 'superseded.patch')).toContain(madeUpToken());
});

test('a conflict continues with its resolutions so far, and cannot pass unresolved', async () => {
  const { die, does, inTurn, remote, seen, swarm } = relay({ files: { a: '0\n', b: '0\n' } });
  const afterOther: Script = async () => {
    await expect.poll(() => swarm.log.state('r1/other')).toBe('completed');
    return 'DONE';
  };
  const other: Script = async (call) => {
    await expect.poll(() => seen.length).toBe(1);
    return sh(call, 'echo other | tee a b >c; echo DONE');
  };
  const { one } = await swarm.work({
    one: inTurn(
      does('echo one | tee a >b', afterOther),
      does(`echo both >a; echo ${madeUpToken()} >c`, die),
      does('cat a c'),
      does('echo both >b'),
    ),
    other,
  });
  expect(one).toMatchObject(DONE);
  expect(seen[2]).toBe('both\nother');
  expect(swarm.told.get('one')?.[3]).toMatch(/Conflict markers remain in \W?b/);
  expect(sh(remote, 'git show raft/r1/result:{a,b,c}')).toBe('both\nboth\nother');
});

test("a second pass continues with its edits, which never become the author's", async () => {
  const executors = ['claude-code', 'claude-code'];
  const { die, dieAtOnce, does, inTurn, remote, seen, swarm } = relay({
    secondPass: true,
    executors,
    verify: 'test ! -e b -o -e c',
  });
  const { one } = await swarm.work({
    one: inTurn(
      does('echo author >b'),
      does('echo pass >b', die),
      does(`${STATUS}; cat b`, () => 'BLOCKED: giving up'),
      does('cat b', dieAtOnce),
      does('cat b; echo 1 >c'),
    ),
  });
  expect(one).toMatchObject({ ...DONE, secondPass: { state: 'not-done' } });
  expect(seen.slice(2)).toEqual([' M b\npass', 'author', 'author']);
  expect(sh(remote, 'git show raft/r1/result:b')).toBe('author');
});

test('a remote that refuses snapshots costs one note', async () => {
  const { does, remote, swarm, tick } = relay({ agents: 1 });
  sh(remote, 'git config receive.hideRefs refs/raft-manager');
  const { one } = await swarm.work({ one: does('echo 1 >b', () => tick().then(() => 'DONE')) });
  expect(one).toMatchObject(DONE);
  expect(swarm.told.get('one')).toEqual([undefined]);
  expect(swarm.log.machine.tasks.get('r1/one')?.notes).toMatchObject([
    { text: expect.stringMatching(/^No snapshot was pushed.*rejected a push/) },
  ]);
});
