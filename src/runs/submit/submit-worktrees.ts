/** Chooses the branches of submitted tasks that work in worktrees. */

import { existsSync } from 'node:fs';
import { ifBadInput } from '#base/errors/errors.ts';
import { workingTreesAround } from '#base/state/state-layout.ts';
import { present } from '#base/values/present.ts';
import type { MergeOptions, TaskDefaults } from '#definitions/task-file/fields.ts';
import type { UnplacedTask } from '#definitions/task-file/read-task.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { SandboxMode } from '#domain/task/sandbox.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { currentBranch } from '#work/git/branches.ts';
import { commitOf } from '#work/git/place.ts';
import { checkRepository, findRepository } from '#work/worktree/checkout/check.ts';
import { recordOrigin } from '#work/worktree/result/later-base.ts';
import { resultMergeCommand } from '#work/worktree/result/local-result.ts';
import { pushResult } from '#work/worktree/result/remote.ts';
import { settingsOf } from '../record/settings.ts';
import { checkResult } from '../result/manual-merge.ts';
import { checkStrict } from './strict-checks.ts';
import { inherit, joinResult, joinRun, type MergePlace } from './submit-base.ts';
import type { SubmitContext, SubmitTarget } from './submit-target.ts';
import { checkTasksIn } from './task-checks.ts';
import { directoryOf } from './task-directories.ts';
import { isSharedResult, runName, SINGLE_TASKS, STRICT_TASKS } from './worktree-plan.ts';

interface BranchRequest extends Pick<SubmitContext, 'cwd' | 'project'> {
  readonly tasks: readonly UnplacedTask[];
  readonly merging: MergeOptions;
  /** The name of the task file, if the tasks are from one. */
  readonly file?: string;
  /** The worktree settings of an earlier task, whose result the tasks join. */
  readonly joined?: WorktreeSpec;
  readonly remote?: string;
  /** The sandbox mode of the tasks, for a caller that does not know the tasks yet. */
  readonly sandbox?: SandboxMode;
  /** If true, the repository is left unchanged. Not supported together with `file`. */
  readonly dryRun?: boolean;
}

/** The values of a run's plan for tasks that do not set their own; none for the default run. */
export function defaultsOf({ run }: SubmitTarget, { project }: Pick<SubmitContext, 'project'>): TaskDefaults {
  if (run === undefined) return {};
  const { besides, defaults } = settingsOf(project, run);
  return defaults ?? { ...besides.otherwise, ...besides.given };
}

/**
 * Chooses the result branch, base and directory of new tasks. Tasks of a run use its branches. In the default run a
 * file gets a result branch of its own, unless it continues the work of earlier tasks, and all other tasks share one.
 * See `joinRun` and `joinResult` for the base.
 *
 * @throws SwarmError BAD_INPUT if worktrees cannot be created, or the result has another `history`; DISK_FULL.
 */
export async function planBranches(target: SubmitTarget, request: BranchRequest): Promise<MergePlace> {
  const directory = defaultDirectory(target, request);
  const { notes, place } = await chooseBranches(target, request);
  return { notes, place: { ...place, ...present({ directory }) } };
}

/** Where the workers would execute a task that has no worktree: where the run, or else the swarm, was started. */
function defaultDirectory(
  { folder, run }: SubmitTarget,
  { project }: Pick<SubmitContext, 'project'>,
): string | undefined {
  if (run !== undefined) {
    const { roster, worktrees } = settingsOf(project, run);
    return worktrees === undefined ? directoryOf(roster.workspace) : worktrees.directory;
  }
  return existsSync(folder.roster) ? directoryOf(loadRoster(folder).workspace) : undefined;
}

/**
 * Checks that tasks can work in their worktrees and sandboxes, and returns warnings. A machine that only submits, and lacks the
 * repository or the base, leaves that to the workers.
 *
 * @throws SwarmError BAD_INPUT with the cause; SANDBOX_UNAVAILABLE.
 */
export async function checkPlacement(
  { run }: SubmitTarget,
  { cwd, environment, project }: SubmitContext,
  tasks: readonly TaskSpec[],
): Promise<readonly string[]> {
  if (tasks.every(({ worktree }) => worktree === undefined))
    return checkStrict(tasks, { environment, repository: undefined });
  const named = (run && settingsOf(project, run).worktrees?.repository) ?? workingTreesAround(cwd)[0]?.top;
  const repository = named !== undefined && existsSync(named) ? named : undefined;
  const warnings = await checkStrict(tasks, { environment, repository });
  if (repository === undefined) return warnings;
  const base = tasks.find(({ worktree }) => worktree?.directory !== undefined)?.worktree?.base;
  if (base !== undefined && (await commitOf({ repository }, base)) === undefined) return warnings;
  return [...warnings, ...(await checkTasksIn(repository, tasks, environment))];
}

