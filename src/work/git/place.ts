import { dirname, join } from 'node:path';
import {
  type GitAnswer,
  type GitRun,
  gitFolderOf,
  gitSettings,
  ifGitRefuses,
  runGit,
  sharedFolder,
} from '#base/shell/git.ts';
import { gitRestrictions } from '#base/shell/git-environment.ts';
import type { GitSetting } from '#base/shell/git-settings.ts';
import type { BareId } from '#base/values/ids.ts';
import { asLines } from '#base/values/text.ts';
import { factAbout, isSameCommit } from './known-facts.ts';
import { withoutGitWrapper } from './wrapper-path.ts';

/** Where the worktrees and branches of one run are. */
export interface RunPlace {
  /** Top folder of the user's checkout, which may be a linked worktree, or a bare repository. */
  readonly repository: string;
  /** Absolute folder of all worktrees, outside of the repository. `checkRepository` returns it. */
  readonly root: string;
  /** The name of the run, from which its branches are named. It has the form of a task id. */
  readonly run: string;
  /**
   * The head of the result according to the log. The result branch may lag behind it or have foreign commits. If absent,
   * the result branch stands in.
   */
  readonly head?: string | undefined;
}

/** A working tree that this program has made, while this process uses it. */
export interface Worktree {
  readonly place: RunPlace;
  readonly path: string;
  /** Small number for ports and databases, from 1 on. No other worktree of this user and machine has it. */
  readonly slot: number;
  /** Folder with what is stored about the worktree, in the repository's git folder. */
  readonly record: string;
  /** Releases the worktree. Must be called when the work in it has ended; until then no other attempt can open it. Idempotent. */
  release(): void;
}

/** The options of an operation that can be aborted. */
export interface AbortOptions {
  readonly signal?: AbortSignal | undefined;
}

/** The branch with the merged work of a run. */
export function resultBranch(run: string): string {
  return `raft/${refName(run)}/result`;
}

/** The branch of an item's own pull request, before `toRemoteBranch`. It exists only in the remote. */
export function itemBranch(run: string, itemId: string): string {
  return `raft/${refName(run)}/item/${refName(itemId)}`;
}

/** The start of the names of all branches of runs, and the default of the key `branchPrefix`. */
export const BRANCH_PREFIX = 'raft/';

/** The name under which a branch of a run is pushed for a pull request. */
export function toRemoteBranch(branch: string, plan: { readonly branchPrefix?: string | undefined }): string {
  return `${plan.branchPrefix ?? BRANCH_PREFIX}${branch.slice(BRANCH_PREFIX.length)}`;
}

/** Whether `name` is what `toRemoteBranch` makes of `branch`, with any prefix. */
export function isRemoteNameOf(branch: string, name: string): boolean {
  return name.endsWith(branch.slice(BRANCH_PREFIX.length));
}

/**
 * Matches the name of a run's branch up to the end of the run's id. It accepts any `branchPrefix`, so that a change of that
 * key hides no pull request. Outside `raft/`, the digits with which `runName` ends an id tell the branch from a person's.
 */
export const RUN_IN_BRANCH = String.raw`(?:raft/[^/]+|.+-\d{4}-\d{4}-\d{6}(?:-\d+)?)`;
/** The option of `git rev-list` that leaves out the branches of runs under any `branchPrefix`, by the same digits. */
export const EXCLUDE_PREFIXED = `--exclude=*${[4, 4, 6].map((count) => `-${'[0-9]'.repeat(count)}`).join('')}*/*`;
const RESULT_BRANCH = new RegExp(`^${RUN_IN_BRANCH}/result$`);
const ITEM_BRANCH = new RegExp(`^${RUN_IN_BRANCH}/item/[^/]+$`);

/** Whether a branch has the name of some run's result, here or in the remote. */
export function isResultBranch(name: string): boolean {
  return RESULT_BRANCH.test(name) && !isItemBranch(name);
}

/** Whether a branch in the remote has the name of some item's. */
export function isItemBranch(name: string): boolean {
  return ITEM_BRANCH.test(name);
}

/** Whether a run may have opened a pull request from a branch. */
export function isProposalBranch(name: string): boolean {
  return isResultBranch(name) || isItemBranch(name);
}

/** The private ref that pins the head of a run's result. It is ahead of the result branch if that could not follow. */
export function headRef(run: string): string {
  return `${privatePrefix(run)}head`;
}

/** The prefix of a run's refs that are not branches. */
export function privatePrefix(run: string): string {
  return `refs/raft-manager/${refName(run)}/`;
}

/** The branch of one task. */
export function taskBranch(run: string, taskId: BareId): string {
  return `raft/${refName(run)}/task/${refName(taskId)}`;
}

/**
 * Encodes an id as a part of a branch name and as the name of a record: `Fix..x` is `+fix+2e.x`. No two ids get the
 * same name, also where upper and lower case are the same. Git refuses two dots in a row, dots at the ends, and `.lock`
 * at the end.
 */
export function refName(id: string): string {
  return id.replace(/^\.|\.(?=\.|$|lock$)/g, '+2e').replace(/[A-Z]/g, (letter) => `+${letter.toLowerCase()}`);
}

/** The id that `refName` has made this name from. */
export function idOf(name: string): string {
  return name.replace(/\+(2e|[a-z])/g, (_, code: string) => (code === '2e' ? '.' : code.toUpperCase()));
}

/** Git's folder that all worktrees of a repository share. */
export function gitFolder(repository: string): string {
  return sharedFolder(gitFolderOf(repository) ?? repository) ?? repository;
}

