/** The ending of `run` and `runs watch`. */

import { plain, plainLines } from '#base/shell/plain-text.ts';
import { firstItems } from '#base/values/text.ts';
import { baseFailureNotice } from '#domain/queue/queue-record.ts';
import { canProgress } from '#domain/run/completion.ts';
import type { RunJson } from '#domain/run/run.ts';
import { hasEnded } from '#domain/run/run.ts';
import { waitsForPerson } from '#domain/task/decision.ts';
import type { TaskJson, TaskState } from '#domain/task/task.ts';
import { addUsage, costText, NO_USAGE, tokensOf, type Usage } from '#domain/task/usage.ts';
import { finalStateText, type RunReport, summaryOf, sumUsage } from '#runs/host/report.ts';
import { closingMessageOf } from '#runs/read/closing-message.ts';
import { incidentsOf } from '#runs/read/incidents.ts';
import { withOwnPendingReverts } from '#runs/read/pending-reverts.ts';
import type { GitFacts } from '#views/closing/git-facts.ts';
import type { ClosingMessage } from '#views/closing/message.ts';
import { nameWork, withReaderNames } from '#views/closing/names.ts';
import { commandText } from '#views/evidence-text.ts';
import { closingLines } from '#views/fixed-issues.ts';
import { isCompletedUnmet } from '#views/goal-report.ts';
import { incidentFacts } from '#views/incidents.ts';
import { withItemNames } from '#views/item-names.ts';
import { describePendingReverts } from '#views/pending-reverts.ts';
import { currentNotices } from '#views/queue-text.ts';
import { type LongReport, type ReportList, writeLongReport } from '#views/report.ts';
import { deriveReport, type Report } from '#views/report-facts.ts';
import { earlyLandingText, isWorkDone, revertedText, setupLines, uncountedText } from '#views/run-result.ts';
import { issueTable, listLines, wrapProse } from './closing-message.ts';
import { wholeCostLines } from './costs.ts';
import {
  DEFAULT_COLUMNS,
  type Detail,
  type EndingOptions,
  endingLines,
  type Need,
  runNeed,
  type TaskContext,
  taskNeed,
} from './ending.ts';
import { evidenceSummaryLines } from './evidence.ts';
import { goalLines } from './goal.ts';
import { briefSections, detailedSections } from './report-lists.ts';
import { resultText } from './runs.ts';
import { usageWords } from './status.ts';
import { type Column, cut, noColours, type Style, table, width } from './table.ts';
import { MACHINE_COLUMN, section } from './task-record.ts';
import { wrapLines } from './wrap.ts';

/** Only the host of a run has `landing`, `exhausted` and the coordinator. */
type StoppedRun = Pick<RunReport, 'durationMs' | 'run' | 'tasks'> &
  Partial<Pick<RunReport, 'coordinator' | 'exhausted' | 'landing' | 'term' | 'toFollow'>>;

interface ReportOptions extends EndingOptions {
  readonly showsCluster?: boolean;
  /** What has delayed the run, if anything. */
  readonly delay?: string | undefined;
  readonly git?: GitFacts;
}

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
  {
    title: 'STATE',
    value: finalStateText,
    style: (task) => (isCompletedUnmet(task) || task.revertedBy ? 'yellow' : STYLES[task.state]),
  },
  { title: 'AGENT', value: ({ agent }) => agent ?? '-', least: 8 },
  { title: 'ATTEMPTS', value: ({ attempts }) => String(attempts), align: 'right' },
  { title: 'SECONDS', value: secondsOf, align: 'right' },
];

/** The height for which a summary is shortened even on a taller screen. With the lines around it, it has at most 40. */
const MAX_ROWS = 39;

/** The summary of a run, which for a backlog is its closing message. Without `rows`, it shows every list of the report in full. */
export function reportLines(report: StoppedRun, options: ReportOptions): readonly string[] {
  const { exhausted = null, landing, tasks, toFollow } = report;
  const { command, rows } = options;
  const budget = { ...report.run.budget, exhausted: report.run.budget.exhausted ?? exhausted };
  const run = withOwnPendingReverts({ ...report.run, budget }, tasks);
  const derived = deriveReport(run.goal, tasks, { run });
  const long = writeLongReport(derived);
  const message = rows === undefined ? undefined : closingMessageOf(run, tasks, options);
  const shown = derived.items.flatMap(({ wait }) => wait?.task ?? []);
  const waiting = hasEnded(run.state) ? [] : tasks.filter((task) => waitsForPerson(task, 'run'));
  const context = { command, run, shown, isExecutorSuspect: isExecutorSuspect(tasks) };
  const own = runNeed(run, { command, hasDecisions: waiting.length > 0 });
  // The lines of a landing end with the commands for its particular failure.
  const isAdvised = landing !== undefined && hasEnded(run.state) && own.length > 0;
  const toNeed = (task: TaskJson): Need =>
    message === undefined ? taskNeed(task, context) : backlogNeed(task, derived, context);
  const needs = isAdvised ? [] : [...waiting.map(toNeed), ...own];
  if (message !== undefined) return backlogLines({ ...report, run }, { derived, message, needs }, options);
  return endingLines(
    {
      happened: (detail) => outcomeLines({ ...report, ...long, run }, detail, options),
      needs,
      report: (detail) => findingsAndChecks({ ...report, ...long }, detail, options),
      otherwise: isAdvised || toFollow !== undefined ? undefined : `${command} runs show ${run.id}`,
    },
    { ...options, ...(rows !== undefined && { rows: Math.min(rows, MAX_ROWS) }) },
  );
}

