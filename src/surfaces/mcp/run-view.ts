/** Renders runs for a model. Some clients show it only the data and others only the text, so both say what to do next. */

import { withoutMarkers } from '#base/values/markers.ts';
import { present } from '#base/values/present.ts';
import { withoutSequences } from '#base/values/terminal-sequences.ts';
import { asData, clip, lastChars, shortened } from '#base/values/text.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import { findOwnCommit } from '#domain/item/division.ts';
import { listItemActions } from '#domain/item/item-state.ts';
import { type FollowStatus, isPullRequestOpen } from '#domain/run/follow.ts';
import type { RunJson } from '#domain/run/run.ts';
import { choicesOf, waitsForPerson } from '#domain/task/decision.ts';
import { isSettled, type TaskJson } from '#domain/task/task.ts';
import { costText, isNothing } from '#domain/task/usage.ts';
import { withVersion } from '#domain/task/version.ts';
import { thenFollow } from '#runs/read/following.ts';
import { incidentsOf } from '#runs/read/incidents.ts';
import { wholeCostOf } from '#runs/read/whole-cost.ts';
import type { GitFacts } from '#views/closing/git-facts.ts';
import { evidenceLines } from '#views/evidence-text.ts';
import { followSummary } from '#views/follow.ts';
import { incidentFacts } from '#views/incidents.ts';
import { interruptionLines, runCountsText } from '#views/interruption.ts';
import { withItemNamesIn } from '#views/item-names.ts';
import { listWaitingItems } from '#views/item-report.ts';
import { landCommand } from '#views/landing-text.ts';
import { isQueueNotable, stateAndPhase } from '#views/queue-text.ts';
import { currentGoalStatus, earlyLandingText, remainingBranch, revertedText, setupLines } from '#views/run-result.ts';
import { type RunTiming, timingLines } from '#views/timing.ts';
import { wholeCostText } from '#views/whole-cost.ts';
import { goalView } from './goal-view.ts';
import { queueRow, queueText } from './queue-view.ts';
import type { Answer } from './tool.ts';

/** These keep a result small enough for a model's context. */
const MAX_RUNS = 20;
const MAX_TASKS = 40;
const MAX_OUTPUT_CHARS = 600;
const MAX_SUMMARY_CHARS = 400;
const MAX_FOLLOW_ROWS = 10;
const MAX_EVIDENCE_LINES = 4;
const MAX_EVIDENCE_CHARS = 200;

export interface RunSnapshot {
  readonly timing?: RunTiming;
  readonly git?: GitFacts | undefined;
  readonly run: RunJson;
  /** The run's tasks, with bare ids. */
  readonly tasks: readonly TaskJson[];
  /** The log index up to which events are included. */
  readonly cursor: number;
  /** The cursor of the previous answer. */
  readonly after?: number | undefined;
}

/** Unfinished runs are always listed. `runs`: newest first. */
export function listAnswer(runs: readonly RunJson[]) {
  const shown = runs.filter(({ state }, at) => at < MAX_RUNS || (state !== 'finished' && state !== 'cancelled'));
  const next = runs.length === 0 ? 'Call run_start to start a run.' : 'Call run_status with a run to see its tasks.';
  const more = runs.length > shown.length ? [`and ${runs.length - shown.length} earlier runs`] : [];
  const lines = runs.length === 0 ? ['no runs'] : [...shown.map(headOf), ...more];
  const data = { runs: shown.map(rowOf), total: runs.length, next };
  return withInterruptions({ data, text: [...lines, `Next: ${next}`].join('\n') }, shown);
}

