/** Gives the result of a backlog the history with which it is delivered. The caller holds the merge queue. */

import { isTransient, messageOf, SwarmError } from '#base/errors/errors.ts';
import { listFoldedWork } from '#domain/item/folded-work.ts';
import { type BacklogWork, type Fold, listUnlandedCommits, planFolds, type WorkCommit } from '#domain/item/folds.ts';
import { hasEnded, pullRequestOf, type RunJson } from '#domain/run/run.ts';
import { namesText } from '#views/evidence-text.ts';
import { withItemNames } from '#views/item-names.ts';
import type { LogEntry } from '#work/worktree/record/task-commits.ts';
import { type FoldOrder, foldCommits, listUndelivered } from '#work/worktree/result/fold.ts';
import { keepRemovedCommits } from '#work/worktree/result/removed-commits.ts';
import { mergedSpecs, type RunStore } from '../read/run-store.ts';
import type { HeldResult } from './held-result.ts';

const UNFOLDED = 'the history keeps its repairs and removals as commits of their own';

/**
 * With `history: items`, makes one commit of each item that has not been delivered, and drops the work that was undone. If
 * that fails, the result stays as it is, and the user gets a notice.
 *
 * @throws SwarmError if the error is transient; the errors of the log.
 */
export async function foldResult(result: HeldResult, store: RunStore): Promise<void> {
  const run = await store.run();
  const { remote } = await result.history();
  const items = run.goal?.items;
  // The merge queue of a shared run pushes each commit to the branch of its pull request.
  if (items === undefined || result.edit !== undefined || (remote !== undefined && pullRequestOf(run))) return;
  if (!(await mergedSpecs(store)).some(({ worktree }) => worktree?.commitPerItem)) return;
  const backlog = { items, tasks: await store.tasks() };
  const { fallback, head, verified } = await result.read();
  // A repair of defects that is under way must remain removable.
  if (fallback !== undefined && !hasEnded(run.state)) return;
  const order = await planFold(result, { backlog, head, remote, run });
  if (order === undefined) return;
  const history = await foldCommits(result.place, order).catch((error: unknown) => {
    if (!(error instanceof SwarmError) || isTransient(error)) throw error;
    return result.notify(`${UNFOLDED}: ${messageOf(error)}`);
  });
  if (history === undefined) return;
  const notices = history.failed.map((fold) => withItemNames(failureText(fold, order.work), items));
  if (history.head === head) {
    for (const notice of notices) result.notify(notice);
    return;
  }
  const folded = listFoldedWork(history, backlog);
  if (folded.some(({ parts }) => parts?.some(({ isRemoved }) => isRemoved)))
    await keepRemovedCommits(result.place, head, remote);
  await result.decide({ from: head, to: history.head, rewritten: [], folded, verified }, notices);
  if (result.checkedCommits.has(head)) result.checkedCommits.add(history.head);
}

interface Subject {
  readonly backlog: BacklogWork;
  readonly head: string;
  readonly remote: string | undefined;
  readonly run: RunJson;
}

/** The commits that may be rewritten, and their folds. Undefined if they are as they should be. */
async function planFold(result: HeldResult, { backlog, head, remote, run }: Subject): Promise<FoldOrder | undefined> {
  const commits = new Map(listUnlandedCommits(backlog).map((one) => [one.commit, one]));
  const copied = run.pulls?.flatMap((pull) => pull.commits.map(({ from }) => from)) ?? [];
  const delivered = [run.base ?? [], run.proposal?.commit ?? [], copied].flat();
  const { all, free } = await listUndelivered(result.place, { delivered, head, own: new Set(commits.keys()), remote });
  const plan = (chain: readonly LogEntry[]): FoldOrder => {
    const work = chain.flatMap(({ id }) => commits.get(id) ?? []);
    // A task that has also merged a commit of the user stays where it is.
    const movable = work.filter(({ commit }) => chain.some(({ id, parents }) => id === commit && parents.length === 1));
    return { chain, work, folds: planFolds(movable, backlog) };
  };
  const order = plan(free);
  if (plan(all).folds.length > order.folds.length) result.notify(`${UNFOLDED}: one of your branches or tags has them`);
  return order.folds.length > 0 || free.some(({ parents }) => parents.length > 1) ? order : undefined;
}

function failureText(fold: Fold, work: readonly WorkCommit[]): string {
  const { items = [], task } =
    work.find(({ commit }) => commit === (fold.kind === 'join' ? fold.commit : fold.commits.at(-1))) ?? {};
  return fold.kind === 'join'
    ? `the work of task ${task} on ${namesText(items)} stays a commit of its own, because it builds on another commit`
    : `the history keeps the work that task ${task} has undone, because other commits build on it`;
}

/** Whether a backlog has merged work since its last delivery, and yet would deliver no change. */
export async function changesNothing(result: HeldResult, { goal, landedPart }: RunJson): Promise<boolean> {
  if (goal?.items === undefined || result.edit !== undefined) return false;
  const [{ head }, work] = [await result.read(), await result.work()];
  // Whatever a coder has left of the removed work was judged by no one.
  if (goal.isUndone && work.continued.length === 0) return true;
  const target = work.origin.base;
  if (target === null) return false;
  const { baseTips } = await result.port.divideResult(result.place, { head, target }, work);
  // An earlier commit of a landed part may have work that was taken out before the landing, and is back now.
  const latest = baseTips.filter((id) => id === head || id === landedPart?.commit || !work.landed?.has(id));
  for (const start of landedPart === undefined ? [target, ...baseTips] : latest)
    if (await result.port.haveSameFiles(result.place, [head, start])) return true;
  return false;
}
