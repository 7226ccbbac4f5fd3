/** The end of the trial of a run's base, which fixes the `setup` and `verify` of its tasks. */

import { present } from '#base/values/present.ts';
import type { CheckCommands, CommandChange, CommandOf } from '../commands/command.ts';
import type { TaskResult } from '../commands/result.ts';
import { accept, type Change, putQueue, putRun, putTask } from '../machine/change.ts';
import { returnLease } from '../task/lease.ts';
import { leaseOf } from '../task/task.ts';
import { tasksOfRun } from './run.ts';
import { findHosted } from './run-lifecycle.ts';

/**
 * Gives the tasks of a run their final commands, and lets its merge queue begin. An attempt reads its commands once, so that
 * of a changed task ends at no cost, and the next one continues its conversation. Submitted work stays in the queue.
 */
export function settleChecks(change: Change, command: CommandOf<'settle-checks'>): TaskResult<'settle-checks'> {
  const { state } = change;
  const run = findHosted(state, command);
  if ('ok' in run) return run;
  const { goal, isOnTrial, ...plan } = run.plan;
  if (!isOnTrial) return accept({ runId: run.id });
  const { settings, uncheckedCi } = command;
  const noted = goal && present({ ...goal, uncheckedCi });
  putRun(change, { ...run, plan: { ...plan, settings, ...present({ goal: noted }) } }, 'reported');
  for (const earlier of tasksOfRun(state, run.id)) {
    const worktree = earlier.spec.worktree && replaceCommands(earlier.spec.worktree, command);
    if (worktree === undefined || worktree === earlier.spec.worktree) continue;
    const record = { ...earlier, spec: { ...earlier.spec, worktree } };
    const lease = leaseOf(record);
    if (lease === undefined) putTask(change, record);
    else returnLease(change, { ok: true, record, lease }, 'the trial of the base has changed its checks');
  }
  const queue = state.queues.get(run.id);
  if (queue !== undefined) putQueue(change, queue, {});
  return accept({ runId: run.id });
}

/** `keys` with each command that it has from `before` replaced by that of `after`. Returns `keys` itself if nothing changes. */
export function replaceCommands<Keys extends CheckCommands>(keys: Keys, { after, before }: CommandChange): Keys {
  const changed = (['setup', 'verify'] as const).filter((key) => keys[key] === before[key] && keys[key] !== after[key]);
  if (changed.length === 0) return keys;
  return present({ ...keys, ...Object.fromEntries(changed.map((key) => [key, after[key]])) }) as Keys;
}
