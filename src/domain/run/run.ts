/** A run: a set of tasks with its own workers, branches and budget. */

import { isOutageReason, WAITING_FOR_TURN } from '#base/errors/reasons.ts';
import { durationText } from '#base/values/duration.ts';
import { present } from '#base/values/present.ts';
import type { GoalJson, RunGoal } from '../goal/goal.ts';
import type { RestFacts } from '../goal/scope.ts';
import { withoutSpecification } from '../goal/specification.ts';
import { toGoalJson } from '../goal/status.ts';
import { withDismissalReasons } from '../item/issue-reading.ts';
import type { ItemClaim } from '../item/item.ts';
import { listDroppedItems } from '../item/later-outcomes.ts';
import { type ItemPull, withPullRequests } from '../item/pulls.ts';
import type { MachineState } from '../machine/state.ts';
import { convertReading } from '../old-records/convert.ts';
import { type QueueJson, toQueueJson } from '../queue/queue-view.ts';
import { waitsForPerson } from '../task/decision.ts';
import { isRevert, markReverted, revertedAmong } from '../task/reverts.ts';
import { isSettled, noTasks, type StateCounts, type TaskRecord } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { toJson } from '../task/task-json.ts';
import {
  addUsage,
  exhaustion,
  isBound,
  microsOf,
  NO_USAGE,
  type Usage,
  type UsageLimits,
  usageSince,
  usdOf,
  usdText,
} from '../task/usage.ts';
import type { RevertedTask } from '../task/worktree.ts';
import { type BudgetStage, canProgress, canProgressAt, isActive, mayUseReserve } from './completion.ts';
import type { FollowRecord, FollowStatus } from './follow.ts';
import type { Incident, Reserve, RunPhase, RunRecord } from './run-record.ts';
import type { DeliveryRefusal, EarlyLanding, PushedResult, RunResult } from './run-result.ts';
import { helps, type SharingJson } from './sharing.ts';
import { awaitsStarter } from './succession.ts';

/** `needs-review` and `interrupted` runs have no workers until they are resumed. */
export type RunState = (typeof RUN_STATES)[number];
export const RUN_STATES = ['running', 'needs-review', 'interrupted', 'finished', 'cancelled'] as const;

