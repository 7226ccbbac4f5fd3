/** The outcome of a run, in the forms that all surfaces share. */

import { elapsed } from '#base/values/duration.ts';
import { present } from '#base/values/present.ts';
import { hasState } from '#domain/item/item-state.ts';
import { isActive } from '#domain/run/completion.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import { listPullRequests, type RunJson } from '#domain/run/run.ts';
import { countsText, noTasks, type StateCounts, type TaskJson, type TaskState } from '#domain/task/task.ts';
import { addUsage, NO_USAGE, type Usage } from '#domain/task/usage.ts';
import { type RunEnd, toQuestions, toWaitingPulls } from '#integrations/notifications/message.ts';
import type { RunWorktrees } from '#swarm/data-dir/run-folder.ts';
import { costUsdOf } from '#views/cost-rows.ts';
import { goalHeadline } from '#views/goal-report.ts';
import { stateAndPhase } from '#views/queue-text.ts';
import { listResultFindings } from '#views/removed-work.ts';
import { earlyLandingText, isWorkDone } from '#views/run-result.ts';
import type { WholeCost } from '#views/whole-cost.ts';
import type { FilterSource } from '#work/checks/held/filter.ts';
import type { Landing } from '../land/landing-outcome.ts';
import { wholeCostOf } from '../read/whole-cost.ts';

/** A run that has stopped, whether or not its tasks are completed. */
export interface RunReport {
  readonly run: RunJson;
  /** The key of the run. */
  readonly swarm: string;
  readonly coordinator: string | null;
  readonly term: number;
  readonly elections: number;
  /** The tasks of the run, with bare ids. */
  readonly tasks: readonly TaskJson[];
  readonly durationMs: number;
  /** Why the budget allowed no further tasks; null if it did. */
  readonly exhausted: string | null;
  /** Where the merged work is. Present for a run in worktrees. */
  readonly landing?: Landing;
  /** The pull requests of earlier nights that are still open. Present for a night. */
  readonly earlierPulls?: readonly FollowStatus[];
  /** The cost of the run, its planning and tonight's repairs of earlier pull requests. Present if there were such repairs. */
  readonly nightCost?: WholeCost;
  /** The diffs of the merged tasks. Present for a run in worktrees that has a `page`. */
  readonly changes?: RunChanges;
  /** The path to which the caller is to write the HTML report, and the filter for its content. */
  readonly page?: { readonly file: string; readonly openFilter: FilterSource };
  /** The options with which the caller is to follow the pull request now. Absent if it is not to follow. */
  readonly toFollow?: { readonly isUnattended: true; readonly notify?: string };
}

export interface RunChanges {
  /** The output of `git diff` for each merged task, by id. */
  readonly patches: ReadonlyMap<string, string>;
  /** The number of tasks that are missing from `patches` because of the size limit. */
  readonly omitted: number;
}

/** Whether all tasks are completed, the goal is not open, and the result has landed if it was to. */
export function hasSucceeded({ landing, run, tasks }: RunReport): boolean {
  return run.state === 'finished' && isWorkDone(run, tasks) && landing?.record?.error === undefined;
}

/** The state of a task after its run has stopped, when no task is running. */
function finalState(state: TaskState): string {
  return isActive(state) ? 'interrupted' : state;
}

/** The state to display for a task of a stopped run. Unlike `finalState`, it marks a completed check that did not pass. */
export function finalStateText(task: TaskJson): string {
  return task.state === 'completed' ? stateAndPhase(task) : finalState(task.state);
}

const SUMMARY_ORDER: readonly TaskState[] = [
  'completed',
  'failed',
  'blocked',
  'parked',
  'cancelled',
  'running',
  'assigned',
  'queued',
];

/**
 * Summarizes a run, as in `11 completed, 1 reverted, 1 parked in 3:07`. The tasks that the run adds to check, replan or
 * take out are not counted. Like the counts, the time is that of the whole run, whereas `durationMs` of a host begins when it has
 * resumed the run or taken it over.
 */
export function summaryOf({ durationMs, run, tasks }: Pick<RunReport, 'durationMs' | 'run' | 'tasks'>): string {
  const work = tasks.filter(({ role, takesOut }) => (role ?? takesOut) === undefined);
  const kept = work.filter(({ revertedBy }) => revertedBy === undefined);
  const counts = countStates(kept);
  const ordered: Record<string, number> = { completed: 0, reverted: work.length - kept.length };
  for (const state of SUMMARY_ORDER) ordered[finalState(state)] = (ordered[finalState(state)] ?? 0) + counts[state];
  const wholeMs = run.endedAt === null ? durationMs : run.endedAt - run.createdAt;
  return `${countsText(ordered) || 'no tasks'} in ${elapsed(wholeMs)}`;
}

