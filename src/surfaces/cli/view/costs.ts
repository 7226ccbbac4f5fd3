import type { RunJson } from '#domain/run/run.ts';
import { costText, tokenCountText, type Usage } from '#domain/task/usage.ts';
import { wholeCostOf } from '#runs/read/whole-cost.ts';
import type { CostRow, Grouping } from '#views/cost-rows.ts';
import { type WholeCost, wholeCostText } from '#views/whole-cost.ts';
import type { Column } from './table.ts';

/** The text of a cell in a column with the title COST, which need not repeat the word "cost". */
export function costCell(usage: Usage): string {
  return usage.costMicros === 0 ? 'unknown' : costText(usage);
}

/** The line of a report with the whole cost of a run. Empty if its tasks are the whole cost. */
export function wholeCostLines(run: RunJson): readonly string[] {
  const text = wholeCostText(wholeCostOf(run));
  return text === undefined ? [] : [`total ${text}`];
}

/** The last line of a night's summary. Empty if the night has used nothing besides the tasks of its run. */
export function nightCostLines(cost: WholeCost | undefined): readonly string[] {
  const text = cost && wholeCostText(cost);
  return text === undefined ? [] : [`Cost of the whole night: ${text}.`];
}

/** The columns of one table of `cost`. */
export function costColumns(by: Grouping): readonly Column<CostRow>[] {
  const unknown = by === 'task' ? '(pruned)' : 'unknown';
  return [
    { title: by.toUpperCase(), value: ({ name }) => name ?? unknown, least: 12 },
    ...(by === 'task' ? [{ title: 'RUN', value: ({ runId, swarm }: CostRow) => runId ?? swarm ?? '', least: 8 }] : []),
    { title: 'COST', value: ({ usage }) => costCell(usage), align: 'right' },
    { title: 'TOKENS', value: ({ usage }) => tokenCountText(usage), align: 'right' },
    { title: 'TURNS', value: ({ usage }) => String(usage.turns), align: 'right' },
  ];
}
