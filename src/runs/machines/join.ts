/** Adds the agents of this machine to the swarm of another one. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { renameSync } from '#base/shell/files.ts';
import { machineName } from '#base/shell/machine-name.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { DEFAULT_AGENT } from '#definitions/agents/places.ts';
import { PROJECT_FILE_NAME, type ProjectKeys } from '#definitions/task-file/project-keys.ts';
import { isJoinToken, parseJoinToken } from '#siblings/security-manager/authorization.ts';
import { prepareToJoin } from '#siblings/security-manager/join.ts';
import { type ClusterClient, withClient } from '#swarm/client/client.ts';
import { isJoined, outlineOf, runFolders, standingSwarm } from '#swarm/data-dir/discovery.ts';
import { isLeftDown, memberIdOf } from '#swarm/data-dir/identity.ts';
import { hasLostAddress, hostOfUrl } from '#swarm/data-dir/own-address.ts';
import { loadRoster, type Roster, updateRoster } from '#swarm/data-dir/roster.ts';
import { isUnfinished, keyOfRun } from '#swarm/data-dir/run-folder.ts';
import { storeMachineName } from '#swarm/data-dir/state-folder.ts';
import { BOOTSTRAP_DEFAULTS, planFromOptions } from '#swarm/hosting/bootstrap.ts';
import { putAside } from '#swarm/hosting/replace-swarm.ts';
import { isInUse } from '#swarm/hosting/reshape.ts';
import { withStartLock } from '#swarm/hosting/start-lock.ts';
import { TRUST_NOTICE } from '#views/machines.ts';
import { checkRepository } from '#work/worktree/checkout/check.ts';
import type { RunContext } from '../record/context.ts';
import { voteNotices } from '../submit/votes.ts';
import { type AddressOptions, chooseAddress, withAddress } from './address.ts';
import { checkCommands } from './commands.ts';
import { instanceStem, nameInSwarm } from './name.ts';
import { checkSameRemote, hasFileAt } from './repository.ts';
import { startSwarm, stopIdleSwarm } from './start.ts';
import { loadTrustedProject } from './trust.ts';
import { type FaultTolerance, spreadVoters } from './voters.ts';
import { checkClients, chooseWorkers, type WorkerFlags, workerOptionsOf } from './workers.ts';

/** The options of `join`. `url`, `token`, `remote`, `commit` and `engine` are those of the invitation. */
export interface JoinOptions extends AddressOptions, WorkerFlags {
  readonly url: string;
  readonly token: string;
  readonly remote: string;
  readonly commit?: string;
  readonly engine?: string;
  /** The `setup` command to try; false tries neither it nor `verify`. Default: that of the project file. */
  readonly setup?: string | false;
  /** Aborts `setup` and `verify`. */
  readonly signal: AbortSignal;
}

export interface JoinResult {
  readonly machine: string;
  /** The member ids of its agents. */
  readonly members: readonly string[];
  /** How many machines the swarm has, and how many of them may fail. Null if the log is in etcd. */
  readonly tolerance: FaultTolerance | null;
}

const REGISTRATION_TIMEOUT_MS: Millis = 60_000;
const POLL_MS: Millis = 200;

/**
 * Joins the swarm of an invitation. It checks this machine, and only then spends the token. Repeating the call starts
 * the agents that have joined.
 *
 * @throws SwarmError BAD_INPUT if a check fails; UNAUTHORIZED for a used or expired token; NOT_RUNNING; ALREADY_RUNNING
 *   or WRONG_STATE if this clone has a swarm of its own that is still needed; TIMEOUT.
 */
export async function joinMachine(options: JoinOptions, context: RunContext): Promise<JoinResult> {
  const { identity, project, warn, inform = warn } = context;
  const clusterId = checkInvitation(options);
  const folder = standingSwarm(project);
  inform(TRUST_NOTICE);
  const file = await loadTrustedProject(context);
  await checkSameRemote(context.cwd, options);
  if (file === undefined) await checkPulled(options, context);
  const known = outlineOf(folder);
  if (known?.clusterId === clusterId && !isJoined(known)) {
    throw new SwarmError(
      'BAD_INPUT',
      'this clone has created the swarm; run the command in a clone on the other machine',
    );
  }
  const isMember = known?.clusterId === clusterId && !known.nodes.every(({ id }) => isLeftDown(folder, id as NodeId));
  if (isMember) await rejoin(options, context);
  else await enrol(options, file?.keys ?? {}, context);
  await startSwarm(context, { given: isMember ? workerOptionsOf(options) : {} });
  return withClient({ ...identity, folder }, async (client) => {
    const members = await untilRegistered(client, context);
    const tolerance = loadRoster(folder).engine === undefined ? await spreadVoters(client) : null;
    if (tolerance?.survives === 0) for (const line of await voteNotices(client, folder)) inform(line);
    return { machine: machineName(), members, tolerance };
  });
}

/** Checks the form of the invitation's address, token and commit, and returns the id of the swarm. */
function checkInvitation({ commit, token, url }: JoinOptions): string {
  const isValid =
    /^wss:\/\/[^\s/]+:\d{1,5}$/.test(url) &&
    URL.canParse(url) &&
    isJoinToken(token) &&
    /^[0-9a-f]{40,64}$|^$/.test(commit ?? '');
  if (isValid) return parseJoinToken(token).clusterId;
  throw new SwarmError(
    'BAD_INPUT',
    'expected the wss:// address, token and commit that "raft-manager invite" prints; copy its whole line',
  );
}

