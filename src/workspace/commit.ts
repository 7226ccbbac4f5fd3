import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { inheritedEnvironment } from '../hooks/environment.ts';
import { hasCode, ifMissing } from '../protocol/errors.ts';
import type { Millis } from '../protocol/ids.ts';
import { type GitRun, gitFolderOf } from '../shell/git.ts';
import { runProgram } from '../shell/program.ts';
import { gitIn, startOf, type Worktree } from './place.ts';
import { removeStaleLocks, type TaskWorktree } from './worktree.ts';

export interface CommitOptions {
  readonly message: string;
  readonly signal?: AbortSignal | undefined;
  /** Variables for the git hooks of the person: `raft-manager guard` needs `RAFT_MANAGER_DIR` and `AGENT_ID`. */
  readonly environment?: Readonly<Record<string, string>>;
  /** For the git hooks. Default: five minutes. */
  readonly timeoutMs?: Millis;
}

/**
 * `commit`: the tip of the task's branch; undefined if nothing differs from `start`. `refused`: why there is no commit,
 * written for the agent, which can mend it: the output of a git hook, conflict markers that are left, another branch.
 */
export type CommitOutcome = { readonly commit: string | undefined } | { readonly refused: string };

const HOOKS_TIMEOUT_MS = 5 * 60_000;

/**
 * Commits everything in the worktree that is not committed and that git does not ignore, and ends a merge. Never asks
 * anything: without a person, a commit is signed only if the configuration wants it and no passphrase is needed. The
 * person's git hooks run.
 *
 * @throws SwarmError as `runGit` does.
 */
export async function commitAll(worktree: TaskWorktree, options: CommitOptions): Promise<CommitOutcome> {
  const { signal } = options;
  const elsewhere = await whereElse(worktree);
  if (elsewhere !== undefined) return { refused: elsewhere };
  // The agent has ended, and may have been killed during a commit.
  await removeStaleLocks(worktree.place, worktree.path, worktree.branch);
  const added = await gitIn(worktree, ['add', '--all'], { signal, exitCodes: [1, 128] });
  if (added.exitCode !== 0) return { refused: added.output.trim() };
  const staged = await changesSince(worktree, 'HEAD');
  const isMerge = existsSync(join(gitFolderOf(worktree.path) ?? '', 'MERGE_HEAD'));
  const fault =
    (await nestedRepository(worktree, staged)) ?? (isMerge ? await leftMarkers(worktree, staged) : undefined);
  if (fault !== undefined) return { refused: fault };
  if (staged.length > 0 || isMerge) {
    const refused = await commitStaged(worktree, options);
    if (refused !== undefined) return { refused };
  }
  const commit = (await gitIn(worktree, ['rev-parse', 'HEAD'], { signal })).stdout.trim();
  const start = await startOf(worktree.place, commit);
  const { exitCode } = await gitIn(worktree, ['diff-tree', '--quiet', start, commit], { signal, exitCodes: [1] });
  return { commit: exitCode === 0 ? undefined : commit };
}

/** Paths that the work up to `commit` has changed, relative to the repository. A moved file has both names. */
export async function changedPaths(worktree: Worktree, commit: string): Promise<readonly string[]> {
  const start = await startOf(worktree.place, commit);
  const asked = ['diff-tree', '-r', '-z', '--name-only', '--no-renames', start, commit];
  return (await gitIn(worktree, asked)).stdout.split('\0').filter((path) => path !== '');
}

