import { type Signal, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import type { OutputLine, OutputPage } from '../task-wire.ts';
import type { Card } from '../wire.ts';
import { appendOutput, NO_OUTPUT, type Output, prependOutput } from './arrange.ts';
import { visible } from './format.ts';
import { messageOf, request, stream } from './requests.ts';
import { isPageVisible, LoadOlder, useScrolling } from './scrolling.tsx';
import { connection, taskPath } from './state.ts';

/** The number of lines retained while the user follows the output, and while the user has scrolled up. */
const MAX_LINES = { following: 2000, reading: 20_000 };
const BATCH_MS = 80;

export function OutputView({ card: { attempt, id } }: { card: Card }): JSX.Element {
  const isFollowing = useSignal(true);
  const { error, output } = useOutput(`${id} ${attempt}`, taskPath(id, '/output'), isFollowing);
  const { box, holdPosition, latest } = useScrolling(isFollowing, [output.value]);
  const { blocks, hasOlder } = output.value ?? NO_OUTPUT;
  const before = blocks[0]?.[0]?.n;
  const loadOlder = async (): Promise<void> => {
    const page = await request<OutputPage>(taskPath(id, `/output?before=${before}`));
    holdPosition();
    output.value = prependOutput(output.peek() ?? NO_OUTPUT, page);
  };
  return (
    <div class="output" ref={box}>
      {error.value !== undefined && <p class="error">{error.value}</p>}
      {hasOlder && <LoadOlder what="lines" load={loadOlder} error={error} />}
      {output.value !== undefined && blocks.length === 0 && <p class="empty">No output yet.</p>}
      {/* Not announced, because a screen reader would never stop speaking. */}
      <div role="log" aria-live="off" aria-label="Output">
        {blocks.map((lines) => (
          <Block key={lines[0]?.n} lines={lines} />
        ))}
      </div>
      {latest}
    </div>
  );
}

function Block({ lines }: { lines: readonly OutputLine[] }): JSX.Element {
  // Reading a signal memoizes the component, so that new output does not render unchanged blocks again.
  void isPageVisible.value;
  return (
    <div class="block">
      {lines.map(({ kind, n, text }) => (
        <div key={n} class={kind} dir="auto">
          {visible(text)}
        </div>
      ))}
    </div>
  );
}

/** Streams the output of an attempt while the page is visible. `output` is undefined until the first response. */
function useOutput(
  attempt: string,
  path: string,
  isFollowing: Signal<boolean>,
): { readonly output: Signal<Output | undefined>; readonly error: Signal<string | undefined> } {
  const output = useSignal<Output | undefined>(undefined);
  const error = useSignal<string | undefined>(undefined);
  const canStream = isPageVisible.value && connection.value.state === 'open';
  useEffect(() => {
    if (!canStream) return;
    const aborter = new AbortController();
    const queued: OutputPage[] = [];
    let isFirst = true;
    let flushTimer: ReturnType<typeof setTimeout> | undefined;
    const flush = (): void => {
      flushTimer = undefined;
      const maxLines = isFollowing.peek() ? MAX_LINES.following : MAX_LINES.reading;
      let all = output.peek() ?? NO_OUTPUT;
      for (const page of queued.splice(0)) {
        all = appendOutput(all, page, { isFirst, maxLines });
        isFirst = false;
      }
      output.value = all;
    };
    const read = async (): Promise<void> => {
      for await (const pages of stream<OutputPage>(path, aborter.signal)) {
        queued.push(...pages);
        error.value = undefined;
        if (isFirst) flush();
        else flushTimer ??= setTimeout(flush, BATCH_MS);
      }
    };
    read().catch((reason: unknown) => {
      if (!aborter.signal.aborted) error.value = messageOf(reason);
    });
    return () => {
      clearTimeout(flushTimer);
      aborter.abort();
    };
  }, [attempt, canStream]);
  return { output, error };
}
