/** The reasons and notes that tell a user why the work in a worktree cannot be merged yet. */

import { listText } from '#base/values/text.ts';
import { noChangesText, refusedCommitText, type TaskRejection } from '#prompts/feedback.ts';
import { firstLine } from '../../merge-queue/output.ts';
import type { RetryVerdict } from '../policy.ts';

/** The most paths that are listed in a note, and in the one line of a reason. */
const MAX_PATHS = { note: 40, line: 3 } as const;

/** Describes a rejection to the user, in one line. */
export function rejectionReason({ code, hasOtherWork, ignored, reason }: TaskRejection): string {
  if (code === 'MERGE_CONFLICT') return reason;
  if (code === 'BASE_FAILING') return `${reason}, as it does without this task${ignoredClause(ignored)}`;
  const where = hasOtherWork ? 'on the latest result, ' : ignored.length > 0 ? 'in a clean checkout, ' : '';
  return `${where}${reason}${ignoredClause(ignored)}`;
}

/** The reason and the message for an agent that has nothing to commit. `ignored`: the ignored paths that it has created. */
export function noChanges(ignored: readonly string[]): { readonly reason: string; readonly message: string } {
  return {
    reason: `the agent made no changes and gave no reason${ignoredClause(ignored)}`,
    message: noChangesText(ignored),
  };
}

function ignoredClause(ignored: readonly string[]): string {
  return ignored.length === 0 ? '' : `; ignored by git, so not committed: ${listText(ignored, MAX_PATHS.line)}`;
}

/** A note that tells the user which ignored paths exist only in `folder`, the task's worktree. */
export function ignoredNote(ignored: readonly string[], folder: string): string {
  const remedy =
    'For source files, add an exception to .gitignore in that directory; for packages, declare them and install them in setup. Then retry the task, or ask the agent to do it.';
  return `These paths are ignored by git and exist only in ${folder}: ${listText(ignored, MAX_PATHS.note)}. ${remedy}`;
}

/** Asks the agent to fix a commit that was refused. `advice` replaces `reason` in the message; `output` is quoted. */
export function refusedCommit(refusal: {
  readonly reason: string;
  readonly advice?: string;
  readonly output?: string;
}): RetryVerdict {
  const { reason, advice = reason, output = '' } = refusal;
  const message = refusedCommitText({ advice, output });
  return { kind: 'retry', about: 'check', code: 'COMMIT_REFUSED', reason: firstLine(reason), message };
}

/** Tells the user that a git hook lacks a program. `line` is the line of the hook's output that names the program. */
export function missingProgramReason(line: string, { setup }: { readonly setup?: string }): string {
  const remedy = setup === undefined ? 'add a `setup` that installs it, such as "npm ci"' : 'install it in `setup`';
  return `a git hook needs a program that the worktree lacks; ${remedy}: ${firstLine(line)}`;
}
