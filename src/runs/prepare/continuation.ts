/** Plans a run with one task that continues the result of an ended run. Only that result may be fetched, and no process is started. */

import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { SubmitCommand, TaskSpec } from '#domain/commands/command.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import { isItemAnswer } from '#domain/item/item.ts';
import type { ItemPull } from '#domain/item/pulls.ts';
import { hasEnded, limitsOfRun, type RunJson } from '#domain/run/run.ts';
import type { UsageLimits } from '#domain/task/usage.ts';
import { ownPullsIn } from '#integrations/forges.ts';
import { toolNamed } from '#integrations/import/tool.ts';
import { readRejectedIssues } from '#integrations/issues/open-proposals.ts';
import { resultComments } from '#prompts/passages.ts';
import { newClusterId, withBudget } from '#swarm/data-dir/roster.ts';
import { newRunKey, type RunWorktrees } from '#swarm/data-dir/run-folder.ts';
import { isResultEmpty } from '#views/run-result.ts';
import { commitOf, type RunPlace, resultBranch, resultTip } from '#work/git/place.ts';
import { checkRepository } from '#work/worktree/checkout/check.ts';
import { usableRoot } from '#work/worktree/checkout/worktree-root.ts';
import { hasLandedIn } from '#work/worktree/result/later-base.ts';
import { Catalog } from '../read/catalog.ts';
import { readOrigins } from '../read/later-reverts.ts';
import type { RunContext } from '../record/context.ts';
import { type RunSettings, settingsOf } from '../record/settings.ts';
import { fetchBase } from '../result/landing-base.ts';
import { ownPullRequest, readProposedWork } from '../result/proposed-work.ts';
import { fetchPullBranch, firstWithWork } from '../result/pull-branch.ts';
import { continuedRuns, readResultMessages } from '../result/result-work.ts';
import { fetchRunResult } from '../result/shared-result.ts';
import { checkFurtherWorkers, choosePushUnfinished } from '../submit/sharing.ts';
import { checkStrict } from '../submit/strict-checks.ts';
import { runName } from '../submit/worktree-plan.ts';
import type { PlannedRun } from './plan.ts';

/**
 * Plans a run in which the task `spec` continues the result of `run`. The new run has the settings of `run`, and keeps
 * its target unless that would deliver other work than the user expects. With `pull`, it continues only that pull request.
 *
 * @throws SwarmError BAD_INPUT if the executor or a variable is not available, or the task is invalid; WRONG_STATE if
 *   the repository has no commit to start from; DISK_FULL; SANDBOX_UNAVAILABLE.
 */
export async function planContinuation(
  context: RunContext,
  spec: TaskSpec,
  run: RunJson,
  pull?: ItemPull,
): Promise<PlannedRun> {
  const name = runName(`${spec.id}.yaml`, new Date());
  const planned = { ...(await planLaterRun(context, run, [spec])), name };
  if (spec.worktree === undefined) return { ...planned, tasks: validated([spec]) };
  const { pullRequest: stored, withBase, ...place } = await placeAfter(context, run);
  await fetchRunResult(context, run);
  const itemPlan = place.prPerItem && stored?.branch === undefined ? stored : undefined;
  const onForge = await (itemPlan
    ? baseOfItem({ ...place, run: run.id }, { plan: itemPlan, pull, spec })
    : baseOnForge(run, { ...place, run: run.id }, stored));
  const proposed = (onForge ?? itemPlan) === undefined ? await findLatestProposal(context, run) : run;
  const latest = onForge ? run : await findLatestRevert(context, { origin: run, run: proposed });
  const { base, isResult } =
    onForge ??
    (await baseAfterDecision(
      proposed,
      { ...place, run: proposed.id },
      { pullRequest: itemPlan ? undefined : stored, spec },
    )) ??
    (await baseAfter(latest, { ...place, run: latest === run ? spec.worktree.run : latest.id }, stored));
  const pullRequest = onForge?.pullRequest ?? stored;
  await checkRepository(place.repository, { base, worktrees: usableRoot(place.repository, place.root) });
  const target = keepsTarget(context, run) ? { into: run.into ?? undefined, pullRequest } : {};
  const inherited = isResult
    ? { continues: [...(await continuedRuns(context, latest)), latest.id], withBase }
    : { continues: [] };
  return {
    ...planned,
    settings: {
      ...planned.settings,
      worktrees: { ...place, ...present({ ...inherited, pullRequest: target.pullRequest }) },
    },
    tasks: validated([{ ...spec, worktree: { ...spec.worktree, run: name, base } }]),
    base,
    ...present({ into: target.into }),
  };
}

