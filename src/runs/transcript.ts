/** Reads the transcript of a task. No swarm needs to be running. */
import { readTranscriptFile, type TranscriptEntry } from '../swarm/data-dir/transcript-file.ts';
import { historyName, TranscriptFolder } from '../swarm/data-dir/transcript-folder.ts';
import type { AttemptJson, TaskDetail, TaskState } from '../tasks/task.ts';
import { type TaskEntry, withCatalog } from './catalog.ts';
import type { ReadContext } from './context.ts';

export interface AttemptTranscript extends AttemptJson {
  /** Counted from 1. */
  readonly attempt: number;
  /**
   * False if this machine has no transcript of the attempt: it ran on another machine or in an agent that claimed it, or
   * its transcript has expired. `entries` then holds the output that the log records for the latest attempt.
   */
  readonly hasTranscript: boolean;
  readonly entries: readonly TranscriptEntry[];
}

export interface TaskTranscript {
  /** `RUN/TASK` for a task of a run. */
  readonly taskId: string;
  readonly state: TaskState;
  /** Oldest first, including one that is running. The log keeps the latest `MAX_EARLIER_ATTEMPTS`. */
  readonly attempts: readonly AttemptTranscript[];
}

/**
 * The transcript of a task so far. `name` is `RUN/TASK` or an unambiguous bare id.
 *
 * @throws SwarmError UNKNOWN_TASK; DATA_FOREIGN if a newer release wrote a transcript.
 */
export async function readTranscript(context: ReadContext, name: string): Promise<TaskTranscript> {
  const entry = await withCatalog(context, (catalog) => catalog.task(name));
  return transcriptOf(entry.task, {
    folder: new TranscriptFolder(context.project.state),
    history: historyNameOf(entry),
  });
}

/** The name of a task's files in the transcript directory. */
export function historyNameOf({ run, task }: Pick<TaskEntry, 'run' | 'task'>): string {
  return historyName({ key: run?.key, id: task.id, submittedAt: task.submittedAt ?? 0 });
}

function transcriptOf(
  task: TaskDetail,
  { folder, history }: { readonly folder: TranscriptFolder; readonly history: string },
): TaskTranscript {
  const { attempts: count, history: known = [], output } = task;
  const attempts = known.map((one, index): AttemptTranscript => {
    const entries = readTranscriptFile(folder.attemptFile(history, one.fence));
    const isRecorded = one.fence === task.fence && output !== '';
    const recorded: TranscriptEntry[] = isRecorded ? [{ at: one.endedAt ?? 0, type: 'output', text: output }] : [];
    const attempt = count - known.length + index + 1;
    return { attempt, ...one, hasTranscript: entries !== undefined, entries: entries ?? recorded };
  });
  return { taskId: task.id, state: task.state, attempts };
}
