/** Says what has become of the commits of each task when the history of a backlog was folded. */

import { present } from '#base/values/present.ts';
import { fullIdOf } from '../task/task-id.ts';
import type { FoldedWork, MergedPart } from './division.ts';
import { type BacklogWork, listParts, listUnlandedCommits } from './folds.ts';

/** A history after its folds. */
export interface FoldedHistory {
  readonly head: string;
  /** Its commits, oldest first. Each has the changes of the former commits `from`, and takes the place of the first. */
  readonly groups: readonly { readonly commit: string; readonly from: readonly string[] }[];
  /** The former commits that have cancelled out. */
  readonly dropped: readonly string[];
}

/** The new commits of the tasks that `history` concerns. */
export function listFoldedWork({ dropped, groups, head }: FoldedHistory, backlog: BacklogWork): readonly FoldedWork[] {
  const keptItems = new Map(listUnlandedCommits(backlog).map(({ commit, items }) => [commit, items]));
  const groupOf = new Map(groups.flatMap((group) => group.from.map((commit) => [commit, group] as const)));
  const isChanged = (commit: string | null): boolean => groupOf.has(commit ?? '') || dropped.includes(commit ?? '');
  /** The part as it lands, and the former commit if that has work which the history has lost. A follow-up starts from it. */
  const fold = (part: MergedPart): Partial<Record<'kept' | 'lost', MergedPart>> => {
    const [group, items = []] = [groupOf.get(part.commit), keptItems.get(part.commit)];
    if (part.isRemoved || !isChanged(part.commit)) return { kept: part };
    if (group?.from.length === 1) return { kept: { ...part, commit: group.commit } };
    const needs = present({ neededBy: part.neededBy });
    const removed = { commit: part.commit, items: part.items, ...needs, isRemoved: true } as const;
    if (group === undefined || (items.length === 0 && group.from[0] !== part.commit)) return { kept: removed };
    const gone = part.items.filter((id) => !items.includes(id));
    return {
      kept: { commit: group.commit, items, ...needs },
      ...(gone.length > 0 && { lost: { ...removed, items: gone } }),
    };
  };
  return backlog.tasks.flatMap((task) => {
    const before = task.merged ? listParts(task, backlog.items) : [];
    if (before.length === 0 || ![task, ...before].some(({ commit }) => isChanged(commit))) return [];
    const folded = before.map(fold);
    // A commit is found by its position among the parts, so those that are added come last.
    const parts = [...folded.flatMap(({ kept }) => kept ?? []), ...folded.flatMap(({ lost }) => lost ?? [])];
    const last = groups.findLast(({ commit }) => parts.some((part) => part.commit === commit && !part.isRemoved));
    const isWhole = task.parts === undefined && last?.from.length === 1;
    return { taskId: fullIdOf(task, task.id), commit: last?.commit ?? head, ...(!isWhole && { parts }) };
  });
}
