/** A merge queue, and the request of a task to be merged, as the log stores them. */

import type { FullId } from '#base/values/ids.ts';
import { asPath, listText } from '#base/values/text.ts';
import type { AttemptResult } from '../commands/command.ts';
import type { CapacityUse, Rejection, RequestedWork, Rewrite, VerifyTime } from '../commands/queue-command.ts';
import type { WorktreeResult } from '../task/worktree.ts';

/** Starts the notice about a failing base. */
export const BASE_FAILS = 'the base fails without any new work';

/** Follows the name of a machine, in the notice about a base that may yet pass on another. */
const BASE_FAILS_THERE = ', the base fails: ';

/** A merge that is decided, and that the branches may not show yet. */
export interface MergeDecision extends Rewrite {
  /** The branches of these tasks move too. */
  readonly tasks: readonly (Rewrite & { readonly taskId: FullId })[];
  /** The remote through which these tasks share their branches. */
  readonly remote?: string;
}

/** How `setup` or `verify` has failed on a machine, without any new work. */
export interface MachineFailure {
  readonly machine: string;
  readonly reason: string;
}

/** Where the checks of a shared run have passed and failed since the user last resumed it. From level 8. */
export interface MachineChecks {
  /** Where the head has last passed, and with the commands of which task. */
  readonly passed?: { readonly machine: string; readonly taskId: string };
  /** Where the head has failed the commands of this task, which have passed nowhere since. */
  readonly failing?: { readonly taskId: string; readonly machines: readonly MachineFailure[] };
  /** A head that failed there has then passed on another machine. */
  readonly faulty?: readonly MachineFailure[];
  /** The machines on which work has failed, and that have left the verdict to another. */
  readonly rejecting?: readonly string[];
}

/** The queue of one result branch. Records are replaced, never changed in place. */
export interface QueueRecord {
  /** `WorktreeSpec.run` of its tasks. It belongs to the run with this id, if there is one. */
  readonly name: string;
  /** The result. The result branch follows it. */
  readonly head: string;
  /** `head` has passed `verify` in a clean checkout. */
  readonly verified: boolean;
  /** How `head` fails `verify`. */
  readonly failure?: string;
  readonly machines?: MachineChecks;
  readonly verifyTime?: VerifyTime;
  /** The head before the latest restack, or before the return to `fallback`. */
  readonly replaced?: string;
  /**
   * Present while the run repairs defects: the head that has met the criteria, and the log index of that verdict. Only the
   * tasks of the repair were merged since. Since level 8.
   */
  readonly fallback?: { readonly head: string; readonly verified: boolean; readonly index: number };
  /** `fence` and `renewedAt` are log indexes, as in the lease of a task. */
  readonly lease?: {
    readonly holder: string;
    readonly fence: number;
    readonly renewedAt: number;
    readonly durationMs: number;
    /** The machines that were preferred to the holder's, and did not take the queue. */
    readonly skipped?: readonly string[];
  };
  readonly decision?: MergeDecision;
  /** Why the queue cannot progress. */
  readonly waitsFor?: string;
  /** The result branch could not simply follow the latest decision, so it must not replace this record. */
  readonly isAhead?: true;
  /** The latest landing that was decided. */
  readonly landing?: { readonly into: string; readonly to: string };
  /** Messages for the user, oldest first; at most `MAX_QUEUE_NOTICES`. */
  readonly notices: readonly string[];
}

/**
 * - `waiting`, `verifying`: in the queue. Cancelling the task removes it.
 * - `deferred`: likewise, but not tried while another task repairs a conflict in its files.
 * - `decided`: in the head. The task can no longer be cancelled.
 * - `merged`: the branches have followed, and the attempt runs its `post` hook, or the next one if it was lost.
 * - `returned`: rejected, and waits for a free agent.
 * - `revising`: rejected, and its agent may work.
 * - `standby`: the task is parked because the head fails. Its work is tried together with later work.
 */
export type RequestStatus =
  'waiting' | 'verifying' | 'deferred' | 'decided' | 'merged' | 'returned' | 'revising' | 'standby';

