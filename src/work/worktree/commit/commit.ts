import { existsSync } from 'node:fs';
import { hasCode } from '#base/errors/errors.ts';
import { rm } from '#base/shell/files.ts';
import { pathShortener } from '#base/shell/machine-paths.ts';
import type { Millis } from '#base/values/ids.ts';
import { COMMIT_ADVICE } from '#prompts/feedback.ts';
import { type Commit, UTF8_MESSAGES } from '../../git/commits.ts';
import { COMMIT_HOOKS, gitWithHooks, hasGitHook, readIfPresent } from '../../git/git-hooks.ts';
import { Objects } from '../../git/objects.ts';
import { gitIn, resultBranch, resultTip, type Worktree } from '../../git/place.ts';
import { type CommitSettings, commitSettings, signingOption } from '../../git/signing.ts';
import { withFileSandboxCause } from '../../sandbox/blocked.ts';
import { writeConflicts } from '../conflicts/conflict-record.ts';
import { leftMarkers } from '../conflicts/resolution.ts';
import { grantWorktreeAccess } from '../files/access.ts';
import { refuseNestedWork } from '../files/nested-repositories.ts';
import { wasSubstituted } from '../files/substitutes.ts';
import { cargoVariables } from '../isolation/cargo.ts';
import { type Confinement, isStrict } from '../isolation/confinement.ts';
import { userCommandLauncher } from '../isolation/user-commands.ts';
import type { TaskWorktree } from '../open/worktree.ts';
import { changeRecord, readRecord, type WorktreeRecord } from '../record/record.ts';
import type { Refusal } from '../record/refusal.ts';
import { taskTrailer } from '../record/task-commits.ts';
import { ownStart } from '../record/task-start.ts';
import { closingOnlyOwn, listCommittedItems, withTicketReferences } from './closing-keywords.ts';
import {
  asSubject,
  type CommitSubject,
  cleanMessage,
  combinedMessage,
  fallbackMessage,
  finalMessage,
  isClean,
  isFinal,
  lastLine,
  listReferringForms,
  proposedMessage,
  withoutRepeatedTrailers,
  withTrailers,
  withTrailersOf,
} from './commit-message.ts';
import { noteTrailers, ownCommits, readCommits, rewriteCommits } from './own-commits.ts';
import { type ReconcileOptions, reconcile } from './reconcile.ts';
import { CHECKPOINT, gitFile, readReflog, setCheckpoint } from './reflog.ts';
import { readStaged, restageRewritten } from './restage.ts';
import { askAboutScratchFiles } from './scratch-files.ts';
import { changesSince, stageWork } from './stage.ts';

export interface CommitOptions extends Pick<ReconcileOptions, 'onCorrected'> {
  readonly task: CommitSubject;
  /** The agent's final message. */
  readonly output: string;
  /** The commit message of the agent's structured result. */
  readonly commitMessage?: string | undefined;
  /** Ignores a proposed message in favor of the earlier one, unless a hook has rejected that. */
  readonly keepsMessage?: boolean;
  /** Refuses the commit once if some new files may not be meant for it. */
  readonly asksAboutFiles?: boolean;
  readonly signal?: AbortSignal | undefined;
  /** Variables for the user's git hooks: `raft-manager guard` needs `RAFT_MANAGER_DIR` and `AGENT_ID`. */
  readonly environment?: Readonly<Record<string, string>>;
  /**
   * The task's sandbox. If it is strict, the user's git hooks do not run: they execute the task's files, and
   * those that stage or stash need the git directory, which the sandbox protects.
   */
  readonly confinement?: Confinement | undefined;
  /** The time limit for the git hooks. Default: five minutes. */
  readonly timeoutMs?: Millis;
  /** Runs once the worktree is on the task's branch and has no conflicts. A text that it returns refuses the commit. */
  readonly beforeStaging?: () => Promise<string | undefined>;
  /** Receives lines for the task's output. */
  readonly onOutput?: (text: string) => void;
  /** Creates the reader that shortens the output of one run of the hooks. Default: only its end is kept. */
  createOutputReader?(): { write(text: string): void; report(): { readonly output: string } };
}

