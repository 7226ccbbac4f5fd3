/** What each task of a run did. It is read from the log alone, so it does not depend on branches or commits. */

import { plainLines } from '#base/shell/plain-text.ts';
import { withoutMarkers } from '#base/values/markers.ts';
import { counted, oneLine, shortened } from '#base/values/text.ts';
import type { Finding } from '#domain/findings/finding.ts';
import type { GoalJson } from '#domain/goal/goal.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import type { Diffstat } from '#domain/task/worktree.ts';
import { costUsdOf } from './cost-rows.ts';
import { listResultFindings } from './removed-work.ts';
import type { RunTiming } from './timing.ts';

/** A task with its results. */
export interface TaskHistoryJson extends TaskJson {
  /**
   * One printable line of at most 300 characters: the start of the agent's summary or final message, or the last line that
   * a command printed. For a task that is not completed, the reason for its state. May be empty.
   */
  readonly summary: string;
  /** The size of the changes up to `commit`; null without a commit, or if an earlier release made it. */
  readonly diffstat: Diffstat | null;
  /** The cost of all attempts; null if no usage was reported or a price is unknown. */
  readonly costUsd: number | null;
  /** The outcome of `verify` in the latest attempt; null if nothing was verified, or there is no final result yet. */
  readonly verify: 'passed' | 'failed' | null;
}

export interface RunHistory {
  readonly goal: GoalJson | null;
  /** All that agents have noticed, including what is closed. */
  readonly findings: readonly Finding[];
  readonly run: RunJson;
  readonly tasks: readonly TaskHistoryJson[];
  readonly timing?: RunTiming | null;
  /** The cost of all tasks; null if no usage was reported or a price is unknown. */
  readonly costUsd: number | null;
}

const MAX_SUMMARY_CHARS = 300;

/** Describes the result of `Run.read`. */
export function describeRun({
  run,
  tasks,
}: {
  readonly run: RunJson;
  readonly tasks: readonly TaskJson[];
}): RunHistory {
  return {
    goal: run.goal ?? null,
    findings: listResultFindings(run.goal, tasks),
    run,
    tasks: tasks.map(describeTask),
    costUsd: costUsdOf(run.usage),
  };
}

export function describeTask(task: TaskJson): TaskHistoryJson {
  const { code, diffstat = null, evidence, usage, verified } = task;
  return {
    ...task,
    summary: summaryOf(task),
    diffstat,
    costUsd: usage === null ? null : costUsdOf(usage),
    verify: verified || evidence?.verification !== undefined ? 'passed' : code === 'VERIFY_FAILED' ? 'failed' : null,
  };
}

/** `3 files +40 -2` */
export function diffstatText({ files, insertions, deletions }: Diffstat): string {
  return `${counted(files, 'file')} +${insertions} -${deletions}`;
}

/**
 * The answer that describes a completed task. A result's summary has the answers of all rounds, oldest first, and a user's
 * message may have outdated the first. After a message, only the last answer is therefore shown.
 */
function answerOf({ isPrompt, messages, output, result }: TaskJson): string {
  const answer = (messages && result?.answer) || result?.summary || output;
  return isPrompt ? withoutMarkers(answer) : answer;
}

function summaryOf(task: TaskJson): string {
  const { isPrompt, reason, role, state } = task;
  const isExplained = role !== undefined && reason !== '';
  const lines = plainLines(state === 'completed' && !isExplained ? answerOf(task) : reason);
  const text = state === 'completed' && isPrompt !== true ? (lines.at(-1) ?? '') : lines.join(' ');
  return shortened(oneLine(text), MAX_SUMMARY_CHARS);
}