/** The latest request of an unfinished task to be merged. It outlives the lease under which it was made. */
export interface MergeRequest {
  /** Log index of its `enqueue`. */
  readonly index: number;
  readonly status: RequestStatus;
  readonly work: RequestedWork;
  /** What the task is completed with if its attempt has ended by then. */
  readonly result: AttemptResult & { readonly work: WorktreeResult };
  /** Present if the task's agent has a `post` hook, which runs after the merge. From level 9. */
  readonly hasPostHook?: true;
  /** The latest one. A request that waits has one only if it was on standby. */
  readonly rejection?: Rejection;
  /** The end of the output of the `verify` that it passed. */
  readonly output?: string;
  /** While `revising`: the idle instance whose capacity it uses, if that is not the holder of its lease. */
  readonly slot?: string;
  /** Present while it is this task's turn to repair a conflict. The request with the repair inherits it. */
  readonly repair?: {
    /** The log index of the request that had the conflict. */
    readonly index: number;
    /** When the turn ends, in the time of the log. Absent while the task still waits for a free agent. */
    readonly endsAt?: number;
  };
  /** When it was first deferred, in the time of the log. */
  readonly deferredAt?: number;
}

/** The latest `report-capacity` of an attempt, until its work enters the queue or its lease ends. */
export interface CapacityRecord {
  readonly use: CapacityUse;
  /** It has released its agent, and waits for another. */
  readonly isAwaited?: true;
  /** The instance whose capacity it was granted after waiting. Overrides `MergeRequest.slot`. */
  readonly slot?: string;
}

/** True for work in the queue that is not being verified. */
export function isQueuedForMerge(request: Pick<MergeRequest, 'status'> | undefined): boolean {
  return request?.status === 'waiting' || request?.status === 'deferred';
}

/** True until the queue has returned the work or the branches show it. */
export function isInQueue(request: Pick<MergeRequest, 'status'> | undefined): boolean {
  return isQueuedForMerge(request) || request?.status === 'verifying' || request?.status === 'decided';
}

/** True once the head contains the work. */
export function isDecided(request: Pick<MergeRequest, 'status'> | undefined): boolean {
  return request?.status === 'decided' || request?.status === 'merged';
}

/** True if the work may be part of the next decision. */
export function isMergeable(request: Pick<MergeRequest, 'status'> | undefined): boolean {
  return request?.status === 'waiting' || request?.status === 'verifying' || request?.status === 'standby';
}

/** The notice that the base fails. With `machine`, it has failed only there so far. */
export function baseFailureNotice(failure: string, machine?: string): string {
  return machine === undefined
    ? `${BASE_FAILS}: ${failure}. Only work that makes it pass is merged`
    : `on ${machine}${BASE_FAILS_THERE}${failure}. It is tried on another machine`;
}

/** Tells the two forms of `baseFailureNotice` from other notices. The log stores a notice only as text. */
export function noticeKind(notice: string): 'base-fails' | 'base-fails-on-machine' | 'other' {
  if (notice.startsWith(BASE_FAILS)) return 'base-fails';
  return notice.includes(BASE_FAILS_THERE) ? 'base-fails-on-machine' : 'other';
}

/**
 * The notices that are still true: of those about a failing base only the latest, and only while the head fails. A base that
 * has since failed on every machine says nothing about the first.
 */
export function validNotices({ failure, notices }: Pick<QueueRecord, 'failure' | 'notices'>): readonly string[] {
  const kinds = notices.map(noticeKind);
  const latest = kinds.lastIndexOf('base-fails');
  return notices.filter((_, at) => (at === latest ? failure !== undefined : at > latest || kinds[at] === 'other'));
}

const CHANGED_FILES = 'verify passed, but changed tracked files: ';

/** The notice that `verify` has changed these files. The log stores it as text, so its start is fixed. */
export function changedFilesNotice(files: readonly string[]): string {
  return `${CHANGED_FILES}${listText(files.map(asPath), 5)}. These changes are not merged; if the committed versions are outdated, run verify on the result and commit them`;
}

/** True if a notice of a queue contains a `changedFilesNotice`. */
export function namesChangedFiles(notice: string): boolean {
  return notice.includes(CHANGED_FILES);
}