/** What the agent is told when its commits would not get to the task's branch. */
async function whereElse(worktree: TaskWorktree): Promise<string | undefined> {
  const folder = gitFolderOf(worktree.path) ?? '';
  if (['rebase-merge', 'rebase-apply'].some((name) => existsSync(join(folder, name)))) {
    return 'A rebase is in progress. Finish it with "git rebase --continue", or abort it with "git rebase --abort".';
  }
  const { stdout } = await gitIn(worktree, ['symbolic-ref', '--quiet', 'HEAD'], { exitCodes: [1] });
  const branch = stdout.trim().replace(/^refs\/heads\//, '');
  if (branch === worktree.branch) return undefined;
  const at = branch === '' ? 'a detached HEAD' : `branch ${branch}`;
  return `This worktree is on ${at}, but the work must be on ${worktree.branch}. Run "git switch ${worktree.branch}" and merge any commits that you made elsewhere.`;
}

interface StagedChange {
  readonly path: string;
  readonly isNewRepository: boolean;
}

/** Differences between a commit and the index. */
async function changesSince(worktree: Worktree, commit: string): Promise<readonly StagedChange[]> {
  const { stdout } = await gitIn(worktree, ['diff-index', '--cached', '--raw', '--no-renames', '-z', commit]);
  const fields = stdout.split('\0');
  return fields.flatMap((path, at) =>
    at % 2 === 0 ? [] : [{ path, isNewRepository: /^:000000 160000/.test(fields[at - 1] ?? '') }],
  );
}

/** Git would commit only a reference to a repository inside of this one, and none of its files. */
async function nestedRepository(worktree: Worktree, staged: readonly StagedChange[]): Promise<string | undefined> {
  const nested = staged.filter(({ isNewRepository }) => isNewRepository).map(({ path }) => path);
  // `git submodule add` changes this file, too.
  if (nested.length === 0 || staged.some(({ path }) => path === '.gitmodules')) return undefined;
  await gitIn(worktree, ['--literal-pathspecs', 'reset', '--quiet', '--', ...nested]);
  return `${nested.join(', ')}: cannot commit the files of a nested git repository. Remove its .git directory, or remove the whole directory.`;
}

/** Of the files that differ from both sides of a merge, those with conflict markers. */
async function leftMarkers(worktree: Worktree, staged: readonly StagedChange[]): Promise<string | undefined> {
  const theirs = new Set((await changesSince(worktree, 'MERGE_HEAD')).map(({ path }) => path));
  const marked: string[] = [];
  for (const { path } of staged) {
    if (!theirs.has(path)) continue;
    const text = await readFile(join(worktree.path, path), 'utf8').catch(ifMissing);
    if (text !== undefined && /^<{7} /m.test(text) && /^>{7} /m.test(text)) marked.push(path);
  }
  if (marked.length === 0) return undefined;
  return `Conflict markers remain in ${marked.join(', ')}. Resolve each conflict and remove the lines that start with <<<<<<<, |||||||, ======= and >>>>>>>.`;
}

/** Returns what a git hook has said against the commit. */
async function commitStaged(worktree: Worktree, options: CommitOptions): Promise<string | undefined> {
  const { environment = {}, message, signal, timeoutMs = HOOKS_TIMEOUT_MS } = options;
  const [identity, isSigned] = await Promise.all([missingIdentity(worktree), canSign(worktree)]);
  const run: Partial<GitRun> = {
    input: message,
    hooks: 'configured',
    environment: { ...identity, ...environment },
    signal,
    timeoutMs,
    exitCodes: [1],
  };
  try {
    const signing = isSigned ? '--gpg-sign' : '--no-gpg-sign';
    const asked = ['commit', '--quiet', signing, '--cleanup=whitespace', '--file=-'];
    const { exitCode, output } = await gitIn(worktree, asked, run);
    return exitCode === 0 ? undefined : output.trim() || 'A git hook rejected the commit without printing a reason.';
  } catch (error) {
    if (!hasCode(error, 'TIMEOUT')) throw error;
    return `The repository's git hooks timed out after ${timeoutMs / 1000} s. Output:\n${error.details.output}`;
  }
}

/** Variables for commits where git knows no name and address of the person; none where it does. */
export async function missingIdentity(worktree: Worktree): Promise<Readonly<Record<string, string>>> {
  const { exitCode } = await gitIn(worktree, ['var', 'GIT_COMMITTER_IDENT'], { exitCodes: [1, 128] });
  if (exitCode === 0) return {};
  const [name, address] = ['raft-manager', 'raft-manager@localhost'];
  return {
    GIT_AUTHOR_NAME: name,
    GIT_AUTHOR_EMAIL: address,
    GIT_COMMITTER_NAME: name,
    GIT_COMMITTER_EMAIL: address,
  };
}

/** A key that answers later waits for a person. */
const TIMEOUT_MS = 10_000;

/**
 * True if the person's configuration wants signed commits, and a signature can be made without a question: the key has no
 * passphrase, or its agent knows it. Programs with a window of their own, and X.509 keys, always count as a question.
 */
async function canSign(worktree: Worktree): Promise<boolean> {
  const setting = async (name: string, ...type: readonly string[]): Promise<string> =>
    (await gitIn(worktree, ['config', ...type, '--get', name], { exitCodes: [1] })).stdout.trim();
  if ((await setting('commit.gpgSign', '--type=bool')) !== 'true') return false;
  const format = (await setting('gpg.format')) || 'openpgp';
  if (format === 'ssh') return (await setting('gpg.ssh.program')) === '' && signsWithSsh(worktree);
  if (format !== 'openpgp') return false;
  const program = (await setting('gpg.openpgp.program')) || (await setting('gpg.program')) || 'gpg';
  const key = (await setting('user.signingKey')) || (await committer(worktree));
  const { end } = await runProgram({
    program,
    args: ['--batch', '--no-tty', '--pinentry-mode', 'error', '--local-user', key, '--detach-sign', '--output', '-'],
    input: 'raft-manager',
    environment: inheritedEnvironment(process.env, ['GNUPGHOME', 'XDG_RUNTIME_DIR']),
    cwd: worktree.path,
    timeoutMs: TIMEOUT_MS,
    signal: new AbortController().signal,
  });
  return end.kind === 'exited' && end.exitCode === 0;
}

/** Makes a commit that no branch has. */
async function signsWithSsh(worktree: Worktree): Promise<boolean> {
  const commit = ['commit-tree', '-S', '-m', 'raft-manager', 'HEAD^{tree}'];
  const signed = gitIn(worktree, commit, { timeoutMs: TIMEOUT_MS });
  return signed.then(
    () => true,
    () => false,
  );
}

/** As git chooses a key: `Name <address>`. */
async function committer(worktree: Worktree): Promise<string> {
  const { stdout } = await gitIn(worktree, ['var', 'GIT_COMMITTER_IDENT'], { exitCodes: [1, 128] });
  return stdout.replace(/ \d+ [+-]\d+\s*$/, '');
}
