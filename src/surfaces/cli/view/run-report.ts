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
import type { ClosingMessage } from '#views/closing/message.ts';
import { commandText } from '#views/evidence-text.ts';
import { closingLines } from '#views/fixed-issues.ts';
import { goalTitle, isCompletedUnmet } from '#views/goal-report.ts';
import { incidentFacts } from '#views/incidents.ts';
import { describePendingReverts } from '#views/pending-reverts.ts';
import { currentNotices } from '#views/queue-text.ts';
import { type LongReport, type ReportList, writeLongReport } from '#views/report.ts';
import { deriveReport } from '#views/report-facts.ts';
import { earlyLandingText, isWorkDone, revertedText, setupLines, uncountedText } from '#views/run-result.ts';
import { issueTable, messageLines } from './closing-message.ts';
import { wholeCostLines } from './costs.ts';
import { DEFAULT_COLUMNS, type Detail, type EndingOptions, endingLines, runNeed, taskNeed } from './ending.ts';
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
  /** The subjects of the commits of a backlog, by their ids. */
  readonly subjects?: ReadonlyMap<string, string>;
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
  const waits = [...derived.items.map(({ wait }) => wait), ...(message === undefined ? [] : derived.taskWaits)];
  const shown = waits.flatMap((wait) => wait?.task ?? []);
  const waiting = hasEnded(run.state) ? [] : tasks.filter((task) => waitsForPerson(task, 'run'));
  const context = { command, run, shown, isExecutorSuspect: isExecutorSuspect(tasks) };
  const own = runNeed(run, { command, hasDecisions: waiting.length > 0 });
  // The lines of a landing end with the commands for its particular failure.
  const isAdvised = landing !== undefined && hasEnded(run.state) && own.length > 0;
  const needs = isAdvised ? [] : [...waiting.map((task) => taskNeed(task, context)), ...own];
  if (message !== undefined) {
    const first = [
      ...wrapLines(message.firstLines.map(plain), options.columns),
      ...listWarnings({ ...report, run }, command),
    ];
    const ending = { happened: () => first, needs, report: () => messageLines(message, options), otherwise: undefined };
    const { rows: _rows, ...unlimited } = options;
    return [...backlogHead({ ...report, run }, message, options), ...endingLines(ending, unlimited)];
  }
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

/** What precedes a closing message, which is to stay on the screen: the state of the run, and the table. */
function backlogHead({ run, tasks }: StoppedRun, message: ClosingMessage, options: ReportOptions): readonly string[] {
  const { paint = noColours } = options;
  const title = goalTitle(run.goal);
  return [
    ...(title === undefined ? [] : [paint('bold', `goal: ${plain(title)}`)]),
    paint(isWorkDone(run, tasks) ? 'green' : 'red', `run ${run.id}: ${run.state}`),
    ...delayLines(run, options),
    '',
    ...issueTable(message, options),
  ];
}

/** The warnings and the advice of the landing of a backlog. Its lines on archives and branches become one. */
function listWarnings(report: StoppedRun, command: string): readonly string[] {
  const { landing, run, tasks } = report;
  const { archived = [], housekeeping = [], shortLines: lines = [] } = landing ?? {};
  const kept = `${archived.length > 0 ? 'ignored files that agents wrote' : 'branches'} are kept in case you need them; see "${command} worktrees"`;
  const merged = housekeeping.length < 2 ? lines : [kept, ...lines.filter((line) => !housekeeping.includes(line))];
  const watched = [...baseFailureLines(run), ...[revertedText(run) ?? []].flat(), ...setupLines(run.result)];
  return [...(landing === undefined ? watched : merged).flatMap(plainLines), ...closingLines(run, tasks)];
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
  const incidents = incidentFacts(incidentsOf(run)).map(([heading, text]) => `${heading}: ${text}`);
  return [...incidents, ...reserveLines(run), ...(delay === undefined ? [] : [delay])].map(plain);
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
