import type { Checkpoint, SwarmTools } from '../../executors/port.ts';
import type { TaskFence } from '../../tasks/command.ts';
import { MergeRight } from './merge-lock.ts';
import { ProgressFeed, type ProgressFeedOptions, type WorkEnd } from './progress-feed.ts';
import { createSwarmTools, type SwarmToolsOptions } from './swarm-tools.ts';
import { TaskCheckpoint, type TaskCheckpointOptions } from './task-checkpoint.ts';

/** What one attempt uses of the swarm while it works. */
export interface AttemptContext {
  readonly checkpoint: Checkpoint;
  readonly swarm: SwarmTools;
  readonly mergeRight: MergeRight;
  /** Shows output to watchers. */
  reportProgress(text: string): void;
  /** Ends the attempt and sends the rest of its output. */
  close(end: WorkEnd): Promise<void>;
}

export type AttemptContextOptions = SwarmToolsOptions & TaskCheckpointOptions & ProgressFeedOptions;

export function openAttempt(options: AttemptContextOptions, task: TaskFence): AttemptContext {
  const feed = new ProgressFeed(options, task);
  const swarm = createSwarmTools(options, task);
  return {
    checkpoint: new TaskCheckpoint(options, task),
    swarm,
    mergeRight: new MergeRight({ ...options, swarm, taskId: task.taskId }),
    reportProgress: (text) => feed.add(text),
    close: (end) => feed.close(end),
  };
}
