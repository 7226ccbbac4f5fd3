import type { Checkpoint, SwarmTools } from '../../executors/port.ts';
import type { TaskFence } from '../../tasks/command.ts';
import { MergeLock } from './merge-lock.ts';
import { ProgressFeed, type ProgressFeedOptions, type WorkEnd } from './progress-feed.ts';
import { createSwarmTools, type SwarmToolsOptions } from './swarm-tools.ts';
import { TaskCheckpoint, type TaskCheckpointOptions } from './task-checkpoint.ts';

/** The swarm services available to a running attempt. */
export interface AttemptContext {
  readonly checkpoint: Checkpoint;
  readonly swarm: SwarmTools;
  readonly mergeLock: MergeLock;
  /** Shows output to watchers. */
  reportProgress(text: string): void;
  /** Ends the attempt and sends the rest of its output. */
  close(end: WorkEnd): Promise<void>;
}

export type AttemptContextOptions = SwarmToolsOptions & TaskCheckpointOptions & ProgressFeedOptions;

export function openAttempt(options: AttemptContextOptions, task: TaskFence): AttemptContext {
  const feed = new ProgressFeed(options, task);
  const swarm = createSwarmTools(options, task);
  const { instanceId: holder, machine } = options;
  const reservations = async () => [...machine.reservations.values()];
  return {
    checkpoint: new TaskCheckpoint(options, task),
    swarm,
    mergeLock: new MergeLock({ holder, reservations, swarm }),
    reportProgress: (text) => feed.add(text),
    close: (end) => feed.close(end),
  };
}
