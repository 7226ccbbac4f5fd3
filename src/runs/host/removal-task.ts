/** The task with which a run takes its unmet items out of the result. */

import { invariant } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { clip, listText } from '#base/values/text.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { listKeptCommits } from '#domain/item/delivery.ts';
import { listMergedCommits } from '#domain/item/division.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { withDependents } from '#domain/item/needs.ts';
import { markReverted } from '#domain/task/reverts.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { removalPrompt } from '#prompts/removal.ts';
import { nameItem } from '#views/item-names.ts';
import type { CommitToRevert } from '#work/worktree/result/revert.ts';
import type { RunStore } from '../read/run-store.ts';
import { describeMergedCommit } from '../result/merged-commit.ts';
import type { Workplace } from './port.ts';

const MAX_ITEMS_IN_TITLE = 5;

interface Removal extends Pick<Workplace, 'findReverted'> {
  /** The items to take out, and all items of the run. */
  readonly items: readonly ItemJson[];
  readonly others: readonly ItemJson[];
  readonly store: RunStore;
}

/**
 * Builds the task with the id and the settings of `model`. It also takes out the items that need one of `items`, and their
 * groundwork. It is a revert by git, unless an item that stays has work in one of the commits. A coder then removes the rest by
 * hand, as it does after a conflict.
 */
export async function planRemoval(
  model: TaskSpec,
  { findReverted, items: due, others, store }: Removal,
): Promise<TaskSpec> {
  const { gate: _gate, prompt: _prompt, role: _role, worktree: settings, ...spec } = model;
  invariant(settings !== undefined, 'only a run in worktrees has work to take out');
  const all = markReverted(await store.tasks());
  // The run never takes out what has landed.
  const unlanded = new Set<string>(all.flatMap(({ id, isLanded }) => (isLanded ? [] : bareId(id))));
  const inResult = (item: ItemJson): ItemJson => ({
    ...item,
    commits: listKeptCommits(item, all),
    needs: item.needs?.filter(({ task }) => unlanded.has(task)) ?? [],
  });
  const { commits: own, items } = withDependents(due.map(inResult), others.map(inResult));
  const takesOut = items.map(({ id }) => id);
  const staying = new Set(
    others
      .flatMap((item) => (takesOut.includes(item.id) ? [] : listKeptCommits(item, all)))
      .map(({ commit }) => commit),
  );
  const merged = await describeCommits(own, { all, store });
  const commits = merged.map(({ commit }) => commit).reverse();
  const shared = commits.filter((commit) => staying.has(commit));
  const [reverts, ...revertsAlso] = (shared.length === 0 && (await findReverted(merged))) || [];
  const { commitPerItem, secondPass: _pass, ...rest } = settings;
  // The division of a removal gives a shared commit its new message.
  const worktree = { ...rest, ...(shared.length > 0 && present({ commitPerItem })) };
  const names = takesOut.map((id) => nameItem(id, others));
  const hasAgent = all.some(({ isPrompt, role }) => isPrompt && role === undefined);
  return {
    ...spec,
    title: clip(`Take out ${listText(names, MAX_ITEMS_IN_TITLE)}`, MAX_LINE_CHARS),
    priority: 'critical',
    ...(hasAgent ? { prompt: removalPrompt({ commits, items, shared }) } : { run: WITHOUT_AGENT }),
    worktree: { ...worktree, takesOut, ...(reverts && { reverts }), ...(revertsAlso.length > 0 && { revertsAlso }) },
  };
}

/** Those of `commits` that have not landed, oldest first, with what identifies them in git. */
async function describeCommits(
  commits: ReadonlySet<string>,
  { all, store }: { readonly all: readonly TaskJson[]; readonly store: RunStore },
): Promise<readonly CommitToRevert[]> {
  const described: CommitToRevert[] = [];
  for (const task of all.toSorted((one, other) => (one.finishedIndex ?? 0) - (other.finishedIndex ?? 0))) {
    const own = task.merged && !task.isLanded ? listMergedCommits(task).filter((commit) => commits.has(commit)) : [];
    for (const commit of own) described.push(describeMergedCommit(commit, { task, spec: await store.spec(task.id) }));
  }
  return described;
}

/** The work in a run of shell commands. It runs only if git cannot revert the commits by itself. */
const WITHOUT_AGENT = 'echo "git cannot take these items out alone, and the run has no agent" >&2; exit 1';
