/** Decides which swarm a run uses, and prepares its data directory. The caller holds the start lock. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { ifCode, orElse, SwarmError } from '#base/errors/errors.ts';
import { DEFAULT_LEASE_MS } from '#base/limits/tasks.ts';
import { members } from '#base/protocol/state.ts';
import { renameSync, rmSync } from '#base/shell/files.ts';
import { type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { fetchClusterStatus } from '#swarm/client/fetch-status.ts';
import { votersDownElsewhere } from '#swarm/client/status.ts';
import { hasLiveNode, isJoined, joinedSwarmOf, outlineOf, standingSwarm } from '#swarm/data-dir/discovery.ts';
import { saveRetention } from '#swarm/data-dir/etcd-retention.ts';
import { isLeftDown, standingOf } from '#swarm/data-dir/identity.ts';
import { isLoopback } from '#swarm/data-dir/link-credentials.ts';
import { checkAddress } from '#swarm/data-dir/own-address.ts';
import {
  createSwarmFolder,
  draftSwarm,
  loadRoster,
  newClusterId,
  type Roster,
  updateRoster,
  withBudget,
} from '#swarm/data-dir/roster.ts';
import { runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { isSecured } from '#swarm/data-dir/security-folder.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import { supervisorOf } from '#swarm/hosting/launch.ts';
import { finishReplacement } from '#swarm/hosting/replace-swarm.ts';
import { isImplicit, isInUse, markImplicit, reshapeSwarm } from '#swarm/hosting/reshape.ts';
import { hasGuests } from '#swarm/hosting/run-helper.ts';
import type { RunContext } from '../record/context.ts';
import { idleText, isShared, memberSwarmFor } from '../submit/sharing.ts';
import type { PlannedRun } from './plan.ts';

const STATUS_TIMEOUT_MS: Millis = 2_000;

export interface RunPlacement {
  readonly folder: SwarmFolder;
  /** Whether the project's swarm was created for this run. */
  readonly isCreated: boolean;
}

/**
 * Chooses the swarm of a run. That is the project's swarm unless the run cannot use it; the run then gets a private
 * one, with a warning that says why.
 */
export async function placeRun(run: PlannedRun, context: RunContext): Promise<RunPlacement> {
  const { project, warn } = context;
  const { roster } = run.settings;
  const standing = standingSwarm(project);
  await finishReplacement(project);
  const isNew = !existsSync(standing.roster);
  if (run.resumedIn !== undefined && run.resumedIn !== standing.root) {
    const folder = swarmFolder(run.resumedIn);
    saveRetention(folder, run.retentionMs);
    return { folder, isCreated: false };
  }
  const joined = memberSwarmFor(project, run.settings);
  await checkNeededAddress(run, joined ?? standing);
  if (joined !== undefined) return { folder: joined, isCreated: false };
  // History must be readable without etcd, and later runs must be able to start the swarm without opening it to the network.
  if (roster.engine === undefined && !isExposed(roster) && (isNew || mayReshape(standing))) {
    await shapeSwarm(project, sharedRoster(roster));
    return { folder: standing, isCreated: isNew };
  }
  if (run.resumedIn !== undefined) return { folder: standing, isCreated: false };
  const hasJoined = run.settings.worktrees !== undefined && joinedSwarmOf(project) !== undefined;
  if (hasJoined) warn(idleText('those of the swarm that this clone has joined'));
  if (!isNew && !(hasJoined && isJoined(outlineOf(standing)))) {
    const conflict = await findConflict(run, context);
    if (conflict === undefined) return { folder: standing, isCreated: false };
    warn(`this run uses a separate swarm, because ${conflict}; it does not see the reservations of other runs`);
  }
  return { folder: await createPrivateSwarm(project, run), isCreated: false };
}

/** @throws SwarmError BAD_INPUT if the swarm has lost its address, and a separate swarm would not do for the run. */
async function checkNeededAddress({ resumedIn, settings }: PlannedRun, folder: SwarmFolder): Promise<void> {
  const needsSwarm = isShared(settings) || resumedIn !== undefined || settings.sharesBudget;
  if (needsSwarm && existsSync(folder.roster)) await checkAddress(loadRoster(folder));
}

function isExposed({ host }: Roster): boolean {
  return host !== undefined && !isLoopback(host);
}

function mayReshape(standing: SwarmFolder): boolean {
  return isImplicit(standing) && !isSecured(standing) && !isInUse(standing);
}

/** Turns the roster of a run into one for the project's swarm, without the budget and the lease, which belong to the run. */
function sharedRoster(roster: Roster): Roster {
  return {
    ...withBudget(roster, {}),
    name: 'swarm',
    clusterId: newClusterId(),
    createdAt: new Date().toISOString(),
    leaseMs: DEFAULT_LEASE_MS,
  };
}

async function shapeSwarm(project: ProjectFolder, wanted: Roster): Promise<void> {
  const folder = standingSwarm(project);
  if (!existsSync(folder.roster)) {
    // A concurrent `up` may create the swarm first.
    const created = orElse(() => createSwarmFolder(folder.root, wanted), ifCode('ALREADY_RUNNING'));
    if (created !== undefined) markImplicit(created);
    return;
  }
  const current = loadRoster(folder);
  const shapeOf = ({ nodes }: Roster): unknown => nodes.map(({ id, voter }) => [id, voter]);
  const isIntact = !hasGuests(project, current) && !current.nodes.some(({ id }) => isLeftDown(folder, id as NodeId));
  if (isIntact && isDeepStrictEqual(shapeOf(current), shapeOf(wanted))) {
    updateRoster(folder, { ...wanted, clusterId: current.clusterId, createdAt: current.createdAt });
    return;
  }
  const reshaped = await reshapeSwarm(project, wanted).catch(ifCode('ALREADY_RUNNING'));
  if (reshaped !== undefined) markImplicit(reshaped);
}

