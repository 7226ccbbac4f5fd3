/** The output of `runs`, `run --detach` and `run --dry-run`. */

import { basename } from 'node:path';
import { otherMachine } from '#base/shell/machine-name.ts';
import { lastPlainLine, plain } from '#base/shell/plain-text.ts';
import { durationText, elapsed } from '#base/values/duration.ts';
import { withoutMarkers } from '#base/values/markers.ts';
import { counted } from '#base/values/text.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import { findOwnCommit } from '#domain/item/division.ts';
import { isClaimed } from '#domain/item/item-state.ts';
import { isPullRequestOpen } from '#domain/run/follow.ts';
import { hasEnded, type RunJson, type RunState } from '#domain/run/run.ts';
import { isNothing } from '#domain/task/usage.ts';
import { finalStateText } from '#runs/host/report.ts';
import type { RunPreview } from '#runs/prepare/plan.ts';
import { followerMachineOf, isFollowable, thenFollow } from '#runs/read/following.ts';
import { incidentsOf } from '#runs/read/incidents.ts';
import { wholeCostOf } from '#runs/read/whole-cost.ts';
import { commandText } from '#views/evidence-text.ts';
import { closingLines } from '#views/fixed-issues.ts';
import { followStateText } from '#views/follow.ts';
import { diffstatText, type RunHistory, type TaskHistoryJson } from '#views/history.ts';
import { incidentFacts } from '#views/incidents.ts';
import { resumeArguments, runCountsText } from '#views/interruption.ts';
import { listPlannedItems, withItemNamesIn } from '#views/item-names.ts';
import { countItems } from '#views/item-report.ts';
import { isQueueNotable, stateAndPhase } from '#views/queue-text.ts';
import { describeCriteria, writeLongReport } from '#views/report.ts';
import { deriveReport } from '#views/report-facts.ts';
import {
  earlyLandingText,
  isResultEmpty,
  remainingBranch,
  revertedText,
  setupLines,
  uncountedText,
  workCountsOf,
} from '#views/run-result.ts';
import { timingLines } from '#views/timing.ts';
import { wholeCostText } from '#views/whole-cost.ts';
import { costCell } from './costs.ts';
import { evidenceSummaryLines } from './evidence.ts';
import { followLines } from './follow.ts';
import { goalLines, listCheckCommands } from './goal.ts';
import { queueLines } from './queue.ts';
import { detailedSections } from './report-lists.ts';
import { limitsText, usageWords } from './status.ts';
import { type Column, cut, type Style, type TableOptions, table, width } from './table.ts';
import { MACHINE_COLUMN, section } from './task-record.ts';
import { wrapLines } from './wrap.ts';

export interface RunViewOptions extends TableOptions {
  /** How the user invokes this program. */
  readonly command: string;
  /** Wall clock in ms. */
  readonly now: number;
}

const STYLES: Readonly<Record<RunState, Style>> = {
  running: 'cyan',
  'needs-review': 'yellow',
  interrupted: 'yellow',
  finished: 'green',
  cancelled: 'dim',
};

const TITLE: Column<RunJson> = { title: 'TITLE', value: ({ goal }) => goal?.title ?? '-', least: 12 };

/** Enough for `goal unchecked, not landed`, or a merge into a branch with a short name. */
const RESULT_COLUMNS = 30;

/** One row for each run. If the titles leave no room for the results, each title is on a line below its row. */
export function runTable(runs: readonly RunJson[], { now, ...options }: Omit<RunViewOptions, 'command'>): string[] {
  const columnsOf = (least: number): readonly Column<RunJson>[] => [
    { title: 'RUN', value: ({ id }) => id },
    { title: 'STATE', value: ({ state }) => state, style: ({ state }) => STYLES[state] },
    { title: 'DONE', value: (run) => `${workCountsOf(run).completed}/${totalOf(workCountsOf(run))}`, align: 'right' },
    { title: 'COST', value: wholeCostCell, align: 'right' },
    { title: 'AGE', value: ({ createdAt }) => durationText(Math.max(1_000, now - createdAt)), align: 'right' },
    { title: 'RESULT', value: (run) => joinFacts(earlyLandingText(run), run.reason ?? resultCell(run)) ?? '-', least },
  ];
  const { columns = Number.POSITIVE_INFINITY } = options;
  const titles = runs.map(({ goal }) => goal?.title);
  const wide = table(runs, [...columnsOf(RESULT_COLUMNS), ...(titles.some(Boolean) ? [TITLE] : [])], options);
  if (wide.every((line) => width(plain(line)) <= columns)) return wide;
  return table(runs, columnsOf(12), options).flatMap((line, at) => {
    const title = titles[at - 1];
    return title ? [line, cut(`  ${plain(title)}`, columns)] : line;
  });
}