/** The closing message, with the outcome of the landing below its first lines, and the lesser notices at its end. */
function backlogLines(
  report: StoppedRun,
  { derived, message, needs }: Readonly<{ derived: Report; message: ClosingMessage; needs: readonly Need[] }>,
  { rows: _rows, ...options }: ReportOptions,
): readonly string[] {
  const { landing, run, tasks } = report;
  const { command, paint = noColours } = options;
  const named = (lines: readonly string[]) => lines.map((line) => withReaderNames(line, derived));
  const { archived = [], housekeeping = [], shortLines = [] } = landing ?? {};
  const notices = (run.queue == null ? [] : currentNotices(run.queue)).map((one) =>
    withItemNames(one, run.goal?.items),
  );
  const watched = [...baseFailureLines(run), ...[revertedText(run) ?? []].flat(), ...setupLines(run.result)];
  const outcome =
    landing === undefined
      ? watched
      : shortLines.filter((line) => !notices.includes(line) && !housekeeping.includes(line));
  const kept = `${archived.length > 0 ? 'ignored files that agents wrote' : 'branches'} are kept in case you need them; see "${command} worktrees"`;
  const last = [
    ...incidentLines(run),
    ...shortLines.filter((line) => notices.includes(line)),
    ...(archived.length === 0 && housekeeping.length < 2 ? housekeeping : [kept]),
  ];
  const [first = '', ...rest] = wrapProse(message.firstLines, options);
  return endingLines(
    {
      happened: () => [
        paint(isWorkDone(run, tasks) ? 'green' : 'red', first),
        ...rest,
        ...named(outcome).flatMap(plainLines),
      ],
      needs: needs.map((need) => ({
        ...need,
        lines: (detail) => wrapProse(named(need.lines(detail, Infinity)), options),
      })),
      report: () => [
        ...listLines(message.lists, options),
        ...issueTable(message, options),
        ...listLines(message.lastLists, options),
        ...named(last).flatMap(plainLines),
        ...closingLines(run, tasks),
      ],
      otherwise: undefined,
    },
    options,
  );
}

/** A task of a backlog that waits for a decision, under the names of its items. It has no lines if the message has its question. */
function backlogNeed(task: TaskJson, derived: Report, context: TaskContext): Need {
  const need = taskNeed(task, { ...context, label: nameWork(task, derived) });
  return derived.taskWaits.some((wait) => wait.task === task) ? { ...need, lines: () => [] } : need;
}

/**
 * The lines of a report that say whether the work is done, and where it is. For an interrupted run, completed and queued tasks are
 * counted but not listed.
 */
function outcomeLines(report: LongReport & StoppedRun, detail: Detail, options: ReportOptions): readonly string[] {
  const { coordinator, run, tasks, term } = report;
  const { columns = DEFAULT_COLUMNS, paint = noColours, showsCluster } = options;
  const listed = canProgress(tasks) ? tasks.filter(({ state }) => state !== 'completed' && state !== 'queued') : tasks;
  const rows = detail.hasTable && run.goal?.items === undefined ? listed : [];
  const cluster = showsCluster && coordinator != null ? ` (coordinator ${plain(coordinator)}, term ${term})` : '';
  return [
    ...(rows.length > 0 ? [...table(rows, run.sharing ? [...COLUMNS, MACHINE_COLUMN] : COLUMNS, options), ''] : []),
    ...goalLines(run, tasks, { columns, paint }),
    ...(report.open.length > 0 ? [''] : []),
    paint(isWorkDone(run, tasks) ? 'green' : 'red', `run ${run.id}: ${run.state}`),
    `${summaryOf(report)}${uncountedText(rows)}${cluster}`,
    ...delayLines(run, options),
    ...(report.landing === undefined
      ? []
      : [earlyLandingText(run) ?? [], describePendingReverts(run)].flat().map(plain)),
    ...deliveryLines(report, detail),
    ...closingLines(run, tasks),
  ];
}