/**
 * The result of committing a task's work. `commit` is the tip of the task's branch; undefined if the task has changed
 * nothing. `refused` says why there is no commit, and is written for the agent, which can fix the cause: the output of
 * a git hook, unresolved conflicts, work left behind.
 */
export type CommitOutcome = { readonly commit: string | undefined } | Refusal;

type MessageState = NonNullable<WorktreeRecord['message']>;

const HOOKS_TIMEOUT_MS = 5 * 60_000;
const RECENT_SUBJECTS = 5;
const MAX_RECENT_SUBJECT_CHARS = 100;

/**
 * Commits the agent's work on the task's branch (see `reconcile`), and concludes a merge. The tip then has the task's final
 * message: clean, with the task's trailer, and accepted by the user's hooks. Never prompts. Returns the same commit
 * until the files or the proposed message change.
 *
 * The message is the first of: the `COMMIT:` line of `output`; `commitMessage`; the last line of `output` after a
 * commit-msg hook has rejected a message; the message of an earlier round; those of the agent's commits; the title; the
 * start of the prompt; the id. It also gets the trailers of the agent's commits, unless a hook accepts it only without them.
 *
 * @throws SwarmError as `runGit` does.
 */
export async function commitTask(worktree: TaskWorktree, options: CommitOptions): Promise<CommitOutcome> {
  await noteProposal(worktree, options);
  await grantWorktreeAccess(worktree);
  const question = options.asksAboutFiles ? await askAboutScratchFiles(worktree, options.signal) : undefined;
  const staged = question ?? (await stageAll(worktree, options));
  if ('refused' in staged) return staged;
  const outcome = await commitStaged(worktree, staged, options);
  if ('refused' in outcome) return outcome;
  if ((await readReflog(worktree)).moves.length > 0) await setCheckpoint(worktree);
  await writeConflicts(worktree, undefined);
  return outcome;
}

/**
 * Commits work that its agent has not finished, as the agent itself might have. No hook runs, because partial work would
 * often fail it: `commitTask` later shows these changes to the pre-commit hook.
 *
 * @throws SwarmError as `runGit` does.
 */
export async function commitUnfinished(
  worktree: TaskWorktree,
  options: Omit<CommitOptions, 'output'>,
): Promise<CommitOutcome> {
  const { signal, task } = options;
  // A commit would conclude the merge, and lose the record of its conflicts.
  if (existsSync(gitFile(worktree, 'MERGE_HEAD'))) return { refused: 'its merge conflicts are being resolved' };
  await grantWorktreeAccess(worktree);
  const staged = await stageAll(worktree, { ...options, output: '' });
  if ('refused' in staged) return staged;
  if (staged.needsCommit) {
    await changeRecord(worktree.record, { isUnfinished: true });
    const settings = await commitSettings(worktree);
    await gitIn(worktree, ['commit', signingOption(settings), '--quiet', '--cleanup=whitespace', '--file=-'], {
      input: fallbackMessage(task),
      settings: UTF8_MESSAGES,
      environment: { ...settings.identity, ...CHECKPOINT },
      signal,
    });
  }
  if ((await readReflog(worktree)).moves.length > 0) await setCheckpoint(worktree);
  const tip = (await gitIn(worktree, ['rev-parse', 'HEAD'], { signal })).stdout.trim();
  return { commit: (await hasWork(worktree, tip)) ? tip : undefined };
}

