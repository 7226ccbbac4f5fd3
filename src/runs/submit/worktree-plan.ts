/** Assigns branches to tasks that run in worktrees, before they are submitted. */

import { randomInt } from 'node:crypto';
import { basename, extname } from 'node:path';
import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { realPathOf } from '#base/shell/files.ts';
import { present } from '#base/values/present.ts';
import type { TaskFile } from '#definitions/task-file/admit.ts';
import {
  flagNeedsWorktrees,
  type KeyOptions,
  keyOptionsOf,
  mergeOptionsOf,
  WORKTREE_KEYS,
  writeKeys,
} from '#definitions/task-file/fields.ts';
import { wantsPullRequest } from '#definitions/task-file/project-keys.ts';
import { hasItems } from '#domain/goal/goal.ts';
import { wholeGoal } from '#domain/goal/specification.ts';
import { listPullRequests, type RunJson } from '#domain/run/run.ts';
import { planPullRequest } from '#integrations/forges.ts';
import type { PullTarget } from '#integrations/pull-request/last-fetched.ts';
import type { PullRequestPlan } from '#integrations/pull-request/port.ts';
import { checkWriteAccess } from '#integrations/pull-request/trial-push.ts';
import type { RunWorktrees } from '#swarm/data-dir/run-folder.ts';
import { checkBranchName, currentBranch, tipOf } from '#work/git/branches.ts';
import { hasGitHook } from '#work/git/git-hooks.ts';
import { checkRemote } from '#work/git/remote-refs.ts';
import { checkRepository, findRepository } from '#work/worktree/checkout/check.ts';
import { loadAllowedKeys } from '../config/project-file.ts';
import type { RunContext } from '../record/context.ts';
import type { RunSettings } from '../record/settings.ts';
import { fetchPullOfGoal } from '../result/extended-pull.ts';
import { chooseStart, fetchTarget } from '../result/fetched-base.ts';
import { type NamedCommit, reviewBase } from '../result/landing-base.ts';
import { checkTasksIn } from './task-checks.ts';
import { directoryOf } from './task-directories.ts';

/** Each option has the name of its command-line flag. */
export interface WorktreeOptions extends KeyOptions {
  /** Stay on this machine, even if a file has `remote`. */
  readonly noRemote?: boolean;
  /** Leave the result on its branch, even if a file has `into` or `pr`. */
  readonly noInto?: boolean;
  /** False leaves the issues that get no pull request without a comment. */
  readonly comment?: boolean;
  /** False skips the user's pre-push hook for the pull request. */
  readonly prePush?: boolean;
  /** Also land or publish the commits of the checkout that the target lacks when the run starts. */
  readonly withBase?: boolean;
  /** The parent directory of the worktrees. */
  readonly worktrees?: string;
  /** The `base` of the plan, which has no flag. The run starts there if the target of its pull request still has it. */
  readonly plannedBase?: string | undefined;
  /** The file from which `plan` has just read the goal. */
  readonly goalFile?: string | undefined;
  /** Set if the file stands in for a plan that has yet to be written, and may have items. */
  readonly isRehearsal?: true;
}

interface WorktreeRequest {
  /** A directory inside the repository, in which tasks work unless they name another. */
  readonly cwd: string;
  /** The variables that workers will inherit. */
  readonly environment: NodeJS.ProcessEnv;
  /** The number of agents that work concurrently; used to check the free disk space. */
  readonly agents: number;
  /** The name for the branches until the log has allocated the run's id. */
  readonly name: string;
  readonly options: WorktreeOptions;
  /** The path of the task file, if the tasks were read from one. */
  readonly path?: string | undefined;
  warn(text: string): void;
}

/** @throws SwarmError BAD_INPUT if an option is set that applies only to tasks in worktrees. */
export function checkNoWorktrees(options: WorktreeOptions): void {
  const { follow, into, pr, prPerItem, remote, setup, verify, withBase } = options;
  const flags = { pr, prPerItem, follow, verify, setup, into, withBase, remote, ...mergeOptionsOf(options) };
  const values = Object.entries({ ...flags, ...writeKeys(WORKTREE_KEYS, keyOptionsOf(options)) });
  // Tasks without worktrees have no reviewer, which is all that `--no-review` asks for.
  const [unused] = values.find(([, value]) => value !== undefined && value !== false) ?? [];
  if (unused !== undefined) throw flagNeedsWorktrees(unused);
}

/**
 * Checks the repository and assigns branches to the tasks of a file. Changes no branch and no file.
 *
 * @throws SwarmError BAD_INPUT if worktrees cannot be created; DISK_FULL.
 */
