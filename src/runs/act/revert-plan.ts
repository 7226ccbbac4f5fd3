/** Validates the revert of a task or an item, and decides which run makes it. Nothing is changed, and no process is started. */

import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { withRevertedItems } from '#domain/item/collect.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { findPendingRevert, hasEnded, type RunJson } from '#domain/run/run.ts';
import { markReverted } from '#domain/task/reverts.ts';
import { isPrompt, PROMPT_WORK, type TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { executorOf } from '#swarm/data-dir/roster.ts';
import { formatIssueCommands } from '#views/fixed-issues.ts';
import { nameItem } from '#views/item-names.ts';
import { describeArrival, nameRevertedWork } from '#views/pending-reverts.ts';
import { describeRevert, type RevertScope, type TaskDestination } from '#views/task-effects.ts';
import { commitOf } from '#work/git/place.ts';
import { checkRepository } from '#work/worktree/checkout/check.ts';
import type { CommitToRevert } from '#work/worktree/result/revert.ts';
import { findCommitsToRevert } from '#work/worktree/result/revert.ts';
import { planContinuation } from '../prepare/continuation.ts';
import { findDestination } from '../prepare/destination.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { planResume } from '../prepare/resume.ts';
import { type FoundItem, findTaskOrItem } from '../project/items.ts';
import type { FoundTask, Project } from '../project/project.ts';
import type { Run } from '../project/run.ts';
import { findBacklogKey } from '../read/later-items.ts';
import type { RunContext } from '../record/context.ts';
import { checkOutsideRun } from '../record/own-work.ts';
import { settingsOf } from '../record/settings.ts';
import { describeMergedCommit } from '../result/merged-commit.ts';
import { fetchRunResult } from '../result/shared-result.ts';
import type { RevertTarget } from './revert-target.ts';
import { selectWork } from './revert-target.ts';
import { checkRevertible, revertSpec } from './revert-task.ts';

export interface PlannedRevert {
  /** The full id of the merged task, or `RUN/ITEM`. */
  readonly reverts: string;
  readonly name: RevertTarget['name'];
  /** The tasks that depend on the merged task, with full ids. */
  readonly dependents: readonly Pick<TaskJson, 'id' | 'state'>[];
  /** The new task, with a bare id. */
  readonly spec: TaskSpec;
  /** The run that has the latest form of the result; undefined for the default run. */
  readonly run: RunJson | undefined;
  readonly destination: TaskDestination;
  /** What will happen, as sentences for the user. */
  readonly effects: readonly string[];
  /** Warnings that are known before the start. */
  readonly warnings: readonly string[];
  /** The new run that makes the revert. Present if `run` has ended. */
  readonly newRun?: PlannedRun;
}

/**
 * Plans the revert of a merged task or an item. `name` is `RUN/ID`, or a bare id that is in `runName` or unambiguous.
 *
 * @throws SwarmError UNKNOWN_TASK; UNKNOWN_RUN; WRONG_STATE if the task is not merged, is already reverted, or its
 *   commit is gone, and if an item shares a commit; OWN_WORK if the caller is a task of the run; NOT_RUNNING for
 *   the swarm of a task without a run; the errors of planning a run.
 */
export async function planRevert(project: Project, name: string, runName?: string): Promise<PlannedRevert> {
  const { context } = project;
  const named = await findTaskOrItem(project, name, runName);
  const [origin, tasks] = [named.run, markReverted(await project.tasks())];
  await checkNotPending(project, named);
  const target = selectWork(named, tasks);
  const { task } = target;
  const run = origin.record && (await latestRun(project, origin.record, tasks));
  const spec = await origin.spec(task.id);
  const runId = run?.id ?? null;
  checkOutsideRun('revert', origin.id, context.environment);
  checkOutsideRun('revert', runId, context.environment);
  const isNewRun = run !== undefined && hasEnded(run.state);
  checkRevertible(target, tasks, isNewRun ? undefined : run?.id);
  if (spec?.worktree === undefined || task.commit === null) {
    throw new SwarmError('WRONG_STATE', `cannot revert ${task.id}: the log has no commit for it`);
  }
  const { worktree } = spec;
  const { repository, root } =
    (run && settingsOf(context.project, run).worktrees) ?? (await checkRepository(context.cwd));
  const place = { repository, root, run: worktree.run };
  await fetchRunResult(context, run);
  const found = await findCommitsToRevert(place, await describeCommits(origin, target));
  const siblings = isNewRun ? [] : tasks.filter((other) => (other.runId ?? null) === runId);
  const result = run === undefined || run.id === origin.id ? worktree.run : run.id;
  const revert = revertSpec(
    { ...target, ...found, spec: { ...spec, worktree: { ...worktree, run: result } } },
    {
      hasAgent: run === undefined ? await hasSwarmAgent(origin, task) : hasRunAgent(context, run, spec),
      taken: new Set(siblings.map(({ id }) => bareId(id))),
    },
  );
  const dependents = target.dependents.map(({ id, state }) => ({ id, state }));
  const newRun = await prepareRun(context, revert, run);
  const items = origin.record?.goal?.items ?? [];
  const { reverted, ...scope } = findRevertedItems(target, items);
  const isAddition = isAdditionToPull(context, origin.record);
  const destination = await findDestination(context, { run, newRun, items: scope.leaving, reverted });
  return {
    ...{ reverts: target.id, name: target.name, dependents, spec: revert, run, destination, ...present({ newRun }) },
    effects: describeRevert({ ...scope, commits: found.commits.length, dependents, isAddition }, destination, items),
    warnings: listWarnings(target, items),
  };
}

/** Whether `run` has added to the open pull request of another night, as `plan --issue` does. */
function isAdditionToPull({ project }: RunContext, run: RunJson | undefined): boolean {
  const { continues, pullRequest } = (run && settingsOf(project, run).worktrees) ?? {};
  return pullRequest?.branch !== undefined && continues?.length === 0;
}

/** Plans the new run for the revert `spec` if `run` has ended. A stopped run must not get the task unless it can be resumed here. */
async function prepareRun(
  context: RunContext,
  spec: TaskSpec,
  run: RunJson | undefined,
): Promise<PlannedRun | undefined> {
  if (run === undefined || run.state === 'running') return undefined;
  if (hasEnded(run.state)) return planRevertRun(context, spec, run);
  await planResume({ run: run.key }, {}, { ...context, warn: () => undefined });
  return undefined;
}

/** What the revert of `target` makes of the `items` of its run. `reverted` has the ids of all that are then reverted, if it changes any. */
function findRevertedItems(
  { items: named, task }: RevertTarget,
  items: readonly ItemJson[],
): Pick<RevertScope, 'leaving' | 'staying' | 'task'> & { readonly reverted: readonly string[] | undefined } {
  const partOf = bareId(task.id);
  const after = withRevertedItems(items, named.length === 0 ? [{ id: partOf }] : named.map((id) => ({ id, partOf })));
  const list = (wanted: ItemJson['state']) => after.flatMap(({ id, state }) => (state === wanted ? id : []));
  const leaving = after.flatMap(({ id, state }, at) => (state === items[at]?.state ? [] : id));
  const reverted = leaving.length === 0 ? undefined : list('reverted');
  return { leaving, staying: list('done'), reverted, ...(named.length === 0 && { task: task.id }) };
}

/** Names the items that are reverted because they need the named one, and the issues that a revert does not reopen. */
function listWarnings(
  { items: [named = '', ...others], sources }: RevertTarget,
  items: readonly ItemJson[],
): readonly string[] {
  const issues = sources.map((source) => nameItem(items.find((item) => item.source === source)?.id ?? source, items));
  return [
    ...others.map((id) => `${nameItem(id, items)} needs ${nameItem(named, items)}, and is reverted with it`),
    ...formatIssueCommands('reopen', sources).map(
      (command) => `if this work has closed ${issues.join(', ')}, the revert leaves that so; to reopen: ${command}`,
    ),
  ];
}

/** Refuses to repeat a revert that has only failed to arrive, and says how to deliver it. */
async function checkNotPending(project: Project, named: FoundItem | FoundTask): Promise<void> {
  const run = named.run.record && (await project.run(named.run.record.key)).record;
  const work = 'item' in named ? named.item : { id: '', tasks: [bareId(named.task.id)] };
  const pending = run && findPendingRevert(run, work);
  if (pending !== undefined)
    throw new SwarmError(
      'WRONG_STATE',
      `${nameRevertedWork([pending], run?.goal?.items)} already has the revert ${pending.by}, which ${describeArrival(pending)}`,
    );
}

/** The commits of a target with what identifies them in git. */
async function describeCommits(run: Run, { commits }: RevertTarget): Promise<readonly CommitToRevert[]> {
  const described: CommitToRevert[] = [];
  for (const { commit, task } of commits)
    described.push(describeMergedCommit(commit, { task, spec: await run.spec(task.id) }));
  return described;
}

/**
 * Finds the latest run that was started for a revert in the result of `run`, or else returns `run`. Each revert in an
 * ended run builds on the one before, so that one result has them all.
 */
async function latestRun(project: Project, run: RunJson, tasks: readonly TaskJson[]): Promise<RunJson> {
  if (!hasEnded(run.state)) return run;
  const revertsIn = (record: RunJson) => settingsOf(project.context.project, record).revertsIn;
  const first = revertsIn(run) ?? run.key;
  const withWork = new Set(tasks.filter(({ merged }) => merged).map(({ runId }) => runId));
  const later = (await project.runs())
    .map(({ record }) => record)
    .filter(({ createdAt, id, state }) => createdAt > run.createdAt && (!hasEnded(state) || withWork.has(id)));
  return later.find((record) => revertsIn(record) === first) ?? run;
}

function hasRunAgent({ embedWorkers, project }: RunContext, run: RunJson, spec: TaskSpec): boolean {
  const { isEmbedded, roster } = settingsOf(project, run);
  if (isEmbedded) return !hasEnded(run.state) || embedWorkers !== undefined;
  const agents = roster.nodes.filter((node) => executorOf(roster, node) !== 'command');
  // In a mixed run, only a worker without an agent may have the capabilities of a command.
  return agents.length === roster.nodes.length || (agents.length > 0 && (isPrompt(spec) || spec.requires.length === 0));
}

async function hasSwarmAgent(defaultRun: Run, task: TaskJson): Promise<boolean> {
  const { instances } = await defaultRun.query({ kind: 'overview' });
  const needs = [PROMPT_WORK, ...task.requires];
  return instances.some(
    ({ capabilities, capacity, runKey }) =>
      capacity !== 0 && runKey === undefined && needs.every((need) => capabilities.includes(need)),
  );
}

/**
 * Plans the new run for a revert in a run that has ended. Unlike a follow-up, a revert also lands on a branch that the
 * user chose after the run.
 */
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
    settings: {
      ...settings,
      revertsIn,
      ...present({
        itemsOf: run.goal?.items && findBacklogKey(run),
        isEmbedded: context.embedWorkers && (true as const),
      }),
    },
    ...(isThere && { into: landedOn }),
  };
}