function totalOf(counts: RunJson['counts']): number {
  return Object.values(counts).reduce((sum, count) => sum + count, 0);
}

function wholeCostCell(run: RunJson): string {
  const { usage } = wholeCostOf(run).total;
  return isNothing(usage) ? '-' : costCell(usage);
}

/** The reverts come first, because the column is cut at its end. */
function resultCell(run: RunJson): string | undefined {
  const { reverted, revertedTasks } = run;
  const result = reverted === undefined ? resultAndGoal(run) : deliveryText(run);
  if (run.pendingReverts?.length) return joinFacts('a revert is pending', result);
  if (revertedTasks === undefined) return result;
  const items = revertedTasks.filter(({ partOf }) => partOf !== undefined).length;
  const counts = Object.entries({ task: revertedTasks.length - items, item: items }).filter(([, count]) => count > 0);
  const text = `${counts.map(([noun, count]) => counted(count, noun)).join(' and ')} ${reverted?.isDelivered === false ? 'being reverted' : 'reverted'}`;
  return joinFacts(text, result);
}

function resultAndGoal(run: RunJson): string | undefined {
  const { goal, state } = run;
  const result = deliveryText(run);
  if (goal?.isInRepair) return 'goal in repair';
  if (goal === undefined || state === 'running' || (goal.status === 'off' && goal.items === undefined)) return result;
  const standing = goalStanding(goal);
  const verdict =
    goal.items === undefined || !(standing.mayLand || goal.isUndone)
      ? `goal ${standing.is}`
      : `${countItems(goal)}${goal.items.some(isClaimed) ? ' (claimed)' : ''}`;
  return `${verdict}${result === undefined ? '' : `, ${result}`}`;
}

/** Where the result is, and what was reverted; undefined if there is nothing to say yet. */
export function resultText(run: RunJson): string | undefined {
  return joinFacts(earlyLandingText(run), deliveryText(run), revertedText(run));
}

function joinFacts(...facts: readonly (string | undefined)[]): string | undefined {
  return facts.filter((text) => text !== undefined).join('; ') || undefined;
}

function deliveryText(run: RunJson): string | undefined {
  const { branch, follow, result, state } = run;
  const machine = otherMachine(result?.machine);
  if (result?.into != null) return `merged into ${result.into}${machine === undefined ? '' : ` on ${machine}`}`;
  if (follow !== undefined) return `${followStateText(follow)}: ${follow.url}`;
  if (result?.pullRequest != null) return result.pullRequest;
  if (isResultEmpty(run)) return 'no changes';
  if (run.reverted?.isDelivered) return 'delivered with the revert';
  if (branch === null || !hasEnded(state)) return undefined;
  return run.landedPart === undefined ? 'not landed' : 'the rest not landed';
}

/** The output of `runs show`. */
export function historyLines(
  { run, tasks, timing }: RunHistory,
  options: RunViewOptions & { readonly repairOf?: string | undefined },
): readonly string[] {
  const { repairOf } = options;
  const steps: readonly Step[] =
    repairOf !== undefined && hasEnded(run.state)
      ? [['show the pull request', `runs show ${repairOf}`]]
      : nextSteps(run, {
          command: options.command,
          hasWork: tasks.some(({ merged }) => merged) && !isResultEmpty(run),
        });
  const facts = factsOf(run, tasks, options.now).flatMap(([name, value]) =>
    value === null ? [] : `${name.padEnd(10)}${plain(value)}`,
  );
  const { queue = null } = run;
  const named = withItemNamesIn(tasks, run.goal?.items);
  const goal = goalLines(run, tasks, options);
  const { backlog, folded, messages, problems, unchecked } = writeLongReport(deriveReport(run.goal, tasks, { run }));
  return [
    ...(goal.length === 0 ? [] : [...goal, ...detailedSections(backlog, options.columns), '']),
    ...facts,
    ...setupLines(run.result),
    ...closingLines(run, tasks),
    ...(tasks.length === 0 ? [] : ['', ...table(named, taskColumns(run), options)]),
    ...followLines(run.follow),
    ...detailedSections(problems, options.columns),
    ...wrapLines(section('evidence', evidenceSummaryLines(named)), options.columns),
    ...detailedSections([...unchecked, ...messages, ...folded], options.columns),
    ...(isQueueNotable(queue) ? queueLines(withItemNamesIn(queue, run.goal?.items)) : []),
    ...section('critical path', timing == null ? [] : timingLines(timing)),
    ...nextLines([...(hasEnded(run.state) ? [] : tasks.flatMap(listCheckCommands)), ...steps], options),
  ];
}

