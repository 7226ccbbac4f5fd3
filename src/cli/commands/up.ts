import { type Command, Option } from 'commander';
import { WORK_VARIABLE } from '../../executors/port.ts';
import { ifCode, SwarmError } from '../../protocol/errors.ts';
import { isTemporary, unmarkTemporary } from '../../swarm/cluster/background-swarm.ts';
import { BOOTSTRAP_DEFAULTS, type BootstrapOptions, planFromOptions } from '../../swarm/cluster/bootstrap.ts';
import { detachSupervisor } from '../../swarm/cluster/detach.ts';
import { supervisionOf, supervisorOf } from '../../swarm/cluster/launch.ts';
import { RAFT_MANAGER } from '../../swarm/cluster/own-program.ts';
import { prepareAndStart } from '../../swarm/cluster/prepare-start.ts';
import type { ClusterStatus } from '../../swarm/cluster/status.ts';
import { takeOverProject } from '../../swarm/cluster/take-over.ts';
import { standingSwarm } from '../../swarm/data-dir/discovery.ts';
import { chooseRetention } from '../../swarm/data-dir/etcd-retention.ts';
import type { SwarmFolder } from '../../swarm/data-dir/layout.ts';
import { loadRoster } from '../../swarm/data-dir/roster.ts';
import type { ProjectFolder, Where } from '../../swarm/data-dir/state-folder.ts';
import { bootstrapOptions } from '../bootstrap-options.ts';
import { printable, warn } from '../exit.ts';
import { parseTime, withPlace } from '../options.ts';
import { confirm } from '../prompt.ts';
import { clusterStatusOf, printLine } from '../reach.ts';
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
    .addHelpText('after', '\nAn existing swarm restarts with the same instances and task log.');
  withPlace(command, 'raft-manager up --agents 3 --agent-file .claude/agents/builder.md').action((options: UpOptions) =>
    executeUp(options, (name) => command.getOptionValueSource(name) === 'cli'),
  );
  for (const option of bootstrapOptions()) command.addOption(option);
  // For the process that a session starts.
  const temporary = new Option('--temporary [time]', 'stop after the swarm has been idle for this long').hideHelp();
  command.addOption(temporary.argParser(parseTime).preset(DEFAULT_IDLE_TIMEOUT));
  command.addOption(new Option('--founded', 'skip the checks that the parent process has already run').hideHelp());
}

/** Options that only apply to a new swarm. */
const BOOTSTRAP_ONLY = [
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
 * A coding agent such as Codex may run commands in a sandbox without network access and with its own process namespace.
 * From there the swarm that assigned the task appears dead, and would be started a second time on the same data.
 */
function checkNotInsideTask({ dir }: Pick<UpOptions, 'dir'>): void {
  const { RAFT_MANAGER_DIR: swarm, [WORK_VARIABLE]: work } = process.env;
  if (work === undefined || swarm === undefined || dir !== undefined) return;
  const message = `the swarm in ${swarm} is already running and assigned this agent's task; if it is unreachable, the agent's commands have no network access`;
  throw new SwarmError('ALREADY_RUNNING', message);
}

async function executeUp(options: UpOptions, isGiven: (name: string) => boolean): Promise<void> {
  checkNotInsideTask(options);
  const project = await takeOverProject({ dir: options.dir }, (doubt) => confirmOwner(doubt, options));
  const folder = standingSwarm(project);
  checkCanCompact(folder, options);
  if (options.standby) {
    checkUnchanged(folder, isGiven);
    checkCanStandBy(folder);
    if (options.foreground) return standBy(folder, options);
    await detach(folder, options.dir, ['--standby']);
    printLine(`standing by to take over if the supervisor of ${folder.root} is killed`);
    return;
  }
  const running = supervisorOf(folder);
  if (running !== undefined) {
    if (options.temporary === undefined && isTemporary(folder)) {
      checkUnchanged(folder, isGiven);
      unmarkTemporary(folder);
      if (!options.foreground) return announce(await clusterStatusOf(folder), folder, options);
    }
    throw new SwarmError(
      'ALREADY_RUNNING',
      `the swarm in ${folder.root} is already running (pid ${running}); stop it with "raft-manager down"`,
    );
  }
  if (options.founded) return supervise(folder, options);
  await startWithOptions(project, options, isGiven, async () => {
    if (options.foreground) return supervise(folder, options);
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

/** Asks the user whether to trust a state directory of unknown origin. */
async function confirmOwner(doubt: SwarmError, { adopt }: UpOptions): Promise<void> {
  if (adopt) return;
  if (!process.stdin.isTTY || !process.stderr.isTTY) {
    const message = `${doubt.message}. To confirm without a terminal, run "raft-manager up --adopt"`;
    throw new SwarmError(doubt.code, message, doubt.details);
  }
  warn(printable(doubt.message));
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
  const project = await takeOverProject(where);
  const folder = standingSwarm(project);
  if (supervisorOf(folder) !== undefined) return;
  // A swarm that the user started stays permanent when it is restarted after a power failure.
  const isPermanent = supervisionOf(folder) === 'abandoned' && !isTemporary(folder);
  const start = () => detach(folder, project.state, isPermanent ? [] : ['--temporary']);
  await startWithOptions(project, { ...BOOTSTRAP_DEFAULTS, ...options }, () => false, start).catch(
    ifCode('ALREADY_RUNNING'),
  );
}

/** Creates the swarm unless it exists, checks it, and starts it. */
function startWithOptions(
  project: ProjectFolder,
  options: BootstrapOptions,
  isGiven: (name: string) => boolean,
  start: () => Promise<unknown>,
): Promise<void> {
  return prepareAndStart(project, {
    plan: ({ secured }) =>
      planFromOptions(options, { project, name: 'swarm', secured, environment: process.env, warn }),
    checkUnchanged: () => checkUnchanged(standingSwarm(project), isGiven),
    retentionOf: (swarm) => chooseRetention(options, swarm),
    start,
    onWarning: warn,
  });
}

/** Runs `up --foreground` with the flags in `more` in a detached process. */
function detach(
  folder: SwarmFolder,
  dir: string | undefined,
  more: readonly string[] = [],
): Promise<ClusterStatus | undefined> {
  const isStandby = more.includes('--standby');
  const location = dir === undefined ? [] : ['--dir', dir];
  const command = [...RAFT_MANAGER, 'up', '--foreground', ...(isStandby ? [] : ['--founded']), ...more, ...location];
  return detachSupervisor(folder, { command, logName: isStandby ? 'standby.log' : 'supervisor.log', onWarning: warn });
}

function checkUnchanged(folder: SwarmFolder, isGiven: (name: string) => boolean): void {
  loadRoster(folder);
  const given = BOOTSTRAP_ONLY.find(isGiven);
  if (given === undefined) return;
  const option = `--${given.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
  throw new SwarmError(
    'BAD_INPUT',
    `the swarm in ${folder.root} already exists, and ${option} only applies to a new swarm; omit it, or delete that directory to start over (this deletes the task log)`,
  );
}

interface UpOptions extends SupervisorOptions, BootstrapOptions {
  readonly foreground?: true;
  readonly adopt?: true;
  readonly founded?: true;
}
