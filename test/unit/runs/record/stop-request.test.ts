import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { swarmFolder } from '#base/state/state-layout.ts';
import { hasDiedUnasked, noteInterrupt } from '#runs/record/stop-request.ts';
import { lockRun } from '#swarm/data-dir/run-folder.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

test.each([
  { why: 'is alive', steps: [], isLost: false },
  { why: 'dies', steps: ['die'], isLost: true },
  { why: 'releases the run', steps: ['unlock'], isLost: false },
  { why: 'is interrupted, and then killed', steps: ['interrupt', 'die'], isLost: false },
] as const)('a follower that $why counts as lost: $isLost', ({ isLost, steps }) => {
  const folder = swarmFolder(join(new TestRepository().folder, 'run'));
  const interrupt = new AbortController();
  noteInterrupt(folder, interrupt.signal);
  const actions = {
    unlock: lockRun(folder),
    interrupt: () => interrupt.abort(),
    // With another start time, the lock belongs to an earlier process that had this pid.
    die: () => writeFileSync(join(folder.root, 'host/lock-1'), JSON.stringify({ pid: process.pid, begun: '1' })),
  };
  for (const step of steps) actions[step]();
  expect(hasDiedUnasked(folder)).toBe(isLost);
});
