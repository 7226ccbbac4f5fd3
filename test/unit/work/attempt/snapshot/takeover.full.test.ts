import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type Script, WorktreeSwarm } from '../worktree-swarm.ts';
import { relay, sh } from './relay.ts';

const DONE = { state: 'completed', failures: 0 };
const STATUS = 'git status --porcelain';
const LIMIT = { outcome: 'failed', hold: { code: 'USAGE_LIMIT', until: Date.UTC(2100, 0), reason: 'limit' } } as const;

test.each([
  { why: 'a run of an earlier release only hands its work over', pushUnfinished: undefined, found: 'a.txt\nb' },
  { why: 'with `pushUnfinished: false`, nothing unfinished leaves', pushUnfinished: false, found: 'a.txt' },
])('$why', async ({ found, pushUnfinished }) => {
  const { does, inTurn, remote, seen, swarm, tick } = relay({ pushUnfinished });
  await swarm.work({
    one: inTurn(
      does('echo 1 >b', () => tick().then(() => LIMIT)),
      does('ls; echo 1 >c'),
    ),
  });
  expect(seen).toEqual(['', found]);
  expect(sh(remote, 'git for-each-ref refs/raft-manager')).toBe('');
});

test('a task of the default run hands over nothing that the pre-commit hook has not seen', async () => {
  const swarm = new WorktreeSwarm({ agents: 2, machines: 'several', files: { 'hooks/pre-commit': '' } });
  const clones = [swarm.repository.top, join(swarm.repository.folder, 'clone-2')];
  for (const cwd of clones) sh({ cwd }, 'git config core.hooksPath hooks');
  const { one } = await swarm.work({
    one: (call, round) => (round === 1 ? sh(call, 'echo 1 >b') || LIMIT : sh(call, 'echo 1 >c; ls; echo DONE')),
  });
  expect(one?.output).toBe('c\nhooks\nDONE');
});

test('a branch that was pushed after the snapshot counts, also against older work in the worktree', async () => {
  const { die, dieAtOnce, does, inTurn, seen, swarm } = relay({ verify: 'test ! -e b -o -e c' });
  const { one } = await swarm.work({
    one: inTurn(does('echo 1 >b', die), does('echo 2 >b'), dieAtOnce, does(`${STATUS}; cat b; echo 1 >c`)),
  });
  expect(one).toMatchObject(DONE);
  expect(seen.at(-1)).toBe('2');
});

test('a worktree that is later than the snapshot stays as it is', async () => {
  const { dieAtOnce, does, inTurn, seen, swarm, tick } = relay();
  const continues: Script = (call, round) => tick().then(() => does('echo 2 >b', dieAtOnce)(call, round));
  await swarm.work({ one: inTurn(does('echo 1 >b', continues), does('cat b', dieAtOnce), does('cat b')) });
  expect(seen.slice(2)).toEqual(['1', '2']);
});

test('unfinished work that breaks `setup` reaches the next author', async () => {
  const { die, does, inTurn, swarm } = relay({ setup: '! grep broken a.txt', setupInputs: ['a.txt'] });
  const { one } = await swarm.work({ one: inTurn(does('echo broken >a.txt', die), does('echo good >a.txt')) });
  expect(one).toMatchObject(DONE);
  expect(swarm.told.get('one')?.[1]).toMatch(/unfinished and unchecked.*broken/s);
});

test('work continues from its own start after the result has moved, and nothing is archived', async () => {
  const { die, does, inTurn, remote, seen, swarm } = relay();
  const diesAfterOther: Script = async (call, round) => {
    await expect.poll(() => swarm.log.state('r1/other')).toBe('completed');
    return die(call, round);
  };
  const other: Script = async (call) => {
    await expect.poll(() => seen.length).toBe(1);
    return sh(call, 'echo other >a.txt; echo DONE');
  };
  const { one } = await swarm.work({ one: inTurn(does('echo one >b', diesAfterOther), does(STATUS)), other });
  expect(seen[1]).toBe('?? b');
  expect(one?.archived).toBeUndefined();
  expect(sh(remote, 'git show raft/r1/result:{a.txt,b}')).toBe('other\none');
});

test('a push that hangs does not keep finished work from being merged', async () => {
  const { does, remote, swarm, timers } = relay({ agents: 1 });
  const hook = '#!/bin/sh\nif grep -q snapshot; then mkfifo blocked; cat blocked; fi';
  sh(remote, `echo '${hook}' >hooks/pre-receive; chmod +x hooks/pre-receive`);
  const working = swarm.work({ one: does('echo 1 >b') });
  await expect.poll(() => sh(remote, 'ls')).toContain('blocked');
  timers.emit('after 30000 ms');
  expect((await working).one).toMatchObject(DONE);
});
