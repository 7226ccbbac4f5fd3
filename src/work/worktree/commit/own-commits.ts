import { invariant } from '#base/errors/errors.ts';
import { gitIn } from '../../git/place.ts';
import { type CommitSettings, commitSettings, signingOption } from '../../git/signing.ts';
import type { TaskWorktree } from '../open/worktree.ts';
import { changeRecord, readRecord } from '../record/record.ts';
import { setCheckpoint } from './reflog.ts';

export interface Commit {
  readonly id: string;
  readonly tree: string;
  readonly parents: readonly string[];
  /** The author as git stores it: `Name <address> seconds zone`. */
  readonly author: string;
  readonly isSigned: boolean;
  readonly message: string;
}

/** The git settings that declare commit messages as UTF-8. We pass them so, whatever the user's editor writes. */
export const UTF8_MESSAGES = ['i18n.commitEncoding=UTF-8'];

/** The commits that `revisions` select along first parents, oldest first. */
export function readCommits(worktree: TaskWorktree, revisions: readonly string[]): Promise<readonly Commit[]> {
  return readAllCommits(worktree, ['--first-parent', ...revisions]);
}

/** The commits that `revisions` select, each after its parents. */
export async function readAllCommits(worktree: TaskWorktree, revisions: readonly string[]): Promise<readonly Commit[]> {
  const options = ['--header', '--encoding=UTF-8', '--topo-order', '--reverse'];
  const { stdout } = await gitIn(worktree, ['rev-list', ...options, ...revisions, '--']);
  return stdout.split('\0').slice(0, -1).map(parseCommit);
}

function parseCommit(text: string): Commit {
  const [header = '', ...body] = text.split('\n\n');
  const [id = '', ...lines] = header.split('\n');
  const values = (name: string): string[] =>
    lines.filter((line) => line.startsWith(`${name} `)).map((line) => line.slice(name.length + 1));
  return {
    id,
    tree: values('tree')[0] ?? '',
    parents: values('parent'),
    author: values('author')[0] ?? '',
    isSigned: lines.some((line) => line.startsWith('gpgsig')),
    message: body.join('\n\n').replace(/(^|\n) {4}/g, '$1'),
  };
}

/**
 * The commits of `range` that no other branch or tag contains, oldest first. Only these may be rewritten: an agent can
 * reset its branch to the user's commits.
 */
export function ownCommits(worktree: TaskWorktree, range: readonly string[]): Promise<readonly Commit[]> {
  const { branch } = worktree;
  const others = [`--exclude=${branch}`, '--branches', '--tags', `--exclude=*/${branch}`, '--remotes'];
  return readCommits(worktree, [...range, '--not', ...others]);
}

interface RewriteOptions {
  readonly settings: CommitSettings;
  /** The message that a commit must have. */
  messageOf(commit: Commit): string;
  readonly signal: AbortSignal | undefined;
}

/**
 * Corrects the messages and missing signatures of `commits`, which end at the tip of the task's branch. Trees and
 * authors stay the same, and no hooks run. Returns the new tip; undefined if `commits` is empty.
 */
export async function rewriteCommits(
  worktree: TaskWorktree,
  commits: readonly Commit[],
  { messageOf, settings, signal }: RewriteOptions,
): Promise<string | undefined> {
  let tip = commits[0]?.parents[0];
  for (const commit of commits) {
    const [parent, ...merged] = commit.parents;
    const message = messageOf(commit);
    if (parent === tip && message === commit.message && (commit.isSigned || !settings.isSigned)) {
      tip = commit.id;
      continue;
    }
    const parents = [...(tip === undefined ? [] : [tip]), ...merged];
    tip = await writeCommit(worktree, { ...commit, message, parents }, { settings, signal });
  }
  const before = commits.at(-1)?.id;
  if (tip !== undefined && before !== undefined && tip !== before) {
    await gitIn(worktree, ['update-ref', `refs/heads/${worktree.branch}`, tip, before], { signal });
  }
  return tip;
}

/**
 * Replaces the commits `from` and their descendants with one commit that has the files, message and author of the tip. It
 * descends from all that they have merged. `commits` are in the order of `readAllCommits` and end at the tip of the task's
 * branch. No hooks run. Returns the new tip.
 */
export async function squashCommits(
  worktree: TaskWorktree,
  commits: readonly Commit[],
  { from, signal }: { readonly from: readonly Commit[]; readonly signal: AbortSignal | undefined },
): Promise<string> {
  const tip = commits.at(-1);
  invariant(tip !== undefined, 'there are commits to squash');
  const dropped = new Set(from.map(({ id }) => id));
  for (const { id, parents } of commits) if (parents.some((parent) => dropped.has(parent))) dropped.add(id);
  const parentsOf = new Map(commits.map(({ id, parents }) => [id, parents]));
  let first: string | undefined = tip.id;
  while (first !== undefined && dropped.has(first)) first = parentsOf.get(first)?.[0];
  const merged = [...dropped].flatMap((id) => parentsOf.get(id) ?? []).filter((id) => !dropped.has(id));
  const candidates = [...new Set([first ?? [], merged].flat())];
  const [settings, { stdout: independent }] = await Promise.all([
    commitSettings(worktree),
    gitIn(worktree, ['merge-base', '--independent', ...candidates], { signal }),
  ]);
  const kept = candidates.filter((id) => independent.includes(id));
  const squashed = await writeCommit(worktree, { ...tip, parents: kept }, { settings, signal });
  await gitIn(worktree, ['update-ref', `refs/heads/${worktree.branch}`, squashed, tip.id], { signal });
  await setCheckpoint(worktree);
  const { message } = (await readRecord(worktree.record)) ?? {};
  if (message?.commit === tip.id) await changeRecord(worktree.record, { message: { ...message, commit: squashed } });
  return squashed;
}

async function writeCommit(
  worktree: TaskWorktree,
  commit: Commit,
  { settings, signal }: Pick<RewriteOptions, 'settings' | 'signal'>,
): Promise<string> {
  const parents = commit.parents.flatMap((id) => ['-p', id]);
  const { stdout } = await gitIn(worktree, ['commit-tree', signingOption(settings), ...parents, commit.tree], {
    input: commit.message,
    settings: UTF8_MESSAGES,
    environment: { ...settings.identity, ...authorOf(commit) },
    signal,
  });
  return stdout.trim();
}

function authorOf({ author }: Commit): Readonly<Record<string, string>> {
  const [, name, email = '', date] = /^([^<]+) <([^>]*)> (\d+ [+-]\d+)$/.exec(author) ?? [];
  return name === undefined ? {} : { GIT_AUTHOR_NAME: name, GIT_AUTHOR_EMAIL: email, GIT_AUTHOR_DATE: `@${date}` };
}
