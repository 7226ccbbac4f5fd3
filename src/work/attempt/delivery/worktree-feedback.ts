import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { asData, listText } from '#base/values/text.ts';
import type { Rejection } from '#consensus/tasks/commands/queue-command.ts';
import { REPORT } from '#definitions/agents/report-requests.ts';
import { asBlock, outputTail, quotedPath, withEscapes } from '#prompts/blocks.ts';
import { firstLine } from '../../merge-queue/output.ts';
import type { Conflict } from '../../worktree/commit/catch-up.ts';
import { HOW_TO_KEEP } from '../../worktree/conflicts/conflict-text.ts';
import { lockFilesLast } from '../../worktree/conflicts/lock-tools.ts';
import type { RetryVerdict } from '../policy.ts';

// Messages for agents and users about work in a worktree that cannot be merged yet.

/** The most paths that are listed in a message to an agent or a note, and in the one line of a reason. */
const MAX_PATHS = { message: 40, line: 3 } as const;
/**
 * Limits for the parts of a message. A message has at most two outputs and a list, or the conflicts and a list, so it
 * stays below 32 KiB.
 */
const MAX_CHARS = { output: 12_600, conflicts: 20_000, list: 2_000 } as const;

/** Describes as many conflicts as fit, with lock files last, and names the others. */
export function conflictLines(conflicts: readonly Conflict[]): readonly string[] {
  const sorted = conflicts.toSorted((a, b) => lockFilesLast(a.file, b.file));
  const lines: string[] = [];
  for (const { description, file, theirs } of sorted.slice(0, MAX_PATHS.message)) {
    const commits = theirs === '' ? '' : `, changed by:\n${asBlock('commits', theirs, { maxChars: MAX_CHARS.list })}`;
    const text = `\n${quotedPath(file)}${commits}\n${description}`;
    if (lines.join('').length + text.length > MAX_CHARS.conflicts) break;
    lines.push(text);
  }
  const others = sorted.slice(lines.length).map(({ file }) => file);
  return others.length === 0 ? lines : [...lines, `\nFurther conflicts:\n${pathsBlock(others)}`];
}

function pathsBlock(paths: readonly string[]): string {
  return asBlock('paths', paths.map(quotedPath).join('\n'), { maxChars: MAX_CHARS.list });
}

/** Quotes the end of a program's output. A reason follows it in the block, because it may name tests or files. */
export function outputText({ output, reason = '' }: { readonly output: string; readonly reason?: string }): string {
  const text = `${outputTail(output)}\n\n${reason}`.trim();
  return `Last lines of output:\n${asBlock('output', text, { maxChars: MAX_CHARS.output })}`;
}

export function conflictText(conflicts: readonly Conflict[]): string {
  const marked = conflicts.filter(({ hasMarkers }) => hasMarkers).length;
  const markers = marked === conflicts.length ? ' The files below now contain conflict markers.' : '';
  return [
    `Other work ("theirs") has been merged and conflicts with yours ("ours").${markers}`,
    'Resolve each conflict so that both their changes and yours are kept. Do not run git merge, rebase, reset or stash. Then finish whatever is left of your task.',
    HOW_TO_KEEP,
    ...conflictLines(conflicts),
  ].join('\n');
}

export function missingIncludeText(pattern: string): string {
  return `.worktreeinclude: no ignored file in the checkout matches ${pattern}\n`;
}

/** A rejection by the merge queue. */
interface Described extends Pick<Rejection, 'code' | 'isBaseRed' | 'output' | 'reason'> {
  /** Whether the commit was tried together with work of other tasks that the worktree lacked. */
  readonly hasOtherWork: boolean;
  /** Ignored paths of the task's worktree that the clean checkout lacks. */
  readonly ignored: readonly string[];
}

/** Describes a rejection to the user, in one line. */
export function rejectionReason({ code, hasOtherWork, ignored, reason }: Described): string {
  if (code === 'MERGE_CONFLICT') return reason;
  if (code === 'BASE_FAILING') return `${reason}, as it does without this task${ignoredClause(ignored)}`;
  const where = hasOtherWork ? 'on the latest result, ' : ignored.length > 0 ? 'in a clean checkout, ' : '';
  return `${where}${reason}${ignoredClause(ignored)}`;
}

/** Describes a rejection to the agent, and tells it what to do. */
export function rejectionText(rejection: Described): string {
  const { code, ignored, reason } = rejection;
  if (code === 'MERGE_CONFLICT') {
    return `Your commit could not be merged (${asData(reason, { maxChars: MAX_LINE_CHARS })}). The changes of other tasks are now in your worktree. Check that both work together.`;
  }
  return [whatFailed(rejection), ...ignoredLines(ignored), outputText(rejection)].join('\n');
}