/** The latest run that has added work to the pull request of `run`, or else `run`. A result without that work would open a second one. */
async function findLatestProposal(context: RunContext, run: RunJson): Promise<RunJson> {
  const url = run.result?.pullRequest;
  const runs = url == null ? [] : (await new Catalog(context).runs()).map((entry) => entry.run);
  const later = runs.find(
    (other) =>
      other.result?.pullRequest === url &&
      !isResultEmpty(other) &&
      settingsOf(context.project, other).worktrees?.continues?.includes(run.id),
  );
  if (later !== undefined) await fetchRunResult(context, later);
  return later ?? run;
}

/** The latest ended run that has added a revert of work in `origin` to the result of `run`, or else `run`. */
async function findLatestRevert(
  context: RunContext,
  { origin, run }: Record<'origin' | 'run', RunJson>,
): Promise<RunJson> {
  const first = readOrigins(origin).revertsIn ?? origin.key;
  const later = (await new Catalog(context, 'reachable').runs()).find(({ run: other }) => {
    const { revertsIn, worktrees } = readOrigins(other);
    const hasRevert = revertsIn === first && hasEnded(other.state) && (other.queue?.head ?? other.base) !== other.base;
    return hasRevert && worktrees?.continues?.includes(run.id);
  })?.run;
  if (later !== undefined) await fetchRunResult(context, later);
  return later ?? run;
}

const EARLIER_MESSAGES =
  'Users sent these messages during the earlier work. They override its goal and prompts, so what they asked for must stay, unless this task asks otherwise.';

/**
 * A new run with the workers, messages and settings of `run`, but without its branches. It does not follow a pull request.
 * Its `budget` defaults to the one that `run` had last.
 *
 * @throws SwarmError BAD_INPUT if the executor or a variable of `specs` is not available; SANDBOX_UNAVAILABLE.
 */
export async function planLaterRun(
  context: RunContext,
  run: RunJson,
  specs: readonly TaskSpec[],
  budget: UsageLimits = limitsOfRun(run),
): Promise<Pick<PlannedRun, 'attachments' | 'changed' | 'key' | 'settings'>> {
  const settings = settingsOf(context.project, run);
  const messagesFrom = [...new Set([...(settings.messagesFrom ?? []), ...(await continuedRuns(context, run)), run.id])];
  return planRunWith(context, { ...settings, messagesFrom }, specs, budget);
}

/** A new run with the workers and messages of `settings`, but without their branches. @throws as `planLaterRun` */
export async function planRunWith(
  context: RunContext,
  settings: RunSettings,
  specs: readonly TaskSpec[],
  budget: UsageLimits = {},
): ReturnType<typeof planLaterRun> {
  const { environment, project } = context;
  const {
    messagesFrom = [],
    follow: _follow,
    itemsOf: _itemsOf,
    planning: _planning,
    revertsIn: _revertsIn,
    roster: earlier,
    worktrees,
    ...rest
  } = settings;
  await checkFurtherWorkers({ environment, project }, settings, specs);
  await checkStrict(specs, { environment, repository: worktrees?.repository });
  const key = newRunKey();
  const roster = {
    ...withBudget(earlier, budget),
    name: key,
    clusterId: newClusterId(),
    createdAt: new Date().toISOString(),
  };
  const [attachments] = resultComments(await readResultMessages(context, messagesFrom), EARLIER_MESSAGES);
  // Pushing that was only the default of `run` stops if the repository has a pre-commit hook by now.
  const given = rest.pushUnfinished === false ? false : rest.isPushRequested;
  const { pushUnfinished } = await choosePushUnfinished(given, settings, context.warn);
  const later = { ...rest, ...(pushUnfinished === false && { pushUnfinished }), messagesFrom, roster };
  return { key, ...present({ attachments }), changed: [], settings: later };
}

