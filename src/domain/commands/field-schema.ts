/** The validation of `schema.ts` for the fields that several commands have. */
import * as z from 'zod';
import { MAX_ARCHIVED_PATHS } from '#base/limits/local.ts';
import {
  MAX_HOOK_RECORDS,
  MAX_ITEMS,
  MAX_LINE_CHARS,
  MAX_NOTE_CHARS,
  MAX_OUTPUT_CHARS,
  MAX_USAGE,
} from '#base/limits/tasks.ts';
import { ID_PATTERN } from '#base/values/ids.ts';
import { clip } from '#base/values/text.ts';
import { MAX_PARTS } from '../item/division.ts';
import { TASK_ID_PATTERN } from '../task/task-id.ts';
import type { HookRecord } from './command.ts';
import { agentResult, checks, objectId as commitId, deniedCommands, ungrantable } from './evidence-schema.ts';

const ID_RULE = 'expected 1 to 64 characters from A-Z a-z 0-9 . _ -';
export const id = z.string().regex(ID_PATTERN, ID_RULE);
export const taskId = z.string().regex(TASK_ID_PATTERN, ID_RULE);

/** A single printable line: capabilities, reasons, titles. */
export const line = z.string().max(MAX_LINE_CHARS);
export const key = z.string().min(1).max(128);
export const index = z.int().positive();
export const count = z.int().min(0);
export const amount = count.max(MAX_USAGE);
export const usageSchema = z.strictObject({
  turns: amount,
  inputTokens: amount,
  outputTokens: amount,
  cacheReadTokens: amount,
  cacheWriteTokens: amount,
  costMicros: amount,
  partialCalls: amount.positive().exactOptional(),
  unpricedTokens: amount.positive().exactOptional(),
  model: key.exactOptional(),
});
export const output = z.string().transform((text) => clip(text, MAX_OUTPUT_CHARS));

const hookRecord = z.strictObject({
  hook: z.enum(['pre', 'post']),
  outcome: z.enum(['succeeded', 'failed', 'timed-out', 'denied']),
  exitCode: z.int().exactOptional(),
  durationMs: count,
  stdout: output,
  stderr: output,
});

export const fenced = { taskId, fence: index };
export const partItems = z.array(id).max(MAX_ITEMS);
export const partMessage = z.string().max(MAX_NOTE_CHARS);
export const mergedParts = z
  .array(
    z.strictObject({
      commit: commitId,
      items: partItems,
      neededBy: partItems.exactOptional(),
      amended: partMessage.exactOptional(),
      isRemoved: z.literal(true).exactOptional(),
    }),
  )
  .min(1)
  // A fold keeps the former commit of a part from which an item was taken out.
  .max(2 * MAX_PARTS);
export const worktreeResult = z.strictObject({
  branch: line,
  commit: commitId.exactOptional(),
  merged: z.boolean(),
  parts: mergedParts.exactOptional(),
  verified: z.boolean(),
  diffstat: z.strictObject({ files: count, insertions: count, deletions: count }).exactOptional(),
  archived: z
    .strictObject({ location: line, files: count, bytes: count, paths: z.array(line).max(MAX_ARCHIVED_PATHS) })
    .exactOptional(),
  checks: checks.exactOptional(),
});
export const attemptResult = {
  exitCode: z.int().exactOptional(),
  output: output.default(''),
  hooks: z.array(hookRecord).max(MAX_HOOK_RECORDS).default([]).transform(shareRoom),
  usage: usageSchema.exactOptional(),
  work: worktreeResult.exactOptional(),
  result: agentResult.exactOptional(),
  denied: deniedCommands.exactOptional(),
  ungrantable: ungrantable.exactOptional(),
};

/**
 * Limits the output of all hooks to four full streams. Together with the task's output that is at most 320 Ki
 * characters, which fit `MAX_COMMAND_BYTES` in any script, so that an attempt can always be reported.
 */
function shareRoom(hooks: readonly HookRecord[]): HookRecord[] {
  const room = Math.min(MAX_OUTPUT_CHARS, Math.floor((2 * MAX_OUTPUT_CHARS) / hooks.length));
  return hooks.map((hook) => ({ ...hook, stdout: clip(hook.stdout, room), stderr: clip(hook.stderr, room) }));
}
