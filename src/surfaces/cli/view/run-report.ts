import { plain, plainLines } from '#base/shell/plain-text.ts';
import { canProgress } from '#consensus/tasks/run/completion.ts';
import { choicesOf, waitsForPerson } from '#consensus/tasks/task/decision.ts';
import { isSettled, type TaskJson, type TaskState } from '#consensus/tasks/task/task.ts';
import { addUsage, costText, NO_USAGE, tokensOf, type Usage } from '#consensus/tasks/task/usage.ts';
import { visibleCommand } from '#consensus/tasks/task/visible-command.ts';
import { finalStateText, type RunReport, summaryOf, sumUsage } from '#runs/host/report.ts';
import { endingLines } from '#views/evidence-text.ts';
import { isCompletedUnmet } from '#views/goal-report.ts';
import { isWorkDone } from '#views/run-result.ts';
import { evidenceSummaryLines, labelledLines } from './evidence.ts';
import { checkHints, goalLines } from './goal.ts';
import { usageWords } from './status.ts';
import { type Column, cut, lastLines, noColours, type Style, type TableOptions, table, width } from './table.ts';
import { MACHINE_COLUMN } from './task-record.ts';

interface ReportOptions extends TableOptions {
  /** The command that resumes the run. */
  readonly resume: string;
  /** The file with the complete output of a failed task. */
  outputFile(taskId: string): string;
}

/** The maximum number of failed tasks whose output is shown, and of lines for each. */
const MAX_SHOWN_FAILURES = 3;
const MAX_SHOWN_LINES = 10;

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

const COLUMNS: readonly Column<TaskJson>[] = [
  { title: 'TASK', value: ({ id }) => id, least: 12 },
  { title: 'STATE', value: finalStateText, style: (task) => (isCompletedUnmet(task) ? 'yellow' : STYLES[task.state]) },
  { title: 'AGENT', value: ({ agent }) => agent ?? '-', least: 8 },
  { title: 'ATTEMPTS', value: ({ attempts }) => String(attempts), align: 'right' },
  { title: 'SECONDS', value: secondsOf, align: 'right' },
];

/**
 * The report for a terminal: the goal, the tasks, the totals, and the next command if tasks are unfinished. For an interrupted
 * run, completed and queued tasks are counted but not listed.
 */
export function reportLines(report: RunReport, options: ReportOptions): string[] {
  const { coordinator, run, tasks, term } = report;
  const { paint = noColours } = options;
  const isDone = isWorkDone(run, tasks);
  const coordinatorText = coordinator === null ? 'no coordinator' : `coordinator ${plain(coordinator)}, term ${term}`;
  const isInterrupted = canProgress(tasks);
  const listed = isInterrupted ? tasks.filter(({ state }) => state !== 'completed' && state !== 'queued') : tasks;
  return [
    ...goalLines(run.goal, tasks, paint),
    ...(listed.length === 0 && isInterrupted
      ? []
      : [...table(listed, run.sharing ? [...COLUMNS, MACHINE_COLUMN] : COLUMNS, options), '']),
    `${paint(isDone ? 'green' : 'red', summaryOf(report))} (${coordinatorText})`,
    ...(run.reason === undefined ? [] : [`stopped: ${plain(run.reason)}`]),
    ...usageLines(report, options),
    ...evidenceSummaryLines(tasks),
    ...(run.grantedCommands ?? []).map((command) => `granted for the run: ${visibleCommand(command)}`),
    ...(report.landing?.lines ?? []),
    ...failureLines(tasks, options),
    ...(run.state === 'cancelled' ? ['', `run ${run.id} was cancelled`] : nextLines(report, options)),
  ];
}

/** Empty if no model was used. */
function usageLines({ exhausted, tasks }: RunReport, { columns }: TableOptions): string[] {
  const usage = sumUsage(tasks);
  const lines =
    tokensOf(usage) + usage.costMicros === 0 ? [] : [`used ${usageWords(usage)}`, ...agentCosts(tasks, columns)];
  return exhausted === null
    ? lines
    : [...lines, `budget exhausted (${exhausted}); raise it with --budget-usd or --budget-tokens`];
}

/** The cost of each agent, wrapped to `columns`. Empty for fewer than two agents. */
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

/** A check may complete long after its attempt. */
function secondsOf(task: TaskJson): string {
  const { startedAt, endedAt } = (task.role && task.history?.at(-1)) ?? task;
  return startedAt === null || endedAt === null ? '-' : ((endedAt - startedAt) / 1000).toFixed(1);
}

