/** Continues the conversation of a finished task, or an open or skipped item, as a new task. */

import { hasCode, ifCode, invariant, SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { DEFAULT_CHECKS } from '#definitions/task-file/checks.ts';
import { SHARED_KEYS, writeKeys } from '#definitions/task-file/fields.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { formatAnswerSource } from '#domain/item/item.ts';
import { listItemActions, takesFollowUp } from '#domain/item/item-state.ts';
import { findItemPull } from '#domain/item/pulls.ts';
import { awaitsLanding, hasEnded, type RunJson } from '#domain/run/run.ts';
import { TOP_DIRECTORY } from '#domain/task/directory.ts';
import { bareId } from '#domain/task/task-id.ts';
import { namesText } from '#views/evidence-text.ts';
import { formatItemArgument, nameItem } from '#views/item-names.ts';
import { landCommand } from '#views/landing-text.ts';
import { secretWarning } from '#views/secrets.ts';
import { commitOf, resultBranch } from '#work/git/place.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import { fetchResult } from '#work/worktree/result/result-branch.ts';
import { historyNameOf } from '../inspect/transcript.ts';
import { keepsTarget, planContinuation, withheldTarget } from '../prepare/continuation.ts';
import { destinationIn, type RunDestination } from '../prepare/destination.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import type { FoundItem } from '../project/items.ts';
import { findItem } from '../project/items.ts';
import type { FoundTask, Project } from '../project/project.ts';
import type { Run } from '../project/run.ts';
import type { RunContext } from '../record/context.ts';
import type { AddRequest } from '../submit/add.ts';
import { isSharedResult } from '../submit/worktree-plan.ts';
import { followUpId, followUpSpec } from './follow-up-task.ts';
import { planItemFollowUp } from './item-follow-up.ts';
import { receivingRun } from './submit.ts';

export interface FollowUpRequest {
  /** The finished task or the item: `RUN/ID` or an unambiguous bare id. */
  readonly task: string;
  /** The next message for the agent, or the answer to the item's question. */
  readonly text: string;
  /** The bare id of the new task. Default: `TASK-follow-up`, with a number if that is taken. */
  readonly id?: string | undefined;
}

export interface FollowUp {
  /** The id of the new task: `RUN/TASK` in a run. */
  readonly taskId: string;
  /** The run of the new task; null for the default run. */
  readonly runId: string | null;
  /** Whether the task is in a new, detached run, because the earlier run had ended. */
  readonly isNewRun: boolean;
  /** Warnings that surfaces must show to the user. */
  readonly warnings: readonly string[];
}

/**
 * Adds the follow-up to the run of the finished task, or starts a new run with the same settings if that has ended. A
 * stopped run is resumed for it, and its failed and parked tasks stay as they are.
 *
 * @throws SwarmError UNKNOWN_TASK; WRONG_STATE unless it is a finished prompt task or an item that `takesFollowUp`; BAD_INPUT; DUPLICATE_TASK; NOT_RUNNING for
 *   a task without a run whose swarm is down; the errors of starting a run.
 */
export async function addFollowUp(project: Project, request: FollowUpRequest): Promise<FollowUp> {
  if (request.id?.includes('/'))
    throw new SwarmError('BAD_INPUT', `invalid id ${request.id}: expected an id without a run`);
  const item = await findItem(project, request.task);
  // A task may have the id of its only item, which then counts while it takes a follow-up. A mere number means the task.
  const task =
    item && takesFollowUp(item.item) && !/^\d+$/.test(bareId(request.task))
      ? undefined
      : await project.task(request.task).catch(item && ifCode('UNKNOWN_TASK'));
  if (task !== undefined) return followTask(project, task, request);
  invariant(item !== undefined, 'a name that is neither a task nor an item is rejected');
  const author = listItemActions(item.item).includes('follow-up') ? item.item.commits?.at(-1)?.task : undefined;
  if (author === undefined) return followItem(project, item, request);
  return followTask(project, await project.task(item.run.fullId(author)), { ...request, item: item.item.id });
}

async function followItem(project: Project, found: FoundItem, request: FollowUpRequest): Promise<FollowUp> {
  const run = found.ongoing ?? found.run;
  const addition = await planItemFollowUp(found, request);
  try {
    return await add(project, run, { ...addition, base: found.base });
  } catch (error) {
    // A run that is landing takes no tasks, and is about to end.
    if (run.record.state !== 'running' || !hasCode(error, 'WRONG_STATE', 'NOT_RUNNING')) throw error;
    await run.wait({});
    return addFollowUp(project, request);
  }
}

/** Adds the follow-up of a task. `request.item` is the one of its items that the user has named. */
async function followTask(
  project: Project,
  found: FoundTask,
  request: FollowUpRequest & { readonly item?: string },
): Promise<FollowUp> {
  const { record } = found.run;
  const item = request.item ?? findProposedItem(found);
  const spec = await specOf(found, request);
  const pull = item === undefined ? undefined : findItemPull(record?.pulls, item);
  const scoped = {
    ...spec,
    ...(pull && { prompt: `${spec.prompt}\n\nThis follow-up is only about ${pull.items.join(', ')}.` }),
  };
  if (record && hasEnded(record.state))
    return add(project, found.run, {
      spec: scoped,
      continuation: await planContinuation(project.context, scoped, record, pull),
    });
  // The source makes it work on the item, whose pull request then gets its commit.
  return add(project, found.run, { spec: { ...scoped, ...(item && { source: formatAnswerSource(item) }) } });
}

/** An item of a task that has a pull request of its own. @throws SwarmError WRONG_STATE if the task has work in several. */
function findProposedItem({ run: { record }, task }: FoundTask): string | undefined {
  const own =
    record?.goal?.items?.filter(
      ({ pullRequest, run, tasks }) => pullRequest && !run && tasks.includes(bareId(task.id)),
    ) ?? [];
  if (new Set(own.map(({ pullRequest }) => pullRequest)).size < 2) return own[0]?.id;
  const items = record?.goal?.items;
  const remedy = `name one of ${namesText(own.map(({ id }) => nameItem(id, items)))}, as in: raft-manager task follow-up ${formatItemArgument(task.runId ?? '', own[0]?.id ?? '', items)} TEXT`;
  throw new SwarmError('WRONG_STATE', `${task.id} has work in several pull requests; ${remedy}`);
}

async function add(
  project: Project,
  earlier: Run,
  {
    base = earlier.record,
    continuation,
    spec,
  }: { readonly spec: TaskSpec; readonly continuation?: PlannedRun; readonly base?: RunJson },
): Promise<FollowUp> {
  const [{ context }, { record }] = [project, earlier];
  const isNewRun = continuation !== undefined;
  const addition = isNewRun ? { continuation } : { ...(await inResult(context, spec, record)), renewsBase: true };
  const run = record === undefined ? await receivingRun(project, undefined) : earlier;
  const { result, stopped } = await run.add(addition, { resume: 'always' });
  const { runId, taskIds, warnings } = result;
  // The warnings of the submission would say that the run is stopped.
  const hasNewHost = isNewRun || stopped !== undefined;
  const ofLanding = isNewRun && base && spec.worktree !== undefined ? landingWarnings(context, base, runId) : [];
  const shown = hasNewHost ? [...warningsAbout(spec), ...ofLanding] : warnings;
  return { taskId: taskIds[0] ?? spec.id, runId, isNewRun, warnings: shown };
}

/** Tells the user if the run `runId`, which continues `earlier`, leaves the landing to them because of the goal. */
function landingWarnings(context: RunContext, earlier: RunJson, runId: string | null): readonly string[] {
  const into = withheldTarget(context, earlier);
  if (runId === null) return [];
  if (into === undefined) {
    const isKept = earlier.goal?.items !== undefined && earlier.into === null && awaitsLanding(earlier);
    return isKept
      ? [`run ${earlier.id} has not landed; to land both when the follow-up has finished: ${landCommand(runId)}`]
      : [];
  }
  const cause = `run ${earlier.id} did not land, and a follow-up does not check ${earlier.goal?.items ? 'its other items' : 'its goal'}`;
  const land = landCommand(runId, { into });
  return [`${into} will not be updated: ${cause}; to land both when the follow-up has finished: ${land}`];
}

async function specOf({ run, task }: FoundTask, request: FollowUpRequest): Promise<TaskSpec> {
  const spec = await run.spec(task.id);
  if (spec === null) throw new SwarmError('UNKNOWN_TASK', `task ${task.id} was removed from the history`);
  const takenIds = (await run.tasks()).map((sibling) => sibling.id);
  const { id = followUpId(task.id, takenIds), text } = request;
  return followUpSpec({ task, spec, history: historyNameOf({ run, task }) }, { id, text });
}

/** Where `addFollowUp` would put its task. */
export function followUpDestination({ run: { context, record: run }, task }: FoundTask): RunDestination {
  const destination = destinationIn(context, run);
  if (run === undefined) return destination;
  const isDelivered = task.worktree !== null && (destination.placement !== 'new' || keepsTarget(context, run));
  return { ...destination, ...(!isDelivered && { into: null, pullRequestBase: null }) };
}

/**
 * Builds the request that adds a follow-up to the result of the earlier task. Outside runs, a result branch is deleted
 * or reset once it is merged; the follow-up then starts from `HEAD`.
 */
async function inResult({ cwd }: RunContext, spec: TaskSpec, run: RunJson | undefined): Promise<AddRequest> {
  const { worktree, ...task } = spec;
  if (worktree === undefined) return { tasks: [{ ...task, workspace: 'shared' }] };
  if (worktree.run === run?.id) return { tasks: [spec] };
  const { remote } = worktree;
  const place = { repository: await findRepository(cwd), root: cwd, run: worktree.run };
  const local = await commitOf(place, `refs/heads/${resultBranch(worktree.run)}`);
  const result = local ?? (remote === undefined ? undefined : await fetchResult(place, { remote }));
  if (result !== undefined && !isSharedResult(worktree.run)) return { tasks: [spec] };
  const keys = writeKeys(SHARED_KEYS, { directory: TOP_DIRECTORY, ...DEFAULT_CHECKS, ...worktree });
  return { tasks: [{ ...task, ...keys, workspace: 'worktree' }], ...present({ remote }) };
}

function warningsAbout(spec: TaskSpec): readonly string[] {
  return [secretWarning([spec]) ?? []].flat();
}
