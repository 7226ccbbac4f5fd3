/** Continues the conversation of a finished task, or an item, as a new task. */

import { hasCode, ifCode, invariant, SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { DEFAULT_CHECKS } from '#definitions/task-file/checks.ts';
import { SHARED_KEYS, writeKeys } from '#definitions/task-file/fields.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { formatFollowUpSource } from '#domain/item/action-tasks.ts';
import { formatAnswerSource, type ItemJson } from '#domain/item/item.ts';
import { listItemActions, takesFollowUp } from '#domain/item/item-state.ts';
import { findItemPull } from '#domain/item/pulls.ts';
import { awaitsLanding, hasEnded, type RunJson } from '#domain/run/run.ts';
import { TOP_DIRECTORY } from '#domain/task/directory.ts';
import { bareId } from '#domain/task/task-id.ts';
import { namesText } from '#views/evidence-text.ts';
import { formatItemArgument, nameItem } from '#views/item-names.ts';
import { landCommand } from '#views/landing-text.ts';
import { secretWarning } from '#views/secrets.ts';
import { describeFollowUp, type FollowUpSubject, type TaskDestination } from '#views/task-effects.ts';
import { commitOf, resultBranch } from '#work/git/place.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import { fetchResult } from '#work/worktree/result/result-branch.ts';
import { historyNameOf } from '../inspect/transcript.ts';
import { planContinuation, withheldTarget } from '../prepare/continuation.ts';
import { findDestination } from '../prepare/destination.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { findItem } from '../project/items.ts';
import type { FoundTask, Project } from '../project/project.ts';
import type { NamedRun, Run } from '../project/run.ts';
import { findBacklogKey } from '../read/later-items.ts';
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

/** A follow-up that is ready to be started. */
export interface PlannedFollowUp extends FollowUpWork {
  readonly request: FollowUpRequest;
  readonly destination: TaskDestination;
  /** What will happen, as sentences for the user. */
  readonly effects: readonly string[];
}

interface FollowUpWork {
  readonly subject: FollowUpSubject;
  /** The new task, with a bare id. */
  readonly spec: TaskSpec;
  /** The run that gets it, unless that has ended. Then `continuation` is the new run. */
  readonly earlier: Run;
  readonly continuation?: PlannedRun;
  /** The run on whose result it builds. Default: `earlier`. */
  readonly base?: RunJson;
}

/**
 * Plans a follow-up in the run of the finished task, or in a new run with the same settings if that has ended. Nothing is
 * changed, and no process is started.
 *
 * @throws SwarmError UNKNOWN_TASK; WRONG_STATE unless it is a finished prompt task, or an item for which `listItemActions` has a
 *   follow-up; BAD_INPUT; the errors of planning a run.
 */
export async function planFollowUp(project: Project, request: FollowUpRequest): Promise<PlannedFollowUp> {
  const work = await findWork(project, request);
  const { continuation: newRun, earlier, spec, subject } = work;
  const items = subject.kind === 'task' ? subject.items : [subject.item];
  const found = await findDestination(project.context, { run: earlier.record, newRun, items });
  const destination = spec.worktree === undefined ? { ...found, into: null, pullRequestBase: null, pulls: [] } : found;
  return {
    ...work,
    request,
    destination,
    effects: describeFollowUp(subject, destination, (work.base ?? earlier.record)?.goal?.items),
  };
}

/**
 * Adds the task of a planned follow-up. A stopped run is resumed for it, and its failed and parked tasks stay as they are.
 *
 * @throws SwarmError DUPLICATE_TASK; NOT_RUNNING for a task without a run whose swarm is down; the errors of starting a run.
 */
export async function startFollowUp(project: Project, plan: PlannedFollowUp): Promise<FollowUp> {
  const { earlier, request, subject } = plan;
  try {
    return await add(project, plan);
  } catch (error) {
    // A run that is landing takes no tasks, and is about to end.
    const isLanding = earlier.record?.state === 'running' && hasCode(error, 'WRONG_STATE', 'NOT_RUNNING');
    if (!isLanding || 'task' in subject) throw error;
    await (earlier as NamedRun).wait({});
    return startFollowUp(project, await planFollowUp(project, request));
  }
}

async function findWork(project: Project, request: FollowUpRequest): Promise<FollowUpWork> {
  if (request.id?.includes('/'))
    throw new SwarmError('BAD_INPUT', `invalid id ${request.id}: expected an id without a run`);
  const item = await findItem(project, request.task);
  // If a task and an item have the same id, it means the item only while that waits for an answer or another try. A number that
  // is the id of a task always means the task.
  const task =
    item && takesFollowUp(item.item) && !/^\d+$/.test(bareId(request.task))
      ? undefined
      : await project.task(request.task).catch(item && ifCode('UNKNOWN_TASK'));
  if (task !== undefined) return followTask(project, task, request);
  invariant(item !== undefined, 'a name that is neither a task nor an item is rejected');
  // If a later night has done the issue, the text is probably a late answer to its old question. `planItemFollowUp` refuses that.
  const isOfBacklog = findBacklogKey(item.run.record) === item.first.record.key;
  const author =
    isOfBacklog && listItemActions(item.item).includes('follow-up') ? item.item.commits?.at(-1)?.task : undefined;
  if (author !== undefined) return followTask(project, await project.task(item.run.fullId(author)), request, item.item);
  return { ...(await planItemFollowUp(item, request)), earlier: item.ongoing ?? item.run, base: item.base };
}

/** The follow-up of a task. `named` is the one of its items that the user has named. */
async function followTask(
  { context }: Project,
  found: FoundTask,
  request: FollowUpRequest,
  named?: ItemJson,
): Promise<FollowUpWork> {
  const { run: earlier, task } = found;
  const { record } = earlier;
  const item = named?.id ?? findProposedItem(found);
  const pull = item === undefined ? undefined : findItemPull(record?.pulls, item);
  const scope = pull?.items.join(', ') ?? item;
  const whole = await specOf(found, request);
  const spec = { ...whole, ...(scope && { prompt: `${whole.prompt}\n\nThis follow-up is only about ${scope}.` }) };
  const items = record?.goal?.items?.filter(({ run, tasks }) => !run && tasks.includes(bareId(task.id))) ?? [];
  const subject: FollowUpSubject = named
    ? { kind: 'item', item: named.id, task }
    : {
        kind: 'task',
        task,
        items: items.map(({ id }) => id),
        unanswered: items.filter(takesFollowUp).map(({ id }) => id),
      };
  // The source makes it work on the item, whose pull request then gets its commit.
  if (record === undefined || !hasEnded(record.state))
    return { earlier, subject, spec: { ...spec, ...(item && { source: formatAnswerSource(item) }) } };
  if (item === undefined)
    return { earlier, subject, spec, continuation: await planContinuation(context, spec, record) };
  // The new run has no items, so the source and `itemsOf` link it to this one.
  const linked = { ...spec, source: formatFollowUpSource(earlier.fullId(item)) };
  const planned = await planContinuation(context, linked, record, pull);
  const settings = { ...planned.settings, itemsOf: findBacklogKey(record) };
  return { earlier, subject, spec: linked, continuation: { ...planned, settings } };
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

async function add(project: Project, work: FollowUpWork): Promise<FollowUp> {
  const { earlier, base = earlier.record, continuation, spec } = work;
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
