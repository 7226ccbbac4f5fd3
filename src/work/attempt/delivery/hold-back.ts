/** Keeps content that must not land out of the remote and the merge queue, until it is removed or approved. */

import { heldBackReason } from '#base/errors/reasons.ts';
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { machineName } from '#base/shell/machine-name.ts';
import { clip, firstItems } from '#base/values/text.ts';
import { protectedListOf } from '#domain/task/task-list.ts';
import { heldBackText } from '#prompts/feedback.ts';
import type { Described, Finding } from '../../checks/held/inspector.ts';
import { screenCommit } from '../../checks/held/screen.ts';
import { commitOf } from '../../git/place.ts';
import { changeRecord, readRecord } from '../../worktree/record/record.ts';
import type { ActiveAttempt } from '../open-attempt.ts';
import type { BeforePass } from '../steps.ts';

interface Screening {
  /** The commit to deliver. Its history may have been squashed. */
  readonly commit: string;
  /** The feedback about the findings, if the agent must be told before a user is asked. */
  readonly warning?: { readonly reason: string; readonly message: string; onTold(): Promise<void> };
  /** Why the commit needs a user's approval, if it does. */
  readonly reason?: string;
  /** A summary of the content that the commit has with a user's approval, if it has any. */
  readonly approvedContent?: string;
}

/** The most warnings that an agent gets, so that one that adds new findings in every round is not told for ever. */
const MAX_WARNINGS = 3;
const MAX_LISTED = { message: 40, line: 3 } as const;

/** Decides whether `commit`, the tip of the task's branch, may be pushed and submitted. */
export async function holdBack(
  attempt: ActiveAttempt,
  { isBeforePass, ...work }: BeforePass & Record<'commit' | 'start', string>,
): Promise<Screening> {
  const { host, lease, report, signal, spec, task, worktree } = attempt;
  const { base, maxFileBytes, remote } = spec;
  const { approvedCommit } = task;
  const taskList = protectedListOf(task);
  const handover = { environment: host.environment, tasks: [task] };
  const rules = { approvedCommit, base, handover, maxFileBytes, taskList };
  const screened = await screenCommit(worktree, { ...work, ...rules, signal });
  const { approved = [], commit, findings, removed } = screened;
  const screening = { commit, ...(approved.length > 0 && { approvedContent: summary(approved) }) };
  if (removed.length > 0) report(`squashed earlier commits of the task, which contained ${summary(removed)}\n`);
  if (findings.length === 0 || (await attempt.isRequested?.(commit))) return screening;
  const reason = heldBackReason(summary(findings));
  const subjects = findings.map(({ path = '', rule }) => `${rule} ${path}`);
  if (task.prompt !== undefined && (await isFirstWarning(attempt, subjects))) {
    const onTold = () => recordWarning(attempt, subjects);
    return { commit, warning: { reason, message: heldBackText(findings, findingLines(findings)), onTold } };
  }
  const where = remote === undefined ? [] : [`It was not pushed, and exists only on ${machineName()}.`];
  const text = [`Approving commit ${commit.slice(0, 12)} lands this content.`, ...where, ...findingLines(findings)];
  if (!isBeforePass) await lease.note(clip(text.join('\n'), MAX_NOTE_CHARS));
  return { ...screening, reason };
}

/**
 * Why the approved commit cannot be delivered: it was held back on another machine. Returned once on each machine, so
 * that a retry can start again if that machine is gone.
 */
export async function missingApproval(attempt: ActiveAttempt): Promise<string | undefined> {
  const { spec, task, worktree } = attempt;
  const { approvedCommit: commit } = task;
  if (commit === undefined || spec.remote === undefined || (await commitOf(worktree.place, commit))) return undefined;
  const subjects = [`missing ${commit}`];
  if (!(await isFirstWarning(attempt, subjects))) return undefined;
  await recordWarning(attempt, subjects);
  const push = `git push --force ${spec.remote} ${worktree.branch}`;
  return `the approved commit ${commit.slice(0, 12)} was not pushed and is not on ${machineName()}. Run "${push}" on the machine that has it, then retry; otherwise a retry starts the task again`;
}

/** Whether the agent may be warned: none of `subjects` was in an earlier warning, and the limit is not reached. */
async function isFirstWarning({ worktree }: ActiveAttempt, subjects: readonly string[]): Promise<boolean> {
  const warnings = (await readRecord(worktree.record))?.warnings ?? [];
  const earlier = new Set(warnings.flat());
  return warnings.length < MAX_WARNINGS && !subjects.some((subject) => earlier.has(subject));
}

async function recordWarning({ worktree }: ActiveAttempt, subjects: readonly string[]): Promise<void> {
  const warnings = (await readRecord(worktree.record))?.warnings ?? [];
  await changeRecord(worktree.record, { warnings: [...warnings, [...new Set(subjects)]] });
}

function findingLines(findings: readonly Finding[]): readonly string[] {
  return firstItems(findings.map(describe), MAX_LISTED.message).map((line) => `- ${line}`);
}

function summary(findings: readonly Described[]): string {
  return firstItems(findings.map(describe), MAX_LISTED.line).join('; ');
}

function describe({ kind, line, path }: Described): string {
  const location = path === undefined ? 'the commit message' : line === undefined ? path : `${path}:${line}`;
  return `${location}: ${kind}`.replace(/\p{Cc}/gu, '?');
}