async function commitStaged(
  worktree: TaskWorktree,
  staged: { readonly needsCommit: boolean },
  options: CommitOptions,
): Promise<CommitOutcome> {
  const { signal, task } = options;
  const state = (await readRecord(worktree.record))?.message ?? {};
  const trailer = taskTrailer(worktree.place.run, task.id);
  const tip = (await gitIn(worktree, ['rev-parse', 'HEAD'], { signal })).stdout.trim();
  if (!staged.needsCommit && !(await hasWork(worktree, tip))) return { commit: undefined };
  if (!staged.needsCommit && tip === state.commit && state.pending === undefined) return { commit: tip };

  const start = await ownStart(worktree, tip);
  const known = earlierWork(worktree, start);
  const [settings, { all, own }] = await Promise.all([commitSettings(worktree), commitsSince(worktree, start, tip)]);
  const earlier = all.findLast((one) => isFinal(one.message, trailer));
  const isPublished = earlier?.id === tip && own.length === 0;
  if (isPublished && !staged.needsCommit && state.pending === undefined) return { commit: tip };
  const shortenPaths = pathShortener(worktree.place.repository, process.env.HOME);
  const chosen = withTicketReferences(shortenPaths(chooseMessage({ ...options, state, earlier, own })), task.items);
  const trailers = await noteTrailers(worktree, own);
  const inherited = trailers.map((line) => withTicketReferences(shortenPaths(closingOnlyOwn(line, task)), task.items));
  const isUndone = await undoUnchecked(worktree, { own, trailer, message: chosen });
  const isAmended = !staged.needsCommit && own.length > 0 && !isUndone;
  const run = { ...options, settings, isAmended };
  const { message, rejection } = await commitWithTrailers(worktree, { chosen, inherited, trailer }, run);
  if (rejection !== undefined) {
    const isAboutMessage = rejection.cause === 'message';
    const stored = (await readRecord(worktree.record))?.message;
    await changeRecord(worktree.record, { message: { ...stored, isRejected: isAboutMessage } });
    if (isAboutMessage) return messageRejection(rejection.output, message);
    return { refused: rejection.output, advice: COMMIT_ADVICE.commit };
  }
  const replaced = isAmended ? own.at(-1) : undefined;
  const commit = await finishCommits(worktree, { given: message, known, replaced, settings, task, trailer, signal });
  const accepted = state.pending ?? state.accepted;
  await changeRecord(worktree.record, { message: { commit, accepted, trailers: [...trailers] } });
  return { commit: (await hasWork(worktree, commit)) ? commit : undefined };
}

/**
 * Stages the agent's latest commits again if the user has a pre-commit hook: the agent may have bypassed it, and it sees
 * only staged changes. Does so too if they may have substituted files. `message` is stored in their place. Returns whether there were any.
 */
async function undoUnchecked(
  worktree: Worktree,
  { message, own, trailer }: { readonly own: readonly Commit[]; readonly trailer: string; readonly message: string },
): Promise<boolean> {
  const checked = own.findLastIndex((one) => one.parents.length > 1 || isFinal(one.message, trailer));
  const parent = own[checked + 1]?.parents[0];
  if (parent === undefined || existsSync(gitFile(worktree, 'MERGE_HEAD'))) return false;
  if (!wasSubstituted(worktree) && !(await hasGitHook('pre-commit', worktree.place.repository))) return false;
  const state = (await readRecord(worktree.record))?.message;
  await changeRecord(worktree.record, { message: { ...state, accepted: state?.accepted ?? cleanMessage(message) } });
  await gitIn(worktree, ['reset', '--quiet', '--soft', parent], { environment: CHECKPOINT });
  return true;
}

/**
 * The latest subjects of the run's result, as examples of the repository's style. Merges are left out, and so are the
 * unfinished commits of the worktree itself.
 */
export async function recentSubjects(worktree: Worktree): Promise<readonly string[]> {
  const options = ['--no-merges', '--no-show-signature', '--encoding=UTF-8', `--max-count=${RECENT_SUBJECTS}`];
  const result = (await resultTip(worktree.place)) ?? 'HEAD';
  const { stdout } = await gitIn(worktree, ['log', ...options, '--ignore-missing', '-z', '--format=%s', result, '--']);
  const subjects = stdout.split('\0').map((subject) => asSubject(subject, MAX_RECENT_SUBJECT_CHARS));
  return subjects.filter((subject) => subject !== '');
}

/** Stores a newly proposed commit message before anything can fail: the agent's next answer need not repeat it. */
async function noteProposal(worktree: Worktree, { commitMessage, keepsMessage, output }: CommitOptions): Promise<void> {
  const state = (await readRecord(worktree.record))?.message ?? {};
  const proposal = proposedMessage(output, commitMessage) ?? (state.isRejected ? lastLine(output) : undefined);
  if (proposal === undefined || (keepsMessage && !state.isRejected)) return;
  const message = { ...state, isRejected: false, pending: proposal === state.accepted ? undefined : proposal };
  await changeRecord(worktree.record, { message });
}

