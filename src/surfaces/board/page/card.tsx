/** The content of a card, and the parts of it that the panel shows too. */
import { computed, type ReadonlySignal } from '@preact/signals';
import type { ComponentChildren, JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { counted } from '#base/values/text.ts';
import { hasFailedVerification } from '#views/failed-verification.ts';
import type { Card, Choice } from '../wire.ts';
import { amount, cost, duration, statusText, visible } from './format.ts';
import { CHOICE_KEYS, choose, DROP_KEY, focusPanel } from './keys.ts';
import { unsentComments } from './review-state.ts';
import { currentColumn, now, open, openDialog, opened, pending, select, selected } from './state.ts';
import { REVERTED, statusOf } from './status.ts';
import { StatusLabel } from './status-label.tsx';

interface TaskButtonProps {
  readonly card: Card;
  readonly isTabStop: boolean;
  readonly children: ComponentChildren;
}

/** Selects a task when it receives the focus, and opens it when it is pressed. */
export function TaskButton({ card, children, isTabStop }: TaskButtonProps): JSX.Element {
  const { column, id } = card;
  return (
    <button
      type="button"
      class="face"
      id={`card-${id}`}
      tabIndex={isTabStop ? 0 : -1}
      aria-current={opened.value?.id === id ? 'true' : undefined}
      // The focus would scroll a partly hidden card away from the pointer before the button is released.
      onMouseDown={(event) => event.preventDefault()}
      onClick={() => {
        select(card);
        if (opened.value === undefined) open(id);
        focusPanel();
      }}
      onFocus={() => {
        selected.value = id;
        currentColumn.value = column;
      }}
    >
      {children}
    </button>
  );
}

export function Title({ card: { id, title } }: { card: Card }): JSX.Element {
  return (
    <span class="title" dir="auto" title={visible(title)}>
      {visible(title === '' ? id : title)}
    </span>
  );
}

/** `note` replaces an empty status line. */
export function CardBody({ card, note = '' }: { card: Card; note?: string }): JSX.Element {
  const { costUsd, diffstat, id, title } = card;
  const hasChanges = diffstat !== null && diffstat.files > 0;
  // A number of tokens is too long to fit beside a diffstat.
  const spent = costUsd === null && hasChanges ? '' : cost(card);
  const isQueued = card.column === 'ready';
  const text = visible(statusText(card, now.peek())) || note;
  return (
    <>
      <span class="said">
        <Title card={card} />
        <span class="reason" dir="auto" title={text}>
          {/* A long path wraps after a directory. */}
          {text.split(/(?<=\/)/).flatMap((part, index) => [part, <wbr key={index} />])}
        </span>
      </span>
      <Facts card={card}>{isQueued && title !== id && <bdi class="end">{visible(id)}</bdi>}</Facts>
      {!isQueued && (
        <span class="extent">
          {title !== id && <bdi>{visible(id)}</bdi>}
          {hasChanges && <Diffstat diffstat={diffstat} />}
          {spent !== '' && <span>{spent}</span>}
        </span>
      )}
    </>
  );
}

function Diffstat({ diffstat }: { diffstat: NonNullable<Card['diffstat']> }): JSX.Element {
  return (
    <span class="diffstat">
      {counted(diffstat.files, 'file')} <span class="added">+{amount(diffstat.insertions)}</span>{' '}
      <span class="removed">−{amount(diffstat.deletions)}</span>
    </span>
  );
}

interface FactsProps {
  readonly card: Card;
  readonly isReverted?: boolean;
  readonly children?: ComponentChildren;
}

/** The status, duration, priority, agent and attempt number of a task. */
export function Facts({ card, children, isReverted }: FactsProps): JSX.Element {
  const { agent, attempt, column, priority, waitsUntil } = card;
  // Only a delayed task renders again every second.
  const isDelayed = (waitsUntil ?? 0) > now.peek();
  const unsent = unsentComments(card.id).length;
  return (
    <span class="facts">
      <StatusLabel status={isReverted ? REVERTED : statusOf(card, isDelayed ? now.value : now.peek())} />
      {unsent > 0 && <span class="unsent">{counted(unsent, 'pending comment')}</span>}
      <Time card={card} />
      {priority !== 'medium' && column !== 'done' && <span data-priority={priority}>{priority}</span>}
      {attempt > 1 && <span>attempt {attempt}</span>}
      {agent !== null && column !== 'ready' && <bdi>{visible(agent)}</bdi>}
      {children}
    </span>
  );
}

/** How long a task has been waiting or running, or how long it took. Only this text is updated every second. */
function Time({ card: { attemptEndedAt, column, endedAt, since, startedAt } }: { card: Card }): JSX.Element {
  const from = column === 'at-work' || column === 'done' ? (startedAt ?? since) : since;
  const until = column === 'done' ? (startedAt === null ? endedAt : (attemptEndedAt ?? endedAt)) : undefined;
  const text: ReadonlySignal<string> = useMemo(
    () => computed(() => (from === null || until === null ? '' : duration((until ?? now.value) - from))),
    [from, until],
  );
  return <span>{text}</span>;
}

const CHOICES: Readonly<Record<Choice, string>> = {
  approve: 'Approve',
  grant: 'Grant…',
  answer: 'Answer',
  retry: 'Retry',
  cancel: 'Cancel',
};

/** Whether `choice` drops the task. As in the terminal, a task that needs review is dropped, and any other is cancelled. */
function isDrop({ column, role }: Card, choice: Choice): boolean {
  return choice === 'cancel' && (column === 'needs-you' || role === 'tester');
}

/** The label of the button for `choice`. */
export function labelOf(card: Card, choice: Choice): string {
  if (choice === 'approve' && card.role === 'tester') return 'Accept the result';
  return isDrop(card, choice) ? 'Drop' : CHOICES[choice];
}

export const APPROVAL_EFFECT = 'Approve only verifies again; a failure goes back to the agent.';

/** The action buttons of a task. `without` omits actions that are offered elsewhere. */
export function Decisions({ card, without = [] }: { card: Card; without?: readonly Choice[] }): JSX.Element | null {
  // An approval cannot merge work that fails `verify`.
  const isFailing = hasFailedVerification(card);
  const isCheck = card.role === 'tester';
  const choices = card.choices.filter((choice) => !without.includes(choice));
  if (isFailing) choices.sort((one, other) => Number(other === 'answer') - Number(one === 'answer'));
  if (choices.length === 0) return null;
  const suggested = isFailing || isCheck || !card.choices.includes('approve') ? 'answer' : 'approve';
  const keyOf = (choice: Choice): string => (isDrop(card, choice) ? DROP_KEY : CHOICE_KEYS[choice]);
  return (
    // biome-ignore lint/a11y/useSemanticElements: a fieldset cannot be laid out in a row everywhere
    <div class="decisions" role="group" aria-label="Task actions" aria-busy={pending.value.has(card.id)}>
      {choices.map((choice) => (
        <button
          type="button"
          key={choice}
          data-choice={choice}
          data-suggested={choice === suggested}
          title={isFailing && choice === 'approve' ? APPROVAL_EFFECT : undefined}
          aria-disabled={pending.value.has(card.id)}
          aria-keyshortcuts={keyOf(choice)}
          data-key={keyOf(choice)}
          onClick={() => choose(card, choice)}
        >
          {labelOf(card, choice)}
        </button>
      ))}
      {isCheck && card.column === 'needs-you' && (
        <button type="button" aria-keyshortcuts="t" data-key="t" onClick={() => openDialog('add')}>
          Add a task
        </button>
      )}
    </div>
  );
}
