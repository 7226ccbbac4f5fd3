/** Creates or changes the project's swarm as `up` or a session asks, and starts it. */
import { existsSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { hasCode, hasUsageCode, SwarmError } from '#base/errors/errors.ts';
import { rmSync } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { holderOf } from '#consensus/storage/folder-lock.ts';
import { hasLimits, limitsOf } from '#domain/task/usage.ts';
import { type ClientIdentity, withClient } from '../client/client.ts';
import { standingSwarm } from '../data-dir/discovery.ts';
import { chooseRetention, replaceRetention } from '../data-dir/etcd-retention.ts';
import { checkAddress } from '../data-dir/own-address.ts';
import { createSwarmFolder, executorOf, loadRoster, type Roster, updateRoster } from '../data-dir/roster.ts';
import { adoptPreparedSecurity, giveBackSecurity, isSecured, preparedSecurity } from '../data-dir/security-folder.ts';
import { keeperOf, stopBackgroundSwarm } from './background-swarm.ts';
import { type BootstrapOptions, planFromOptions } from './bootstrap.ts';
import { type ChangeContext, changeRoster, type GivenOptions } from './change-roster.ts';
import { checkCanMove, newHostOf } from './move-swarm.ts';
import { finishReplacement } from './replace-swarm.ts';
import { isImplicit, isInUse, markImplicit, reshapeSwarm } from './reshape.ts';
import { withStartLock } from './start-lock.ts';
import { applyPendingRoster, pendingRoster, saveWantedRoster } from './wanted-roster.ts';

export interface StartRequest extends ChangeContext {
  /** The options for a new swarm, and for one that `run` created. */
  readonly options: BootstrapOptions;
  /** The options that were given explicitly, which apply to any other swarm. If they change a running swarm, it is restarted. */
  readonly given: GivenOptions;
  readonly identity: ClientIdentity;
  /** Starts the keeper, and resolves once the swarm has a coordinator. */
  start(): Promise<unknown>;
}

/**
 * Creates or changes the swarm, checks it, and starts it. Its log is always kept.
 *
 * @returns false if it was already running as requested.
 * @throws SwarmError BAD_INPUT, before a running swarm is stopped; ALREADY_RUNNING if the request must wait for a run or a
 *   program that uses the swarm; the errors of `start`.
 */
export async function prepareAndStart(request: StartRequest): Promise<boolean> {
  const { options, project } = request;
  const folder = standingSwarm(project);
  const plan = (): Promise<Roster> =>
    planFromOptions(options, { ...request, name: 'swarm', secured: isSecured(preparedSecurity(project.state)) });
  // Invalid options must not leave a state directory behind.
  const planned = existsSync(folder.roster) ? await checkAccess(folder) : await plan();
  if (planned !== undefined) chooseRetention(options, { ...planned, isNew: true });
  return withStartLock(project, async () => {
    await finishReplacement(project);
    if (!existsSync(folder.roster)) await startNew(planned ?? (await plan()), request);
    else if (isImplicit(folder)) await startImplicit(planned ?? (await plan()), request);
    else return startExisting(request);
    return true;
  });
}

/** Checked first, because a later file system error would name a file but no remedy. */
async function checkAccess({ root }: SwarmFolder): Promise<undefined> {
  const [problem] = (await import('../health/doctor.ts')).checkWritable(root);
  if (problem === undefined) return undefined;
  throw new SwarmError('BAD_INPUT', `cannot use ${root}: ${problem.what}; ${problem.advice}`);
}

async function startNew(roster: Roster, request: StartRequest): Promise<void> {
  const { project, warn } = request;
  const folder = createSwarmFolder(project.standing, roster);
  if (project.shared !== undefined) {
    warn(
      `this repository now has its own swarm. The swarm in ${project.shared}, which the first release shared between neighbouring repositories, is unchanged: use it with --dir, or copy its tasks with "raft-manager restore ${project.shared}"`,
    );
  }
  await startWith(request, roster, () => rmSync(folder.root, { recursive: true, force: true }));
}

/** A swarm that `run` created has nothing of the user's but its history. */
async function startImplicit(roster: Roster, request: StartRequest): Promise<void> {
  const { identity, project } = request;
  const folder = standingSwarm(project);
  if (!isInUse(folder)) {
    const { clusterId, createdAt } = roster;
    const { engine: _engine, host: _host, ...former } = loadRoster(folder);
    await reshapeSwarm(project, roster);
    return startWith(request, roster, () => {
      const nodes = roster.nodes.map(({ advertised: _advertised, ...node }) => ({ ...node, port: 0 }));
      updateRoster(folder, { ...former, clusterId, createdAt, nodes });
      markImplicit(folder);
    });
  }
  checkCanJoin(request, roster);
  saveWantedRoster(folder, roster);
  rmSync(folder.implicit);
  await request.start();
  // The coordinator, which would copy the budget from the roster, has already read that.
  if (!hasLimits(roster)) return;
  await withClient({ ...identity, folder }, (client) => client.execute({ kind: 'configure', ...limitsOf(roster) }));
}

/** The address and the log of a swarm cannot change under the run that uses it. */
function checkCanJoin({ given, project, warn }: StartRequest, wanted: Roster): void {
  const { engine, host = '127.0.0.1', nodes } = loadRoster(standingSwarm(project));
  const current = { engine, host, advertise: nodes[0]?.advertised, port: nodes[0]?.port };
  const names = ['engine', 'host', 'advertise', 'port'] as const;
  const flag = names.find((name) => given[name] !== undefined && given[name] !== current[name]);
  if (flag !== undefined) {
    const remedy = 'wait for it (see "raft-manager runs list"), or start a separate swarm with --dir';
    throw new SwarmError('ALREADY_RUNNING', `--${flag} cannot change while a run uses ${project.standing}; ${remedy}`);
  }
  if (wanted.engine !== engine || isSecured(preparedSecurity(project.state))) {
    warn(`a run is using the swarm, so ${wanted.engine ?? 'TLS'} will only be used after a restart without runs`);
  }
}

/** `discard` undoes a swarm that could not start, so that the next "up" is not bound to unusable options. */
async function startWith(request: StartRequest, roster: Roster, discard: () => void): Promise<void> {
  const { options, project, start } = request;
  const folder = standingSwarm(project);
  const restoreRetention = replaceRetention(folder, chooseRetention(options, { ...roster, isNew: true }));
  adoptPreparedSecurity(project.state, folder);
  try {
    await start();
  } catch (error) {
    // A failed command must not enable compaction, which deletes the history of other programs.
    restoreRetention();
    if (!hasCode(error, 'ALREADY_RUNNING') && (hasUsageCode(error) || hasNoLog(folder))) {
      giveBackSecurity(project.state, folder);
      discard();
    }
    throw error;
  }
}

/** True if no instance has connected to the configured etcd, whose address may be wrong. */
function hasNoLog(folder: SwarmFolder): boolean {
  const { engine, nodes } = loadRoster(folder);
  return engine !== undefined && !nodes.some(({ id }) => existsSync(folder.origin(id as NodeId)));
}

async function startExisting(request: StartRequest): Promise<boolean> {
  const { environment, given, options, project, start, warn } = request;
  const folder = standingSwarm(project);
  const before = pendingRoster(folder) ?? loadRoster(folder);
  const newHost = newHostOf(project, given);
  const wanted = await changeRoster({ ...before, ...present({ host: newHost }) }, given, request);
  const isChanged = newHost !== undefined || !isDeepStrictEqual(wanted, before);
  if (keeperOf(folder) !== undefined && !isChanged) return false;
  await (newHost === undefined ? checkAddress(loadRoster(folder)) : checkCanMove(project, newHost));
  const { checkExecutor, createWorkforce } = await import('#work/executors/registry.ts');
  await checkExecutor(await createWorkforce(wanted.nodes.map((node) => executorOf(wanted, node))), environment);
  const retentionMs = chooseRetention(options, { ...wanted, isNew: false });
  if (keeperOf(folder) !== undefined) {
    checkNotEmbedded(folder);
    const change = newHost === undefined ? 'with the new workers' : `on ${newHost}`;
    warn(`restarting the swarm ${change}; running tasks return to the queue`);
    await stopBackgroundSwarm(folder);
  }
  if (newHost !== undefined) updateRoster(folder, { ...loadRoster(folder), host: newHost });
  if (isChanged) saveWantedRoster(folder, wanted);
  await applyPendingRoster(project);
  await warnAbout(folder, wanted, warn);
  if (!isInUse(folder)) adoptPreparedSecurity(project.state, folder);
  const restoreRetention = replaceRetention(folder, retentionMs);
  await start().catch((error: unknown) => {
    restoreRetention();
    throw error;
  });
  return true;
}

/** Stopping such a swarm would terminate the program that called `createSwarm`. */
function checkNotEmbedded(folder: SwarmFolder): void {
  const pid = keeperOf(folder);
  if (!loadRoster(folder).nodes.some(({ id }) => holderOf(folder.wal(id as NodeId)) === pid)) return;
  const message = `the swarm in ${folder.root} runs inside a program (pid ${pid}); stop that before changing its workers`;
  throw new SwarmError('ALREADY_RUNNING', message, { pid });
}

/** The swarm may still start: without some instances, or with members on other machines. */
async function warnAbout(folder: SwarmFolder, wanted: Roster, warn: StartRequest['warn']): Promise<void> {
  const { checkMajority } = await import('../health/doctor.ts');
  const { checkAgentFile } = await import('../health/doctor-instance.ts');
  const roster = loadRoster(folder);
  for (const { advice, instance, what } of [
    ...checkMajority(folder, roster),
    ...roster.nodes.flatMap(checkAgentFile),
  ]) {
    warn(`${instance === null ? '' : `${instance}: `}${what}; ${advice}`);
  }
  if (wanted.nodes.length === roster.nodes.length) return;
  const effect = wanted.nodes.length > roster.nodes.length ? 'are learners' : 'take no tasks';
  warn(
    `the voters stay as they are while runs, other members, TLS or etcd depend on them; further instances ${effect}`,
  );
}
