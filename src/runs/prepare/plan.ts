/** Validates a new run. Nothing is changed, and no process is started. */

import { join, resolve } from 'node:path';
import { DEFAULT_INSTANCES } from '#base/limits/local.ts';
import { workingTreesAround } from '#base/state/state-layout.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { admitTasks, type TaskFile } from '#definitions/task-file/admit.ts';
import { FIXED_KEYS, pickFields, taskDefaults } from '#definitions/task-file/fields.ts';
import { keysForExecutor } from '#definitions/task-file/project-keys.ts';
import { openTasks, type PlanSource } from '#definitions/task-file/source.ts';
import { checkCapabilities, checkVariables, checkWork } from '#definitions/task-file/task-file.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { RunGoal } from '#domain/goal/goal.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import type { Succession } from '#domain/run/succession.ts';
import type { ReviewSpec } from '#domain/task/evidence.ts';
import type { Usage, UsageLimits } from '#domain/task/usage.ts';
import { chooseRetention } from '#swarm/data-dir/etcd-retention.ts';
import { loadNodeAgents } from '#swarm/data-dir/node-agents.ts';
import type { Roster } from '#swarm/data-dir/roster.ts';
import { newRunKey } from '#swarm/data-dir/run-folder.ts';
import { stepsIn } from '#swarm/hosting/agent-commands.ts';
import { type BootstrapOptions, planFromOptions, workerExecutors, workforceFrom } from '#swarm/hosting/bootstrap.ts';
import { secretWarning } from '#views/secrets.ts';
import { loadCoders } from '#work/executors/agent-files/role-trust.ts';
import { executorFor } from '../config/executor-choice.ts';
import type { RunContext } from '../record/context.ts';
import type { RunSettings } from '../record/settings.ts';
import { checkNamedAgents } from '../submit/named-agents.ts';
import { checkReviews, checkRoles, noReviewerWarning, testerWarnings } from '../submit/review-preflight.ts';
import { sandboxWarnings, strangerWarnings } from '../submit/sandbox-warnings.ts';
import { setupWarnings } from '../submit/setup-warnings.ts';
import { choosePushUnfinished, memberOptions, memberSwarmFor } from '../submit/sharing.ts';
import { checkStrict } from '../submit/strict-checks.ts';
import { planWorktrees, runName, type WorktreeOptions } from '../submit/worktree-plan.ts';
import { notifyTargetIn, workerOptionsIn } from './file-options.ts';
import { followSettings } from './follow-options.ts';
import { limitWarnings } from './limit-warnings.ts';
import { checkRunMeasurable } from './measurable-budget.ts';
import { unclaimedPlanning } from './planning-cost.ts';
import { overridesText, projectKeysForRun } from './run-defaults.ts';
import { findUntriedChecks, type TrialOptions, type UntriedChecks } from './untried-checks.ts';

export interface PlanOptions extends BootstrapOptions, TrialOptions, WorktreeOptions {
  /** How many `verify` commands may run concurrently. */
  readonly verifyJobs?: number;
  /** The review that applies unless the options, the task file or a task set `review`. */
  readonly defaultReview?: ReviewSpec;
}

/** What a night has done before its new work. */
export interface NightStart {
  /** The pull requests of earlier nights that are still open. */
  readonly pulls: readonly FollowStatus[];
  /** What their repairs have used of tonight's budget. */
  readonly usage: Usage;
}

/** A run that is ready to be hosted. Plain data, so that it can be passed to a detached host. */
export interface PlannedRun {
  readonly key: string;
  /** The id of a resumed run, or the proposed id of a new run, to which the log may add a number. */
  readonly name: string;
  /** The data directory of the swarm whose log has the run. Present only for a resumed run. */
  readonly resumedIn?: string;
  /** The fence of the previous host of a resumed run, if that host died and the run is therefore still running in the log. */
  readonly staleFence?: number;
  /**
   * The role of a host that replaces the one of `staleFence` without a user's command, or only delivers a finished run.
   * Only a shared run has one.
   */
  readonly duty?: Succession['duty'];
  /** The absolute path of the task file. */
  readonly file?: string;
  /** The commit at which the run's branches start. Like the target `into`, it is present only for a run in worktrees. */
  readonly base?: string;
  readonly into?: string;
  readonly settings: RunSettings;
  readonly goal?: RunGoal;
  /** Present for a new run that must pass through `tryPlan` before it is hosted. */
  readonly untried?: UntriedChecks;
  /** Quoted files that follow every prompt of the run. See `RunPlan`. */
  readonly attachments?: string;
  /** The cost files behind `settings.planning`, which a new run claims when it starts. */
  readonly planningFiles?: readonly string[];
  /** The tasks of the plan, with bare ids. */
  readonly tasks: readonly TaskSpec[];
  /** Tasks that were edited in the task file since the run was interrupted. */
  readonly changed: readonly TaskSpec[];
  /** The ids of the `changed` tasks that differ only in their `timeout`. */
  readonly onlyTimeoutChanged?: readonly string[];
  /** The value of `hardBudget` in the options or the task file, if they have one. */
  readonly hardBudget?: boolean;
  /** The budget that a resumed run has in the log. */
  readonly storedLimits?: UsageLimits;
  /** Where the file sends notifications. */
  readonly notify?: string;
  /** Present if this run is the new work of a night that has begun. */
  readonly night?: NightStart;
  /** The value of `--compact-etcd`. */
  readonly retentionMs?: Millis;
}

