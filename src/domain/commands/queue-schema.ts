/** The validation of `schema.ts` for the commands of the merge queue. */
import * as z from 'zod';
import {
  MAX_BATCH,
  MAX_EVIDENCE_ITEMS,
  MAX_LIVE_TASKS,
  MAX_MERGE_BATCH,
  MAX_PROGRESS_CHARS,
  MAX_REQUEST_FILES,
  MAX_REWRITES,
  MAX_STATEMENT_CHARS,
} from '#base/limits/tasks.ts';
import { MAX_DRAFTS, MAX_PARTS } from '../item/division.ts';
import { agentResult, objectId as commitId, findings, review, secondPass, testCounts } from './evidence-schema.ts';
import {
  attemptResult,
  count,
  fenced,
  id,
  index,
  key,
  line,
  mergedParts,
  output,
  partItems,
  partMessage,
  taskId,
  usageSchema,
  worktreeResult,
} from './field-schema.ts';
import { REJECTION_CODES } from './queue-command.ts';

export const hostFence = z.strictObject({ runId: id, fence: index }).exactOptional();
const fencedQueue = { queue: id, fence: index };
const rewrite = { from: commitId, to: commitId };
const finishedWork = { commit: commitId, output, result: attemptResult.result, commentsUpTo: count };
const part = z.strictObject({
  message: partMessage,
  items: partItems,
  neededBy: partItems.exactOptional(),
  lines: z.string().max(MAX_STATEMENT_CHARS),
  drafts: z
    .array(z.strictObject({ line: z.int().positive(), text: z.string().max(MAX_STATEMENT_CHARS) }))
    .max(MAX_DRAFTS)
    .exactOptional(),
  amended: partMessage.exactOptional(),
});
const division = z.strictObject({ digest: commitId, wholeFiles: output, parts: z.array(part).min(1).max(MAX_PARTS) });
const stackedWork = { commit: commitId, parts: mergedParts.exactOptional(), whyUndivided: line.exactOptional() };
export const queueCommands = [
  z.strictObject({
    kind: z.literal('report-phase'),
    ...fenced,
    phase: z.enum(['setup', 'working', 'review']),
    waitsFor: line.exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('report-capacity'),
    ...fenced,
    use: z.enum(['checks', 'none', 'round']),
    usage: usageSchema.exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('enqueue'),
    ...fenced,
    ...attemptResult,
    work: worktreeResult,
    requested: z.strictObject({
      commit: commitId,
      start: commitId,
      onto: commitId.exactOptional(),
      reviewed: commitId.exactOptional(),
      isPlainRevert: z.literal(true).exactOptional(),
      tests: z.enum(['may-rename', 'may-lose']).exactOptional(),
      obsoleteTests: z.int().positive().exactOptional(),
      addedTests: z.array(line).min(1).max(MAX_EVIDENCE_ITEMS).exactOptional(),
      files: z.array(line).max(MAX_REQUEST_FILES).exactOptional(),
      division: division.exactOptional(),
    }),
    commentsUpTo: count,
    hasPostHook: z.literal(true).exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('record-pass'),
    ...fenced,
    pass: secondPass,
    author: z.strictObject({ start: commitId, result: agentResult, commentsUpTo: count }).exactOptional(),
    findings: findings.exactOptional(),
    finished: z.strictObject(finishedWork).exactOptional(),
    usage: attemptResult.usage,
  }),
  z.strictObject({ kind: z.literal('start-review'), ...fenced, ...finishedWork, usage: attemptResult.usage }),
  z.strictObject({
    kind: z.literal('record-review'),
    ...fenced,
    call: key,
    usage: attemptResult.usage,
    review: review.exactOptional(),
  }),
  z.strictObject({ kind: z.literal('withdraw'), ...fenced }),
  z.strictObject({
    kind: z.literal('start-queue'),
    queue: id,
    head: commitId,
    task: z.strictObject(fenced).exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('take-queue'),
    hostFence,
    queue: id,
    holder: key,
    isLastResort: z.literal(true).exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('report-queue'),
    ...fencedQueue,
    verifying: z.array(taskId).max(MAX_LIVE_TASKS).exactOptional(),
    waitsFor: line.exactOptional(),
    splitReason: line.exactOptional(),
    advice: line.exactOptional(),
    verifyTime: z.strictObject({ taskId, durationMs: z.int().min(0) }).exactOptional(),
    base: z
      .strictObject({ commit: commitId, failure: line.exactOptional(), taskId: taskId.exactOptional() })
      .exactOptional(),
    output: z.string().min(1).max(MAX_PROGRESS_CHARS).exactOptional(),
  }),
  z.strictObject({ kind: z.literal('release-queue'), ...fencedQueue }),
  z.strictObject({ kind: z.literal('expire-queue'), ...fencedQueue, renewedAt: index }),
  z.strictObject({
    kind: z.literal('decide-merge'),
    hostFence,
    ...fencedQueue,
    ...rewrite,
    tasks: z.array(z.strictObject({ taskId, index, ...stackedWork })).max(MAX_MERGE_BATCH),
    rewritten: z.array(z.strictObject(rewrite)).max(MAX_REWRITES),
    folded: z
      .array(z.strictObject({ taskId, commit: commitId, parts: mergedParts.exactOptional() }))
      .max(MAX_REWRITES)
      .exactOptional(),
    verified: z.boolean(),
    output: output.exactOptional(),
    flaky: line.exactOptional(),
    setupReused: z.boolean().exactOptional(),
    tree: commitId.exactOptional(),
    tests: testCounts.exactOptional(),
    parentTests: testCounts.exactOptional(),
    passesEarlierTests: z.literal(true).exactOptional(),
  }),
  z.strictObject({ kind: z.literal('record-merge'), ...fencedQueue, head: commitId, notice: output.exactOptional() }),
  z.strictObject({
    kind: z.literal('reject-merge'),
    ...fencedQueue,
    taskId,
    index,
    rejection: z.strictObject({
      code: z.enum(REJECTION_CODES),
      reason: line,
      output,
      head: commitId,
      ignored: z.array(line).max(MAX_BATCH).exactOptional(),
      isBaseRed: z.literal(true).exactOptional(),
      fixedOfBase: count.exactOptional(),
      isUnchecked: z.literal(true).exactOptional(),
    }),
  }),
  z.strictObject({ kind: z.literal('decide-landing'), hostFence, ...fencedQueue, into: line.min(1), to: commitId }),
] as const;
