import { existsSync } from 'node:fs';
import { type Command, Option } from 'commander';
import { ifCode, reworded, SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { pickFields } from '#definitions/task-file/fields.ts';
import { loadAllowedKeys, loadProjectFile } from '#runs/config/project-file.ts';
import { standingSwarm } from '#swarm/data-dir/discovery.ts';
import { checkAddress } from '#swarm/data-dir/own-address.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import type { ProjectFolder, Where } from '#swarm/data-dir/state-folder.ts';
import { alreadyRunning, isTemporary, keeperOf, keepingOf, unmarkTemporary } from '#swarm/hosting/background-swarm.ts';
import { BOOTSTRAP_DEFAULTS, type BootstrapOptions } from '#swarm/hosting/bootstrap.ts';
import { type GivenOptions, hasOtherRoleFiles, namesWorkers } from '#swarm/hosting/change-roster.ts';
import { detachKeeper } from '#swarm/hosting/detach.ts';
import { newHostOf } from '#swarm/hosting/move-swarm.ts';
import { prepareAndStart } from '#swarm/hosting/prepare-start.ts';
import { isImplicit } from '#swarm/hosting/reshape.ts';
import { takeOverProject } from '#swarm/hosting/take-over.ts';
import { WORK_VARIABLE } from '#work/executors/port.ts';
import { bootstrapOptions } from '../bootstrap-options.ts';
import { warn } from '../exit.ts';
import { parseTime, withPlace } from '../options.ts';
import { packageVersion } from '../own-package.ts';
import { askToTrustProject } from '../project-trust.ts';
import { confirm } from '../prompt.ts';
import { clusterStatusOf, OPERATOR, printLine } from '../reach.ts';
import {
  announce,
  checkCanStandBy,
  DEFAULT_IDLE_TIMEOUT,
  type SupervisorOptions,
  standBy,
  supervise,
} from './up-supervisor.ts';

/** Starts the swarm, in the background unless `--foreground` is given. */
export function defineUp(command: Command): void {
  command
    .option('--foreground', 'run in the foreground')
    .option('--standby', 'monitor a running swarm, and take over its instances if its supervisor is killed')
    .option('--adopt', 'trust a state directory of unknown origin, and run its tasks')
    .addHelpText(
      'after',
      `
An existing swarm keeps its task log, and the options that you omit. Options
that change its workers restart it; running tasks then return to the queue.`,
    );
  withPlace(command, 'raft-manager up --agents 3 --agent-file .claude/agents/builder.md').action((options: UpOptions) =>
    executeUp(options, givenOptions(command)),
  );
  for (const option of bootstrapOptions()) command.addOption(option);
  // Internal: `bringUp` passes this option to the supervisor that it starts for a session.
  const temporary = new Option('--temporary [time]', 'stop after the swarm has been idle for this long').hideHelp();
  command.addOption(temporary.argParser(parseTime).preset(DEFAULT_IDLE_TIMEOUT));
  command.addOption(new Option('--founded', 'skip the checks that the parent process has already run').hideHelp());
}

/**
 * A coding agent may run commands in a sandbox without network access and with its own process namespace.
 * From there the swarm that assigned the task appears dead, and would be started a second time on the same data.
 */
function checkNotInsideTask({ dir }: Pick<UpOptions, 'dir'>): void {
  const { RAFT_MANAGER_DIR: swarm, [WORK_VARIABLE]: work } = process.env;
  if (work === undefined || swarm === undefined || dir !== undefined) return;
  const message = `the swarm in ${swarm} is already running and assigned this agent's task; if it is unreachable, the agent's commands have no network access`;
  throw new SwarmError('ALREADY_RUNNING', message);
}

/** The options of the swarm that are on the command line. */
function givenOptions(command: Command): GivenOptions {
  const names = bootstrapOptions().map((option) => option.attributeName());
  const given = names.filter((name) => command.getOptionValueSource(name) === 'cli');
  return Object.fromEntries(given.map((name) => [name, command.getOptionValue(name)]));
}

async function executeUp(options: UpOptions, given: GivenOptions): Promise<void> {
  checkNotInsideTask(options);
  const project = await takeOverProject({ dir: options.dir, warn }, (doubt) => confirmOwner(doubt, options));
  const folder = standingSwarm(project);
  checkCanCompact(folder, options);
  if (options.standby) return executeStandby(project, options, given);
  if (options.founded) return (await supervise(folder, options)).ended;
  const isRunning = keeperOf(folder) !== undefined;
  const isPermanent = isRunning && !isTemporary(folder);
  if (isRunning && options.temporary !== undefined) throw alreadyRunning(folder);
  if (isPermanent && !namesWorkers(given) && newHostOf(project, given) === undefined) {
    await checkAddress(loadRoster(folder));
    await checkRolesChanged(project);
  }
  let ended: Promise<void> | undefined;
  const start = async (): Promise<void> => {
    if (options.foreground) {
      ({ ended } = await supervise(folder, options));
      return;
    }
    const clusterStatus = await detachKeeper(folder, { dir: options.dir, warn });
    if (clusterStatus !== undefined) await announce(clusterStatus, folder, options);
  };
  const request = { ...callerOf(project), given, options: await withProjectWorkers(options, folder), start };
  if (await prepareAndStart(request)) return ended;
  // The swarm was already running: it is temporary, or another process has just started it.
  if (options.temporary === undefined) unmarkTemporary(folder);
  if (isPermanent || options.foreground) throw alreadyRunning(folder);
  await announce(await clusterStatusOf(folder), folder, options);
}

/** "up" alone restarts a running swarm only to give a role to another file, as after "trust". */
async function checkRolesChanged(project: ProjectFolder): Promise<void> {
  const folder = standingSwarm(project);
  const notices: string[] = [];
  const context = { ...callerOf(project), warn: (text: string) => void notices.push(text) };
  // A restart reports the notices itself.
  if (await hasOtherRoleFiles(loadRoster(folder), context)) return;
  for (const text of notices) warn(text);
  throw alreadyRunning(folder);
}

/** Adds the project file's `agents` and `executor` as defaults. An existing swarm keeps its workers. */
async function withProjectWorkers(options: UpOptions, folder: SwarmFolder): Promise<UpOptions> {
  if ((options.temporary ?? options.worker ?? options.agentFile) !== undefined) return options;
  await askToTrustProject();
  const caller = { cwd: process.cwd(), environment: process.env };
  const keepsWorkers = existsSync(folder.roster) && !isImplicit(folder);
  const keys = keepsWorkers ? await loadAllowedKeys(caller) : (await loadProjectFile(caller))?.keys;
  return { ...pickFields(['agents', 'executor'], keys ?? {}), ...options };
}

async function executeStandby(project: ProjectFolder, options: UpOptions, given: GivenOptions): Promise<void> {
  const folder = standingSwarm(project);
  loadRoster(folder);
  if (Object.keys(given).length > 0) {
    throw new SwarmError(
      'BAD_INPUT',
      '--standby takes over the swarm as it is; omit the options that configure a swarm',
    );
  }
  checkCanStandBy(folder);
  if (options.foreground) return standBy(project, options);
  await detachKeeper(folder, { dir: options.dir, flags: ['--standby'], warn });
  printLine(`standing by to take over if the supervisor of ${folder.root} is killed`);
}

function callerOf(project: ProjectFolder) {
  return { project, environment: process.env, identity: { name: OPERATOR, version: packageVersion() }, warn };
}

/** Rejects `--compact-etcd` for a running swarm or a standby, because instances read it only at startup. */
function checkCanCompact(folder: SwarmFolder, { compactEtcd, standby }: UpOptions): void {
  if (compactEtcd === undefined || (!standby && keeperOf(folder) === undefined)) return;
  const message = '--compact-etcd only takes effect at startup; stop the swarm first with "raft-manager down"';
  throw new SwarmError(standby ? 'BAD_INPUT' : 'ALREADY_RUNNING', message);
}

/** Asks the user whether to trust a state directory of unknown origin. */
async function confirmOwner(doubt: SwarmError, { adopt }: UpOptions): Promise<void> {
  if (adopt) return;
  if (!process.stdin.isTTY || !process.stderr.isTTY) {
    const message = `${doubt.message}. To confirm without a terminal, run "raft-manager up --adopt"`;
    throw reworded(doubt, message);
  }
  warn(doubt.message);
  if (!(await confirm('Trust this state directory and run its pending tasks?'))) throw doubt;
}

/**
 * Silently starts the project's swarm for a session; it stops after a few idle minutes. If another process starts it
 * concurrently, only one swarm is started and both calls succeed.
 */
export async function bringUp(
  where: Where,
  options: Pick<BootstrapOptions, 'engine' | 'compactEtcd'> = {},
): Promise<void> {
  const project = await takeOverProject({ ...where, warn });
  const folder = standingSwarm(project);
  if (keeperOf(folder) !== undefined) return;
  // A swarm that the user started stays permanent when it is restarted after a power failure.
  const isPermanent = keepingOf(folder) === 'abandoned' && !isTemporary(folder);
  const start = () => detachKeeper(folder, { dir: project.state, flags: isPermanent ? [] : ['--temporary'], warn });
  const request = { ...callerOf(project), given: {}, options: { ...BOOTSTRAP_DEFAULTS, ...options }, start };
  await prepareAndStart(request).catch(ifCode('ALREADY_RUNNING'));
}

interface UpOptions extends SupervisorOptions, BootstrapOptions {
  readonly foreground?: true;
  readonly adopt?: true;
  readonly founded?: true;
}
