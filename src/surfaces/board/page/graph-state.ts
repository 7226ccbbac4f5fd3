/** The layout of the graph of tasks. */
import { computed } from '@preact/signals';
import { columnsIn, excerptOf, type GraphTask, type Layout, layOut } from './graph-layout.ts';
import { cards, columns, isNarrow, windowSize } from './state.ts';

/** A larger graph can be neither read nor drawn quickly. */
const MAX_NODES = 120;

/** The padding around the canvas, in rem. */
const MARGIN = 2.5;

/** The horizontal scale, so that a phone shows a task together with its dependencies. */
export const squeeze = computed(() => (isNarrow.value ? 0.7 : 1));

/** How many tasks fit side by side in the window. */
const graphColumns = computed(() =>
  columnsIn((windowSize.value.width / windowSize.value.rem - MARGIN) / squeeze.value),
);

/** The tasks that match the filter, the active ones first, with their neighbours. As JSON, so that equal ones are identical. */
const shape = computed(() => {
  const { done, merging, ready, 'at-work': running, 'needs-you': review } = columns.value;
  const shown = excerptOf([...cards.value.values()], [review, running, merging, ready, done].flat(), MAX_NODES);
  return JSON.stringify(shown.map(({ dependsOn, id }): GraphTask => ({ id, dependsOn })));
});

/** It is computed only while it is displayed, and only when tasks enter or leave the graph. */
export const graph = computed((): Layout => layOut(JSON.parse(shape.value), graphColumns.value));
