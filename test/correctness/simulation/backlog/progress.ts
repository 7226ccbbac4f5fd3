/** What a backlog must have achieved when it is at rest. Like the checks of safety, these ignore what the run says about an item. */

import { LANDING_SOURCE } from '#domain/goal/goal.ts';
import { checkRounds } from '#domain/goal/round.ts';
import { formatAnswerSource } from '#domain/item/item.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { Violation } from '../violation.ts';
import type { Backlog } from './backlog.ts';
import { DOCS, type Item } from './plan.ts';

interface Rest {
  readonly backlog: Backlog;
  readonly run: Pick<RunJson, 'budget' | 'result' | 'state' | 'usage'>;
  readonly tasks: readonly TaskRecord[];
  /** The result. */
  readonly head: string;
}

/** The most tasks with which a run reconciles its result with the target. */
const MAX_LANDING_TASKS = 3;

/** The faults have stopped, and a host has ended that has seen every decision and every commit of the user. */
export function checkRest(rest: Rest): void {
  const { backlog, run } = rest;
  const isOutOfBudget = run.budget.exhausted !== null;
  if (!isOutOfBudget) checkWaiting(rest);
  const hold = findHold(rest);
  backlog.world.note('end', hold === undefined ? `rests as ${run.state}` : `held by ${hold}`);
  if (hold !== undefined) return;
  for (const item of backlog.plan.items) checkDelivered(item, rest);
  if (isOutOfBudget && backlog.plan.items.some(({ id }) => backlog.hasLanded(id)))
    backlog.world.note('end', 'landed within the budget');
}

function checkWaiting(rest: Rest): void {
  const { backlog, run, tasks } = rest;
  const waiting = tasks.filter(({ phase }) => phase.state === 'parked' || phase.state === 'failed');
  if (run.state !== 'finished' && waiting.length === 0)
    throw new Violation('Liveness', `the run is ${run.state}, and no task waits for the user`);
  const needsUser = ({ id, losses, spec }: TaskRecord): boolean =>
    spec.role?.name === 'tester' ? whyCheckWaits(rest) !== undefined : losses > 0 || backlog.obstructed.has(bareId(id));
  const needless = waiting.find((task) => !needsUser(task));
  if (needless !== undefined)
    throw new Violation('Only a decision of the user waits', `${needless.id} waits: ${needless.reason}`);
}

/** The target has exactly the work on `item` that the result has, and that is all of it if nobody has objected. */
function checkDelivered(item: Item, { backlog, head, tasks }: Rest): void {
  const { id } = item;
  const [result, target] = [backlog.filesOf(head), backlog.filesOf(backlog.clone.target)];
  const [own, landed] = [result.editsOf(id), target.editsOf(id)];
  if (own.length !== landed.length || own.some((edit) => !landed.includes(edit))) {
    const states = `${result.statusOf(item)} in the result, and ${target.statusOf(item)} on the target`;
    throw new Violation('What is finished lands', `${id} is ${states}`);
  }
  const built = tasks.filter(
    ({ phase, spec }) => phase.state === 'completed' && !spec.prompt?.endsWith(`without ${id}`),
  );
  const isDone = item.tasks.every((name) => built.some((task) => bareId(task.id) === name));
  const hasObjection = item.rightAfter !== 'build' || backlog.failed.has(id) || backlog.renounced.has(id);
  if (isDone && !hasObjection && !target.isBuilt(item))
    throw new Violation('What is finished lands', `${id} is done and has no fault, but the target lacks it`);
}

/** Why the latest check is the user's to decide, if it is. */
function whyCheckWaits({ backlog, tasks }: Rest): string | undefined {
  const round = checkRounds(tasks).at(-1) ?? [];
  const verdicts = round.flatMap(({ last }) => last?.result?.check?.criteria ?? []);
  if (round.some(({ id, losses }) => backlog.obstructed.has(bareId(id)) || losses > 0))
    return 'a tester that has failed';
  if (verdicts.length > 0 && verdicts.every(({ status }) => status === 'blocked')) return 'a tester that is blocked';
  if (verdicts.some(({ id, status }) => id === DOCS && status !== 'met')) return 'an unmet criterion';
  const isDropped = tasks.some(({ phase, spec }) => spec.worktree?.takesOut && phase.state === 'cancelled');
  return isDropped ? 'a dropped removal' : undefined;
}

/** Whether the reserve for the testers is used up too. */
function isSpent({ budget, usage }: Rest['run']): boolean {
  return usage.outputTokens >= (budget.maxTokens ?? Number.POSITIVE_INFINITY);
}

/** Why nothing more may land, if there is such a reason. */
function findHold(rest: Rest): string | undefined {
  const { backlog, run, tasks } = rest;
  const left = tasks.filter(({ abandoned, phase }) => phase.state !== 'completed' && !abandoned);
  const needed = left.filter(({ spec }) => spec.worktree?.takesOut !== undefined || spec.source === LANDING_SOURCE);
  const stopped = needed.find(({ phase }) => phase.state !== 'queued');
  if (stopped !== undefined) return stopped.spec.source === LANDING_SOURCE ? 'a landing task' : 'a removal';
  if (isSpent(run) && (backlog.plan.hasTester || needed.length > 0)) return 'the budget';
  const check = checkRounds(tasks)
    .at(-1)
    ?.find((tester) => left.includes(tester));
  if (check?.phase.state === 'cancelled') return 'a dropped check';
  if (check !== undefined) return whyCheckWaits(rest);
  if (run.result?.error != null && isTargetAhead(rest)) return 'the target';
  return hasHalfBuiltItem(rest, left) ? 'a half-built item' : undefined;
}

/** Whether the target has commits that the run could not take in: they came after its end, or it has no agent left for them. */
function isTargetAhead({ backlog: { clone, hasLateCommit, world }, head, run, tasks }: Rest): boolean {
  const landingTasks = tasks.filter(({ spec }) => spec.source === LANDING_SOURCE);
  const lacksAgent = isSpent(run) || landingTasks.length >= MAX_LANDING_TASKS;
  return hasLateCommit || (lacksAgent && world.repository.conflictsBetween(head, clone.target).length > 0);
}

/** Whether an item has merged work and a task that waits, and no tester can say if that work may stay. */
function hasHalfBuiltItem({ backlog, head }: Rest, left: readonly TaskRecord[]): boolean {
  const waiting = left.filter(({ phase }) => phase.state !== 'cancelled');
  const isHalfBuilt = ({ id, tasks }: Item): boolean =>
    backlog.filesOf(head).editsOf(id).length > 0 &&
    waiting.some((task) => tasks.includes(bareId(task.id)) || task.spec.source === formatAnswerSource(id));
  return !backlog.plan.hasTester && backlog.plan.items.some(isHalfBuilt);
}