/**
 * Reads and validates the tasks and options of a new run, and returns all that its host needs.
 *
 * @throws SwarmError BAD_INPUT for an invalid file or options, or tasks that no instance can run; HOOK_DENIED;
 *   DISK_FULL; SANDBOX_UNAVAILABLE.
 */
export async function planRun(source: PlanSource, given: PlanOptions, context: RunContext): Promise<PlannedRun> {
  const { cwd, environment, warn } = context;
  const { besides, parsed } = await admitPlan(source, given, context);
  const name = runName(parsed.origin.name, new Date());
  // Embedded workers are functions of the calling program. They take scripts and prompts, so `checkWork` is skipped.
  const isEmbedded = context.embedWorkers === undefined ? undefined : (true as const);
  const options = await withWorkers(parsed, given, context);
  const agents = options.worker?.length ?? options.agents ?? DEFAULT_INSTANCES;
  const notify = notifyTargetIn(parsed, context);
  const file = 'path' in source && source.path !== '-' ? resolve(source.path) : undefined;
  const { taskFile, base, fetched, into, merging, worktrees } = await planWorktrees(parsed, {
    cwd,
    environment,
    agents,
    name,
    options,
    path: file,
    warn,
  });
  if (!isEmbedded) checkWork(taskFile, await workforceFrom(options));
  checkVariables(taskFile, environment);
  for (const warning of warningsOf(taskFile, given)) warn(warning);

  for (const note of await checkStrict(taskFile.tasks, { environment, repository: worktrees?.repository })) warn(note);

  const key = newRunKey();
  const role = worktrees === undefined ? 'raft-manager' : 'coder';
  const secured = options.host !== undefined && (await hasAuthority(context));
  const { hardBudget } = options;
  const directory = taskDirectory(parsed, cwd);
  const planned = await planFromOptions(options, { ...context, directory, name: key, role, secured });
  const roster: Roster = { ...planned, ...present({ worktrees: worktrees?.root, verifyJobs: options.verifyJobs }) };
  checkCapabilities(taskFile, await capabilitiesOf(roster));
  const retentionMs = chooseRetention(options, { ...roster, isNew: true }, environment);
  const outageLimitMs = { given: given.outageLimitMs, inFile: parsed.outageLimitMs };
  const planning = unclaimedPlanning(context, parsed.defaults.goal);
  const usesMembers = memberSwarmFor(context.project, present({ isEmbedded, worktrees })) && (true as const);
  const settings = {
    roster,
    besides,
    defaults: parsed.defaults,
    outageLimitMs,
    ...pickFields(['keepAwake'], parsed),
    ...(await choosePushUnfinished(parsed.pushUnfinished, present({ isEmbedded, worktrees }), warn)),
    startKeys: pickFields(FIXED_KEYS, parsed),
    ...present({ fileSha256: file && parsed.origin.sha256, planId: parsed.origin.planId }),
    ...present({ isEmbedded, merging, planning: planning?.usage, usesMembers, worktrees }),
    ...followSettings(taskFile, given, worktrees),
  };
  for (const notice of await checkNamedAgents(taskFile.tasks, roster, environment)) warn(notice);
  await checkReviews(taskFile.tasks, settings, environment);
  const untried = await findUntriedChecks(taskFile, { base, besides, environment, fetched, options: given, worktrees });
  const goal = parsed.runGoal && (await checkRoles(parsed.runGoal, settings, environment));
  await checkRunMeasurable({ settings, tasks: taskFile.tasks, ...present({ goal }) }, environment);
  const aboutAgents = isEmbedded
    ? []
    : [
        noReviewerWarning(taskFile),
        await sandboxWarnings(taskFile.tasks, roster, environment),
        strangerWarnings(taskFile),
        await setupWarnings(taskFile.tasks, roster, environment),
        await testerWarnings(goal, settings, environment),
      ];
  const search = { directory, environment };
  const aboutLimits = await limitWarnings(taskFile, { options: given, project: besides.project, search });
  for (const text of [...aboutAgents.flat(), ...aboutLimits]) warn(text);
  return {
    key,
    name,
    settings,
    tasks: taskFile.tasks,
    changed: [],
    ...present({ base, file, goal, hardBudget, into, notify, planningFiles: planning?.files, retentionMs, untried }),
  };
}

/** The options with the number and the executor of the workers. */
async function withWorkers(file: TaskFile, given: PlanOptions, context: RunContext): Promise<PlanOptions> {
  const members = memberOptions(file, given, context);
  const { agents: _agents, executor: _executor, ...others } = given;
  const chosen = members === undefined ? given : { ...others, ...members };
  const executor = context.embedWorkers === undefined ? await executorFor(file, chosen, context) : undefined;
  return { ...workerOptionsIn(file, chosen), ...chosen, ...present({ executor }) };
}