async function stageAll(
  worktree: TaskWorktree,
  options: CommitOptions,
): Promise<{ readonly needsCommit: boolean } | Refusal> {
  const refusal =
    (await refuseNestedWork(worktree)) ?? (await reconcile(worktree, { confinement: undefined, ...options }));
  if (refusal !== undefined) return typeof refusal === 'string' ? { refused: refusal } : refusal;
  const error = (await options.beforeStaging?.()) ?? (await stageWork(worktree, options.signal));
  if (error !== undefined) return { refused: error, advice: COMMIT_ADVICE.staging };
  const [other] = ['MERGE_HEAD', 'CHERRY_PICK_HEAD', 'REVERT_HEAD'].filter((name) =>
    existsSync(gitFile(worktree, name)),
  );
  const refused = other === undefined ? undefined : await leftMarkers(worktree, other);
  if (refused !== undefined) return { refused };
  // Git cannot amend during a merge or a cherry-pick.
  if (other !== undefined && other !== 'REVERT_HEAD') return { needsCommit: true };
  return { needsCommit: (await changesSince(worktree, 'HEAD')).length > 0 };
}

/** The revisions that exclude the commits from before the task and those of the result. */
function earlierWork({ place }: Worktree, start: string): readonly string[] {
  const head = place.head ?? `refs/heads/${resultBranch(place.run)}`;
  return [`^${start}`, `^${head}`];
}

/** The commits from `start` to `tip` along first parents: `all` of them, and the task's `own` (see `ownCommits`). */
async function commitsSince(
  worktree: TaskWorktree,
  start: string,
  tip: string,
): Promise<Record<'all' | 'own', readonly Commit[]>> {
  if (tip === start) return { all: [], own: [] };
  const [all, own] = await Promise.all([
    readCommits(worktree, [tip, `^${start}`]),
    ownCommits(worktree, [tip, ...earlierWork(worktree, start)]),
  ]);
  return { all, own };
}

/** True if the task has changed files, or has resolved the conflicts with a base that the head lacks. */
async function hasWork(worktree: TaskWorktree, commit: string): Promise<boolean> {
  const start = await ownStart(worktree, commit);
  if (start === commit) return false;
  if ((await new Objects(worktree.place, undefined).changes(start, commit)).length > 0) return true;
  // Look for a merge of commits that `start` lacks. A base that merged without conflicts is already in `start`.
  const known = earlierWork(worktree, start);
  const merged = (await readCommits(worktree, ['--merges', commit, ...known])).flatMap(({ parents }) =>
    parents.slice(1),
  );
  return merged.length > 0 && (await gitIn(worktree, ['rev-list', '-1', ...merged, ...known, '--'])).stdout !== '';
}

interface MessageSources extends Pick<CommitOptions, 'keepsMessage'> {
  readonly state: MessageState;
  /** The task's commit of an earlier round. */
  readonly earlier: Commit | undefined;
  readonly own: readonly Commit[];
  readonly task: CommitSubject;
}

function chooseMessage({ earlier, keepsMessage, own, state, task }: MessageSources): string {
  if (state.pending !== undefined) return withTrailersOf(closingOnlyOwn(state.pending, task), earlier?.message ?? '');
  const written = own.filter(({ parents }) => parents.length === 1).map(({ message }) => message);
  const chosen = (keepsMessage ? undefined : combinedMessage(written)) ?? state.accepted;
  return earlier?.message ?? (chosen === undefined ? fallbackMessage(task) : closingOnlyOwn(chosen, task));
}

function messageRejection(output: string, message: string): Refusal {
  return {
    refused: `A git hook rejected the commit message: ${output}`,
    advice: COMMIT_ADVICE.message(cleanMessage(message)),
  };
}

interface CommitRun extends CommitOptions {
  readonly settings: CommitSettings;
  readonly message: string;
  readonly isAmended: boolean;
}

interface HookRejection {
  readonly output: string;
  readonly cause: 'files' | 'message' | 'timeout';
}

/**
 * Commits with the `chosen` message and the `inherited` trailers. No answer of the agent could remove those, so they are left
 * out if the hooks accept the message only without them.
 */