function hostText({ sharing }: RunJson): string | null {
  if (sharing === undefined) return null;
  const role = sharing.standsInFor === undefined ? '' : `, in place of ${sharing.standsInFor}`;
  return `${sharing.host}${role}${sharing.isHostLost ? ' (not responding)' : ''}`;
}

/** A line of `runs show`, which is left out if its value is null. */
type Fact = readonly [name: string, value: string | null];

function costFacts(run: RunJson): readonly Fact[] {
  return [
    ['usage', isNothing(run.usage) ? null : usageWords(run.usage)],
    ['total', wholeCostText(wholeCostOf(run)) ?? null],
  ];
}

function factsOf(run: RunJson, tasks: RunHistory['tasks'], now: number): readonly Fact[] {
  const branch = remainingBranch(run);
  const { base, budget, createdAt, file, grantedCommands = [], id, into, paused, result, state } = run;
  const limits = limitsText(budget);
  const outcome =
    run.reverted === undefined && result?.error ? joinFacts(earlyLandingText(run), result.error) : resultText(run);
  return [
    ['run', id],
    ['state', state === 'running' && paused !== null ? `paused: ${paused}` : state],
    ['reason', run.reason ?? null],
    ['host', hostText(run)],
    ...incidentFacts(incidentsOf(run)),
    ['file', file],
    ['started', `${new Date(createdAt).toISOString()}${runningTime(run, now)}`],
    ['tasks', `${runCountsText(run) || 'none'}${uncountedText(tasks)}`],
    ...costFacts(run),
    ['budget', limits === '' ? null : `${limits}${budget.exhausted === null ? '' : ', exhausted'}`],
    ...grantedCommands.map((command): Fact => ['granted', commandText(command)]),
    ['branch', branch === null || base === null ? null : `${branch}, from ${base.slice(0, 12)}`],
    ['base', branch === null ? (base?.slice(0, 12) ?? null) : null],
    ['into', result?.into == null ? into : null],
    ['result', outcome ?? null],
  ];
}

/** Empty if its host died, at an unknown time. */
function runningTime({ createdAt, endedAt, state }: RunJson, now: number): string {
  if (endedAt !== null) return `, ${hasEnded(state) ? state : 'stopped'} after ${elapsed(endedAt - createdAt)}`;
  return state === 'running' ? `, running for ${elapsed(now - createdAt)}` : '';
}

/** Also in a pipe, where the table has no width to fit. `task show` has the whole text. */
const MAX_SUMMARY_COLUMNS = 72;

function summaryCell({ isPrompt, output, result, role, state, summary, usage }: TaskHistoryJson): string {
  if (state !== 'completed') return summary;
  // An `exec:` agent has no final message apart from all that it printed.
  const isRawOutput = role === undefined && !result?.summary && (usage === null || isNothing(usage));
  return cut(isRawOutput ? lastPlainLine(isPrompt ? withoutMarkers(output) : output) : summary, MAX_SUMMARY_COLUMNS);
}

function taskColumns({ branch, sharing, state: runState }: RunJson): readonly Column<TaskHistoryJson>[] {
  const git: readonly Column<TaskHistoryJson>[] = [
    { title: 'VERIFY', value: ({ verify }) => verify ?? '-' },
    { title: 'COMMIT', value: (task) => findOwnCommit(task)?.slice(0, 8) ?? '-' },
    { title: 'CHANGES', value: ({ diffstat }) => (diffstat === null ? '-' : diffstatText(diffstat)) },
  ];
  return [
    { title: 'TASK', value: ({ id }) => id, least: 12 },
    {
      title: 'STATE',
      value: (task) => (runState === 'running' || task.state === 'queued' ? stateAndPhase(task) : finalStateText(task)),
    },
    ...(branch === null ? [] : git),
    ...(sharing === undefined ? [] : [MACHINE_COLUMN]),
    { title: 'COST', value: ({ usage }) => (usage === null ? '-' : costCell(usage)), align: 'right' },
    { title: 'SUMMARY', value: summaryCell, least: 12 },
  ];
}

/** A purpose, and the arguments of the command for it. */
type Step = readonly [string, string];

interface StepContext extends Pick<RunViewOptions, 'command'> {
  /** A task of the run is merged. */
  readonly hasWork: boolean;
}

