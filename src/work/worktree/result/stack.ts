import type { BareId } from '#base/values/ids.ts';
import type { Rewrite, StackedWork } from '#domain/commands/queue-command.ts';
import type { ItemDivision } from '#domain/item/division.ts';
import { listMergedCommits, rewriteWork, undividedReason } from '#domain/item/division.ts';
import type { Commit } from '../../git/commits.ts';
import { type AbortOptions, isMergedInto, type Worktree } from '../../git/place.ts';
import { type Merged, type Tip, TreeMerger } from '../../git/tree-merger.ts';
import { quotingSubject } from '../commit/commit-message.ts';
import { joinDocuments } from '../conflicts/neighbours.ts';
import { readLog, taskTrailer } from '../record/task-commits.ts';
import { updateMessage } from './base-commits.ts';
import { replay, rewritableCommits } from './restack.ts';
import { stackParts } from './stack-parts.ts';
import { stackRevert } from './stack-revert.ts';

/** The submitted work of one task. All commits are full ids. */
export interface Work {
  /** The task's id, without its run. */
  readonly taskId: BareId;
  readonly commit: string;
  /** The task's own change is the difference between `start` and `commit`. If they are equal, it adds no commit. */
  readonly start: string;
  /** A commit of the user that `commit` contains, and that the result must contain afterwards. */
  readonly onto?: string | undefined;
  readonly division?: ItemDivision | undefined;
  /** Whether the task is a revert, whose message names the commits that it undoes. */
  readonly isRevert?: boolean;
}

export interface Stack {
  /** The candidate; the parent if nothing was stacked. */
  readonly commit: string;
  /** The tasks that the candidate contains, each with its commit there. */
  readonly stacked: readonly (StackedWork & { readonly taskId: BareId })[];
  /** The work that was left out because it conflicts. */
  readonly conflicts: readonly { readonly taskId: BareId; readonly files: readonly string[] }[];
  /** Commits of the result that were restacked. */
  readonly rewritten: readonly Rewrite[];
}

export interface HistoryOptions extends AbortOptions {
  /** Whether a task becomes one commit of the result (`linear`, the default) or is added by a merge commit. */
  readonly history?: 'linear' | 'merge' | undefined;
  /** The remote of a shared run. With a remote, the result counts as pushed and is never rewritten. */
  readonly remote?: string | undefined;
}

export type ResultUpdate =
  | { readonly kind: 'updated'; readonly commit: string; readonly rewritten: readonly Rewrite[] }
  | { readonly kind: 'conflict'; readonly files: readonly string[] };

interface Context extends HistoryOptions {
  readonly merger: TreeMerger;
  readonly checkout: Worktree;
}

/** `Work` with its commits read. */
interface Submission {
  readonly taskId: BareId;
  readonly commit: Commit;
  readonly start: string;
  readonly division: ItemDivision | undefined;
  readonly isRevert: boolean;
  /** Replaces the message of `commit`. */
  readonly message?: string;
}

type Added = StackedWork & { readonly tip: Tip };

type Step = (Added & { readonly rewritten?: readonly Rewrite[] }) | { readonly conflicts: readonly string[] };

/**
 * Builds a candidate from `parent` and the work, in order. Only creates objects: no ref moves, and the checkout keeps its
 * HEAD and files, so `makeClean` must precede any command there.
 *
 * @throws SwarmError BAD_INPUT if a commit is missing, or as `runGit` does.
 */
export async function stackWork(
  checkout: Worktree,
  work: readonly Work[],
  options: HistoryOptions & { readonly parent: string },
): Promise<Stack> {
  const { place } = checkout;
  const merger = new TreeMerger(checkout, options.signal);
  const context = { ...options, merger, checkout };
  try {
    const commitOf = await merger.read([
      options.parent,
      ...work.flatMap(({ commit, onto }) => [commit, onto ?? commit]),
    ]);
    let tip: Tip = commitOf(options.parent);
    let stacked: Stack['stacked'][number][] = [];
    let rewritten: readonly Rewrite[] = [];
    const conflicts: Stack['conflicts'][number][] = [];
    for (const { commit, division, isRevert = false, onto, start, taskId } of work) {
      const submission = { taskId, start, division, isRevert, commit: commitOf(commit) };
      const step: Step =
        onto === undefined || (await isMergedInto(place, onto, tip.id))
          ? await stackOne(context, tip, submission)
          : await stackOnto(context, tip, submission, commitOf(onto));
      if ('conflicts' in step) {
        conflicts.push({ taskId, files: step.conflicts });
        continue;
      }
      const { rewritten: restack, tip: next, ...added } = step;
      if (restack !== undefined) ({ rewritten, stacked } = remap({ rewritten, stacked }, restack));
      stacked.push({ taskId, ...added });
      tip = next;
    }
    return { commit: tip.id, stacked, conflicts, rewritten };
  } finally {
    await merger.close();
  }
}

