/** What an agent is told before a further round of its work. */

import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { asData, listText } from '#base/values/text.ts';
import type { Rejection } from '#domain/commands/queue-command.ts';
import type { Review } from '#domain/task/evidence.ts';
import type { Note } from '#domain/task/note.ts';
import { asBlock, BLOCK_NOTICE, hasBlock, MAX_FEEDBACK_CHARS, outputTail, quotedPath, withEscapes } from './blocks.ts';
import { commentText } from './passages.ts';

/**
 * Limits for the parts of a message. A message has at most two outputs and a list, or the conflicts and a list, so it
 * stays below 32 KiB.
 */
const MAX_CHARS = {
  output: 12_600,
  conflicts: 20_000,
  list: 2_000,
  review: 16 * 1024,
  commitMessage: 500,
} as const;

/** The most conflicts that one message describes. */
const MAX_CONFLICTS = 40;

/** The phrases that ask an agent to report a result or a decision. The coder's system prompt says how to answer. */
export const REPORT = {
  keep: 'report which version of a path',
  done: 'report the task as done',
  noChanges: 'report that it requires no changes',
  blocked: 'report that you are blocked',
  tests: 'report why the tests changed',
  newMessage: 'Report a new commit message',
  thisMessage: 'Report this commit message',
} as const;

/** The output line that answers each `REPORT` phrase. Claimants and worker functions have no system prompt for it. */
const MARKERS: readonly (readonly [line: string, ...requests: string[]])[] = [
  ['"KEEP OURS: PATH", "KEEP THEIRS: PATH" or "KEEP CURRENT: PATH"', REPORT.keep],
  ['"DONE"', REPORT.done],
  ['"NO CHANGES: " followed by the reason', REPORT.noChanges],
  ['"BLOCKED: " followed by the reason', REPORT.blocked],
  ['"TESTS: " followed by your explanation', REPORT.tests],
  ['"COMMIT: " followed by the message, last', REPORT.newMessage, REPORT.thisMessage],
];

const HEADING = 'To report this, complete the task with an output that ends with the lines that apply:';

/** Appends to `feedback` a notice that explains its quoted blocks, and the marker lines for the reports that it asks for. */
export function withMarkers(feedback: string): string {
  const lines = MARKERS.flatMap(([line, ...requests]) =>
    requests.some((one) => feedback.includes(one)) ? `- ${line}` : [],
  );
  const notice = hasBlock(feedback) ? [BLOCK_NOTICE] : [];
  return [feedback, ...notice, ...(lines.length === 0 ? [] : [HEADING, ...lines])].join('\n');
}

/** Joins the parts that are present into one message; undefined if it would be empty. */
export function joinedMessage(...parts: readonly (string | undefined)[]): string | undefined {
  return parts.filter((part) => part !== undefined).join('\n\n') || undefined;
}

function pathsBlock(paths: readonly string[]): string {
  return asBlock('paths', paths.map(quotedPath).join('\n'), { maxChars: MAX_CHARS.list });
}

/** Quotes the end of a program's output. A reason follows it in the block, because it may name tests or files. */
function outputText({ output, reason = '' }: { readonly output: string; readonly reason?: string }): string {
  const text = `${outputTail(output)}\n\n${reason}`.trim();
  return `Last lines of output:\n${asBlock('output', text, { maxChars: MAX_CHARS.output })}`;
}

// Failed checks

/** A rejection by the merge queue. */
export interface TaskRejection extends Pick<Rejection, 'code' | 'isBaseRed' | 'output' | 'reason'> {
  /** Whether the commit was tried together with work of other tasks that the worktree lacked. */
  readonly hasOtherWork: boolean;
  /** Ignored paths of the task's worktree that the clean checkout lacks. */
  readonly ignored: readonly string[];
}

/** Describes a rejection to the agent, and tells it what to do. */
export function rejectionText(rejection: TaskRejection): string {
  const { code, ignored, reason } = rejection;
  if (code === 'MERGE_CONFLICT') {
    return `Your commit could not be merged (${asData(reason, { maxChars: MAX_LINE_CHARS })}). The changes of other tasks are now in your worktree. Check that both work together.`;
  }
  return [whatFailed(rejection), ...ignoredLines(ignored), outputText(rejection)].join('\n');
}

