/** Turns the record of a task into the flat JSON that clients read. */

import type { FullId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { approvedCommitOf, convertTask } from '../old-records/convert.ts';
import { isDecided, isInQueue } from '../queue/queue-record.ts';
import { markParked } from './attempt-outcome.ts';
import type { Attempt } from './attempt-record.ts';
import type { Evidence } from './evidence.ts';
import { hasMessageAfter, messagesIn } from './note.ts';
import type { PendingReview } from './review-record.ts';
import { sandboxSpecOf } from './sandbox.ts';
import {
  type AttemptJson,
  isPrompt,
  leaseOf,
  type TaskDetail,
  type TaskJson,
  type TaskRecord,
  workPhaseOf,
} from './task.ts';
import { isNothing, type Usage, usdOf } from './usage.ts';

/**
 * The record as flat JSON for scripts. During a lease `agent`, `fence` and the start time are those of the current
 * attempt, otherwise of the latest one.
 */
export function toJson(record: TaskRecord): TaskJson<FullId> {
  const { spec, phase, runId = null } = record;
  const lease = leaseOf(record);
  const last = lease === undefined ? record.last : undefined;
  const startedAt = phase.state === 'running' ? phase.startedAt : last?.startedAt;
  return convertTask({
    id: record.id,
    runId,
    title: spec.title,
    source: spec.source ?? null,
    ...present({
      role: spec.role?.name,
      area: spec.role?.area,
      round: spec.role?.round,
      isEarly: spec.role?.isEarly,
      abandoned: abandonedOf(record),
      givenUp: record.givenUp,
      takesOut: spec.worktree?.takesOut,
      whyUndivided: record.whyUndivided,
      isLanded: record.isLanded,
      mergedIn: record.mergedIn,
      goneItems: record.goneItems,
    }),
    state: phase.state,
    phase: workPhaseOf(record),
    agent: lease?.holder ?? last?.agent ?? null,
    ...machineOf(record),
    attempts: record.attempts,
    failures: record.failures,
    losses: record.losses,
    fence: lease?.fence ?? last?.fence ?? null,
    exitCode: last?.exitCode ?? null,
    startedAt: startedAt ?? null,
    endedAt: 'endedAt' in phase ? phase.endedAt : (last?.endedAt ?? null),
    output: last?.output ?? '',
    reason: record.reason,
    notBefore: phase.state === 'queued' && phase.notBefore > 0 ? phase.notBefore : null,
    priority: spec.priority,
    isPrompt: isPrompt(spec),
    requires: spec.requires,
    dependsOn: spec.dependsOn,
    hooks: last?.hooks ?? [],
    notes: record.notes,
    ...present({ messages: messagesIn(record.notes) }),
    submittedIndex: record.submittedIndex,
    submittedAt: record.submittedAt,
    finishedIndex: 'finishedIndex' in phase ? phase.finishedIndex : null,
    ...present({ changedIndex: record.changedIndex }),
    history: historyOf(record),
    ...meterOf(record),
    code: last?.code ?? null,
    ...causeOf(record),
    ...workOf(record, last),
    ...present({ ungrantable: last?.ungrantable, grantedCommands: record.granted, secondPass: record.secondPass }),
    ...present({ findingReports: record.findingReports, digest: record.digest }),
    ...present({ result: last?.result, deniedCommands: last?.denied, evidence: evidenceOf(record, last) }),
  });
}

/** The mark of a task that belongs to a failed repair. It no longer applies once a user has retried the task. */
function abandonedOf({ abandoned, phase, spec }: TaskRecord): true | undefined {
  return phase.state === 'cancelled' || spec.role !== undefined ? abandoned : undefined;
}

/** What has cancelled the task, or why its latest attempt has parked it. A retry, a cancel or a new gate outdates the latter. */
function causeOf({ last, phase }: TaskRecord): Pick<TaskJson, 'cancelledBy' | 'cause'> {
  if (phase.state === 'cancelled') return present({ cancelledBy: phase.cancelledBy });
  return phase.state === 'parked' && phase.cause !== 'gate' ? present({ cause: last?.cause }) : {};
}

function historyOf(record: TaskRecord): readonly AttemptJson[] {
  const { earlier = [], last, phase } = record;
  const lease = leaseOf(record);
  const usageUnder = (fence: number): Usage | null => (record.progress?.fence === fence ? record.progress.usage : null);
  const ended = last === undefined || earlier.at(-1)?.fence === last.fence ? earlier : [...earlier, last];
  const history = ended.map((one): AttemptJson => {
    const { agent, code = null, endedAt, fence, machine, outcome, startedAt = null } = one;
    const usage = ('usage' in one ? one.usage : undefined) ?? usageUnder(fence);
    return markParked({
      fence,
      agent,
      ...present({ machine }),
      outcome,
      startedAt,
      endedAt,
      code,
      usage: usageJson(usage),
    });
  });
  if (lease === undefined) return history;
  const current: AttemptJson = {
    fence: lease.fence,
    agent: lease.holder,
    ...present({ machine: lease.machine }),
    outcome: null,
    startedAt: phase.state === 'running' ? phase.startedAt : null,
    endedAt: null,
    code: null,
    usage: usageJson(usageUnder(lease.fence)),
  };
  return [...history, current];
}

function workOf(
  { merge }: TaskRecord,
  last: Attempt | undefined,
): Pick<TaskJson, 'branch' | 'commit' | 'merged' | 'verified' | 'diffstat' | 'archived' | 'parts'> {
  // A task that was completed without changes has nothing on its branch.
  const isUnchanged = last?.outcome === 'completed' && last.work?.commit === undefined;
  const work = merge?.result.work ?? (isUnchanged ? undefined : last?.work);
  const { branch = null, commit = null, merged = false, verified = false, diffstat, parts } = work ?? {};
  return { branch, commit, merged, verified, ...present({ diffstat, parts, archived: last?.work?.archived }) };
}

function evidenceOf(record: TaskRecord, last: Attempt | undefined): Evidence | undefined {
  const { approvals = [], merge, reviewDropped, reviews = [] } = record;
  const checks = (isInQueue(merge) || isDecided(merge) ? merge?.result : (last ?? merge?.result))?.work?.checks;
  const approvalWithdrawn = (approvals.length > 0 && approvedCommitOf(record) === undefined) || undefined;
  return (checks ?? reviewDropped) === undefined && approvals.length + reviews.length === 0
    ? undefined
    : { ...checks, reviews, approvals, ...present({ approvalWithdrawn, reviewDropped }) };
}

function meterOf({ usage, progress, reviewSpending }: TaskRecord): Pick<TaskJson, 'reviewUsage' | 'usage' | 'turn'> {
  const turn = progress?.turn === 0 && usageJson(usage) === null ? null : (progress?.turn ?? null);
  return { usage: usageJson(usage), ...present({ reviewUsage: reviewSpending?.total }), turn };
}

/** The usage of a task or an attempt; null if its clients have reported nothing. */
function usageJson(usage: Usage | null | undefined): Usage | null {
  return usage == null || (usage.partialCalls !== undefined && usage.turns === 0 && isNothing(usage)) ? null : usage;
}

/** The flat record with its complete work, which may be long. */
export function toDetail(record: TaskRecord): TaskDetail<FullId> {
  const { prompt, run, timeoutMs, model, maxTurns, maxTokens, maxCostMicros, worktree } = record.spec;
  const { agentName, files, goal, stallMs } = record.spec;
  return {
    ...toJson(record),
    prompt: prompt ?? null,
    run: run ?? null,
    timeoutMs: timeoutMs ?? null,
    model: model ?? null,
    maxTurns: maxTurns ?? null,
    maxTokens: maxTokens ?? null,
    maxCostUsd: maxCostMicros === undefined ? null : usdOf(maxCostMicros),
    worktree: worktree ?? null,
    ...present({ leaseMs: leaseOf(record)?.durationMs, approvedCommit: approvedCommitOf(record) }),
    ...present({ replannedFor: record.replannedFor, authorWork: record.authorWork }),
    ...(record.replannedFor === 'task' && present({ unresolvedReviewIndex: record.unresolvedReview?.index })),
    ...present({ agentName, files, goal, stallMs, pendingReview: pendingReviewOf(record) }),
    ...sandboxSpecOf(record.spec),
  };
}

function machineOf(record: TaskRecord): Pick<TaskJson, 'machine'> {
  return present({ machine: (leaseOf(record) ?? record.last)?.machine });
}

function pendingReviewOf({ notes, pendingReview: pending }: TaskRecord): PendingReview | undefined {
  return pending && !hasMessageAfter(notes, pending.commentsUpTo) ? pending : undefined;
}
