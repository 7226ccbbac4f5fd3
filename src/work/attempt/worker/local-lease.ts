/** The lease of a worker, which reads the state machine of its own node. The worker renews it. */

import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { retry, tolerate } from '#base/time/request-retry.ts';
import type { FullId } from '#base/values/ids.ts';
import type { TaskFence } from '#domain/commands/command.ts';
import { planContextOf } from '#domain/machine/plan-context.ts';
import { withRunAttachments } from '#domain/run/attachments.ts';
import { grantsFor } from '#domain/task/grant.ts';
import type { NoteMarks } from '#domain/task/note.ts';
import type { TaskDetail, TaskRecord } from '#domain/task/task.ts';
import { toDetail } from '#domain/task/task-json.ts';
import type { Usage } from '#domain/task/usage.ts';
import type { HeldPaths, SwarmTools } from '../../executors/port.ts';
import type { QueueLog } from '../../merge-queue/port.ts';
import type { LocalQueues } from '../../merge-queue/queue-log.ts';
import { AttemptInbox } from '../lease/comments.ts';
import { type OutputSource, ProgressFeed } from '../lease/progress-feed.ts';
import type { TaskLease, TranscriptSink } from '../port.ts';
import { AttemptDenials } from './attempt-denials.ts';
import type { AttemptOptions, InstanceServices } from './attempt-options.ts';

/** A task that the log has given to this instance. */
export interface AssignedTask {
  readonly record: TaskRecord;
  readonly fence: number;
  /** Aborted with reason `lost` (cancelled, expired, taken over) or `stopping`. */
  readonly signal: AbortSignal;
  /** Dispatches `note` when the task's notes may have changed, and `budget` when a budget has. */
  readonly changes: EventTarget;
  readonly queues: Pick<LocalQueues, 'logOf'>;
}

/** The timeout for one try to record a delivery or usage. It is short, because a stopping instance waits for it. */
const RECORD_TIMEOUT_MS = 2_000;

export class LocalLease implements TaskLease {
  readonly claim: TaskFence<FullId>;
  readonly holder: string;
  readonly signal: AbortSignal;
  readonly tools: SwarmTools;
  readonly inbox: AttemptInbox;
  readonly denials: AttemptDenials;
  readonly #options: AttemptOptions & InstanceServices;
  readonly #queues: AssignedTask['queues'];
  readonly #feed: ProgressFeed;

  constructor(
    options: AttemptOptions & InstanceServices,
    assigned: AssignedTask,
    transcript: TranscriptSink | undefined,
  ) {
    const { instanceId: holder, machine } = options;
    const { changes, fence, queues, record, signal } = assigned;
    this.#options = options;
    this.#queues = queues;
    this.claim = { taskId: record.id, fence };
    this.holder = holder;
    this.signal = signal;
    this.#feed = new ProgressFeed(options, this.claim);
    this.tools = options.toolsFor(this.claim);
    this.denials = new AttemptDenials(() => grantsFor(machine, machine.tasks.get(record.id) ?? record));
    this.inbox = new AttemptInbox({
      changes,
      initial: record.notes,
      notes: () => machine.tasks.get(record.id)?.notes ?? [],
      recordDelivery: (upTo) => this.#recordDelivery(upTo),
      onSteered: (text) => transcript?.record({ type: 'feedback', text }),
    });
  }

  get commentsUpTo(): number {
    return this.inbox.upTo;
  }

  async reservations(): Promise<readonly HeldPaths[]> {
    return [...this.#options.machine.reservations.values()];
  }

  async task(): Promise<TaskDetail> {
    const record = this.#options.machine.tasks.get(this.claim.taskId);
    if (record === undefined) throw new SwarmError('STALE_FENCE', `${this.claim.taskId} no longer exists`);
    const detail = { ...toDetail(record), ...planContextOf(record, this.#options.machine) };
    return { ...detail, prompt: withRunAttachments(detail.prompt, record, this.#options.machine.runs) };
  }

  queueLog(name: string): QueueLog {
    return this.#queues.logOf(name);
  }

  async hasComments(): Promise<boolean> {
    return this.inbox.hasMessages;
  }

  /** Takes the waiting comments. The grant of a command that the agent was denied counts as a comment. */
  async takeComments(): Promise<string | undefined> {
    return this.inbox.take() ?? this.denials.followUp;
  }

  async note(text: string, marks?: NoteMarks): Promise<void> {
    await this.#options.session.execute({ kind: 'note', ...this.claim, text, ...marks });
  }

  /** Logs the total usage of the attempt. A report that is lost is included in the next one. */
  async reportUsage(usage: Usage): Promise<void> {
    const { session } = this.#options;
    const command = { kind: 'report-usage', ...this.claim, usage } as const;
    await session.execute(command, { timeoutMs: RECORD_TIMEOUT_MS }).catch(ifSwarmError);
  }

  flushProgress(): Promise<void> {
    return this.#feed.sendPending();
  }

  showProgress(text: string, source?: OutputSource): void {
    this.#feed.add(text, source);
  }

  /** Sends what is still pending. `output`: what the task's record will contain. */
  async close(output: string): Promise<void> {
    await this.inbox.settled();
    await this.#feed.close({ signal: this.signal, output });
  }

  /** Records in the log that the agent has received messages. If this fails, the next attempt repeats them. */
  async #recordDelivery(commentsUpTo: number): Promise<void> {
    const { clock, onTrouble, session } = this.#options;
    const command = { kind: 'record-delivery', ...this.claim, commentsUpTo } as const;
    const send = () => session.execute(command, { timeoutMs: RECORD_TIMEOUT_MS });
    await tolerate(() => retry(send, { signal: this.signal, clock }), onTrouble);
  }
}
