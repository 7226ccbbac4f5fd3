/** Messages to the agent of a task: the field that sends them, and their delivery. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { counted } from '#base/values/text.ts';
import type { OpenedTask } from '../task-wire.ts';
import type { Card } from '../wire.ts';
import { draft, draftOf } from './drafts.ts';
import { clock, visible } from './format.ts';
import { focusPanel } from './keys.ts';
import { removalOfUnsent, unsentComments } from './review-state.ts';
import { decide, now, pending, requestChanges, tell } from './state.ts';

function labelsOf({ choices }: Card, comments: number): Record<'field' | 'button', string> {
  if (comments > 0)
    return { field: `${counted(comments, 'pending comment')}, and an optional message`, button: 'Request changes' };
  if (choices.includes('answer')) return { field: 'Your answer to the agent', button: 'Send answer' };
  return { field: 'Message to the agent', button: 'Send' };
}

/** The field for answers and messages to an agent, which also sends the pending comments. The draft is kept until it is sent. */
export function Reply({ card, task }: { card: Card; task: OpenedTask | undefined }): JSX.Element | null {
  const interrupt = useSignal(false);
  /** When the message that was sent last will arrive. */
  const arrival = useSignal('');
  const text = draftOf(card.id);
  const isAnswer = card.choices.includes('answer');
  const isPossible = isAnswer || task?.takesComments === true;
  const mayInterrupt = isPossible && card.column === 'at-work';
  const comments = unsentComments(card.id);
  const isReview = comments.length > 0;
  const isReady = isPossible && (isReview || text.trim() !== '');
  if (!isPossible && text === '' && !isReview) return null;
  const deliver = async (message: string): Promise<boolean> => {
    arrival.value = '';
    if (isAnswer && !isReview) return decide(card, 'answer', message);
    const options = { interrupt: mayInterrupt && interrupt.value };
    const told = await (isReview
      ? requestChanges(card, { comments: message === '' ? comments : [{ text: message }, ...comments], ...options })
      : tell(card, { text: message, ...options }));
    arrival.value = told ?? '';
    return told !== undefined;
  };
  const send = async (): Promise<void> => {
    const removeSent = removalOfUnsent(card.id);
    if (!isReady || !(await deliver(text.trim()))) return;
    removeSent();
    draft(card.id, '');
    interrupt.value = false;
    focusPanel();
  };
  const labels = labelsOf(card, comments.length);
  return (
    <form
      class="reply"
      data-answer={isAnswer}
      onSubmit={(event) => {
        event.preventDefault();
        void send();
      }}
      onKeyDown={(event) => {
        if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
        event.preventDefault();
        void send();
      }}
    >
      <label for="reply" data-key="n">
        {labels.field}
      </label>
      <textarea
        id="reply"
        rows={1}
        dir="auto"
        value={text}
        onInput={({ currentTarget }) => draft(card.id, currentTarget.value)}
      />
      <button type="submit" class="primary" data-key="Ctrl ⏎" aria-disabled={!isReady || pending.value.has(card.id)}>
        {labels.button}
      </button>
      {mayInterrupt && (
        <label class="check">
          <input
            type="checkbox"
            checked={interrupt.value}
            onChange={({ currentTarget }) => {
              interrupt.value = currentTarget.checked;
            }}
          />
          Interrupt the running tool
        </label>
      )}
      {!isPossible && task !== undefined && (
        <p>This task no longer accepts messages. Your draft has been kept{task.takesFollowUp && ' for a follow-up'}.</p>
      )}
      <p role="status">{!isAnswer && latestText(task?.messages ?? [], arrival.value)}</p>
    </form>
  );
}

/** The state of the latest message, which is visible on every tab. */
function latestText(messages: OpenedTask['messages'], arrival: string): string {
  const latest = messages.at(-1);
  if (latest === undefined) return visible(arrival);
  const state = `Latest message: ${deliveryText(latest)}`;
  return latest.deliveredAt === null && arrival !== '' ? `${state}; ${visible(arrival)}` : state;
}

function deliveryText({ deliveredAt }: OpenedTask['messages'][number]): string {
  return deliveredAt === null ? 'pending' : `delivered at ${clock(deliveredAt, now.peek())}`;
}

export function Messages({ messages }: Pick<OpenedTask, 'messages'>): JSX.Element | null {
  if (messages.length === 0) return null;
  return (
    <section>
      <h3>Messages</h3>
      <ol class="notes">
        {messages.map((message, index) => (
          <li key={index} data-answer="true">
            <span>
              <bdi>{visible(message.by)}</bdi>{' '}
              <time dateTime={new Date(message.at).toISOString()}>{clock(message.at, now.peek())}</time>
              {message.interrupt && ' · interrupt'} · {deliveryText(message)}
            </span>
            <p dir="auto">{visible(message.text)}</p>
          </li>
        ))}
      </ol>
    </section>
  );
}
