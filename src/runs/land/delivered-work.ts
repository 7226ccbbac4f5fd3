/** Follows what the maintainer does with the work that a run has landed or proposed while it still had more to deliver. */

import { present } from '#base/values/present.ts';
import { isGone, listKeptCommits } from '#domain/item/delivery.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { hasState, isUnmet, itemState } from '#domain/item/item-state.ts';
import { withFates } from '#domain/item/later-outcomes.ts';
import { pullRequestOf } from '#domain/run/run.ts';
import type { TargetReading } from '#domain/run/run-result.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { Work } from '#integrations/pull-request/description.ts';
import { ownPullRequest, type ProposedWork, type Recipient, readProposedWork } from '../result/proposed-work.ts';
import { readResultWork } from '../result/result-work.ts';
import type { StepOptions } from './landing-steps.ts';

/** Whether the result may have been in a pull request. A follower takes in the commits of others by itself. */
export async function mayBeProposed({ context, store, worktrees }: StepOptions): Promise<boolean> {
  const { follow, result } = await store.run();
  if (ownPullRequest(worktrees) === undefined || follow !== undefined) return false;
  if (result !== null || (await store.tasks()).some(({ isLanded }) => isLanded)) return true;
  return (await readResultWork(context, store)).continued.some(pullRequestOf);
}

/** What has become of the run's pull request. @throws as `readProposedWork` */
export async function readProposal({ context, signal, store, worktrees }: StepOptions): Promise<ProposedWork> {
  const [plan, run] = [ownPullRequest(worktrees), await store.run()];
  if (plan === undefined) return {};
  const { continued, taskCommits } = await readResultWork(context, store);
  if (taskCommits.size === 0) return {};
  const landed = (await store.tasks()).flatMap(({ commit, mergedIn }) => (mergedIn && commit) || []);
  const { base, ...found } = await readProposedWork(worktrees, {
    plan,
    runs: [run, ...continued],
    commits: [run.queue?.head ?? [], ...taskCommits].flat(),
    signal,
  });
  // Without `unfinished: skip`, the tester judges the whole goal, and would have a reverted part built again.
  const isWhole = run.goal !== undefined && run.goal.unfinished === undefined;
  if (isWhole) return { base: base && { ...base, received: new Set() }, ...(found.open && { open: found.open }) };
  return { ...found, base: base && { ...base, received: new Set([...base.received, ...landed]) } };
}

/**
 * Records the tasks of a backlog whose pull request is merged, and the items that are gone from the branch which has
 * received them. Returns what `readProposal` does.
 *
 * @throws as `readProposedWork`
 */
export async function recordTarget(options: StepOptions): Promise<ProposedWork> {
  const { store } = options;
  const [{ goal }, tasks] = [await store.run(), await store.tasks()];
  const proposed = await readProposal(options);
  if (goal?.unfinished === undefined) return proposed;
  const { base, open } = proposed;
  const { items = [] } = goal;
  const goneItems = await findGoneItems(options, { items, tasks }, [open, base, await readLocalTarget(options, tasks)]);
  const merged = base && findMergedTasks(tasks, base);
  if (merged !== undefined || items.some((item) => isGone(item, tasks) !== goneItems.includes(item.id)))
    await store.recordTarget({ ...present({ merged }), goneItems });
  return proposed;
}

/** The commits of each item whose work `branch` has received in full. */
function listReceivedWork(
  items: readonly ItemJson[],
  tasks: readonly TaskJson[],
  { received }: Recipient,
): ReadonlyMap<string, readonly string[]> {
  const names = new Set<string>(tasks.flatMap(({ commit, id }) => (received.has(commit ?? '') ? bareId(id) : [])));
  const work = items.map((item) => ({ id: item.id, kept: listKeptCommits(item, tasks) }));
  const whole = work.filter(({ kept }) => kept.length > 0 && kept.every(({ task }) => names.has(task)));
  return new Map(whole.map(({ id, kept }) => [id, kept.map(({ commit }) => commit)]));
}

/** `work` without a claim on the items that a pull request has delivered or lost. The logs of continued runs do not know them. */
export async function withoutReceivedItems(
  options: StepOptions,
  work: Work,
  { base, open }: ProposedWork,
): Promise<Work> {
  const { goal, tasks } = work;
  if (goal?.items === undefined) return work;
  const gone = await findGoneItems(options, { items: goal.items, tasks }, [open, base]);
  const merged = base && listReceivedWork(goal.items, tasks, base);
  return {
    ...work,
    goal: { ...goal, items: withFates(goal.items, { gone, landed: [...(merged?.keys() ?? [])] }) },
    tasks: tasks.map((task) => (base?.received.has(task.commit ?? '') ? { ...task, mergedIn: base.commit } : task)),
  };
}

/** The items that are gone from one of `branches`, or are known to be. A later branch overrules an earlier one. */
async function findGoneItems(
  { port, worktrees }: StepOptions,
  { items, tasks }: { readonly items: readonly ItemJson[]; readonly tasks: readonly TaskJson[] },
  branches: readonly (Recipient | undefined)[],
): Promise<readonly string[]> {
  const gone = new Set(items.filter((item) => isGone(item, tasks)).map(({ id }) => id));
  // The branch lacks an item that the run has taken out, although the tasks of its first try may have landed early.
  const delivered = items.filter(
    (item) => !(itemState(item).takenOutBy && (isUnmet(item) || hasState(item, 'pending'))),
  );
  for (const branch of branches.filter((one) => one !== undefined)) {
    const work = listReceivedWork(delivered, tasks, branch);
    for (const id of work.keys()) gone.delete(id);
    for (const id of await port.findGoneWork(worktrees, work, branch.commit)) gone.add(id);
  }
  return [...gone];
}

/** The branch of this clone that has received an early landing. */
async function readLocalTarget(options: StepOptions, tasks: readonly TaskJson[]): Promise<Recipient | undefined> {
  const { port, store, worktrees } = options;
  const { into: name, machine = port.machineName() } = (await store.run()).landedPart ?? {};
  const commit = name !== undefined && machine === port.machineName() ? await port.tipOf(worktrees, name) : undefined;
  if (name === undefined || commit === undefined) return undefined;
  return { name, commit, received: new Set(tasks.flatMap((task) => (task.isLanded && task.commit) || [])) };
}

/** The tasks that `base` has received, with the testers that have judged them. Undefined if the log knows all of them. */
function findMergedTasks(tasks: readonly TaskJson[], { commit, received }: Recipient): TargetReading['merged'] {
  const indexesOf = (some: readonly TaskJson[]) => some.map(({ finishedIndex }) => finishedIndex ?? Infinity);
  const end = Math.min(...indexesOf(tasks.filter((task) => task.merged && !received.has(task.commit ?? ''))));
  const completed = tasks.filter((task) => task.state === 'completed' && (task.finishedIndex ?? Infinity) < end);
  if (!completed.some(({ isLanded, merged }) => merged && !isLanded)) return undefined;
  return { commit, upTo: Math.max(...indexesOf(completed.filter(({ merged, role }) => merged || role === 'tester'))) };
}
