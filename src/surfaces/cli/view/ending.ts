/** How `run`, `runs watch` and `status` end: what happened, what needs the user, and the next command. */

import { plain, plainLines } from '#base/shell/plain-text.ts';
import { counted, firstItems } from '#base/values/text.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import { ownState } from '#domain/item/item-state.ts';
import { awaitsLanding, hasEnded, type RunJson } from '#domain/run/run.ts';
import { choicesOf, isHeldBack } from '#domain/task/decision.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { bareId, fullIdOf } from '#domain/task/task-id.ts';
import { thenFollow } from '#runs/read/following.ts';
import { causeLines, isInCause } from '#views/cause-text.ts';
import { endingLines as agentLines, namesText } from '#views/evidence-text.ts';
import { followNeedsUser, followSummary } from '#views/follow.ts';
import { goalHeadline } from '#views/goal-report.ts';
import { resumeArguments } from '#views/interruption.ts';
import { nameItem, withItemNamesIn } from '#views/item-names.ts';
import { isDismissed, listWaitingItems } from '#views/item-report.ts';
import type { ReportedTask } from '#views/report-row.ts';
import { labelledLines } from './evidence.ts';
import { checkHints } from './goal.ts';
import { lastLines, noColours, type TableOptions, width } from './table.ts';
import { section } from './task-record.ts';
import { wrapLines } from './wrap.ts';

/** The level of detail of a command's closing summary. Each number is the most items of its kind that are shown. */
export interface Detail {
  readonly hasTable: boolean;
  /** Present if no empty lines separate the lists of a report. */
  readonly isDense?: true;
  /** The items of each list about the work, apart from urgent ones. */
  readonly findings: number;
  /** The items of each list about the checks and the run. */
  readonly notes: number;
  readonly outputLines: number;
  readonly tasks: number;
}

const FULL: Detail = { hasTable: false, findings: 30, notes: 20, outputLines: 10, tasks: 10 };
const DENSE: Detail = { ...FULL, isDense: true, notes: 1, outputLines: 3 };

/** The levels of detail, fullest first. The first that fits the screen is used. None shortens why a task stopped. */
const DETAILS: readonly Detail[] = [
  { ...FULL, hasTable: true },
  FULL,
  { ...FULL, notes: 5, outputLines: 5 },
  ...[30, 20, 16, 12, 10, 8, 6, 5, 4, 3].map((findings) => ({ ...DENSE, findings })),
  ...[2, 1].map((findings) => ({ ...DENSE, findings, notes: 0, tasks: 3 })),
];

/** The columns by which a section, and the details of a task, are indented. */
const INDENT = 2;

/** The width that is assumed for output that is read later. */
export const DEFAULT_COLUMNS = 120;

export interface EndingOptions extends TableOptions {
  /** How the user invokes this program. */
  readonly command: string;
  /** The height of the screen. Default: no limit. */
  readonly rows?: number;
}

/** Something that waits for the user. */
export interface Need {
  /** Renders the description of what waits, with prose wrapped at `columns`. */
  readonly lines: (detail: Detail, columns: number) => readonly string[];
  /** The command that the user should run next, followed by its alternatives. */
  readonly next: readonly string[];
}

interface Ending {
  readonly happened: (detail: Detail) => readonly string[];
  readonly needs: readonly Need[];
  /** Renders what follows the needs. */
  readonly report?: (detail: Detail) => readonly string[];
  /** The next command if nothing needs the user. */
  readonly otherwise: string | undefined;
}

