/** Validates the revert of a task, and decides which run makes it. Nothing is changed, and no process is started. */
import { SwarmError } from '../protocol/errors.ts';
import { present } from '../protocol/present.ts';
import { withClient } from '../swarm/client/client.ts';
import { isUp } from '../swarm/data-dir/discovery.ts';
import { executorOf } from '../swarm/data-dir/roster.ts';
import type { TaskSpec } from '../tasks/command.ts';
import { QUEUE_LEVEL } from '../tasks/queue-record.ts';
import { hasEnded, type RunJson } from '../tasks/run.ts';
import { isPrompt, PROMPT_WORK, type TaskJson } from '../tasks/task.ts';
import { bareId, qualifiedId, splitTaskId } from '../tasks/task-id.ts';
import { checkRepository } from '../workspace/check.ts';
import { commitOf } from '../workspace/place.ts';
import { findTaskCommit } from '../workspace/revert.ts';
import { type Catalog, type TaskEntry, withCatalog } from './catalog.ts';
import type { RunContext } from './context.ts';
import { planContinuation } from './continuation.ts';
import { type Destination, destinationAfter, destinationIn } from './destination.ts';
import { checkOutsideRun } from './own-work.ts';
import type { PlannedRun } from './plan.ts';
import { planResume } from './resume.ts';
import { checkRevertible, dependentsOf, revertSpec } from './revert-task.ts';
import { settingsOf } from './settings.ts';

export interface PlannedRevert {
  /** The full id of the merged task. */
  readonly reverts: string;
  /** With full ids. */
  readonly dependents: readonly Pick<TaskJson, 'id' | 'state'>[];
  /** The new task, with a bare id. */
  readonly spec: TaskSpec;
  /** The run that has the latest form of the result. Undefined: the default run. */
  readonly run: RunJson | undefined;
  readonly destination: Destination;
  /** Present if `run` has ended. */
  readonly newRun?: PlannedRun;
}

/**
 * `name`: `RUN/TASK`, or a bare id that is in `runName` or unambiguous.
 *
 * @throws SwarmError UNKNOWN_TASK; UNKNOWN_RUN; WRONG_STATE if the task is not merged, is already reverted, or its commit is
 *   gone; OWN_WORK if the caller is a task of the run; NOT_RUNNING or LEVEL_TOO_LOW for the swarm of a task without a run;
 *   the errors of planning a run.
 */
export async function planRevert(context: RunContext, name: string, runName?: string): Promise<PlannedRevert> {
  const { entry, run, spec, tasks } = await withCatalog(context, async (catalog) => {
    const found = await catalog.task(await fullName(catalog, name, runName));
    const all = await catalog.tasks();
    const latest = found.run && (await latestRun(context, catalog, { run: found.run, tasks: all }));
    return { entry: found, run: latest, spec: await found.log.spec(found.task.id), tasks: all };
  });
  const { task } = entry;
  for (const one of [entry.run, run]) checkOutsideRun('revert', one?.id ?? null, context.environment);
  const isNewRun = run !== undefined && hasEnded(run.state);
  checkRevertible(task, tasks, isNewRun ? undefined : run?.id);
  if (spec?.worktree === undefined || task.commit === null) {
    throw new SwarmError('WRONG_STATE', `cannot revert ${task.id}: the log has no commit for it`);
  }
  const { worktree } = spec;
  const { repository, root } =
    (run && settingsOf(context.project, run).worktrees) ?? (await checkRepository(context.cwd));
  const place = { repository, root, run: worktree.run };
  const found = await findTaskCommit(place, { taskId: bareId(task.id), commit: task.commit, worktree });
  const siblings = isNewRun ? [] : tasks.filter(({ runId = null }) => runId === (run?.id ?? null));
  const result = run === undefined || run.id === entry.run?.id ? worktree.run : run.id;
  const revert = revertSpec(
    { ...found, task, spec: { ...spec, worktree: { ...worktree, run: result } } },
    {
      hasAgent: run === undefined ? await hasSwarmAgent(context, entry) : hasRunAgent(context, run, spec),
      taken: new Set(siblings.map(({ id }) => bareId(id))),
    },
  );
  const dependents = dependentsOf(task.id, tasks).map(({ id, state }) => ({ id, state }));
  const plan = { reverts: task.id, dependents, spec: revert, run };
  if (isNewRun) {
    const newRun = await planRevertRun(context, revert, run);
    return { ...plan, newRun, destination: destinationAfter(run, newRun) };
  }
  // The task must not be added to a run that cannot be resumed here.
  if (run !== undefined && run.state !== 'running')
    await planResume({ run: run.key }, {}, { ...context, warn: () => undefined });
  return { ...plan, destination: destinationIn(context, run) };
}