function deliverySteps(run: RunJson, { command, hasWork }: StepContext): readonly Step[] {
  const { follow, goal, id, result, reverted } = run;
  if (follow?.state === 'following') {
    const machine = otherMachine(followerMachineOf(run));
    return [[machine === undefined ? 'stop following' : `stop following, on ${plain(machine)}`, `stop ${id}`]];
  }
  // The result of this run still has the reverted tasks.
  if (reverted?.isDelivered === false) return [['show the revert', `runs show ${reverted.run}`]];
  if (result?.into != null || (follow !== undefined && !isPullRequestOpen(follow))) return [];
  if (follow !== undefined || isFollowable(run)) return [['follow', `runs follow ${id}`]];
  if (result?.pullRequest != null) return [];
  return hasWork && reverted === undefined
    ? [[goalStanding(goal).mayLand ? 'land' : 'land anyway', thenFollow(`land ${id}`, run, command)]]
    : [];
}

function nextSteps(run: RunJson, context: StepContext): readonly Step[] {
  const { budget, counts, id, paused, state } = run;
  const review: readonly Step[] = counts.parked + counts.failed === 0 ? [] : [['review', `review --run ${id}`]];
  if (state === 'running') {
    const unpause: readonly Step[] = paused === null ? [] : [['continue', `swarm resume --run ${id}`]];
    const host: readonly Step[] = run.sharing?.isHostLost ? [['host it here', `runs resume ${id}`]] : [];
    return [...host, ...unpause, ...review, ['watch', `runs watch ${id}`], ['stop', `stop ${id}`]];
  }
  if (hasEnded(state)) return deliverySteps(run, context);
  return [...review, ['resume', resumeArguments({ budget, id })], ['cancel', `runs cancel ${id}`]];
}

function nextLines(steps: readonly Step[], { command }: Pick<RunViewOptions, 'command'>): readonly string[] {
  const longest = Math.max(...steps.map(([purpose]) => purpose.length));
  return section(
    'next steps',
    steps.map(([purpose, args]) => `${purpose.padEnd(longest)}  ${command} ${args}`),
  );
}

/** The lines that announce a run that was started or resumed in a detached process. */
export function detachedLines(
  run: RunJson,
  options: Pick<RunViewOptions, 'command'> & { readonly verb: 'started' | 'resumed' },
): readonly string[] {
  const { id } = run;
  const steps: readonly Step[] = [
    ['inspect', `runs show ${id}`],
    ['watch', `runs watch ${id}`],
    ['stop', `stop ${id}`],
  ];
  return [
    `${options.verb} run ${id} in the background (${counted(totalOf(workCountsOf(run)), 'task')})`,
    ...nextLines(steps, options),
  ];
}

/** The output of `run --dry-run`. */
export function previewLines(
  { base, goal, into, stages, tasks }: RunPreview,
  { file, ...options }: TableOptions & { readonly file: string },
): readonly string[] {
  const byId = new Map(tasks.map((task) => [task.id, task]));
  const rows = stages.flatMap((ids, at) =>
    ids.flatMap((id) => byId.get(id) ?? []).map((task) => ({ ...task, stage: at + 1 })),
  );
  const columns: readonly Column<TaskSpec & { readonly stage: number }>[] = [
    { title: 'STAGE', value: ({ stage }) => String(stage), align: 'right' },
    { title: 'TASK', value: ({ id }) => id, least: 12 },
    { title: 'AFTER', value: ({ dependsOn }) => dependsOn.join(' ') || '-', least: 10 },
    { title: 'WORKSPACE', value: ({ worktree }) => (worktree === undefined ? 'shared' : 'worktree') },
    ...(tasks.some(({ agentName }) => agentName)
      ? [{ title: 'AGENT', value: ({ agentName = '-' }: TaskSpec) => agentName }]
      : []),
    { title: 'VERIFY', value: ({ worktree }) => worktree?.verify ?? '-', least: 10 },
    { title: 'WORK', value: ({ prompt, run }) => firstLine(prompt ?? run ?? ''), least: 12 },
  ];
  const criteria = describeCriteria(goal?.criteria ?? []).map(
    ({ label, text }) => `${label}: ${plain(firstLine(text))}`,
  );
  const target = into === null ? 'stays on its branch' : `goes into ${plain(into)}`;
  const prose = [
    ...section(`criteria (${goal?.tester ? 'checked by a tester' : 'not checked'}):`, criteria),
    '',
    ...(base === null ? [] : [`worktrees start at ${base.slice(0, 12)}; the result ${target}`]),
    `${file === '-' ? 'the plan' : plain(basename(file))} is valid (${counted(tasks.length, 'task')}); nothing was started`,
  ];
  return [
    ...table(withItemNamesIn(rows, listPlannedItems(goal?.criteria)), columns, options),
    ...wrapLines(prose, options.columns),
  ];
}

function firstLine(text: string): string {
  const [first = '', ...rest] = text.trim().split(/\r?\n/);
  return rest.length === 0 ? first : `${first} …`;
}