/** A run as the log reports it. */
export interface RunJson {
  readonly id: string;
  /** Names its directory, and is `SWARM_ID` for its tasks. */
  readonly key: string;
  /** The task file; null if the tasks were given inline. */
  readonly file: string | null;
  readonly state: RunState;
  /** An outage that it waits out, or why its host has stopped it. Absent otherwise. */
  readonly reason?: string;
  /** Absent if its plan has no criteria, assumptions, title or specification. */
  readonly goal?: GoalJson;
  /** All of its tasks by state. */
  readonly counts: StateCounts;
  /** What users see as its counts: no tasks of the tester and the planner, and no removals. Absent if it has none of those. */
  readonly workCounts?: StateCounts;
  readonly usage: Usage;
  readonly budget: {
    readonly maxTokens: number | null;
    readonly maxCostUsd: number | null;
    /** Set if running agents stop at the limits too. */
    readonly hard?: true;
    /** What the planner used before the run started, if that counts against the limits in addition to `usage`. */
    readonly planning?: Usage;
    /** The limit that is reached, or why coders have stopped before it. */
    readonly exhausted: string | null;
    /** Present if coders have stopped early, to leave the rest of a limit to the goal check. */
    readonly reserve?: {
      readonly of: 'cost' | 'time' | 'tokens';
      /** Says so, with the amount. */
      readonly reason: string;
      /** Whether a limit has been reached since. */
      readonly isSpent: boolean;
    };
  };
  /** The reason for the pause. */
  readonly paused: string | null;
  /** The commit at which its branches start; null for a run without worktrees, as is `branch`. */
  readonly base: string | null;
  /** The result branch. It is deleted once it has landed. */
  readonly branch: string | null;
  /** Its merge queue, with bare task ids; null until a task has started in a worktree. Absent in archives of earlier releases. */
  readonly queue?: QueueJson | null;
  /** Present if members on other machines work for it. */
  readonly sharing?: SharingJson;
  /** Its latest outages, limits and takeovers. Absent if there were none, and below log level 9. */
  readonly incidents?: readonly Incident[];
  /** The commands that a user has granted for all of its tasks. Absent if there are none. */
  readonly grantedCommands?: readonly string[];
  /** The branch that the result is to be merged into. */
  readonly into: string | null;
  /** The outcome of the latest attempt to land; null if there was none. */
  readonly result: {
    readonly into: string | null;
    readonly pullRequest: string | null;
    readonly error: string | null;
    /** The script that the user should run at the top of their checkout, if the landing has changed dependency files. */
    readonly setup?: string;
    /** The machine in whose clone a shared run has landed. */
    readonly machine?: string;
    /** What the remote or its forge has refused. After `push` or `request`, the next night tries the delivery again. */
    readonly refusal?: DeliveryRefusal;
    /** The remote that has the branches of its pull requests, if the run has started with another. */
    readonly remote?: string;
  } | null;
  /** The latest landing of finished items while other tasks were left. `result.into` is set when the rest has. */
  readonly landedPart?: EarlyLanding;
  /** Its latest pull request, and the commit that it has pushed there. Absent below log level 14. */
  readonly proposal?: PushedResult;
  /** With `prPerItem`, the pull requests of its items. `result.pullRequest` is one of them. */
  readonly pulls?: readonly ItemPull[];
  /** Present if the pull request of an early landing is merged: a commit of its base that has received the latest of those. */
  readonly mergedIn?: string;
  /** Its tasks and items that are reverted now, by itself or by a later run. Absent if there are none. `counts` has the tasks as completed. */
  readonly revertedTasks?: readonly RevertedTask[];
  /**
   * Present if later runs have reverted some of its tasks, or have delivered its own revert with theirs. Readers add it,
   * because those runs may be in other logs.
   */
  readonly reverted?: {
    readonly tasks: readonly RevertedTask[];
    /** The id of the run that has the result with these reverts. */
    readonly run: string;
    /** That run has landed, or is in a pull request. */
    readonly isDelivered: boolean;
  };
  /** Its delivered tasks and items whose revert has not reached them, and which are therefore not reverted yet. Readers add it. */
  readonly pendingReverts?: readonly PendingRevert[];
  /** The items of an earlier run that its repairs of a pull request have taken out, wholly or in part. Absent if there are none. */
  readonly droppedItems?: readonly ItemClaim[];
  /** Absent unless its pull request has been followed. */
  readonly follow?: FollowStatus;
  /** The rest of the record of `follow`. */
  readonly follower?: Omit<FollowRecord, 'status'>;
  /** Wall clock in ms. */
  readonly createdAt: number;
  /** When it last stopped; null while it is running. */
  readonly endedAt: number | null;
  /** Log index of its latest start. */
  readonly fence: number;
  /** The log index at which it ended, or else at which a task last settled; 0 if none has. */
  readonly settledIndex: number;
  /** How its workers are started, as JSON. */
  readonly settings: string;
  /** The goal as it was started, with the choice of its agents. */
  readonly plannedGoal?: RunGoal;
}

/** Whether a run can never have another task or attempt. */
export function hasEnded(state: RunPhase | RunState): state is 'finished' | 'cancelled' {
  return state === 'finished' || state === 'cancelled';
}

/** Whether a run has finished with merged work that has neither landed nor become a pull request. */
export function awaitsLanding({ base, counts, queue, result, state }: RunJson): boolean {
  const hasWork = base !== null && counts.completed > 0 && queue?.head !== base;
  return (
    state === 'finished' && hasWork && result?.into == null && (result?.pullRequest == null || result.error !== null)
  );
}

/** A task or an item with a merged revert that the branch or the pull request with its work has not received. */
export interface PendingRevert extends RevertedTask {
  /** The command that delivers the revert. */
  readonly command: string;
  /** Present if the revert is in a pull request of its own, and arrives with the merge of that. */
  readonly pullRequest?: string;
}

/** The pending revert of an item, or of one of its tasks. */
export function findPendingRevert(
  { pendingReverts }: Pick<RunJson, 'pendingReverts'>,
  item: { readonly id: string; readonly tasks: readonly string[] },
): PendingRevert | undefined {
  return pendingReverts?.find(({ id, partOf }) => (partOf === undefined ? item.tasks.includes(id) : id === item.id));
}

/** The URL of a run's latest pull request, also after a landing that has failed. */
export function pullRequestOf({ proposal, result }: RunJson): string | undefined {
  return result?.pullRequest ?? proposal?.url;
}

