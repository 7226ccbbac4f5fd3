import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { removeAbandonedFolders } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { ClusterId, NodeId } from '#base/values/ids.ts';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import { TaskMachine } from '#domain/machine/machine.ts';
import { openInstanceSecurity } from '#siblings/security-manager/instance-security.ts';
import { AddressBook } from '#swarm/data-dir/endpoints.ts';
import { checkNoQuarantine } from '#swarm/data-dir/identity.ts';
import { loadNodeAgents, type NodeAgents } from '#swarm/data-dir/node-agents.ts';
import { executorOf, loadRoster, type Roster, type RosterNode } from '#swarm/data-dir/roster.ts';
import { type Assignment, applyAssignment } from '#swarm/hosting/assignment.ts';
import { askMembers, resolveIdentity } from '#swarm/members/membership.ts';
import type { Executor } from '#work/executors/port.ts';
import { checkExecutor, createExecutor } from '#work/executors/registry.ts';
import { type OpenLog, openLog } from './log.ts';

export interface StateOptions {
  readonly folder: SwarmFolder;
  /** Name of the instance in the roster of `folder`. */
  readonly id: NodeId;
  /** Version of this package. */
  readonly version: string;
  /** Replaces what the roster says about its worker. */
  readonly assignment?: Assignment;
  /** The user named its agent file, so tasks in worktrees use that one too. Default: as in the roster. */
  readonly isAgentChosen?: boolean;
  /** Replaces the executor that the roster names. */
  readonly executor?: Executor;
  /** Called for errors that the instance recovers from. */
  onTrouble(error: unknown): void;
  /** Called for problems that the user should see, such as lost traces. Default: `onTrouble`. */
  readonly onWarning?: ((text: string) => void) | undefined;
}

/** Reads the roster of the instance and opens its log. `onRevoked` is called when its certificate was revoked. */
export async function openState(options: StateOptions, onRevoked: (error: SwarmError) => void) {
  const { folder, id: name, version, onTrouble } = options;

  // What to run, according to the roster.
  const { assignment } = options;
  const stored = loadRoster(folder);
  const { roster, worker } = assignment ? applyAssignment(stored, assignment, name) : { roster: stored, worker: {} };
  const member = memberOf(roster, options);
  checkNoQuarantine(folder, name);
  const agents = await loadAgents(roster, member, options);
  const executor = await openExecutor(executorOf(roster, member), options.executor);

  // Its member id. An instance that is new or has lost its data gets one from the swarm, and must be admitted.
  const self = { folder, name, version };
  const [isFounder, hasOwnLog] = [roster.seeds === undefined, roster.engine === undefined];
  const { memberId, admission } = await resolveIdentity(self, { isFounder, hasOwnLog });
  const clusterId = roster.clusterId as ClusterId;

  // The log, and the state that it leads to.
  const machine = new TaskMachine();
  const former = admission?.former;
  const runKey = stored.seeds === undefined ? undefined : assignment?.runKey;
  const security = await openInstanceSecurity({ ...self, memberId, former, machine, onRevoked, runKey });
  const log: OpenLog = await openLog({ folder, name, clusterId, machine, member, memberId, onTrouble, roster });
  removeAbandonedFolders().catch(onTrouble);

  // The URLs of the other members are in the log, which a new instance does not have yet.
  const addresses = new AddressBook({ folder, name, machine });
  if (admission !== undefined) addresses.learn(await askMembers(self));
  return { addresses, admission, agents, executor, log, machine, member, memberId, roster, security, worker };
}

/** @throws SwarmError UNKNOWN_NODE */
function memberOf(roster: Roster, { folder, id }: Pick<StateOptions, 'folder' | 'id'>): RosterNode {
  const member = roster.nodes.find((entry) => entry.id === id);
  if (member !== undefined) return member;
  const names = roster.nodes.map((node) => node.id).join(', ');
  throw new SwarmError('UNKNOWN_NODE', `${id} is not listed in ${folder.roster}; expected one of ${names}`);
}

/** @throws SwarmError NO_AGENT_FILE, with which the other instances can still start. */
async function loadAgents(roster: Roster, member: RosterNode, options: StateOptions): Promise<NodeAgents> {
  const { folder, id, isAgentChosen, onTrouble, onWarning = onTrouble } = options;
  try {
    const agents = await loadNodeAgents(roster, isAgentChosen ? { ...member, isAgentChosen } : member);
    for (const notice of agents.notices) onWarning(notice);
    return agents;
  } catch (error) {
    if (!hasCode(error, 'BAD_INPUT')) throw error;
    const remedy = `Fix the file, or change "agentFile" of ${id} in ${folder.roster}`;
    throw new SwarmError('NO_AGENT_FILE', `${error.message}. ${remedy}`, error.details);
  }
}

/** @throws SwarmError BAD_INPUT when the executor cannot work on this machine. */
async function openExecutor(name: ExecutorName, given: Executor | undefined): Promise<Executor> {
  const executor = given ?? (await createExecutor(name));
  await checkExecutor(executor, process.env);
  return executor;
}