type PullRequestPlan = NonNullable<RunWorktrees['pullRequest']>;

/**
 * Chooses the base of a run that continues one with a pull request; undefined for other runs. A followed pull request
 * has repairs that the result lacks, so later work starts on its branch. After the merge, when the result is deleted,
 * later work starts on the base of the pull request.
 */
async function baseOnForge(
  { follow, id, queue, result }: RunJson,
  place: RunPlace,
  stored: PullRequestPlan | undefined,
): Promise<{ readonly base: string; readonly isResult: boolean; readonly pullRequest: PullRequestPlan } | undefined> {
  const { base, branch, remote } = follow ?? stored ?? {};
  if (base === undefined || branch === undefined || remote === undefined) return undefined;
  if (follow?.state === 'closed' || result?.into != null) return undefined;
  const tip = follow?.state === 'merged' ? undefined : await fetchPullBranch(place, { branch, remote });
  const onRemote = await fetchBase(place, { base, remote }, new AbortController().signal);
  const head = await commitOf(place, tip?.commit ?? follow?.head ?? queue?.head ?? 'HEAD');
  const merged = head === undefined ? onRemote?.commit : await firstWithWork(place, head, [onRemote?.commit]);
  if (merged !== undefined) return { base: merged, isResult: false, pullRequest: { remote, base } };
  if (tip !== undefined) return { base: tip.commit, isResult: true, pullRequest: { remote, base, branch } };
  const cause = `${remote}/${base} lacks the work of its pull request, and ${branch} is gone`;
  throw new SwarmError('WRONG_STATE', `cannot continue run ${id}: ${cause}; push the work there, or start a new run`);
}

/**
 * Chooses the base of a run that continues one with `prPerItem`: the branch of `pull` while that is open, and else the target,
 * as for the answer to an item. Undefined for other work, such as a revert, which continues the whole result.
 *
 * @throws SwarmError WRONG_STATE if `pull` is closed, or its branch is gone.
 */
async function baseOfItem(
  place: RunPlace,
  {
    plan,
    pull,
    spec,
  }: { readonly plan: PullRequestPlan; readonly pull: ItemPull | undefined; readonly spec: TaskSpec },
): ReturnType<typeof baseOnForge> {
  if (pull === undefined && !isItemAnswer(spec)) return undefined;
  const state = pull && (await (await ownPullsIn({ ...place, pullRequest: plan })).findLatest(pull.branch))?.state;
  if (state === 'CLOSED')
    throw new SwarmError(
      'WRONG_STATE',
      `${pull?.url} is closed; reopen it first, or comment on it to have the next night try again`,
    );
  const branch = state === 'OPEN' ? pull?.branch : undefined;
  const tip = await (branch
    ? fetchPullBranch(place, { ...plan, branch })
    : fetchBase(place, plan, new AbortController().signal));
  if (tip === undefined) throw new SwarmError('WRONG_STATE', `${plan.remote} has no branch ${branch ?? plan.base}`);
  return { base: tip.commit, isResult: branch !== undefined, pullRequest: { ...plan, ...present({ branch }) } };
}

/**
 * The base of the pull request of `run` if that is merged, also before the user has pulled it. Also if it was closed and `spec` answers an
 * item, which must not bring the rejected work back. Undefined without the remote.
 */
async function baseAfterDecision(
  run: RunJson,
  place: RunPlace,
  { pullRequest, spec }: { readonly pullRequest: PullRequestPlan | undefined; readonly spec: TaskSpec },
): Promise<{ readonly base: string; readonly isResult: boolean } | undefined> {
  const plan = ownPullRequest(present({ pullRequest }));
  if (plan === undefined || run.result?.pullRequest == null || run.queue == null) return undefined;
  const { head } = run.queue;
  const request = { plan, runs: [run], commits: [head], signal: new AbortController().signal };
  const { base } = (await readProposedWork(place, request).catch(ifSwarmError)) ?? {};
  // Git may have deleted the result since its branches were removed.
  const isMerged = base?.received.has(head) || (await commitOf(place, head)) === undefined;
  const gh = toolNamed('gh', place.repository);
  const isRejected =
    !isMerged && isItemAnswer(spec) && (await readRejectedIssues(gh, run.result.pullRequest).catch(ifSwarmError));
  return base && (isMerged || isRejected) ? { base: base.commit, isResult: false } : undefined;
}

