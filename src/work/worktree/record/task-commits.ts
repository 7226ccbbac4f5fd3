/**
 * Knows which commits are a task's, and whether a branch has them. A task is one commit, a merge commit with its own below
 * it, or consecutive parts. Trailers mark them, so that they are found after a rebase too.
 */

import type { BareId } from '#base/values/ids.ts';
import type { Rewrite } from '#domain/commands/queue-command.ts';
import type { MergedPart } from '#domain/item/division.ts';
import { commitOf, gitAt, isAncestor, privatePrefix, type RunPlace } from '../../git/place.ts';

type Repository = Pick<RunPlace, 'repository'>;

/** The trailer of a merge commit that a task starts from. Its value is `RUN/TASK`. */
export const START_TRAILER = 'Raft-Start';

/** The place of a commit among those of its task. `number` counts from 1. */
export interface PartPosition {
  readonly number: number;
  readonly count: number;
}

/** The position of a task's only commit. */
export const WHOLE: PartPosition = { number: 1, count: 1 };

export interface LogEntry {
  readonly id: string;
  readonly parents: readonly string[];
  readonly subject: string;
  /** The values of the commit's `Raft-Task` trailers. */
  readonly tasks: readonly string[];
  /** The values of the commit's `Raft-Start` trailers. */
  readonly starts: readonly string[];
  readonly part: PartPosition;
}

/** A commit with its whole message. */
export interface LoggedCommit extends Pick<LogEntry, 'id' | 'parents'> {
  readonly message: string;
}

/** The line that names run and task in a commit message. */
export function taskTrailer(run: string, taskId: BareId): string {
  return `Raft-Task: ${run}/${taskId}`;
}

/**
 * The lines that give the position and the item of the part at the index `at`, such as `Raft-Part: 2/5 item-7`, and those of each
 * part that it needs, such as `Raft-Needs: 1/5`.
 */
export function partTrailers(parts: readonly Pick<MergedPart, 'items' | 'neededBy'>[], at: number): string {
  const names = parts.map(({ items }, index) => [`${index + 1}/${parts.length}`, ...items].join(' '));
  const needed = names.filter((_, index) => parts[index]?.neededBy?.some((id) => parts[at]?.items.includes(id)));
  return [...needed.map((name) => `Raft-Needs: ${name}`), `Raft-Part: ${names[at]}`].join('\n');
}

/** Whether a message is that of a part which belongs to no item. */
export function isWithoutItem(message: string): boolean {
  return /^Raft-Part: \S+$/m.test(message);
}

function parsePosition(value: string): PartPosition {
  const [, number, count] = /^([1-9]\d{0,2})\/([1-9]\d{0,2})\b/.exec(value) ?? [];
  return number === undefined ? WHOLE : { number: Number(number), count: Number(count) };
}

/** The commits that `git rev-list` selects with these arguments. `input` is for `--stdin`. */
export async function readLog(
  place: Repository,
  selection: readonly string[],
  input = '',
): Promise<readonly LogEntry[]> {
  const keys = ['Raft-Task', START_TRAILER, 'Raft-Part'];
  const trailers = keys.map((key) => `%(trailers:key=${key},valueonly,unfold,separator=%x20)`);
  const format = `--format=${['%H', '%P', ...trailers, '%s'].join('%x00')}`;
  const { stdout } = await gitAt(place, ['rev-list', format, ...selection, '--'], { input });
  const words = (text = ''): readonly string[] => text.split(' ').filter((word) => word !== '');
  return stdout.split('\n').flatMap((line) => {
    const [id = '', parents, tasks, starts, part = '', subject] = line.split('\0');
    if (subject === undefined) return [];
    return {
      id,
      parents: words(parents),
      subject,
      tasks: words(tasks),
      starts: words(starts),
      part: parsePosition(part),
    };
  });
}

/** The commits that `git log` selects with these arguments. */
export async function readMessages(place: Repository, selection: readonly string[]): Promise<readonly LoggedCommit[]> {
  const format = ['log', '--no-show-signature', '--encoding=UTF-8', '-z', '--format=%H %P%n%B'];
  const { stdout } = await gitAt(place, [...format, ...selection, '--']);
  return stdout.split('\0').flatMap((entry) => {
    const [header = '', ...lines] = entry.split('\n');
    const [id = '', ...parents] = header.trim().split(' ');
    return id === '' ? [] : [{ id, parents, message: lines.join('\n').trim() }];
  });
}