/** The URLs of all pull requests of a run: those of its items, or else its latest. */
export function listPullRequests(run: RunJson): readonly string[] {
  return run.pulls?.flatMap(({ url }) => url ?? []) ?? [pullRequestOf(run) ?? []].flat();
}

/** The budget of a run, as a command sets it. */
export function limitsOfRun({
  budget: { hard, maxCostUsd, maxTokens },
}: Pick<RunJson, 'budget'>): Required<UsageLimits> {
  return { maxTokens, maxCostMicros: maxCostUsd === null ? null : microsOf(maxCostUsd), hardBudget: hard === true };
}

/** What counts against the budget of a run: the usage of its tasks, and under a hard budget that of its planning. */
export function budgetedUsage({ budget: { planning }, usage }: Pick<RunJson, 'budget' | 'usage'>): Usage {
  return planning === undefined ? usage : addUsage(usage, planning);
}

/** Whether any of the budget of a run is left. The reserve for the goal check counts. */
export function hasBudgetLeft({ budget: { exhausted, reserve } }: RunJson): boolean {
  return exhausted === null || exhausted === reserve?.reason;
}

function budgetedPlanning({ budget, plan }: RunRecord): Usage | undefined {
  return budget.hardBudget && plan.planning;
}

/** The limits of a run itself, with what counts against them. */
function ownBudget(run: RunRecord): Pick<RunRecord, 'budget' | 'usage'> {
  return { budget: run.budget, usage: addUsage(run.usage, budgetedPlanning(run) ?? NO_USAGE) };
}

/** The tasks of a run, in order of submission. */
export function tasksOfRun({ index, tasks }: MachineState, runId: string): readonly TaskRecord[] {
  return [...index.ofRun(runId).ids].flatMap((id) => tasks.get(id) ?? []);
}

export function runWithKey({ runs }: MachineState, key: string): RunRecord | undefined {
  for (const run of runs.values()) if (run.key === key) return run;
  return undefined;
}

/** What counts against the swarm's budget, including the usage of tasks that were removed from the history. */
export function usageWithoutRuns({ runUsage, usage = NO_USAGE }: MachineState): Usage {
  return runUsage === undefined ? usage : usageSince(runUsage, usage);
}

/** The limits that apply to the tasks of a run, or to those without one, each with the usage that counts against them. */
export function budgetsOf(
  state: MachineState,
  run: RunRecord | undefined,
): readonly Pick<RunRecord, 'budget' | 'usage'>[] {
  if (run !== undefined && run.plan.sharesBudget !== true) return [ownBudget(run)];
  return [...(run === undefined ? [] : [ownBudget(run)]), { budget: state.settings, usage: usageWithoutRuns(state) }];
}

/** The reserve at which the coders of a run have stopped, unless its limit has changed since. */
export function reserveOf(state: MachineState, run: RunRecord): Reserve | undefined {
  const { reserve } = run;
  if (reserve === undefined || reserve.unit === 'timeMs') return reserve;
  const { limit, unit } = reserve;
  return budgetsOf(state, run).some(({ budget }) => budget[unit] === limit) ? reserve : undefined;
}

/** The stage of a run's budget. An ended run has no coders to stop, and a time limit ends with the host that had it. */
export function budgetStageOf(state: MachineState, run: RunRecord): BudgetStage {
  if (limitExhaustion(state, run) !== undefined) return 'spent';
  const reserve = reserveOf(state, run);
  const isOver = hasEnded(run.phase) || (reserve?.unit === 'timeMs' && run.phase === 'stopped');
  return reserve === undefined || isOver ? 'open' : 'reserve';
}

/** Why the budget of a run does not allow `task`, or else new work of a coder; undefined while some is left for that. */
export function runExhaustion(state: MachineState, run: RunRecord, task?: TaskRecord): string | undefined {
  if (budgetStageOf(state, run) !== 'reserve') return limitExhaustion(state, run);
  return task !== undefined && mayUseReserve(toJson(task)) ? undefined : reserveJson(state, run)?.reason;
}

