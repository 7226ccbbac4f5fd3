import { setTimeout as delay } from 'node:timers/promises';
import { type Command, Option } from 'commander';
import { ifSwarmError } from '../../protocol/errors.ts';
import { crdt } from '../../siblings/crdt-synchronizer/client.ts';
import type { BlackboardJson } from '../../siblings/crdt-synchronizer/operation.ts';
import type { ClusterStatus } from '../../swarm/cluster/status.ts';
import type { SwarmFolder } from '../../swarm/data-dir/layout.ts';
import type { Overview } from '../../swarm/port.ts';
import { noTasks } from '../../tasks/task.ts';
import { NO_USAGE } from '../../tasks/usage.ts';
import { EXIT } from '../exit.ts';
import { parseTime, type ReachOptions, withReach } from '../options.ts';
import { clusterStatusOf, folderOfSwarm, printLine, printResult, tableOptions, withClient } from '../reach.ts';
import { briefLine, changedLines, statusLines, wordLines } from '../view/status.ts';

/** Shows nodes, roles, lag and task counts. */
export function defineStatus(command: Command): void {
  command
    .addOption(new Option('--brief', 'print a one-line quorum summary').conflicts(['json', 'watch']))
    .option('--verbose', 'also show log positions, process ids and URLs')
    .option('--watch', 'refresh continuously until Ctrl-C')
    .addOption(
      new Option('--interval <time>', 'refresh interval for --watch').argParser(parseTime).default(1_000, '1s'),
    )
    .addHelpText('after', '\nExit code 3: no quorum, or no swarm.');
  withReach(command, 'raft-manager status --json').action(executeStatus);
}

const STATUS_TIMEOUT_MS = 2_000;
const HOME = '\u001B[H';
const CLEAR_LINE_END = '\u001B[K';
const CLEAR_BELOW = '\u001B[J';

/** For a node of an older release. */
const UNTOLD = { usage: NO_USAGE, budget: { maxTokens: null, maxCostUsd: null, exhausted: null } };

/** The blackboard needs no quorum, and `status` should not wait long for a silent node. */
const BLACKBOARD_TIMEOUT_MS = 1_000;

const UNKNOWN = { overview: undefined, blackboard: undefined };

async function executeStatus(options: StatusOptions): Promise<void> {
  const folder = await folderOfSwarm(options);
  const show = options.watch ? watching(options) : showOnce;
  for (;;) {
    const clusterStatus = await clusterStatusOf(folder, Math.min(options.timeout, STATUS_TIMEOUT_MS));
    const isUp = clusterStatus.nodes.some(({ role }) => role !== 'down');
    const { overview, blackboard } = isUp && !options.brief ? await askOne(folder, clusterStatus, options) : UNKNOWN;
    show({ clusterStatus: await withEtcdChecked(clusterStatus), overview, blackboard }, options);
    process.exitCode = clusterStatus.quorum ? EXIT.ok : EXIT.unreachable;
    if (!options.watch) return;
    await delay(options.interval);
  }
}

/** Replaces what the coordinator reported about the space of etcd with what etcd says now. */
async function withEtcdChecked(status: ClusterStatus): Promise<ClusterStatus> {
  if (status.engine === null) return status;
  const { checkEtcd } = await import('../../swarm/cluster/etcd-health.ts');
  return { ...status, etcd: (await checkEtcd(status.engine, status.etcd)).health };
}

/** What one instance knows; undefined where it does not answer in time. Only the blackboard can be read without a quorum. */
function askOne(
  folder: SwarmFolder,
  { quorum }: ClusterStatus,
  { timeout }: StatusOptions,
): Promise<Omit<Look, 'clusterStatus'>> {
  return withClient({ folder }, async (client) => {
    const [overview, blackboard] = await Promise.all([
      quorum ? client.query({ kind: 'overview' }, { timeoutMs: timeout }).catch(ifSwarmError) : undefined,
      crdt(client).blackboard({ timeoutMs: BLACKBOARD_TIMEOUT_MS }).catch(ifSwarmError),
    ]);
    return { overview: overview && { ...UNTOLD, ...overview }, blackboard };
  });
}

/** Redraws the status on a terminal; elsewhere prints a line for each change. */
function watching({ json }: StatusOptions): (look: Look, options: StatusOptions) => void {
  let former: Look | undefined;
  return (look, options) => {
    if (json) showOnce(look, options);
    else if (process.stdout.isTTY) {
      const text = linesOf(look, options).map((line) => `${line}${CLEAR_LINE_END}\n`);
      // Drawn over the former text in one write, so that the terminal never shows an empty or half a screen.
      process.stdout.write(`${HOME}${text.join('')}${CLEAR_BELOW}`);
    } else for (const line of changedLines(former, look)) printLine(line);
    former = look;
  };
}

interface StatusOptions extends ReachOptions, ShowOptions {
  readonly watch?: true;
  readonly interval: number;
}

/** Everything that `status` shows. */
interface Look {
  readonly clusterStatus: ClusterStatus;
  readonly overview: Overview | undefined;
  /** As the instance that answers knows it; undefined when none does. */
  readonly blackboard: BlackboardJson | undefined;
}

interface ShowOptions extends Pick<ReachOptions, 'json'> {
  readonly brief?: true;
  readonly verbose?: true;
}

function linesOf({ blackboard, clusterStatus, overview }: Look, { verbose }: ShowOptions): readonly string[] {
  return [...statusLines(clusterStatus, overview, { verbose, ...tableOptions() }), ...wordLines(blackboard)];
}

function showOnce(look: Look, options: ShowOptions): void {
  const { blackboard, clusterStatus, overview } = look;
  if (options.brief) return printLine(briefLine(clusterStatus));
  const {
    budget = null,
    counts: tasks = noTasks(),
    holds = [],
    paused = null,
    stateHash = null,
    usage = null,
  } = overview ?? {};
  const result = { ...clusterStatus, paused, tasks, usage, budget, holds, stateHash, blackboard: blackboard ?? null };
  printResult(options, result, () => linesOf(look, options));
}
