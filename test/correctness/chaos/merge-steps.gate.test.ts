import { expect, test } from 'vitest';
import { BlockedRun, ownerOf } from '../../support/merge-queue/blocked-run.ts';
import { release, STEPS, type Step } from '../../support/merge-queue/steps.ts';
import { eventually, kill, killAll } from '../../support/process/harness.ts';
import { ask } from '../../support/process/swarm-view.ts';
import { sample } from '../../support/seed.ts';

const ALL_COMPLETED = { target: 'completed', left: 'completed', right: 'completed', last: 'completed' };

const isBefore = (step: Step, other: Step): boolean => STEPS.indexOf(step) < STEPS.indexOf(other);
const isInHost = (step: Step): boolean => !isBefore(step, 'landing');

/** Waits until the swarm has continued without the blocked process. */
function untilTakenOver(run: BlockedRun, step: Step): Promise<void> {
  // The next attempt needs the worktree, which a paused process still holds.
  if (isBefore(step, 'stack')) return run.until('the lease to expire', (tasks) => tasks.get('target')?.losses !== 0);
  return run.until('a successor to complete the task', (tasks) => tasks.get('target')?.state === 'completed');
}

async function killProcess(run: BlockedRun, step: Step): Promise<void> {
  kill(ownerOf(run.blocked), 'SIGKILL');
  if (isInHost(step)) {
    await run.host.ended;
    run.resume();
    await run.host.ended;
  } else await untilTakenOver(run, step);
  // A command that has outlived its process continues late.
  await release(run.project);
  expect(await run.finish()).toEqual({ exitCode: 0, states: ALL_COMPLETED });
}

async function killRun(run: BlockedRun): Promise<void> {
  await killAll(run.project.folder);
  run.resume();
  expect(await run.finish()).toEqual({ exitCode: 0, states: ALL_COMPLETED });
}

async function pause(run: BlockedRun, step: Step): Promise<void> {
  const owner = ownerOf(run.blocked);
  kill(owner, 'SIGSTOP');
  if (isInHost(step)) {
    const folder = await run.folder();
    await eventually('the lease of the queue to expire', async () => {
      return (await ask(folder, { kind: 'overview' })).queues?.every(({ holder }) => holder === null);
    });
  } else await untilTakenOver(run, step);
  run.project.write('released', '');
  kill(owner, 'SIGCONT');
  await release(run.project);
  expect(await run.finish()).toEqual({ exitCode: 0, states: ALL_COMPLETED });
}

async function cancel(run: BlockedRun, step: Step): Promise<void> {
  const { exitCode, stderr } = await run.project.run(['task', 'cancel', 'target']);
  const isInTime = isBefore(step, 'branch-update');
  expect(exitCode === 0, stderr).toBe(isInTime);
  await release(run.project);
  const { states } = await run.finish();
  expect(states).toEqual({ ...ALL_COMPLETED, target: isInTime ? 'cancelled' : 'completed' });
}

const FAULTS = [
  ['its process is killed', killProcess],
  ['the whole run is killed', killRun],
  ['its process is paused beyond the lease', pause],
  ['it is cancelled', cancel],
] as const;

const CASES = STEPS.flatMap((step) => FAULTS.map(([fault, inject]) => ({ step, fault, inject })));

// 17 has no common divisor with the number of faults, so the faults of a sample differ.
test.each(sample(CASES, 25))('a task is merged at most once if at $step $fault', async ({ inject, step }) => {
  await inject(await BlockedRun.at(step), step);
});
