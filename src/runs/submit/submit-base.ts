/** Chooses the commit from which a task starts when it is added to an existing result. */

import { SwarmError } from '#base/errors/errors.ts';
import { ifGitRefuses } from '#base/shell/git.ts';
import { present } from '#base/values/present.ts';
import { type MergeOptions, mergeOptionsOf } from '#definitions/task-file/fields.ts';
import type { QueueView } from '#domain/queue/queue-view.ts';
import type { RunJson } from '#domain/run/run.ts';
import { isFinished } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { findLastFetched } from '#integrations/pull-request/last-fetched.ts';
import type { PullRequestPlan } from '#integrations/pull-request/port.ts';
import { baseRemoteFor } from '#integrations/pull-request/remotes.ts';
import { commitOf, isAncestor, mergeBase, type RunPlace, resultBranch, taskBranch } from '#work/git/place.ts';
import {
  hasLandedIn,
  type Origin,
  pushBase,
  type ResultTips,
  readCheckout,
  readOrigin,
  readResultTips,
  recordOrigin,
  restartResult,
} from '#work/worktree/result/later-base.ts';
import type { RunSettings } from '../record/settings.ts';
import { findPulledCommit } from '../result/fetched-base.ts';
import { baseWarnings } from '../result/manual-merge.ts';
import type { SubmitTarget } from './submit-target.ts';

/** Where new tasks are merged. */
export interface MergePlace {
  readonly place: Pick<WorktreeSpec, 'base' | 'directory' | 'remote' | 'run'> & MergeOptions;
  /** What the user should know about the repository, such as uncommitted changes. */
  readonly notes: readonly string[];
}

interface Request {
  /** The merge options that the user has asked for; the result's own values apply otherwise. */
  readonly merging: MergeOptions;
  readonly remote: string | undefined;
  /** If true, no ref is changed. */
  readonly dryRun?: boolean | undefined;
}

/** Bounds the queries for the unfinished tasks of a result, which are usually among the latest. */
const MAX_INSPECTED_TASKS = 50;

/**
 * Chooses the branches and base of a task that is added to a run. The base is the tip of `into` if that branch exists,
 * else the user's HEAD, provided that it continues the history from which the run started. A pull request gets only pushed commits.
 *
 * @throws SwarmError BAD_INPUT for a different `history`, or if the base cannot be pushed.
 */
export async function joinRun(
  run: RunJson & { readonly base: string },
  { merging: stored, worktrees }: RunSettings,
  request: Request,
): Promise<MergePlace> {
  const { dryRun, remote = worktrees?.remote } = request;
  const kept = {
    run: run.id,
    base: run.base,
    ...present({ remote }),
    ...inherit(run.id, stored?.effective ?? {}, request),
  };
  if (worktrees === undefined) return { place: kept, notes: [] };
  const place = { ...worktrees, run: run.id };
  const { base, notes } = await (worktrees.pullRequest === undefined || worktrees.withBase
    ? chooseLocalBase(place, { ...run, branch: worktrees.branch })
    : choosePushedBase(place, worktrees.pullRequest, run.base));
  if (base !== run.base && remote !== undefined && !dryRun) await pushBase(place, base, remote);
  return { place: { ...kept, base }, notes };
}

interface BaseChoice {
  readonly base: string;
  readonly notes: readonly string[];
}

