/**
 * Finds the items of a backlog that change a workflow, if the token may not push one. They are added to the reading of the
 * issues, so that the run takes them out like items that are no longer wanted, and checks the rest without them.
 */

import { isWorkflowRefused } from '#base/shell/git-errors.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';
import { listKeptCommits } from '#domain/item/delivery.ts';
import type { IssueChange, IssueReading } from '#domain/item/issue-reading.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { tryPush, WORKFLOWS } from '#integrations/pull-request/trial-push.ts';
import { gitAt } from '#work/git/place.ts';
import { readBranchPrefix } from '../config/forge.ts';
import { hostWaitOptions } from '../record/host-wait.ts';
import { settingsOf } from '../record/settings.ts';
import { fetchBase } from '../result/landing-base.ts';
import type { StepOptions } from './landing-steps.ts';

/** Whether the push of a workflow is refused as such. Waits out an outage, as the delivery would. */
export function isWorkflowForbidden(options: StepOptions): Promise<boolean> {
  return waitOutOutage(() => tryWorkflowPush(options), hostWaitOptions(options));
}

async function tryWorkflowPush(options: StepOptions): Promise<boolean> {
  const { context, onEvent, run, signal, worktrees } = options;
  const plan = worktrees.pullRequest;
  const target = plan && (await fetchBase(worktrees, plan, signal));
  if (plan === undefined || target === undefined) return false;
  const error = await tryPush(worktrees, {
    ...{ change: 'workflow', parent: target.commit, prePush: false, remote: plan.remote, signal },
    branchPrefix: await readBranchPrefix(context, settingsOf(context.project, run)),
    warn: (text) => onEvent({ type: 'warning', text }),
  });
  return error !== undefined && isWorkflowRefused(error.message);
}

/** `reading` with the items that cannot be pushed. `isForbidden` is called only if an item changes a workflow. */
export async function withUnpushableItems(
  options: StepOptions,
  reading: IssueReading | undefined,
  isForbidden: () => Promise<boolean>,
): Promise<IssueReading | undefined> {
  const { goal } = await options.store.run();
  const changes = reading?.changes ?? [];
  const wanted = goal?.items?.filter(({ id }) => !changes.some((one) => one.item === id && one.isNotPlanned)) ?? [];
  const changing = await listWorkflowItems(options, wanted);
  const refused = changing.length > 0 && (await isForbidden()) ? changing : [];
  // An item that is out already must stay in the reading, which is the only record of the reason.
  const added = wanted.filter((item) => refused.includes(item) || item.cause?.kind === 'unpushable').map(toChange);
  if (added.length === 0) return reading ?? (goal?.issues && { changes });
  return { ...reading, changes: [...added, ...changes.filter((one) => !added.some(({ item }) => item === one.item))] };
}

function toChange({ id, source = id }: ItemJson): IssueChange {
  const text = `${source} changes a workflow, which the token may not push`;
  return { item: id, text, isNotPlanned: true, causes: ['unpushable'] };
}

/** Those of `items` whose commits add or edit a workflow that the result changes. */
async function listWorkflowItems(
  { store, worktrees }: StepOptions,
  items: readonly ItemJson[],
): Promise<readonly ItemJson[]> {
  const { base, goal, queue } = await store.run();
  const { pullRequest } = worktrees;
  if (pullRequest === undefined || pullRequest.forge === 'gitlab' || goal?.unfinished === undefined) return [];
  if (base === null || queue?.head === undefined) return [];
  const listChanged = async (...commits: readonly string[]): Promise<readonly string[]> => {
    const options = ['-r', '-z', '--name-only', '--no-commit-id', '--diff-filter=d'];
    const { stdout } = await gitAt(worktrees, ['diff-tree', ...options, ...commits, '--', `:/${WORKFLOWS}`]);
    return stdout.split('\0').filter((path) => path !== '');
  };
  const changed = await listChanged(base, queue.head);
  const tasks = await store.tasks();
  const found = new Set<ItemJson>();
  for (const item of changed.length === 0 ? [] : items)
    for (const { commit } of listKeptCommits(item, tasks))
      if ((await listChanged(commit)).some((path) => changed.includes(path))) found.add(item);
  return [...found];
}
