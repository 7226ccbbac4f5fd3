/** Folds the commits of a result that nobody has received yet. Only creates objects. */

import { SwarmError } from '#base/errors/errors.ts';
import { MAX_REWRITES } from '#base/limits/tasks.ts';
import type { Rewrite } from '#domain/commands/queue-command.ts';
import type { FoldedHistory } from '#domain/item/folded-work.ts';
import type { Fold, WorkCommit } from '#domain/item/folds.ts';
import { Pauses } from '../../git/changes.ts';
import type { Commit } from '../../git/commits.ts';
import { isMergedInto, type RunPlace, refName } from '../../git/place.ts';
import type { Tip } from '../../git/tree-merger.ts';
import { amendedMessage, isTransferable, withTrailers } from '../commit/commit-message.ts';
import { type LogEntry, readLog, withRewrittenIds } from '../record/task-commits.ts';
import { isUpdate } from './base-commits.ts';
import { applyStep, type MergeTools, readSteps, withMerger } from './commit-steps.ts';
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
export function foldCommits(
  place: RunPlace,
  { chain, folds, work }: FoldOrder,
): Promise<FoldedHistory & { readonly failed: readonly Fold[] }> {
  return withMerger(place, async ({ checkout, merger }) => {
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
  });
}

async function writeSteps(
  { checkout, commitOf, merger }: MergeTools & { commitOf(id: string): Commit },
  steps: readonly Step[],
  { base, work }: { readonly base: Tip; readonly work: readonly WorkCommit[] },
): Promise<Pick<FoldedHistory, 'groups'> & { readonly tip: Tip }> {
  let tip = base;
  const groups: FoldedHistory['groups'][number][] = [];
  const rewritten: Rewrite[] = [];
  for (const step of steps) {
    const { commits: from } = step;
    const former = commitOf(from[0] ?? '');
    const [parent, ...merged] = former.parents;
    const tree = await applyStep({ checkout, merger }, tip.tree, step);
    const onto =
      merged[0] === undefined || work.some(({ commit }) => commit === former.id) ? undefined : commitOf(merged[0]);
    const message = withRewrittenIds(
      withFoldedTrailers(chooseMessage(former, from, work), from.map(commitOf)),
      rewritten,
    );
    if (onto?.tree === tree && (await isMergedInto(checkout.place, tip.id, onto.id))) tip = onto;
    else if (parent === tip.id && tree === former.tree && message === former.message) tip = former;
    else tip = await merger.write({ ...former, message, parents: [tip.id, ...merged], tree });
    groups.push({ commit: tip.id, from });
    rewritten.push({ from: former.id, to: tip.id });
  }
  return { groups, tip };
}

/** `message` with the trailers of all the `commits` that it stands for, such as the sign-off of a repair. */
function withFoldedTrailers(message: string, commits: readonly Commit[]): string {
  if (commits.length < 2) return message;
  const trailers = commits.flatMap((commit) => commit.trailers).filter((line) => isTransferable(line));
  const whole = withTrailers(message, trailers);
  return whole === message ? message : amendedMessage(whole, message);
}

/** The message of `first`, or the latest that one of the commits `from` has given it for its items. */
function chooseMessage(first: Commit, from: readonly string[], work: readonly WorkCommit[]): string {
  const [owner, ...later] = from.map((id) => work.find(({ commit }) => commit === id));
  if (owner === undefined || later.length === 0) return first.message;
  const isForOwner = (items: readonly string[]): boolean => items.some((id) => owner.items.includes(id));
  const amended = later.findLast((one) => one?.amended !== undefined && isForOwner(one.items))?.amended;
  // Repairs that have joined each other, but not their item, have not the whole change.
  const isKept = amended === undefined || owner.amended !== undefined;
  return isKept ? first.message : amendedMessage(amended, first.message);
}