/** What has delayed or limited the run. */
function delayLines(run: RunJson, { delay }: ReportOptions): readonly string[] {
  return [...incidentLines(run), ...(delay === undefined ? [] : [plain(delay)])];
}

function incidentLines(run: RunJson): readonly string[] {
  const incidents = incidentFacts(incidentsOf(run)).map(([heading, text]) => `${heading}: ${text}`);
  return [...incidents, ...reserveLines(run)].map(plain);
}

function baseFailureLines({ queue }: RunJson): readonly string[] {
  return queue?.baseFailure == null ? [] : [baseFailureNotice(queue.baseFailure)];
}

/** Says that coders have stopped early. Empty while that is what stops the run, because the advice to resume it says so. */
function reserveLines({ budget: { exhausted, reserve } }: RunJson): readonly string[] {
  return reserve === undefined || reserve.reason === exhausted
    ? []
    : [reserve.of === 'time' ? reserve.reason : `budget: ${reserve.reason}`];
}

/** Where the result is. Only the notices of the merge queue are shortened, because `runs show` has those. A failing base stays. */
function deliveryLines({ landing, run }: StoppedRun, { notes }: Detail): readonly string[] {
  const result = resultText(run);
  if (landing === undefined)
    return [
      ...[...baseFailureLines(run), ...(result === undefined ? [] : [result])].map(plain),
      ...setupLines(run.result),
    ];
  const notices = run.queue == null ? [] : currentNotices(run.queue);
  const omitted = landing.lines.filter((line) => notices.includes(line)).slice(0, -notes || undefined);
  if (omitted.length < 2) return landing.lines.flatMap(plainLines);
  const kept = landing.lines.filter((line) => !omitted.includes(line));
  return [`… ${omitted.length} notices of the merge queue omitted`, ...kept.flatMap(plainLines)];
}

/** The lines of a report that say what was found, how the work was checked, and what it has cost. */
function findingsAndChecks(report: LongReport & StoppedRun, detail: Detail, options: ReportOptions): readonly string[] {
  const { backlog, folded, messages, problems, run, tasks, unchecked } = report;
  const { columns = DEFAULT_COLUMNS, command } = options;
  const isWhole = options.rows === undefined;
  const lists = (sections: readonly ReportList[], limit: number): readonly string[] =>
    isWhole ? detailedSections(sections, options.columns) : briefSections(sections, { columns, limit });
  const grants = (run.grantedCommands ?? []).map((granted) => `granted for the run: ${commandText(granted)}`);
  const evidence = section('evidence', [
    ...evidenceSummaryLines(tasks, detail.notes),
    ...firstItems(grants, detail.notes + 1),
  ]);
  const usage = sumUsage(tasks);
  const isUsed = tokensOf(usage) + usage.costMicros > 0;
  const counts = folded.map(({ heading }) => heading).join(', ');
  const rest = `${counts && `${counts}; `}for details, see "${command} runs show ${run.id}"`;
  const closing = [
    ...(isUsed ? [`used ${usageWords(usage)}`, ...(detail.hasTable ? agentCosts(tasks, columns) : [])] : []),
    ...wholeCostLines(run),
    ...(isWhole || problems.length + folded.length === 0 ? [] : wrapLines([rest], columns)),
  ];
  return [
    ...lists([...backlog, ...problems], detail.findings),
    ...(isWhole ? wrapLines(evidence, options.columns) : evidence.map((line) => cut(line, columns))),
    ...lists([...unchecked, ...messages, ...(isWhole ? folded : [])], detail.notes),
    ...(closing.length === 0 ? [] : ['', ...closing]),
  ];
}

/** The cost of each agent, wrapped to `columns`. Empty for fewer than two agents. */
function agentCosts(tasks: readonly TaskJson[], columns: number): string[] {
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

/** The duration of the last attempt. A check may complete, and a parked task may be dropped, long after it. */
function secondsOf(task: TaskJson): string {
  const { startedAt, endedAt } = task.history?.at(-1) ?? task;
  return startedAt === null || endedAt === null ? '-' : ((endedAt - startedAt) / 1000).toFixed(1);
}

/** A resume keeps the executor. It is suspect if its program has failed, and has completed no task. */
function isExecutorSuspect(tasks: readonly TaskJson[]): boolean {
  const prompts = tasks.filter(({ isPrompt, role }) => isPrompt && role === undefined);
  const hasFailed = prompts.some(({ exitCode, state }) => state === 'failed' && (exitCode ?? 0) !== 0);
  return hasFailed && prompts.every(({ state }) => state !== 'completed');
}
