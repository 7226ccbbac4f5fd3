/**
 * Pushes the checked result of a backlog just before its run closes. A closed run takes no more tasks, so only now can an item
 * that the remote refuses be taken out, and the rest be checked again. The delivery then finds its branch in the remote.
 */

import { SwarmError } from '#base/errors/errors.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';
import { hasWorkToLand, isAtRest } from '#domain/goal/scope.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import { pullRequestOf } from '#domain/run/run.ts';
import { publish, refusalOf } from '#integrations/pull-request/push.ts';
import { resultBranch, toRemoteBranch } from '#work/git/place.ts';
import { readBranchPrefix } from '../config/forge.ts';
import { mergedSpecs } from '../read/run-store.ts';
import { hostWaitOptions } from '../record/host-wait.ts';
import { settingsOf } from '../record/settings.ts';
import { fetchBase } from '../result/landing-base.ts';
import { continuedRuns, describedWork } from '../result/result-work.ts';
import { changesNothing, foldResult } from './final-history.ts';
import { damageRefusal, proposalRefusal } from './landing-rule.ts';
import { baseLackedBy, type Noted, type StepOptions, tryHolding } from './landing-steps.ts';
import { whyNotOpened } from './proposal.ts';

/** `pushed` is the commit that the remote has accepted, and `refusal` what it has said about content that it refuses. */
type EarlyPush = Partial<Record<'pushed' | 'refusal', string>>;

/** Pushes only what the delivery would push unchanged. Any other case, and any other failure, is left to the delivery. */
export async function pushEarly(options: StepOptions): Promise<Noted<EarlyPush>> {
  const { by, context, run, signal, store, worktrees } = options;
  const plan = worktrees.pullRequest;
  if (plan === undefined || !(await isFirstPushDue(options))) return { notices: [], value: {} };
  const { notices, value: commit } = await tryHolding(options, async (held) => {
    const base = await fetchBase(worktrees, plan, signal);
    // The delivery decides whether the user's unpushed commits may be published.
    if (base === undefined || (await baseLackedBy(options, base)).length > 0) return undefined;
    if (await whyNotOpened(options, held, { beyond: [base], work: await describedWork(context, store) }))
      return undefined;
    // A task that a user has added meanwhile may have been merged.
    if (!(await isFirstPushDue(options))) return undefined;
    await foldResult(held, store);
    return (await changesNothing(held, await store.run())) ? undefined : (await held.read()).head;
  });
  if (typeof commit !== 'string') return { notices, value: {} };
  const confirm = async (): Promise<void> => {
    if (proposalRefusal(by.kind, run.fence, await store.run())) throw new SwarmError('STOPPED', 'interrupted');
  };
  try {
    const branchPrefix = await readBranchPrefix(context, settingsOf(context.project, run));
    const ref = `refs/heads/${toRemoteBranch(resultBranch(run.id), { branchPrefix })}`;
    const push = { commit, confirm, prePush: worktrees.prePush, ref, remote: plan.remote, signal };
    await waitOutOutage(() => publish(worktrees, push), hostWaitOptions(options));
    return { notices, value: { pushed: commit } };
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    return { notices, value: refusalOf(error) === 'work' ? { refusal: error.message } : {} };
  }
}

/** Whether the run is about to open one pull request on GitHub, with a history from which an item can be dropped. */
async function isFirstPushDue({ by, context, signal, store, worktrees }: StepOptions): Promise<boolean> {
  const { prPerItem, pullRequest } = worktrees;
  if (signal.aborted || prPerItem || pullRequest?.forge === 'gitlab') return false;
  const [run, tasks] = [await store.run(), await store.tasks()];
  const [continued] = await continuedRuns(context, run);
  // The merge queue of a shared run has pushed each commit already.
  if (run.sharing ?? pullRequest?.branch ?? pullRequestOf(run) ?? run.landedPart ?? continued) return false;
  if (run.goal?.unfinished === undefined || !hasWorkToLand(tasks) || !isAtRest(run, tasks)) return false;
  if (!goalStanding(run.goal).mayLand || damageRefusal(by.kind, run.goal, {})) return false;
  return (await mergedSpecs(store)).some(({ worktree }) => worktree?.commitPerItem);
}
