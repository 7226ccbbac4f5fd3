import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { MAX_TURN_STATE_BYTES } from '#base/limits/tasks.ts';
import { tolerate } from '#base/time/request-retry.ts';
import type { FullId } from '#base/values/ids.ts';
import type { BlobName, SaveTurnCommand, TaskFence } from '#domain/commands/command.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import { NO_USAGE, usageSince } from '#domain/task/usage.ts';
import type { Checkpoint, SavedTurn } from '../../executors/port.ts';
import type { CommandLog } from '../../merge-queue/port.ts';

export interface TaskCheckpointOptions {
  readonly machine: TaskMachine;
  readonly session: CommandLog;
  readonly blobs: { put(content: Uint8Array): Promise<BlobName>; get(name: BlobName): Promise<Uint8Array> };
  /** Called when a turn could not be saved or loaded. The work of that turn is then repeated. */
  onTrouble(error: unknown): void;
}

type Kept = Pick<SaveTurnCommand, 'state' | 'blob'>;

/** Saves the turns of one attempt: small states in the log, large ones as blobs. */
export class TaskCheckpoint implements Checkpoint {
  readonly #options: TaskCheckpointOptions;
  readonly #task: TaskFence<FullId>;

  constructor(options: TaskCheckpointOptions, task: TaskFence<FullId>) {
    this.#options = options;
    this.#task = task;
  }

  async load(): Promise<SavedTurn | undefined> {
    const { machine, blobs, onTrouble } = this.#options;
    const { taskId, fence } = this.#task;
    const record = machine.tasks.get(taskId);
    if (record?.saved === undefined) return undefined;
    const { saved, progress, usage = NO_USAGE } = record;
    const ours = progress?.fence === fence ? progress.usage : NO_USAGE;
    const { blob } = saved;
    const state = blob === undefined ? saved.state : await tolerate(() => blobs.get(blob), onTrouble);
    if (state === undefined) return undefined;
    return { turn: saved.turn, usage: usageSince(ours, usage), state: new Uint8Array(state) };
  }

  async save({ turn, usage, state }: SavedTurn): Promise<void> {
    const { session } = this.#options;
    const command = { kind: 'save-turn', ...this.#task, turn, usage } as const;
    const kept = await this.#keep(state);
    const outcome = await this.#settled(async () => {
      try {
        return await session.execute({ ...command, ...kept });
      } catch (error) {
        if (!hasCode(error, 'LIMIT_EXCEEDED')) throw error;
        // The usage counts even without the state.
        this.#options.onTrouble(error);
        return await session.execute(command);
      }
    });
    if (outcome?.state === 'parked') {
      throw new SwarmError('BUDGET_EXHAUSTED', `task ${this.#task.taskId} exhausted its budget and was parked`);
    }
  }

  /**
   * Returns a small state itself, or stores a large one as a blob. Empty if the state could not be stored; the log then
   * keeps the older turn.
   */
  async #keep(state: Uint8Array): Promise<Kept> {
    if (state.length <= MAX_TURN_STATE_BYTES) return { state };
    const blob = await this.#settled(() => this.#options.blobs.put(state));
    return blob === undefined ? {} : { blob };
  }

  /** Runs a request, and returns undefined if it has failed. @throws SwarmError STALE_FENCE */
  #settled<T>(work: () => Promise<T>): Promise<T | undefined> {
    return tolerate(work, (error) => {
      if (error.code === 'STALE_FENCE') throw error;
      if (error.code === 'UNKNOWN_TASK') throw new SwarmError('STALE_FENCE', error.message);
      this.#options.onTrouble(error);
    });
  }
}