/**
 * Refuses a clone that lacks a project file which the remote has. It would otherwise join without the user's consent to
 * that file, and try no `setup`.
 */
async function checkPulled({ commit, remote }: JoinOptions, { cwd }: RunContext): Promise<void> {
  const { repository } = await checkRepository(cwd);
  if (commit === undefined || existsSync(join(repository, PROJECT_FILE_NAME))) return;
  if (!(await hasFileAt(cwd, { commit, remote }, PROJECT_FILE_NAME))) return;
  const message = `this checkout lacks the ${PROJECT_FILE_NAME} that remote ${remote} has; pull it, and repeat the command`;
  throw new SwarmError('BAD_INPUT', message);
}

/**
 * Updates the roster of a machine that has joined before. The invitation has the current address of the swarm, and the
 * options may have a new one for this machine.
 */
async function rejoin(options: JoinOptions, context: RunContext): Promise<void> {
  const folder = standingSwarm(context.project);
  const roster = { ...loadRoster(folder), seeds: [options.url] };
  const keepsAddress = (options.host ?? options.port ?? options.advertise) === undefined;
  if (keepsAddress && !(await hasLostAddress(roster))) return updateRoster(folder, roster);
  await stopIdleSwarm(context, 'change its address');
  const address = await chooseAddress(options, { count: roster.nodes.length, peer: hostOfUrl(options.url) });
  updateRoster(folder, withAddress(roster, address));
}

/**
 * Makes this machine a new member of the swarm. The first instance spends the token, and vouches for the others when
 * they start.
 */
async function enrol(options: JoinOptions, keys: ProjectKeys, context: RunContext): Promise<void> {
  const { project } = context;
  const workers = await chooseWorkers(options, keys, context);
  await checkClients(workers, context);
  const planned = await planFromOptions(
    { ...BOOTSTRAP_DEFAULTS, ...workers },
    { ...context, name: 'swarm', secured: true },
  );
  checkReplaceable(context);
  const address = await chooseAddress(options, { count: planned.nodes.length, peer: hostOfUrl(options.url) });
  await checkCommands(options, keys, context);
  const wanted = machineName(project.state);
  const stem = instanceStem(wanted);
  const nodes = planned.nodes.map((node, at) => ({ ...node, id: `${stem}-${at + 1}`, voter: false }));
  const first = await prepareToJoin({
    ...present({ engine: options.engine }),
    name: `${stem}-1` as NodeId,
    seeds: [options.url],
    token: options.token,
    voter: false,
    requireHooks: false,
    definition: await loadAgentFile(DEFAULT_AGENT),
    project,
  });
  const memberId = memberIdOf(first, `${stem}-1` as NodeId);
  const machine = await withClient({ ...context.identity, folder: first }, (swarm) =>
    nameInSwarm(swarm, { ...address, memberId, wanted }),
  );
  const { engine: _ofEnvironment, ...settings } = planned;
  const { clusterId, engine, name, seeds } = loadRoster(first);
  const roster: Roster = { ...settings, clusterId, name, nodes, ...present({ engine, seeds }) };
  await withStartLock(project, async () => {
    const folder = standingSwarm(project);
    checkReplaceable(context);
    // The roster is written with the paths for the directory's new place.
    updateRoster({ ...folder, roster: first.roster }, withAddress(roster, address));
    if (existsSync(folder.root)) {
      const kept = await putAside(project.state, [folder.root]);
      context.warn(`the earlier swarm of this clone is kept; for its history, pass --dir ${kept}`);
    }
    storeMachineName(project.state, machine);
    renameSync(first.root, folder.root);
  });
}

function checkReplaceable({ project }: RunContext): void {
  const folder = standingSwarm(project);
  if (!existsSync(folder.roster)) return;
  if (isInUse(folder)) {
    throw new SwarmError(
      'ALREADY_RUNNING',
      'this clone is running a swarm of its own; stop it with "raft-manager stop --all"',
    );
  }
  const run = runFolders(project).find((one) => isUnfinished(one) && !existsSync(one.roster));
  if (run === undefined || isJoined(outlineOf(folder))) return;
  const message = `this clone has an unfinished run of its own; resume it, or run "raft-manager runs cancel ${keyOfRun(run)}"`;
  throw new SwarmError('WRONG_STATE', message);
}

async function untilRegistered(client: ClusterClient, { project }: RunContext): Promise<readonly string[]> {
  const folder = standingSwarm(project);
  const { host, nodes } = loadRoster(folder);
  const names = nodes.map(({ id }) => id as NodeId).filter((name) => !isLeftDown(folder, name));
  for (
    const deadline = performance.now() + REGISTRATION_TIMEOUT_MS;
    performance.now() < deadline;
    await delay(POLL_MS)
  ) {
    const overview = await client.query({ kind: 'overview' }).catch(ifSwarmError);
    const ids = names.map((name) => memberIdOf(folder, name));
    const own = overview?.instances.filter(({ id }) => ids.includes(id as NodeId)) ?? [];
    if (own.length === ids.length) return own.filter(({ capacity }) => capacity !== 0).map(({ id }) => id);
  }
  const message = `the agents have started, but receive no log; allow connections from the other machines to ${host}, from port ${nodes[0]?.port}`;
  throw new SwarmError('TIMEOUT', message);
}
