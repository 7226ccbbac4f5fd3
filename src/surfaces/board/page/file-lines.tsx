/** The lines of one file of a diff, with their comments and the buttons that expand the context. */
import { useSignal } from '@preact/signals';
import { Fragment, type JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { clip, counted } from '#base/values/text.ts';
import type { BaseFile, ChangedFile, ChangedLine, Finding } from '../task-wire.ts';
import { anchorAt, isSamePosition } from './anchors.ts';
import { Comments } from './comments.tsx';
import { type Context, type Expansion, type Section, sectionsOf } from './context.ts';
import { Findings } from './findings.tsx';
import { visible } from './format.ts';
import { useHighlights } from './highlight/client.ts';
import type { Span } from './highlight/spans.ts';
import { messageOf, request } from './requests.ts';
import { beginComment, type PendingComment } from './review-state.ts';
import { notice, runPath } from './state.ts';

/** The diff that a file belongs to. */
export interface DiffScope {
  readonly taskId: string;
  readonly base: string;
  readonly takesComments: boolean;
  /** Present for the diff of one commit of the task, which may be in another run. */
  readonly part?: { readonly run: string; readonly commit: string };
}

/** The URL of a resource of a diff. */
export function diffPath({ part, taskId }: Pick<DiffScope, 'part' | 'taskId'>, resource: string, query = {}): string {
  const search = new URLSearchParams({ ...query, ...(part && { commit: part.commit }) });
  return runPath(`/tasks/${encodeURIComponent(taskId)}/${resource}?${search}`, part?.run);
}

interface FileLinesProps {
  readonly file: ChangedFile;
  readonly findings: readonly Finding[];
  readonly comments: readonly PendingComment[];
  readonly scope: DiffScope;
}

export function FileLines({ comments, file, findings, scope }: FileLinesProps): JSX.Element {
  const { base, takesComments, taskId } = scope;
  const { context, expand } = useContextLines(scope, file.path);
  const sections = useMemo(() => sectionsOf(file, context), [file, context]);
  const shown = useMemo(() => sections.flatMap(({ leading, lines }) => [...leading, ...lines]), [sections]);
  const spansOf = useHighlights(file.path, shown);
  const render = (line: ChangedLine, index: number): JSX.Element => (
    <Fragment key={`${line.from} ${line.to}`}>
      <Line
        line={line}
        spans={spansOf(line)}
        isTabStop={index === 0}
        onComment={takesComments ? () => beginComment(taskId, anchorAt({ base, file }, line)) : undefined}
      />
      {line.to !== null && findings.length > 0 && <Findings findings={findings.filter(({ at }) => at === line.to)} />}
      <Comments comments={comments.filter(({ position }) => isSamePosition(position, line))} place="at-line" />
    </Fragment>
  );
  const apart = comments.filter(({ position }) => !shown.some((line) => isSamePosition(position, line)));
  return (
    <>
      <Comments comments={apart} place="apart" />
      {sections.map((section, index) => (
        <div class="hunk" key={section.gap} tabIndex={-1}>
          {section.leading.map(render)}
          <Gap section={section} isFirst={index === 0} onExpand={(by) => expand(section.gap, by)} />
          {section.lines.map(render)}
        </div>
      ))}
    </>
  );
}

/** The expanded context of a file. Its base version is fetched at the first expansion. */
function useContextLines(scope: DiffScope, path: string) {
  const context = useSignal<Context>({ baseLines: undefined, expansions: new Map() });
  const expand = async (gap: string, by: Expansion): Promise<void> => {
    try {
      const url = diffPath(scope, 'base-file', { base: scope.base, path });
      const baseLines = context.value.baseLines ?? (await request<BaseFile>(url)).lines;
      const { end = 0, start = 0 } = context.value.expansions.get(gap) ?? {};
      const expansions = new Map(context.value.expansions).set(gap, { start: start + by.start, end: end + by.end });
      context.value = { baseLines, expansions };
    } catch (error) {
      notice.value = { text: `Request failed: ${messageOf(error)}`, kind: 'error' };
    }
  };
  return { context: context.value, expand };
}

const STEP_LINES = 20;
/** The most lines that one click adds to the page. */
const MAX_EXPANDED_LINES = 1000;

interface GapProps {
  readonly section: Section;
  readonly isFirst: boolean;
  onExpand(by: Expansion): Promise<void>;
}

function Gap({ isFirst, onExpand, section: { header, hidden } }: GapProps): JSX.Element | null {
  if (hidden === 0) return null;
  const button = (label: string, by: Expansion): JSX.Element => (
    <button
      type="button"
      onClick={async ({ currentTarget }) => {
        const hunk = currentTarget.closest<HTMLElement>('.hunk');
        await onExpand(by);
        // The button disappears with the last hidden line, and the keyboard must continue from here.
        requestAnimationFrame(() => currentTarget.isConnected || hunk?.focus({ preventScroll: true }));
      }}
    >
      {label}
    </button>
  );
  const isLong = hidden === null || hidden > STEP_LINES;
  const fits = hidden !== null && hidden <= MAX_EXPANDED_LINES;
  return (
    <div class="place">
      {isLong && !isFirst && button('↓ Expand down', { start: STEP_LINES, end: 0 })}
      {isLong && header !== null && button('↑ Expand up', { start: 0, end: STEP_LINES })}
      {fits && button(`Show ${counted(hidden, 'hidden line')}`, { start: hidden, end: 0 })}
      {header !== null && <span>{visible(header)}</span>}
    </div>
  );
}

const KINDS = { '+': 'added', '-': 'removed', ' ': undefined } as const;

interface LineProps {
  readonly line: ChangedLine;
  /** Undefined while the line is not highlighted. */
  readonly spans: readonly Span[] | undefined;
  /** Whether Tab stops at this line. The arrow keys reach the other lines. */
  readonly isTabStop: boolean;
  readonly onComment: (() => void) | undefined;
}

function Line({ isTabStop, line, onComment, spans }: LineProps): JSX.Element {
  const { from, kind, text, to } = line;
  const number = to ?? from;
  return (
    <div class="line" data-kind={KINDS[kind]}>
      {onComment === undefined ? (
        <span class="number">{number}</span>
      ) : (
        <button
          type="button"
          class="number"
          tabIndex={isTabStop ? 0 : -1}
          aria-label={`Comment on ${KINDS[kind] ?? 'unchanged'} line ${number}`}
          onKeyDown={focusAdjacentLine}
          onClick={onComment}
        >
          {number}
        </button>
      )}
      <span class="sign">{kind}</span>
      <code dir="ltr">{spans?.map(renderSpan) ?? <PlainText text={text} />}</code>
    </div>
  );
}

function renderSpan({ isChanged, syntax, text }: Span): JSX.Element | string {
  if (isChanged) return <mark data-syntax={syntax}>{text}</mark>;
  return syntax === undefined ? text : <span data-syntax={syntax}>{text}</span>;
}

/** A line of minified code would fill many screens. */
const MAX_SHOWN_CHARS = 2000;

function PlainText({ text }: { text: string }): JSX.Element {
  const isWhole = useSignal(false);
  const shown = isWhole.value ? text : clip(text, MAX_SHOWN_CHARS);
  const showRest = (): void => {
    isWhole.value = true;
  };
  return (
    <>
      {visible(shown)}
      {shown !== text && (
        <button type="button" onClick={showRest}>
          Show {counted(text.length - shown.length, 'more character')}
        </button>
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
