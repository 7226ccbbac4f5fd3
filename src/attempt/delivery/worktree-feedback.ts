import { outputTail } from '../../merge-queue/output.ts';
import { listText } from '../../protocol/text.ts';
import type { Rejection } from '../../tasks/commands/queue-command.ts';
import type { Conflict } from '../../worktree/conflicts/catch-up.ts';
import { HOW_TO_KEEP, quotedPath } from '../../worktree/conflicts/conflict-text.ts';

// Messages for agents and users about work in a worktree that cannot be merged yet.

/** Paths in a message to an agent or in a note, and in the one line of a reason. */
const MAX_PATHS = { message: 40, line: 3 } as const;

export function conflictText(conflicts: readonly Conflict[]): string {
  const files = conflicts
    .slice(0, MAX_PATHS.message)
    .map(({ description, file, theirs }) => `${quotedPath(file)}, changed by:\n${theirs}\n${description}`);
  const others = conflicts.slice(MAX_PATHS.message).map(({ file }) => quotedPath(file));
  const marked = conflicts.filter(({ hasMarkers }) => hasMarkers).length;
  const markers = marked === conflicts.length ? ' The files below now contain conflict markers.' : '';
  return [
    `Other work ("theirs") has been merged and conflicts with yours ("ours").${markers}`,
    'Resolve each conflict so that both their changes and yours are kept. Do not run git merge, rebase, reset or stash. Then finish whatever is left of your task.',
    HOW_TO_KEEP,
    ...files,
    ...(others.length === 0 ? [] : [`Further conflicts: ${others.join(', ')}`]),
  ].join('\n');
}

export function missingIncludeText(pattern: string): string {
  return `.worktreeinclude: no ignored file in the checkout matches ${pattern}\n`;
}

/** A rejection by the merge queue. */
interface Described extends Pick<Rejection, 'code' | 'isBaseRed' | 'output' | 'reason'> {
  /** It was tried together with work of other tasks that the worktree lacked. */
  readonly hasOtherWork: boolean;
  /** Ignored paths of the task's worktree that the clean checkout lacks. */
  readonly ignored: readonly string[];
}

/** One line for the user. */
export function rejectionReason({ code, hasOtherWork, ignored, reason }: Described): string {
  if (code === 'MERGE_CONFLICT') return reason;
  if (code === 'BASE_FAILING') return `${reason}, as it does without this task${ignoredClause(ignored)}`;
  const where = hasOtherWork ? 'after merging with other tasks, ' : ignored.length > 0 ? 'in a clean checkout, ' : '';
  return `${where}${reason}${ignoredClause(ignored)}`;
}

/** For the agent. */
export function rejectionText(rejection: Described): string {
  const { code, ignored, output, reason } = rejection;
  if (code === 'MERGE_CONFLICT') {
    return `Your commit could not be merged (${reason}). The changes of other tasks are now in your worktree. Check that both work together.`;
  }
  return [whatFailed(rejection), ...ignoredLines(ignored), 'Last lines of output:', outputTail(output)].join('\n');
}

function whatFailed({ code, hasOtherWork, isBaseRed, reason }: Described): string {
  const rule = 'Do not delete, skip or weaken tests.';
  const merged = hasOtherWork ? 'Other tasks have been merged, and their changes are now in your worktree. ' : '';
  const failed = `${merged}In a clean checkout with your commit, ${reason}.`;
  if (code === 'BASE_FAILING') {
    return `${failed} It fails in the same way without your changes. If this failure is part of your task, fix it. Otherwise change nothing and report the task as done: your work is merged once other tasks have fixed it. ${rule}`;
  }
  const base = isBaseRed
    ? ' It also fails without your changes, but differently. Fix the failures that belong to your task.'
    : ' Fix the cause.';
  return `${failed}${base} ${rule} That checkout contains only committed files, files listed in .worktreeinclude and the output of setup.`;
}

/** For an agent whose commit passes `verify` with fewer tests, or with none. */
export function lostTestsText({ output, reason }: Pick<Rejection, 'output' | 'reason'>): string {
  return [
    `In a clean checkout with your commit, the verify command exits with 0, but does not prove your work: ${reason}`,
    outputTail(output),
    'If your changes skip, exclude or remove tests that the task does not make obsolete, restore them.',
    'Otherwise change nothing, and add the line "TESTS: " followed by your explanation to your final message. It is then reviewed.',
  ]
    .filter((line) => line !== '')
    .join('\n');
}

/** For an agent whose worktree could not be prepared. */
export function setupText({ output, reason }: Pick<Rejection, 'output' | 'reason'>): string {
  return `${reason}. Last lines of output:\n${outputTail(output)}`;
}

/** For an agent that has nothing to commit. `ignored`: the paths that it has created. */
export function noChanges(ignored: readonly string[]): { readonly reason: string; readonly message: string } {
  const message =
    'You made no changes in this worktree. Complete the task or, if it requires no changes, end your final message with the line "NO CHANGES: " followed by the reason.';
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
    `Git ignores these paths in your worktree, so they were not committed: ${listText(ignored, MAX_PATHS.message)}`,
    'If one of them is a required source file, move it to a path that is not ignored, or add an exception to .gitignore.',
    'If your changes require a package that you installed, declare it in the manifest and the lock file.',
    'Never commit secrets, installed packages or build output. If any of these are still missing, report that in your final message.',
  ];
}

/** A note for the user. `folder`: the task's worktree. */
export function ignoredNote(ignored: readonly string[], folder: string): string {
  const remedy =
    'For source files, add an exception to .gitignore in that directory; for packages, declare them and install them in setup. Then retry the task, or ask the agent to do it.';
  return `These paths are ignored by git and exist only in ${folder}: ${listText(ignored, MAX_PATHS.message)}. ${remedy}`;
}

/** One message of all parts that are present; undefined if it would be empty. */
export function joinedMessage(...parts: readonly (string | undefined)[]): string | undefined {
  return parts.filter((part) => part !== undefined).join('\n\n') || undefined;
}
