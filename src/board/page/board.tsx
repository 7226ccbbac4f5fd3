import { computed, type ReadonlySignal, signal, useSignal } from '@preact/signals';
import type { ComponentChildren, CSSProperties, JSX } from 'preact';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import type { Card, Choice, Column } from '../wire.ts';
import { COLUMNS } from './arrange.ts';
import { clock, cost, duration, shortBranch, statusText, visible } from './format.ts';
import { CHOICE_KEYS, choose, focusPanel } from './keys.ts';
import {
  cards,
  columns,
  counts,
  currentColumn,
  filter,
  foot,
  now,
  open,
  opened,
  pending,
  select,
  selected,
} from './state.ts';

/** Lists are virtualized, so cards have a fixed height. Only cards that need review grow with their content. */
const HEIGHT_REM = 5.5;

const size = signal(measure());
addEventListener('resize', () => {
  size.value = measure();
});

function measure(): { readonly rem: number; readonly height: number } {
  return { rem: Number.parseFloat(getComputedStyle(document.documentElement).fontSize), height: innerHeight };
}

export function Board(): JSX.Element {
  return (
    <div class="board">
      {/* A narrow window shows one column at a time. */}
      <nav class="switch" aria-label="Columns">
        {COLUMNS.map(({ id, name }) => (
          <button
            type="button"
            key={id}
            data-column={id}
            data-count={counts.value[id]}
            aria-current={currentColumn.value === id ? 'true' : undefined}
            onClick={() => {
              currentColumn.value = id;
            }}
          >
            <b>{counts.value[id]}</b> {name}
          </button>
        ))}
      </nav>
      {COLUMNS.map(({ empty, id, name }) => (
        <ColumnOfCards key={id} id={id} name={name} empty={empty} />
      ))}
    </div>
  );
}

function ColumnOfCards({ empty, id, name }: { id: Column; name: string; empty: string }): JSX.Element {
  // Subscribe to this column only, so that changes to other columns cause no render.
  const list = useMemo(() => computed(() => columns.value[id]), []).value;
  const all = useMemo(() => computed(() => counts.value[id]), []).value;
  const isKnown = foot.value !== undefined;
  return (
    <section
      class="column"
      data-column={id}
      data-count={all}
      data-current={currentColumn.value === id}
      aria-labelledby={`name-${id}`}
    >
      <h2 id={`name-${id}`}>
        {name} <span class="count">{isKnown && (list.length === all ? all : `${list.length} of ${all}`)}</span>
      </h2>
      {list.length === 0 && (
        <p class="empty">{isKnown && (filter.value === '' ? empty : 'No tasks match the filter.')}</p>
      )}
      {id === 'ready' && isKnown && cards.value.size === 0 && <FirstTask />}
      {list.length > 0 && (id === 'needs-you' ? <ReviewList list={list} /> : <Cards column={id} list={list} />)}
    </section>
  );
}

function FirstTask(): JSX.Element {
  return (
    <p class="empty">
      Add the first task here, or with <code>raft-manager task add</code>.
    </p>
  );
}

/** The number of review cards rendered initially, and added whenever the user scrolls near the end. */
const REVIEW_PAGE_SIZE = 30;
/** How long clicks are ignored after cards move, because a click would hit the wrong card. */
const MOVING_MS = 350;

