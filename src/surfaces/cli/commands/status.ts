import { existsSync, statSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { type Command, Option } from 'commander';
import { hasCode, ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { DEFAULT_PLAN_FILE, type SwarmFolder } from '#base/state/state-layout.ts';
import { present } from '#base/values/present.ts';
import { noTasks } from '#domain/task/task.ts';
import { type Agenda, readAgenda } from '#runs/inspect/agenda.ts';
import { Project } from '#runs/project/project.ts';
import { publicRun } from '#runs/read/public-run.ts';
import { crdt } from '#siblings/crdt-synchronizer/client.ts';
import type { BlackboardJson } from '#siblings/crdt-synchronizer/operation.ts';
import { missingVotersText } from '#swarm/client/lost-quorum.ts';
import { type ClusterStatus, votersDownElsewhere } from '#swarm/client/status.ts';
import {
  hasLiveProcess,
  hasOwnSwarm,
  isJoined,
  joinedSwarmOf,
  isUp as mayRespond,
  outlineOf,
  runFolders,
} from '#swarm/data-dir/discovery.ts';
import { hasLostHost, keyOfRun } from '#swarm/data-dir/run-folder.ts';
import type { Overview } from '#swarm/port.ts';
import { interruptionLine } from '#views/interruption.ts';
import { agentsDownText } from '#views/machines.ts';
import { SANDBOX_VARIABLE } from '#work/sandbox/launch.ts';
import { EXIT, warn } from '../exit.ts';
import { parseTime, type ReachOptions, withReach } from '../options.ts';
import { ownCommand } from '../own-package.ts';
import {
  clusterStatusOf,
  folderOfSwarm,
  printLine,
  printLines,
  printResult,
  screenOptions,
  tableOptions,
  withClient,
} from '../reach.ts';
import { readContext } from '../run-context.ts';
import { agendaLines } from '../view/agenda.ts';
import { queueLines } from '../view/queue.ts';
import { briefLine, changedLines, queuesOf, statusLines, wordLines } from '../view/status.ts';

/** Shows the runs, what needs the user and the next command; then nodes, task counts and merge queues. */
export function defineStatus(command: Command): void {
  command
    .addOption(new Option('--brief', 'print a one-line quorum summary').conflicts(['json', 'watch']))
    .option('--verbose', 'also show the nodes with their log positions, process ids and URLs')
    .option('--watch', 'refresh continuously until Ctrl-C')
    .addOption(
      new Option('--interval <time>', 'refresh interval for --watch').argParser(parseTime).default(1_000, '1s'),
    )
    .addHelpText(
      'after',
      '\nExit code 3: no quorum, or no swarm. Unfinished and recent runs are listed even\nif no swarm is running.',
    );
  withReach(command, 'raft-manager status --json').action(executeStatus);
}

const STATUS_TIMEOUT_MS = 2_000;
/** How long a machine whose agents are down waits for the runs from the other machines, which may be down too. */
const OTHER_MACHINES_TIMEOUT_MS = 3_000;
const HOME = '\u001B[H';
const CLEAR_LINE_END = '\u001B[K';
const CLEAR_BELOW = '\u001B[J';

/** The blackboard needs no quorum, and `status` should not wait long for a silent node. */
const BLACKBOARD_TIMEOUT_MS = 1_000;

const UNKNOWN = { overview: undefined, blackboard: undefined, runId: undefined };

const MAX_NOTICES_SHOWN = 3;

async function executeStatus(options: StatusOptions): Promise<void> {
  if (options.brief) warnOfLostHosts(options);
  const folder = await folderOfSwarm(options).catch((error: unknown) => showWithoutSwarm(error, options));
  if (folder === undefined) return;
  const show = options.watch ? watching(options) : showOnce;
  for (;;) {
    const look = await lookAt(folder, options);
    show(look, options);
    process.exitCode = look.clusterStatus.quorum ? EXIT.ok : EXIT.unreachable;
    if (!options.watch) return;
    await delay(options.interval);
  }
}

async function lookAt(folder: SwarmFolder, options: StatusOptions): Promise<Look> {
  const clusterStatus = await clusterStatusOf(folder, Math.min(options.timeout, STATUS_TIMEOUT_MS));
  const isUp = clusterStatus.nodes.some(({ role }) => role !== 'down');
  const answers = isUp && !options.brief ? await askOne(folder, clusterStatus, options) : UNKNOWN;
  const isIdle = hasStopped(folder, clusterStatus);
  const isMemberDown = isIdle && isJoined(outlineOf(folder));
  // A swarm that is up without a quorum would not answer, and its files are in use.
  const isReadable = clusterStatus.quorum || !mayRespond(folder) || isMemberDown;
  const timeout = isMemberDown ? Math.min(options.timeout, OTHER_MACHINES_TIMEOUT_MS) : options.timeout;
  const agenda = isReadable && !options.brief ? await agendaOf({ ...options, timeout }, answers.overview) : undefined;
  const isMachineDown = isMemberDown || agenda?.isIncomplete === true;
  const state = { folder, isIdle, isMachineDown, isOwn: isOwnSwarm(options) };
  return { clusterStatus: await withEtcdChecked(clusterStatus), ...answers, ...agenda, ...state };
}

function isOwnSwarm(options: ReachOptions): boolean {
  const { project } = readContext(options);
  return hasOwnSwarm(project) || project.shared !== undefined;
}

/** Whether the nodes of this machine have stopped. False if their processes may only be unreachable. */
function hasStopped(folder: SwarmFolder, { nodes }: ClusterStatus): boolean {
  if (nodes.some(({ role }) => role !== 'down')) return false;
  // A directory without nodes only names a swarm elsewhere.
  return existsSync(folder.implicit) || (nodes.length > 0 && !hasLiveProcess(folder));
}

/** Reads no log, because hooks run `status --brief` for every task. */
function warnOfLostHosts(options: ReachOptions): void {
  const { project } = readContext(options);
  for (const folder of runFolders(project).filter(hasLostHost)) {
    // Other machines continue a run in the swarm that this clone has joined.
    if (!existsSync(folder.roster) && joinedSwarmOf(project) !== undefined) continue;
    warn(interruptionLine({ id: keyOfRun(folder) }, ownCommand()));
  }
}

/**
 * Shows the status where no swarm was found: in a new project, or one whose runs had swarms of their own. That is no
 * error, but scripts rely on exit code 3.
 */
async function showWithoutSwarm(error: unknown, options: StatusOptions): Promise<undefined> {
  const agenda = hasCode(error, 'NOT_RUNNING') && !options.brief ? await agendaOf(options, undefined) : undefined;
  if (agenda === undefined || (options.json && agenda.runs.length === 0)) throw error;
  printResult(options, { runs: agenda.runs.map(publicRun) }, () => agendaScreen(agenda, options));
  const { shared, state } = readContext(options).project;
  // Only the original message names the state directory of the first release.
  if (shared !== undefined || process.env[SANDBOX_VARIABLE]) throw error;
  if (options.json) throw new SwarmError('NOT_RUNNING', `no swarm is running in ${state}; a run starts its own`);
  process.exitCode = EXIT.unreachable;
}

/** Undefined if the runs cannot be read. */
async function agendaOf(options: ReachOptions, overview: Overview | undefined): Promise<Agenda | undefined> {
  const read = async (): Promise<Agenda> =>
    readAgenda(new Project({ ...readContext(options), warn: () => undefined }), overview?.counts.parked ?? 0);
  return read().catch(ifSwarmError);
}

/** Replaces what the coordinator reported about the space of etcd with what etcd says now. */
async function withEtcdChecked(status: ClusterStatus): Promise<ClusterStatus> {
  if (status.engine === null) return status;
  const { checkEtcd } = await import('#swarm/health/etcd-health.ts');
  return { ...status, etcd: (await checkEtcd(status.engine, status.etcd)).health };
}

/** What one instance knows; undefined where it does not answer in time. Only the blackboard can be read without a quorum. */
function askOne(
  folder: SwarmFolder,
  { quorum }: ClusterStatus,
  options: StatusOptions,
): Promise<Pick<Look, 'overview' | 'blackboard' | 'runId'>> {
  return withClient({ folder, timeoutMs: options.timeout }, async (client) => {
    const project = new Project(readContext(options), { client, folder });
    const current = quorum ? await project.current().catch(ifSwarmError) : undefined;
    const run = current?.run ?? (await project.defaultRun());
    const [overview, blackboard] = await Promise.all([
      quorum ? run.query({ kind: 'overview' }).catch(ifSwarmError) : undefined,
      crdt(client).blackboard({ timeoutMs: BLACKBOARD_TIMEOUT_MS }).catch(ifSwarmError),
    ]);
    return { overview, blackboard, runId: run.id ?? undefined };
  });
}

/** Redraws the status on a terminal; elsewhere prints a line for each change. */
function watching({ json }: StatusOptions): (look: Look, options: StatusOptions) => void {
  let former: Look | undefined;
  return (look, options) => {
    if (json) showOnce(look, options);
    else if (process.stdout.isTTY) {
      const text = screenLines(look, options).map((line) => `${line}${CLEAR_LINE_END}\n`);
      // Drawn over the former text in one write, so that the terminal never shows an empty or half a screen.
      process.stdout.write(`${HOME}${text.join('')}${CLEAR_BELOW}`);
    } else printLines(changedLines(former, look));
    former = look;
  };
}

interface StatusOptions extends ReachOptions, ShowOptions {
  readonly watch?: true;
  readonly interval: number;
}

/** Everything that `status` shows. */
interface Look extends Partial<Agenda> {
  readonly folder: SwarmFolder;
  readonly clusterStatus: ClusterStatus;
  readonly overview: Overview | undefined;
  /** The blackboard as the answering instance knows it; undefined when no instance answers. */
  readonly blackboard: BlackboardJson | undefined;
  /** The run that `overview` is limited to. */
  readonly runId: string | undefined;
  /** No node of this machine is running, or only runs start them. */
  readonly isIdle: boolean;
  /** It is idle, and the swarm may be running on other machines. */
  readonly isMachineDown: boolean;
  /** The user has set up the swarm, rather than a run for itself. */
  readonly isOwn: boolean;
}

interface ShowOptions extends Pick<ReachOptions, 'json'> {
  readonly brief?: true;
  readonly verbose?: true;
}

function screenLines(look: Look, options: ShowOptions): readonly string[] {
  const { blackboard, isOwn, overview, runs = [], waiting = [] } = look;
  const queues = queuesOf({ overview, runs }).flatMap((queue) => queueLines(queue, MAX_NOTICES_SHOWN));
  const swarm = swarmLines(look, options);
  const rest = [...queues, ...wordLines(blackboard)];
  // A swarm that only serves tasks without a run needs no advice on starting one.
  if (look.runs === undefined || (isOwn && runs.length + waiting.length === 0)) return [...swarm, ...rest];
  return agendaScreen({ ...look, runs, waiting }, options, [...(swarm.length === 0 ? [] : ['', ...swarm]), ...rest]);
}

function swarmLines(look: Look, { verbose }: ShowOptions): readonly string[] {
  const { clusterStatus, isIdle, isMachineDown, isOwn, runId } = look;
  const isQuarantined = clusterStatus.nodes.some(({ quarantined }) => quarantined !== null);
  if (isIdle && !verbose && !isQuarantined && clusterStatus.engine === null) {
    if (isMachineDown) return [agentsDownText(ownCommand())];
    if (isOwn) return [`no swarm is running; start it with "${ownCommand()} up"`];
    return look.runs === undefined ? ['no swarm is running'] : [];
  }
  const hidesCluster = !isOwn && !verbose && clusterStatus.quorum;
  return [
    ...statusLines(clusterStatus, shownOverview(look), {
      hidesCluster,
      isIdle,
      runId,
      verbose,
      ...tableOptions(),
    }),
    ...quorumLines(look),
  ];
}

/** The overview, in which a run counts only its work. */
function shownOverview({ overview, runId, runs }: Look): Overview | undefined {
  return overview && { ...overview, ...present({ counts: runs?.find(({ id }) => id === runId)?.workCounts }) };
}

function quorumLines({ clusterStatus: { engine, nodes, quorum }, folder, isIdle }: Look): readonly string[] {
  const text = quorum || isIdle || engine !== null ? undefined : missingVotersText(folder, votersDownElsewhere(nodes));
  return text === undefined ? [] : ['', text];
}

function agendaScreen(
  agenda: Agenda & Partial<Pick<Look, 'isMachineDown'>>,
  options: ShowOptions,
  swarm: readonly string[] = [],
): readonly string[] {
  const plannedAt = statSync(DEFAULT_PLAN_FILE, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const [latest] = agenda.runs;
  const hasNewPlan = plannedAt > (latest?.endedAt ?? 0);
  const shown = { hasNewPlan, isMachineDown: agenda.isMachineDown === true, swarm };
  return agendaLines(agenda, { command: ownCommand(), now: Date.now(), ...shown, ...screenOptions(options) });
}

function showOnce(look: Look, options: ShowOptions): void {
  const { blackboard, clusterStatus } = look;
  if (options.brief) return printLine(briefLine(look));
  const {
    budget = null,
    counts: tasks = noTasks(),
    holds = [],
    level = null,
    outage,
    paused = null,
    stateHash = null,
    usage = null,
  } = shownOverview(look) ?? {};
  const result = { ...clusterStatus, paused, tasks, usage, budget, holds, stateHash, blackboard: blackboard ?? null };
  const { runId = null, runs = null } = look;
  // The key is the name that the run's tasks and its report have for the swarm.
  const swarm = runs?.find(({ id }) => id === runId)?.key ?? clusterStatus.swarm;
  printResult(
    options,
    { ...result, swarm, run: runId, runs: runs?.map(publicRun), queues: queuesOf(look), outage, level },
    () => screenLines(look, options),
  );
}
