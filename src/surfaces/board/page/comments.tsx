/** The user's pending comments in a diff, and their editor. */
import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { draft, draftOf } from './drafts.ts';
import { Verbatim } from './fold.tsx';
import { visible } from './format.ts';
import { editComment, focusedComment, lineOf, type PendingComment, saveComment } from './review-state.ts';

interface CommentsProps {
  readonly comments: readonly PendingComment[];
  /** A comment that is `apart` from its line names that line, and quotes it. */
  readonly place: 'at-line' | 'apart';
}

export function Comments({ comments, place }: CommentsProps): JSX.Element {
  return (
    <>
      {comments.map((comment) => (
        <Comment key={comment.id} comment={comment} place={place} />
      ))}
    </>
  );
}

function Comment({ comment, place }: { comment: PendingComment } & Pick<CommentsProps, 'place'>): JSX.Element {
  const { anchor, isEditing, position, text } = comment;
  const box = useRef<HTMLDivElement>(null);
  const location = visible(`${anchor.path}:${lineOf(comment).line}`);
  /** The focused control disappears, so the keyboard continues at the comment's line. */
  const save = (saved: string): void => {
    let line = box.current?.previousElementSibling;
    while (line && !line.matches('.line')) line = line.previousElementSibling;
    (line?.querySelector('button') ?? document.getElementById('panel'))?.focus({ preventScroll: true });
    saveComment(comment, saved);
  };
  return (
    <div class="comment" role="note" aria-label={`Your comment on ${location}`} ref={box}>
      <div>
        <b class="unsent">Pending</b>
        <small>
          {place === 'apart' && <bdi>{location}</bdi>}
          {position === null && ' · outdated'}
        </small>
        {!isEditing && (
          <>
            <button type="button" onClick={() => editComment(comment)}>
              Edit
            </button>
            <button type="button" onClick={() => save('')}>
              Delete
            </button>
          </>
        )}
      </div>
      {place === 'apart' && <Verbatim text={anchor.quote} />}
      {isEditing ? (
        <Editor comment={comment} onClose={save} />
      ) : (
        <p class="text" dir="auto">
          {visible(text)}
        </p>
      )}
    </div>
  );
}

function Editor({ comment, onClose }: { comment: PendingComment; onClose(text: string): void }): JSX.Element {
  const { id, text: saved } = comment;
  const text = draftOf(id);
  const field = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => {
    if (focusedComment.peek() === id) field.current?.focus();
  }, []);
  return (
    <>
      <textarea
        aria-label="Your comment to the agent"
        rows={2}
        dir="auto"
        ref={field}
        value={text}
        onInput={({ currentTarget }) => draft(id, currentTarget.value)}
        onFocus={() => {
          focusedComment.value = id;
        }}
        onBlur={() => {
          if (focusedComment.peek() === id) focusedComment.value = undefined;
        }}
        onKeyDown={(event) => {
          // Escape discards no text: after a change, it only leaves the field.
          const isEscape = event.key === 'Escape' && text.trim() === saved;
          if (!isEscape && !(event.key === 'Enter' && (event.ctrlKey || event.metaKey))) return;
          event.preventDefault();
          onClose(text.trim());
        }}
      />
      <div>
        <button type="button" class="primary" onClick={() => onClose(text.trim())}>
          {saved === '' ? 'Add comment' : 'Save comment'}
        </button>
        <button type="button" onClick={() => onClose(saved)}>
          Cancel
        </button>
      </div>
    </>
  );
}