export async function planWorktrees(
  file: TaskFile,
  { agents, cwd, environment, name: run, options, path, warn }: WorktreeRequest,
): Promise<
  { readonly taskFile: TaskFile; readonly base?: string; readonly fetched?: string; readonly into?: string } & Pick<
    RunSettings,
    'merging' | 'worktrees'
  >
> {
  const { inWorktrees, needsWorktrees } = await import('#definitions/task-file/task-file.ts');
  if (!needsWorktrees(file)) {
    checkNoWorktrees(options);
    return { taskFile: file };
  }
  const place = { repository: await findRepository(cwd) };
  const delivery = options.noInto ? undefined : file;
  const { into = delivery?.into, withBase } = options;
  const pr = wantsPullRequest(options, delivery);
  if (into !== undefined) await checkBranchName(place, into);
  const plan = pr ? await planPullRequest({ ...place, forge: file.forge, into }) : undefined;
  const { fetched, prPerItem, pullRequest, pullTarget } = await planPullStart(place, plan, { file, options, warn });
  // The extra worktree is for merging.
  const { base, notes, repository, root } = await checkRepository(cwd, {
    count: agents + 1,
    fetched,
    goalFile: options.goalFile,
    taskFile: path,
    worktrees: options.worktrees,
  });
  for (const note of notes) warn(note);
  const { prePush } = options;
  const remote = remoteOf(file, options);
  if (remote !== undefined) await checkSharing(repository, remote, warn);
  const given = mergeOptionsOf(options);
  const effective = { ...mergeOptionsOf(file), ...given };
  const branch = await currentBranch({ repository });
  const review = await reviewBase({
    base,
    branch,
    into,
    pullRequest,
    pullTarget,
    repository,
    withBase,
  });
  if (review.warning !== undefined) warn(review.warning);
  const existingTarget = into !== undefined && (await tipOf({ repository }, into)) !== undefined ? into : undefined;
  const directory = repository === realPathOf(cwd) ? undefined : directoryOf(cwd);
  const taskFile = inWorktrees(file, { run, base, ...present({ directory, remote }), ...effective });
  for (const warning of await checkTasksIn(repository, taskFile.tasks, environment)) warn(warning);
  return {
    taskFile,
    base,
    worktrees: {
      repository,
      root,
      continues: [],
      ...present({
        branch,
        comment: options.comment === false ? false : undefined,
        directory,
        existingTarget,
        prePush,
        prPerItem,
        pullRequest,
        remote,
        withBase: review.approval,
      }),
    },
    ...present({ fetched, into, merging: Object.keys(effective).length === 0 ? undefined : { given, effective } }),
  };
}

/** How a run gets its pull request, and the fetched commit from which it starts. Empty for a run without one. */
interface PullStart extends Pick<RunWorktrees, 'pullRequest'> {
  readonly prPerItem?: true | undefined;
  readonly pullTarget?: NamedCommit;
  readonly fetched?: string | undefined;
}

/** A run for issues that have an open pull request of ours adds to that. Any other starts from the target of `pullRequest`. */
async function planPullStart(
  place: { readonly repository: string },
  pullRequest: PullRequestPlan | undefined,
  { file, options, warn }: Pick<WorktreeRequest, 'options' | 'warn'> & { readonly file: TaskFile },
): Promise<PullStart> {
  const prPerItem = choosePerItem(file, { options, pullRequest });
  if (pullRequest === undefined) return {};
  // The plan of a merge request has checked this.
  if (pullRequest.forge !== 'gitlab') await checkWriteAccess(place, pullRequest.remote);
  const extended = await fetchPullOfGoal(
    { ...place, pullRequest },
    wholeGoal({ text: file.defaults.goal, ...file.runGoal }),
  );
  if (extended === undefined) {
    const pullTarget = await fetchTarget(place, pullRequest, { warn });
    return { fetched: await announceStart(place, pullTarget, { options, warn }), prPerItem, pullRequest, pullTarget };
  }
  const { branch, note, tip, url } = extended;
  if (options.withBase)
    throw new SwarmError('BAD_INPUT', `the work starts from ${url}, and adds to it; omit --with-base`);
  if (options.plannedBase !== tip.commit) warn(note);
  return { fetched: tip.commit, pullRequest: { ...pullRequest, branch }, pullTarget: tip };
}