function failureLines(
  tasks: readonly TaskJson[],
  { columns = Number.POSITIVE_INFINITY, outputFile, paint = noColours }: ReportOptions,
): string[] {
  const failed = tasks.filter(({ state }) => state === 'failed').slice(0, MAX_SHOWN_FAILURES);
  return failed.flatMap((task) => {
    const lines = [...hookErrors(task), ...plainLines(task.output)].map((line) => cut(line, columns - 2));
    const why = task.reason === '' ? '' : `: ${plain(task.reason)}`;
    const heading = cut(`${plain(task.id)} failed${why}`, columns);
    return [
      '',
      paint('red', heading),
      ...endingOf(task, heading),
      ...lastLines(lines, MAX_SHOWN_LINES, outputFile(task.id)).map((line) => `  ${line}`),
    ];
  });
}

/** The agent's words unless the `heading` has all of them, and the denied commands. The terminal wraps long lines. */
function endingOf(task: TaskJson, heading: string): readonly string[] {
  const isShown = (text: string): boolean => heading.replace(/\s+/g, ' ').includes(plain(text).replace(/\s+/g, ' '));
  const ending = endingLines(task).filter(({ isCode, isNotable, text }) => isNotable && (isCode || !isShown(text)));
  const shown = ending.map((line) => {
    const lines = plainLines(line.text);
    const rest = lines.length > MAX_SHOWN_LINES ? [`… see "raft-manager task show ${task.id}"`] : [];
    return { ...line, text: [...lines.slice(0, MAX_SHOWN_LINES), ...rest].join('\n') };
  });
  return labelledLines(shown).map((line) => `  ${line}`);
}

function hookErrors({ hooks }: TaskJson): readonly string[] {
  return hooks
    .filter(({ outcome }) => outcome === 'failed' || outcome === 'timed-out')
    .flatMap(({ hook, outcome, stderr }) => [`${hook} hook ${outcome}`, ...plainLines(stderr)]);
}

function nextLines(
  { run, tasks }: RunReport,
  { columns = Number.POSITIVE_INFINITY, resume, paint = noColours }: ReportOptions,
): string[] {
  const parked = tasks.filter(({ state }) => state === 'parked');
  const failed = tasks.filter(({ role, state }) => state === 'failed' && role !== 'tester');
  const hasUnfinished = tasks.some(({ state }) => !isSettled(state));
  const arrow = paint('dim', '→');
  const waiting = parked.flatMap((task) => {
    const heading = cut(`${plain(task.id)} needs review: ${plain(task.reason)}`, columns - 2);
    return [`${arrow} ${heading}`, ...endingOf(task, heading)];
  });
  const hints = tasks.flatMap((task) => checkHints(task));
  const [denied, ...others] = tasks.filter((task) => waitsForPerson(task, 'run') && choicesOf(task).includes('grant'));
  if (denied !== undefined) {
    const name = `${run.id}/${others.length === 0 ? denied.id : 'TASK'}`;
    hints.push(`to allow the denied commands: raft-manager task grant ${name} [--for run]`);
  }
  if (parked.length > 0) hints.push('to review and resume: raft-manager review');
  if (failed.length > 0)
    hints.push(`fix the cause, then resume: ${resume}`, ...executorHints(tasks, resume), dropHint(run.id, failed));
  else if (run.reason !== undefined || (hasUnfinished && parked.length === 0)) hints.push(`to resume: ${resume}`);
  return hints.length === 0 ? [] : ['', ...waiting, ...hints.map((hint) => `${arrow} ${hint}`)];
}

/** A resume keeps the executor. It is suspect if its program has failed, and has completed no task. */
function executorHints(tasks: readonly TaskJson[], resume: string): readonly string[] {
  const prompts = tasks.filter(({ isPrompt, role }) => isPrompt && role === undefined);
  const hasFailed = prompts.some(({ exitCode, state }) => state === 'failed' && (exitCode ?? 0) !== 0);
  const isSuspect = hasFailed && prompts.every(({ state }) => state !== 'completed');
  return isSuspect ? [`or correct the executor: ${resume} --executor EXECUTOR`] : [];
}

function dropHint(runId: string, failed: readonly TaskJson[]): string {
  const [only] = failed.length === 1 ? failed : [];
  const [what, id] = only === undefined ? ['the failed tasks', 'TASK'] : [plain(only.id), plain(only.id)];
  return `or finish without ${what}: raft-manager task drop ${runId}/${id}`;
}