function reserveJson(state: MachineState, run: RunRecord): RunJson['budget']['reserve'] {
  const reserve = reserveOf(state, run);
  if (reserve === undefined) return undefined;
  const { kept, limit, unit } = reserve;
  const isSpent = limitExhaustion(state, run) !== undefined;
  if (unit === 'timeMs') {
    const amount = `${durationText(kept)} before the time limit of ${durationText(limit)}`;
    return { of: 'time', reason: `coders stopped ${amount}, so that the finished items can be delivered`, isSpent };
  }
  const amount = unit === 'maxTokens' ? `${kept} of ${limit} tokens` : `${usdText(kept)} of ${usdText(limit)}`;
  return {
    of: unit === 'maxTokens' ? 'tokens' : 'cost',
    reason: `coders stopped early to keep ${amount}${run.budget[unit] === limit ? '' : ' in the swarm'} for the goal check`,
    isSpent,
  };
}

/** Which limit of the run is reached, or of the swarm if it shares that budget; undefined while some is left. */
export function limitExhaustion(state: MachineState, run: RunRecord): string | undefined {
  const { budget, usage } = ownBudget(run);
  const shared = run.plan.sharesBudget === true ? exhaustion(usageWithoutRuns(state), state.settings) : undefined;
  return exhaustion(usage, budget) ?? (shared && `${shared} in the swarm`);
}

/** What `isAtRest` and its users need to know about a run, without the rest of its JSON. */
export function restFactsOf(state: MachineState, run: RunRecord): RestFacts {
  return { goal: run.plan.goal, budget: { exhausted: runExhaustion(state, run) ?? null } };
}

/** The limits that apply to a task of `run` besides its own. Where both have one, that of the run is returned. */
export function budgetOver(run: RunRecord | undefined, swarm: RunRecord['budget']): RunRecord['budget'] {
  if (run === undefined) return swarm;
  if (run.plan.sharesBudget !== true) return run.budget;
  const { maxCostMicros, maxTokens } = run.budget;
  return present({ maxTokens: maxTokens || swarm.maxTokens, maxCostMicros: maxCostMicros || swarm.maxCostMicros });
}

/** The run, if it has limits of its own. Otherwise those of `budgetOver` are the swarm's. */
export function budgetOwner(run: RunRecord | undefined): { readonly runId?: string } {
  return run !== undefined && [run.budget.maxTokens, run.budget.maxCostMicros].some(isBound) ? { runId: run.id } : {};
}

export function toRunJson(state: MachineState, run: RunRecord): RunJson {
  const { budget, plan, result } = run;
  const runState = stateOf(state, run);
  const queue = state.queues.get(run.id);
  const all = tasksOfRun(state, run.id);
  const tasks = hasEnded(run.phase) ? [] : all;
  return withoutStaleHolder({
    id: run.id,
    key: run.key,
    file: plan.file ?? null,
    state: runState,
    ...present({ reason: run.reason ?? (run.phase === 'running' ? outageAmong(tasks) : undefined) }),
    ...present({ goal: goalOfRun(state, run) }),
    counts: { ...state.index.ofRun(run.id).counts },
    ...present({ workCounts: countWork(state, run), revertedTasks: ownReverts(all) }),
    ...present({ droppedItems: listDroppedItems(plan.goal, all) }),
    usage: run.usage,
    budget: {
      maxTokens: isBound(budget.maxTokens) ? budget.maxTokens : null,
      maxCostUsd: isBound(budget.maxCostMicros) ? usdOf(budget.maxCostMicros) : null,
      ...present({ hard: budget.hardBudget, planning: budgetedPlanning(run) }),
      exhausted: runExhaustion(state, run) ?? null,
      ...present({ reserve: reserveJson(state, run) }),
    },
    paused: run.paused ?? null,
    base: plan.base ?? null,
    branch: plan.base === undefined ? null : `raft/${run.id}/result`,
    queue: queue === undefined ? null : toQueueJson(state, queue, bareId),
    ...present({ sharing: sharingOf(state, run, tasks), incidents: run.incidents, grantedCommands: run.granted }),
    into: plan.into ?? null,
    result: result === undefined ? null : resultJson(result),
    ...present({ landedPart: run.landedPart, proposal: run.proposal, pulls: run.pulls }),
    ...present({ mergedIn: all.findLast(({ mergedIn }) => mergedIn)?.mergedIn }),
    ...followJson(run.follow),
    createdAt: run.createdAt,
    endedAt: runState === 'running' ? null : run.changedAt,
    fence: run.fence,
    settledIndex: hasEnded(run.phase) ? run.changedIndex : settledIndexOf(tasks),
    settings: plan.settings,
    ...present({ plannedGoal: plannedGoalOf(run) }),
  });
}

