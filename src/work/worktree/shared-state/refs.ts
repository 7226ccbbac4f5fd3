/** The user's branches, tags and stash. */
import { lstatSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { orElse } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { gitFolderOf } from '#base/shell/git.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { gitAt, gitFolder, gitIn, isAncestor, type Worktree } from '../../git/place.ts';
import { ifUnreadable } from './snapshot.ts';
import { type Finding, readText } from './store.ts';

const OWN_BRANCH = /^refs\/heads\/raft\//;
const MAX_LISTED_REFS = 10;

/** A hash that changes whenever one of the user's refs does. Computing it costs no git process. */
export function refsFingerprint(common: string): string {
  const stamps: string[] = [];
  const visit = (name: string): void => {
    const stat = orElse(() => lstatSync(join(common, name), { throwIfNoEntry: false }), ifUnreadable);
    if (stat === undefined || name === 'refs/heads/raft') return;
    if (!stat.isDirectory()) stamps.push(`${name} ${stat.ino} ${stat.size} ${stat.ctimeMs}`);
    else
      for (const child of orElse(() => readdirSync(join(common, name)), ifUnreadable) ?? []) visit(`${name}/${child}`);
  };
  for (const name of ['packed-refs', 'refs/heads', 'refs/tags', 'logs/refs/stash', 'reftable/tables.list']) visit(name);
  return sha256Of(stamps.join('\n'));
}

/**
 * Lists the user's branches, tags and stash entries as `OBJECT NAME` lines. The name of each stash entry is `stash`.
 *
 * `earlier` is the previous result; undefined before the first task, when all entries are the user's.
 */
export async function readUserRefs(repository: string, earlier: string | undefined): Promise<string> {
  const asked = ['for-each-ref', '--format=%(objectname) %(refname)', 'refs/heads', 'refs/tags', 'refs/stash'];
  const refs = parseRefs((await gitAt({ repository }, asked)).stdout);
  const stash = refs.delete('refs/stash') ? await readStash(repository) : [];
  return [
    ...[...refs].filter(([name]) => !OWN_BRANCH.test(name)).map(([name, object]) => `${object} ${name}\n`),
    ...stash
      .filter(({ branch, commit }) => !branch.startsWith('raft/') || (earlier?.includes(`${commit} stash\n`) ?? true))
      .map(({ commit }) => `${commit} stash\n`),
  ].join('');
}

/** Parses `OBJECT NAME` lines into objects by name. A stash entry is named `stash COMMIT`. */
function parseRefs(text: string): Map<string, string> {
  const lines = [...text.matchAll(/^(\S+) (.+)$/gm)];
  return new Map(lines.map(([, object = '', name = '']) => [name === 'stash' ? `stash ${object}` : name, object]));
}

/** The stash entries with the branches on which they were made, latest first. */
async function readStash(repository: string): Promise<readonly { commit: string; branch: string }[]> {
  const asked = ['log', '--walk-reflogs', '--no-show-signature', '--format=%H %s', 'refs/stash', '--'];
  const { stdout } = await gitAt({ repository }, asked, { exitCodes: [128] });
  const entries = [...stdout.matchAll(/^(\S+) (?:(?:WIP on|On) (\S+):)?/gm)];
  const listed = await gitAt({ repository }, ['for-each-ref', '--format=%(refname:strip=2)', 'refs/heads']);
  // Old releases of git record only the last component of the branch.
  const byLast = new Map<string, string | undefined>();
  for (const name of listed.stdout.split('\n'))
    byLast.set(basename(name), byLast.has(basename(name)) ? undefined : name);
  return entries.map(([, commit = '', branch = '']) => ({ commit, branch: byLast.get(branch) ?? branch }));
}

/** What was deleted or rewritten between two results of `readUserRefs`. New refs and new commits lose nothing. */
export async function lostRefs(
  repository: string,
  texts: { before: string; now: string },
): Promise<readonly Finding[]> {
  const now = parseRefs(texts.now);
  const findings: Finding[] = [];
  for (const [name, was] of parseRefs(texts.before)) {
    const is = now.get(name);
    if (is === was) continue;
    if (findings.length === MAX_LISTED_REFS) {
      return [...findings, { key: 'more refs', text: 'More branches, tags or stash entries changed than are listed.' }];
    }
    const isMovedBranch = is !== undefined && name.startsWith('refs/heads/');
    const isFastForward = isMovedBranch && (await isAncestor({ repository }, was, is));
    if (!isFastForward) findings.push(lossOf(name, was, is));
  }
  return findings;
}

function lossOf(name: string, was: string, is: string | undefined): Finding {
  const [what, remedy] = name.startsWith('stash ')
    ? [`The stash entry ${was.slice(0, 12)} was removed`, `git stash store ${was}`]
    : [`${name} was ${is === undefined ? 'deleted' : 'rewritten'}`, `git update-ref ${shellWord(name)} ${was}`];
  return { key: what, text: `${what} while tasks were running. If you did not do this, run "${remedy}".` };
}

/** The lines of the reflog of a worktree's HEAD, the latest last. */
export function headLog({ path }: Pick<Worktree, 'path'>): readonly string[] {
  return readLines(join(gitFolderOf(path) ?? path, 'logs', 'HEAD'));
}

function readLines(file: string): readonly string[] {
  return (orElse(() => readText(file), ifUnreadable) ?? '').split('\n').slice(0, -1);
}

/**
 * Moves the user's branches back that a command has checked out in a worktree and moved there. Git writes such a move
 * to the reflogs of both HEAD and the branch, which proves where it was made. The worktree keeps its commit and files.
 *
 * `before`: the results of `headLog` and `readUserRefs` when the command started.
 */
export async function restoreBranches(
  worktree: Worktree,
  before: { readonly log: readonly string[]; readonly refs: string },
): Promise<readonly Finding[]> {
  const log = headLog(worktree);
  const known = new Set(before.log);
  const added = new Set(log.filter((line) => !known.has(line)));
  const visited = new Set(log.flatMap((line) => /\tcheckout: moving from \S+ to (\S+)$/.exec(line)?.[1] ?? []));
  if (added.size === 0 || visited.size === 0) return [];
  const users = parseRefs(before.refs);
  const findings: Finding[] = [];
  for (const ref of [...visited].map((branch) => `refs/heads/${branch}`).filter((name) => users.has(name))) {
    const lines = readLines(join(gitFolder(worktree.place.repository), 'logs', ref));
    const ours = lines.slice(lines.findLastIndex((line) => !added.has(line)) + 1);
    const [from, to] = [ours[0]?.split(' ')[0], ours.at(-1)?.split(' ')[1]];
    if (from === undefined || to === undefined || from === to) continue;
    const head = await gitIn(worktree, ['symbolic-ref', '--quiet', 'HEAD'], { exitCodes: [1] });
    if (head.stdout.trim() === ref) await gitIn(worktree, ['update-ref', '--no-deref', 'HEAD', 'HEAD']);
    const undo = ['update-ref', '-m', 'raft-manager: undo the move by a task', ref, from, to];
    const { exitCode } = await gitAt(worktree.place, undo, { exitCodes: [128] });
    const done = exitCode === 0 ? 'It was moved back' : 'It could not be moved back';
    findings.push({ key: `${ref} ${to}`, text: `A task moved your branch ${ref} to ${to}. ${done} to ${from}.` });
  }
  return findings;
}

/** Moves the stash entries that were made on a task's branch to refs, so that the user's `git stash pop` skips them. */
export async function moveStashEntries(
  repository: string,
  { branch, userRefs }: { readonly branch: string; readonly userRefs: string },
): Promise<readonly Finding[]> {
  if (!readLines(join(gitFolder(repository), 'logs', 'refs', 'stash')).length) return [];
  const findings: Finding[] = [];
  for (;;) {
    const stash = await readStash(repository);
    const at = stash.findIndex((entry) => entry.branch === branch && !userRefs.includes(`${entry.commit} stash\n`));
    const commit = stash[at]?.commit;
    if (commit === undefined) return findings;
    const ref = `refs/raft-stash/${commit.slice(0, 12)}`;
    await gitAt({ repository }, ['update-ref', ref, commit]);
    const { stdout } = await gitAt({ repository }, ['stash', 'drop', `stash@{${at}}`], { exitCodes: [1, 128] });
    const dropped = /[0-9a-f]{40,64}/.exec(stdout)?.[0];
    if (dropped !== commit) {
      // Entries are dropped by position, and the user has just added or removed one.
      if (dropped !== undefined) await gitAt({ repository }, ['stash', 'store', dropped]);
      return [...findings, { key: ref, text: `A task left the entry ${commit} in your stash.` }];
    }
    findings.push({ key: ref, text: `A task left an entry in your stash. It was moved to ${ref}.` });
  }
}
