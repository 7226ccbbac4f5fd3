import type { Command } from 'commander';
import { plain } from '#base/shell/plain-text.ts';
import { durationText } from '#base/values/duration.ts';
import { counted } from '#base/values/text.ts';
import { performanceBenchmarker } from '#siblings/performance-benchmarker/client.ts';
import type { SlowPart } from '#siblings/performance-benchmarker/slow-parts.ts';
import type { Wait, WhySlow } from '#siblings/performance-benchmarker/why-slow.ts';
import { type ReachOptions, withReach } from '../../options.ts';
import { printResult, tableLines, withSwarm } from '../../reach.ts';
import type { Column } from '../../view/table.ts';

/** Says what tasks wait for, and which part is slow. */
export function defineWhySlow(command: Command): void {
  command.argument('[task]', 'explain only what this task waits for').addHelpText(
    'after',
    `
Read-only. Each instance collects measurements for one second.`,
  );
  withReach(command, 'raft-manager why-slow').action(explain);
}

async function explain(taskId: string | undefined, options: ReachOptions): Promise<void> {
  const found = await withSwarm(options, (client) =>
    performanceBenchmarker(client, { timeoutMs: options.timeout }).whySlow(undefined, { taskId }),
  );
  printResult(options, found, () => (taskId === undefined ? diagnosisLines(found) : taskLines(taskId, found)));
}

/** More would not fit on one screen. */
const MAX_ROWS = 10;

const WAITS: readonly Column<Wait>[] = [
  { title: 'TASKS', value: ({ tasks }) => String(tasks), align: 'right' },
  { title: 'WAITING FOR', value: ({ what }) => what, least: 24 },
  { title: 'LONGEST', value: ({ longestMs }) => durationText(longestMs), align: 'right' },
  { title: 'SUGGESTION', value: ({ advice }) => advice, least: 24 },
];

const PARTS: readonly Column<SlowPart>[] = [
  { title: 'SLOW', value: ({ kind, name }) => (kind === 'hook' ? `hook ${name}` : `${kind} ${name}`), least: 16 },
  { title: 'MEASURED', value: ({ figure }) => figure, least: 16 },
  { title: 'OTHERS', value: othersOf, align: 'right' },
  { title: 'SUGGESTION', value: ({ advice }) => advice, least: 24 },
];

function othersOf({ kind, others }: SlowPart): string {
  if (others === null) return '-';
  return kind === 'lag' ? String(others) : durationText(others);
}

function diagnosisLines({ slow, waiting, working }: WhySlow): readonly string[] {
  const waits = waiting.reduce((sum, { tasks }) => sum + tasks, 0);
  return [
    `${counted(working, 'task')} running, ${waits} waiting`,
    ...section(waiting, WAITS),
    ...section(slow, PARTS),
    ...(slow.length === 0 ? ['no agent, node, disk or hook is slower than the others'] : []),
  ];
}

/** Not a table, which would truncate the reason. */
function taskLines(taskId: string, { waiting: [wait], working }: WhySlow): readonly string[] {
  if (wait === undefined)
    return [plain(`${taskId} ${working > 0 ? 'is running' : 'has ended'}, and waits for nothing`)];
  return [`${taskId} waits for: ${wait.what}`, `suggestion: ${wait.advice}`].map(plain);
}

function section<Row>(rows: readonly Row[], columns: readonly Column<Row>[]): readonly string[] {
  if (rows.length === 0) return [];
  const more = rows.length - MAX_ROWS;
  return [
    '',
    ...tableLines(rows.slice(0, MAX_ROWS), columns),
    ...(more > 0 ? [`and ${more} more; use --json to list all`] : []),
  ];
}