/** Whether a commit has the trailer of this task. */
export function isCommitOf({ tasks }: LogEntry, run: string, taskId: BareId): boolean {
  return tasks.includes(`${run}/${taskId}`);
}

/** Whether a commit has the trailer of any task of this run. */
export function isCommitOfRun({ tasks }: LogEntry, run: string): boolean {
  return tasks.some((task) => task.startsWith(`${run}/`));
}

/** Whether the second parent of a commit has the commits of a task, as with `history: merge`. */
export function isTaskMerge({ parents, subject }: LogEntry): boolean {
  return parents.length > 1 && subject.startsWith('Merge task ');
}

/** Whether a merge commit of the result belongs to this task. Those of earlier releases have only their subject to show it. */
export function isLandingOf(merge: LogEntry, run: string, taskId: BareId): boolean {
  return isCommitOf(merge, run, taskId) || merge.subject.startsWith(`Merge task ${taskId}:`);
}

/** Whether the result has a merge commit of this task whose second parent is `commit`. */
export async function hasMergeOf(
  place: RunPlace,
  { commit, taskId }: Record<'commit' | 'taskId', string>,
): Promise<boolean> {
  const merges = await readLog(place, ['--first-parent', '--merges', `${commit}..${place.head ?? commit}`]);
  return merges.some((merge) => merge.parents[1] === commit && isLandingOf(merge, place.run, taskId));
}

/** The commit below all those of a merged task, of which `commit` is the last. Undefined if that is not the task's. */
export async function findCommitBelow(
  place: RunPlace,
  { commit, taskId }: Record<'commit' | 'taskId', string>,
): Promise<string | undefined> {
  const [last] = await readLog(place, ['--max-count=1', commit]);
  if (last === undefined || !isCommitOf(last, place.run, taskId)) return undefined;
  if (last.part.number === 1) return last.parents[0];
  // A fold may have dropped some of the earlier parts.
  const log = await readLog(place, ['--first-parent', `--max-count=${last.part.number}`, commit]);
  return log.findLast((entry) => isCommitOf(entry, place.run, taskId))?.parents[0];
}

/** The commits of the task `RUN/TASK` that `revisions` select, newest first. */
export async function listCommitsOf(
  place: Repository,
  task: string,
  revisions: readonly string[],
): Promise<readonly LogEntry[]> {
  const found = await readLog(place, ['--fixed-strings', `--grep=Raft-Task: ${task}`, ...revisions]);
  return found.filter(({ tasks }) => tasks.includes(task));
}

/**
 * Whether `target` has all commits of each of these tasks (`RUN/TASK`), as after the user's rebase, amend or cherry-pick. The
 * history of `bases` does not count, because an earlier run may have had the same id. If the `head` of their result is given, only the
 * commits that it has are needed, since a fold may have dropped others.
 */
export async function hasTaskCommits(
  place: Repository,
  {
    bases,
    head,
    target,
  }: { readonly bases: readonly string[]; readonly head?: string | undefined; readonly target: string },
  tasks: readonly string[],
): Promise<boolean> {
  if (tasks.length === 0) return false;
  const read = (tip: string): Promise<readonly LogEntry[]> =>
    readLog(place, ['--ignore-missing', '--grep=^Raft-Task: ', tip, '--not', ...bases]);
  const marksOf = (entries: readonly LogEntry[]): readonly string[] =>
    entries.flatMap(({ part, tasks: own }) =>
      own.flatMap((task) => (tasks.includes(task) ? `${task} ${part.number}` : [])),
    );
  const log = await read(target);
  const [found, needed] = [new Set(marksOf(log)), head === undefined ? [] : marksOf(await read(head))];
  if (needed.length > 0) return needed.every((mark) => found.has(mark));
  const counts = new Map(log.flatMap(({ part, tasks: own }) => own.map((task) => [task, part.count] as const)));
  const numbersOf = (task: string) => Array.from({ length: counts.get(task) ?? 1 }, (_, at) => at + 1);
  return tasks.every((task) => numbersOf(task).every((number) => found.has(`${task} ${number}`)));
}

/** One commit of a merged task, as the log has it. */
export interface MergedCommit {
  readonly taskId: BareId;
  readonly commit: string;
  readonly part: PartPosition;
  readonly history?: 'linear' | 'merge' | undefined;
}

