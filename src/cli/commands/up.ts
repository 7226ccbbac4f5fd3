import { once } from 'node:events';
import { closeSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { type Command, Option } from 'commander';
import { WORK_VARIABLE } from '../../executors/port.ts';
import { type ErrorCode, hasCode, ifCode, isSystemError, SwarmError } from '../../protocol/errors.ts';
import type { NodeId } from '../../protocol/ids.ts';
import { present } from '../../protocol/present.ts';
import { rmSync } from '../../shell/files.ts';
import { spawnOwn } from '../../shell/own-environment.ts';
import { loadSpawn } from '../../shell/spawn.ts';
import { describeExit, named, openLog } from '../../swarm/cluster/child.ts';
import { type LaunchedSwarm, launchSwarm, supervisionOf, supervisorOf } from '../../swarm/cluster/launch.ts';
import type { ClusterStatus } from '../../swarm/cluster/status.ts';
import { takeOverProject } from '../../swarm/cluster/take-over.ts';
import { standingSwarm } from '../../swarm/data-dir/discovery.ts';
import { replaceRetention } from '../../swarm/data-dir/etcd-retention.ts';
import { writeWhole } from '../../swarm/data-dir/files.ts';
import type { SwarmFolder } from '../../swarm/data-dir/layout.ts';
import { createSwarm, executorOf, loadRoster } from '../../swarm/data-dir/roster.ts';
import { adoptPreparedSecurity, giveBackSecurity, hasSecurity } from '../../swarm/data-dir/security-folder.ts';
import { type ProjectFolder, prepareStateFolder, type Where } from '../../swarm/data-dir/state-folder.ts';
import { IdleTimer } from '../../swarm/server/demand.ts';
import { chooseRetention } from '../compact-etcd.ts';
import { EXIT, exitCodeOf, Interrupts } from '../exit.ts';
import { FOUNDING_DEFAULTS, type FoundingOptions, foundingOptions, planFromOptions } from '../founding-options.ts';
import { type PlaceOptions, parseTime, withPlace } from '../options.ts';
import { NODE_COMMAND, RAFT_MANAGER } from '../own-package.ts';
import { lookIfHealthy } from '../quick-status.ts';
import { clusterStatusOf, printLine, printResult } from '../reach.ts';

/** Starts the swarm as a service, detached from the terminal unless `--foreground`. */
export function defineUp(command: Command): void {
  command
    .option('--foreground', 'run in the foreground')
    .option('--standby', 'monitor a running swarm, and take over its instances if its supervisor is killed')
    .option('--adopt', 'trust a state directory of unknown origin, and run its tasks')
    .addHelpText('after', '\nAn existing swarm restarts with the same instances and task log.');
  withPlace(command, 'raft-manager up --agents 3 --agent-file .claude/agents/builder.md').action((options: UpOptions) =>
    executeUp(options, (name) => command.getOptionValueSource(name) === 'cli'),
  );
  for (const option of foundingOptions()) command.addOption(option);
  // For the process that a session starts.
  const temporary = new Option('--temporary [time]', 'stop after the swarm has been idle for this long').hideHelp();
  command.addOption(temporary.argParser(parseTime).preset(UNUSED_TIME));
  command.addOption(new Option('--founded', 'skip the checks that the parent process has already run').hideHelp());
}

const UNUSED_TIME = '5m';

/** Options that only a new swarm takes. */
const FOUNDING = [
  'agents',
  'agentFile',
  'executor',
  'worker',
  'model',
  'maxTurns',
  'budgetUsd',
  'budgetTokens',
  'engine',
  'host',
  'advertise',
  'port',
  'lease',
  'verifyEvery',
  'requireHooks',
];

/**
 * Commands of coding agents may run in a sandbox without network and with processes of its own (Codex). There the swarm
 * that gave the agent its task looks dead, and would be started a second time on the same data.
 */
function checkNotAtWork({ dir }: Pick<UpOptions, 'dir'>): void {
  const { RAFT_MANAGER_DIR: swarm, [WORK_VARIABLE]: work } = process.env;
  if (work === undefined || swarm === undefined || dir !== undefined) return;
  const message = `the swarm in ${swarm} is already running and assigned this agent's task; if it is unreachable, the agent's commands have no network access`;
  throw new SwarmError('ALREADY_RUNNING', message);
}

async function executeUp(options: UpOptions, isGiven: (name: string) => boolean): Promise<void> {
  checkNotAtWork(options);
  const project = await takeOverProject({ dir: options.dir }, (doubt) => confirmOwner(doubt, options));
  const folder = standingSwarm(project);
  checkCanCompact(folder, options);
  if (options.standby) {
    checkUnchanged(folder, isGiven);
    checkStandsBy(folder);
    if (options.foreground) return standBy(folder, options);
    await detach(folder, options.dir, ['--standby']);
    printLine(`standby started: it takes over if the supervisor of ${folder.root} is killed`);
    return;
  }
  const running = supervisorOf(folder);
  if (running !== undefined) {
    if (options.temporary === undefined && existsSync(folder.temporary)) {
      checkUnchanged(folder, isGiven);
      rmSync(folder.temporary, { force: true });
      if (!options.foreground) return announce(await clusterStatusOf(folder), folder, options);
    }
    throw new SwarmError(
      'ALREADY_RUNNING',
      `the swarm in ${folder.root} is already running (pid ${running}); stop it with "raft-manager down"`,
    );
  }
  if (options.founded) return superviseHere(folder, options);
  await found(project, options, isGiven, async () => {
    if (options.foreground) return superviseHere(folder, options);
    const clusterStatus = await detach(folder, options.dir);
    if (clusterStatus !== undefined) announce(clusterStatus, folder, options);
  });
}

/** Instances read the setting when they start. */
function checkCanCompact(folder: SwarmFolder, { compactEtcd, standby }: UpOptions): void {
  if (compactEtcd === undefined || (!standby && supervisorOf(folder) === undefined)) return;
  const message = '--compact-etcd only takes effect at startup; stop the swarm first with "raft-manager down"';
  throw new SwarmError(standby ? 'BAD_INPUT' : 'ALREADY_RUNNING', message);
}

/** Asks the user whether a state folder of unknown origin is theirs. */
async function confirmOwner(doubt: SwarmError, { adopt }: UpOptions): Promise<void> {
  if (adopt) return;
  if (!process.stdin.isTTY || !process.stderr.isTTY) {
    const message = `${doubt.message}. To confirm without a terminal, run "raft-manager up --adopt"`;
    throw new SwarmError(doubt.code, message, doubt.details);
  }
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const closed = new AbortController();
  terminal.once('close', () => closed.abort());
  process.stderr.write(`raft-manager: ${doubt.message}\n`);
  const question = 'Is it yours, and shall its open tasks run? [y/N] ';
  const answer = await terminal.question(question, { signal: closed.signal }).catch(() => '');
  terminal.close();
  if (!/^y(es)?$/i.test(answer.trim())) throw doubt;
}

/**
 * Starts the project's swarm for a session, and prints nothing: it ends some minutes after nothing needs it. When another
 * process starts it at the same moment, one of the two does and both succeed.
 */
export async function bringUp(
  where: Where,
  options: Pick<FoundingOptions, 'engine' | 'compactEtcd'> = {},
): Promise<void> {
  const project = await takeOverProject(where);
  const folder = standingSwarm(project);
  if (supervisorOf(folder) !== undefined) return;
  // After a power failure, what a person has started stays up as before.
  const isPermanent = supervisionOf(folder) === 'abandoned' && !existsSync(folder.temporary);
  const start = () => detach(folder, project.state, isPermanent ? [] : ['--temporary']);
  await found(project, { ...FOUNDING_DEFAULTS, ...options }, () => false, start).catch(ifCode('ALREADY_RUNNING'));
}

/** Creates the swarm unless it exists, checks it, and starts it. */
async function found(
  project: ProjectFolder,
  options: FoundingOptions,
  isGiven: (name: string) => boolean,
  start: () => Promise<unknown>,
): Promise<void> {
  const folder = standingSwarm(project);
  const isNew = !existsSync(folder.roster);
  let restoreRetention: () => void;
  if (!isNew) {
    await checkStanding(folder, isGiven);
    restoreRetention = replaceRetention(folder, chooseRetention(options, { ...loadRoster(folder), isNew }));
  } else {
    const secured = hasSecurity(project.state, folder);
    const roster = await planFromOptions(options, { project, name: 'swarm', secured });
    const retentionMs = chooseRetention(options, { ...roster, isNew });
    prepareStateFolder(project.state);
    restoreRetention = replaceRetention(createSwarm(folder.root, roster), retentionMs);
    if (project.shared !== undefined) {
      process.stderr.write(
        `raft-manager: this repository now has its own swarm. The swarm in ${project.shared}, which the first release shared between neighbouring repositories, is unchanged: use it with --dir, or copy its tasks with "raft-manager restore ${project.shared}"\n`,
      );
    }
  }
  adoptPreparedSecurity(project.state, folder);
  try {
    await start();
  } catch (error) {
    // A command that has failed must not turn on compaction, which deletes the history of other programs.
    restoreRetention();
    // The swarm never started: the next "up" must not be bound to options that cannot be met. Unless another process started it.
    const isUnfit = exitCodeOf(error) === EXIT.usage || hasNoLog(folder);
    if (isNew && !hasCode(error, 'ALREADY_RUNNING') && isUnfit) {
      giveBackSecurity(project.state, folder);
      rmSync(folder.root, { recursive: true, force: true });
    }
    throw error;
  }
}

/** Checks a swarm that was up before, and reports what is wrong with instances that it can start without. */
async function checkStanding(folder: SwarmFolder, isGiven: (name: string) => boolean): Promise<void> {
  const { checkMajority, checkWritable } = await import('../../swarm/cluster/doctor.ts');
  const { checkAgentFile } = await import('../../swarm/cluster/doctor-instance.ts');
  const { checkExecutor, createWorkforce } = await import('../../executors/registry.ts');
  // First, because a later error of the file system would name a file but no remedy.
  const [hindrance] = checkWritable(folder.root);
  if (hindrance !== undefined) {
    throw new SwarmError('BAD_INPUT', `cannot use ${folder.root}: ${hindrance.what}; ${hindrance.advice}`);
  }
  checkUnchanged(folder, isGiven);
  const roster = loadRoster(folder);
  // The swarm may start all the same: without some instances, or with members on other machines.
  const findings = [...checkMajority(folder, roster), ...roster.nodes.flatMap(checkAgentFile)];
  for (const { advice, instance, what } of findings) {
    process.stderr.write(`raft-manager: ${instance === null ? '' : `${instance}: `}${what}; ${advice}\n`);
  }
  await checkExecutor(await createWorkforce(roster.nodes.map((node) => executorOf(roster, node))), process.env);
}

/** True if no instance has reached the etcd that is to hold the log: its address may be wrong. */
function hasNoLog(folder: SwarmFolder): boolean {
  const { engine, nodes } = loadRoster(folder);
  return engine !== undefined && !nodes.some(({ id }) => existsSync(folder.origin(id as NodeId)));
}

function checkUnchanged(folder: SwarmFolder, isGiven: (name: string) => boolean): void {
  loadRoster(folder);
  const given = FOUNDING.find(isGiven);
  if (given === undefined) return;
  const option = `--${given.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
  throw new SwarmError(
    'BAD_INPUT',
    `the swarm in ${folder.root} already exists, and ${option} only applies to a new swarm; omit it, or delete that directory to start over (this deletes the task log)`,
  );
}

/** Starts `up --foreground` in a detached process and waits until the swarm has a coordinator. */
async function detach(
  folder: SwarmFolder,
  dir: string | undefined,
  more: readonly string[] = [],
): Promise<ClusterStatus | undefined> {
  const isStandby = more.includes('--standby');
  const logFile = join(folder.supervisor, isStandby ? 'standby.log' : 'supervisor.log');
  const log = openLog(logFile, 'w', (reason) => {
    process.stderr.write(`raft-manager: the supervisor is running without a log file: ${reason}\n`);
  });
  const place = dir === undefined ? [] : ['--dir', dir];
  const command = [...RAFT_MANAGER, 'up', '--foreground', ...(isStandby ? [] : ['--founded']), ...more, ...place];
  const spawned = spawnOwn(await loadSpawn(), command, log);
  if (log !== 'ignore') closeSync(log);
  if (spawned.kind === 'failed') {
    throw new SwarmError('STOPPED', `cannot start the supervisor: ${(await spawned.error).message}`);
  }
  const { child } = spawned;
  const word = await new Promise<Exclude<Word, { type: 'waiting' }>>((resolve) => {
    child.on('message', (message) => {
      const said = message as Word;
      if (said.type === 'waiting') process.stderr.write(`raft-manager: ${said.message}\n`);
      else resolve(said);
    });
    child.once('exit', (code, signal) => {
      const message = `the supervisor exited with ${describeExit({ code, signal })}; see ${logFile}`;
      resolve({ type: 'failed', code: 'STOPPED', message });
    });
  });
  if (word.type === 'failed') throw new SwarmError(word.code, word.message);
  child.disconnect();
  child.unref();
  return word.clusterStatus;
}

interface UpOptions extends PlaceOptions, FoundingOptions {
  readonly foreground?: true;
  readonly standby?: true;
  readonly adopt?: true;
  readonly founded?: true;
  /** Milliseconds. */
  readonly temporary?: number;
}

const LOOK_MS = 250;

/** @throws SwarmError NOT_RUNNING when no supervisor is up that could be replaced. */
function checkStandsBy(folder: SwarmFolder): void {
  if (isToBeWatched(folder)) return;
  throw new SwarmError(
    'NOT_RUNNING',
    `--standby requires a running swarm, but none is running in ${folder.root}; start it with "raft-manager up"`,
  );
}

/** Takes over the instances once the supervisor has died. Returns when that has stopped the swarm in order. */
async function standBy(folder: SwarmFolder, options: UpOptions): Promise<void> {
  const interrupts = new Interrupts();
  let isTold = false;
  void interrupts.first.then(() => {
    isTold = true;
  });
  try {
    printLine(`standing by for process ${supervisorOf(folder) ?? 'none'} in ${folder.root}`);
    tellStarter({ type: 'up' });
    while (!isTold && supervisionOf(folder) === 'held') await delay(LOOK_MS);
  } finally {
    interrupts.close();
  }
  if (isTold) return;
  if (!isToBeWatched(folder)) return printLine('the swarm was shut down cleanly');
  printLine('the supervisor exited unexpectedly; taking over');
  try {
    await superviseHere(folder, options);
  } catch (error) {
    // Another standby was faster.
    if (!hasCode(error, 'ALREADY_RUNNING')) throw error;
    await standBy(folder, options);
  }
}

function isToBeWatched(folder: SwarmFolder): boolean {
  return ['held', 'abandoned'].includes(supervisionOf(folder));
}

const READY_TIMEOUT_MS = 60_000;
/** Elections usually end within this; after it, a full disk is taken for the cause. */
const USUAL_MS = 5_000;
const POLL_MS = 20;
/** Until then all instances are expected to answer, and only one that does not takes the client of a swarm. */
const HEALTHY_MS = 500;
const STATUS_TIMEOUT_MS = 1_000;

/** What a detached supervisor tells the command that started it. */
type Word =
  /** `clusterStatus`: who was elected; none from one that only stands by. */
  | { readonly type: 'up'; readonly clusterStatus?: ClusterStatus }
  /** There is no coordinator yet. */
  | { readonly type: 'waiting'; readonly message: string }
  | { readonly type: 'failed'; readonly code: ErrorCode; readonly message: string };

function tellFailure(cause: unknown): void {
  const error = named(cause);
  if (error instanceof SwarmError) tellStarter({ type: 'failed', code: error.code, message: error.message });
}

function tellStarter(word: Word): void {
  process.send?.(word);
}

/** Ignores errors of the log file: when the disk is full or fails, the instances still need their supervisor. */
function outliveTheLog(): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.removeAllListeners('error').on('error', () => undefined);
  }
}

async function superviseHere(folder: SwarmFolder, options: UpOptions): Promise<void> {
  if (process.send !== undefined) outliveTheLog();
  const interrupts = new Interrupts();
  const stopping = new AbortController();
  const stopped = once(stopping.signal, 'abort');
  void interrupts.first.then(() => stopping.abort());
  const idle = new IdleTimer();
  const { temporary: limitMs = parseTime(UNUSED_TIME) } = options;
  const swarm = await launch(folder, (isNeeded) => {
    const isIdle = idle.look(isNeeded, performance.now()) >= limitMs;
    if (!isIdle || !existsSync(folder.temporary) || stopping.signal.aborted) return;
    printLine('stopping the swarm: idle timeout reached');
    stopping.abort();
  });
  interrupts.onSecond(() => void swarm.supervisor.halt().then(() => process.exit(EXIT.failed)));
  try {
    // A standby leaves it as it was.
    if (options.temporary !== undefined) writeWhole(folder.temporary, `${new Date().toISOString()}\n`, 0o600);
    else if (!options.standby) rmSync(folder.temporary, { force: true });
    const clusterStatus = await statusWithLeader(swarm, folder, stopping.signal);
    if (clusterStatus !== undefined) announce(clusterStatus, folder, options);
    tellStarter({ type: 'up', ...present({ clusterStatus }) });
    await stopped;
  } catch (error) {
    tellFailure(error);
    // No instance has been given work, so there is none to hand back.
    await swarm.supervisor.halt();
    throw error;
  } finally {
    await swarm.stop();
  }
}

async function launch(folder: SwarmFolder, onNeeded: (isNeeded: boolean) => void): Promise<LaunchedSwarm> {
  const warn = (text: string): void => {
    try {
      process.stderr.write(`raft-manager: ${text}\n`);
    } catch (error) {
      // The log may lie on the disk of the instances; when that fails, they still need their supervisor.
      if (!isSystemError(error)) throw error;
    }
  };
  try {
    return await launchSwarm({
      folder,
      nodeCommand: NODE_COMMAND,
      onNeeded,
      onEvent(event) {
        if (event.type === 'exited') warn(`instance ${event.id} exited (${event.how}); restarting it`);
        if (event.type === 'gave-up') warn(`instance ${event.id} will not be restarted: ${event.reason}`);
        if (event.type === 'no-log') warn(`instance ${event.id} is running without a log file: ${event.reason}`);
        if (event.type === 'quarantined')
          warn(`instance ${event.id} is quarantined and will not be restarted; run "raft-manager doctor"`);
        if (event.type === 'removed') warn(`instance ${event.id} was removed from the swarm`);
      },
    });
  } catch (error) {
    tellFailure(error);
    throw error;
  }
}

/** Waits for the first coordinator; undefined when told to stop before. */
async function statusWithLeader(
  { supervisor }: LaunchedSwarm,
  folder: SwarmFolder,
  stop: AbortSignal,
): Promise<ClusterStatus | undefined> {
  const usual = performance.now() + HEALTHY_MS;
  const suspicious = performance.now() + USUAL_MS;
  let isTold = false;
  for (const deadline = performance.now() + READY_TIMEOUT_MS; performance.now() < deadline; ) {
    if (stop.aborted) return undefined;
    const clusterStatus = await statusSoon(folder, usual);
    if (clusterStatus?.quorum) return clusterStatus;
    const { shortage } = supervisor;
    if (performance.now() > suspicious) {
      if (shortage !== undefined) throw new SwarmError('DISK_FULL', shortage);
      if (!isTold && clusterStatus !== undefined) {
        tellStarter({ type: 'waiting', message: whatIsMissing(clusterStatus, folder) });
        isTold = true;
      }
    }
    await delay(POLL_MS);
  }
  throw new SwarmError(
    'NO_QUORUM',
    `no coordinator was elected within ${READY_TIMEOUT_MS / 1_000} s; see the node.log files in ${folder.root}/nodes`,
  );
}

/** Before `usual` only that of a healthy swarm, for which the client of a swarm need not be loaded. */
async function statusSoon(folder: SwarmFolder, usual: number): Promise<ClusterStatus | undefined> {
  const look = await lookIfHealthy(folder);
  if (look !== undefined || performance.now() < usual) return look?.clusterStatus;
  return clusterStatusOf(folder, STATUS_TIMEOUT_MS);
}

function whatIsMissing({ nodes }: ClusterStatus, folder: SwarmFolder): string {
  const down = nodes.filter(({ role, voter }) => voter && role === 'down').map(({ id }) => id);
  const who = down.length === 0 ? 'the election is taking longer than usual' : `no response from ${down.join(', ')}`;
  return `waiting for a coordinator: ${who}; see the node.log files in ${folder.root}/nodes`;
}

function announce(clusterStatus: ClusterStatus, folder: SwarmFolder, options: UpOptions): void {
  const { coordinator, nodes, term } = clusterStatus;
  const up = nodes.filter(({ role }) => role !== 'down').length;
  printResult(options, clusterStatus, () => [
    `up: ${up} of ${nodes.length} instances, coordinator ${coordinator} in term ${term}`,
    `state: ${folder.root}`,
  ]);
}