async function chooseBranches(target: SubmitTarget, request: BranchRequest): Promise<MergePlace> {
  const { run } = target;
  const { dryRun, joined, merging, project, remote = joined?.remote } = request;
  if (run !== undefined && run.base !== null && (joined?.run ?? run.id) === run.id) {
    return joinRun({ ...run, base: run.base }, settingsOf(project, run), { dryRun, merging, remote });
  }
  const { notes, place } = await planOutsideRuns(target, request);
  if (joined !== undefined || (run === undefined && place.remote === undefined)) return { notes, place };
  const cause =
    run === undefined
      ? `the result is in remote ${place.remote}`
      : `run ${run.id} was started without worktrees, so it will not land this work`;
  const note = `${cause}; when the tasks have completed, run: ${resultMergeCommand(place)}`;
  return { place, notes: [...notes, note] };
}

async function planOutsideRuns(target: SubmitTarget, request: BranchRequest): Promise<MergePlace> {
  const { cwd, dryRun, file, joined, merging, tasks } = request;
  const earlier = joined ?? (file === undefined ? undefined : await worktreeOfDependency(target, tasks));
  if (file !== undefined && earlier === undefined) return planFileBranches(file, request);
  const { remote = earlier?.remote } = request;
  if (earlier !== undefined && !(await hasCommit(cwd, earlier.base))) {
    const kept = { run: earlier.run, base: earlier.base, ...present({ remote }) };
    return {
      place: { ...kept, ...inherit(earlier.run, earlier, request) },
      notes: dryRun ? [] : await checkResult(cwd, kept),
    };
  }
  const { base, repository, root } = await checkRepository(cwd);
  const latest = { commit: base, branch: await currentBranch({ repository }) };
  const place = { repository, root, run: earlier?.run ?? (await sharedResultFor(target, request)) };
  return joinResult(target, place, { dryRun, earlier, latest, merging, remote });
}

/**
 * Chooses the shared result that tasks without a run join. A task follows its dependency, so that the log rejects
 * another sandbox and the task does not start without that work.
 */
async function sharedResultFor(target: SubmitTarget, { sandbox, tasks }: BranchRequest): Promise<string> {
  const needed = (await worktreeOfDependency(target, tasks))?.run;
  if (needed !== undefined && isSharedResult(needed)) return needed;
  const mode = tasks.find(({ spec, steps }) => (steps ?? spec.worktree) !== undefined)?.spec.sandbox ?? sandbox;
  return mode === 'strict' ? STRICT_TASKS : SINGLE_TASKS;
}

/**
 * Whether the repository around `cwd` has `commit`. False outside the repository of the earlier tasks, such as on a
 * machine that only submits.
 */
async function hasCommit(cwd: string, commit: string): Promise<boolean> {
  const repository = await findRepository(cwd).catch(ifBadInput);
  return repository !== undefined && (await commitOf({ repository }, commit)) !== undefined;
}

async function planFileBranches(file: string, { cwd, merging, remote }: BranchRequest): Promise<MergePlace> {
  // The second worktree is for merging.
  const { base, notes, repository, root } = await checkRepository(cwd, { count: 2, taskFile: file });
  const place = { repository, root, run: runName(file, new Date()) };
  if (remote !== undefined) await pushResult(place, remote, { commit: base });
  await recordOrigin(place, { commit: base, branch: await currentBranch(place) });
  return { place: { run: place.run, base, ...present({ remote }), ...merging }, notes };
}

/**
 * The worktree settings of the first dependency in the log that has any. A task sees the changes of its dependencies
 * only if both are merged into the same result branch.
 */
async function worktreeOfDependency(
  { client }: SubmitTarget,
  tasks: readonly UnplacedTask[],
): Promise<WorktreeSpec | undefined> {
  const own = new Set(tasks.map(({ spec }) => spec.id));
  for (const id of new Set(tasks.flatMap(({ spec }) => spec.dependsOn))) {
    const worktree = own.has(id) ? undefined : (await client.query({ kind: 'task', id }))?.worktree;
    if (worktree !== undefined && worktree !== null) return worktree;
  }
  return undefined;
}
