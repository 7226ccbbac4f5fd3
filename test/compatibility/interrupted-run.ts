import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Answers } from '../../src/index.ts';
import { eventually, hideAddresses, leaseOn, placeIn, tasksOf, USAGE, withSwarm } from './driver.ts';
import type { Place, Release } from './release.ts';

export interface InterruptedRunFacts {
  /** Names the branches and the folder of the worktrees. */
  readonly run: string;
  /** Just before the interruption. */
  readonly tasks: readonly Answers['task'][];
}

/** `long` has an uncommitted file when it is interrupted, and ends only if its next attempt finds that. */
const PLAN = `workspace: worktree
verify: "! grep -qs undecided colour.txt"
into: main
tasks:
  - { id: early, run: echo early > early.txt, priority: critical }
  - { id: colour, prompt: Choose a colour., priority: high }
  - { id: broken, run: exit 1, retries: 0, priority: high }
  - { id: after, run: cp colour.txt copy.txt, dependsOn: [colour] }
  - id: long
    run: if [ -e long.txt ]; then echo resumed >> long.txt; else echo begun > long.txt; touch "$HOME/begun"; exec sleep 600; fi
    priority: low
`;

/** Its work fails `verify` until a person has answered. */
const AGENT = `if grep -q Blue; then echo blue; else echo undecided; fi > colour.txt
echo "wrote colour.txt"
`;

/** For commands in the repository of the run, with the default state folder. */
export function placeOfRun(folder: string): Required<Place> {
  return { ...placeIn(folder, { RAFT_MANAGER_DIR: undefined }), cwd: join(folder, 'repository') };
}

/** A run in worktrees after Ctrl-C, with a merged, a parked, a failed, a waiting and an interrupted task. */
export async function recordInterruptedRun(release: Release, folder: string): Promise<InterruptedRunFacts> {
  const place = placeOfRun(folder);
  createRepository(place.cwd);
  writeFileSync(join(folder, 'plan.yaml'), PLAN);
  const running = release.start(['run', '../plan.yaml', '--agents', '1', '--executor', 'exec: sh agent.sh'], place);
  try {
    await eventually('the last task to start', async () => existsSync(join(folder, 'begun')));
    return await withSwarm(release, join(place.cwd, '.raft-manager'), async (swarm) => {
      const tasks = await eventually('the other tasks to end', async () => {
        const found = await tasksOf(swarm);
        const states = found.map((task) => task?.state).sort();
        return states.join() === 'completed,failed,parked,queued,running' && found;
      });
      // A run stores its costs only if a task has any.
      await swarm.execute({ kind: 'save-turn', ...(await leaseOn(swarm, 'long')), turn: 1, usage: USAGE });
      await hideAddresses(swarm);
      return { run: tasks[0]?.worktree?.run ?? '', tasks };
    });
  } finally {
    running.signal('SIGINT');
    await running.ended;
  }
}

function createRepository(top: string): void {
  mkdirSync(top);
  writeFileSync(join(top, 'agent.sh'), AGENT);
  const env = { PATH: process.env.PATH, GIT_CONFIG_NOSYSTEM: '1' };
  for (const args of [
    ['init', '--quiet', '--template=', '--initial-branch=main'],
    ['config', 'user.name', 'Ann'],
    ['config', 'user.email', 'ann@example.com'],
    ['add', '--all'],
    ['commit', '--quiet', '--message', 'Add the agent'],
  ])
    execFileSync('git', args, { cwd: top, env });
}
