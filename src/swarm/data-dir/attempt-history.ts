import { readFileSync } from 'node:fs';
import { ifMissing, messageOf, orElse, SwarmError } from '#base/errors/errors.ts';
import { MAX_BLOB_BYTES } from '#base/limits/tasks.ts';
import { rmSync, writeFileSync } from '#base/shell/files.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import type { TranscriptSink } from '#work/attempt/port.ts';
import type { RecordedAttempt } from '#work/attempt/worker/attempt-options.ts';
import type { TaskHistory } from '#work/executors/history.ts';
import type { Execution, ExecutionResult, Executor } from '#work/executors/port.ts';
import type { UntimedEntry } from './transcript-file.ts';
import { historyName, type TranscriptFolder } from './transcript-folder.ts';
import { TranscriptWriter } from './transcript-writer.ts';

interface HistoryOptions {
  readonly folder: TranscriptFolder;
  /** Receives failures to read or write the history. They do not affect the attempt. */
  onTrouble(error: unknown): void;
}

/** Records one attempt on this machine: its transcript, and its conversation for follow-up tasks. */
export class AttemptHistory implements TaskHistory, TranscriptSink {
  readonly #options: HistoryOptions;
  readonly #record: TaskRecord;
  readonly #name: string;
  readonly #writer: TranscriptWriter;
  #entries = 0;

  constructor(options: HistoryOptions, { record, fence, key, agent, executor }: RecordedAttempt) {
    const { id, attempts: attempt, earlier = [], spec, submittedAt } = record;
    this.#options = options;
    this.#record = record;
    this.#name = historyName({ key, id, submittedAt });
    const fences = earlier.map((one) => one.fence);
    this.#attempted(() => options.folder.makeRoom(this.#name, fences));
    const path = options.folder.attemptFile(this.#name, fence);
    this.#writer = new TranscriptWriter(path, { task: id, attempt, fence, agent, executor }, (error) =>
      this.#report(error),
    );
    if (spec.run !== undefined) this.record({ type: 'command', text: spec.run });
    else this.record({ type: 'prompt', text: spec.prompt ?? spec.title });
  }

  record(entry: UntimedEntry): void {
    this.#entries += 1;
    this.#writer.add(entry);
  }

  /** Not synced: a follow-up that finds an incomplete file starts a new conversation. */
  keep(state: Uint8Array): void {
    const path = this.#options.folder.conversationFile(this.#name);
    if (path === undefined) return;
    this.#attempted(() => {
      if (state.length > MAX_BLOB_BYTES) rmSync(path, { force: true });
      else writeFileSync(path, state, { mode: 0o600 });
    });
  }

  earlier(): Uint8Array | undefined {
    const { continues } = this.#record.spec;
    const path = continues === undefined ? undefined : this.#options.folder.conversationFile(continues);
    return path === undefined ? undefined : this.#attempted(() => orElse(() => readFileSync(path), ifMissing));
  }

  /** Calls an executor. If it records nothing, as a function does, its output is recorded. */
  async execute(executor: Pick<Executor, 'execute'>, execution: Execution): Promise<ExecutionResult> {
    const { followUp, run } = execution;
    if (followUp !== undefined && run === undefined) this.record({ type: 'feedback', text: followUp });
    const before = this.#entries;
    const result = await executor.execute({ ...execution, history: this });
    if (this.#entries === before) this.record({ type: 'output', text: result.output });
    return result;
  }

  /** `reason`: why the attempt did not complete. The log keeps that only for the latest attempt. */
  async close(reason: string | undefined): Promise<void> {
    if (reason !== undefined) this.record({ type: 'notice', text: reason });
    this.#writer.close();
    await this.#options.folder.pruneIfDue().catch((error: unknown) => this.#report(error));
  }

  #attempted<T>(work: () => T): T | undefined {
    try {
      return work();
    } catch (error) {
      this.#report(error);
      return undefined;
    }
  }

  #report(error: unknown): void {
    const message = `the history of task ${this.#record.id} is incomplete: ${messageOf(error)}`;
    this.#options.onTrouble(new SwarmError('DISK_FAILED', message));
  }
}