/** The tasks that need review, with their questions. */
function ReviewList({ list }: { list: readonly Card[] }): JSX.Element {
  const box = useRef<HTMLDivElement>(null);
  const limit = useSignal(REVIEW_PAGE_SIZE);
  const selectedIndex = list.findIndex(({ id }) => id === selected.value);
  const before = useRef(list);
  useLayoutEffect(() => {
    const hasMoved = before.current.some(({ id }, index) => list[index]?.id !== id);
    before.current = list;
    const { current } = box;
    if (!hasMoved || current === null) return;
    current.dataset.moving = '';
    const timer = setTimeout(() => delete current.dataset.moving, MOVING_MS);
    return () => {
      clearTimeout(timer);
      delete current.dataset.moving;
    };
  }, [list.map(({ id }) => id).join('\n')]);
  useLayoutEffect(() => {
    if (selectedIndex >= 0) box.current?.querySelectorAll('li')[selectedIndex]?.scrollIntoView({ block: 'nearest' });
  }, [selected.value]);
  return (
    <div
      class="scroll"
      id="list-needs-you"
      ref={box}
      onScroll={({ currentTarget: { clientHeight, scrollHeight, scrollTop } }) => {
        if (scrollHeight - scrollTop < 2 * clientHeight && limit.value < list.length) limit.value += REVIEW_PAGE_SIZE;
      }}
    >
      <ol>
        {list.slice(0, Math.max(limit.value, selectedIndex + 1)).map((card, index) => (
          <Item key={card.id} card={card} index={index} count={list.length}>
            <CardButton card={card} isTabStop={index === Math.max(0, selectedIndex)} />
            <Decisions card={card} />
          </Item>
        ))}
      </ol>
    </div>
  );
}

interface ItemProps {
  readonly card: Card;
  readonly index: number;
  readonly count: number;
  readonly style?: CSSProperties;
  readonly children: ComponentChildren;
}

function Item({ card: { id }, children, count, index, style = {} }: ItemProps): JSX.Element {
  return (
    <li
      class="card"
      data-task={id}
      data-open={opened.value?.id === id}
      aria-setsize={count}
      aria-posinset={index + 1}
      style={style}
    >
      {children}
    </li>
  );
}

/** The rendered range moves in steps of this many cards. */
const STEP = 4;

function Cards({ column, list }: { column: Column; list: readonly Card[] }): JSX.Element {
  const box = useRef<HTMLDivElement>(null);
  const first = useSignal(0);
  const height = Math.round(HEIGHT_REM * size.value.rem);
  const selectedIndex = list.findIndex(({ id }) => id === selected.value);
  const begin = Math.max(0, first.value - STEP);
  const end = Math.min(list.length, first.value + Math.ceil(size.value.height / height) + 2 * STEP);
  const rendered = Array.from({ length: Math.max(0, end - begin) }, (_, index) => begin + index);
  // Keep the focused card mounted when it is scrolled out of view.
  if (selectedIndex >= 0 && selectedIndex < begin) rendered.unshift(selectedIndex);
  if (selectedIndex >= end) rendered.push(selectedIndex);
  useScrollAnchor(box, { list, height, first: first.value });
  useLayoutEffect(() => {
    const { current } = box;
    if (current === null || selectedIndex < 0) return;
    const top = selectedIndex * height;
    if (top < current.scrollTop) current.scrollTop = top;
    else if (top + height > current.scrollTop + current.clientHeight) {
      current.scrollTop = top + height - current.clientHeight;
    }
    // Scroll only when the selection changes, not when cards move.
  }, [selected.value]);
  return (
    <div
      class="scroll"
      id={`list-${column}`}
      ref={box}
      onScroll={({ currentTarget }) => {
        const row = Math.floor(currentTarget.scrollTop / height);
        first.value = row - (row % STEP);
      }}
    >
      <ol style={{ height: `${list.length * height}px` }}>
        {rendered.map((index) => {
          const card = list[index];
          if (card === undefined) return null;
          const style = { height: `${height}px`, top: `${index * height}px` };
          return (
            <Item key={card.id} card={card} index={index} count={list.length} style={style}>
              <CardButton card={card} isTabStop={index === (selectedIndex < 0 ? first.value : selectedIndex)} />
            </Item>
          );
        })}
      </ol>
    </div>
  );
}

