import { areasOf } from '../goal/areas.ts';
import { damageVerdicts } from '../goal/damage.ts';
import { type AgentChoice, hasItems } from '../goal/goal.ts';
import { hasLargeSpecification } from '../goal/specification.ts';
import { unbuiltCriteria } from '../goal/verdict.ts';
import type { AgentResult } from '../task/evidence.ts';
import type { WorktreeSpec } from '../task/worktree.ts';
import type { Envelope, TaskCommand, TaskSpec } from './command.ts';
import { applies } from './level-rules.ts';

/**
 * The highest level that this release understands. Levels up to 14 are released, and therefore closed. Level 15 is
 * open: add a new command to `COMMAND_LEVELS`, a new field to `usesLevel15`, and a changed outcome to `RULE_LEVELS`.
 */
export const LATEST_LEVEL = 15;

/** The level that introduced each kind of command. Default: 1. */
const COMMAND_LEVELS: Partial<Record<TaskCommand['kind'], number>> = {
  enrol: 2,
  announce: 2,
  retire: 2,
  checkpoint: 2,
  'save-turn': 3,
  progress: 3,
  record: 4,
  revise: 5,
  prioritize: 5,
  comment: 5,
  grant: 6,
  'record-delivery': 6,
  'start-run': 6,
  'close-run': 6,
  'stop-run': 6,
  'finish-run': 6,
  'cancel-run': 6,
  'land-run': 6,
  'delete-run': 6,
  'report-phase': 6,
  'start-review': 6,
  'record-review': 6,
  enqueue: 6,
  withdraw: 6,
  'start-queue': 6,
  'take-queue': 6,
  'report-queue': 6,
  'release-queue': 6,
  'expire-queue': 6,
  'decide-merge': 6,
  'record-merge': 6,
  'reject-merge': 6,
  'decide-landing': 6,
  'report-run': 7,
  'renew-run': 7,
  'expire-run': 7,
  'follow-run': 7,
  'report-capacity': 7,
  'take-run': 8,
  'record-target': 14,
  'record-digest': 14,
  'record-pulls': 14,
  'settle-checks': 15,
  'add-usage': 15,
};

/** Each level that added fields to earlier commands, and the test for them, in ascending order. */
const FIELD_LEVELS: readonly (readonly [level: number, isUsedBy: (command: TaskCommand) => boolean])[] = [
  [3, usesLevel3],
  [5, usesLevel5],
  [6, usesLevel6],
  [7, usesLevel7],
  [8, usesLevel8],
  [9, usesLevel9],
  [10, usesLevel10],
  [11, usesLevel11],
  [12, usesLevel12],
  [13, usesLevel13],
  [14, usesLevel14],
  [15, usesLevel15],
  [15, (command) => 'timeReserve' in command],
];

/** Whether a command is valid at `level`. `raise-level` is always valid. */
export function isKnownAt(level: number, { session, body }: Envelope): boolean {
  return levelOf(body) <= level && (session?.openedIndex === undefined || applies('exactlyOnce', { level }));
}

/** The lowest level at which the command with all its fields is valid. */
export function levelOf(command: TaskCommand): number {
  const [ofFields = 1] = FIELD_LEVELS.findLast(([, isUsedBy]) => isUsedBy(command)) ?? [];
  return Math.max(COMMAND_LEVELS[command.kind] ?? 1, ofFields);
}

/** The tasks that the command submits or revises. */
function tasksOf(command: TaskCommand): readonly TaskSpec[] {
  if (command.kind === 'submit') return command.tasks;
  return command.kind === 'revise' ? [command.task] : [];
}

/** Whether the command submits or revises a task whose `worktree` has this key. */
function hasWorktreeKey(command: TaskCommand, key: keyof WorktreeSpec): boolean {
  return tasksOf(command).some(({ worktree }) => worktree?.[key] !== undefined);
}

