import { MAX_EVIDENCE_ITEMS, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { clip } from '#base/values/text.ts';
import { EVIDENCE_LEVEL, FINDING_LEVEL, findingsAt } from '../findings/finding.ts';
import { areasOf } from '../goal/areas.ts';
import { DAMAGE_LEVEL, damageVerdicts } from '../goal/damage.ts';
import { DIGEST_LEVEL } from '../goal/digest.ts';
import {
  type AgentChoice,
  AREA_LEVEL,
  COVERAGE_LEVEL,
  DEFECT_LEVEL,
  type GoalCheck,
  hasItems,
  type RunGoal,
  SKIP_LEVEL,
} from '../goal/goal.ts';
import { ITEM_LEVEL } from '../goal/item.ts';
import { SEVERITY_LEVEL } from '../goal/severity.ts';
import { hasLargeSpecification, withoutSpecification } from '../goal/specification.ts';
import { unbuiltParts } from '../goal/verdict.ts';
import { RECORD_LEVEL } from '../machine/records.ts';
import { EXACTLY_ONCE_LEVEL } from '../machine/session.ts';
import { QUEUE_LEVEL } from '../queue/queue-record.ts';
import { ITEM_PULL_LEVEL } from '../run/item-pulls.ts';
import { PLANNING_LEVEL, RUN_LEVEL } from '../run/run.ts';
import { TARGET_LEVEL } from '../run/run-result.ts';
import { SUCCESSION_LEVEL } from '../run/succession.ts';
import { CAUSE_LEVEL } from '../task/cause.ts';
import { FOLD_LEVEL } from '../task/division.ts';
import type { AgentResult } from '../task/evidence.ts';
import { RETRY_PAUSED_LEVEL } from '../task/lifecycle.ts';
import { STEERING_LEVEL } from '../task/messages.ts';
import { NAMED_AGENT_LEVEL } from '../task/named-agent.ts';
import { SANDBOX_PATHS_LEVEL } from '../task/sandbox.ts';
import { UNATTENDED_LEVEL } from '../task/unattended-level.ts';
import type { Usage } from '../task/usage.ts';
import type { WorktreeSpec } from '../task/worktree.ts';
import type { CommandOf, Envelope, TaskCommand, TaskSpec } from './command.ts';

/** First level with members' ids and addresses in the log. */
export const ANNOUNCE_LEVEL = 2;

/** First level with turns, usage, budgets, and instances of capacity 0. */
export const USAGE_LEVEL = 3;

/** First level at which `progress` may have a `source`. */
export const OUTPUT_SOURCE_LEVEL = 8;

/** The level from which `progress` may have the source `pre`. */
export const HOOK_OUTPUT_LEVEL = 11;

/** First level with `report-usage`, and at which usage may have `partialCalls`. */
export const PARTIAL_USAGE_LEVEL = 11;

/** First level at which a task may have a `source`. */
const SOURCE_LEVEL = 5;

/** First level with `revise`, `prioritize` and `comment`. */
const REVISE_LEVEL = 5;

/** The level that introduced each kind of command. Default: 1. */
const LEVELS: Partial<Record<TaskCommand['kind'], number>> = {
  enrol: ANNOUNCE_LEVEL,
  announce: ANNOUNCE_LEVEL,
  retire: ANNOUNCE_LEVEL,
  checkpoint: ANNOUNCE_LEVEL,
  'save-turn': USAGE_LEVEL,
  progress: USAGE_LEVEL,
  record: RECORD_LEVEL,
  revise: REVISE_LEVEL,
  prioritize: REVISE_LEVEL,
  comment: REVISE_LEVEL,
  grant: RUN_LEVEL,
  'record-delivery': STEERING_LEVEL,
  'start-run': RUN_LEVEL,
  'close-run': RUN_LEVEL,
  'stop-run': RUN_LEVEL,
  'report-run': UNATTENDED_LEVEL,
  'renew-run': UNATTENDED_LEVEL,
  'expire-run': UNATTENDED_LEVEL,
  'take-run': SUCCESSION_LEVEL,
  'finish-run': RUN_LEVEL,
  'cancel-run': RUN_LEVEL,
  'land-run': RUN_LEVEL,
  'follow-run': UNATTENDED_LEVEL,
  'delete-run': RUN_LEVEL,
  'record-target': TARGET_LEVEL,
  'record-digest': DIGEST_LEVEL,
  'record-pulls': ITEM_PULL_LEVEL,
  'report-phase': QUEUE_LEVEL,
  'report-capacity': UNATTENDED_LEVEL,
  'start-review': QUEUE_LEVEL,
  'record-review': QUEUE_LEVEL,
  enqueue: QUEUE_LEVEL,
  withdraw: QUEUE_LEVEL,
  'start-queue': QUEUE_LEVEL,
  'take-queue': QUEUE_LEVEL,
  'report-queue': QUEUE_LEVEL,
  'release-queue': QUEUE_LEVEL,
  'expire-queue': QUEUE_LEVEL,
  'decide-merge': QUEUE_LEVEL,
  'record-merge': QUEUE_LEVEL,
  'reject-merge': QUEUE_LEVEL,
  'decide-landing': QUEUE_LEVEL,
};

/** First level with worktrees, holds on accounts, and answers of people. */
export const WORKTREE_LEVEL = 5;

/** First level at which a task may have `envFrom`. */
const ENV_FROM_LEVEL = 5;

/** First level at which usage may have `unpricedTokens` and `model`. */
const MODEL_LEVEL = 5;

/** First level at which `complete` may ask for the next task. */
export const NEXT_TASK_LEVEL = 5;

const BUDGET_FIELDS: readonly (keyof TaskSpec)[] = ['model', 'maxTurns', 'maxTokens', 'maxCostMicros'];

/**
 * The highest level that this release understands. Levels up to 14 are released, and therefore closed. Level 15 is
 * open: add new commands to `LEVELS` and new fields to `levelOf`, and make changed outcomes depend on `state.level`, as
 * `session.ts` does.
 */
export const LATEST_LEVEL = 15;

/**
 * Whether a command is valid at `level`. Otherwise some member may not know it, so all members ignore it and reach
 * the same state. `raise-level` is always valid.
 */
export function isKnownAt(level: number, { session, body }: Envelope): boolean {
  return levelOf(body) <= level && (session?.openedIndex === undefined || level >= EXACTLY_ONCE_LEVEL);
}

/** The lowest level at which the command with all its fields is valid. */
export function levelOf(command: TaskCommand): number {
  if (command.kind === 'start-run' && 'planning' in command.plan) return PLANNING_LEVEL;
  if (tasksOf(command).some((spec) => 'sandboxPaths' in spec)) return SANDBOX_PATHS_LEVEL;
  if (usesDamage(command)) return DAMAGE_LEVEL;
  if (usesFolds(command)) return FOLD_LEVEL;
  if (usesEvidence(command)) return EVIDENCE_LEVEL;
  return LEVELS[command.kind] === TARGET_LEVEL ? TARGET_LEVEL : releasedLevelOf(command);
}

function usesDamage(command: TaskCommand): boolean {
  if ('work' in command && command.work?.checks?.holds?.some(({ kind }) => kind === 'damage')) return true;
  return hasWorktreeKey(command, 'accepts') || damageVerdicts(Object(command).result?.check).length > 0;
}

function usesFolds(command: TaskCommand): boolean {
  if ('folded' in command) return true;
  const parts = [
    ...(command.kind === 'decide-merge' ? command.tasks.flatMap((task) => task.parts ?? []) : []),
    ...((command.kind === 'enqueue' && command.requested.division?.parts) || []),
    ...(('work' in command && command.work?.parts) || []),
  ];
  return parts.some((part) => 'amended' in part || 'drafts' in part || 'isRemoved' in part);
}

function usesEvidence(command: TaskCommand): boolean {
  if (command.kind === 'start-run') return command.plan.goal?.uncheckedCi !== undefined;
  const { author, finished, result, review } = Object(command);
  const answers: readonly (Partial<AgentResult> | undefined)[] = [
    command,
    review,
    result,
    author?.result,
    finished?.result,
  ];
  return answers.some((one) => one?.check?.proofs !== undefined || one?.findings?.some((report) => 'about' in report));
}

function releasedLevelOf(command: TaskCommand): number {
  if (usesLevel13Fields(command)) return SKIP_LEVEL;
  if (usesItems(command) || usesParts(command)) return ITEM_LEVEL;
  if (usesLevel11Fields(command)) return FINDING_LEVEL;
  if (usesLevel10Fields(command)) return AREA_LEVEL;
  if (usesLevel9Fields(command)) return COVERAGE_LEVEL;
  if (LEVELS[command.kind] === NAMED_AGENT_LEVEL || usesLevel8Fields(command)) return NAMED_AGENT_LEVEL;
  if (LEVELS[command.kind] === UNATTENDED_LEVEL || usesUnattendedFields(command)) return UNATTENDED_LEVEL;
  if (LEVELS[command.kind] === QUEUE_LEVEL) return QUEUE_LEVEL;
  if ('interrupt' in command || 'steering' in command || 'commentsUpTo' in command) return STEERING_LEVEL;
  return usesRunFields(command) || usesHistoryFields(command) ? RUN_LEVEL : levelBeforeRuns(command);
}

/** Whether the command submits or revises a task whose `worktree` has this key. */
export function hasWorktreeKey(command: TaskCommand, key: keyof WorktreeSpec): boolean {
  return tasksOf(command).some(({ worktree }) => worktree?.[key] !== undefined);
}

/** The tasks that the command submits or revises. */
function tasksOf(command: TaskCommand): readonly TaskSpec[] {
  if (command.kind === 'submit') return command.tasks;
  return command.kind === 'revise' ? [command.task] : [];
}

function usesLevel13Fields(command: TaskCommand): boolean {
  if (command.kind === 'report-run') return command.issues !== undefined;
  if (command.kind === 'start-run')
    return command.plan.goal?.unfinished !== undefined || hasLargeSpecification(command.plan.goal);
  return command.kind === 'land-run' ? 'part' in command.result : hasWorktreeKey(command, 'takesOut');
}

function usesItems(command: TaskCommand): boolean {
  if (command.kind === 'start-run') return hasItems(command.plan.goal);
  const reports: readonly unknown[] = command.kind === 'record-pass' ? [command.author, command.finished] : [command];
  return reports.some((report) => {
    const { check, items }: Partial<AgentResult> = Object(report).result ?? {};
    return items !== undefined || check?.criteria.some((verdict) => 'outcome' in verdict);
  });
}

function usesParts(command: TaskCommand): boolean {
  if (hasWorktreeKey(command, 'commitPerItem') || hasWorktreeKey(command, 'revertsAlso')) return true;
  if (command.kind === 'decide-merge') return command.tasks.some((task) => 'parts' in task || 'whyUndivided' in task);
  if (command.kind === 'enqueue' && 'division' in command.requested) return true;
  return 'work' in command && command.work?.parts !== undefined;
}

function usesLevel11Fields(command: TaskCommand): boolean {
  if (command.kind === 'record-pass' || hasWorktreeKey(command, 'secondPass')) return true;
  if (command.kind === 'report-usage' || ('usage' in command && command.usage?.partialCalls !== undefined)) return true;
  if (command.kind === 'progress') return command.source === 'pre';
  if ('result' in command && 'findings' in (command.result ?? {})) return true;
  const { comments = [], coverage, findings, scope } = (command.kind === 'record-review' && command.review) || {};
  return (coverage ?? findings ?? scope) !== undefined || comments.some((comment) => 'finding' in comment);
}

function usesLevel10Fields(command: TaskCommand): boolean {
  if ('hostFence' in command || 'version' in command) return true;
  if ('isStop' in command || (command.kind === 'fail' && 'cause' in command)) return true;
  if ('result' in command && 'answer' in (command.result ?? {})) return true;
  if (namesArea(command)) return true;
  if (command.kind === 'start-run' && command.plan.goal?.specification !== undefined) return true;
  const { check }: Partial<AgentResult> =
    (command.kind === 'complete' || command.kind === 'fail' ? command.result : undefined) ?? {};
  return check?.severities !== undefined || unbuiltParts(check).length > 0;
}

function namesArea(command: TaskCommand): boolean {
  const isOfArea = ({ role }: TaskSpec): boolean => (role?.area ?? role?.round) !== undefined;
  if (tasksOf(command).some(isOfArea)) return true;
  return command.kind === 'start-run' && areasOf(command.plan.goal?.criteria).length > 0;
}

function usesLevel9Fields(command: TaskCommand): boolean {
  if ('work' in command && command.work?.checks?.approved !== undefined) return true;
  if (command.kind === 'enqueue') return 'hasPostHook' in command || 'isPlainRevert' in command.requested;
  if (command.kind === 'record-review') return command.review?.restatesConcerns !== undefined;
  if (command.kind === 'report-queue') return 'splitReason' in command || 'advice' in command;
  if (tasksOf(command).some(consultsAcpAgent)) return true;
  return command.kind === 'start-run' && (hasCoverage(command.plan.goal) || namesAcpAgent(command.plan.goal));
}

/** First level at which a reviewer or a role may be an `acp:` agent. A worker of an earlier release would fail its task. */
export const ACP_LEVEL = 9;

/** Whether one of the consulted agents has an `acp:` executor. */
export function namesAcpAgent(
  agents: Partial<Record<'planner' | 'review' | 'role' | 'tester', AgentChoice>> = {},
): boolean {
  const { planner, review, role, tester } = agents;
  return [planner, review, role, tester].some((one) => one?.executor?.startsWith('acp:'));
}

function consultsAcpAgent(spec: TaskSpec): boolean {
  return namesAcpAgent(spec) || namesAcpAgent(spec.worktree);
}

/** Whether a criterion of the goal names the tasks that cover it. */
export function hasCoverage(goal: RunGoal | undefined): boolean {
  return goal?.criteria.some((criterion) => 'coveredBy' in criterion) ?? false;
}

/** The goal as all members at `level` understand it. */
export function goalAt(level: number, given: RunGoal): RunGoal {
  if (level >= EVIDENCE_LEVEL) return given;
  const { uncheckedCi: _ci, ...released } = given;
  if (level >= SKIP_LEVEL) return released;
  const { unfinished: _unfinished, ...whole } = released;
  if (level >= ITEM_LEVEL) return whole;
  const goal = { ...whole, criteria: whole.criteria.map(({ item: _item, ...criterion }) => criterion) };
  if (level >= AREA_LEVEL) return goal;
  const criteria = goal.criteria.map(({ area: _area, ...criterion }) => criterion);
  return {
    ...withoutSpecification(goal),
    criteria: level >= COVERAGE_LEVEL ? criteria : criteria.map(({ id, text }) => ({ id, text })),
  };
}

function usesLevel8Fields(command: TaskCommand): boolean {
  if ('result' in command && isLevel8Result(command.result)) return true;
  switch (command.kind) {
    case 'submit':
      return command.tasks.some((spec) => 'agentName' in spec);
    case 'progress':
      return 'source' in command;
    case 'fail':
      return 'isDeclined' in command;
    case 'register':
      return 'executor' in command || 'clone' in command;
    case 'revise':
      return 'agentName' in command.task;
    case 'take-queue':
      return 'isLastResort' in command;
    case 'report-queue':
      return command.base?.taskId !== undefined;
    default:
      return false;
  }
}

function isLevel8Result(result: object | undefined): boolean {
  const { check, proposed = [] }: Partial<AgentResult> = result ?? {};
  return (check?.defects ?? check?.confirmedConcerns) !== undefined || proposed.some((task) => 'agentName' in task);
}

function usesUnattendedFields(command: TaskCommand): boolean {
  if ('work' in command && command.work?.checks?.earlierTests?.onlyAdded !== undefined) return true;
  if ('setupReused' in command) return true;
  if ('result' in command && ['check', 'concerns', 'proposed'].some((field) => field in (command.result ?? {})))
    return true;
  if ('work' in command && command.work?.checks?.verification?.setupReused !== undefined) return true;
  switch (command.kind) {
    case 'enqueue':
      return (command.requested.files ?? command.requested.addedTests) !== undefined;
    case 'decide-merge':
      return 'passesEarlierTests' in command;
    case 'reject-merge':
      return 'isUnchecked' in command.rejection;
    case 'submit':
      return command.tasks.some(hasUnattendedFields);
    case 'revise':
      return hasUnattendedFields(command.task);
    case 'configure':
      return 'hardBudget' in command;
    case 'start-run':
      return 'hardBudget' in command || ['goal', 'attachments', 'sharing'].some((field) => field in command.plan);
    case 'register':
      return ['machine', 'isJoined', 'declined'].some((field) => field in command);
    case 'record-review':
      return command.review?.concerns !== undefined;
    case 'report-phase':
      return command.phase === 'review';
    case 'report-queue':
      return 'verifyTime' in command;
    case 'land-run':
      return 'setup' in command.result || 'machine' in command.result;
    default:
      return false;
  }
}

function hasUnattendedFields(spec: TaskSpec): boolean {
  return (
    'stallMs' in spec || 'role' in spec || (spec.worktree?.review?.when ?? spec.worktree?.setupInputs) !== undefined
  );
}

function usesRunFields(command: TaskCommand): boolean {
  return 'runId' in command || 'runKey' in command;
}

function usesHistoryFields(command: TaskCommand): boolean {
  if (tasksOf(command).some(hasLaterFields)) return true;
  if (command.kind !== 'complete' && command.kind !== 'fail') return false;
  const { denied, result, ungrantable, work } = command;
  return (denied ?? ungrantable ?? result ?? work?.diffstat ?? work?.archived ?? work?.checks) !== undefined;
}

function hasLaterFields({ continues, files, goal, sandbox, sandboxHosts, worktree }: TaskSpec): boolean {
  const { base: _base, remote: _remote, run: _run, setup: _setup, verify: _verify, ...later } = worktree ?? {};
  return (continues ?? files ?? goal ?? sandbox ?? sandboxHosts) !== undefined || Object.keys(later).length > 0;
}

/** The fields of an attempt's report that depend on the level. */
type Report = Pick<CommandOf<'fail'>, 'cause' | 'denied' | 'result' | 'ungrantable' | 'work'>;

/** The report without the fields of `CAUSE_LEVEL`. */
function withoutCause<T extends Report>({ cause: _cause, ...report }: T): T {
  return withoutResultField(report as T, 'answer');
}

function withoutResultField<T extends Report>(report: T, field: keyof AgentResult): T {
  const { [field]: value, ...result }: Partial<AgentResult> = report.result ?? {};
  return value === undefined ? report : { ...report, result };
}

/** The result as all members at `level` understand it. */
export function resultAt<T extends Report>(level: number, given: T): T {
  const { findings } = given.result ?? {};
  const said = findings ? { ...given, result: { ...given.result, findings: findingsAt(level, findings) } } : given;
  if (level >= ITEM_LEVEL) return said;
  const whole = withoutResultField(said, 'items');
  if (level >= FINDING_LEVEL) return whole;
  const reported = withoutResultField(level >= CAUSE_LEVEL ? whole : withoutCause(whole), 'findings');
  if (level >= UNATTENDED_LEVEL) {
    const check = reported.result?.check;
    return check === undefined
      ? reported
      : { ...reported, result: { ...reported.result, check: checkAt(level, check) } };
  }
  const { concerns, ...result } = reported.result ?? {};
  if (level >= RUN_LEVEL) return concerns === undefined ? reported : { ...reported, result };
  const { denied: _denied, result: _result, ungrantable: _ungrantable, work, ...rest } = reported;
  const { archived: _archived, checks: _checks, diffstat: _diffstat, ...known } = work ?? {};
  // Only optional fields are left out.
  return (work === undefined ? rest : { ...rest, work: known }) as T;
}

/** The check as all members at `level` understand it. */
function checkAt(level: number, check: GoalCheck): GoalCheck {
  if (level >= SEVERITY_LEVEL) return check;
  const { severities: _severities, ...unrated } = check;
  return level >= DEFECT_LEVEL ? unrated : withoutDefects(unrated);
}

/** The check for a log below `DEFECT_LEVEL`: its defects move to `uncovered`, so that they are still reported. */
function withoutDefects({ confirmedConcerns: _confirmed, defects = [], ...check }: GoalCheck): GoalCheck {
  const findings = defects.map(({ evidence, summary }) =>
    clip(`defect, not repaired below log level ${DEFECT_LEVEL}: ${summary}\n${evidence}`, MAX_STATEMENT_CHARS),
  );
  return { ...check, uncovered: [...findings, ...check.uncovered].slice(0, MAX_EVIDENCE_ITEMS) };
}

function levelBeforeRuns(command: TaskCommand): number {
  if (command.kind === 'submit' && command.tasks.some(({ source }) => source !== undefined)) return SOURCE_LEVEL;
  if (command.kind === 'register' && command.capacity === 0) return USAGE_LEVEL;
  if (command.kind === 'retry' && command.pausedUntil !== undefined) return RETRY_PAUSED_LEVEL;
  if (command.kind === 'submit' && command.tasks.some(({ envFrom }) => envFrom !== undefined)) return ENV_FROM_LEVEL;
  if ('usage' in command && hasModel(command.usage)) return MODEL_LEVEL;
  if (command.kind === 'complete' && command.claimNext !== undefined) return NEXT_TASK_LEVEL;
  if (usesWorktreeFields(command)) return WORKTREE_LEVEL;
  return usesUsageFields(command) ? USAGE_LEVEL : (LEVELS[command.kind] ?? 1);
}

function usesWorktreeFields(command: TaskCommand): boolean {
  switch (command.kind) {
    case 'submit':
      return command.tasks.some(({ worktree }) => worktree !== undefined);
    case 'revise':
      return command.task.worktree !== undefined;
    case 'complete':
    case 'fail':
      return command.work !== undefined;
    case 'release':
      return command.hold !== undefined;
    case 'retry':
      return command.answer !== undefined;
    case 'register':
      return command.account !== undefined;
    default:
      return false;
  }
}

function hasModel(usage: Usage | undefined): boolean {
  return usage?.model !== undefined || usage?.unpricedTokens !== undefined;
}

/** The usage as all members at `level` understand it. */
export function usageAt(level: number, usage: Usage): Usage {
  if (level >= PARTIAL_USAGE_LEVEL) return usage;
  const { partialCalls: _partial, ...withModel } = usage;
  const { model: _model, unpricedTokens: _unpriced, ...counts } = withModel;
  return level >= MODEL_LEVEL ? withModel : counts;
}

/** True for fields that releases before usage tracking do not know; they ignore the whole command. */
function usesUsageFields(command: TaskCommand): boolean {
  switch (command.kind) {
    case 'submit':
      return command.tasks.some((spec) => BUDGET_FIELDS.some((field) => spec[field] !== undefined));
    case 'complete':
    case 'release':
      return command.usage !== undefined;
    case 'fail':
      return command.usage !== undefined || command.code !== undefined;
    case 'configure':
      return command.maxTokens !== undefined || command.maxCostMicros !== undefined;
    default:
      return false;
  }
}
