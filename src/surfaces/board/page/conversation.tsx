/** The conversation of a task: what its agent, its reviewer and users have said, and the tool calls in between. */
import { type Signal, useSignal } from '@preact/signals';
import type { ComponentChildren, JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import type { ConversationItem, ConversationPage, OpenedTask } from '../task-wire.ts';
import type { Card } from '../wire.ts';
import { appendItems, type ItemOf, prependItems, type Step, stepsOf } from './conversation-items.ts';
import { Fold, Prose, Verbatim } from './fold.tsx';
import { clock, visible } from './format.ts';
import { messageOf, request } from './requests.ts';
import { isPageVisible, LoadOlder, useScrolling } from './scrolling.tsx';
import { connection, now, open, taskPath } from './state.ts';

/** The number of items retained while the user follows the conversation, and while the user has scrolled up. */
const MAX_ITEMS = { following: 600, reading: 5000 };
/** The transcript is polled, because the log does not report what is written to it. */
const POLL_MS = 1000;

export function ConversationView({ card, task }: { card: Card; task: OpenedTask | undefined }): JSX.Element {
  const isFollowing = useSignal(true);
  const { error, page } = useConversation(card, isFollowing);
  const { box, holdPosition, latest } = useScrolling(isFollowing, [page.value, task]);
  const { hasOlder = false, items = [] } = page.value ?? {};
  const loadOlder = async (): Promise<void> => {
    const older = await request<ConversationPage>(taskPath(card.id, `/conversation?before=${items[0]?.n}`));
    holdPosition();
    page.value = prependItems(page.peek() ?? older, older);
  };
  const pending = task?.messages.filter(({ deliveredAt }) => deliveredAt === null) ?? [];
  return (
    <div class="conversation" ref={box}>
      {hasOlder && <LoadOlder what="messages" load={loadOlder} error={error} />}
      {page.value?.items.length === 0 && <p class="empty">No attempt has started.</p>}
      {/* Not announced, because a screen reader would never stop speaking. */}
      <div role="log" aria-live="off" aria-label="Conversation">
        {stepsOf(items).map((step) => (
          <StepView key={step.item.n} id={card.id} {...step} />
        ))}
        {pending.map(({ at, by, text }) => (
          <Bubble key={at} name={by} note={`${clock(at, now.peek())} · pending`} text={text} />
        ))}
      </div>
      {error.value !== undefined && <p class="error">Failed to refresh: {visible(error.value)}</p>}
      {latest}
    </div>
  );
}

const SPEAKERS = { agent: 'Agent', reviewer: 'Reviewer' } as const;

function StepView({ id, isNewSpeaker, item, result }: Step & { id: string }): JSX.Element {
  return (
    <>
      {isNewSpeaker && 'by' in item && <Speaker name={SPEAKERS[item.by]} note={timeOf(item)} />}
      {item.kind === 'call' ? <Call call={item} result={result} /> : <Item id={id} item={item} />}
    </>
  );
}

function Item({ id, item }: { id: string; item: Exclude<ConversationItem, { kind: 'call' }> }): JSX.Element {
  switch (item.kind) {
    case 'attempt':
      return (
        <h3 class="attempt">
          {visible([`Attempt ${item.attempt}`, item.agent, timeOf(item)].filter(Boolean).join(' · '))}
        </h3>
      );
    case 'missing':
      return (
        <Aside text="No transcript: the attempt ran on another machine or was claimed, or its transcript has expired.">
          <button type="button" class="link" onClick={() => open(id, 'output')}>
            Show output
          </button>
        </Aside>
      );
    case 'check':
      return (
        <Aside text={item.text}>
          <button type="button" class="link" onClick={() => open(id, 'evidence')}>
            Show evidence
          </button>
        </Aside>
      );
    case 'notice':
      return <Aside text={item.text} />;
    case 'user':
      return <Bubble name={item.name} note={timeOf(item)} text={item.text} />;
    case 'message':
      return <Prose text={item.text} />;
    case 'output':
      return item.by === 'agent' ? <Verbatim text={item.text} /> : <Folded name="Output" item={item} />;
    default:
      return <Folded name={FOLDED[item.kind]} item={item} />;
  }
}

const FOLDED = { prompt: 'Prompt', command: 'Command', feedback: 'Feedback', result: 'Result' } as const;

function Folded({ item: { kind, text }, name }: { name: string; item: { kind: string; text: string } }): JSX.Element {
  return (
    <div class="folded" data-kind={kind}>
      <Fold name={name} detail={text.split('\n', 1)[0]?.slice(0, 200) ?? ''}>
        {kind === 'prompt' ? <Prose text={text} /> : <Verbatim text={text} />}
      </Fold>
    </div>
  );
}

/** The arguments of the editing tools that hold the text before and after the edit. */
const EDITS: Readonly<Record<string, string>> = {
  old_string: 'removed',
  oldString: 'removed',
  new_string: 'added',
  newString: 'added',
  content: 'added',
};

function Call({ call, result }: { call: ItemOf<'call'>; result: Step['result'] }): JSX.Element {
  const { isError = false, text = '' } = result ?? {};
  const lines = text.split('\n').length;
  return (
    <Fold
      name={call.name}
      detail={call.summary}
      note={isError ? 'error' : lines > 1 ? `${lines} lines` : ''}
      isError={isError}
    >
      <dl>
        {call.input.map((argument) => (
          <div key={argument.name} data-kind={Object.hasOwn(EDITS, argument.name) ? EDITS[argument.name] : undefined}>
            <dt>{visible(argument.name)}</dt>
            <dd>
              <Verbatim text={argument.text} />
            </dd>
          </div>
        ))}
        <div>
          <dt>result</dt>
          <dd>{text === '' ? <small>none reported</small> : <Verbatim text={text} />}</dd>
        </div>
      </dl>
    </Fold>
  );
}

function Speaker({ name, note }: { name: string; note: string }): JSX.Element {
  return (
    <p class="speaker">
      <bdi>{visible(name)}</bdi> <small>{note}</small>
    </p>
  );
}

function Bubble({ name, note, text }: { name: string; note: string; text: string }): JSX.Element {
  return (
    <div class="bubble">
      <Speaker name={name} note={note} />
      <Prose text={text} />
    </div>
  );
}

function Aside({ children, text }: { text: string; children?: ComponentChildren }): JSX.Element {
  return (
    <p class="aside">
      <span dir="auto">{visible(text)}</span> {children}
    </p>
  );
}

function timeOf({ at }: { readonly at: number | null }): string {
  return at === null ? '' : clock(at, now.peek());
}

/** Loads new items whenever the task changes, and repeatedly during an attempt. `page` is undefined until the first. */
function useConversation({ changes, id, state }: Card, isFollowing: Signal<boolean>) {
  const page = useSignal<ConversationPage | undefined>(undefined);
  const error = useSignal<string | undefined>(undefined);
  const canLoad = isPageVisible.value && connection.value.state === 'open';
  const isActive = state === 'assigned' || state === 'running';
  /** Changes during an attempt are polled, so they must not restart the request. */
  const version = isActive ? state : changes;
  useEffect(() => {
    if (!canLoad) return;
    const aborter = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const append = async (): Promise<void> => {
      const path = taskPath(id, `/conversation?from=${page.peek()?.items.at(-1)?.n ?? 0}`);
      const added = await request<ConversationPage>(path, { signal: aborter.signal });
      page.value = appendItems(page.peek(), added, isFollowing.peek() ? MAX_ITEMS.following : MAX_ITEMS.reading);
    };
    const load = async (): Promise<void> => {
      const failure = await append().catch((reason: unknown) => reason);
      if (aborter.signal.aborted) return;
      error.value = failure === undefined ? undefined : messageOf(failure);
      if (isActive || failure !== undefined) timer = setTimeout(load, POLL_MS);
    };
    void load();
    return () => {
      clearTimeout(timer);
      aborter.abort();
    };
  }, [version, canLoad]);
  return { error, page };
}
