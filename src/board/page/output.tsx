import { type Signal, signal, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import type { Card, OutputLine, OutputPage } from '../wire.ts';
import { appendOutput, NO_OUTPUT, type Output, prependOutput } from './arrange.ts';
import { visible } from './format.ts';
import { messageOf, request, stream, taskPath } from './requests.ts';
import { connection } from './state.ts';

/** Lines that are kept: while the person follows the end, and while the person reads further up. */
const MOST = { following: 2000, reading: 20_000 };
const GATHER_MS = 80;
const AT_END_PX = 40;

/** A browser has six connections to a server, and tabs in the background should leave some to the others. */
const isInSight = signal(document.visibilityState === 'visible');
document.addEventListener('visibilitychange', () => {
  isInSight.value = document.visibilityState === 'visible';
});

export function OutputView({ card: { attempt, id } }: { card: Card }): JSX.Element {
  const isFollowing = useSignal(true);
  const { error, output } = useOutput(`${id} ${attempt}`, taskPath(id, '/output'), isFollowing);
  const box = useRef<HTMLDivElement>(null);
  /** What was below the top edge before older lines came above it. */
  const below = useRef<number>(undefined);
  useEffect(() => {
    const view = box.current?.parentElement;
    const onScroll = (): void => {
      if (view) isFollowing.value = view.scrollHeight - view.scrollTop - view.clientHeight < AT_END_PX;
    };
    view?.addEventListener('scroll', onScroll, { passive: true });
    return () => view?.removeEventListener('scroll', onScroll);
  }, []);
  const toEnd = (): void => {
    const view = box.current?.parentElement;
    if (view) view.scrollTop = view.scrollHeight;
  };
  useLayoutEffect(() => {
    const view = box.current?.parentElement;
    if (view && below.current !== undefined) view.scrollTop = view.scrollHeight - below.current;
    else if (isFollowing.peek()) toEnd();
    below.current = undefined;
  }, [output.value]);
  const { blocks, hasOlder } = output.value ?? NO_OUTPUT;
  const before = blocks[0]?.[0]?.n;
  const askOlder = async (): Promise<void> => {
    const page = await request<OutputPage>(taskPath(id, `/output?before=${before}`));
    const view = box.current?.parentElement;
    if (view) below.current = view.scrollHeight - view.scrollTop;
    isFollowing.value = false;
    output.value = prependOutput(output.peek() ?? NO_OUTPUT, page);
  };
  return (
    <div class="output" ref={box}>
      {error.value !== undefined && <p class="error">{error.value}</p>}
      {hasOlder && (
        <button
          type="button"
          class="older"
          onClick={() =>
            void askOlder().catch((reason: unknown) => {
              error.value = messageOf(reason);
            })
          }
        >
          Load older lines
        </button>
      )}
      {output.value !== undefined && blocks.length === 0 && <p class="empty">No output yet.</p>}
      {/* Not announced: it would never be silent. */}
      <div role="log" aria-live="off" aria-label="Output">
        {blocks.map((lines) => (
          <Block key={lines[0]?.n} lines={lines} />
        ))}
      </div>
      {!isFollowing.value && (
        <button type="button" class="latest" onClick={toEnd}>
          Jump to latest
        </button>
      )}
    </div>
  );
}

function Block({ lines }: { lines: readonly OutputLine[] }): JSX.Element {
  // A signal that is read makes the component one that is drawn only when its lines have changed.
  void isInSight.value;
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

/** The output of an attempt, live while the page is in sight. Undefined until the first answer. */
function useOutput(
  attempt: string,
  path: string,
  isFollowing: Signal<boolean>,
): { readonly output: Signal<Output | undefined>; readonly error: Signal<string | undefined> } {
  const output = useSignal<Output | undefined>(undefined);
  const error = useSignal<string | undefined>(undefined);
  const isPossible = isInSight.value && connection.value.state === 'open';
  useEffect(() => {
    if (!isPossible) return;
    const ending = new AbortController();
    const arrived: OutputPage[] = [];
    let isFirst = true;
    let drawing: ReturnType<typeof setTimeout> | undefined;
    const draw = (): void => {
      drawing = undefined;
      const most = isFollowing.peek() ? MOST.following : MOST.reading;
      let all = output.peek() ?? NO_OUTPUT;
      for (const page of arrived.splice(0)) {
        all = appendOutput(all, page, { isFirst, most });
        isFirst = false;
      }
      output.value = all;
    };
    const read = async (): Promise<void> => {
      for await (const pages of stream<OutputPage>(path, ending.signal)) {
        arrived.push(...pages);
        error.value = undefined;
        if (isFirst) draw();
        else drawing ??= setTimeout(draw, GATHER_MS);
      }
    };
    read().catch((reason: unknown) => {
      if (!ending.signal.aborted) error.value = messageOf(reason);
    });
    return () => {
      clearTimeout(drawing);
      ending.abort();
    };
  }, [attempt, isPossible]);
  return { output, error };
}