/** Returns the commit of `target` from which the run starts, if any. Says where it starts, unless its planner has said so. */
async function announceStart(
  place: { readonly repository: string },
  target: PullTarget,
  { options: { plannedBase: planned, withBase }, warn }: Pick<WorktreeRequest, 'options' | 'warn'>,
): Promise<string | undefined> {
  const { base, notes } = await chooseStart(place, target, { planned, withBase });
  if (planned === undefined || base !== planned) for (const note of notes) warn(note);
  return base;
}

/** Whether each item gets a pull request. For a goal without items, only the key means one pull request. @throws SwarmError BAD_INPUT */
function choosePerItem(
  { prPerItem, runGoal }: TaskFile,
  { options, pullRequest }: { readonly options: WorktreeOptions; readonly pullRequest: PullRequestPlan | undefined },
): true | undefined {
  const isBacklog = hasItems(runGoal) || (options.isRehearsal && options.prPerItem);
  if (options.prPerItem && pullRequest === undefined)
    throw new SwarmError('BAD_INPUT', '--pr-per-item and --no-pr exclude each other');
  if (options.prPerItem && !isBacklog) throw noItemsError();
  if (!(options.prPerItem ?? prPerItem) || pullRequest === undefined || !isBacklog) return undefined;
  if (pullRequest.forge === 'gitlab')
    throw new SwarmError('BAD_INPUT', '`prPerItem` works only on GitHub; for one merge request, use `pr` instead');
  if (options.withBase)
    throw new SwarmError(
      'BAD_INPUT',
      'the pull request of an item never includes the base; push that, and omit --with-base',
    );
  return true;
}

/** The refusal of `--pr-per-item` for a goal that is no backlog. */
export function noItemsError(): SwarmError {
  const remedy =
    'plan issues with --label or --issue, or a file of tickets with --from; for one pull request, use --pr';
  return new SwarmError('BAD_INPUT', `--pr-per-item requires a goal with items; ${remedy}`);
}

async function checkSharing(repository: string, remote: string, warn: (text: string) => void): Promise<void> {
  await checkRemote({ repository }, remote);
  if (await hasGitHook('pre-push', repository)) warn(`the run pushes its work to ${remote} without your pre-push hook`);
}

/** The remote through which the run shares its branches. Undefined if the run stays on this machine. */
export function remoteOf(file: TaskFile, options: WorktreeOptions): string | undefined {
  const hasWorktrees = file.origin.tasks.some(({ steps }) => steps !== undefined);
  return options.noRemote || !hasWorktrees ? undefined : (options.remote ?? file.remote);
}

/** The name of the result of tasks that are added one at a time. They are merged into `raft/tasks/result`. */
export const SINGLE_TASKS = 'tasks';
/** The name of the result of single tasks with `sandbox: strict`, which cannot share a result with other tasks. */
export const STRICT_TASKS = 'strict-tasks';

/** True for the name of a result that tasks join one at a time. */
export function isSharedResult(name: string): boolean {
  return name === SINGLE_TASKS || name === STRICT_TASKS;
}

/**
 * Plans the pull request of a run that has already started. A `forge` that was set in the project file since then
 * replaces that of the run, because nothing else can correct it. A run that has a pull request keeps its remote,
 * from which alone that can be updated.
 *
 * @throws SwarmError BAD_INPUT
 */
export async function findPullRequestTarget(
  context: Pick<RunContext, 'cwd' | 'environment'>,
  { besides, startKeys, worktrees }: RunSettings,
  { run, ...target }: { readonly into: string | undefined; readonly repository: string; readonly run: RunJson },
): Promise<PullRequestPlan> {
  const current = (await loadAllowedKeys(context).catch(ifSwarmError))?.forge;
  const edited = current === besides.project?.forge ? undefined : current;
  const plan = await planPullRequest({ ...target, forge: edited ?? startKeys?.forge, run: run.id });
  const remote = listPullRequests(run).length > 0 ? worktrees?.pullRequest?.remote : undefined;
  return remote && (await checkRemote(target, remote).catch(ifSwarmError)) ? { ...plan, remote } : plan;
}

/**
 * Names a run after its file and the time: `plan-1223-1405-374821` for `plan.yaml` on 23 December at 14:05:37. The last four
 * digits are random, because clones that start at the same time push their branches to the same remote.
 */
export function runName(file: string, now: Date): string {
  const stem = basename(file, extname(file))
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .replace(/^-|-$/g, '')
    .slice(0, 30);
  const two = (part: number): string => String(part).padStart(2, '0');
  const time = `${two(now.getMonth() + 1)}${two(now.getDate())}-${two(now.getHours())}${two(now.getMinutes())}`;
  return `${stem === '' ? 'run' : stem}-${time}-${two(now.getSeconds())}${randomInt(1_000, 10_000)}`;
}