export function endingLines(
  { happened, needs, otherwise, report = () => [] }: Ending,
  options: EndingOptions,
): readonly string[] {
  const { columns = Number.POSITIVE_INFINITY, paint = noColours, rows = Number.POSITIVE_INFINITY } = options;
  const [next = otherwise, ...others] = needs[0]?.next ?? [];
  const render = (detail: Detail): readonly string[] => {
    const omitted = needs.length - detail.tasks;
    const listed = needs.slice(0, detail.tasks).flatMap((need) => need.lines(detail, columns - INDENT));
    return [
      ...happened(detail),
      ...section(paint('yellow', 'needs you'), omitted > 0 ? [...listed, `… and ${omitted} more`] : listed),
      ...report(detail).filter((line, at) => !detail.isDense || at === 0 || line !== ''),
      ...(next === undefined ? [] : ['', `next: ${next}`, ...others.map((other) => `  or ${other}`)]),
    ];
  };
  const rowsOf = (line: string): number =>
    Math.max(1, Math.ceil(width(plain(line)) / (options.columns ?? DEFAULT_COLUMNS)));
  let lines: readonly string[] = [];
  for (const detail of DETAILS) {
    lines = render(detail);
    // The prompt of the shell needs a row.
    if (lines.reduce((sum, line) => sum + rowsOf(line), 0) < rows) break;
  }
  return lines;
}

export interface TaskContext {
  readonly command: string;
  /** Undefined for the default run. */
  readonly run: RunJson | undefined;
  /** What the task is called outside of commands. Default: its id. */
  readonly label?: string;
  /** Added below the cause. */
  readonly details?: readonly string[];
  /** The tasks whose reasons the report has. One of them is listed again only if there is more to say. */
  readonly shown?: readonly ReportedTask[];
  /** Whether the program of the run's executor has failed, and has completed no task. */
  readonly isExecutorSuspect?: boolean;
}

/** Describes a task that waits for a decision, with the next steps. The task may have a bare or a full id. */
export function taskNeed(logged: TaskJson, context: TaskContext): Need {
  const { command, details = [], run, shown = [] } = context;
  const task = withItemNamesIn(logged, run?.goal?.items);
  const name = plain(fullIdOf({ runId: run?.id ?? null }, bareId(task.id)));
  const [first, ...cause] = causeLines(task);
  const words = agentLines(task).filter(
    ({ isCode, isNotable, text }) => isNotable && (isCode || !isInCause(task, text)),
  );
  const output = task.state === 'failed' ? [...hookErrors(task), ...plainLines(task.output)] : [];
  const head = `${plain(context.label ?? task.id)} (${task.state})${first === undefined ? '' : `: ${first}`}`;
  // The report withholds the reason of a task that may have a secret.
  const hasReason = shown.includes(logged) && !isHeldBack(task) && first === task.reason;
  const isShown = hasReason && cause.length + words.length + output.length === 0;
  const lines = ({ outputLines, tasks }: Detail, columns: number): readonly string[] => [
    ...wrapLines([head], columns),
    ...[
      ...wrapLines(cause, columns - INDENT),
      ...labelledLines(words, columns - INDENT),
      ...wrapLines(firstItems(details, tasks), columns - INDENT),
      ...lastLines(output, outputLines, `${command} task show ${name}`),
      ...checkHints(task, command),
    ].map((line) => `  ${line}`),
  ];
  return { lines: isShown ? () => [] : lines, next: stepsFor(task, name, context) };
}

function hookErrors({ hooks }: TaskJson): readonly string[] {
  return hooks
    .filter(({ outcome }) => outcome === 'failed' || outcome === 'timed-out')
    .flatMap(({ hook, outcome, stderr }) => [`${hook} hook ${outcome}`, ...plainLines(stderr)]);
}

function stepsFor(
  task: TaskJson,
  name: string,
  { command, isExecutorSuspect, label, run }: TaskContext,
): readonly string[] {
  const grant = choicesOf(task).includes('grant')
    ? [`allow the denied commands: ${command} task grant ${name} [--for run]`]
    : [];
  if (task.code === 'BASE_FAILING' && run !== undefined && run.state !== 'running')
    return [`fix the base, then resume: ${command} ${resumeArguments(run)}`, `${command} review`];
  if (task.state !== 'failed' || task.role === 'tester' || run === undefined || run.state === 'running') {
    const answer = task.code === 'QUESTION' ? [`answer: ${command} task answer ${name} TEXT`] : [];
    return [`${command} review`, ...answer, ...grant];
  }
  const resume = `${command} ${resumeArguments(run)}`;
  return [
    `fix the cause, then resume: ${resume}`,
    ...grant,
    // `--executor` does not help a run without its own workers: members keep the executor with which they joined.
    ...(isExecutorSuspect && run.sharing?.helpers !== 'all'
      ? [`correct the executor: ${resume} --executor EXECUTOR`]
      : []),
    `finish without ${plain(label ?? bareId(task.id))}: ${command} task drop ${name}`,
  ];
}