/** Applies a restack to what the same call has stacked or restacked before. */
function remap({ rewritten, stacked }: Pick<Stack, 'rewritten' | 'stacked'>, restack: readonly Rewrite[]) {
  const ids = new Map(restack.map(({ from, to }) => [from, to]));
  const created = new Set([...rewritten.map(({ to }) => to), ...stacked.flatMap(listMergedCommits)]);
  return {
    stacked: stacked.map((work) => rewriteWork(work, ids)),
    rewritten: [
      ...rewritten.map(({ from, to }) => ({ from, to: ids.get(to) ?? to })),
      ...restack.filter(({ from }) => !created.has(from)),
    ],
  };
}

async function stackOne(context: Context, tip: Tip, submission: Submission): Promise<Step> {
  const { history, merger } = context;
  const { commit, start } = submission;
  if (commit.id === start) return { tip, commit: commit.id };
  const isApplied = history !== 'merge' && commit.parents.join() !== tip.id;
  const merged = await (isApplied ? merger.apply(tip, start, commit) : merger.merge(tip, commit));
  if (merged === undefined) return { tip, commit: commit.id };
  const joined = await joinDocuments(merger, merged);
  return 'tree' in joined ? addWork(context, submission, { parent: tip, tree: joined.tree }) : joined;
}

/** Moves the result onto `onto` and adds the work, which has resolved any conflicts between the two. */
async function stackOnto(context: Context, tip: Tip, submission: Submission, onto: Commit): Promise<Step> {
  const { history, merger } = context;
  const applied = await applyOwnChange(context, submission, { onto, tip });
  const merged = applied ?? (await merger.merge(tip, submission.commit)) ?? { tree: tip.tree };
  if ('conflicts' in merged) return merged;
  const { tree } = merged;
  const addTo = async (parent: Tip): Promise<Added> =>
    submission.commit.id === submission.start && parent.tree === tree
      ? { tip: parent, commit: submission.start }
      : addWork(context, submission, { parent, tree });
  const commits = await commitsToReplay(context, tip, onto);
  const replayed = commits && (await replay(merger, commits, { onto, resolved: tree }));
  if (replayed !== undefined && !replayed.isMisattributed) {
    const { rewritten, tip: moved } = replayed;
    return { ...(await addTo(moved)), rewritten };
  }
  const update = await merger.merge(tip, onto);
  if (update !== undefined && 'tree' in update) {
    return addTo(await commitUpdate(context, { tip, onto, tree: update.tree }));
  }
  // The merge commit of a task contains `onto` through the submitted commit.
  const added = await commitWork(context, submission, {
    tree,
    parents: history === 'merge' ? [tip.id] : [tip.id, onto.id],
  });
  return {
    ...added,
    ...(submission.division && { whyUndivided: `it also merges your commit ${onto.id.slice(0, 12)}` }),
  };
}

/**
 * Applies only the task's own change to `tip` and `onto`, if it has started from work that the result no longer has in that form.
 * A merge would bring that work back after the user has removed it. Undefined if a merge is to be used.
 */
async function applyOwnChange(
  context: Context,
  { commit, start }: Submission,
  { onto, tip }: { readonly onto: Commit; readonly tip: Tip },
): Promise<Merged | undefined> {
  const { checkout, merger } = context;
  const lacked = await readLog(checkout.place, [start, `^${tip.id}`, `^${onto.id}`]);
  if (lacked.every(({ tasks }) => tasks.length === 0) || !(await isMergedInto(checkout.place, onto.id, start)))
    return undefined;
  const update = await merger.merge(tip, onto);
  if (update === undefined || 'conflicts' in update) return undefined;
  return merger.apply(await commitUpdate(context, { tip, onto, tree: update.tree }), start, commit);
}

