import { execFileSync } from 'node:child_process';
import { open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Execution } from '#work/executors/port.ts';
import { write } from '../../../../support/worktree/repository.ts';
import { WorktreeSwarm } from '../worktree-swarm.ts';

test('setup, the agent and the reviewer see an election and a budget from the time of the pre hook', async () => {
  const swarm = new WorktreeSwarm({ preHook: 'cat ~/pipe', setup: 'echo "$RAFT_TERM" > ~/term', review: {} });
  const home = swarm.repository.folder;
  execFileSync('mkfifo', [join(home, 'pipe')]);
  const executions: Execution[] = [];
  const settled = swarm.work({
    t: (execution) => {
      executions.push(execution);
      write(execution.cwd, { 'a.txt': 'changed\n' });
      return { structured: { verdict: 'approve', summary: 'fine', comments: [] } };
    },
  });

  // The hook runs for as long as the pipe is open.
  const pipe = await open(join(home, 'pipe'), 'w');
  swarm.term = 2;
  await swarm.execute({ kind: 'configure', maxCostMicros: 5 });
  await pipe.close();

  expect((await settled).t).toMatchObject({ state: 'completed' });
  const current = { environment: { RAFT_TERM: '2' }, swarmBudget: { maxCostMicros: 5 } };
  expect(executions).toMatchObject([current, current]);
  expect(await readFile(join(home, 'term'), 'utf8')).toBe('2\n');
});
