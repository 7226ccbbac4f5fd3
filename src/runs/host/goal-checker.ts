/** The part of a run's host that has the goal checked. The log does the rest: see `tasks/goal/`. */
import { isDeepStrictEqual } from 'node:util';
import { ifCode } from '#base/errors/errors.ts';
import type { TaskSpec } from '#consensus/tasks/commands/command.ts';
import { latestCheck } from '#consensus/tasks/goal/round.ts';
import { dueCheck } from '#consensus/tasks/goal/status.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { unusedId } from '#consensus/tasks/task/task-id.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import type { RunStore } from '../read/run-store.ts';
import { LONG_TIMEOUT } from '../record/host-wait.ts';
import type { Workplace } from './port.ts';

/** The log of one run, and the clone in which its check is planned. `client` is scoped to the run. */
export interface CheckAccess extends Pick<Workplace, 'planCheck'> {
  readonly client: TaskClient;
  readonly store: RunStore;
}

/**
 * The tasks of the run's plan. Only the machine that started a run has saved its plan. Other hosts take the checks and
 * restrictions from the log.
 */
async function planOf(store: RunStore, saved: readonly TaskSpec[]): Promise<readonly TaskSpec[]> {
  if (saved.length > 0) return saved;
  const specs: TaskSpec[] = [];
  for (const { id, role } of await store.tasks()) {
    const spec = role === undefined ? await store.spec(id) : null;
    if (spec !== null) specs.push(spec);
  }
  return specs;
}

/** Adds or repeats the check, if the log would otherwise refuse to close the run. */
export async function startDueCheck(
  { client, planCheck, store }: CheckAccess,
  { goal, settings, tasks: planned }: PlannedRun,
): Promise<void> {
  if (goal?.tester === undefined) return;
  const tasks = await store.tasks();
  const run = await store.run();
  const due = dueCheck(run.goal, tasks);
  if (due === undefined) return;
  const id = unusedId('check', tasks);
  const sent =
    due.kind === 'repeat'
      ? client.execute({ kind: 'retry', taskId: due.taskId }, LONG_TIMEOUT)
      : client.execute(
          {
            kind: 'submit',
            key: `goal/${id}`,
            tasks: [await planCheck(id, { planned: await planOf(store, planned), run, settings })],
          },
          LONG_TIMEOUT,
        );
  // A user may have been faster, or have cancelled the run.
  await sent.catch(ifCode('WRONG_STATE', 'DUPLICATE_TASK'));
}

/**
 * Gives the unfinished check of a resumed run what the user has changed meanwhile: settings, and through `updateResult` the
 * commits on the target.
 */
export async function renewCheck(
  { client, planCheck, store }: CheckAccess,
  { goal, settings, tasks: planned }: PlannedRun,
  updateResult: (others: readonly TaskJson[]) => Promise<unknown>,
): Promise<void> {
  const tasks = goal?.tester === undefined ? [] : await store.tasks();
  const check = latestCheck(tasks);
  if (check === undefined || check.state === 'completed' || check.state === 'cancelled') return;
  await updateResult(tasks.filter((other) => other !== check));
  const task = {
    ...(await planCheck(check.id, { planned: await planOf(store, planned), run: await store.run(), settings })),
    dependsOn: check.dependsOn,
  };
  if (isDeepStrictEqual(task, await store.spec(check.id))) return;
  // The check may just have been completed.
  await client.execute({ kind: 'revise', task }, LONG_TIMEOUT).catch(ifCode('WRONG_STATE'));
}
