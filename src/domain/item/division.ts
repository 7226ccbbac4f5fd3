/** How the change of a task is divided into one commit for each item. It belongs to log level 12, unless noted. */

import { messageOf } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import type { FullId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { oneLine, shortened } from '#base/values/text.ts';

/** The most commits of one task. */
export const MAX_PARTS = 100;

/** The most drafts of lines in one division. */
export const MAX_DRAFTS = 100;

/** One of the commits into which a change is to be divided. */
export interface PlannedPart {
  /** The commit message, without the trailers that name the task and the part. */
  readonly message: string;
  /** The id of the item that it is for, or none. A part that an earlier release has made may have several. */
  readonly items: readonly string[];
  /** The ids of the other items that need it. It does the work of one that has no part of its own. From log level 15. */
  readonly neededBy?: readonly string[];
  /** The numbers of its changed lines, such as `1-40,77`. */
  readonly lines: string;
  /** The lines that it adds in an earlier form, because later parts change them too. From log level 14. */
  readonly drafts?: readonly LineDraft[];
  /** The message for the earlier commit of its items, once it is folded into that one. From log level 14. */
  readonly amended?: string;
}

/** The text, without a line ending, that stands for the added line with the number `line` until the part of that line. */
export interface LineDraft {
  readonly line: number;
  readonly text: string;
}

/** An assignment of the changed lines of a task to its parts, which are in the order of their commits. */
export interface ItemDivision {
  /** The SHA-256 of the numbered lines. The division applies to any change that has the same. */
  readonly digest: string;
  /** The changed files that have one number each, by their positions in the diff, such as `2,5-7`. */
  readonly wholeFiles: string;
  readonly parts: readonly PlannedPart[];
}

/** A part in the result. */
export interface MergedPart extends Pick<PlannedPart, 'amended' | 'items' | 'neededBy'> {
  /** After a fold, the commit that has its changes. That of a repair is an earlier task's too. */
  readonly commit: string;
  /** Present if a fold has left it out of the history, because it was undone or undid other work. From log level 14. */
  readonly isRemoved?: true;
}

/** The commits of a merged task after a fold. If all `parts` are removed, `commit` is the head that the fold has made. */
export interface FoldedWork {
  readonly taskId: FullId;
  readonly commit: string;
  readonly parts?: readonly MergedPart[];
}

/** The commits of merged work: its last one, and all of them if it has parts. */
interface Commits {
  readonly commit?: string | null;
  readonly parts?: readonly MergedPart[] | undefined;
}

/** The commits that a merged task has in a linear result, oldest first. */
export function listMergedCommits({ commit, parts }: Commits): readonly string[] {
  return parts?.map((part) => part.commit) ?? (commit == null ? [] : [commit]);
}

/** Whether a task is merged, and no fold has left all of its commits out of the history. */
export function isInHistory({ merged, parts }: Commits & { readonly merged: boolean }): boolean {
  return merged && parts?.every(({ isRemoved }) => isRemoved) !== true;
}

/** The last commit of a task, for display. Null if a fold has left all of its commits out of the history. */
export function findOwnCommit(task: Commits & { readonly merged: boolean }): string | null {
  return task.merged && !isInHistory(task) ? null : (task.commit ?? null);
}

/** Merged `work` after a restack, whose new commits are in `replacements`. */
export function rewriteWork<T extends Commits>(work: T, replacements: ReadonlyMap<string, string>): T {
  const commit = replacements.get(work.commit ?? '');
  const parts = work.parts?.map((part) => rewriteWork(part, replacements));
  return { ...work, ...present({ commit, parts }) };
}

/** The reason for not dividing a change that `error` gives, as one line of the log. */
export function undividedReason(error: unknown): string {
  return shortened(oneLine(messageOf(error)), MAX_LINE_CHARS);
}

/** The note of a task whose change could not be divided. */
export function undividedNote(reason: string): string {
  return `The task lands as one commit instead of one for each item: ${reason}`;
}
