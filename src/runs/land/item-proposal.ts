/** Delivers a backlog as one pull request for each item. It can be repeated after any failure. */

import { SwarmError } from '#base/errors/errors.ts';
import { sleep } from '#base/time/abortable-wait.ts';
import { ownPullsIn } from '#integrations/forges.ts';
import type { Delivery, PullChange } from '#views/landing-outcome.ts';
import { isMergedInto } from '#work/git/place.ts';
import { writePauseOf } from '../prepare/follow-options.ts';
import { fetchPullBranch } from '../result/pull-branch.ts';
import { describeItemPull } from '../result/result-work.ts';
import { attempt, failedAt, type Noted, type StepOptions } from './landing-steps.ts';
import { publish } from './publish.ts';
import { type ProposedBacklog, type PullOrder, type PullOrders, planPullOrders } from './pull-orders.ts';

/** Opens, updates and closes the pull requests of the items. Undefined if there is none, and no item is ready for one. */
export async function proposeItems(
  options: StepOptions,
  backlog: ProposedBacklog,
): Promise<Noted<Delivery> | undefined> {
  const { notices, value } = await attempt(options, async (held) => {
    const missing = await held.findMissingRevert({ commit: (await held.read()).head, beyond: [] });
    return missing ?? planPullOrders(options, held, backlog);
  });
  const delivery = await (value.kind === 'ordered'
    ? sendAll(options, value, backlog)
    : failedAt('open', value, options));
  return delivery && { notices, value: delivery };
}

/** Carries out the orders. One that fails does not stop the others. An interrupt does, and so does the loss of the run. */
async function sendAll(
  options: StepOptions,
  planned: PullOrders,
  backlog: ProposedBacklog,
): Promise<Delivery | undefined> {
  const { context, signal, store } = options;
  const pulls = new Map(planned.known.map((pull) => [pull.branch, pull]));
  const record = (pull: PullOrder['pull']): Promise<void> =>
    store.recordPulls([...pulls.set(pull.branch, pull).values()]);
  const [changes, failures] = [[] as PullChange[], [...planned.failures]];
  let isOutage = false;
  for (const [at, { change, pull }] of planned.orders.entries()) {
    if (at > 0) await sleep(writePauseOf(context.environment), signal);
    if (change === 'opened') await record(pull);
    const sent = await send(options, { change, pull }, backlog);
    if (sent.kind === 'proposed') {
      await record({ ...pull, url: sent.url });
      changes.push({ change, items: pull.items, url: sent.url });
    } else if (sent.kind === 'blocked' && sent.refusal.kind === 'error') {
      failures.push(`${pull.items.join(', ') || pull.branch}: ${sent.refusal.reason}`);
      isOutage ||= sent.refusal.isOutage === true;
    } else return sent;
  }
  const url = [...changes, ...pulls.values()].find((one) => one.url !== undefined)?.url;
  if (url !== undefined) return { kind: 'proposed', change: 'updated', url, items: { changes, failures, isOutage } };
  return failures.length === 0
    ? undefined
    : failedAt('push', { kind: 'error', reason: failures.join('\n'), isOutage }, options);
}

function send(options: StepOptions, { change, pull }: PullOrder, { plan, work }: ProposedBacklog): Promise<Delivery> {
  const { signal, worktrees } = options;
  const { prePush, repository, root, run } = worktrees;
  const { branch, commits, url = '' } = pull;
  return publish(options, async (opener, confirm) => {
    if (signal.aborted) throw new SwarmError('STOPPED', 'interrupted');
    if (change === 'closed') {
      await confirm();
      await (await ownPullsIn(worktrees, { signal })).close(branch);
      return { change: 'updated', url };
    }
    const commit = commits.at(-1)?.to ?? '';
    const described = { ...work, pull: await describeItemPull(worktrees, pull) };
    const push = { confirm, place: { repository, root, run, head: commit }, prePush, signal };
    const tip = change === 'updated' ? await fetchPullBranch(worktrees, { ...plan, branch }, signal) : undefined;
    if (tip === undefined) return opener.open({ ...described, ...push, plan });
    // `add` takes a tip that the commit lacks for one with the same changes.
    if (!(await isMergedInto(worktrees, tip.commit, commit)))
      throw new SwarmError('WRONG_STATE', `${tip.name} has moved while its update was being verified`);
    return opener.add({ ...push, ...plan, branch, commit, tip: tip.commit, work: described });
  });
}
