/** The pending line comments of each task. They stay in this tab, also across a reload, until they are sent or deleted. */
import { batch, effect, signal } from '@preact/signals';
import type { LineComment } from '#views/line-comments.ts';
import type { Changes } from '../task-wire.ts';
import { type Anchor, locate, type Position } from './anchors.ts';
import { draft, draftOf } from './drafts.ts';
import { runName } from './state.ts';

export interface PendingComment {
  readonly id: string;
  readonly run: string;
  readonly taskId: string;
  readonly anchor: Anchor;
  /** Its line in the diff that was displayed last; null if the comment is outdated. */
  readonly position: Position | null;
  /** Empty until it is first saved. */
  readonly text: string;
  /** Whether its editor is open. The text in there is a draft under `id`, so that typing does not render the diff. */
  readonly isEditing: boolean;
}

const STORAGE_KEY = 'comments';

const all = signal<readonly PendingComment[]>(JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? '[]'));

effect(() => sessionStorage.setItem(STORAGE_KEY, JSON.stringify(all.value)));

// Closing the tab would lose them, so the browser asks first.
addEventListener('beforeunload', (event) => {
  if (all.value.some((one) => textOf(one) !== '')) event.preventDefault();
});

/** The id of the comment whose editor has the focus. */
export const focusedComment = signal<string | undefined>(undefined);

export function commentsOf(taskId: string): readonly PendingComment[] {
  return all.value.filter((one) => one.taskId === taskId && one.run === runName.value);
}

/** Opens the editor of a new comment, and closes the task's editors in which nothing was written. */
export function beginComment(taskId: string, anchor: Anchor): void {
  const id = `comment:${crypto.randomUUID()}`;
  const empty = commentsOf(taskId).filter((one) => textOf(one) === '');
  const added = { id, run: runName.value, taskId, anchor, position: anchor.position, text: '', isEditing: true };
  batch(() => {
    empty.forEach(deleteComment);
    all.value = [...all.value, added];
    focusedComment.value = id;
  });
}

export function editComment({ id, text }: PendingComment): void {
  batch(() => {
    draft(id, text);
    update(id, { isEditing: true });
    focusedComment.value = id;
  });
}

/** Closes the editor. A comment without text is deleted. */
export function saveComment(comment: PendingComment, text: string): void {
  batch(() => {
    if (text === '') deleteComment(comment);
    else update(comment.id, { text, isEditing: false });
    draft(comment.id, '');
    focusedComment.value = undefined;
  });
}

function deleteComment({ id }: PendingComment): void {
  all.value = all.value.filter((one) => one.id !== id);
  draft(id, '');
}

function update(id: string, changed: Partial<PendingComment>): void {
  all.value = all.value.map((one) => (one.id === id ? { ...one, ...changed } : one));
}

export function relocateComments(taskId: string, { base, files }: Changes): void {
  batch(() => {
    for (const { anchor, id } of commentsOf(taskId)) {
      const file = files.find(({ path }) => path === anchor.path);
      update(id, { position: base === null || file === undefined ? null : locate(anchor, { base, file }) });
    }
  });
}

/** What the user sees counts, also in an open editor. */
function textOf({ id, isEditing, text }: PendingComment): string {
  return isEditing ? draftOf(id).trim() || text : text;
}

/** The number and the state of a comment's line, as the agent is told them. */
export function lineOf({ anchor, position }: PendingComment): Pick<LineComment, 'lineState'> & { line: number } {
  const { from, kind, to } = position ?? anchor.position;
  const line = to ?? from ?? 0;
  if (position === null) return { line, lineState: 'outdated' };
  return kind === '-' ? { line, lineState: 'removed' } : { line };
}

export function unsentComments(taskId: string): readonly LineComment[] {
  return commentsOf(taskId)
    .map((one) => ({ path: one.anchor.path, ...lineOf(one), quote: one.anchor.quote, text: textOf(one) }))
    .filter(({ text }) => text !== '');
}

/** Returns a function that deletes the task's present comments. It spares those that are added or edited meanwhile. */
export function removalOfUnsent(taskId: string): () => void {
  const texts = new Map(commentsOf(taskId).map((one) => [one.id, textOf(one)]));
  return () => batch(() => all.value.filter((one) => texts.get(one.id) === textOf(one)).forEach(deleteComment));
}
