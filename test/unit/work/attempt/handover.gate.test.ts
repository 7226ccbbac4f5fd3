import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { UNFINISHED_NOTE } from '#work/attempt/worker/handover.ts';
import type { ExecutionResult } from '#work/executors/port.ts';
import { write } from '../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from './worktree-swarm.ts';

const SHARED = { agents: 2, machines: 'several', isShared: true } as const;

const LIMIT: Partial<ExecutionResult> = {
  outcome: 'failed',
  hold: { code: 'USAGE_LIMIT', until: Date.UTC(2100, 0), reason: 'limit reached' },
};

/** The first machine writes `files` and reaches its limit. The second one finishes the task, and notes what it found. */
async function handOver(swarm: WorktreeSwarm, files: Readonly<Record<string, string>>) {
  const found: string[] = [];
  const script: Script = ({ cwd, instanceId, notes }) => {
    write(cwd, instanceId === 'agent-1' ? files : { 'second.txt': 'second\n' });
    if (instanceId === 'agent-1') return LIMIT;
    found.push(...Object.keys(files).filter((name) => existsSync(join(cwd, name))), ...notes.map(({ text }) => text));
    return 'Done.\nCOMMIT: Add both halves';
  };
  const { one } = await swarm.work({ one: script });
  expect(one).toMatchObject({ state: 'completed', failures: 0, machine: 'host-agent-2' });
  const inRemote = (...args: string[]) => swarm.repository.in(join(swarm.repository.folder, 'origin.git'), ...args);
  return { found, inRemote };
}

test('after a hold, another machine continues from the uncommitted work, which a hook would reject', async () => {
  const swarm = new WorktreeSwarm(SHARED);
  writeFileSync(join(swarm.repository.top, '.git/hooks/pre-commit'), '#!/bin/sh\ntest -f second.txt', { mode: 0o755 });
  const { found, inRemote } = await handOver(swarm, { 'first.txt': 'first\n' });
  expect(found).toEqual(['first.txt', UNFINISHED_NOTE]);
  expect(inRemote('ls-tree', '--name-only', 'raft/r1/result')).toBe('a.txt\nfirst.txt\nsecond.txt');
  expect(inRemote('log', '--format=%s', 'main..raft/r1/result')).toBe('Add both halves');
});

test('unfinished work with a secret stays on its machine', async () => {
  const secret = `ghp_${'a1B2c3D4e5F6'.repeat(3)}`;
  const { found, inRemote } = await handOver(new WorktreeSwarm(SHARED), { 'config.js': `token = '${secret}';\n` });
  expect(found).toEqual([UNFINISHED_NOTE, expect.stringMatching(/^The unfinished work was not pushed.*config\.js: /)]);
  expect(inRemote('cat-file', '--batch-all-objects', '--batch')).not.toContain(secret);
});

test('a machine whose agent fails at once costs no attempt, and stands aside', async () => {
  const swarm = new WorktreeSwarm(SHARED);
  const script: Script = ({ cwd, instanceId, taskId }) => {
    if (instanceId === 'agent-1') return { outcome: 'failed', reason: 'no such program' };
    write(cwd, { [taskId]: 'x' });
    return 'done';
  };
  const ids = ['a', 'b', 'c', 'd', 'e'];
  const tasks = await swarm.work(
    Object.fromEntries(ids.map((id) => [id, script])),
    Object.fromEntries(ids.map((id) => [id, { retries: 0 }])),
  );
  expect(Object.values(tasks)).toMatchObject(ids.map(() => ({ state: 'completed', failures: 0 })));
  expect(swarm.log.machine.holds).toMatchObject([
    { code: 'FAILING', reason: expect.stringMatching(/no such program/) },
  ]);
});
