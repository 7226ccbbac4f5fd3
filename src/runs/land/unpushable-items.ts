/**
 * Finds the items of a backlog that cannot be pushed: those that the remote has refused, and those that change a workflow, if the
 * token may not push one. They are added to the reading of the issues, so that the run takes them out like items that are no
 * longer wanted, and checks the rest without them.
 */

import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { findRefusedContent, isWorkflowRefused } from '#base/shell/git-errors.ts';
import { plainLines } from '#base/shell/plain-text.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';
import { clip } from '#base/values/text.ts';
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

const FORBIDDEN_WORKFLOW =
  'changes a file in .github/workflows, which the token may not push. That takes a token with access to workflows, which the GITHUB_TOKEN of Actions never has';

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

/** `reading` with the items that cannot be pushed, among them `refused`. `isForbidden` is called only if an item changes a workflow. */
export async function withUnpushableItems(
  options: StepOptions,
  reading: IssueReading | undefined,
  { isForbidden, refused }: { isForbidden(): Promise<boolean>; readonly refused: readonly IssueChange[] },
): Promise<IssueReading | undefined> {
  const { goal } = await options.store.run();
  const changes = reading?.changes ?? [];
  const wanted = goal?.items?.filter(({ id }) => !changes.some((one) => one.item === id && one.isNotPlanned)) ?? [];
  const changing = await listWorkflowItems(options, wanted);
  const forbidden = changing.length > 0 && (await isForbidden()) ? changing : [];
  const added = wanted.flatMap((item) => {
    if (forbidden.includes(item)) return toChange(item, FORBIDDEN_WORKFLOW);
    // An item that is out already must stay in the reading, which is the only record of the reason.
    const known = item.cause?.kind === 'unpushable' ? goal?.issues?.changes : refused;
    return known?.find((one) => one.item === item.id) ?? [];
  });
  if (added.length === 0) return reading ?? (goal?.issues && { changes });
  return { ...reading, changes: [...added, ...changes.filter((one) => !added.some(({ item }) => item === one.item))] };
}

/** The items whose commits have what the remote has named in `refusal`. Shows the refusal, since no delivery will repeat it. */
export async function blameRefusal(options: StepOptions, refusal: string): Promise<readonly IssueChange[]> {
  const { onEvent, store } = options;
  const { commits, paths } = findRefusedContent(refusal);
  const [{ goal }, tasks] = [await store.run(), await store.tasks()];
  const blamed: IssueChange[] = [];
  for (const item of goal?.items ?? []) {
    // Other items may change the file that has a secret.
    const own = listKeptCommits(item, tasks).filter(({ commit }) => commits.length === 0 || commits.includes(commit));
    const changed: string[] = [];
    for (const { commit } of own) changed.push(...(await listChanged(options, [commit])));
    const path = changed.find((one) => paths.includes(one));
    if (path !== undefined) blamed.push(toChange(item, `has a change to ${path} that the remote refuses`));
  }
  if (blamed.length > 0) onEvent({ type: 'warning', text: plainLines(refusal).join('\n') });
  return blamed;
}

function toChange({ id, source = id }: ItemJson, fact: string): IssueChange {
  return { item: id, text: clip(`${source} ${fact}`, MAX_LINE_CHARS), isNotPlanned: true, causes: ['unpushable'] };
}

/** The paths that `git diff-tree` lists with these arguments. */
async function listChanged({ worktrees }: StepOptions, args: readonly string[]): Promise<readonly string[]> {
  const { stdout } = await gitAt(worktrees, ['diff-tree', '-r', '-z', '--name-only', '--no-commit-id', ...args]);
  return stdout.split('\0').filter((path) => path !== '');
}

/** Those of `items` whose commits add or edit a workflow that the result changes. */
async function listWorkflowItems(options: StepOptions, items: readonly ItemJson[]): Promise<readonly ItemJson[]> {
  const { store, worktrees } = options;
  const { base, goal, queue } = await store.run();
  const { pullRequest } = worktrees;
  if (pullRequest === undefined || pullRequest.forge === 'gitlab' || goal?.unfinished === undefined) return [];
  if (base === null || queue?.head === undefined) return [];
  const listWorkflows = (...commits: readonly string[]): Promise<readonly string[]> =>
    listChanged(options, ['--diff-filter=d', ...commits, '--', `:/${WORKFLOWS}`]);
  const changed = await listWorkflows(base, queue.head);
  const tasks = await store.tasks();
  const found = new Set<ItemJson>();
  for (const item of changed.length === 0 ? [] : items)
    for (const { commit } of listKeptCommits(item, tasks))
      if ((await listWorkflows(commit)).some((path) => changed.includes(path))) found.add(item);
  return [...found];
}
