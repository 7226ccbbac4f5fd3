import type { RunResult } from '../../runs/landing.ts';
import type { Spending } from '../../tasks/spending.ts';
import { countsText, isSettled, type TaskJson, type TaskState } from '../../tasks/task.ts';
import { addUsage, costText, NO_USAGE, tokensOf, type Usage, usdOf, withUnpriced } from '../../tasks/usage.ts';
import { countStates, sumUsage } from './run-progress.ts';
import { usageWords } from './status.ts';
import {
  type Column,
  cut,
  dayOf,
  elapsed,
  lastLines,
  noColours,
  plain,
  plainLines,
  type Style,
  type TableOptions,
  table,
  width,
} from './table.ts';

/** A run that is over, completed or not. */
export interface RunReport {
  readonly swarm: string;
  readonly coordinator: string | null;
  readonly term: number;
  readonly elections: number;
  readonly tasks: readonly TaskJson[];
  readonly durationMs: number;
  /** Why the swarm's budget let no more work begin, in words. */
  readonly exhausted: string | null;
  /** Of tasks in worktrees. */
  readonly merged?: RunResult;
}

interface ReportOptions extends TableOptions {
  /** The command that resumes the run. */
  readonly resume: string;
  /** The file that has what the hooks and the work of a failed task printed. */
  outputFile(taskId: string): string;
}

/** Failed tasks whose output is shown, and how much of each. */
const MAX_SHOWN_FAILURES = 3;
const MAX_SHOWN_LINES = 10;

/** In the order of the report. */
const STYLES: Readonly<Record<TaskState, Style>> = {
  completed: 'green',
  failed: 'red',
  blocked: 'red',
  parked: 'yellow',
  cancelled: 'yellow',
  running: 'cyan',
  assigned: 'cyan',
  queued: 'dim',
};
const ORDER = Object.keys(STYLES) as readonly TaskState[];

/** When a run is over, nothing is running any more. */
export function wordFor(state: TaskState): string {
  return state === 'running' || state === 'assigned' ? 'interrupted' : state;
}

const COLUMNS: readonly Column<TaskJson>[] = [
  { title: 'TASK', value: ({ id }) => id, least: 12 },
  { title: 'STATE', value: ({ state }) => wordFor(state), style: ({ state }) => STYLES[state] },
  { title: 'AGENT', value: ({ agent }) => agent ?? '-', least: 8 },
  { title: 'ATTEMPTS', value: ({ attempts }) => String(attempts), align: 'right' },
  { title: 'SECONDS', value: secondsOf, align: 'right' },
];

/**
 * The report for a terminal: the tasks, the totals, and the next command if tasks are unfinished. Of an interrupted run,
 * tasks that are completed or still wait are only counted.
 */
export function reportLines(report: RunReport, options: ReportOptions): string[] {
  const { tasks, coordinator, term } = report;
  const { paint = noColours } = options;
  const isDone = tasks.every(({ state }) => state === 'completed');
  const who = coordinator === null ? 'no coordinator' : `coordinator ${plain(coordinator)}, term ${term}`;
  const isInterrupted = tasks.some((task) => canGoOn(task, tasks));
  const listed = isInterrupted ? tasks.filter(({ state }) => state !== 'completed' && state !== 'queued') : tasks;
  return [
    ...(listed.length === 0 && isInterrupted ? [] : [...table(listed, COLUMNS, options), '']),
    `${paint(isDone ? 'green' : 'red', endWords(report))} (${who})`,
    ...usageLines(report, options),
    ...(report.merged?.lines ?? []),
    ...failureLines(tasks, options),
    ...nextLines(tasks, options),
  ];
}

/** `11 completed, 1 parked in 3:07` */
export function endWords({ durationMs, tasks }: Pick<RunReport, 'durationMs' | 'tasks'>): string {
  const counts = countStates(tasks);
  const ordered: Record<string, number> = {};
  for (const state of ORDER) ordered[wordFor(state)] = (ordered[wordFor(state)] ?? 0) + counts[state];
  return `${countsText(ordered) || 'no tasks'} in ${elapsed(durationMs)}`;
}

/** True for a task that only the end of the run has stopped: no other task has to be completed first. */
function canGoOn({ dependsOn, state }: TaskJson, tasks: readonly TaskJson[]): boolean {
  if (isSettled(state)) return false;
  return !tasks.some((other) => dependsOn.includes(other.id) && other.state !== 'completed');
}

/** No lines when no model has worked. */
function usageLines({ exhausted, tasks }: RunReport, { columns }: TableOptions): string[] {
  const usage = sumUsage(tasks);
  const lines =
    tokensOf(usage) + usage.costMicros === 0 ? [] : [`used ${usageWords(usage)}`, ...agentCosts(tasks, columns)];
  return exhausted === null
    ? lines
    : [...lines, `the budget is used up (${exhausted}): raise it with --budget-usd or --budget-tokens`];
}

/** What each agent has cost, if there are several. */
function agentCosts(tasks: readonly TaskJson[], columns = Number.POSITIVE_INFINITY): string[] {
  const costs = new Map<string, Usage>();
  for (const { agent, usage } of tasks) {
    if (agent !== null && usage !== null) costs.set(agent, addUsage(costs.get(agent) ?? NO_USAGE, usage));
  }
  if (costs.size < 2) return [];
  const lines: string[] = [];
  for (const [agent, usage] of costs) {
    const text = `${plain(agent)} ${costText(usage)}`;
    const line = `${lines.at(-1)} · ${text}`;
    if (lines.length > 0 && width(line) <= columns) lines.splice(-1, 1, line);
    else lines.push(`  ${text}`);
  }
  return lines;
}