/** Keeps the visible cards in position when cards are inserted or removed above them. */
function useScrollAnchor(
  box: { readonly current: HTMLDivElement | null },
  { first, height, list }: { list: readonly Card[]; height: number; first: number },
): void {
  const top = useRef<{ readonly id: string | undefined; readonly index: number }>({ id: undefined, index: 0 });
  useLayoutEffect(() => {
    const { id, index } = top.current;
    const at = index === 0 ? -1 : list.findIndex((card) => card.id === id);
    if (box.current !== null && at >= 0 && at !== index) box.current.scrollTop += (at - index) * height;
  }, [list]);
  useLayoutEffect(() => {
    top.current = { id: list[first]?.id, index: first };
  });
}

function CardButton({ card, isTabStop }: { card: Card; isTabStop: boolean }): JSX.Element {
  const { branch, column, id, title } = card;
  return (
    <button
      type="button"
      class="face"
      id={`card-${id}`}
      tabIndex={isTabStop ? 0 : -1}
      aria-current={opened.value?.id === id ? 'true' : undefined}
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
      <span class="said">
        <span class="title" dir="auto" title={visible(title)}>
          {visible(title === '' ? id : title)}
        </span>
        <span class="reason" dir="auto">
          {visible(statusText(card, now.peek()))}
        </span>
      </span>
      <Facts card={card}>
        {column === 'done' && card.endedAt !== null && <span class="end">{clock(card.endedAt, now.peek())}</span>}
      </Facts>
      <span class="branch">
        <bdi title={branch ?? id}>{visible(branch === null ? id : shortBranch(branch))}</bdi>
        <span class="end">{cost(card)}</span>
      </span>
    </button>
  );
}

/** The priority, state, agent, duration and attempt number of a task. */
export function Facts({ card, children }: { card: Card; children?: ComponentChildren }): JSX.Element {
  const { agent, attempt, priority, state } = card;
  return (
    <span class="facts">
      {priority !== 'medium' && <span data-priority={priority}>{priority}</span>}
      {(state === 'failed' || state === 'cancelled') && <span data-state={state}>{state}</span>}
      {agent !== null && <bdi>{visible(agent)}</bdi>}
      <Time card={card} />
      {attempt > 1 && <span>attempt {attempt}</span>}
      {children}
    </span>
  );
}

/** How long a task has been waiting or running, or how long it took. Only this text is updated every second. */
function Time({ card: { column, endedAt, since, startedAt } }: { card: Card }): JSX.Element {
  const from = column === 'at-work' || column === 'done' ? (startedAt ?? since) : since;
  const until = column === 'done' ? endedAt : undefined;
  const text: ReadonlySignal<string> = useMemo(
    () => computed(() => (from === null || until === null ? '' : duration((until ?? now.value) - from))),
    [from, until],
  );
  const waits = column === 'needs-you' || column === 'ready';
  return (
    <span>
      {waits && from !== null && 'waiting '}
      {text}
    </span>
  );
}

const CHOICES: Readonly<Record<Choice, string>> = {
  approve: 'Approve',
  grant: 'Grant…',
  answer: 'Answer',
  retry: 'Retry',
  cancel: 'Cancel',
};

/** The action buttons of a task. `without` omits actions that are offered elsewhere. */
export function Decisions({ card, without = [] }: { card: Card; without?: readonly Choice[] }): JSX.Element | null {
  const choices = card.choices.filter((choice) => !without.includes(choice));
  if (choices.length === 0) return null;
  return (
    // biome-ignore lint/a11y/useSemanticElements: a fieldset cannot be laid out in a row everywhere
    <div class="decisions" role="group" aria-label="Task actions" aria-busy={pending.value.has(card.id)}>
      {choices.map((choice) => (
        <button
          type="button"
          key={choice}
          data-choice={choice}
          aria-disabled={pending.value.has(card.id)}
          aria-keyshortcuts={CHOICE_KEYS[choice]}
          data-key={CHOICE_KEYS[choice]}
          onClick={() => choose(card, choice)}
        >
          {CHOICES[choice]}
        </button>
      ))}
    </div>
  );
}
