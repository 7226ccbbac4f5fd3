/** Updates the pull requests of the items of earlier nights that conflict with their base, and that no one follows. */

import { ifSwarmError, messageOf, SwarmError } from '#base/errors/errors.ts';
import { budgetedUsage, hasEnded, limitsOfRun } from '#domain/run/run.ts';
import { exhaustion, limitsLeft } from '#domain/task/usage.ts';
import { forgeFor, ownPullsIn } from '#integrations/forges.ts';
import { sumOf } from '#views/whole-cost.ts';
import { isItemBranch } from '#work/git/place.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import { hostLandingRun } from '../act/landing-run.ts';
import type { RunHost } from '../host/run-options.ts';
import { Project } from '../project/project.ts';
import type { NamedRun } from '../project/run.ts';
import { outgoingFilter } from '../read/outgoing-filter.ts';
import type { RunContext } from '../record/context.ts';
import { journalOf, NO_TRIES } from '../record/follow-journal.ts';
import { settingsOf } from '../record/settings.ts';
import { fetchPullBase, fetchPullBranch } from '../result/pull-branch.ts';
import { mergeBaseInto } from './base-merge.ts';
import { bareFacts } from './policy.ts';
import { planRepairRun } from './repair-run.ts';

type Host = Pick<RunHost, 'onEvent' | 'signal'>;

/** Updates one after the other, and reports each as an event. A failure is a warning, and does not stop the others. */
export async function updateEarlierPulls(context: RunContext, host: Host): Promise<void> {
  const { onEvent, signal } = host;
  const warnOf = (subject: string) => (error: unknown) => {
    ifSwarmError(error);
    if (!signal.aborted) onEvent({ type: 'warning', text: `cannot update ${subject}: ${messageOf(error)}` });
  };
  const update = async (): Promise<void> => {
    const repository = await findRepository(context.cwd);
    const open = await (await ownPullsIn({ repository }, { signal })).listOwn();
    const runs = await new Project(context).runs();
    for (const { headRefName: branch, url } of open.filter(({ headRefName }) => isItemBranch(headRefName))) {
      const run = runs.findLast(({ record }) => record.pulls?.some((pull) => pull.branch === branch));
      if (run === undefined)
        onEvent({ type: 'warning', text: `${url} is not kept up to date, because this clone lacks its run` });
      else if (run.record.follow?.state !== 'following' && !signal.aborted)
        await updatePull(run, { host, url }).catch(warnOf(url));
    }
  };
  await update().catch(warnOf('the pull requests of earlier nights'));
}

async function updatePull(run: NamedRun, { host, url }: { readonly host: Host; readonly url: string }): Promise<void> {
  const { context, record } = run;
  const { onEvent, signal } = host;
  const { sharesBudget = false, worktrees } = settingsOf(context.project, record);
  if (worktrees?.pullRequest === undefined) return;
  const { pullRequest, repository, root } = worktrees;
  const [place, { remote }] = [{ repository, root, run: record.id }, pullRequest];
  const openFilter = outgoingFilter(context, run, repository);
  const forge = await forgeFor(repository, { url, id: undefined }, { openFilter, onRetry: context.warn, signal });
  const pull = await forge.read();
  const { commit: base, name } = pull.base;
  // A push would take it out of GitHub's merge queue.
  if (pull.state !== 'open' || pull.mergeability === 'queued' || base === undefined) return;
  if ((await fetchPullBranch(place, { ...pull, remote }, signal))?.commit !== pull.head) return;
  await fetchPullBase(place, pull.base, { remote, signal });
  const outcome = await mergeBaseInto(run, { place, pull, remote, signal });
  if (outcome === 'needless') return;
  if (outcome === 'needs-agent') {
    const later = (await new Project(context).runs()).flatMap(({ record: other }) => {
      const { continues, pullRequest: target } = settingsOf(context.project, other).worktrees ?? {};
      return continues?.includes(record.id) && target?.branch !== undefined ? { ...other, branch: target.branch } : [];
    });
    const open = later.find(({ branch, state }) => branch === pull.branch && !hasEnded(state));
    if (open !== undefined)
      throw new SwarmError('WRONG_STATE', `run ${open.id} works on it; see "raft-manager runs show ${open.id}"`);
    const [limits, used] = [
      journalOf(record)?.budget ?? limitsOfRun(record),
      sumOf([record, ...later].map(budgetedUsage)),
    ];
    const reached = exhaustion(used, limits);
    if (reached !== undefined)
      throw new SwarmError(
        'BUDGET_EXHAUSTED',
        `it needs an agent, and run ${record.id} has used ${reached}; to go on: raft-manager runs follow ${record.id} --budget-usd N`,
      );
    const journal = {
      pullRequestId: pull.id,
      bots: [],
      budget: limits,
      sharesBudget,
      rounds: [],
      answers: {},
      tries: NO_TRIES,
    };
    const work = { checks: [], comments: [], hasConflict: true };
    const { planned } = await planRepairRun({
      facts: bareFacts(pull, journal),
      forge,
      range: { head: pull.head, base },
      remote,
      run,
      work,
    });
    const { run: repair } = await hostLandingRun(planned, context, { ...host, budget: limitsLeft(limits, used) });
    if (repair.state !== 'finished' || repair.result?.pullRequest == null)
      throw new SwarmError('WRONG_STATE', `its conflict remains; see "raft-manager runs show ${repair.id}"`);
  }
  onEvent({ type: 'verify-output', text: `merged ${name} into ${url}, which conflicted with it\n` });
}