async function hasAuthority({ project }: RunContext): Promise<boolean> {
  const { authorityOf } = await import('#siblings/security-manager/init-authority.ts');
  return authorityOf(project) !== undefined;
}

/**
 * Reads and admits the tasks of a run. Also returns `besides`, the defaults from outside the task file, which are
 * stored so that a resumed run reads its file with the same ones.
 */
async function admitPlan(
  source: PlanSource,
  given: PlanOptions,
  context: RunContext,
): Promise<{ readonly parsed: TaskFile } & Pick<RunSettings, 'besides'>> {
  const { warn, inform = warn } = context;
  const named = await stepsIn(given.agentFile ?? []);
  const input = await openTasks(source);
  const keys = await projectKeysForRun(context);
  const clients = keys === undefined ? [] : (await workerExecutors(given)).filter((name) => name !== 'command');
  const project = keys && clients.reduce(keysForExecutor, keys);
  const admit = (steps: typeof named) => {
    const besides = {
      given: { ...taskDefaults(given), ...pickFields(['maxTurns', 'model'], given) },
      otherwise: { ...steps, ...present({ review: given.defaultReview }) },
      ...pickFields(['tester'], given),
    };
    return { besides, parsed: admitTasks(input, { ...besides, project }) };
  };
  // The task file is first validated without the coder's defaults, to learn if there is a coder and where to find it.
  const first = admit(named);
  const ofCoder = given.agentFile === undefined ? await coderSteps(first.parsed, context) : {};
  const { besides, parsed } = Object.keys(ofCoder).length === 0 ? first : admit(ofCoder);
  if (project === undefined) return { besides, parsed };
  const overrides = overridesText(parsed, { options: given, project });
  if (overrides !== undefined) inform(overrides);
  // The URL of a webhook is a secret, which must stay out of the log.
  const { notify: _notify, ...storedKeys } = project;
  return { besides: { ...besides, project: storedKeys }, parsed };
}

/** The defaults that the file with the coder's role gives a run in worktrees. */
async function coderSteps(file: TaskFile, { cwd, environment }: RunContext): ReturnType<typeof stepsIn> {
  if (file.origin.tasks.every(({ steps }) => steps === undefined)) return {};
  const coders = await loadCoders(undefined, { directory: taskDirectory(file, cwd), environment });
  return stepsIn(coders.map(({ source }) => source.path));
}

/** Where tasks work unless they name another directory, in the user's checkout. */
function taskDirectory({ defaults: { directory } }: TaskFile, cwd: string): string {
  return directory === undefined ? cwd : join(workingTreesAround(cwd)[0]?.top ?? cwd, directory);
}

function warningsOf(file: TaskFile, { tester }: PlanOptions): readonly string[] {
  const { origin, runGoal, tasks, topLevel, warnings } = file;
  // The author of any other task file has chosen its checks.
  const isUnverified = origin.planId !== undefined && tasks.some(({ worktree }) => worktree && !worktree.verify);
  const isTesterIdle = (tester ?? topLevel.tester) && runGoal?.tester === undefined;
  return warnings.concat(
    secretWarning(tasks) ?? [],
    isUnverified ? 'without "verify", work is merged although no test has run; add the key to the plan' : [],
    isTesterIdle ? 'no tester runs, because the plan has no `criteria`' : [],
  );
}

/** Task ids in groups. Each task depends on a task of the group before it, and on none of a later group. */
export function stagesOf(tasks: readonly TaskSpec[]): readonly (readonly string[])[] {
  const byId = new Map(tasks.map((task) => [task.id, task]));
  const depths = new Map<string, number>();
  // The task file has no cycles, and its size limits the depth.
  const depthOf = (id: string): number =>
    depths.getOrInsertComputed(id, () => Math.max(-1, ...(byId.get(id)?.dependsOn ?? []).map(depthOf)) + 1);
  const stages: string[][] = [];
  for (const { id } of tasks) {
    const stage = stages[depthOf(id)] ?? [];
    stages[depthOf(id)] = stage;
    stage.push(id);
  }
  return stages;
}

function capabilitiesOf(roster: Roster): Promise<{ id: string; capabilities: readonly string[] }[]> {
  return Promise.all(
    roster.nodes.map(async (node) => ({
      id: node.id,
      capabilities: (await loadNodeAgents(roster, node)).own.capabilities,
    })),
  );
}

/** What a run would do. */
export interface RunPreview {
  readonly tasks: readonly TaskSpec[];
  /** Task ids in groups. The tasks of one group can run concurrently. */
  readonly stages: readonly (readonly string[])[];
  /** The commit at which the run would start. Null for a run without worktrees. */
  readonly base: string | null;
  readonly into: string | null;
  readonly goal?: RunGoal;
}

export function previewOf({ base, goal, into, tasks }: PlannedRun): RunPreview {
  return { tasks, stages: stagesOf(tasks), base: base ?? null, into: into ?? null, ...present({ goal }) };
}
