/** Removes the worktrees and branches that the runs of a project no longer need. */

import { SwarmError } from '#base/errors/errors.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import { isSettled, type TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { findRun } from '#swarm/client/run-scope.ts';
import { commitOf, taskBranch } from '#work/git/place.ts';
import { type Cleaned, type CleanOptions, cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { runsWithLeftovers } from '#work/worktree/cleanup/inventory.ts';
import { removeRemoteBranches, supersededBranches } from '#work/worktree/cleanup/remote-branches.ts';
import { type RunArchives, removeArchives, runsWithArchives, totalArchives } from '#work/worktree/files/archive.ts';
import { hasLanded, USER_BRANCHES } from '#work/worktree/result/landed.ts';
import { removeSnapshots } from '#work/worktree/result/snapshot-ref.ts';
import { Catalog } from '../read/catalog.ts';
import type { ReadContext } from '../record/context.ts';
import { settingsOf } from '../record/settings.ts';
import { type KeptArchives, keptArchives } from '../result/remains.ts';

const MAX_LISTED = 10;

export interface CleanedRuns extends Cleaned {
  /** The archives that `force` has removed. */
  readonly removedArchives: readonly RunArchives[];
  /** The archives of the selected runs that stay until they expire. */
  readonly keptArchives: readonly KeptArchives[];
}

/**
 * Removes worktrees and branches with `cleanWorktrees`, but spares the branches of everything that is unfinished
 * according to the project's logs. For a shared run that has landed, it also removes the branches in the remote.
 * It removes the snapshots of the completed tasks of a run that has ended.
 * `force` also removes the run's archives and other snapshots. `run` may also be the key of a run, or the start of its id, except with
 * `force`.
 *
 * @throws SwarmError UNKNOWN_RUN with the candidates; and as `cleanWorktrees`.
 */
export async function cleanRuns(
  context: ReadContext,
  repository: string,
  { force = false, run: name, ...options }: Omit<CleanOptions, keyof RunsInLogs>,
): Promise<CleanedRuns> {
  const { runs, ...spared } = await readRuns(new Catalog(context));
  const withBranches = await runsWithLeftovers(repository);
  const isExact = name === undefined || (await runsWithArchives(repository)).includes(name);
  const run = isExact ? name : resolveName(name, runs, withBranches);
  if (force && run !== name) {
    throw new SwarmError('BAD_INPUT', `--force discards unmerged work and requires the full name: --run ${run}`);
  }
  const before = run === undefined ? withBranches : [run];
  const cleaned = await cleanWorktrees(repository, { ...options, ...spared, force, run });
  const targets = [...(options.landed === undefined ? [] : [options.landed]), ...USER_BRANCHES];
  const cleanRemote = async (record: RunJson): Promise<void> => {
    const [head, remote] = [record.queue?.head, settingsOf(context.project, record).worktrees?.remote];
    const place = { repository, root: '', run: record.id };
    if (remote === undefined) return;
    const isLanded = head !== undefined && (await commitOf(place, head)) && (await hasLanded(place, head, targets));
    if (isLanded) await removeRemoteBranches(place, { head, remote });
    await removeSnapshots(place, remote, force && run !== undefined ? 'all' : spared.superseded);
  };
  const ended = runs.filter(({ id, sharing, state }) => sharing && hasEnded(state) && before.includes(id));
  for (const record of ended) await cleanRemote(record);
  if (!force || run === undefined) {
    return { ...cleaned, removedArchives: [], keptArchives: await keptArchives(repository, run) };
  }
  const removedArchives = await totalArchives(repository, run);
  await removeArchives(repository, run);
  return { ...cleaned, archived: [], removedArchives, keptArchives: [] };
}

interface RunsInLogs extends Required<Pick<CleanOptions, 'active' | 'resumable' | 'superseded' | 'unfinished'>> {
  readonly runs: readonly RunJson[];
}

async function readRuns(catalog: Catalog): Promise<RunsInLogs> {
  const runs = (await catalog.runs()).map(({ run }) => run);
  const unfinished = new Set(runs.filter(({ state }) => !hasEnded(state)).map(({ id }) => id));
  const log = catalog.logs().find(({ kind }) => kind === 'project');
  const active = new Set<string>();
  const resumable = new Set<string>();
  const tasks = await catalog.tasks();
  const shared = new Set(runs.flatMap(({ id, sharing }) => (sharing === undefined ? [] : id)));
  const superseded = supersededBranches(tasks.filter(({ runId }) => shared.has(runId ?? '')));
  for (const task of tasks) {
    const { id, runId, state } = task;
    const worktree = mayContinue(task) ? (await log?.spec(id))?.worktree : undefined;
    if (worktree !== undefined) unfinished.add(worktree.run);
    const run = runId ?? worktree?.run;
    if (run === undefined || state === 'completed' || state === 'cancelled') continue;
    if (state === 'running') active.add(taskBranch(run, bareId(id)));
    if (unfinished.has(run)) resumable.add(taskBranch(run, bareId(id)));
  }
  return { active, resumable, runs, superseded, unfinished };
}

/** Whether a task without a run may still do work. Such tasks share branches without being a run in the log. */
function mayContinue({ runId, state }: TaskJson): boolean {
  return (runId ?? null) === null && (state === 'parked' || !isSettled(state));
}

/**
 * Resolves a name, key or id prefix to the name of a run. It searches both the branches and the logs, because branches
 * outlive the history of their run, and a run may have no branches left.
 */
function resolveName(name: string, runs: readonly RunJson[], withBranches: readonly string[]): string {
  if (withBranches.includes(name)) return name;
  if (runs.some(({ id, key }) => key === name || id.startsWith(name))) return findRun(runs, name).id;
  const more = withBranches.length > MAX_LISTED ? `, and ${withBranches.length - MAX_LISTED} more` : '';
  const known =
    withBranches.length === 0
      ? 'no run has branches in this repository'
      : `runs with branches: ${withBranches.slice(0, MAX_LISTED).join(', ')}${more}`;
  throw new SwarmError('UNKNOWN_RUN', `run ${name} does not exist; ${known}`, { candidates: withBranches });
}