function usesLevel3(command: TaskCommand): boolean {
  switch (command.kind) {
    case 'submit':
      return command.tasks.some(
        (spec) => (spec.model ?? spec.maxTurns ?? spec.maxTokens ?? spec.maxCostMicros) !== undefined,
      );
    case 'complete':
    case 'release':
      return command.usage !== undefined;
    case 'fail':
      return (command.usage ?? command.code) !== undefined;
    case 'configure':
      return (command.maxTokens ?? command.maxCostMicros) !== undefined;
    case 'register':
      return command.capacity === 0;
    default:
      return false;
  }
}

function usesLevel5(command: TaskCommand): boolean {
  if ('usage' in command && (command.usage?.model ?? command.usage?.unpricedTokens) !== undefined) return true;
  switch (command.kind) {
    case 'submit':
      return command.tasks.some(({ envFrom, source, worktree }) => (envFrom ?? source ?? worktree) !== undefined);
    case 'complete':
      return (command.work ?? command.claimNext) !== undefined;
    case 'fail':
      return command.work !== undefined;
    case 'release':
      return command.hold !== undefined;
    case 'retry':
      return (command.answer ?? command.pausedUntil) !== undefined;
    case 'register':
      // Logs have accepted an instance of capacity 0 from level 3, even with an account.
      return command.account !== undefined && command.capacity !== 0;
    default:
      return false;
  }
}

function usesLevel6(command: TaskCommand): boolean {
  if (['commentsUpTo', 'interrupt', 'runId', 'runKey', 'steering'].some((field) => field in command)) return true;
  if (tasksOf(command).some(isLevel6Task)) return true;
  if (command.kind !== 'complete' && command.kind !== 'fail') return false;
  const { denied, result, ungrantable, work } = command;
  return (denied ?? ungrantable ?? result ?? work?.diffstat ?? work?.archived ?? work?.checks) !== undefined;
}

function isLevel6Task({ continues, files, goal, sandbox, sandboxHosts, worktree }: TaskSpec): boolean {
  const { base: _base, remote: _remote, run: _run, setup: _setup, verify: _verify, ...later } = worktree ?? {};
  return (continues ?? files ?? goal ?? sandbox ?? sandboxHosts) !== undefined || Object.keys(later).length > 0;
}