async function commitWithTrailers(
  worktree: Worktree,
  { chosen, inherited, trailer }: Record<'chosen' | 'trailer', string> & { readonly inherited: readonly string[] },
  run: Omit<CommitRun, 'message'>,
): ReturnType<typeof commitFirstAccepted> {
  const listForms = (message: string): readonly string[] =>
    listReferringForms(message, listCommittedItems(run.task)).map((form) => finalMessage(form, trailer));
  const whole = withTrailers(chosen, inherited);
  const first = await commitFirstAccepted(worktree, listForms(whole), run);
  if (first.rejection?.cause !== 'message' || whole === chosen) return first;
  const second = await commitFirstAccepted(worktree, listForms(chosen), run);
  if (second.rejection !== undefined) return first;
  run.onOutput?.("a git hook rejected the message with the trailers of the agent's commits, so they are left out\n");
  return second;
}

/** Commits with the first of the `forms` of a message that the hooks accept, or else returns their rejection of the last. */
async function commitFirstAccepted(
  worktree: Worktree,
  [message = '', ...forms]: readonly string[],
  run: Omit<CommitRun, 'message'>,
): Promise<{ readonly message: string; readonly rejection: HookRejection | undefined }> {
  const rejection = await commitWithHooks(worktree, { ...run, message });
  return rejection?.cause === 'message' && forms.length > 0
    ? commitFirstAccepted(worktree, forms, run)
    : { message, rejection };
}

/** Commits, and does so once more if the pre-commit hook has failed after rewriting staged files. The hooks run both times. */
async function commitWithHooks(worktree: Worktree, run: CommitRun): Promise<HookRejection | undefined> {
  const { signal } = run;
  if (!(await hasGitHook('pre-commit', worktree.place.repository, signal))) return runCommit(worktree, run);
  const staged = await readStaged(worktree, signal);
  const rejection = await runCommit(worktree, run);
  const change = rejection?.cause === 'files' ? await restageRewritten(worktree, staged, signal) : 'none';
  // A command often regenerates a file that the formatter then restores. An agent must learn that its edit is gone.
  const mayRepeat = change === 'rewritten' || (change === 'undone' && run.task.prompt === undefined);
  if (!mayRepeat) return rejection;
  run.onOutput?.('the pre-commit hook rewrote files of this task; committing again with its changes\n');
  return runCommit(worktree, run);
}

/** Commits, and does so once more without the trailers that one hook has repeated, if another then rejected the message. */
async function runCommit(worktree: Worktree, run: CommitRun): Promise<HookRejection | undefined> {
  const rejection = await runGitCommit(worktree, run);
  if (rejection?.cause !== 'message') return rejection;
  const { given } = withoutRepeatedTrailers({
    given: run.message,
    hooked: readIfPresent(gitFile(worktree, 'COMMIT_EDITMSG')),
  });
  return given === run.message ? rejection : runGitCommit(worktree, { ...run, message: given });
}

/** Runs `git commit` with the user's hooks, and returns their rejection. */
async function runGitCommit(worktree: Worktree, run: CommitRun): Promise<HookRejection | undefined> {
  const { confinement, environment = {}, isAmended, message, settings, signal, timeoutMs = HOOKS_TIMEOUT_MS } = run;
  const reader = run.createOutputReader?.();
  // Git writes this file after the pre-commit hook has passed, and before the hooks that read the message.
  const draft = gitFile(worktree, 'COMMIT_EDITMSG');
  await rm(draft, { force: true });
  const options = ['--quiet', '--allow-empty', '--cleanup=whitespace', '--file=-', ...(isAmended ? ['--amend'] : [])];
  const hooks = await Promise.all(COMMIT_HOOKS.map((event) => hasGitHook(event, worktree.place.repository, signal)));
  const launch = hooks.includes(true) ? userCommandLauncher(worktree, confinement) : undefined;
  // The sandbox hides the signing keys, so `finishCommits` signs the commit.
  const signing = signingOption({ isSigned: settings.isSigned && launch === undefined });
  try {
    const git = isStrict(confinement) ? gitIn : gitWithHooks;
    const variables = isStrict(confinement)
      ? identityIn(environment)
      : { ...environment, ...(await cargoVariables(worktree, { cwd: worktree.path, environment })) };
    const { exitCode, output } = await git(worktree, ['commit', signing, ...options], {
      launch,
      input: message,
      settings: UTF8_MESSAGES,
      environment: { ...settings.identity, ...variables, ...CHECKPOINT },
      signal,
      timeoutMs,
      exitCodes: [1],
      onGitOutput: (text) => reader?.write(text),
    });
    if (exitCode === 0) return undefined;
    const printed = reader?.report().output ?? output;
    const reason =
      withHeadline(printed.trim(), { uncut: output }) || 'A git hook rejected the commit without printing a reason.';
    const policy = launch && confinement?.policyIn(worktree.path);
    const explained = policy ? withFileSandboxCause(reason, output, policy) : reason;
    return { output: explained, cause: existsSync(draft) ? 'message' : 'files' };
  } catch (error) {
    if (!hasCode(error, 'TIMEOUT')) throw error;
    const printed = reader?.report().output ?? error.details.output;
    const output = `The repository's git hooks timed out after ${timeoutMs / 1000} s. Output:\n${printed}`;
    return { output, cause: 'timeout' };
  }
}

