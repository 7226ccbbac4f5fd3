/** Compares a result with the pull requests of its items, and prepares what they lack. The caller holds the merge queue. */

import { SwarmError } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { shortened } from '#base/values/text.ts';
import type { ItemPull } from '#domain/item/pulls.ts';
import { type OwnPulls, ownPullsIn } from '#integrations/forges.ts';
import type { Work } from '#integrations/pull-request/description.ts';
import type { PullRequestPlan } from '#integrations/pull-request/port.ts';
import type { PullChange } from '#views/landing-outcome.ts';
import { itemBranch, resultBranch, toRemoteBranch } from '#work/git/place.ts';
import { readLog } from '#work/worktree/record/task-commits.ts';
import { fetchBase } from '../result/landing-base.ts';
import { fetchPullBranch } from '../result/pull-branch.ts';
import { findHeldBack } from './held-back.ts';
import type { HeldResult } from './held-result.ts';
import { openTrials } from './item-trials.ts';
import type { StepOptions } from './landing-steps.ts';
import { isPlaced, nameGroups, type PlacedGroup, settleGroups } from './needed-groups.ts';
import { groupWork, type ResultFacts, whyHeldBack } from './work-groups.ts';

export interface ProposedBacklog extends Pick<ResultFacts, 'isFinal'> {
  readonly plan: PullRequestPlan;
  readonly work: Work & Pick<ResultFacts, 'goal'>;
}

/** A change to a pull request. `pull` is its record after that. */
export interface PullOrder extends Pick<PullChange, 'change'> {
  readonly pull: ItemPull;
  /** Present if it is closed because its work moves to another. Its record is then dropped. */
  readonly isReplaced?: true;
}

export interface PullOrders {
  readonly kind: 'ordered';
  readonly orders: readonly PullOrder[];
  /** One line for each group that cannot be proposed. */
  readonly failures: readonly string[];
}

/**
 * Copies and verifies the new work. Passes each new pull request to `send` as soon as it is ready, and returns the other orders.
 *
 * @throws SwarmError as `HeldResult.verify`; BAD_INPUT if GitHub or git fails.
 */
export async function planPullOrders(
  options: StepOptions,
  held: HeldResult,
  { isFinal, plan, send, work }: ProposedBacklog & { send(order: PullOrder): Promise<ItemPull> },
): Promise<PullOrders> {
  const { signal, store, worktrees } = options;
  if (held.edit !== undefined) held.notify(`your changes to ${resultBranch(worktrees.run)} are in no pull request`);
  if (worktrees.withBase === true)
    held.notify('ignoring --with-base: the pull request of an item never includes the base');
  const [run, { continued, origin }, { head }] = [await store.run(), await held.work(), await held.read()];
  const recorded = [run, ...continued].reverse().flatMap((one) => one.pulls ?? []);
  const pulls = await readStates([...new Map(recorded.map((pull) => [pull.branch, pull])).values()], {
    ...options,
    plan,
  });
  const chain = await readLog(worktrees, ['--first-parent', '--reverse', head, `^${origin.base}`]);
  const { reasons: heldBack } = await findHeldBack(options, work);
  const facts = { ...work, chain: chain.map(({ id }) => id), heldBack, isFinal, plan, pulls, runId: run.id };
  const { groups, withdrawn } = groupWork(facts);
  const known = [...pulls.keys()].filter((pull) => pull.url !== undefined || !withdrawn.includes(pull));
  if (recorded.length > 0) await store.recordPulls(known);
  const target = await fetchBase(worktrees, plan, signal);
  if (target === undefined) throw new SwarmError('BAD_INPUT', `${plan.remote} has no branch ${plan.base}`);
  const trials =
    groups.some(({ isDue }) => isDue) && (await openTrials(held, { chain, plan, pulls: known, signal, target }));
  const taken = new Set([...pulls.keys()].map(({ branch }) => branch));
  const tried = trials ? await settleGroups(groups, trials, (group) => send(toOrder(group, facts, taken))) : [];
  const orders = new Map<string, PullOrder>();
  const add = (order: PullOrder) => orders.set(order.pull.branch, order);
  const barred = known.filter((pull) => pull.url === undefined && whyHeldBack(pull.items, facts));
  for (const pull of known) {
    if (withdrawn.includes(pull)) add({ change: 'closed', pull: { ...pull, isWithdrawn: true } });
    else if (pull.url === undefined && !barred.includes(pull)) add({ change: 'opened', pull });
  }
  const placed = tried.filter(isPlaced);
  // Closing comes first, so that an interruption cannot leave an item in two pull requests.
  for (const pull of placed.flatMap(({ replaces = [] }) => replaces)) add({ change: 'closed', isReplaced: true, pull });
  for (const group of placed) add(toOrder(group, facts, taken));
  const behind = tried.filter(({ pulls: own, start = target.commit }) => own.length === 0 && start !== target.commit);
  if (behind.length > 0)
    held.notify(
      `${nameGroups(behind)} did not work with the new commits of ${target.name}, so that branch starts before them`,
    );
  const failures = tried.flatMap(({ trial, ...group }) =>
    trial && 'failure' in trial ? `${nameGroups([group])}: ${trial.failure}` : [],
  );
  failures.push(...barred.map(({ items }) => `${items.join(', ')}: it ${whyHeldBack(items, facts)}`));
  return { kind: 'ordered', orders: [...orders.values()], failures };
}

/** The state of each pull request. One that was only pushed counts as open, and one that was not even pushed is left out. */
async function readStates(
  pulls: readonly ItemPull[],
  { plan, signal, worktrees }: StepOptions & Pick<ProposedBacklog, 'plan'>,
): Promise<ResultFacts['pulls']> {
  const states = new Map<ItemPull, 'CLOSED' | 'MERGED' | 'OPEN'>();
  let forge: OwnPulls | undefined;
  for (const pull of pulls) {
    forge ??= await ownPullsIn(worktrees, { signal });
    const found = await forge.findLatest(pull.branch);
    if (found !== undefined) states.set({ url: found.url, ...pull }, found.state);
    else if (pull.url ?? (await fetchPullBranch(worktrees, { ...plan, ...pull }, signal))) states.set(pull, 'OPEN');
  }
  return states;
}

/** The order for a group that has passed. `taken` has the branches that are in use, and gains a new one. */
function toOrder(
  { names, pulls: [before], reasons = [], trial }: PlacedGroup,
  { goal, plan, runId }: ResultFacts & Pick<ProposedBacklog, 'plan'>,
  taken: Set<string>,
): PullOrder {
  const items = goal.items?.flatMap(({ id }) => (names.includes(id) ? id : [])) ?? [];
  const stem = toRemoteBranch(itemBranch(runId, items[0] ?? names[0] ?? ''), plan);
  let branch = stem;
  for (let number = 2; taken.has(branch); number += 1) branch = `${stem}-${number}`;
  taken.add(before?.branch ?? branch);
  const added = reasons.flatMap(({ statedIn, text }) => (before && statedIn === before.branch ? [] : text));
  const reason = shortened([before?.reason ?? [], added].flat().join(' '), MAX_LINE_CHARS) || undefined;
  const commits = [...(before?.commits ?? []), ...trial.copies];
  return {
    change: before?.url ? 'updated' : 'opened',
    pull: { branch, ...before, items, commits, ...present({ reason }) },
  };
}
