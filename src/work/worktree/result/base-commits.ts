/** Separates the work of a run from the user's commits that it builds on. */

import { plain } from '#base/shell/plain-text.ts';
import { firstItems, shortened } from '#base/values/text.ts';
import type { RunPlace } from '../../git/place.ts';
import { quotingSubject } from '../commit/commit-message.ts';
import { isCommitOfRun, isTaskMerge, type LogEntry, readLog } from '../record/task-commits.ts';

type Repository = Pick<RunPlace, 'repository'>;

/** What the log knows about the commits of a result. */
export interface Authorship {
  /** The run, and those whose result it continues. */
  readonly runs: readonly string[];
  /** The commits of the merged tasks. They are needed because earlier releases wrote no trailer. */
  readonly taskCommits: ReadonlySet<string>;
  /** The user's commits from which tasks started. */
  readonly bases: ReadonlySet<string>;
  /** The commits of the parts that have landed earlier. They are the user's now, and count as base. */
  readonly landed?: ReadonlySet<string>;
}

/** The commits of a result that a target lacks. */
export interface Division {
  /** The first-parent commits of the tasks, and those that the user has added on the result branch. Oldest first. */
  readonly work: readonly LogEntry[];
  /** The commits that the work builds on, newest first. */
  readonly base: readonly LogEntry[];
  /** Commits of `base` that together contain all of it. */
  readonly baseTips: readonly string[];
  /** True if `base` builds on the work of a task, so leaving it out would lose that work. */
  readonly isEntangled: boolean;
}

/** The message of the merge commit with which a result takes in a commit of the user. */
export function updateMessage(commit: string, subject: string): string {
  return `${quotingSubject(updateStart(commit), subject)}\n`;
}

function updateStart(commit: string): string {
  return `Merge commit '${commit.slice(0, 12)}'`;
}

/** Whether a commit has an `updateMessage`, of this release or an earlier one. */
export function isUpdate({ parents: [, merged], subject }: LogEntry): boolean {
  return merged !== undefined && subject.startsWith(`${updateStart(merged)}:`);
}

/** Divides the commits of `head` that `target` lacks. */
export async function divideResult(
  place: Repository,
  { head, target }: { readonly head: string; readonly target: string },
  { bases: starts, landed = new Set(), runs, taskCommits }: Authorship,
): Promise<Division> {
  const log = await readLog(place, ['--topo-order', head, `^${target}`]);
  const entries = new Map(log.map((entry) => [entry.id, entry]));
  const isOfTask = (entry: LogEntry): boolean =>
    taskCommits.has(entry.parents[1] ?? entry.id) || runs.some((run) => isCommitOfRun(entry, run));
  const landedMerges = log.filter((entry) => isTaskMerge(entry) && landed.has(entry.parents[1] ?? ''));
  const landedEarly = withAncestors(log, [...landed, ...landedMerges.map(({ id }) => id)]);
  const bases = new Set([...starts, ...landed]);

  const firstParents: LogEntry[] = [];
  for (let entry = entries.get(head); entry !== undefined; entry = entries.get(entry.parents[0] ?? '')) {
    if (bases.has(entry.id) || landedEarly.has(entry.id)) break;
    firstParents.push(entry);
  }
  // A restack moves the result onto commits that the log does not record, so its first task marks where it begins.
  // The updates directly below that task are ours too: the queue takes in the base of a task before it merges the task.
  const firstTask = firstParents.findLastIndex(isOfTask);
  const start = firstParents.findIndex((entry, at) => at > firstTask && !isUpdate(entry));
  const chain = (start === -1 ? firstParents : firstParents.slice(0, start)).toReversed();
  const updates = chain.filter((entry) => isUpdate(entry) || (isOfTask(entry) && !isTaskMerge(entry)));
  const candidates = [chain[0]?.parents[0] ?? '', ...updates.flatMap(({ parents }) => parents.slice(1)), ...bases];
  const baseTips = [...new Set(candidates)].filter((id) => entries.has(id));

  const inBase = withAncestors(log, baseTips);
  const base = log.filter(({ id }) => inBase.has(id));
  const isEntangled = base.some((entry) => isOfTask(entry) && !landedEarly.has(entry.id));
  return { work: chain.filter((entry) => !isUpdate(entry)), base, baseTips, isEntangled };
}

/** `tips` and their ancestors in `log`. Children precede their parents there, so one pass finds all. */
function withAncestors(log: readonly LogEntry[], tips: readonly string[]): ReadonlySet<string> {
  const found = new Set(tips);
  for (const { id, parents } of log) if (found.has(id)) for (const parent of parents) found.add(parent);
  return found;
}

const MAX_NAMED_COMMITS = 10;
const MAX_SUBJECT_CHARS = 72;

/** Describes `commits` in one line: `2 commits that main lacks (1a2b3c4d5e6f Subject; …)`. */
export function lackedText(commits: readonly LogEntry[], target: string): string {
  const names = commits.map(({ id, subject }) => `${id.slice(0, 12)} ${shortened(plain(subject), MAX_SUBJECT_CHARS)}`);
  const count = commits.length === 1 ? '1 commit' : `${commits.length} commits`;
  return `${count} that ${target} lacks (${firstItems(names, MAX_NAMED_COMMITS).join('; ')})`;
}
