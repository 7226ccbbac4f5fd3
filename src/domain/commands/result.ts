/** The machine's answers to the commands of `command.ts`. */
import type { ErrorCode } from '#base/errors/errors.ts';
import type { FullId, TaskId } from '#base/values/ids.ts';
import type { MessageDelivery } from '../task/note.ts';
import type { ReviewResultValues } from '../task/review-record.ts';
import type { ReservationFence, RunFence, TaskCommand, TaskFence } from './command.ts';
import type { QueueResultValues, RequestId } from './queue-command.ts';

/** The answers to successful commands. */
export interface ResultValues<Id extends TaskId = TaskId> extends QueueResultValues, ReviewResultValues {
  readonly 'record-pass': { readonly taskId: Id; readonly fence: number };
  readonly submit: { readonly taskIds: readonly Id[]; readonly repeated: boolean };
  readonly assign: {
    readonly assigned: readonly TaskFence<FullId>[];
    readonly skipped: readonly { readonly taskId: FullId; readonly why: string }[];
  };
  readonly claim: TaskFence<Id> & { readonly leaseMs: number };
  readonly start: TaskFence<Id>;
  readonly renew: {
    readonly renewed: readonly Id[];
    readonly stale: readonly { readonly id: Id; readonly why: string }[];
  };
  readonly note: TaskFence<Id>;
  /** `parked`: the budget is used up and the lease has ended. */
  readonly 'save-turn': TaskFence<Id> & { readonly state: 'running' | 'parked' };
  readonly progress: TaskFence<Id>;
  readonly 'report-phase': TaskFence<Id>;
  readonly 'report-capacity': TaskFence<Id>;
  readonly enqueue: RequestId<Id>;
  readonly withdraw: TaskFence<Id>;
  /** `next`: a lease on another task, which the holder works on from now on. Absent: none was asked for, or is ready for it. */
  readonly complete: TaskFence<Id> & { readonly next?: ResultValues<Id>['claim'] };
  /** `state`: the task's state afterwards. */
  readonly fail: TaskFence<Id> & { readonly state: 'queued' | 'failed' | 'parked' };
  readonly release: TaskFence<Id>;
  readonly cancel: { readonly taskId: Id };
  /** All tasks that were queued again, including the failed dependencies of a blocked one. */
  readonly retry: { readonly taskIds: readonly Id[] };
  readonly revise: { readonly taskId: Id };
  readonly prioritize: { readonly taskId: Id };
  /** `delivery` is absent below level 6. */
  readonly comment: { readonly taskId: Id; readonly delivery?: MessageDelivery };
  readonly 'report-usage': TaskFence<Id>;
  readonly 'record-delivery': TaskFence<Id>;
  readonly approve: { readonly taskId: Id };
  /** The tasks that were resumed. */
  readonly grant: { readonly taskIds: readonly Id[] };
  readonly expire: TaskFence<Id>;
  readonly register: { readonly instanceId: string; readonly returned: readonly FullId[] };
  readonly unregister: { readonly instanceId: string; readonly returned: readonly FullId[] };
  readonly pause: { readonly paused: true };
  readonly resume: { readonly paused: false };
  /** 0 for a limit that was removed. */
  readonly configure: Partial<Readonly<Record<'maxTokens' | 'maxCostMicros', number> & { hardBudget: true }>> &
    Readonly<Record<'maxActive' | 'attempts' | 'leaseMs', number>>;
  readonly reserve: ReservationFence & { readonly leaseMs: number };
  readonly 'release-reservation': ReservationFence;
  readonly 'expire-reservation': ReservationFence;
  readonly 'session-open': {
    readonly sessionId: string;
    /** The log index at which the session was opened, for the stamps of its commands. Absent below level 5. */
    readonly openedIndex?: number;
  };
  readonly 'session-expire': { readonly sessionId: string };
  readonly enrol: { readonly memberId: string };
  readonly announce: { readonly memberId: string };
  readonly retire: { readonly memberId: string };
  readonly 'raise-level': { readonly level: number };
  readonly checkpoint: { readonly index: number };
  /** Log index of the command, the version of all records it wrote. */
  readonly record: { readonly version: number };
  readonly 'start-run': RunFence;
  readonly 'close-run': { readonly runId: string; readonly phase: 'landing' | 'stopped' };
  readonly 'stop-run': { readonly runId: string };
  readonly 'report-run': { readonly runId: string };
  readonly 'settle-checks': { readonly runId: string };
  readonly 'renew-run': { readonly runId: string };
  readonly 'expire-run': { readonly runId: string };
  readonly 'take-run': RunFence;
  readonly 'finish-run': { readonly runId: string };
  readonly 'cancel-run': { readonly runId: string };
  readonly 'land-run': { readonly runId: string };
  readonly 'record-target': { readonly runId: string };
  readonly 'add-usage': { readonly taskId: FullId };
  readonly 'record-digest': { readonly taskId: FullId };
  readonly 'record-pulls': { readonly runId: string };
  readonly 'follow-run': { readonly runId: string };
  readonly 'delete-run': { readonly runId: string };
}

export interface Refusal {
  readonly ok: false;
  readonly code: ErrorCode;
  readonly message: string;
}

/** The answer to one command; a retried command gets its first answer again. */
export type TaskResult<Kind extends TaskCommand['kind'] = TaskCommand['kind']> =
  { readonly ok: true; readonly value: ResultValues<FullId>[Kind] } | Refusal;
