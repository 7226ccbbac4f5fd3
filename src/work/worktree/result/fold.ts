/** Folds the commits of a result that nobody has received yet. Only creates objects. */

import { SwarmError } from '#base/errors/errors.ts';
import { MAX_REWRITES } from '#base/limits/tasks.ts';
import type { Rewrite } from '#consensus/tasks/commands/queue-command.ts';
import type { FoldedHistory } from '#consensus/tasks/goal/folded-work.ts';
import type { Fold, WorkCommit } from '#consensus/tasks/goal/folds.ts';
import { Pauses } from '../../git/changes.ts';
import { readFileVersions, storeVersion } from '../../git/file-versions.ts';
import { isMergedInto, type RunPlace, refName, type Worktree } from '../../git/place.ts';
import { type Commit, type Tip, TreeMerger } from '../../git/tree-merger.ts';
import { type Change, changesBetween, editTree, type Version } from '../../git/versions.ts';
import { amendedMessage } from '../commit/commit-message.ts';
import { openCheckout } from '../open/merge-checkout.ts';
import { type LogEntry, readLog, withPartItems, withRewrittenIds } from '../record/task-commits.ts';
import { isUpdate } from './base-commits.ts';
import { applyFold, type Step, sinkMerge } from './fold-steps.ts';

interface Range {
  readonly head: string;
  /** The commits of the run's tasks that have not landed. */
  readonly own: ReadonlySet<string>;
  /** Commits that a target or a pull request has received. */
  readonly delivered: readonly string[];
  /** The remote of a shared run, whose copies of the run's branches are ours. */
  readonly remote: string | undefined;
}

/**
 * The commits at the end of a result that were not delivered, oldest first: those of its tasks, and the merges of the user's
 * commits among them. `free` are those that no branch or tag of the user has either.
 */
export async function listUndelivered(
  place: RunPlace,
  { delivered, head, own, remote }: Range,
): Promise<Record<'all' | 'free', readonly LogEntry[]>> {
  const list = async (...holders: readonly string[]): Promise<readonly LogEntry[]> => {
    const options = ['--first-parent', '--ignore-missing', `--max-count=${MAX_REWRITES}`];
    const log = await readLog(place, [...options, head, '--not', ...delivered, ...holders]);
    const end = log.findIndex((entry) => !own.has(entry.id) && !isUpdate(entry));
    return log.slice(0, end === -1 ? undefined : end).reverse();
  };
  const prefix = `raft/${refName(place.run)}/`;
  const branches = [`--exclude=${prefix}result`, `--exclude=${prefix}task/*`, '--branches', '--tags'];
  const remotes = [...(remote === undefined ? [] : [`--exclude=${remote}/${prefix}*`]), '--remotes'];
  return { all: await list(), free: await list(...branches, ...remotes) };
}

/** The commits to fold, oldest first, with what the log has about them. */
export interface FoldOrder {
  readonly chain: readonly LogEntry[];
  readonly work: readonly WorkCommit[];
  readonly folds: readonly Fold[];
}

/**
 * Applies `folds` where other commits are not in the way, and returns the others as `failed`. The merges of the user's commits
 * move to the start, where they are not needed. The new head has the files of the last commit of `chain`.
 *
 * @throws SwarmError BAD_INPUT if the commits would lose their signatures; the errors of `runGit`.
 */
export async function foldCommits(
  place: RunPlace,
  { chain, folds, work }: FoldOrder,
): Promise<FoldedHistory & { readonly failed: readonly Fold[] }> {
  const checkout = await openCheckout(place);
  const merger = new TreeMerger(checkout, undefined);
  try {
    const [base = '', head = ''] = [chain[0]?.parents[0], chain.at(-1)?.id];
    if (await merger.losesSignature(head))
      throw new SwarmError('BAD_INPUT', 'they are signed, and the key cannot sign now');
    const commitOf = await merger.read([base, ...chain.flatMap(({ id, parents }) => [id, ...parents.slice(1)])]);
    const [failed, pauses] = [[] as Fold[], new Pauses()];
    let steps = await readSteps({ checkout, merger }, chain);
    for (const fold of folds) {
      const folded = applyFold(steps, fold);
      if (folded === undefined) failed.push(fold);
      steps = folded ?? steps;
      await pauses.take();
    }
    const merges = new Set(chain.flatMap((entry) => (isUpdate(entry) ? entry.id : [])));
    for (const merge of merges) steps = sinkMerge(steps, merge, merges) ?? steps;
    const { groups, tip } = await writeSteps({ checkout, commitOf, merger }, steps, { base: commitOf(base), work });
    if (tip.tree !== commitOf(head).tree) throw new SwarmError('BAD_INPUT', 'the folded commits have other files');
    const placed = new Set(steps.flatMap(({ commits }) => commits));
    return { head: tip.id, groups, dropped: chain.flatMap(({ id }) => (placed.has(id) ? [] : id)), failed };
  } finally {
    await merger.close().finally(() => checkout.release());
  }
}

