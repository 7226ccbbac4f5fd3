/** Chooses the branches of submitted tasks that work in worktrees. */
import { present } from '../protocol/present.ts';
import type { TaskDefaults } from '../swarm/task-file/fields.ts';
import type { UnplacedTask } from '../swarm/task-file/inline-tasks.ts';
import type { WorktreeSpec } from '../tasks/command.ts';
import { checkRepository } from '../workspace/check.ts';
import { resultBranch } from '../workspace/place.ts';
import { pushResult } from '../workspace/remote.ts';
import { settingsOf } from './settings.ts';
import type { SubmitContext, Target } from './submit-target.ts';
import { planSingleWorktree, runName, SINGLE_TASKS, unusedRunName } from './worktree-plan.ts';

export interface Branches {
  readonly place: Pick<WorktreeSpec, 'base' | 'remote' | 'run'>;
  /** What the user should know about the repository, such as uncommitted changes. */
  readonly notes: readonly string[];
}

interface BranchRequest extends Pick<SubmitContext, 'cwd' | 'project'> {
  readonly tasks: readonly UnplacedTask[];
  /** The name of the task file, if the tasks are from one. */
  readonly file?: string;
  readonly remote?: string;
  /** Leaves the repository unchanged. Not for a `file`. */
  readonly dryRun?: boolean;
}

/** The values of a run's plan for tasks that do not set their own; none for the default run. */
export function defaultsOf({ run }: Target, { project }: Pick<SubmitContext, 'project'>): TaskDefaults {
  if (run === undefined) return {};
  const { besides, defaults } = settingsOf(project, run);
  return defaults ?? { ...besides.otherwise, ...besides.given };
}

/**
 * Tasks of a run use its branches. In the default run a file gets a result branch of its own, unless it continues the
 * work of earlier tasks, and all other tasks share one.
 *
 * @throws SwarmError BAD_INPUT if worktrees cannot be created; DISK_FULL.
 */
export async function planBranches(target: Target, request: BranchRequest): Promise<Branches> {
  const { run } = target;
  if (run !== undefined && run.base !== null) {
    const { remote = settingsOf(request.project, run).worktrees?.remote } = request;
    return { place: { run: run.id, base: run.base, ...present({ remote }) }, notes: [] };
  }
  const { notes, place } = await planOutsideRuns(target, request);
  if (run === undefined) return { notes, place };
  const branch = resultBranch(place.run);
  const note = `run ${run.id} was started without worktrees, so it will not land this work; when the tasks have completed, run: git merge ${branch}`;
  return { place, notes: [...notes, note] };
}

async function planOutsideRuns(target: Target, { cwd, dryRun, file, remote, tasks }: BranchRequest): Promise<Branches> {
  if (dryRun) return { place: { run: SINGLE_TASKS, base: (await checkRepository(cwd)).base }, notes: [] };
  if (file === undefined) return { place: await planSingleWorktree(cwd, present({ remote })), notes: [] };
  const continued = await worktreeOfDependency(target, tasks);
  if (continued === undefined) return planFileBranches(cwd, { file, remote });
  const { base, run } = continued;
  return { place: { run, base, ...present({ remote: remote ?? continued.remote }) }, notes: [] };
}

async function planFileBranches(
  cwd: string,
  { file, remote }: { readonly file: string; readonly remote: string | undefined },
): Promise<Branches> {
  // The second worktree is for merging.
  const { base, notes, repository, root } = await checkRepository(cwd, { count: 2 });
  const run = await unusedRunName(repository, runName(file, new Date()));
  if (remote !== undefined) await pushResult({ repository, root, run }, remote, { commit: base });
  return { place: { run, base, ...present({ remote }) }, notes };
}

/** A task sees the changes of its dependencies only if both are merged into the same result branch. */
async function worktreeOfDependency(
  { client }: Target,
  tasks: readonly UnplacedTask[],
): Promise<WorktreeSpec | undefined> {
  const own = new Set(tasks.map(({ spec }) => spec.id));
  for (const id of new Set(tasks.flatMap(({ spec }) => spec.dependsOn))) {
    const worktree = own.has(id) ? undefined : (await client.query({ kind: 'task', id }))?.worktree;
    if (worktree !== undefined && worktree !== null) return worktree;
  }
  return undefined;
}