/**
 * Selects the variables for git's author and committer. Without hooks git needs no other variable of a task, and the
 * task's `PATH` could lead git to programs in the worktree.
 */
function identityIn(environment: CommitOptions['environment'] = {}): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(environment).filter(([name]) => /^GIT_(?:AUTHOR|COMMITTER)_/.test(name)));
}

/**
 * Repeats the first error line of `output` at the top, or else the first line of `uncut`, from which it was shortened.
 * The user sees the first line, and hook managers print their progress before the error.
 */
function withHeadline(output: string, { uncut }: { readonly uncut: string }): string {
  const error = /^.*(?:\u2716|\[FAILED\]|\berror\b).*$/im.exec(output);
  const headline = (error ?? /\S.*/.exec(uncut))?.[0].trim() ?? '';
  return output.startsWith(headline) ? output : `${headline}\n${output}`;
}

interface Finish {
  /** The message of the tip before the hooks. */
  readonly given: string;
  /** The revisions that exclude the commits from before the task. */
  readonly known: readonly string[];
  /** The tip that was amended. */
  readonly replaced: Commit | undefined;
  readonly settings: CommitSettings;
  readonly task: CommitSubject;
  readonly trailer: string;
  readonly signal: AbortSignal | undefined;
}

/** Signs and cleans the agent's commits, restores a trailer that a hook has removed, and drops one that it has repeated. Returns the tip. */
async function finishCommits(worktree: TaskWorktree, finish: Finish): Promise<string> {
  const { given, known, replaced, settings, signal, task, trailer } = finish;
  const commits = await ownCommits(worktree, ['HEAD', ...known]);
  const tip = commits.at(-1);
  const id = tip?.id ?? (await gitIn(worktree, ['rev-parse', 'HEAD'], { signal })).stdout.trim();
  // An amend that changed nothing is undone: a user may have approved the old id, and another machine has no record of
  // the commit.
  if (replaced !== undefined && tip !== undefined && isSame(replaced, tip)) {
    await gitIn(worktree, ['update-ref', `refs/heads/${worktree.branch}`, replaced.id, id], { signal });
    return finishCommits(worktree, { ...finish, replaced: undefined });
  }
  const messageOf = ({ id: other, message }: Commit): string => {
    if (other === id) {
      const { hooked } = withoutRepeatedTrailers({ given, hooked: message });
      return isFinal(hooked, trailer) ? hooked : finalMessage(hooked, trailer);
    }
    if (isFinal(message, trailer)) return message;
    const shortenPaths = pathShortener(worktree.place.repository, process.env.HOME);
    return closingOnlyOwn(shortenPaths(isClean(message, trailer) ? message : `${cleanMessage(message)}\n`), task);
  };
  return (await rewriteCommits(worktree, commits, { messageOf, settings, signal })) ?? id;
}

function isSame(before: Commit, after: Commit): boolean {
  const [one, other] = [before, after].map(({ message }) => [...new Set(message.split('\n'))].sort().join('\n'));
  return before.tree === after.tree && one === other;
}

/** Paths that the work up to `commit` has changed, relative to the repository. A moved file has both names. */
export async function changedPaths(worktree: Worktree, commit: string): Promise<readonly string[]> {
  const start = await ownStart(worktree, commit);
  return (await new Objects(worktree.place, undefined).changes(start, commit)).map(({ path }) => path);
}