function whatFailed({ code, hasOtherWork, isBaseRed }: Described): string {
  const rule = 'Do not delete, skip or weaken tests.';
  const merged = hasOtherWork ? ' Other tasks have been merged, and their changes are now in your worktree.' : '';
  const failed = `In a clean checkout with your commit, ${code === 'SETUP_FAILED' ? 'setup' : 'verification'} failed.${merged}`;
  if (code === 'BASE_FAILING') {
    return `${failed} It fails in the same way without your changes. If this failure is part of your task, fix it. Otherwise change nothing and ${REPORT.done}: your work is merged once other tasks have fixed it. ${rule}`;
  }
  const base = isBaseRed
    ? ' It also fails without your changes, but differently. Fix the failures that belong to your task.'
    : ' Fix the cause.';
  return `${failed}${base} ${rule} That checkout contains only committed files, files listed in .worktreeinclude and the output of setup.`;
}

/** The message for an agent that hands in the same failing work again. `feedback` is what it was told about the failure. */
export function unchangedText(feedback: string): string {
  return [
    'Nothing has changed: your files are exactly those that have failed, so they were not verified again.',
    `Fix the failure below, or ${REPORT.blocked}, and why. If you hand in the same files once more, your attempt ends.`,
    feedback,
  ].join('\n');
}

/** The message for an agent whose commit passes `verify` with fewer tests, or with none. */
export function lostTestsText(rejection: Pick<Rejection, 'output' | 'reason'>): string {
  return [
    'In a clean checkout with your commit, the verify command exits with 0, but does not prove your work.',
    outputText(rejection),
    'If your changes skip, exclude or remove tests that the task does not make obsolete, restore them.',
    `Otherwise change nothing, and ${REPORT.tests}. It is then reviewed.`,
  ].join('\n');
}

/** The message for an agent in whose worktree `setup` has failed. */
export function setupText(failure: Pick<Rejection, 'output' | 'reason'>): string {
  return `Setup failed in your worktree. ${outputText(failure)}`;
}

/** The reason and the message for an agent that has nothing to commit. `ignored`: the ignored paths that it has created. */
export function noChanges(ignored: readonly string[]): { readonly reason: string; readonly message: string } {
  const message = `You made no changes in this worktree. Complete the task, or ${REPORT.noChanges}, and why.`;
  return {
    reason: `the agent made no changes and gave no reason${ignoredClause(ignored)}`,
    message: [message, ...ignoredLines(ignored)].join('\n'),
  };
}

function ignoredClause(ignored: readonly string[]): string {
  return ignored.length === 0 ? '' : `; ignored by git, so not committed: ${listText(ignored, MAX_PATHS.line)}`;
}

function ignoredLines(ignored: readonly string[]): readonly string[] {
  if (ignored.length === 0) return [];
  return [
    `Git ignores these paths in your worktree, so they were not committed:\n${pathsBlock(ignored)}`,
    'If one of them is a required source file, move it to a path that is not ignored, or add an exception to .gitignore.',
    'If your changes require a package that you installed, declare it in the manifest and the lock file.',
    'Never commit secrets, installed packages or build output. If any of these are still missing, say so in your result.',
  ];
}

/** A note that tells the user which ignored paths exist only in `folder`, the task's worktree. */
export function ignoredNote(ignored: readonly string[], folder: string): string {
  const remedy =
    'For source files, add an exception to .gitignore in that directory; for packages, declare them and install them in setup. Then retry the task, or ask the agent to do it.';
  return `These paths are ignored by git and exist only in ${folder}: ${listText(ignored, MAX_PATHS.message)}. ${remedy}`;
}

/** Joins the parts that are present into one message; undefined if it would be empty. */
export function joinedMessage(...parts: readonly (string | undefined)[]): string | undefined {
  return parts.filter((part) => part !== undefined).join('\n\n') || undefined;
}

/** Asks the agent to fix a commit that was refused. `advice` replaces `reason` in the message; `output` is quoted. */
export function refusedCommit(refusal: {
  readonly reason: string;
  readonly advice?: string;
  readonly output?: string;
}): RetryVerdict {
  const { reason, advice = reason, output = '' } = refusal;
  const quoted = output === '' ? '' : `\n${outputText({ output })}`;
  const message = `Your changes could not be committed:\n${withEscapes(outputTail(advice))}${quoted}`;
  return { kind: 'retry', about: 'check', code: 'COMMIT_REFUSED', reason: firstLine(reason), message };
}

/** Tells the user that a git hook lacks a program. `line` is the line of the hook's output that names the program. */
export function missingProgramReason(line: string, { setup }: { readonly setup?: string }): string {
  const remedy = setup === undefined ? 'add a `setup` that installs it, such as "npm ci"' : 'install it in `setup`';
  return `a git hook needs a program that the worktree lacks; ${remedy}: ${firstLine(line)}`;
}