/**
 * What the user must do for the run itself, such as resume or land it. `hasDecisions`: some tasks wait for a decision.
 * Deciding resumes a run that needs review, so that step is then left out.
 */
export function runNeed(
  run: RunJson,
  { command, hasDecisions }: { readonly command: string; readonly hasDecisions: boolean },
): readonly Need[] {
  const step = hasEnded(run.state) ? deliveryStep(run, command) : resumeStep(run);
  const isCovered = run.state === 'needs-review' && hasDecisions && whyStopped(run) === undefined;
  return step === undefined || isCovered
    ? []
    : [{ lines: (_, columns) => wrapLines(plainLines(step.text), columns), next: [`${command} ${step.args}`] }];
}

/** What waits, and the arguments of the command that deals with it. */
type Step = Readonly<Record<'args' | 'text', string>>;

function whyStopped({ budget: { exhausted }, goal, id, reason, result }: RunJson): string | undefined {
  const error = goal?.unfinished !== undefined && goalStanding(goal).mayLand ? result?.error : undefined;
  const causes = [
    reason ?? (exhausted === null ? [] : `the budget is exhausted: ${exhausted}`),
    error == null
      ? []
      : `its finished items did not land: ${error}. Fix that, then decide on a task or run "raft-manager runs resume ${id}"`,
  ];
  return causes.flat().join('; ') || undefined;
}

function resumeStep(run: RunJson): Step | undefined {
  const { id, paused, state } = run;
  if (state === 'running')
    return paused === null ? undefined : { text: `run ${id} is paused: ${paused}`, args: `swarm resume --run ${id}` };
  const what = `run ${id} ${state === 'interrupted' ? 'is interrupted' : 'has stopped'}`;
  return { text: [what, whyStopped(run) ?? []].flat().join(': '), args: resumeArguments(run) };
}

function deliveryStep(run: RunJson, command: string): Step | undefined {
  const { follow, goal, id, result } = run;
  if (follow !== undefined && (follow.state === 'stopped' || followNeedsUser(follow))) {
    const text = `the pull request of run ${id}: ${followSummary(follow)}`;
    return { text, args: `runs ${follow.state === 'stopped' ? 'follow' : 'show'} ${id}` };
  }
  // A run with reverted tasks is not offered for landing, because a later run has its result with the reverts.
  if (!awaitsLanding(run) || run.reverted !== undefined) return undefined;
  if (!goalStanding(goal).mayLand)
    return { text: `run ${id} did not land: ${goalHeadline(goal)}`, args: `runs show ${id}` };
  const outcome = result?.error == null ? 'is ready to land' : `did not land: ${result.error}`;
  return { text: `run ${id} ${outcome}`, args: thenFollow(`land ${id}`, run, command) };
}

/** Names the items of a run that wait for an answer or another try. Empty if none does. */
export function itemsNeed(run: RunJson, command: string): readonly Need[] {
  const wanted = run.goal?.items?.filter((item) => !isDismissed(item, run.goal)) ?? [];
  const leftOut = wanted.filter((item) => ['left-out', 'taken-out'].includes(ownState(item).is));
  const texts = Object.entries({ 'open item': listWaitingItems(run), 'unmet item': leftOut }).flatMap(
    ([noun, items]) =>
      items.length === 0
        ? []
        : `run ${run.id} has ${counted(items.length, noun)}: ${namesText(items.map(({ id }) => nameItem(id, run.goal?.items)))}`,
  );
  return texts.length === 0 || run.state === 'cancelled'
    ? []
    : [{ lines: (_, columns) => wrapLines(texts, columns), next: [`${command} runs show ${run.id}`] }];
}