/**
 * Summarizes a run with its goal, as in `goal met: 3 of 3 criteria; 4 completed in 3:07`. The text has no evidence,
 * which must not reach a webhook.
 */
export function outcomeOf(report: RunReport): string {
  return [goalHeadline(report.run.goal, report.tasks) ?? [], earlyLandingText(report.run) ?? [], summaryOf(report)]
    .flat()
    .join('; ');
}

/** What the notification at the end of a run says. */
export function endOf(report: RunReport): RunEnd {
  const { landing, run } = report;
  const missedTarget = run.into !== null && landing?.into === null && landing.pullRequest === undefined;
  const rest = earlyLandingText(run) === undefined ? ', not landed' : ', the rest not landed';
  const suffix = missedTarget || landing?.record?.error !== undefined ? rest : '';
  const stop = run.reason === undefined ? '' : `; resume with "raft-manager runs resume ${run.id}"; ${run.reason}`;
  // A command may contain a secret, which must not reach a webhook.
  const setup =
    landing?.setup === undefined ? '' : `; your checkout needs setup, see "raft-manager runs show ${run.id}"`;
  const questions = toQuestions(run.goal?.items?.filter((item) => hasState(item, 'open')) ?? []);
  const urls = listPullRequests(run);
  return {
    state: run.state,
    summary: `${outcomeOf(report)}${suffix}${setup}${stop}`,
    ...present({ questions, pullRequests: urls.length === 0 ? undefined : urls }),
    ...present({ earlierPulls: toWaitingPulls(report.earlierPulls) }),
  };
}

/** The object that `run --json` prints. */
export function reportJson(report: RunReport): unknown {
  const {
    changes: _changes,
    page: _page,
    toFollow: _toFollow,
    durationMs,
    exhausted: budgetExhausted,
    landing,
    run,
    tasks,
    ...rest
  } = report;
  const { completed, failed, cancelled, blocked, parked } = countStates(tasks);
  const summary = { completed, failed, cancelled, blocked, parked };
  const priced = tasks.map((task) => ({ ...task, costUsd: task.usage === null ? null : costUsdOf(task.usage) }));
  const {
    housekeeping: _housekeeping,
    lines: _lines,
    noticeCount: _notices,
    shortLines: _shortLines,
    record,
    ...result
  }: Partial<Landing> = landing ?? {};
  return {
    run: run.id,
    state: run.state,
    ...present({ reason: run.reason, follow: run.follow, incidents: run.incidents }),
    ...present({ reverted: run.reverted, revertedTasks: run.revertedTasks, pendingReverts: run.pendingReverts }),
    ...present({ landedPart: run.landedPart }),
    goal: run.goal ?? null,
    findings: listResultFindings(run.goal, tasks),
    ...rest,
    ...result,
    ...present({ landingError: record?.error }),
    tasks: priced,
    usage: sumUsage(tasks),
    wholeCost: wholeCostOf(run),
    budgetExhausted,
    summary,
    durationMs,
  };
}

export function sumUsage(tasks: readonly TaskJson[]): Usage {
  return tasks.reduce((sum, { usage }) => (usage === null ? sum : addUsage(sum, usage)), NO_USAGE);
}

export function countStates(tasks: readonly TaskJson[]): StateCounts {
  const counts = noTasks();
  for (const { state } of tasks) counts[state] += 1;
  return counts;
}

/** The size limit for the patches of all tasks together. A browser cannot usefully display more. */
const MAX_PATCH_CHARS = 10_000_000;

/** Reads the diffs of the merged tasks. */
export async function readPatches(worktrees: RunWorktrees, tasks: readonly TaskJson[]): Promise<RunChanges> {
  const { readPatch } = await import('#work/worktree/diff/task-work.ts');
  const patches = new Map<string, string>();
  let omitted = 0;
  let remaining = MAX_PATCH_CHARS;
  for (const { commit, id, merged, parts } of tasks) {
    if (!merged) continue;
    const { text = '' } = (await readPatch({ id, commit, parts, worktree: worktrees }, worktrees.repository)) ?? {};
    if (text.length > remaining) omitted += 1;
    else patches.set(id, text);
    remaining -= Math.min(remaining, text.length);
  }
  return { omitted, patches };
}
