import { computed, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { counted } from '#base/values/text.ts';
import type { ChangedFile, Finding, ReviewedChanges } from '../task-wire.ts';
import type { Card } from '../wire.ts';
import { initiallyExpanded } from './arrange.ts';
import { Comments } from './comments.tsx';
import { type DiffScope, FileLines } from './file-lines.tsx';
import { Findings, Verdict } from './findings.tsx';
import { visible } from './format.ts';
import { useFetch } from './requests.ts';
import { commentsOf, focusedComment, relocateComments } from './review-state.ts';
import { useShownVersion } from './shown-version.ts';
import { now, taskPath } from './state.ts';

/** The diff is polled, because the server does not report file edits by a running agent. */
const POLL_MS = 10_000;

export function ChangesView({ card, takesComments }: { card: Card; takesComments: boolean }): JSX.Element {
  const tick = useMemo(() => computed(() => Math.floor(now.value / POLL_MS)), []);
  const version = useRef<string>(undefined);
  const comments = commentsOf(card.id);
  // Lines must not move while the user writes a comment.
  if (!comments.some(({ id }) => id === focusedComment.value) || version.current === undefined) {
    version.current = `${card.state} ${card.changes} ${card.column === 'at-work' ? tick.value : ''}`;
  }
  const { error, value } = useFetch<ReviewedChanges>(taskPath(card.id, '/changes'), version.current, 2000);
  useShownVersion(card.id, value?.version);
  useLayoutEffect(() => value && relocateComments(card.id, value), [value]);
  if (value === undefined && error === undefined) return <p class="empty" />;
  const isElsewhere = (path: string): boolean => !value?.files.some((file) => file.path === path);
  return (
    <div class="changes">
      {error !== undefined && <p class="error">{value === undefined ? error : `Failed to refresh: ${error}`}</p>}
      <Verdict review={value?.review ?? null} />
      <Findings findings={value?.findings.filter(({ path }) => isElsewhere(path)) ?? []} />
      <Comments comments={comments.filter(({ anchor }) => isElsewhere(anchor.path))} place="apart" />
      {value && <Files changes={value} task={{ taskId: card.id, takesComments }} />}
    </div>
  );
}

export function Files({ changes, task }: { changes: ReviewedChanges; task: Omit<DiffScope, 'base'> }): JSX.Element {
  const { base, files, findings, isCut } = changes;
  const first = useMemo(() => {
    const remarks = [...findings, ...commentsOf(task.taskId).map(({ anchor }) => anchor)];
    return new Set([...initiallyExpanded(files), ...remarks.map(({ path }) => path)]);
  }, []);
  /** The files that the user has toggled from their initial state. */
  const toggled = useSignal<ReadonlySet<string>>(new Set());
  if (base === null)
    return <p class="empty">No diff is available: this task has no worktree or commit on this machine.</p>;
  if (files.length === 0) return <p class="empty">No changes yet.</p>;
  const sum = (of: 'added' | 'removed'): number => files.reduce((total, file) => total + file[of], 0);
  return (
    <>
      <p class="total">
        {files.length} {files.length === 1 ? 'file' : 'files'} <Counts added={sum('added')} removed={sum('removed')} />
        {task.takesComments && <span>Select a line number to add a comment.</span>}
      </p>
      {files.map((file) => (
        <FileView
          key={file.path}
          file={file}
          findings={findings.filter(({ path }) => path === file.path)}
          isOpen={first.has(file.path) !== toggled.value.has(file.path)}
          onToggle={() => {
            const others = new Set(toggled.value);
            if (!others.delete(file.path)) others.add(file.path);
            toggled.value = others;
          }}
          scope={{ ...task, base }}
        />
      ))}
      {isCut && <p class="empty">The diff is too large to display in full.</p>}
    </>
  );
}

function Counts({ added, removed }: { added: number; removed: number }): JSX.Element {
  return (
    <span class="counts">
      <span class="added">+{added}</span> <span class="removed">−{removed}</span>
    </span>
  );
}

interface FileProps {
  readonly file: ChangedFile;
  readonly findings: readonly Finding[];
  readonly isOpen: boolean;
  readonly scope: DiffScope;
  onToggle(): void;
}

function FileView({ file, findings, isOpen, onToggle, scope }: FileProps): JSX.Element {
  const { added, omitted, path, removed, was } = file;
  const comments = commentsOf(scope.taskId).filter(({ anchor }) => anchor.path === path);
  return (
    <section class="file" aria-label={visible(path)}>
      <h3>
        <button type="button" aria-expanded={isOpen} onClick={onToggle}>
          <bdi>{visible(path)}</bdi>
          {was !== null && (
            <span class="was">
              renamed from <bdi>{visible(was)}</bdi>
            </span>
          )}
          {findings.length > 0 && (
            <span class="was">
              {findings.length} {findings.length === 1 ? 'finding' : 'findings'}
            </span>
          )}
          {comments.length > 0 && <span class="was">{counted(comments.length, 'comment')}</span>}
          <Counts added={added} removed={removed} />
        </button>
      </h3>
      {isOpen && <Findings findings={findings.filter(({ at }) => at === null)} />}
      {isOpen && omitted !== null && <p class="empty">{visible(omitted)}</p>}
      {isOpen && (
        <FileLines key={`${scope.base} ${was}`} file={file} findings={findings} comments={comments} scope={scope} />
      )}
    </section>
  );
}