/**
 * Finds the commit whose difference to its first parent is what `merged` has added to the result: the task's merge if it has
 * one, else the commit itself or, if that is gone, a copy of it. Undefined if the repository has none.
 */
export async function findAddition(place: RunPlace, merged: MergedCommit): Promise<LoggedCommit | undefined> {
  const { commit, history, part, taskId } = merged;
  const trailer = taskTrailer(place.run, taskId);
  const refs = ['--branches', '--remotes', `--glob=${privatePrefix(place.run)}*`, '--fixed-strings'];
  const isHere = (await commitOf(place, commit)) !== undefined;
  const merges = isHere
    ? await readMessages(place, [...refs, '--merges', `--grep=Merge task ${taskId}:`, `^${commit}`])
    : [];
  const merge = merges.find(({ parents }) => parents.at(-1) === commit);
  // With `history: merge`, the task's last commit may have only some of its work.
  if (merge !== undefined || history === 'merge') return merge;
  // A squash has the trailers of other tasks or parts too.
  const isOnly = ({ message }: LoggedCommit): boolean =>
    listTaskTrailers(message).join('\n') === trailer &&
    parsePosition(/^\s*Raft-Part: (.*)/m.exec(message)?.[1] ?? '').number === part.number;
  return (await readMessages(place, isHere ? ['--max-count=1', commit] : [...refs, `--grep=${trailer}`])).find(isOnly);
}

/** The commit on the first-parent line of the result that has added a merged commit: with `history: merge` its merge, else itself. */
export async function findMainlineCommit(place: RunPlace, merged: Omit<MergedCommit, 'part'>): Promise<string> {
  const merge = merged.history === 'merge' ? await findAddition(place, { ...merged, part: WHOLE }) : undefined;
  return merge?.id ?? merged.commit;
}

/** The line with which git names the commit that a revert undoes. Release tools pair the two by it. */
const REVERTED_ID = /(?<=^This reverts commit )[\da-f]{40,64}/gm;

/** The commits that a message says it reverts. */
export function listRevertedIds(message: string): readonly string[] {
  return message.match(REVERTED_ID) ?? [];
}

/** `message` in which a revert names the commit that has replaced the one that it undoes. */
export function withRewrittenIds(message: string, rewritten: readonly Rewrite[]): string {
  return message.replace(REVERTED_ID, (id) => rewritten.find(({ from }) => from === id)?.to ?? id);
}

/** The copy of `original` that `tip` contains, or else `original` itself. A restack or a rebase keeps the message of a commit. */
export async function findCopy(place: Repository, original: LoggedCommit, tip: string): Promise<LoggedCommit> {
  const [trailer] = listTaskTrailers(original.message);
  if (trailer === undefined) return original;
  if (await isAncestor(place, original.id, tip)) return findPicked(place, original);
  const isCopy = ({ message }: LoggedCommit): boolean =>
    message.replace(REVERTED_ID, '') === original.message.replace(REVERTED_ID, '');
  const copies = await readMessages(place, ['--fixed-strings', `--grep=${trailer}`, `${original.id}..${tip}`]);
  return findPicked(place, copies.find(isCopy) ?? original);
}

/** The commit that has the changes of the part `id`: the part itself, or the user's cherry-pick of it. */
export async function findChangesOfPart(place: Repository, id: string): Promise<string> {
  const [part] = await readMessages(place, ['--max-count=1', id]);
  return part === undefined ? id : (await findPicked(place, part)).id;
}

/** The cherry-pick below `commit` that has made it empty, or else `commit` itself. A restack keeps such a commit. */
async function findPicked(place: Repository, commit: LoggedCommit): Promise<LoggedCommit> {
  const [[trailer], [parent]] = [listTaskTrailers(commit.message), commit.parents];
  if (trailer === undefined || parent === undefined) return commit;
  const { exitCode } = await gitAt(place, ['diff-tree', '--quiet', parent, commit.id], { exitCodes: [1] });
  const below = exitCode === 0 ? await readMessages(place, ['--fixed-strings', `--grep=${trailer}`, parent]) : [];
  // `git cherry-pick -x` adds a line.
  return below.findLast(({ message }) => message.startsWith(commit.message)) ?? commit;
}

/** The task trailers anywhere in a message, also those that a squash has indented. */
function listTaskTrailers(message: string): readonly string[] {
  return (message.match(/^\s*Raft-Task: \S+$/gm) ?? []).map((line) => line.trim());
}
