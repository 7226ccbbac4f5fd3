/**
 * The public API: plan a goal, run a plan, load agent files, start a swarm in this process, join a running swarm, or connect to
 * one as a client. Everything else is available through the command line.
 */

export { planGoal } from '#surfaces/api/plan-goal.ts';
export { listRuns, openRun, runPlan } from '#surfaces/api/run-plan.ts';

// The rest, by module.

export { type ErrorCode, type ErrorKind, SwarmError } from '#base/errors/errors.ts';
export type { AgentDefinition } from '#definitions/agents/definition.ts';
export type { Diagnostic } from '#definitions/agents/diagnostic.ts';
export type { LintResult } from '#definitions/agents/load.ts';
export { lintAgentFile, loadAgentFile, loadAgentFile as loadAgent } from '#definitions/agents/load.ts';
export type { HookReport } from '#definitions/hooks/runner.ts';
export type { TaskCommand, TaskSpec } from '#domain/commands/command.ts';
export type { ResultValues } from '#domain/commands/result.ts';
export type { Finding, FindingKind, FindingState, Severity, Witness } from '#domain/findings/finding.ts';
export type {
  AgentChoice,
  CriterionVerdict,
  Defect,
  GoalCheck,
  GoalJson,
  ProposedTask,
} from '#domain/goal/goal.ts';
export type { ItemClaim, ItemCommit, ItemJson, ItemOutcome, PlannedItem } from '#domain/item/item.ts';
export type { TaskEvent } from '#domain/machine/change.ts';
export type { QueueJson, QueueView } from '#domain/queue/queue-view.ts';
export type { FollowStatus } from '#domain/run/follow.ts';
export type { RunState } from '#domain/run/run.ts';
export type {
  AgentResult,
  Approval,
  EarlierTests,
  Evidence,
  Hold,
  Review,
  ReviewComment,
  ReviewSpec,
  TestCounts,
  Verification,
} from '#domain/task/evidence.ts';
export type { SecondPass } from '#domain/task/second-pass-record.ts';
export type { TaskDetail, TaskJson, TaskState, WorkPhase } from '#domain/task/task.ts';
export type { Usage } from '#domain/task/usage.ts';
export type { AssignedWorktree } from '#runs/act/claim.ts';
export type { Told } from '#runs/act/tell.ts';
export type { GoalPlan } from '#runs/planning/goal-plan.ts';
export type { AgentAssignment, PlannedTask } from '#runs/planning/planned-task.ts';
export {
  type CrdtClient,
  type CrdtOptions,
  crdt,
  type ReadOptions,
  type WriteOptions,
} from '#siblings/crdt-synchronizer/client.ts';
export type {
  BlackboardJson,
  ChangedJson,
  CheckpointedJson,
  DataType,
  Json,
  ListedJson,
  Operation,
  ReadingJson,
} from '#siblings/crdt-synchronizer/operation.ts';
export type {
  BenchNode,
  BenchOptions,
  BenchRound,
  BenchRow,
  BenchRun,
} from '#siblings/performance-benchmarker/bench.ts';
export {
  type PerformanceBenchmarker,
  performanceBenchmarker,
} from '#siblings/performance-benchmarker/client.ts';
export type { Measurements, NodeMeasurement } from '#siblings/performance-benchmarker/requests.ts';
export type { SlowPart } from '#siblings/performance-benchmarker/slow-parts.ts';
export type { Wait, WhySlow } from '#siblings/performance-benchmarker/why-slow.ts';
export { type QuorumManager, quorumManager } from '#siblings/quorum-manager/client.ts';
export type { Policy, Strategy } from '#siblings/quorum-manager/policy.ts';
export type { Plan, QuorumStatus } from '#siblings/quorum-manager/requests.ts';
export {
  type SecurityManager,
  type SecurityManagerOptions,
  securityManager,
} from '#siblings/security-manager/manager.ts';
export type {
  Claim,
  ClientOptions,
  Ending,
  Failure,
  NewTask,
  Reservation,
  ReserveOptions,
  SubmitOptions,
  SwarmStatus,
  WorkOutcome,
} from '#surfaces/api/client-port.ts';
export { type ConnectOptions, connectSwarm } from '#surfaces/api/connect.ts';
export { type CreateSwarmOptions, createSwarm, type InProcessSwarm } from '#surfaces/api/create-swarm.ts';
export type { ExecutorChoice, WorkOptions } from '#surfaces/api/executor.ts';
export type { PlanGoalOptions, PlannedGoal, PlanningProgress } from '#surfaces/api/goal-port.ts';
export type { SwarmInstance } from '#surfaces/api/instance.ts';
export { type JoinedInstance, type JoinSwarmOptions, joinSwarm } from '#surfaces/api/join-swarm.ts';
export type { SwarmEvent } from '#surfaces/api/notices.ts';
export type {
  DecisionOptions,
  OpenRunOptions,
  ProjectOptions,
  Run,
  RunBudget,
  RunLanding,
  RunOutcome,
  RunPlanOptions,
  RunProgress,
  RunRevert,
  RunStatus,
  RunSummary,
  TellOptions,
} from '#surfaces/api/run-port.ts';
export { SwarmClient } from '#surfaces/api/swarm-client.ts';
export type { PlanTask, TaskPlan } from '#surfaces/api/task-plan.ts';
export type { Assignment, Work, WorkResult } from '#surfaces/api/work.ts';
export type {
  Answers,
  ExecuteOptions,
  LogLine,
  Notice,
  Overview,
  Query,
  ReservationJson,
  Swarm,
} from '#swarm/port.ts';
export type { RunTiming } from '#views/timing.ts';
export type { PricedUsage, WholeCost } from '#views/whole-cost.ts';
export { type HookOccasion, runHooks } from '#work/executors/trust/hook-policy.ts';
