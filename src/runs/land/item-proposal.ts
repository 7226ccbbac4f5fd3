/** Delivers a backlog as one pull request for each item. It can be repeated after any failure. */

import { SwarmError } from '#base/errors/errors.ts';
import { sleep } from '#base/time/abortable-wait.ts';
import { present } from '#base/values/present.ts';
import type { ItemPull } from '#domain/item/pulls.ts';
import { type DeliveryRefusal, stopsNights } from '#domain/run/run-result.ts';
import { ownPullsIn } from '#integrations/forges.ts';
import type { Delivery, PullChange } from '#views/landing-outcome.ts';
import { isMergedInto } from '#work/git/place.ts';
import { writePauseOf } from '../record/forge-pace.ts';
import { fetchPullBranch } from '../result/pull-branch.ts';
import { describeItemPull } from '../result/result-work.ts';
import { failedAt, type Noted, type StepOptions, tryHolding } from './landing-steps.ts';
import { publish } from './publish.ts';
import { type ProposedBacklog, type PullOrder, planPullOrders } from './pull-orders.ts';

/** Opens, updates and closes the pull requests of the items. Undefined if there is none, and no item is ready for one. */
export async function proposeItems(
  options: StepOptions,
  backlog: ProposedBacklog,
): Promise<Noted<Delivery> | undefined> {
  const sender = new PullSender(options, backlog);
  const { notices, value } = await tryHolding(options, async (held) => {
    const missing = await held.findMissingRevert({ commit: (await held.read()).head, beyond: [] });
    return missing ?? planPullOrders(options, held, { ...backlog, send: (order) => sender.send(order) });
  });
  if (value.kind !== 'ordered') return { notices, value: await failedAt('open', value, options) };
  for (const order of value.orders) await sender.send(order);
  const delivery = await sender.conclude(value.failures);
  return delivery && { notices, value: delivery };
}

/** Executes orders one at a time. One that fails does not stop the others. An interrupt does, and so does the loss of the run. */
class PullSender {
  readonly #options: StepOptions;
  readonly #backlog: ProposedBacklog;
  /** The first change of each pull request, by its branch, with the items that it has now. */
  readonly #changes = new Map<string, PullChange>();
  readonly #failures = new Map<string, string>();
  #isOutage = false;
  #refused: DeliveryRefusal | undefined;
  #stop: Delivery | undefined;
  #latest: Promise<unknown> | undefined;

  constructor(options: StepOptions, backlog: ProposedBacklog) {
    this.#options = options;
    this.#backlog = backlog;
  }

  /** Returns the record of the pull request, which has a `url` if it is open. */
  send(order: PullOrder): Promise<ItemPull> {
    const { context, signal } = this.#options;
    const turn = this.#latest?.then(() => sleep(writePauseOf(context.environment), signal));
    const sent = Promise.resolve(turn).then(() => this.#execute(order));
    this.#latest = Promise.allSettled([sent]);
    return sent;
  }

  /** The outcome of all orders. `unplaced` has a line for each group without one. */
  async conclude(unplaced: readonly string[]): Promise<Delivery | undefined> {
    if (this.#stop !== undefined) return this.#stop;
    const [changes, failures] = [[...this.#changes.values()], [...unplaced, ...this.#failures.values()]];
    const { pulls = [] } = await this.#options.store.run();
    const url = [...changes, ...pulls].find((one) => one.url !== undefined)?.url;
    const cause = { isOutage: this.#isOutage, ...present({ refused: this.#refused }) };
    if (url !== undefined) return { kind: 'proposed', change: 'updated', url, items: { changes, failures, ...cause } };
    return failures.length === 0
      ? undefined
      : failedAt('push', { kind: 'error', reason: failures.join('\n'), ...cause }, this.#options);
  }

  async #execute({ change, isReplaced, pull }: PullOrder): Promise<ItemPull> {
    if (this.#stop !== undefined) return pull;
    if (change === 'opened') await this.#record(pull.branch, pull);
    const sent = await send(this.#options, { change, pull }, this.#backlog);
    const { branch, items } = pull;
    if (sent.kind === 'proposed' && isReplaced) {
      this.#changes.delete(branch);
      this.#failures.delete(branch);
      await this.#record(branch, undefined);
    } else if (sent.kind === 'proposed') {
      this.#changes.set(branch, { change, ...this.#changes.get(branch), items, url: sent.url });
      this.#failures.delete(branch);
      await this.#record(branch, { ...pull, url: sent.url });
      return { ...pull, url: sent.url };
    } else if (sent.kind === 'blocked' && sent.refusal.kind === 'error') {
      this.#failures.set(branch, `${items.join(', ') || branch}: ${sent.refusal.reason}`);
      this.#isOutage ||= sent.refusal.isOutage === true;
      if (!stopsNights(this.#refused)) this.#refused = sent.refusal.refused ?? this.#refused;
    } else this.#stop = sent;
    return pull;
  }

  async #record(branch: string, pull: ItemPull | undefined): Promise<void> {
    const { store } = this.#options;
    const { pulls = [] } = await store.run();
    const byBranch = new Map<string, ItemPull | undefined>(pulls.map((one) => [one.branch, one])).set(branch, pull);
    await store.recordPulls([...byBranch.values()].filter((one) => one !== undefined));
  }
}

function send(options: StepOptions, { change, pull }: PullOrder, { plan, work }: ProposedBacklog): Promise<Delivery> {
  const { signal, worktrees } = options;
  const { prePush, repository, root, run } = worktrees;
  const { branch, commits, url = '' } = pull;
  return publish(options, async (opener, confirm) => {
    if (signal.aborted) throw new SwarmError('STOPPED', 'interrupted');
    const commit = commits.at(-1)?.to ?? '';
    const described = { ...work, pull: await describeItemPull(worktrees, pull) };
    const push = { confirm, place: { repository, root, run, head: commit }, prePush, signal };
    if (change === 'closed') {
      await confirm();
      // Without a record that says why, another clone would take the closing for a rejection. Nothing is pushed.
      if (pull.isWithdrawn) await opener.add({ ...push, ...plan, branch, commit, tip: commit, work: described });
      await (await ownPullsIn(worktrees, { signal })).close(branch);
      return { change: 'updated', url };
    }
    const tip = change === 'updated' ? await fetchPullBranch(worktrees, { ...plan, branch }, signal) : undefined;
    if (tip === undefined) return opener.open({ ...described, ...push, plan });
    // `add` takes a tip that the commit lacks for one with the same changes.
    if (!(await isMergedInto(worktrees, tip.commit, commit)))
      throw new SwarmError('WRONG_STATE', `${tip.name} has moved while its update was being verified`);
    return opener.add({ ...push, ...plan, branch, commit, tip: tip.commit, work: described });
  });
}