/** The base of a new task from the user's own branches. `branch` was checked out when the run started. */
async function chooseLocalBase(
  place: RunPlace,
  run: Pick<RunJson, 'into'> & Pick<Origin, 'branch'> & { readonly base: string },
): Promise<BaseChoice> {
  const into = run.into?.replace(/^refs\/heads\//, '');
  const tip = into === undefined ? undefined : await commitOf(place, `refs/heads/${into}`);
  const latest = tip === undefined ? await readCheckout(place) : { commit: tip, branch: into };
  if (latest === undefined) return { base: run.base, notes: [] };
  return chooseBase(place, { start: { commit: run.base, branch: tip === undefined ? run.branch : into }, latest });
}

/** The latest commit that both the user and the target of the pull request have, if it descends from `start`. Otherwise `start`. */
async function choosePushedBase(place: RunPlace, plan: PullRequestPlan, start: string): Promise<BaseChoice> {
  const target = await findLastFetched(place, await baseRemoteFor(place, plan), plan.base);
  if (target === undefined) return { base: start, notes: [] };
  const pulled = (await findPulledCommit(place, target)) ?? start;
  const isPushed = await isAncestor(place, 'HEAD', target.commit);
  return {
    base: (await isAncestor(place, start, pulled)) ? pulled : start,
    notes: isPushed
      ? []
      : [`the run does not get your commits that ${target.name} lacks; push those that it needs there`],
  };
}

interface ResultRequest extends Request {
  /** The HEAD of the user. */
  readonly latest: Origin;
  /** The worktree settings of an earlier task of the result, if the caller knows one. */
  readonly earlier?: WorktreeSpec | undefined;
}

/**
 * Chooses the branches and base of a task that joins a result outside any run. The result starts again at the user's
 * HEAD if it has no merge queue and no work that HEAD lacks. Otherwise only the queue moves it, and the task starts
 * from HEAD if that continues its history.
 *
 * @throws SwarmError as `joinRun`.
 */
export async function joinResult(target: SubmitTarget, place: RunPlace, request: ResultRequest): Promise<MergePlace> {
  const { dryRun, latest, remote } = request;
  const { earlier, hasUnfinished, isFullyLanded, start, tips } = await inspectResult(target, place, request);
  const restart = async (): Promise<boolean> => dryRun || restartResult(place, tips, { base: latest.commit, remote });
  const branches = { run: place.run, ...present({ remote }) };
  if (isFullyLanded && !hasUnfinished && (await restart())) {
    if (!dryRun) await recordOrigin(place, latest);
    const merging = { ...mergeOptionsOf(request.earlier), ...request.merging };
    return { place: { ...branches, base: latest.commit, ...merging }, notes: [] };
  }
  const merging = earlier === undefined ? request.merging : inherit(place.run, earlier, request);
  const { base, notes } = await chooseBase(place, { start, latest });
  const isRestarted = base === latest.commit && isFullyLanded && (await restart());
  if (base === latest.commit && !dryRun) {
    if (remote !== undefined) await pushBase(place, base, remote);
    await recordOrigin(place, { commit: base, branch: start.branch ?? latest.branch });
  }
  const { local, pushed: tip = local } = tips;
  const warnings = isRestarted ? [] : await baseWarnings(place, { base, checkout: latest, tip });
  return { place: { ...branches, base, ...merging }, notes: [...notes, ...warnings] };
}

interface ResultState {
  /** The worktree settings of an earlier task of the result, if one is known. */
  readonly earlier: WorktreeSpec | undefined;
  readonly hasUnfinished: boolean;
  /** Whether the result has no merge queue, and no work that the user's HEAD lacks. */
  readonly isFullyLanded: boolean;
  /** The latest commit of the user that the result builds on. */
  readonly start: Origin;
  readonly tips: ResultTips;
}

async function inspectResult({ client }: SubmitTarget, place: RunPlace, request: ResultRequest): Promise<ResultState> {
  const { dryRun, latest, remote } = request;
  const queue = await client.query({ kind: 'queue', name: place.run });
  const { finished, unfinished } = await tasksOfResult(client, place.run, queue);
  const earlier = unfinished ?? request.earlier ?? finished;
  const known = (await readOrigin(place)) ?? (earlier && { commit: earlier.base, branch: undefined });
  const tips = await readResultTips(place, dryRun ? undefined : remote);
  const commits = [...new Set([tips.pushed, tips.local].filter((tip) => tip !== undefined))];
  const isFullyLanded = queue === null && (await allLanded(place, commits, { latest, start: known }));
  const start = known ?? (await guessStart(place, commits[0], latest));
  return { earlier, hasUnfinished: unfinished !== undefined, isFullyLanded, start, tips };
}

/** The `WorktreeSpec` of an unfinished task of the result, or else that of its latest merged one. */
async function tasksOfResult(
  client: SubmitTarget['client'],
  run: string,
  queue: QueueView | null,
): Promise<{ readonly unfinished?: WorktreeSpec; readonly finished?: WorktreeSpec }> {
  const inQueue = queue?.active ?? queue?.requests[0];
  if (inQueue !== undefined) return { unfinished: inQueue.worktree };
  const tasks = (await client.query({ kind: 'tasks' })).toSorted((a, b) => b.submittedIndex - a.submittedIndex);
  const worktreeOf = async (id: string) => (await client.query({ kind: 'task', id }))?.worktree ?? undefined;
  for (const { id } of tasks.filter(({ state }) => !isFinished(state)).slice(0, MAX_INSPECTED_TASKS)) {
    const worktree = await worktreeOf(id);
    if (worktree?.run === run) return { unfinished: worktree };
  }
  const last = tasks.find(({ branch, id, merged }) => merged && branch === taskBranch(run, bareId(id)));
  return present({ finished: last && (await worktreeOf(last.id)) });
}

/** Whether each tip of the result is either the commit at which it started, or has landed in the user's HEAD. */
async function allLanded(
  place: RunPlace,
  tips: readonly string[],
  { latest, start }: { readonly latest: Origin; readonly start: Origin | undefined },
): Promise<boolean> {
  for (const tip of tips) if (tip !== start?.commit && !(await hasLandedIn(place, tip, latest.commit))) return false;
  return true;
}

/** Guesses the start of a result that neither the log nor a ref records: its merge base with the user's HEAD. */
async function guessStart(place: RunPlace, tip: string | undefined, latest: Origin): Promise<Origin> {
  if (tip === undefined) return latest;
  return { commit: (await mergeBase(place, [tip, latest.commit]).catch(ifGitRefuses)) ?? tip, branch: undefined };
}

/** The user's `latest` commit if it descends from `start` on the same branch. Otherwise `start`, with a warning. */
async function chooseBase(
  place: RunPlace,
  { latest, start }: { readonly latest: Origin; readonly start: Origin },
): Promise<BaseChoice> {
  const result = resultBranch(place.run);
  const kept = { base: start.commit, notes: [] };
  if (latest.commit === start.commit || (await isAncestor(place, latest.commit, start.commit))) return kept;
  // The queue may rewrite the result's own commits, and those on a task's branch are not verified.
  const isOwn = latest.branch?.startsWith('raft/') === true && latest.branch !== start.branch;
  const isInResult = await isAncestor(place, latest.commit, `refs/heads/${result}`);
  if (isOwn || (isInResult && latest.branch === undefined)) return kept;
  const isSameBranch = start.branch === undefined || start.branch === latest.branch;
  if (isSameBranch && (await isAncestor(place, start.commit, latest.commit))) return { base: latest.commit, notes: [] };
  if (isInResult) return kept;
  const name = latest.branch ?? 'HEAD';
  const cause = isSameBranch
    ? `builds on ${start.commit.slice(0, 12)}, which ${name} does not contain`
    : `builds on branch ${start.branch}`;
  const remedy = `To work on ${name}, start a new run, or merge the result into it first`;
  return { ...kept, notes: [`new tasks do not see the commits of ${name}: ${result} ${cause}. ${remedy}`] };
}

/** The options of a new task of a result. @throws SwarmError BAD_INPUT if the request would give the result a second style of history. */
export function inherit(run: string, current: MergeOptions, { merging }: Pick<Request, 'merging'>): MergeOptions {
  const { history = 'linear' } = mergeOptionsOf(current);
  if (((merging.history ?? history) === 'merge') === (history === 'merge'))
    return { ...mergeOptionsOf(current), ...merging };
  const message = `${resultBranch(run)} has \`history: ${history}\`, so its tasks cannot use \`history: ${merging.history}\`; omit the option, or start a new run`;
  throw new SwarmError('BAD_INPUT', message);
}