async function fullName(catalog: Catalog, name: string, runName: string | undefined): Promise<string> {
  if (runName === undefined) return name;
  const { id } = (await catalog.run(runName)).run;
  const { run = id, task } = splitTaskId(name);
  if (run !== id) throw new SwarmError('UNKNOWN_TASK', `task ${name} is not in run ${id}`);
  return qualifiedId(id, task);
}

/** Each revert in an ended run builds on the one before, so that one result has them all. */
async function latestRun(
  { project }: RunContext,
  catalog: Catalog,
  { run, tasks }: { readonly run: RunJson; readonly tasks: readonly TaskJson[] },
): Promise<RunJson> {
  if (!hasEnded(run.state)) return run;
  const first = settingsOf(project, run).revertsIn ?? run.key;
  const withWork = new Set(tasks.filter(({ merged }) => merged).map(({ runId }) => runId));
  const later = (await catalog.runs())
    .map((entry) => entry.run)
    .filter(({ createdAt, id, state }) => createdAt > run.createdAt && (!hasEnded(state) || withWork.has(id)));
  return later.find((one) => settingsOf(project, one).revertsIn === first) ?? run;
}

function hasRunAgent({ embedWorkers, project }: RunContext, run: RunJson, spec: TaskSpec): boolean {
  const { isEmbedded, roster } = settingsOf(project, run);
  if (isEmbedded) return !hasEnded(run.state) || embedWorkers !== undefined;
  const agents = roster.nodes.filter((node) => executorOf(roster, node) !== 'command');
  // In a mixed run, only a worker without an agent may have the capabilities of a command.
  return agents.length === roster.nodes.length || (agents.length > 0 && (isPrompt(spec) || spec.requires.length === 0));
}

async function hasSwarmAgent({ identity }: RunContext, { folder, task }: TaskEntry): Promise<boolean> {
  if (!isUp(folder)) {
    throw new SwarmError('NOT_RUNNING', `no swarm is running in ${folder.root}; start it with "raft-manager up"`);
  }
  const { instances, level } = await withClient({ ...identity, folder }, (client) =>
    client.query({ kind: 'overview' }),
  );
  if (level < QUEUE_LEVEL) {
    const message = `reverting requires log level ${QUEUE_LEVEL}, but the swarm is at level ${level}; upgrade all members and let their running tasks end`;
    throw new SwarmError('LEVEL_TOO_LOW', message);
  }
  const needs = [PROMPT_WORK, ...task.requires];
  return instances.some(
    ({ capabilities, capacity, runKey }) =>
      capacity !== 0 && runKey === undefined && needs.every((need) => capabilities.includes(need)),
  );
}

/** Unlike a follow-up, a revert also lands on a branch that the user chose after the run. */
async function planRevertRun(context: RunContext, spec: TaskSpec, run: RunJson): Promise<PlannedRun> {
  const planned = await planContinuation(context, spec, run);
  const { isEmbedded: _isEmbedded, ...settings } = planned.settings;
  const landedOn = run.result?.into ?? undefined;
  const { worktrees } = settings;
  const isThere =
    landedOn !== undefined &&
    worktrees !== undefined &&
    (await commitOf(worktrees, `refs/heads/${landedOn}`)) === planned.base;
  const revertsIn = settingsOf(context.project, run).revertsIn ?? run.key;
  return {
    ...planned,
    settings: { ...settings, revertsIn, ...present({ isEmbedded: context.embedWorkers && (true as const) }) },
    ...(isThere && { into: landedOn }),
  };
}