interface Tools {
  readonly checkout: Worktree;
  readonly merger: TreeMerger;
}

/** Reads the changes of each commit, with the texts of the files that several of them change. */
async function readSteps({ checkout, merger }: Tools, chain: readonly LogEntry[]): Promise<readonly Step[]> {
  const diffs: { readonly id: string; readonly changes: ReadonlyMap<string, Change> }[] = [];
  for (const { id, parents } of chain)
    diffs.push({ id, changes: await changesBetween(checkout, parents[0] ?? '', id) });
  const all = diffs.flatMap(({ changes }) => [...changes]);
  const counts = new Map<string, number>();
  for (const [path] of all) counts.set(path, (counts.get(path) ?? 0) + 1);
  const shared = all.flatMap(([path, { from, to }]) => (counts.get(path) === 1 ? [] : [from, to]));
  const read = await readFileVersions((args, run) => merger.git(args, run), shared);
  const texts = new Map([...new Set(shared)].map((version) => [version, read(version)]));
  const fileOf = (version: Version) => texts.get(version) ?? { version };
  return diffs.map(({ changes, id }) => ({
    commits: [id],
    changes: new Map([...changes].map(([path, { from, to }]) => [path, { from: fileOf(from), to: fileOf(to) }])),
  }));
}

async function writeSteps(
  { checkout, commitOf, merger }: Tools & { commitOf(id: string): Commit },
  steps: readonly Step[],
  { base, work }: { readonly base: Tip; readonly work: readonly WorkCommit[] },
): Promise<Pick<FoldedHistory, 'groups'> & { readonly tip: Tip }> {
  let tip = base;
  const groups: FoldedHistory['groups'][number][] = [];
  const rewritten: Rewrite[] = [];
  for (const { changes, commits: from } of steps) {
    const former = commitOf(from[0] ?? '');
    const [parent, ...merged] = former.parents;
    const entries = new Map<string, Version>();
    for (const [path, { to }] of changes)
      entries.set(path, await storeVersion((args, run) => merger.git(args, run), to));
    const tree = await editTree(checkout, tip.tree, entries);
    const onto =
      merged[0] === undefined || work.some(({ commit }) => commit === former.id) ? undefined : commitOf(merged[0]);
    const message = withRewrittenIds(chooseMessage(former, from, work), rewritten);
    if (onto?.tree === tree && (await isMergedInto(checkout.place, tip.id, onto.id))) tip = onto;
    else if (parent === tip.id && tree === former.tree && message === former.message) tip = former;
    else tip = await merger.write({ ...former, message, parents: [tip.id, ...merged], tree });
    groups.push({ commit: tip.id, from });
    rewritten.push({ from: former.id, to: tip.id });
  }
  return { groups, tip };
}

/** The message of `first`, or the latest that one of the commits `from` has given it for its items. */
function chooseMessage(first: Commit, from: readonly string[], work: readonly WorkCommit[]): string {
  const [owner, ...later] = from.map((id) => work.find(({ commit }) => commit === id));
  if (owner === undefined || later.length === 0) return first.message;
  const isForOwner = (items: readonly string[]): boolean => items.some((id) => owner.items.includes(id));
  const amended = later.findLast((one) => one?.amended !== undefined && isForOwner(one.items))?.amended;
  // Repairs that have joined each other, but not their item, have not the whole change.
  const isKept = amended === undefined || owner.amended !== undefined;
  return withPartItems(isKept ? first.message : amendedMessage(amended, first.message), owner.items);
}