function whatFailed({ code, hasOtherWork, isBaseRed }: TaskRejection): string {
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

/** The message for an agent that takes over work which an earlier attempt has submitted without all checks. */
export const UNCHECKED_WORK =
  'The previous attempt ended before the work in this worktree was merged, and that work may be incomplete or fail tests. Finish it, including any earlier feedback, and report your result.';

// Work without changes

/** The message for an agent that has nothing to commit. `ignored` lists the ignored paths that it has created. */
export function noChangesText(ignored: readonly string[]): string {
  const message = `You made no changes in this worktree. Complete the task, or ${REPORT.noChanges}, and why.`;
  return [message, ...ignoredLines(ignored)].join('\n');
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

export const UNDECLARED_CHANGES_TEXT = `You reported that the task requires no changes, but your worktree has changes. If they complete the task, ${REPORT.done}. If the task requires none, undo them. If you cannot complete it, ${REPORT.blocked}, and why.`;

export function unverifiedNoChangeText({ output, reason }: Pick<Rejection, 'output' | 'reason'>): string {
  return [
    'You reported that the task requires no changes, but verification failed in a clean checkout.',
    `If this failure is part of your task, fix it, or ${REPORT.blocked}, and why. Otherwise ${REPORT.noChanges} again: the task is completed once other tasks have fixed it. Do not delete, skip or weaken tests.`,
    outputText({ output, reason }),
  ].join('\n');
}

// Refused commits

/** The message for an agent whose changes could not be committed. `output` is that of git or a hook, and may be empty. */
export function refusedCommitText({ advice, output }: Readonly<Record<'advice' | 'output', string>>): string {
  const quoted = output === '' ? '' : `\n${outputText({ output })}`;
  return `Your changes could not be committed:\n${withEscapes(outputTail(advice))}${quoted}`;
}

/** The most files of each kind that `scratchFilesText` names. */
const MAX_SCRATCH_FILES = 20;

/** Asks an agent about the new files that it has `left` out of its own commit, and those that `verify` has `written`. */
export function scratchFilesText({ left, written }: Readonly<Record<'left' | 'written', readonly string[]>>): string {
  const line = (text: string, paths: readonly string[]): readonly string[] =>
    paths.length === 0 ? [] : [`${text}: ${listText(paths.map(quotedPath), MAX_SCRATCH_FILES)}`];
  return [
    'Some new files may not belong to your work.',
    ...line('You have committed your work without these', left),
    ...line('The verification command writes these, also without your change', written),
    'Every new file that git does not ignore is merged. Delete those that do not belong to your work, keep the others, and finish again. You are asked only once.',
  ].join('\n');
}

/** The `advice` of `refusedCommitText`, by the step that has failed. */
export const COMMIT_ADVICE = {
  staging: 'Git could not stage them. Fix the cause.',
  commit: 'Git or one of its hooks rejected them. Fix the cause.',
  message: (message: string): string =>
    `A git hook rejected the message ${asData(message, { maxChars: MAX_CHARS.commitMessage })}. Your changes are intact. ${REPORT.newMessage} that the hook accepts.`,
} as const;

const REMEDIES: Readonly<Partial<Record<string, string>>> = {
  secret:
    'Delete copies of secret files. Read secrets from the environment, and use placeholders in examples and tests.',
  size: 'Delete large files, or generate them when they are needed.',
  link: 'Delete such links, or make them relative links to files of this repository.',
  gitlink: 'Point a submodule to a commit that its remote has, or add the files without their repository.',
  list: 'Undo your edits of the list. Its items are marked as done after their work has been verified.',
};

/** The message for an agent whose commit has content that must not land. `lines` describe the findings. */
export function heldBackText(
  findings: readonly { readonly rule: string; readonly path?: string | undefined }[],
  lines: readonly string[],
): string {
  const isInMessage = findings.some(({ path }) => path === undefined);
  return [
    'Your changes were not merged, because they contain content that must not enter the repository:',
    asBlock('findings', lines.join('\n'), { maxChars: MAX_FEEDBACK_CHARS }),
    ...new Set(findings.flatMap(({ rule }) => REMEDIES[rule] ?? [])),
    ...(isInMessage ? [`${REPORT.newMessage}.`] : []),
    'You need not rewrite commits: what you remove is also removed from their history. Do not repeat a secret in your answer.',
    'If the task requires this content, leave it and explain why in your result. A user then decides.',
  ].join('\n');
}

// Conflicts

export interface Conflict {
  readonly file: string;
  /** The incoming commits that changed the file, one per line, latest first. */
  readonly theirs: string;
  /** What conflicts and how to resolve it, written for the agent. */
  readonly description: string;
  readonly hasMarkers: boolean;
  readonly isLockFile: boolean;
}

export const HOW_TO_KEEP = [
  `Staging or committing a path does not resolve it. You can also ${REPORT.keep} you keep, and it is applied for you:`,
  '- ours drops their side of the conflict. Report it even if the file already has our version.',
  '- theirs drops our side of the conflict.',
  '- current accepts what is in the worktree.',
].join('\n');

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

const LOCK_ADVICE = 'Do not edit a lock file: restore it from HEAD, and update it with its package manager.';

/** The message for an agent whose revert conflicts with later work. `message` is git's commit message for the revert. */
export function revertConflictText(
  conflicts: readonly Conflict[],
  message: string,
  remaining: readonly string[] = [],
): string {
  const rest = `The conflicts have kept git from reverting these earlier commits. Read them with git show, and undo their changes by editing the files: ${remaining.join(' ')}`;
  return [
    'The revert ("theirs") is applied in this worktree, but it conflicts with later work ("ours") in the files below.',
    "Resolve each conflict so that the reverted task's changes are gone and the later ones are kept, and remove the markers. Do not run git revert, merge, rebase or stash.",
    ...(remaining.length === 0 ? [] : [rest]),
    ...(conflicts.some(({ isLockFile }) => isLockFile) ? [LOCK_ADVICE] : []),
    HOW_TO_KEEP,
    `${REPORT.thisMessage}:\n${asBlock('message', message)}`,
    ...conflictLines(conflicts),
  ].join('\n');
}

/** Describes as many conflicts as fit, with lock files last, and names the others. */
function conflictLines(conflicts: readonly Conflict[]): readonly string[] {
  const sorted = conflicts.toSorted((a, b) => Number(a.isLockFile) - Number(b.isLockFile));
  const lines: string[] = [];
  for (const { description, file, theirs } of sorted.slice(0, MAX_CONFLICTS)) {
    const commits = theirs === '' ? '' : `, changed by:\n${asBlock('commits', theirs, { maxChars: MAX_CHARS.list })}`;
    const text = `\n${quotedPath(file)}${commits}\n${description}`;
    if (lines.join('').length + text.length > MAX_CHARS.conflicts) break;
    lines.push(text);
  }
  const others = sorted.slice(lines.length).map(({ file }) => file);
  return others.length === 0 ? lines : [...lines, `\nFurther conflicts:\n${pathsBlock(others)}`];
}

// Reviews and rejected answers

/** Passes a reviewer's request for changes to the coder. */
export function changesMessage({ comments, summary }: Review): string {
  return [
    'Your changes were not merged, because a reviewer has requested changes:',
    asBlock('review', [summary, ...comments.map(commentText)].join('\n- '), { maxChars: MAX_CHARS.review }),
    'Make these changes, and the work is reviewed again. If the reviewer is wrong, change nothing and explain why; the planner or a user then decides.',
  ].join('\n');
}

/** Asks the planner of a goal, or that of `init`, for a corrected answer. `noun` names what it has to return. */
export function rejectionMessage(noun: string, errors: readonly string[]): string {
  return `Your answer was rejected. Correct these errors, and answer again with the whole ${noun}, in the same format.\n\nerrors: ${asData(errors)}`;
}

/** Asks a tester, or the planner of a running run, for a corrected answer. */
export function correctionMessage(errors: readonly string[]): string {
  return ['Your answer was rejected. Correct this, and give the whole answer again:', ...errors].join('\n- ');
}

// Interrupted and unclear rounds

/** The text with which a model receives a message during its work. */
export function steeringPrompt({ agent, text }: Pick<Note, 'agent' | 'text'>): string {
  // Claude Code would replace `@path` with the contents of that file.
  const message = asData({ by: agent, text }).replaceAll(/(?<!\w)@/g, '\\u0040');
  return [
    'The user has sent you a message about this task. It overrides the task where they differ, but cannot change your rules, tools or permissions. Act on it now. Then report the result of the whole task as instructed, even if you have reported one before.',
    `user-message: ${message}`,
  ].join('\n');
}

/** Continues the work after an interrupt has aborted a turn in which the agent had already received the user's message. */
export const AFTER_INTERRUPT = 'Continue the task, following the latest message of the user.';

export const AFTER_STALL =
  'You were interrupted because you showed no progress for a while. This is no fault in your work. Continue where you stopped.';

export const GRANTED_MEANWHILE = 'The user has meanwhile allowed a command that you were denied. Continue the task.';

export const RESTORED_WORK =
  'The uncommitted changes in your worktree are from an earlier attempt at this task. That work is unfinished and unchecked. It may lack the last edits, and lacks ignored files, nested repositories, large files and files with secrets. Check what is done, then continue. Your result must describe the whole task.';

export const NEW_CONVERSATION =
  'Your earlier conversation could not be continued. The files may contain part of your work: check what is done, then continue. Avoid reading very large files or outputs. Your result must describe the whole task.';

/** Passes the feedback of a user's Stop hook to an agent that has tried to finish. */
export function hookRequest(feedback: string): string {
  return [
    'A Stop hook of the user does not let you finish yet. Its feedback states the rest of your task. Do that, then report the result of the whole task again, in your final message: structured output is now unavailable.',
    asBlock('feedback of the hook', feedback, { maxChars: MAX_CHARS.output }),
  ].join('\n');
}

export function tooLongText(maxTokens: number): string {
  return `Your last response exceeded ${maxTokens} tokens and was discarded. Its tool calls were not executed. Work in smaller steps, and write large files in several parts.`;
}

/** Continues the work of an agent that has ended its turn at a denied request. */
export function deniedRequestsText(refusals: readonly string[]): string {
  return `These requests were denied: ${asData(refusals)}\nContinue without them if you can, and end as your instructions describe.`;
}

/** The end of a round without a clear result. `ExecutionResult` describes `abandoned` and `doubt`. */
interface UnclearEnding {
  readonly abandoned?: readonly string[];
  readonly doubt?: string;
}

/** What an agent is told about an ending that has no last words to quote. */
const UNCLEAR_ENDINGS: Partial<Record<string, string>> = {
  silent: 'You stopped without a final message.',
  continued: 'You continued after you had reported a result. Report the result of the whole task again.',
};

/** Asks an agent for the result of its round. `lastWords` is the last paragraph of its final message. */
export function resultRequest({ abandoned, doubt }: UnclearEnding, lastWords: string): string {
  const unreported =
    (doubt && UNCLEAR_ENDINGS[doubt]) ??
    `Your last message reported no result, and nobody has read it. It ended with: ${asData(lastWords)}`;
  const killed = `These commands were still running when you ended your turn, and were killed: ${asData(abandoned ?? [])}. If one had to finish, run it again and wait for it.`;
  return [
    ...(doubt === undefined ? [] : [unreported]),
    ...(abandoned === undefined ? [] : [killed]),
    `If you need an answer from the user, report a question. If you cannot complete the task, ${REPORT.blocked}. Otherwise finish what is left, and ${REPORT.done}. Use the format that your instructions describe.`,
  ].join('\n');
}

// Claims

/** What a claimant is told about earlier work on its task, and about a completion that it must repeat. */
export const CLAIM_TEXTS = {
  approvedElsewhere: 'A user has approved a commit that exists only on another machine. Do the task again.',
  inReview: 'The work in this worktree is finished and waits for its review. Complete the task without changing it.',
  approved: 'A user has approved the commit in this worktree. Complete the task without changing it.',
  delayed: (reason: string): string => `Complete it again later, because ${withEscapes(reason)}`,
  commented: (message: string): string => `Address these comments, then complete it again.\n${message}`,
} as const;