export function runAnswer({ after, cursor, git, run, tasks, timing }: RunSnapshot, warnings: readonly string[]) {
  const needsReview = (task: TaskJson): boolean => run.state !== 'cancelled' && waitsForPerson(task, 'run');
  const isChanged = ({ changedIndex = 0, state }: TaskJson) => isSettled(state) && changedIndex > (after ?? cursor);
  const rank = (task: TaskJson) => (needsReview(task) ? 2 : Number(tasks.length > MAX_TASKS && isChanged(task)));
  const shown = tasks.toSorted((a, b) => rank(b) - rank(a)).slice(0, MAX_TASKS);
  const rowFor = (task: TaskJson) => taskRow(run, withVersion(task, tasks), needsReview(task) ? choicesOf(task) : []);
  const lineFor = (task: TaskJson): string => {
    const { taskId, state: _state, phase: _phase, interrupted: _interrupted, ...rest } = rowFor(task);
    return `${taskId} ${stateAndPhase(task)}: ${asData(withItemNamesIn(rest, run.goal?.items))}`;
  };
  const rows = shown.map(rowFor);
  const changed = after === undefined ? undefined : shown.filter(isChanged).map(({ id }) => `${run.id}/${id}`);
  const next = newsForUser(run) + nextStep(run, { cursor, pending: shown.find(needsReview) });
  const goal = goalView(run, tasks, git);
  const follow = run.follow && followRow(run.follow);
  const queue = [run.queue ?? null].find(isQueueNotable);
  const incidents = incidentsOf(run);
  const more = tasks.length > rows.length ? `and ${tasks.length - rows.length} more tasks; see task_list` : undefined;
  const lines = [
    ...goal.goalLines,
    headOf(run),
    ...(queue === undefined ? [] : [queueText(queue)]),
    ...(follow === undefined ? [] : [`Pull request: ${asData(follow)}`]),
    ...incidentFacts(incidents).map(([heading, text]) => `${heading}: ${asData(text)}`),
    ...(changed?.length ? [`Changed since ${after}: ${changed.join(', ')}`] : []),
    ...shown.filter(needsReview).map(lineFor),
    ...goal.reportLines,
    ...shown.filter((task) => !needsReview(task)).map(lineFor),
    ...(more === undefined ? [] : [more]),
    ...(timing === undefined ? [] : [`Critical path: ${timingLines(timing).join('; ')}`]),
    `Next: ${next}`,
  ];
  const data = {
    ...rowOf(run),
    ...goal.data,
    ...present({ queue: queue && queueRow(queue), follow, changed, more, timing }),
    ...(incidents.length > 0 && { incidents }),
    tasks: rows,
    cursor,
    next,
  };
  return withWarnings({ data, text: lines.join('\n') }, warnings);
}

export function withWarnings<Data>({ data, text }: Answer<Data>, warnings: readonly string[]): Answer<Data> {
  if (warnings.length === 0) return { data, text };
  const lines = warnings.map((warning) => `Warning: ${asData(warning)}`);
  return { data: { ...data, warnings }, text: [text, ...lines].join('\n') };
}

/** Adds how to resume those of `runs` that are interrupted. */
export function withInterruptions<Data>({ data, text }: Answer<Data>, runs: readonly RunJson[]): Answer<Data> {
  const interruptions = interruptionLines(runs);
  if (interruptions.length === 0) return { data, text };
  return { data: { ...data, interruptions }, text: [text, ...interruptions].join('\n') };
}

function rowOf(run: RunJson) {
  const { file, id, reason, result, revertedTasks, state, usage } = run;
  const cost = isNothing(usage) ? null : costText(usage);
  return {
    run: id,
    state,
    ...present({ reason, goalStatus: currentGoalStatus(run.goal), followState: run.follow?.state }),
    ...present({
      landedPart: run.landedPart,
      pendingReverts: run.pendingReverts,
      reverted: run.reverted,
      revertedTasks,
    }),
    file,
    counts: runCountsText(run),
    cost,
    ...present({ wholeCost: wholeCostText(wholeCostOf(run)) }),
    branch: remainingBranch(run),
    result,
  };
}

/** Lists only the most urgent checks and comments. */
function followRow({ checks, comments, ...status }: FollowStatus) {
  const first = <Items extends { readonly items: readonly unknown[] }>(all: Items) => ({
    ...all,
    items: all.items.slice(0, MAX_FOLLOW_ROWS),
  });
  return {
    summary: followSummary({ ...status, checks, comments }),
    ...status,
    checks: first(checks),
    comments: first(comments),
  };
}

function headOf(run: RunJson): string {
  const { cost, counts, wholeCost } = rowOf(run);
  const { into = null, pullRequest = null } = run.result ?? {};
  const landed = into ?? pullRequest;
  const parts = [
    counts || 'no tasks',
    wholeCost ?? cost ?? [],
    landed === null ? [] : `landed: ${asData(landed)}`,
    earlyLandingText(run) ?? [],
    revertedText(run) ?? [],
  ];
  const reason = run.reason === undefined ? '' : ` (${asData(run.reason)})`;
  const standing = goalStanding(run.goal);
  const status = run.goal?.isInRepair ? 'in repair' : !standing.mayLand && standing.is;
  const open = status ? `, with its goal ${status}` : '';
  return `run ${run.id} is ${run.state}${reason}${open}: ${parts.flat().join('; ')}`;
}

/** A task that needs review has the end of its output, where its agent explains or asks. */
function taskRow(run: RunJson, task: TaskJson, choices: readonly string[]) {
  const { id, merged, reason, state, title, verified } = task;
  const output = withoutSequences(task.output);
  const tail = lastChars(output, MAX_OUTPUT_CHARS);
  const denials = present({ deniedCommands: task.deniedCommands, ungrantable: task.ungrantable });
  const review = choices.length === 0 ? {} : { choices, version: task.version, output: tail, ...denials };
  const summary = withoutMarkers(task.result?.summary || (task.isPrompt && state === 'completed' ? output : ''));
  const details = { title: clip(title, 200), reason: clip(reason, MAX_OUTPUT_CHARS), merged, verified };
  return {
    taskId: `${run.id}/${id}`,
    state,
    ...present({ phase: task.phase ?? undefined, interrupted: task.interrupted, archived: task.archived }),
    ...details,
    ...present({ revertedBy: task.revertedBy }),
    ...present({ role: task.role, commit: findOwnCommit(task) ?? undefined, diffstat: task.diffstat ?? undefined }),
    ...present({ summary: summary ? shortened(summary, MAX_SUMMARY_CHARS) : undefined, evidence: evidenceRow(task) }),
    choices: undefined,
    ...review,
  };
}

