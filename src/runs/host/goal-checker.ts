/** The part of a run's host that has the goal checked. The log does the rest: see `domain/goal/`. */

import { isDeepStrictEqual } from 'node:util';
import { ifCode } from '#base/errors/errors.ts';
import type { RunFence, TaskSpec } from '#domain/commands/command.ts';
import { dueCheck, listDueRemovals, listNotPlanned } from '#domain/goal/due-steps.ts';
import { hasItems, type RunGoal } from '#domain/goal/goal.ts';
import { checkRounds } from '#domain/goal/round.ts';
import { narrowGoal } from '#domain/goal/scope.ts';
import { wholeGoal } from '#domain/goal/specification.ts';
import { NOT_PLANNED_SOURCE } from '#domain/item/issue-reading.ts';
import { pullRequestOf, type RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { unusedId } from '#domain/task/task-id.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import type { RunStore } from '../read/run-store.ts';
import { LONG_TIMEOUT } from '../record/host-wait.ts';
import { asTester, planRound } from './check-task.ts';
import type { Workplace } from './port.ts';
import { planRemoval } from './removal-task.ts';

/** The log of one run, and the clone in which its check is planned. `client` is scoped to the run. */
export interface CheckAccess extends Pick<Workplace, 'findReverted' | 'planCheck' | 'readIssues'> {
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

/** Reads the issues of the goal again, and records what has changed, and which items cannot be pushed. */
export async function recordIssueChanges(
  { client, readIssues, store }: CheckAccess,
  planned: PlannedRun,
  held: RunFence,
): Promise<void> {
  if (!hasItems(planned.goal)) return;
  const run = await store.run();
  const { goal, plannedGoal, reason = '' } = run;
  const known = {
    tasks: await store.tasks(),
    earlier: goal?.issues,
    pullRequest: run.pulls ? undefined : pullRequestOf(run),
  };
  const read =
    goal?.items && plannedGoal && (await readIssues({ ...known, goal: wholeGoal(plannedGoal), items: goal.items }));
  if (read === undefined) return;
  const issues = read.error === undefined ? read : { ...read, ...goal?.issues, error: read.error };
  if (isDeepStrictEqual(issues, goal?.issues)) return;
  // The run may have been cancelled.
  await client
    .execute({ kind: 'report-run', ...held, reason, issues }, LONG_TIMEOUT)
    .catch(ifCode('WRONG_STATE', 'STALE_FENCE'));
}

/** The task that takes items out of the result: the unmet ones, or else those whose issues were closed as not planned. */
export async function planDueRemoval(
  { findReverted, planCheck, store }: CheckAccess,
  { goal, settings, tasks: planned }: PlannedRun,
): Promise<TaskSpec | undefined> {
  if (goal?.unfinished === undefined) return undefined;
  const [tasks, run] = [await store.tasks(), await store.run()];
  const unmet = listDueRemovals(run, tasks);
  const items = unmet.length > 0 ? unmet : listNotPlanned(run, tasks);
  if (items.length === 0) return undefined;
  const model = await planCheck(unusedId('take-out', tasks), { planned: await planOf(store, planned), run, settings });
  const removal = await planRemoval(model, { findReverted, items, others: run.goal?.items ?? [], store });
  return unmet.length > 0 ? removal : { ...removal, source: NOT_PLANNED_SOURCE };
}

/** The tasks of the next round for `goal`. An early tester gets the id that it will have in the round. */
export async function planTesters(
  { planCheck, store }: CheckAccess,
  { settings, tasks: planned }: PlannedRun,
  {
    goal,
    run,
    tasks: all,
  }: { readonly goal: RunGoal | undefined; readonly run: RunJson; readonly tasks: readonly TaskJson[] },
): Promise<readonly TaskSpec[]> {
  const tasks = all.filter(({ isEarly }) => !isEarly);
  const check = await planCheck(unusedId('check', tasks), { planned: await planOf(store, planned), run, settings });
  return planRound(check, goal, tasks);
}

/** Adds or repeats the check, if the log would otherwise refuse to close the run. */
export async function startDueCheck(access: CheckAccess, planned: PlannedRun): Promise<void> {
  if (planned.goal?.tester === undefined) return;
  const { client, store } = access;
  const tasks = await store.tasks();
  const run = await store.run();
  const due = dueCheck(run, tasks);
  if (due === undefined) return;
  const addRound = async (): Promise<unknown> => {
    const goal = run.plannedGoal && narrowGoal(run.plannedGoal, tasks);
    const testers = await planTesters(access, planned, { goal, run, tasks });
    return client.execute({ kind: 'submit', key: `goal/${testers[0]?.id}`, tasks: testers }, LONG_TIMEOUT);
  };
  const sent = due.kind === 'repeat' ? client.execute({ kind: 'retry', taskId: due.taskId }, LONG_TIMEOUT) : addRound();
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
  const round = checkRounds(tasks).at(-1) ?? [];
  if (round.every(hasEnded)) return;
  await updateResult(tasks.filter((other) => !round.some(({ id }) => id === other.id)));
  // A tester that has started during the update may have queued the others again.
  for (const tester of checkRounds(await store.tasks()).at(-1) ?? []) {
    if (hasEnded(tester)) continue;
    const check = await planCheck(tester.id, {
      planned: await planOf(store, planned),
      run: await store.run(),
      settings,
    });
    const task = { ...asTester(check, tester), dependsOn: tester.dependsOn };
    if (isDeepStrictEqual(task, await store.spec(tester.id))) continue;
    // The tester may just have been completed.
    await client.execute({ kind: 'revise', task }, LONG_TIMEOUT).catch(ifCode('WRONG_STATE'));
  }
}

function hasEnded({ state }: TaskJson): boolean {
  return state === 'completed' || state === 'cancelled';
}