/** Adds a task to `parent` in parts, or as one commit if it has no division or that fails in any way. */
async function addWork(
  context: Context,
  submission: Submission,
  { parent, tree }: { readonly parent: Tip; readonly tree: string },
): Promise<Added> {
  const { checkout, history, signal } = context;
  const { division, taskId } = submission;
  const trailer = taskTrailer(checkout.place.run, taskId);
  const addWhole = (whole = submission) => commitWork(context, whole, { tree, parents: [parent.id] });
  if (history === 'merge') return addWhole();
  if (submission.isRevert) {
    const revert = await stackRevert(context, parent, { commit: submission.commit, signal, trailer, tree });
    return 'parts' in revert ? { ...revert, commit: revert.tip.id } : addWhole({ ...submission, ...revert });
  }
  if (division === undefined) return addWhole();
  try {
    const { parts, tip } = await stackParts(context, parent, { ...submission, division, signal, trailer, tree });
    return { tip, commit: tip.id, parts };
  } catch (error) {
    if (signal?.aborted) throw error;
    return { ...(await addWhole()), whyUndivided: undividedReason(error) };
  }
}

/** Writes the commit that adds a task to the result. */
async function commitWork(
  { checkout, history, merger }: Context,
  { commit, message: own = commit.message, taskId }: Submission,
  { parents, tree }: Pick<Commit, 'parents' | 'tree'>,
): Promise<Added> {
  const trailer = taskTrailer(checkout.place.run, taskId);
  if (history === 'merge') {
    const message = `${quotingSubject(`Merge task ${taskId}`, subjectOf(commit))}\n\n${trailer}\n`;
    return { tip: await merger.write({ tree, parents: [...parents, commit.id], message }), commit: commit.id };
  }
  const message = withTrailer(own, trailer);
  const isSame = message === commit.message && tree === commit.tree && parents.join() === commit.parents.join();
  const isReused = isSame && !(await merger.lacksSignature(commit.id));
  const tip = isReused ? commit : await merger.write({ author: commit.author, tree, parents, message });
  return { tip, commit: tip.id };
}

function withTrailer(message: string, trailer: string): string {
  if (message.split('\n').includes(trailer)) return message;
  const text = message.trimEnd();
  const [, ...paragraphs] = text.split('\n\n');
  const hasTrailers = paragraphs
    .at(-1)
    ?.split('\n')
    .every((line) => /^[\w-]+: /.test(line));
  return `${text}${hasTrailers ? '\n' : '\n\n'}${trailer}\n`;
}

function subjectOf({ message }: Commit): string {
  return message.trimStart().split('\n', 1).join();
}

/**
 * Makes the result contain `onto`: by a fast-forward, by restacking it if nobody else has its commits, or else with a merge
 * commit. Like `stackWork`, it only creates objects.
 *
 * @throws SwarmError BAD_INPUT if a commit is missing or the two have no common ancestor, or as `runGit` does.
 */
export async function updateResult(
  checkout: Worktree,
  options: HistoryOptions & { readonly head: string; readonly onto: string },
): Promise<ResultUpdate> {
  const merger = new TreeMerger(checkout, options.signal);
  const context = { ...options, merger, checkout };
  try {
    const commitOf = await merger.read([options.head, options.onto]);
    const [tip, onto] = [commitOf(options.head), commitOf(options.onto)];
    const merged = await merger.merge(tip, onto);
    if (merged === undefined) return { kind: 'updated', commit: tip.id, rewritten: [] };
    if ('conflicts' in merged) return { kind: 'conflict', files: merged.conflicts };
    const { tree } = merged;
    const commits = await commitsToReplay(context, tip, onto);
    if (commits === undefined) {
      return { kind: 'updated', commit: (await commitUpdate(context, { tip, onto, tree })).id, rewritten: [] };
    }
    const replayed = await replay(merger, commits, { onto, resolved: tree, last: tree });
    return { kind: 'updated', commit: replayed.tip.id, rewritten: replayed.rewritten };
  } finally {
    await merger.close();
  }
}

/** The commits of the result to replay on `onto`. Empty for a fast-forward; undefined if it needs a merge commit. */
async function commitsToReplay(context: Context, tip: Tip, onto: Tip): Promise<readonly Commit[] | undefined> {
  const { checkout, history, merger, remote } = context;
  const { place } = checkout;
  if (history === 'merge' || remote !== undefined) return (await isMergedInto(place, tip.id, onto.id)) ? [] : undefined;
  return rewritableCommits(merger, { run: place.run, head: tip.id, onto: onto.id });
}

function commitUpdate(
  { merger }: Context,
  { onto, tip, tree }: { readonly tip: Tip; readonly onto: Commit; readonly tree: string },
): Promise<Tip> {
  return merger.write({ tree, parents: [tip.id, onto.id], message: updateMessage(onto.id, subjectOf(onto)) });
}
