/** Decides which machines work for a run. */

import { SwarmError } from '#base/errors/errors.ts';
import { machineName } from '#base/shell/machine-name.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { present } from '#base/values/present.ts';
import { lackingVariable } from '#definitions/hooks/environment.ts';
import type { TaskFile } from '#definitions/task-file/admit.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { Sharing } from '#domain/run/sharing.ts';
import type { ClusterClient } from '#swarm/client/client.ts';
import { hasLiveNode, joinedSwarmOf, loneRunOf, standingSwarm } from '#swarm/data-dir/discovery.ts';
import { executorOf, loadRoster, type Roster } from '#swarm/data-dir/roster.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import type { BootstrapOptions } from '#swarm/hosting/bootstrap.ts';
import type { Overview } from '#swarm/port.ts';
import { agentsByMachine } from '#views/machines.ts';
import { checkExecutor, createWorkforce, type Workforce } from '#work/executors/registry.ts';
import { hasGitHook } from '#work/git/git-hooks.ts';
import type { RunContext } from '../record/context.ts';
import type { RunSettings } from '../record/settings.ts';
import { voteNotices } from './votes.ts';
import { remoteOf, type WorktreeOptions } from './worktree-plan.ts';

type Staffing = Pick<RunSettings, 'isEmbedded' | 'usesMembers' | 'worktrees'>;

/**
 * Whether other machines may work for the run. A function cannot run on other machines, so a run that a function
 * executes only keeps its branches in the remote.
 */
export function isShared({ isEmbedded, worktrees }: Staffing): boolean {
  return worktrees?.remote !== undefined && !isEmbedded;
}

/**
 * The setting `pushUnfinished` of a new run; `given` is the user's value. Only a shared run has a use for snapshots.
 * Unfinished work is pushed without git hooks, so the default is false if a pre-commit hook may scan for secrets.
 */
export async function choosePushUnfinished(
  given: boolean | undefined,
  settings: Staffing,
  warn: RunContext['warn'],
): Promise<Pick<RunSettings, 'isPushRequested' | 'pushUnfinished'>> {
  const { remote, repository } = settings.worktrees ?? {};
  if (given === undefined && repository !== undefined && (await hasGitHook('pre-commit', repository))) {
    const what = `agents' unfinished work is not pushed to ${remote}, because your pre-commit hook has not seen it`;
    if (remote !== undefined) warn(`${what}; to push it anyway, start a run with \`pushUnfinished: true\``);
    return { pushUnfinished: false };
  }
  if (given === false) return { pushUnfinished: false };
  return present({ isPushRequested: given, pushUnfinished: isShared(settings) || undefined });
}

/** What decides whether a host on this machine starts workers. */
interface HostPlace {
  readonly isStandIn: boolean;
  /** Whether this clone has joined the swarm of another machine. */
  readonly isJoined: boolean;
  /** Whether members of this clone are running. */
  readonly hasMembers: boolean;
}

/**
 * Whether members do all the work of a run, while its host starts no workers. In a clone that has joined, workers would need
 * certificates from the inviting machine, which may be lost. The inviting machine may lack the client and the agent files of
 * the machine that has started the run.
 */
export function leavesWorkToMembers(settings: Staffing, { hasMembers, isJoined, isStandIn }: HostPlace): boolean {
  return isShared(settings) && (isJoined || isStandIn || (settings.usesMembers === true && hasMembers));
}

/** The swarm of the members, if a host in this clone `leavesWorkToMembers`. */
export function memberSwarmFor(
  project: ProjectFolder,
  settings: Staffing,
  { isStandIn = false } = {},
): SwarmFolder | undefined {
  if (!isShared(settings)) return undefined;
  const [joined, standing] = [joinedSwarmOf(project), standingSwarm(project)];
  const hasMembers = hasLiveNode(standing) && loneRunOf(standing) === undefined;
  const place = { hasMembers, isJoined: joined !== undefined, isStandIn };
  return leavesWorkToMembers(settings, place) ? (joined ?? standing) : undefined;
}

/** The workers that a run has on this machine. */
export function workersHere(project: ProjectFolder, settings: RunSettings): Roster {
  const swarm = memberSwarmFor(project, settings);
  return swarm === undefined ? settings.roster : loadRoster(swarm);
}

/**
 * Checks the workers that a run has on this machine, and returns their workforce.
 *
 * @throws SwarmError BAD_INPUT if the executor of `workersHere` is not available.
 */
