/** Connects the attempt of a claimant to its swarm, and to the settings of this machine. */

import { SwarmError } from '#base/errors/errors.ts';
import { locateProject, type SwarmFolder } from '#base/state/state-layout.ts';
import { present } from '#base/values/present.ts';
import { type Environment, lackingVariable } from '#definitions/hooks/environment.ts';
import type { TaskFence, TaskSpec } from '#domain/commands/command.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { recordOf } from '#swarm/client/task-requests.ts';
import { isJoined } from '#swarm/data-dir/discovery.ts';
import { executorOf, loadRoster, type Roster } from '#swarm/data-dir/roster.ts';
import type { Swarm } from '#swarm/port.ts';
import { savedCommentsUpTo } from '#work/attempt/claim/claim-steps.ts';
import { type Claimant, type ClaimLog, RemoteLease } from '#work/attempt/claim/remote-lease.ts';
import {
  type ActiveAttempt,
  beginAttempt,
  type OpenedAttempt,
  openAttempt,
  type WorktreeTask,
} from '#work/attempt/open-attempt.ts';
import type { AttemptHost } from '#work/attempt/port.ts';
import { confinementOf } from '#work/executors/trust/task-confinement.ts';
import { remoteQueueLog } from '#work/merge-queue/queue-log.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import { isStrict, requireConfinement } from '#work/worktree/isolation/confinement.ts';
import { settingsOf } from '../record/settings.ts';

export type ClaimSwarm = Pick<Swarm, 'execute' | 'query'>;

export interface ClaimContext extends Claimant {
  readonly swarm: ClaimSwarm;
  /** The swarm's directory. Its roster says where the repository is on this machine. */
  readonly folder: SwarmFolder;
  /** The claimant's environment, from which `setup` and `verify` get the same variables as on an instance. */
  readonly environment: Environment;
}

/** A claim on a task that runs in a worktree. */
export interface WorktreeClaim {
  readonly claim: TaskFence;
  readonly task: TaskDetail;
  readonly spec: WorktreeSpec;
}

/**
 * Opens and locks the worktree of a claimed task, and renews the claim, until `use` ends.
 *
 * @throws SwarmError STALE_FENCE if the claim has ended; STOPPED after the signal; BAD_INPUT if this machine lacks the
 *   repository or a variable of the task; SANDBOX_UNAVAILABLE; DATA_LOCKED if another process keeps using the worktree.
 */
export async function withClaimAttempt<T>(
  context: ClaimContext,
  claimed: WorktreeClaim,
  use: (attempt: ActiveAttempt) => Promise<T>,
): Promise<T> {
  const { claim, spec, task } = claimed;
  const lease = new RemoteLease(claimLogOf(context.swarm), claim, task, context);
  const { signal } = lease;
  let opened: OpenedAttempt | undefined;
  try {
    await lease.renew();
    const roster = await settingsFor(context, task);
    const { env, envFrom } = await variablesOf(context, task);
    const worktreeTask = { ...task, env, worktree: spec, ...present({ envFrom }) };
    opened = await openAttempt(lease, await claimHostOf(context, roster, worktreeTask), worktreeTask);
    const attempt = beginAttempt(opened);
    lease.commentsUpTo = await savedCommentsUpTo(attempt);
    return await use(attempt);
  } catch (error) {
    if (!signal.aborted) throw error;
    if (signal.reason instanceof SwarmError) throw signal.reason;
    throw new SwarmError('STOPPED', `interrupted while working on ${task.id}; its worktree is kept`);
  } finally {
    opened?.worktree.release();
    await lease.close();
  }
}

function claimLogOf(swarm: ClaimSwarm): ClaimLog {
  return {
    execute: (command, options) => swarm.execute(command, options),
    queueLog: (name) => remoteQueueLog(swarm, name),
    reservations: () => swarm.query({ kind: 'reservations' }),
    task: (id) => recordOf(swarm, id),
  };
}

async function claimHostOf(
  { environment, folder, onOutput }: ClaimContext,
  roster: Roster,
  task: WorktreeTask,
): Promise<AttemptHost> {
  const { model, name, nodes, verifyJobs, workspace, worktrees } = roster;
  const place = { environment, workspace, swarmRoot: folder.root };
  const confinement = confinementOf(task, place);
  if (isStrict(confinement)) await requireConfinement(environment, await findRepository(workspace));
  const run = present({ RAFT_MANAGER_RUN: task.runId ?? undefined });
  return {
    ...place,
    confinement,
    model,
    verifyJobs,
    worktrees,
    // The first worker that runs prompts lends its executor to the reviewer.
    executor: nodes.map((node) => executorOf(roster, node)).find((one) => one !== 'command') ?? roster.executor,
    hooks: [],
    claimant: { onOutput: (text) => onOutput?.(text) },
    variables: () => ({ AGENT_ID: task.agent ?? '', SWARM_ID: name, RAFT_MANAGER_DIR: folder.root, ...run }),
    swarmBudget: () => ({}),
  };
}

/** The settings with which a worker on this machine would run the task. */
async function settingsFor({ folder, swarm }: ClaimContext, { runId }: TaskDetail): Promise<Roster> {
  const own = loadRoster(folder);
  const [run] = runId == null ? [] : await swarm.query({ kind: 'runs', runId });
  if (run === undefined) return own;
  // The paths of a run are those of its host's machine.
  const roster = isJoined(own) ? own : settingsOf(locateProject(folder.root, {}, own.workspace), run).roster;
  return { ...roster, name: run.key };
}

/**
 * Reads the `env` and `envFrom` of a task from the log.
 *
 * @throws SwarmError BAD_INPUT if a variable of `envFrom` is not available here.
 */
async function variablesOf(
  { environment, swarm }: ClaimContext,
  { id }: TaskDetail,
): Promise<Pick<TaskSpec, 'env' | 'envFrom'>> {
  const spec = (await swarm.query({ kind: 'spec', id })) ?? { env: {}, envFrom: [] };
  const lacking = lackingVariable(environment, spec.envFrom ?? []);
  if (lacking === undefined) return spec;
  const unset = spec.envFrom?.find((name) => environment[name] === undefined);
  throw new SwarmError('BAD_INPUT', unset === undefined ? lacking : `task ${id} requires ${unset}; set it and retry`);
}
