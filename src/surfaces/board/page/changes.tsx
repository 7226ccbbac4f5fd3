import { computed, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import type { ChangedFile, ChangedLine, Finding, ReviewedChanges } from '../task-wire.ts';
import type { Card } from '../wire.ts';
import { initiallyExpanded } from './arrange.ts';
import { Findings, Verdict } from './findings.tsx';
import { visible } from './format.ts';
import { useFetch } from './requests.ts';
import { comment, now, taskPath } from './state.ts';

/** The diff is polled, because the server does not report file edits by a running agent. */
const POLL_MS = 10_000;

/** The comment being written and the comments already sent, identified by file and line. */
interface CommentState {
  readonly writing: string | undefined;
  readonly sent: ReadonlyMap<string, readonly string[]>;
}

interface CommentPort {
  readonly state: CommentState;
  begin(location: string | undefined): void;
  send(location: string, about: { readonly path: string; readonly line: ChangedLine }, text: string): Promise<void>;
}

export function ChangesView({ card, takesComments }: { card: Card; takesComments: boolean }): JSX.Element {
  const state = useSignal<CommentState>({ writing: undefined, sent: new Map() });
  const tick = useMemo(() => computed(() => Math.floor(now.value / POLL_MS)), []);
  const version = useRef<string>(undefined);
  // Lines must not move while the user writes a comment.
  if (state.value.writing === undefined || version.current === undefined) {
    version.current = `${card.state} ${card.changes} ${card.column === 'at-work' ? tick.value : ''}`;
  }
  const { error, value } = useFetch<ReviewedChanges>(taskPath(card.id, '/changes'), version.current, 2000);
  const comments: CommentPort | undefined = takesComments
    ? {
        state: state.value,
        begin: (writing) => {
          state.value = { ...state.value, writing };
        },
        send: async (location, { line, path }, text) => {
          const isDone = await comment(card, { path, line: line.to ?? line.from ?? 0, quote: line.text, text });
          if (!isDone) return;
          const sent = new Map(state.value.sent);
          sent.set(location, [...(sent.get(location) ?? []), text]);
          state.value = { writing: undefined, sent };
        },
      }
    : undefined;
  if (value === undefined) return <p class="empty">{error ?? ''}</p>;
  return (
    <div class="changes">
      {error !== undefined && <p class="error">Failed to refresh: {error}</p>}
      <Verdict review={value.review} />
      <Findings findings={value.findings.filter(({ path }) => !value.files.some((file) => file.path === path))} />
      <Files changes={value} comments={comments} />
    </div>
  );
}

function Files({ changes, comments }: { changes: ReviewedChanges; comments: CommentPort | undefined }): JSX.Element {
  const { base, files, findings, isCut } = changes;
  const first = useMemo(() => new Set([...initiallyExpanded(files), ...findings.map(({ path }) => path)]), []);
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
        {comments !== undefined && <span>Select a line number to add a comment.</span>}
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
          comments={comments}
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
  readonly comments: CommentPort | undefined;
  onToggle(): void;
}

function FileView({ comments, file, findings, isOpen, onToggle }: FileProps): JSX.Element {
  const { added, hunks, omitted, path, removed, was } = file;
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
          <Counts added={added} removed={removed} />
        </button>
      </h3>
      {isOpen && <Findings findings={findings.filter(({ at }) => at === null)} />}
      {isOpen && omitted !== null && <p class="empty">{visible(omitted)}</p>}
      {isOpen &&
        hunks.map((hunk) => (
          <div class="hunk" key={hunk.header}>
            <div class="place">{visible(hunk.header)}</div>
            {hunk.lines.map((line, index) => (
              <Line
                key={`${line.from} ${line.to}`}
                path={path}
                line={line}
                findings={findings}
                isTabStop={index === 0}
                comments={comments}
              />
            ))}
          </div>
        ))}
    </section>
  );
}

const KINDS = { '+': 'added', '-': 'removed', ' ': undefined } as const;

interface LineProps {
  readonly path: string;
  readonly line: ChangedLine;
  /** Those of the whole file. */
  readonly findings: readonly Finding[];
  /** Whether Tab stops at this line. The arrow keys reach the other lines. */
  readonly isTabStop: boolean;
  readonly comments: CommentPort | undefined;
}

function Line({ comments, findings, isTabStop, line, path }: LineProps): JSX.Element {
  const { from, kind, text, to } = line;
  const number = to ?? from;
  const location = `${path} ${from} ${to}`;
  return (
    <>
      <div class="line" data-kind={KINDS[kind]}>
        {comments === undefined ? (
          <span class="number">{number}</span>
        ) : (
          <button
            type="button"
            class="number"
            tabIndex={isTabStop ? 0 : -1}
            aria-label={`Comment on ${KINDS[kind] ?? ''} line ${number}`}
            onKeyDown={focusAdjacentLine}
            onClick={() => comments.begin(location)}
          >
            {number}
          </button>
        )}
        <span class="sign">{kind}</span>
        <code dir="ltr">{visible(text)}</code>
      </div>
      {to !== null && findings.length > 0 && <Findings findings={findings.filter(({ at }) => at === to)} />}
      {comments?.state.sent.get(location)?.map((message, index) => (
        <p class="remark" dir="auto" key={index}>
          {visible(message)}
        </p>
      ))}
      {comments?.state.writing === location && (
        <CommentForm
          onCancel={() => comments.begin(undefined)}
          onSend={(message) => comments.send(location, { path, line }, message)}
        />
      )}
    </>
  );
}

function focusAdjacentLine(event: KeyboardEvent): void {
  const by = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  const button = event.currentTarget;
  if (by === undefined || !(button instanceof HTMLElement)) return;
  const all = [...(button.closest('.changes')?.querySelectorAll<HTMLElement>('button.number') ?? [])];
  event.preventDefault();
  all[all.indexOf(button) + by]?.focus();
}

function CommentForm({ onCancel, onSend }: { onCancel(): void; onSend(text: string): Promise<void> }): JSX.Element {
  const text = useSignal('');
  const field = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => field.current?.focus(), []);
  const send = (): void => {
    if (text.value.trim() !== '') void onSend(text.value.trim());
  };
  return (
    <form
      class="comment"
      onSubmit={(event) => {
        event.preventDefault();
        send();
      }}
      onKeyDown={(event) => {
        if (event.key === 'Escape') onCancel();
        else if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) send();
        else return;
        event.preventDefault();
      }}
    >
      <textarea
        aria-label="Your comment to the agent"
        rows={2}
        dir="auto"
        ref={field}
        value={text.value}
        onInput={({ currentTarget }) => {
          text.value = currentTarget.value;
        }}
      />
      <button type="submit">Comment</button>
      <button type="button" onClick={onCancel}>
        Discard
      </button>
    </form>
  );
}
