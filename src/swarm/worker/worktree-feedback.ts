import type { Conflict } from '../../workspace/merge.ts';

// What agents and users are told about work in a worktree that cannot be merged yet.

/** Of the output of a check that an agent is told: its end, where test runners sum up. */
const MAX_TOLD_CHARS = 12_000;
/** Paths in a message to an agent or in a note, and in the one line of a reason. */
const MAX_PATHS = { message: 40, line: 3 } as const;

export function conflictText(conflicts: readonly Conflict[]): string {
  const files = conflicts.map(({ file, theirs }) => `${file}, changed by:\n${theirs}`);
  return [
    'Other tasks were merged meanwhile, and have changed the same lines as you. Both sides are in these files now, between conflict markers.',
    'Edit them so that the work of the others and yours are both kept, and remove the markers. Do not run git merge, rebase or stash.',
    ...files,
  ].join('\n');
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
  const where = hasOtherWork ? 'merged with the other tasks' : 'in a clean checkout';
  return `${where}, ${reason}${ignoredClause(ignored)}`;
}

/** For the agent. */
export function cleanFailureText({ hasOtherWork, ignored, output, reason }: CleanFailure): string {
  const what = hasOtherWork
    ? `Other tasks were merged meanwhile, and their work is in your worktree now. Merged with them, ${reason}. Fix it so that all work together.`
    : `In a clean checkout of your commit, ${reason}. That checkout has only the committed files, those of .worktreeinclude and the output of setup.`;
  return [what, ...ignoredLines(ignored), 'The end of the output:', told(output)].join('\n');
}

/** For an agent that has nothing to commit. `ignored`: the paths that it has created. */
export function noChanges(ignored: readonly string[]): { readonly reason: string; readonly message: string } {
  const message =
    'Nothing has changed in this worktree. Do the task, or end your answer with the line "NO CHANGES: " and the reason why none is needed.';
  return {
    reason: `the agent has changed nothing, and does not say why${ignoredClause(ignored)}`,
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
    'If the work needs a source file among them, move it to a path that is not ignored, or add an exception to .gitignore.',
    'If it needs a package that you installed, declare it in the manifest and the lock file.',
    'Never commit secrets, installed packages or build output: if those are still missing, say so in your answer.',
  ];
}

/** A note for the user. `folder`: the task's worktree. */
export function ignoredNote(ignored: readonly string[], folder: string): string {
  const remedy =
    'Source files need an exception in the .gitignore of that folder; packages must be declared, and installed by setup. Then retry the task, or ask the agent to do it.';
  return `Ignored by git, so only in ${folder}: ${listed(ignored, MAX_PATHS.message)}. ${remedy}`;
}

function listed(paths: readonly string[], most: number): string {
  return paths.slice(0, most).join(', ') + (paths.length > most ? ` and ${paths.length - most} more` : '');
}

/** The end of a program's output. */
export function told(text: string): string {
  return text.trim().slice(-MAX_TOLD_CHARS);
}

export function firstLine(text: string): string {
  const [line = ''] = text.trim().split('\n');
  return line.slice(0, 200);
}
