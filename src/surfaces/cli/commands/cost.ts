import { type Command, Option } from 'commander';
import { isNothing } from '#domain/task/usage.ts';
import { readProjectCosts } from '#runs/inspect/costs.ts';
import {
  type CostRow,
  costRows,
  costUsdOf,
  GROUPINGS,
  type Grouping,
  lastDays,
  type SwarmCosts,
  totalOf,
} from '#views/cost-rows.ts';
import { priced, sumOf } from '#views/whole-cost.ts';
import { EXIT, warn } from '../exit.ts';
import { parseInteger, type ReachOptions, withReach } from '../options.ts';
import { printResult, tableLines } from '../reach.ts';
import { readContext } from '../run-context.ts';
import { costColumns } from '../view/costs.ts';
import { usageWords } from '../view/status.ts';

/** Shows the model costs of all swarms, runs and plans of the project. */
export function defineCost(command: Command): void {
  command
    .addOption(new Option('--by <group>', 'show only this table, with all rows').choices(GROUPINGS))
    .option(
      '--days <n>',
      'count only attempts that ended in the last n days, including today',
      parseInteger(1, 10_000),
    );
  withReach(
    command,
    'raft-manager cost                     by day, agent, model and task',
    'raft-manager cost --by task --days 7',
    'raft-manager cost --json | jq .total.costUsd',
  ).action(showCosts);
}

interface CostOptions extends ReachOptions {
  readonly by?: Grouping;
  readonly days?: number;
}

/** Maximum number of rows in a table, unless `--by` selects that table. */
const MAX_ROWS = 10;

async function showCosts(options: CostOptions): Promise<void> {
  const { by, days } = options;
  const { costs: all, planning: plans, skipped } = await readProjectCosts(readContext(options));
  for (const { directory, error } of skipped) warn(`skipped ${directory}: ${error.message}`);
  if (skipped.length > 0) process.exitCode = EXIT.failed;
  const inPeriod = (list: readonly SwarmCosts[]) => (days === undefined ? list : lastDays(list, days));
  const costs = inPeriod(all);
  const usage = totalOf(costs);
  const planning = sumOf(
    inPeriod([{ swarm: '', spending: plans }]).flatMap(({ spending }) => spending.map((one) => one.usage)),
  );
  const wholeCost = { planning: priced(planning), total: priced(sumOf([usage, planning])) };
  const groups = by === undefined ? GROUPINGS : [by];
  const rows = new Map(groups.map((one) => [one, costRows(costs, one)]));
  const json = Object.fromEntries([...rows].map(([one, list]) => [`${one}s`, list.map((row) => rowJson(one, row))]));
  printResult(options, { total: priced(usage), wholeCost, ...json }, () => {
    const total = `total: ${usageWords(wholeCost.total.usage)}`;
    const planned = isNothing(planning) ? [] : [`planning: ${usageWords(planning)}`];
    if (isNothing(usage)) return planned.length === 0 ? ['no model usage recorded'] : [...planned, total];
    const tables = [...rows].flatMap(([one, list]) => [...tableOf(one, list, by === one), '']);
    return [...tables, ...(planned.length === 0 ? [] : [`tasks: ${usageWords(usage)}`]), ...planned, total];
  });
}

function tableOf(by: Grouping, rows: readonly CostRow[], isWhole: boolean): readonly string[] {
  const shown = by === 'day' ? rows.slice(-MAX_ROWS) : rows.slice(0, MAX_ROWS);
  if (isWhole || rows.length <= MAX_ROWS) return tableLines(rows, costColumns(by));
  return [
    ...tableLines(shown, costColumns(by)),
    `showing ${MAX_ROWS} of ${rows.length}; to show all: raft-manager cost --by ${by}`,
  ];
}

function rowJson(by: Grouping, { name, runId, swarm, usage }: CostRow): Readonly<Record<string, unknown>> {
  return { [by]: name, ...(by === 'task' ? { swarm, runId } : {}), costUsd: costUsdOf(usage), usage };
}
