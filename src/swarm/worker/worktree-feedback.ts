import type { Conflict } from '../../workspace/merge.ts';

// Messages for agents and users about work in a worktree that cannot be merged yet.

/** How much of a check's output an agent receives. The end is kept, where test runners print their summary. */
const MAX_FEEDBACK_CHARS = 12_000;
/** Paths in a message to an agent or in a note, and in the one line of a reason. */
const MAX_PATHS = { message: 40, line: 3 } as const;

export function conflictText(conflicts: readonly Conflict[]): string {
  const files = conflicts.map(({ file, theirs }) => `${file}, changed by:\n${theirs}`);
  return [
    'Other tasks have been merged and changed the same lines as you. The files below now contain conflict markers.',
    'Resolve each conflict so that both their changes and yours are kept, and remove the markers. Do not run git merge, rebase or stash.',
    ...files,
  ].join('\n');
}

export function missingIncludeText(pattern: string): string {
  return `.worktreeinclude: no ignored file in the checkout matches ${pattern}\n`;
}

/** `setup` or `verify` has failed in the clean checkout. */
interface CleanFailure {
  readonly reason: string;
  readonly output: string;
  /** The checkout also has work of other tasks that the worktree lacked. */
  readonly hasOtherWork: boolean;
  /** Ignored paths of the task's worktree that the checkout lacks. */
  readonly ignored: readonly string[];
}

/** One line for the user. */
export function cleanFailureReason({ hasOtherWork, ignored, reason }: CleanFailure): string {
  const where = hasOtherWork ? 'after merging with other tasks' : 'in a clean checkout';
  return `${where}, ${reason}${ignoredClause(ignored)}`;
}

/** For the agent. */
export function cleanFailureText({ hasOtherWork, ignored, output, reason }: CleanFailure): string {
  const what = hasOtherWork
    ? `Other tasks have been merged, and their changes are now in your worktree. After the merge, ${reason}. Fix the failure so that their changes and yours work together.`
    : `In a clean checkout of your commit, ${reason}. That checkout contains only committed files, files listed in .worktreeinclude and the output of setup.`;
  return [what, ...ignoredLines(ignored), 'Last lines of output:', outputTail(output)].join('\n');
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
  return ignored.length === 0 ? '' : `; ignored by git, so not committed: ${listed(ignored, MAX_PATHS.line)}`;
}

function ignoredLines(ignored: readonly string[]): readonly string[] {
  if (ignored.length === 0) return [];
  return [
    `Git ignores these paths in your worktree, so they were not committed: ${listed(ignored, MAX_PATHS.message)}`,
    'If one of them is a required source file, move it to a path that is not ignored, or add an exception to .gitignore.',
    'If your changes require a package that you installed, declare it in the manifest and the lock file.',
    'Never commit secrets, installed packages or build output. If any of these are still missing, report that in your final message.',
  ];
}

/** A note for the user. `folder`: the task's worktree. */
export function ignoredNote(ignored: readonly string[], folder: string): string {
  const remedy =
    'For source files, add an exception to .gitignore in that directory; for packages, declare them and install them in setup. Then retry the task, or ask the agent to do it.';
  return `These paths are ignored by git and exist only in ${folder}: ${listed(ignored, MAX_PATHS.message)}. ${remedy}`;
}

function listed(paths: readonly string[], most: number): string {
  return paths.slice(0, most).join(', ') + (paths.length > most ? ` and ${paths.length - most} more` : '');
}

/** The end of a program's output. */
export function outputTail(text: string): string {
  return text.trim().slice(-MAX_FEEDBACK_CHARS);
}

export function firstLine(text: string): string {
  const [line = ''] = text.trim().split('\n');
  return line.slice(0, 200);
}