/**
 * Whether a run that continues `run` delivers to the same target. It must not deliver work that the user has cancelled
 * or landed elsewhere, or that waits because of its goal.
 */
export function keepsTarget(context: Pick<RunContext, 'project'>, run: RunJson): boolean {
  const { goal, into, landedPart, queue, result, state } = run;
  if (result?.into != null) return result.into === into;
  // A backlog whose merged work has all landed, or that has none, brings nothing along.
  if (goal?.unfinished !== undefined && (isResultEmpty(run) || (landedPart && landedPart.commit === queue?.head)))
    return true;
  return state === 'finished' && goalStanding(goal).mayLand && withheldTarget(context, run) === undefined;
}

/**
 * The local branch that a finished run with a goal has not reached. A later run must not land there unasked, because it has no
 * tester, and the branch may have moved since the goal was checked.
 */
export function withheldTarget({ project }: Pick<RunContext, 'project'>, run: RunJson): string | undefined {
  const { follow, goal, into, result, state } = run;
  const { checkedCommit, mayLand } = goalStanding(goal);
  const hasCheckedWork = checkedCommit !== undefined && !isResultEmpty(run);
  if (goal?.unfinished !== undefined && isResultEmpty(run)) return undefined;
  if (state !== 'finished' || result?.into != null || (mayLand && !hasCheckedWork)) return undefined;
  const isFollowed = follow !== undefined && follow.state !== 'closed';
  return isFollowed || settingsOf(project, run).worktrees?.pullRequest !== undefined ? undefined : (into ?? undefined);
}

/** The worktree settings that a later run inherits. A run that had none gets the repository around `cwd`. */
async function placeAfter({ cwd, project }: RunContext, run: RunJson): Promise<NonNullable<RunSettings['worktrees']>> {
  const { worktrees } = settingsOf(project, run);
  if (worktrees === undefined) {
    const { repository, root } = await checkRepository(cwd);
    return { repository, root };
  }
  // Work that has landed on a local branch is continued there, because a pull request would publish that branch.
  const { pullRequest: _unused, ...local } = worktrees;
  return run.result?.into == null ? worktrees : local;
}

/**
 * Chooses the base of a later run: the tip of the branch that has received the result, also by a manual merge, squash
 * or rebase; otherwise the result itself. For a pull request, that branch is the fetched target.
 */
async function baseAfter(
  { id, into, result }: RunJson,
  place: RunPlace,
  pullRequest: PullRequestPlan | undefined,
): Promise<{ readonly base: string; readonly isResult: boolean }> {
  const target = result?.into ?? into;
  const tip = pullRequest
    ? (await fetchBase(place, pullRequest, new AbortController().signal))?.commit
    : ((target === null ? undefined : await commitOf(place, `refs/heads/${target}`)) ??
      (await commitOf(place, 'HEAD')));
  const unlanded = await resultTip(place);
  if (tip !== undefined && (unlanded === undefined || (await hasLandedIn(place, unlanded, tip)))) {
    return { base: tip, isResult: false };
  }
  if (unlanded !== undefined) return { base: unlanded, isResult: true };
  throw new SwarmError(
    'WRONG_STATE',
    `cannot continue run ${id}: ${place.repository} has neither ${resultBranch(place.run)} nor a commit`,
  );
}

/** Validates tasks as the log would, and returns them. An invalid task must be rejected before its run is recorded. */
export function validated(tasks: readonly TaskSpec[]): readonly TaskSpec[] {
  return (parseCommand({ kind: 'submit', key: 'continuation', tasks }) as SubmitCommand).tasks;
}