/** The object that `run --json` prints. */
export function reportJson({ tasks, durationMs, exhausted: budgetExhausted, merged, ...run }: RunReport): unknown {
  const { completed, failed, cancelled, blocked, parked } = countStates(tasks);
  const summary = { completed, failed, cancelled, blocked, parked };
  const priced = tasks.map((task) => ({ ...task, costUsd: costOf(task) }));
  const { lines: _, ...result } = merged ?? { lines: [] };
  return { ...run, ...result, tasks: priced, usage: sumUsage(tasks), budgetExhausted, summary, durationMs };
}

/** Null when it is not known. */
function costOf({ usage }: TaskJson): number | null {
  return usage === null ? null : costUsdOf(usage);
}

function secondsOf({ startedAt, endedAt }: TaskJson): string {
  return startedAt === null || endedAt === null ? '-' : ((endedAt - startedAt) / 1000).toFixed(1);
}

function failureLines(
  tasks: readonly TaskJson[],
  { columns = Number.POSITIVE_INFINITY, outputFile, paint = noColours }: ReportOptions,
): string[] {
  const failed = tasks.filter(({ state }) => state === 'failed').slice(0, MAX_SHOWN_FAILURES);
  return failed.flatMap((task) => {
    const lines = [...hookFaults(task), ...plainLines(task.output)].map((line) => cut(line, columns - 2));
    const why = task.reason === '' ? '' : `: ${plain(task.reason)}`;
    return [
      '',
      paint('red', cut(`${plain(task.id)} failed${why}`, columns)),
      ...lastLines(lines, MAX_SHOWN_LINES, outputFile(task.id)).map((line) => `  ${line}`),
    ];
  });
}

function hookFaults({ hooks }: TaskJson): readonly string[] {
  return hooks
    .filter(({ outcome }) => outcome === 'failed' || outcome === 'timed-out')
    .flatMap(({ hook, outcome, stderr }) => [`${hook} hook ${outcome}`, ...plainLines(stderr)]);
}

function nextLines(
  tasks: readonly TaskJson[],
  { columns = Number.POSITIVE_INFINITY, resume, paint = noColours }: ReportOptions,
): string[] {
  const parked = tasks.filter(({ state }) => state === 'parked');
  const isStuck = tasks.some(({ state }) => state === 'failed');
  const isLeft = tasks.some(({ state }) => !isSettled(state));
  const hints = parked.map(({ id, reason }) => cut(`${plain(id)} waits for a person: ${plain(reason)}`, columns - 2));
  if (parked.length > 0) hints.push('decide, and go on: raft-manager review');
  if (isStuck) hints.push(`when the cause is mended, go on with the rest: ${resume}`);
  else if (isLeft && parked.length === 0) hints.push(`go on with what is left: ${resume}`);
  return hints.length === 0 ? [] : ['', ...hints.map((hint) => `${paint('dim', '→')} ${hint}`)];
}

/** What a swarm has used. `swarm`: its name, or that of the run. */
export interface SwarmCosts {
  readonly swarm: string;
  readonly spending: readonly Spending[];
}

export const GROUPINGS = ['day', 'agent', 'model', 'task'] as const;
export type Grouping = (typeof GROUPINGS)[number];

export interface CostRow {
  /** `null`: not known, or no longer kept. */
  readonly name: string | null;
  /** Of a task, whose id is unique there. */
  readonly swarm: string | null;
  readonly usage: Usage;
}

/** The most expensive first; days in their order. */
export function costRows(costs: readonly SwarmCosts[], by: Grouping): readonly CostRow[] {
  const rows = new Map<string, CostRow>();
  for (const { spending, swarm } of costs) {
    for (const entry of spending) {
      const day = entry.at === null ? null : dayOf(entry.at);
      const name = by === 'day' ? day : entry[by];
      const place = by === 'task' ? swarm : null;
      const key = JSON.stringify([name, place]);
      const usage = addUsage(rows.get(key)?.usage ?? NO_USAGE, entry.usage);
      rows.set(key, { name, swarm: place, usage });
    }
  }
  const dayFirst = (a: CostRow, b: CostRow): number => ((a.name ?? '') < (b.name ?? '') ? -1 : 1);
  const dearFirst = (a: CostRow, b: CostRow): number =>
    b.usage.costMicros - a.usage.costMicros || tokensOf(b.usage) - tokensOf(a.usage);
  return [...rows.values()].sort(by === 'day' ? dayFirst : dearFirst);
}

export function totalOf(costs: readonly SwarmCosts[]): Usage {
  return costs.flatMap(({ spending }) => spending).reduce((sum, { usage }) => addUsage(sum, usage), NO_USAGE);
}

/** US dollars; null when a part of it is not known. */
export function costUsdOf(usage: Usage): number | null {
  const { costMicros, unpricedTokens } = withUnpriced(usage);
  return unpricedTokens === undefined ? usdOf(costMicros) : null;
}

export function costColumns(by: Grouping): readonly Column<CostRow>[] {
  const unknown = by === 'task' ? 'no longer kept' : 'unknown';
  return [
    { title: by.toUpperCase(), value: ({ name }) => name ?? unknown, least: 12 },
    ...(by === 'task' ? [{ title: 'SWARM', value: ({ swarm }: CostRow) => swarm ?? '', least: 8 }] : []),
    { title: 'COST', value: ({ usage }) => costText(usage).replace('cost unknown', 'unknown'), align: 'right' },
    { title: 'TOKENS', value: ({ usage }) => String(tokensOf(usage)), align: 'right' },
    { title: 'TURNS', value: ({ usage }) => String(usage.turns), align: 'right' },
  ];
}