export async function checkWorkersHere(
  { environment, project }: Pick<RunContext, 'environment' | 'project'>,
  settings: RunSettings,
): Promise<Workforce> {
  const roster = workersHere(project, settings);
  const workforce = await createWorkforce(roster.nodes.map((node) => executorOf(roster, node)));
  await checkExecutor(workforce, environment);
  return workforce;
}

/**
 * Checks that this process can start the workers of a further run with these settings and tasks. Members are running already,
 * and one that lacks a client or a variable leaves the task to the others.
 *
 * @throws SwarmError BAD_INPUT if the executor or a variable is not available.
 */
export async function checkFurtherWorkers(
  context: Pick<RunContext, 'environment' | 'project'>,
  settings: RunSettings,
  tasks: readonly TaskSpec[],
): Promise<void> {
  if (memberSwarmFor(context.project, settings) !== undefined) return;
  await checkWorkersHere(context, settings);
  const names = tasks.flatMap(({ envFrom = [] }) => envFrom);
  const lacking = lackingVariable(context.environment, names);
  if (lacking !== undefined) throw new SwarmError('BAD_INPUT', lacking);
}

/** Rejects a task without a worktree in a run that a joined machine is to host. @throws SwarmError BAD_INPUT */
export function rejectSharedWorkspace(id: string): never {
  const message = `task ${id} works in the checkout of its host, but a machine that has joined only takes tasks in worktrees; use the machine that created the swarm, or \`workspace: worktree\``;
  throw new SwarmError('BAD_INPUT', message);
}

/**
 * The options that describe the workers of a new shared run on a joined machine: its members. Undefined for other runs.
 *
 * @throws SwarmError BAD_INPUT if a task has no worktree.
 */
export function memberOptions(
  file: TaskFile,
  given: BootstrapOptions & WorktreeOptions,
  { embedWorkers, project, warn }: RunContext,
): Pick<BootstrapOptions, 'agents' | 'executor' | 'worker'> | undefined {
  if (embedWorkers !== undefined || remoteOf(file, given) === undefined) return undefined;
  if (given.agentFile !== undefined || given.requireHooks) {
    warn('members on other machines use their own agent files and hooks, not those of --agent-file');
  }
  const swarm = joinedSwarmOf(project);
  if (swarm === undefined) return undefined;
  for (const { spec, steps } of file.origin.tasks) if (steps === undefined) rejectSharedWorkspace(spec.id);
  if ((given.agents ?? given.executor ?? given.worker) !== undefined) {
    warn('ignoring --agents, --executor and --worker: this machine works with the agents that have joined');
  }
  const roster = loadRoster(swarm);
  return { worker: roster.nodes.map((node) => executorOf(roster, node)) };
}

interface Start {
  readonly settings: RunSettings;
  /** Whether the host has no workers of its own, so that members do all the work. */
  readonly isMember: boolean;
  readonly swarm: SwarmFolder;
  warn(text: string): void;
}

/**
 * What the log must know to let members work for a run that starts. Tells the user who helps it or stays idle, and which
 * machines must stay on.
 */
export async function chooseSharing(client: ClusterClient, start: Start): Promise<Sharing | undefined> {
  const { isMember, settings, swarm, warn } = start;
  if (settings.worktrees === undefined || settings.isEmbedded) return undefined;
  if (settings.pushUnfinished) {
    const what = `agents' uncommitted changes are pushed to ${settings.worktrees.remote} every few minutes`;
    warn(`${what}, except ignored and held-back files; \`pushUnfinished: false\` turns this off`);
  }
  const { instances } = await client.query({ kind: 'overview' });
  const text = staffText(instances, start);
  if (text !== undefined) warn(text);
  if (!isShared(settings)) return undefined;
  if (instances.some(({ isJoined }) => isJoined)) for (const line of await voteNotices(client, swarm)) warn(line);
  return { host: machineName(), helpers: isMember ? 'all' : 'joined' };
}

function staffText(instances: Overview['instances'], { isMember, settings }: Start): string | undefined {
  const members = instances.filter(
    (one) => one.capacity !== 0 && one.runKey === undefined && (isMember || one.isJoined),
  );
  if (isShared(settings) && members.length > 0) return `members that work for this run: ${agentsByMachine(members)}`;
  if (isShared(settings)) return 'no other machine is connected; add one with "raft-manager invite"';
  return members.length === 0 ? undefined : idleText(agentsByMachine(members));
}

/** The warning that a run stays on this machine. `members` names those who would work for a shared run. */
export function idleText(members: string): string {
  return `this run stays on this machine, and members are idle (${members}); to use them, pass --remote NAME`;
}
