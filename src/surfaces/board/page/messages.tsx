/** Messages to the agent of a task: the field that sends them, and their delivery. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import type { OpenedTask } from '../task-wire.ts';
import type { Card } from '../wire.ts';
import { clock, visible } from './format.ts';
import { focusPanel } from './keys.ts';
import { comment, decide, draft, draftOf, now, pending, tell } from './state.ts';

/** The field for both answers and messages to an agent. The draft is kept until it is sent. */
export function Reply({ card, task }: { card: Card; task: OpenedTask | undefined }): JSX.Element | null {
  const interrupt = useSignal(false);
  /** When the message that was sent last will arrive. */
  const arrival = useSignal('');
  const text = draftOf(card.id);
  const isAnswer = card.choices.includes('answer');
  const isPossible = isAnswer || task?.takesComments === true;
  const mayInterrupt = isPossible && card.column === 'at-work';
  if (!isPossible && text === '') return null;
  const deliver = async (message: string): Promise<boolean> => {
    arrival.value = '';
    if (isAnswer) return decide(card, 'answer', message);
    // No agent is left, but a retry would receive it.
    if (card.state === 'failed' || card.state === 'cancelled') return comment(card, { text: message });
    const told = await tell(card, { text: message, interrupt: mayInterrupt && interrupt.value });
    arrival.value = told ?? '';
    return told !== undefined;
  };
  const send = async (): Promise<void> => {
    if (text.trim() === '' || !isPossible || !(await deliver(text.trim()))) return;
    draft(card.id, '');
    interrupt.value = false;
    focusPanel();
  };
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
        {isAnswer ? 'Your answer to the agent' : 'Message to the agent'}
      </label>
      <textarea
        id="reply"
        rows={1}
        dir="auto"
        value={text}
        onInput={({ currentTarget }) => draft(card.id, currentTarget.value)}
      />
      <button
        type="submit"
        class="primary"
        data-key="Ctrl ⏎"
        aria-disabled={!isPossible || text.trim() === '' || pending.value.has(card.id)}
      >
        {isAnswer ? 'Send answer' : 'Send'}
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
      {!isPossible && (
        <p>
          This task no longer accepts messages. Your draft has been kept{task?.takesFollowUp && ' for a follow-up'}.
        </p>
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
