/** Reads the transcript of a task. No swarm needs to be running. */

import { ifSwarmError } from '#base/errors/errors.ts';
import type { AttemptJson, TaskDetail, TaskJson, TaskState } from '#domain/task/task.ts';
import { readTranscriptFile, type TranscriptEntry } from '#swarm/data-dir/transcript-file.ts';
import { historyName, TranscriptFolder } from '#swarm/data-dir/transcript-folder.ts';
import { lastVerifyOutput } from '#views/check-output.ts';
import { hasFailureOutput } from '#views/failed-verification.ts';
import type { FoundTask } from '../project/project.ts';

export interface AttemptTranscript extends AttemptJson {
  /** The number of the attempt, counted from 1. */
  readonly attempt: number;
  /**
   * False if this machine has no transcript of the attempt: it ran on another machine or in an agent that claimed it, or
   * its transcript has expired. `entries` then holds the output that the log records for the latest attempt.
   */
  readonly hasTranscript: boolean;
  readonly entries: readonly TranscriptEntry[];
}

export interface TaskTranscript {
  /** The id of the task: `RUN/TASK` for a task of a run. */
  readonly taskId: string;
  readonly state: TaskState;
  /** The attempts, oldest first, including one that is running. The log keeps the latest `MAX_EARLIER_ATTEMPTS`. */
  readonly attempts: readonly AttemptTranscript[];
}

/** A task whose attempts are read on demand, because each may have several megabytes. */
export interface OpenTranscript {
  /** The task, with its full id. */
  readonly task: TaskDetail;
  /** The attempts, oldest first. `read` throws SwarmError DATA_FOREIGN if a newer release wrote the transcript. */
  readonly attempts: readonly { readonly attempt: number; read(): AttemptTranscript }[];
}

type TaskInRun = Pick<FoundTask, 'run' | 'task'>;

export function openTranscript(found: TaskInRun): OpenTranscript {
  const folder = new TranscriptFolder(found.run.context.project.state);
  const { attempts: count, fence, history: known = [], output } = found.task;
  const attempts = known.map((one, index) => {
    const attempt = count - known.length + index + 1;
    const read = (): AttemptTranscript => {
      const entries = readTranscriptFile(folder.attemptFile(historyNameOf(found), one.fence));
      const isRecorded = one.fence === fence && output !== '';
      const recorded: TranscriptEntry[] = isRecorded ? [{ at: one.endedAt ?? 0, type: 'output', text: output }] : [];
      return { attempt, ...one, hasTranscript: entries !== undefined, entries: entries ?? recorded };
    };
    return { attempt, read };
  });
  return { task: found.task, attempts };
}

/** The whole transcript of a task so far. @throws SwarmError DATA_FOREIGN */
export function readTranscript(found: TaskInRun): TaskTranscript {
  const { attempts, task } = openTranscript(found);
  return { taskId: task.id, state: task.state, attempts: attempts.map(({ read }) => read()) };
}

/** The output of the `verify` that a task is parked for. Undefined for other tasks, and if this machine lacks it. */
export function failedOutputOf(
  task: Pick<TaskDetail, 'code' | 'state' | 'worktree'>,
  attempts: OpenTranscript['attempts'],
): string | undefined {
  const verify = task.worktree?.verify;
  if (!hasFailureOutput(task) || verify === undefined) return undefined;
  const entries = attempts.at(-1)?.read().entries ?? [];
  const checks = entries.flatMap((entry) => (entry.type === 'check' ? [entry.text] : []));
  return lastVerifyOutput(checks, verify);
}

/**
 * Opens the transcript of a task with a bare or a full id, and returns its `failedOutputOf`. Also undefined if the
 * transcript cannot be read.
 */
export function readFailedOutput(found: TaskInRun): string | undefined {
  try {
    return failedOutputOf(found.task, openTranscript(found).attempts);
  } catch (error) {
    return ifSwarmError(error);
  }
}

/** The name of a task's files in the transcript directory. */
export function historyNameOf({ run, task }: Pick<TaskInRun, 'run'> & { readonly task: TaskJson }): string {
  return historyName({ key: run.record?.key, id: run.fullId(task.id), submittedAt: task.submittedAt ?? 0 });
}