/** Shows the merge queue of a run that is not running as idle. The log keeps a holder that has died until its lease expires. */
export function withoutStaleHolder(run: RunJson): RunJson {
  const { queue, state } = run;
  if (queue == null || state === 'running') return run;
  const waitsFor = queue.waitsFor === WAITING_FOR_TURN ? null : queue.waitsFor;
  const waiting = [...queue.verifying, ...queue.waiting];
  return { ...run, queue: { ...queue, holder: null, waitsFor, verifying: [], waiting } };
}

/** The goal for a further start. An ended run omits its specification, because the list of all runs must fit into one frame. */
function plannedGoalOf({ phase, plan: { goal } }: RunRecord): RunGoal | undefined {
  return goal !== undefined && hasEnded(phase) ? withoutSpecification(goal) : goal;
}

function ownReverts(tasks: readonly TaskRecord[]): readonly RevertedTask[] | undefined {
  return tasks.some(({ spec }) => isRevert(spec)) ? revertedAmong(markReverted(tasks.map(toJson))) : undefined;
}

function countWork(state: MachineState, { id, plan }: RunRecord): StateCounts | undefined {
  const tasks = plan.goal === undefined ? [] : tasksOfRun(state, id);
  const work = tasks.filter(({ spec }) => (spec.role ?? spec.worktree?.takesOut) === undefined);
  const counts = noTasks();
  for (const { phase } of work) counts[phase.state] += 1;
  return work.length < tasks.length ? counts : undefined;
}

function sharingOf(state: MachineState, run: RunRecord, tasks: readonly TaskRecord[]): SharingJson | undefined {
  const { paused, phase, plan, renewedAt } = run;
  if (plan.sharing === undefined) return undefined;
  if (awaitsStarter(run)) return { ...plan.sharing, isHostLost: false, isHelped: false, awaitsStarter: true };
  const isHostLost = (phase === 'running' || phase === 'landing') && renewedAt === undefined;
  const hasHelper = [...state.instances.values()].some((one) => one.capacity > 0 && helps(one, run));
  if (phase !== 'running' || !hasHelper) return { ...plan.sharing, isHostLost, isHelped: false };
  const mayStart = paused === undefined && canProgressAt(budgetStageOf(state, run), tasks.map(toJson));
  return { ...plan.sharing, isHostLost, isHelped: mayStart || tasks.some((task) => isActive(task.phase.state)) };
}

/** Undefined if its plan has none. */
export function goalOfRun(
  state: MachineState,
  { finalHead, id, issues: stored, phase, plan, pulls = [] }: RunRecord,
): GoalJson | undefined {
  const queue = state.queues.get(id);
  const goal = plan.goal && toGoalJson(plan.goal, tasksOfRun(state, id), finalHead ?? queue?.head ?? plan.base);
  const isInRepair = queue?.fallback !== undefined && !hasEnded(phase);
  const issues = stored && convertReading(stored);
  const items = goal?.items && withPullRequests(issues ? withDismissalReasons(goal.items, issues) : goal.items, pulls);
  return goal && { ...goal, ...present({ issues, items }), ...(isInRepair && { isInRepair }) };
}

/** The reason of the first task that waits out an outage. */
export function outageAmong(tasks: readonly TaskRecord[]): string | undefined {
  return tasks.find(({ phase, reason }) => !isSettled(phase.state) && isOutageReason(reason))?.reason;
}

export function resultJson(result: RunResult): RunJson['result'] {
  const { error = null, into = null, machine, pullRequest = null, refusal, remote, setup } = result;
  return { into, pullRequest, error, ...present({ setup, machine, refusal, remote }) };
}

export function followJson(record: FollowRecord | undefined): Pick<RunJson, 'follow' | 'follower'> {
  if (record === undefined) return {};
  const { status, ...follower } = record;
  return { follow: status, follower };
}

function settledIndexOf(tasks: readonly TaskRecord[]): number {
  return tasks.reduce(
    (last, { changedIndex = 0, phase }) => Math.max(last, isSettled(phase.state) ? changedIndex : 0),
    0,
  );
}

function stateOf(state: MachineState, { id, phase }: RunRecord): RunState {
  if (phase === 'landing') return 'running';
  if (phase !== 'stopped') return phase;
  const tasks = tasksOfRun(state, id).map(toJson);
  return !canProgress(tasks) && tasks.some((task) => waitsForPerson(task, 'run')) ? 'needs-review' : 'interrupted';
}