/** Why the run cannot use the project's swarm as it is. */
async function findConflict(run: PlannedRun, context: RunContext): Promise<string | undefined> {
  const folder = standingSwarm(context.project);
  try {
    const current = loadRoster(folder);
    if (isJoined(current)) return 'this clone has joined the swarm of another machine';
    await checkAddress(current);
    const flag = conflictingFlag(run, current);
    if (flag !== undefined) return `${flag} conflicts with the project's swarm`;
    return supervisorOf(folder) === undefined
      ? await whyNotStart(run, context, current)
      : await whyNotWait(run, context, current);
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    return `the project's swarm is unavailable (${error.message})`;
  }
}

function conflictingFlag(
  { retentionMs, settings: { roster: wanted } }: PlannedRun,
  current: Roster,
): string | undefined {
  const flagsOf = ({ engine, host, nodes: [first], verifyEveryMs }: Roster): Readonly<Record<string, unknown>> =>
    present({
      '--engine': engine,
      '--host': host,
      '--port': first?.port === 0 ? undefined : first?.port,
      '--advertise': first?.advertised,
      '--verify-every': verifyEveryMs,
    });
  const conflict = Object.entries(flagsOf(wanted)).find(([flag, value]) => flagsOf(current)[flag] !== value);
  return conflict?.[0] ?? (retentionMs === undefined || retentionMs === 0 ? undefined : '--compact-etcd');
}

const LEFT_DOWN = "an instance of the project's swarm is removed or quarantined";

/**
 * Why the run should not depend on the voters that the project's swarm has elsewhere, if it should not. A run that
 * stays on this machine does not wait for other machines, now or after a laptop without votes has left their network.
 */
async function whyNotWait(
  { settings }: PlannedRun,
  { identity, project }: RunContext,
  { host }: Roster,
): Promise<string | undefined> {
  if (host === undefined || isShared(settings) || settings.sharesBudget) return undefined;
  const folder = standingSwarm(project);
  const { engine, nodes, quorum } = await fetchClusterStatus(folder, identity.version, STATUS_TIMEOUT_MS);
  const missing = votersDownElsewhere(nodes);
  if (!quorum && missing.length > 0) return `the project's swarm has no quorum without ${missing.join(', ')}`;
  const hasVote = nodes.some(({ agent, voter }) => voter && agent !== null);
  return hasVote || engine !== null ? undefined : "all votes of the project's swarm are on other machines";
}

/**
 * Why the run must not start the project's stopped swarm, if it must not. Only a run that asks for other machines opens
 * a swarm to the network, and waits for its members there.
 */
async function whyNotStart(
  { settings }: PlannedRun,
  { project }: RunContext,
  roster: Roster,
): Promise<string | undefined> {
  const folder = standingSwarm(project);
  const leftDown = roster.nodes.some(({ id }) => isLeftDown(folder, id as NodeId)) ? LEFT_DOWN : undefined;
  const wantsMachines = isShared(settings) || isExposed(settings.roster);
  if (wantsMachines && isSecured(folder) && roster.host !== undefined) return leftDown;
  if (roster.engine !== undefined) return "the project's swarm is stopped and uses --engine";
  if (roster.host !== undefined) return "the project's swarm is stopped and uses --host";
  return leftDown ?? (await whyNotStartAlone(project, roster));
}

async function whyNotStartAlone(project: ProjectFolder, roster: Roster): Promise<string | undefined> {
  const folder = standingSwarm(project);
  const names = roster.nodes.map(({ id }) => id as NodeId);
  // Live nodes are the instances of a supervisor that has just died. A swarm without a log has never started.
  if (hasLiveNode(folder) || !names.some((name) => existsSync(folder.wal(name)))) return undefined;
  const { findSurvivingData, hasMajority } = await import('#swarm/data-dir/surviving-data.ts');
  const data = await findSurvivingData({ ...project, joined: '' });
  if (!hasMajority(data)) return "the project's swarm is stopped and needs voters that run elsewhere";
  return names.some((name) => isFormerMember(folder, name, members(data.configuration))) ? LEFT_DOWN : undefined;
}

/**
 * Whether an instance considers itself a member, but is not among `memberIds`. An instance that was down when it was
 * removed has no record of that, and would never get a task.
 */
function isFormerMember(folder: SwarmFolder, name: NodeId, memberIds: readonly NodeId[]): boolean {
  const standing = standingOf(folder, name, { isFounder: false });
  return standing.kind === 'member' && standing.admission === undefined && !memberIds.includes(standing.memberId);
}

/** Creates a private swarm in the run's directory. That directory already exists, so the roster is moved into it last. */
async function createPrivateSwarm(
  project: ProjectFolder,
  { key, retentionMs, settings }: PlannedRun,
): Promise<SwarmFolder> {
  const folder = runFolderOf(project, key);
  const draft = draftSwarm(`${folder.root}.draft`, settings.roster);
  const names = readdirSync(draft.root).filter((name) => join(draft.root, name) !== draft.roster);
  for (const name of names) renameSync(join(draft.root, name), join(folder.root, name));
  saveRetention(folder, retentionMs);
  if (isExposed(settings.roster)) {
    const { shareAuthority } = await import('#siblings/security-manager/init-authority.ts');
    shareAuthority(project, folder);
  }
  renameSync(draft.roster, folder.roster);
  rmSync(draft.root, { recursive: true });
  return folder;
}