type Options = Partial<GitRun>;

/** Runs git for the repository as a whole. `HEAD` is that of its main checkout. */
export function gitAt({ repository }: Pick<RunPlace, 'repository'>, args: readonly string[], run: Options = {}) {
  return runGit([`--git-dir=${gitFolder(repository)}`, ...args], { cwd: repository, ...run });
}

/** The configuration that applies to `gitAt`. */
export function settingsAt({ repository }: Pick<RunPlace, 'repository'>): Promise<readonly GitSetting[]> {
  return gitSettings(gitFolder(repository));
}

/** Runs git in a worktree, and never in a repository around it. */
export function gitIn(
  { path, record }: Pick<Worktree, 'path' | 'record'>,
  args: readonly string[],
  run: Options = {},
): Promise<GitAnswer> {
  return runGit(args, {
    cwd: path,
    ...run,
    settings: [`core.excludesFile=${excludeFile(record)}`, ...(run.settings ?? [])],
    environment: {
      GIT_CEILING_DIRECTORIES: dirname(path),
      // Downloads of large files would delay each worktree. `setup` can get those that a task needs.
      GIT_LFS_SKIP_SMUDGE: '1',
      ...withoutGitWrapper(run.environment),
    },
  });
}

/**
 * Variables for an agent that works in the worktree. Its own git calls must not wait for a person: no editor, no password,
 * no signature; and not clean up the repository while others work, which can take all processors.
 */
export function agentEnvironment({ slot }: Pick<Worktree, 'slot'>): Readonly<Record<string, string>> {
  const settings = Object.entries(process.env).filter(([name]) =>
    /^GIT_CONFIG_(?:COUNT|(?:KEY|VALUE)_\d+)$/.test(name),
  );
  return {
    ...(Object.fromEntries(settings) as Record<string, string>),
    ...gitRestrictions(),
    // The variable of `git -c`. Git before 2.31 ignores GIT_CONFIG_COUNT.
    GIT_CONFIG_PARAMETERS: "'commit.gpgSign=false' 'gc.auto=0'",
    GIT_EDITOR: 'true',
    GIT_TERMINAL_PROMPT: '0',
    RAFT_SLOT: String(slot),
  };
}

/** Patterns of files that are never committed in a worktree, besides those that the repository ignores. */
export function excludeFile(record: string): string {
  return join(record, 'exclude');
}

/** The commit that a branch or another name stands for; undefined if there is none. */
export async function commitOf(
  place: Pick<RunPlace, 'repository'>,
  name: string,
  run: Options = {},
): Promise<string | undefined> {
  const asked = ['rev-parse', '--verify', '--quiet', `${name}^{commit}`];
  const { exitCode, stdout } = await gitAt(place, asked, { ...run, exitCodes: [1, 128] });
  return exitCode === 0 ? stdout.trim() : undefined;
}

/**
 * The latest commit of a run's result: `place.head`, or the result branch unless it could not follow the head.
 * Undefined if there is neither `place.head` nor a result branch.
 */
export async function resultTip(place: Omit<RunPlace, 'root'>): Promise<string | undefined> {
  if (place.head !== undefined) return place.head;
  const branch = await commitOf(place, `refs/heads/${resultBranch(place.run)}`);
  if (branch === undefined) return undefined;
  const head = await commitOf(place, `${privatePrefix(place.run)}behind`);
  return head === undefined || (await isMergedInto(place, head, branch)) ? branch : head;
}

/** True if `commit` is in the history of `other`. */
export async function isMergedInto(
  place: Pick<RunPlace, 'repository'>,
  commit: string,
  other: string,
): Promise<boolean> {
  if (isSameCommit(commit, other)) return true;
  return (await gitAt(place, ['merge-base', '--is-ancestor', commit, other], { exitCodes: [1] })).exitCode === 0;
}

/**
 * True if `commit` is in the history of `other`. Unlike `isMergedInto`, returns false if git no longer has one of two
 * different commits.
 */
export async function isAncestor(place: Pick<RunPlace, 'repository'>, commit: string, other: string): Promise<boolean> {
  return (await isMergedInto(place, commit, other).catch(ifGitRefuses)) ?? false;
}

/**
 * The latest common ancestor of two commits.
 *
 * @throws SwarmError if one is missing, or if their histories are unrelated.
 */
export async function mergeBase(place: RunPlace, commits: readonly [string, string]): Promise<string> {
  if (isSameCommit(...commits)) return commits[0];
  const compute = async (): Promise<string> => (await gitAt(place, ['merge-base', ...commits])).stdout.trim();
  return factAbout({ repository: place.repository, question: 'merge-base', commits }, compute);
}

/** The id of a commit's tree. */
export function treeOf(place: RunPlace, commit: string): Promise<string> {
  const read = async () => (await gitAt(place, ['rev-parse', '--verify', `${commit}^{tree}`])).stdout.trim();
  return factAbout({ repository: place.repository, question: 'tree', commits: [commit] }, read);
}

/** Whether one of `tips` contains `commit`, which must exist. Missing tips are ignored. */
export async function isInAny(
  place: Pick<RunPlace, 'repository'>,
  commit: string,
  tips: readonly string[],
): Promise<boolean> {
  const input = asLines([commit, ...tips.map((tip) => `^${tip}`)]);
  return (await gitAt(place, ['rev-list', '--max-count=1', '--ignore-missing', '--stdin'], { input })).stdout === '';
}
