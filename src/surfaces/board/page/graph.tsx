/** The dependency graph. Its edges are SVG; its tasks are buttons, which wrap text and take the focus natively. */
import type { JSX } from 'preact';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import type { Card } from '../wire.ts';
import { Facts, TaskButton, Title } from './card.tsx';
import { listed, visible } from './format.ts';
import { type Layout, NODE, type Point } from './graph-layout.ts';
import { graph, squeeze } from './graph-state.ts';
import { cards, filter, now, opened, selected } from './state.ts';
import { statusOf } from './status.ts';

export function Graph(): JSX.Element {
  const layout = graph.value;
  const { height, looseY, nodes, width } = layout;
  const all = cards.value;
  const box = useRef<HTMLDivElement>(null);
  const shown = [...nodes].flatMap(([id, at]) => (all.has(id) ? [{ at, card: all.get(id) as Card }] : []));
  const current = nodes.has(selected.value ?? '') ? selected.value : undefined;
  const tabStop = current ?? (shown.find(({ card }) => card.column !== 'done') ?? shown[0])?.card.id;
  useLayoutEffect(() => {
    box.current?.querySelector('[tabindex="0"]')?.scrollIntoView({ block: 'nearest', inline: 'nearest' });
  }, [current, filter.value, opened.value === undefined, shown.length === 0]);
  return (
    <section class="graph" aria-label="Dependency graph">
      {shown.length < all.size && (
        <p class="graph-note">
          {shown.length} of {all.size} tasks:{' '}
          {filter.value === ''
            ? 'the active ones and their neighbours. Use the filter to see others.'
            : 'those that match the filter, and their neighbours.'}
        </p>
      )}
      <div class="graph-scroll" ref={box}>
        <div class="canvas" style={{ width: across(width), height: `${height}rem` }}>
          <Edges layout={layout} current={current} />
          {looseY !== undefined && <h3 style={{ top: `${looseY - 1.5}rem` }}>No dependencies</h3>}
          <ol>
            {shown.map(({ at, card }) => (
              <Node key={card.id} at={at} card={card} isTabStop={card.id === tabStop} />
            ))}
          </ol>
        </div>
      </div>
    </section>
  );
}

function across(length: number): string {
  return `${length * squeeze.value}rem`;
}

/** An edge is dashed until its dependency has completed. All edges of one kind are one path. */
function Edges({ current, layout }: { layout: Layout; current: string | undefined }): JSX.Element {
  const { edges, height, nodes, width } = layout;
  const completed = [...nodes.keys()].filter((id) => cards.value.get(id)?.state === 'completed');
  const paths = useMemo(() => {
    const met = new Set(completed);
    const byClass = new Map<string, string>();
    for (const { from, path, to } of edges) {
      const name = `${met.has(from) ? 'met' : 'unmet'}${from === current || to === current ? ' near' : ''}`;
      byClass.set(name, (byClass.get(name) ?? '') + path);
    }
    return [...byClass].sort(([a], [b]) => Number(a.endsWith('near')) - Number(b.endsWith('near')));
  }, [edges, current, completed.join()]);
  return (
    <svg class="edges" viewBox={`0 0 ${width} ${height}`} preserveAspectRatio="none" aria-hidden="true">
      {paths.map(([name, path]) => (
        <path key={name} class={name} d={path} />
      ))}
    </svg>
  );
}

function Node({ at, card, isTabStop }: { at: Point; card: Card; isTabStop: boolean }): JSX.Element {
  const { dependsOn, id } = card;
  return (
    <li
      class="card node"
      data-task={id}
      data-status={statusOf(card, now.peek()).kind}
      data-open={opened.value?.id === id}
      style={{ left: across(at.x), top: `${at.y}rem`, width: across(NODE.width), height: `${NODE.height}rem` }}
    >
      <TaskButton card={card} isTabStop={isTabStop}>
        <span class="said">
          <Title card={card} />
        </span>
        <Facts card={card} />
        {dependsOn.length > 0 && (
          <span class="unseen">
            Depends on {visible(listed(dependsOn.map((other) => cards.peek().get(other)?.title ?? other)))}
          </span>
        )}
      </TaskButton>
    </li>
  );
}