/** Only the test counts and what is notable. `task_list` has all of it. */
function evidenceRow(task: TaskJson): readonly string[] | undefined {
  const lines = evidenceLines({ ...task, deniedCommands: [] })
    .filter(({ isNotable, label }) => isNotable || label === 'tests')
    .map(({ label, text }) => `${label}: ${shortened(text, MAX_EVIDENCE_CHARS)}`);
  const more =
    lines.length > MAX_EVIDENCE_LINES ? [`and ${lines.length - MAX_EVIDENCE_LINES} more; see task_list`] : [];
  return lines.length === 0 ? undefined : [...lines.slice(0, MAX_EVIDENCE_LINES), ...more];
}

function nextStep(run: RunJson, { cursor, pending }: { cursor: number; pending: TaskJson | undefined }): string {
  const { budget, paused, state } = run;
  const wait = `Call run_status with run "${run.id}" and after ${cursor} to wait for the next event.`;
  const review = reviewStep(run, pending);
  const report = goalStanding(run.goal).mayLand ? 'Report the results' : OPEN_GOAL;
  if (run.result?.setup !== undefined && run.result.into !== null)
    return `${report}, and tell the user: ${asData(setupLines(run.result).join('\n'))}`;
  if (state === 'cancelled') return 'Report that the run was cancelled.';
  if (state === 'finished') return afterFinish(run);
  if (paused !== null) return `Tell the user that the run is paused (${asData(paused)}); only the user can resume it.`;
  if (budget.exhausted !== null) return `Tell the user that ${budget.exhausted}; only the user can raise the budget.`;
  if (state === 'running') return pending === undefined ? wait : `${review} The other tasks continue. ${wait}`;
  if (state === 'needs-review' && pending !== undefined) return review;
  return `Call run_update with run "${run.id}" and action "resume" to continue it.`;
}

/** What the user must hear besides the next step: the setup that a landed part needs, and the items that need them. */
function newsForUser(run: RunJson): string {
  const { goal, result, state } = run;
  const setup = result?.into === null ? setupLines(result).join('\n') : '';
  return [
    setup && `Tell the user: ${asData(setup)} `,
    state === 'finished' && listWaitingItems(run).length > 0 && OPEN_ITEMS,
    state === 'finished' && goal?.items?.some((item) => listItemActions(item).includes('try-again')) && UNMET_ITEMS,
  ]
    .filter(Boolean)
    .join('');
}

const OPEN_ITEMS = 'Give the user the question of each open item, and the command that continues it. ';

const UNMET_ITEMS = 'Tell the user which items are not in the result, why, and the command that tries each again. ';

const OPEN_GOAL = 'The goal was not shown to work. Report which criteria are not met or not checked';

function reviewStep({ id }: RunJson, task: TaskJson | undefined): string {
  const call = `task_review with taskId "${id}/${task?.id}"`;
  if (task?.role !== 'tester') return `Call ${call} and one of its choices, or ask the user.`;
  return `${OPEN_GOAL}. To continue, call ${call} and answer (guidance for the tester and the planner) or retry, or add a fix with task_submit and run "${id}", and resume it with run_update. Only the user decides to approve (accept the result as it is) or drop (finish without landing).`;
}

function afterFinish(run: RunJson): string {
  const { id, result } = run;
  const branch = remainingBranch(run);
  const isDelivered = branch === null || result?.pullRequest != null;
  if (run.reverted !== undefined || run.pendingReverts?.length)
    return `Report the results, and this: ${revertedText(run) ?? `it was delivered with run ${run.reverted?.run}`}.`;
  if (!goalStanding(run.goal).mayLand) {
    const land = thenFollow(landCommand(id), run);
    return `${OPEN_GOAL}.${isDelivered ? '' : ` Only the user may land ${branch}, with "${land}".`}`;
  }
  if (run.follow?.state === 'following')
    return 'Report the results. The pull request is followed without this session.';
  if (run.follow !== undefined && isPullRequestOpen(run.follow)) {
    return `Report why the pull request is no longer followed. If the user wants to continue, call run_update with run "${id}" and action "follow".`;
  }
  if (isDelivered) return 'Report the results.';
  const land = `If the user wants it merged, call run_land with run "${id}".`;
  const failure = result?.error == null ? '' : ` It did not land: ${asData(result.error)}.`;
  return `The result is on the branch ${branch}.${failure} ${land}`;
}