function usesLevel7(command: TaskCommand): boolean {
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
      return command.tasks.some(isLevel7Task);
    case 'revise':
      return isLevel7Task(command.task);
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

function isLevel7Task(spec: TaskSpec): boolean {
  return (
    'stallMs' in spec || 'role' in spec || (spec.worktree?.review?.when ?? spec.worktree?.setupInputs) !== undefined
  );
}

function usesLevel8(command: TaskCommand): boolean {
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

function usesLevel9(command: TaskCommand): boolean {
  if ('work' in command && command.work?.checks?.approved !== undefined) return true;
  if (command.kind === 'enqueue') return 'hasPostHook' in command || 'isPlainRevert' in command.requested;
  if (command.kind === 'record-review') return command.review?.restatesConcerns !== undefined;
  if (command.kind === 'report-queue') return 'splitReason' in command || 'advice' in command;
  if (tasksOf(command).some(consultsAcpAgent)) return true;
  const goal = command.kind === 'start-run' ? command.plan.goal : undefined;
  return namesAcpAgent(goal) || goal?.criteria.some((criterion) => 'coveredBy' in criterion) === true;
}

/** Whether one of the consulted agents has an `acp:` executor. */
function namesAcpAgent(agents: Partial<Record<'planner' | 'review' | 'role' | 'tester', AgentChoice>> = {}): boolean {
  const { planner, review, role, tester } = agents;
  return [planner, review, role, tester].some((one) => one?.executor?.startsWith('acp:'));
}

function consultsAcpAgent(spec: TaskSpec): boolean {
  return namesAcpAgent(spec) || namesAcpAgent(spec.worktree);
}

function usesLevel10(command: TaskCommand): boolean {
  if ('hostFence' in command || 'version' in command) return true;
  if ('isStop' in command || (command.kind === 'fail' && 'cause' in command)) return true;
  if ('result' in command && 'answer' in (command.result ?? {})) return true;
  if (namesArea(command)) return true;
  if (command.kind === 'start-run' && command.plan.goal?.specification !== undefined) return true;
  const { check }: Partial<AgentResult> =
    (command.kind === 'complete' || command.kind === 'fail' ? command.result : undefined) ?? {};
  return check?.severities !== undefined || unbuiltCriteria(check).length > 0;
}

function namesArea(command: TaskCommand): boolean {
  const isOfArea = ({ role }: TaskSpec): boolean => (role?.area ?? role?.round) !== undefined;
  if (tasksOf(command).some(isOfArea)) return true;
  return command.kind === 'start-run' && areasOf(command.plan.goal?.criteria).length > 0;
}

function usesLevel11(command: TaskCommand): boolean {
  if (command.kind === 'record-pass' || hasWorktreeKey(command, 'secondPass')) return true;
  if (command.kind === 'report-usage' || ('usage' in command && command.usage?.partialCalls !== undefined)) return true;
  if (command.kind === 'progress') return command.source === 'pre';
  if ('result' in command && 'findings' in (command.result ?? {})) return true;
  const { comments = [], coverage, findings, scope } = (command.kind === 'record-review' && command.review) || {};
  return (coverage ?? findings ?? scope) !== undefined || comments.some((comment) => 'finding' in comment);
}

function usesLevel12(command: TaskCommand): boolean {
  return usesItems(command) || usesParts(command);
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

function usesLevel13(command: TaskCommand): boolean {
  if (command.kind === 'report-run') return command.issues !== undefined;
  if (command.kind === 'start-run')
    return command.plan.goal?.unfinished !== undefined || hasLargeSpecification(command.plan.goal);
  return command.kind === 'land-run' ? 'part' in command.result : hasWorktreeKey(command, 'takesOut');
}

function usesLevel14(command: TaskCommand): boolean {
  return usesFolds(command) || usesEvidence(command);
}

function usesFolds(command: TaskCommand): boolean {
  if ('folded' in command) return true;
  return listPartsIn(command).some((part) => 'amended' in part || 'drafts' in part || 'isRemoved' in part);
}

function listPartsIn(command: TaskCommand): readonly object[] {
  const merged = command.kind === 'decide-merge' ? [...command.tasks, ...(command.folded ?? [])] : [];
  return [
    ...merged.flatMap((task) => task.parts ?? []),
    ...((command.kind === 'enqueue' && command.requested.division?.parts) || []),
    ...(('work' in command && command.work?.parts) || []),
  ];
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

function usesLevel15(command: TaskCommand): boolean {
  if (usesCauses(command)) return true;
  if (listPartsIn(command).some((part) => 'neededBy' in part)) return true;
  if (command.kind === 'start-run' && ('planning' in command.plan || 'isOnTrial' in command.plan)) return true;
  if (tasksOf(command).some((spec) => 'sandboxPaths' in spec || spec.role?.isEarly)) return true;
  if ('work' in command && command.work?.checks?.holds?.some(({ kind }) => kind === 'damage')) return true;
  const { check }: Partial<AgentResult> = Object(command).result ?? {};
  const earlier = 'work' in command ? command.work?.checks?.earlierTests?.outcome : undefined;
  if (earlier === 'deferred' || earlier === 'reviewed' || check?.earlierTests !== undefined) return true;
  if (check?.terms !== undefined || check?.criteria.some((verdict) => 'triedIn' in verdict)) return true;
  return hasWorktreeKey(command, 'accepts') || damageVerdicts(check).length > 0;
}

/** Whether the command has a field for a fact that earlier levels have only as a sentence. */
function usesCauses(command: TaskCommand): boolean {
  if (command.kind === 'land-run') return 'refusal' in command.result || 'remote' in command.result;
  if (command.kind === 'reject-merge') return 'fixedOfBase' in command.rejection;
  if (command.kind === 'report-run') return command.issues?.changes.some((change) => 'causes' in change) === true;
  if (command.kind === 'note') return 'whyUndivided' in command || 'instructions' in command;
  if (hasWorktreeKey(command, 'acceptsTests')) return true;
  const { check, proposed = [] }: Partial<AgentResult> = Object(command).result ?? {};
  return proposed.some((task) => 'items' in task) || check?.criteria.some((one) => 'brokenTests' in one) === true;
}
