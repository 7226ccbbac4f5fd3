/** The columns of cards. */
import { computed, useSignal } from '@preact/signals';
import type { ComponentChildren, CSSProperties, JSX } from 'preact';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import type { Card, Column } from '../wire.ts';
import { COLUMNS, type Group, groupsOf } from './arrange.ts';
import { CardBody, Decisions, TaskButton } from './card.tsx';
import { queueNote, visible } from './format.ts';
import {
  cards,
  columns,
  counts,
  currentColumn,
  filter,
  foot,
  isLoaded,
  isNarrow,
  opened,
  queuePlaces,
  selected,
  windowSize,
} from './state.ts';

/**
 * Lists are virtualized, so their cards have a fixed height, which includes the gap. Only cards that need review grow with
 * their content. A `compact` card has one line for its title, and a `row` has one line in all.
 */
const HEIGHTS_REM = { full: 7.25, compact: 6.125, row: 2.625 } as const;
/** A queued card has one line less. */
const LINE_REM = 1.125;
const HEADING_REM = 1.625;
/** The width from which `cards.css` shows all columns. */
const WIDE_REM = 62;

/** A run that has ended has only one column, whose rows use the whole width. */
const shape = computed((): keyof typeof HEIGHTS_REM => {
  const { rem, width } = windowSize.value;
  if (isNarrow.value) return 'compact';
  const isOver = foot.value?.ended != null && counts.value.done > 0 && counts.value.done === cards.value.size;
  return isOver && width >= WIDE_REM * rem && opened.value === undefined ? 'row' : 'full';
});

export function Board(): JSX.Element {
  return (
    <div class="board" data-shape={shape.value}>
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
  const isKnown = isLoaded.value;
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
      {list.length > 0 &&
        (id === 'needs-you' ? <ReviewList list={list} /> : <Cards key={shape.value} column={id} list={list} />)}
      {id === 'merging' && <QueueNotes />}
    </section>
  );
}

/** What the cards do not show of each merge queue. */
function QueueNotes(): JSX.Element {
  const queues = foot.value?.queues ?? [];
  return (
    <>
      {queues.map((queue) => (
        <p class="queue-note" key={queue.name}>
          {visible(`${queues.length > 1 ? `${queue.name}: ` : ''}${queueNote(queue)}`)}
        </p>
      ))}
    </>
  );
}

/** The number of review cards rendered initially, and added whenever the user scrolls near the end. */
const REVIEW_PAGE_SIZE = 30;

/** The tasks that need review, with their questions. */
function ReviewList({ list }: { list: readonly Card[] }): JSX.Element {
  const box = useRef<HTMLDivElement>(null);
  const limit = useSignal(REVIEW_PAGE_SIZE);
  const selectedIndex = list.findIndex(({ id }) => id === selected.value);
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
            <TaskButton card={card} isTabStop={index === Math.max(0, selectedIndex)}>
              <CardBody card={card} />
            </TaskButton>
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
  const { rem } = windowSize.value;
  const height = Math.round((HEIGHTS_REM[shape.value] - (column === 'ready' ? LINE_REM : 0)) * rem);
  const heading = HEADING_REM * rem;
  const groups = useMemo(() => groupsOf(column, list), [list]);
  const selectedIndex = list.findIndex(({ id }) => id === selected.value);
  const begin = Math.max(0, first.value - STEP);
  const end = Math.min(list.length, first.value + Math.ceil(windowSize.value.height / height) + 2 * STEP);
  const rendered = Array.from({ length: Math.max(0, end - begin) }, (_, index) => begin + index);
  // Keep the focused card mounted when it is scrolled out of view.
  if (selectedIndex >= 0 && selectedIndex < begin) rendered.unshift(selectedIndex);
  if (selectedIndex >= end) rendered.push(selectedIndex);
  useScrollAnchor(box, { list, height, first: first.value });
  useLayoutEffect(() => {
    const { current } = box;
    if (current === null || selectedIndex < 0) return;
    const headings = groups.filter(({ name, start }) => name !== '' && start <= selectedIndex).length;
    const top = selectedIndex * height + headings * heading;
    // The heading of its group sticks to the top.
    if (top - heading < current.scrollTop) current.scrollTop = top - heading;
    else if (top + height > current.scrollTop + current.clientHeight) {
      current.scrollTop = top + height - current.clientHeight;
    }
    // Scroll only when the selection changes, not when cards move.
  }, [selected.value]);
  const itemsOf = ({ size, start }: Group) =>
    rendered.map((index) => {
      const card = list[index];
      if (card === undefined || index < start || index >= start + size) return null;
      const style = { height: `${height}px`, top: `${(index - start) * height}px` };
      const place = card.phase === 'queued-for-merge' ? queuePlaces.value.get(card.id) : undefined;
      return (
        <Item key={card.id} card={card} index={index} count={list.length} style={style}>
          <TaskButton card={card} isTabStop={index === (selectedIndex < 0 ? first.value : selectedIndex)}>
            <CardBody card={card} note={place === undefined ? '' : `Position ${place} in the queue`} />
          </TaskButton>
        </Item>
      );
    });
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
      {groups.map((group) => (
        <div key={group.name}>
          {group.name !== '' && (
            <h3 style={{ height: `${heading}px` }}>
              {group.name} <span class="count">{group.size}</span>
            </h3>
          )}
          <ol style={{ height: `${group.size * height}px` }}>{itemsOf(group)}</ol>
        </div>
      ))}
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
