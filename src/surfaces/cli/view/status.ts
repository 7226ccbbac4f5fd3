import { type Configuration, isJoint } from '#base/protocol/state.ts';
import { plain } from '#base/shell/plain-text.ts';
import { durationText } from '#base/values/duration.ts';
import type { EtcdHealth } from '#consensus/etcd/port.ts';
import type { QueueJson } from '#domain/queue/queue-view.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import { countsText, type TaskJson } from '#domain/task/task.ts';
import { costText, isNothing, microsOf, tokenCountText, tokensOf, type Usage, usdText } from '#domain/task/usage.ts';
import type { BlackboardJson } from '#siblings/crdt-synchronizer/operation.ts';
import { holdLines } from '#swarm/client/account-holds.ts';
import type { ClusterStatus, NodeJson } from '#swarm/client/status.ts';
import type { Overview } from '#swarm/port.ts';
import { agentsByMachine } from '#views/machines.ts';
import { isQueueIdle, queueProblems, queueSummary, stateAndPhase } from '#views/queue-text.ts';
import { type Column, type TableOptions, table } from './table.ts';

/** The default columns, which fit a terminal that is 80 characters wide. */
const COLUMNS: readonly Column<NodeJson>[] = [
  { title: 'NODE', value: ({ id }) => id, least: 12 },
  { title: 'ROLE', value: ({ role }) => role, style: ({ role }) => (role === 'down' ? 'red' : undefined) },
  { title: 'VOTER', value: voterText },
  { title: 'LAG', value: ({ lag }) => String(lag), align: 'right' },
  {
    title: 'CONTACT',
    value: ({ lastContactMs }) => (lastContactMs === null ? '-' : `${Math.round(lastContactMs)} ms`),
    align: 'right',
  },
];

/** The columns that `--verbose` appends. */
const VERBOSE_COLUMNS: readonly Column<NodeJson>[] = [
  { title: 'TERM', value: ({ term }) => String(term), align: 'right' },
  { title: 'COMMIT', value: ({ commitIndex }) => String(commitIndex), align: 'right' },
  { title: 'APPLIED', value: ({ appliedIndex }) => String(appliedIndex), align: 'right' },
  { title: 'MODE', value: ({ progress }) => progress?.mode ?? '-' },
  { title: 'MATCH', value: ({ progress }) => String(progress?.matchIndex ?? '-'), align: 'right' },
  { title: 'INFLIGHT', value: ({ progress }) => String(progress?.inFlight ?? '-'), align: 'right' },
  { title: 'FIRST', value: ({ firstIndex }) => String(firstIndex), align: 'right' },
  { title: 'SNAPSHOT', value: ({ snapshotIndex }) => String(snapshotIndex), align: 'right' },
  { title: 'PID', value: ({ pid }) => String(pid ?? '-'), align: 'right' },
  { title: 'URL', value: ({ url }) => url ?? '-' },
];

function voterText({ voter, member, repairing }: Pick<NodeJson, 'voter' | 'member' | 'repairing'>): string {
  if (!member) return 'no member';
  if (repairing !== null) return `repairing ${repairing.from}/${repairing.to}`;
  return voter ? 'yes' : 'no';
}

interface StatusOptions extends TableOptions, Pick<Look, 'isIdle'> {
  readonly verbose?: true | undefined;
  /** Leaves out the coordinator, the term, the log level and the nodes. */
  readonly hidesCluster?: boolean;
  readonly now?: number;
  readonly runId?: string | undefined;
}

/** What `status` says about the swarm. `overview` is undefined without a quorum. */
export function statusLines(
  clusterStatus: ClusterStatus,
  overview: Look['overview'],
  { hidesCluster, isIdle, now = Date.now(), runId, verbose, ...options }: StatusOptions,
): readonly string[] {
  const { configuration, engine, etcd, nodes } = clusterStatus;
  const { voters, votersOutgoing } = configuration;
  const workers = overview?.instances?.filter(({ capacity }) => capacity !== 0) ?? [];
  return [
    ...(hidesCluster ? [] : clusterLines({ clusterStatus, isIdle, overview })),
    ...(workers.some(({ isJoined }) => isJoined) ? [`machines: ${plain(agentsByMachine(workers))}`] : []),
    ...(engine === null ? [] : etcdLines(engine, etcd)),
    ...(isJoint(configuration) ? [`joint: from ${votersOutgoing.join(', ')} to ${voters.join(', ')}`] : []),
    ...(overview?.paused == null ? [] : [`paused: ${plain(overview.paused)}`]),
    ...nodes.flatMap(quarantineLine),
    ...nodes.flatMap(({ id, refusal }) => (refusal === undefined ? [] : `${id} is refused; ${plain(refusal)}`)),
    ...holdLines(overview?.holds, now),
    ...(overview?.outage === undefined ? [] : [plain(overview.outage)]),
    ...budgetLines(overview),
    `tasks ${taskText(overview)}${runId === undefined ? '' : ` in run ${runId}`}`,
    ...(nodes.every(({ role }) => role === 'down') ? ['no nodes are running; start them with "raft-manager up"'] : []),
    ...(hidesCluster ? [] : ['', ...table(nodes, verbose ? [...COLUMNS, ...VERBOSE_COLUMNS] : COLUMNS, options)]),
  ];
}

/** Nodes that are not running cannot tell whether the swarm has a quorum. */
function quorumWord({ clusterStatus, isIdle }: Pick<Look, 'clusterStatus' | 'isIdle'>): string {
  if (clusterStatus.quorum) return 'quorum';
  return isIdle ? 'down' : 'NO QUORUM';
}

function clusterLines(look: Look): readonly string[] {
  const { coordinator, swarm, term } = look.clusterStatus;
  const level = look.overview?.level;
  const name = swarm === 'swarm' ? swarm : `swarm ${swarm}`;
  const summary = `${name}  coordinator ${coordinator ?? 'none'}  term ${term}  ${quorumWord(look)}`;
  return level === undefined ? [summary] : [summary, `log level ${level}`];
}

function etcdLines(engine: string, etcd: EtcdHealth | undefined): readonly string[] {
  const { compaction = null, warnings = [] } = etcd ?? {};
  const compacted = compaction === null ? '' : `, compacted after ${durationText(compaction.retentionMs)}`;
  const lines = warnings.flatMap(({ advice, code, message }) => [`${code}: ${plain(message)}`, `  ${advice}`]);
  return [`log in ${engine}${compacted}`, ...lines];
}

/** `ok`, or the codes of the warnings. Sizes change all the time and are left out. */
function etcdText({ space, warnings }: EtcdHealth): string {
  return warnings.map(({ code }) => code).join(', ') || (space === null ? 'space unknown' : 'ok');
}

function quarantineLine({ id, quarantined }: NodeJson): readonly string[] {
  return quarantined === null ? [] : [`QUARANTINED: ${id} ${plain(quarantined)}; run "raft-manager doctor"`];
}

/** Empty if no model was used and no budget is set. */
function budgetLines(overview: Pick<Overview, 'usage' | 'budget'> | undefined): readonly string[] {
  if (overview === undefined) return [];
  const { budget, usage } = overview;
  const limits = limitsText(budget);
  const isUsed = usage.turns > 0 || tokensOf(usage) > 0 || usage.costMicros > 0;
  return [
    ...(budget.exhausted === null
      ? []
      : [`BUDGET EXHAUSTED: ${budget.exhausted}; raise it with "raft-manager swarm budget" to resume scheduling`]),
    ...(isUsed || limits !== '' ? [`usage ${usageWords(usage)}${limits === '' ? '' : ` of ${limits}`}`] : []),
  ];
}

/** `1000 tokens and $5.00`; empty without limits. */
export function limitsText({ hard, maxCostUsd, maxTokens }: Overview['budget']): string {
  const limits = [
    ...(maxTokens === null ? [] : [`${maxTokens} tokens`]),
    ...(maxCostUsd === null ? [] : [usdText(microsOf(maxCostUsd))]),
  ].join(' and ');
  return hard ? `${limits} (hard)` : limits;
}

/** The output of `status --brief`. */
export function briefLine(look: Pick<Look, 'clusterStatus' | 'isIdle'>): string {
  if (look.isIdle) return 'down: no node of this machine is up; start them with "raft-manager up"';
  const { configuration, coordinator, etcd, nodes, term } = look.clusterStatus;
  const up = nodes.filter(({ role, voter }) => voter && role !== 'down').length;
  const voters = `${up} of ${nodes.filter(({ voter }) => voter).length} voters up`;
  const joint = isJoint(configuration) ? ', joint' : '';
  const warned = etcd === undefined || etcd.warnings.length === 0 ? '' : `, etcd ${etcdText(etcd)}`;
  return `${quorumWord(look)}: coordinator ${coordinator ?? 'none'}, term ${term}, ${voters}${joint}${warned}`;
}

/** Formats the task counts: `3 queued, 1 running`. */
function taskText(overview: Pick<Overview, 'counts'> | undefined): string {
  return overview === undefined ? 'unknown' : countsText(overview.counts) || 'none';
}

/** The state of a swarm at one moment. */
export interface Look {
  readonly clusterStatus: ClusterStatus;
  /** No node of this machine is running, or only runs start them. */
  readonly isIdle?: boolean | undefined;
  readonly overview:
    | (Pick<Overview, 'paused' | 'counts' | 'usage' | 'budget' | 'holds' | 'outage' | 'queues'> &
        Partial<Pick<Overview, 'instances' | 'level'>>)
    | undefined;
  readonly runs?: readonly Pick<RunJson, 'id' | 'queue' | 'state'>[] | undefined;
}

/** The merge queues that are in use. Those of runs are known without a swarm too, and have bare task ids. */
export function queuesOf({ overview, runs = [] }: Omit<Look, 'clusterStatus'>): readonly QueueJson[] {
  const ofRuns = runs.flatMap(({ queue, state }) => (queue == null || hasEnded(state) ? [] : [queue]));
  const others = (overview?.queues ?? []).filter(({ name }) => !ofRuns.some((queue) => queue.name === name));
  return [...others, ...ofRuns].filter((queue) => !isQueueIdle(queue));
}

/** The facts whose changes `status --watch` prints, by subject. Log positions change all the time and are left out. */
type Facts = ReadonlyMap<string, string>;

/** One line for each fact that changed; all of them when there is no `before`. */
export function changedLines(before: Look | undefined, now: Look): readonly string[] {
  const previous = before === undefined ? new Map<string, string>() : factsOf(before);
  const facts = factsOf(now);
  const removed = [...previous.keys()].filter((subject) => !facts.has(subject));
  return [
    ...[...facts].flatMap(([subject, value]) => (previous.get(subject) === value ? [] : [`${subject} ${value}`])),
    ...removed.map((subject) => `${subject} gone`),
  ];
}

function factsOf({ clusterStatus, isIdle, overview, runs = [] }: Look): Facts {
  const { coordinator, configuration, etcd, nodes, term } = clusterStatus;
  return new Map([
    ['coordinator', `${coordinator ?? 'none'} in term ${term}, ${quorumWord({ clusterStatus, isIdle })}`],
    ['voters', votersText(configuration)],
    ...(etcd === undefined ? [] : [['etcd', etcdText(etcd)] as const]),
    ['paused', overview?.paused ?? 'no'],
    ['budget', overview?.budget.exhausted ?? 'open'],
    ...holdLines(overview?.holds, Date.now()).map((line) => ['account', line] as const),
    ...(overview?.outage === undefined ? [] : [['delay', plain(overview.outage)] as const]),
    ['tasks', taskText(overview)],
    ...runs.map(({ id, state }) => [`run ${id}`, state] as const),
    ...queuesOf({ overview, runs }).map((queue) => [`merge queue ${queue.name}`, queueText(queue)] as const),
    ...nodes.map((node) => [node.id, nodeText(node)] as const),
  ]);
}

function queueText(queue: QueueJson): string {
  return plain([queueSummary(queue), ...queueProblems(queue)].join('; '));
}

function votersText(configuration: Configuration): string {
  const { voters, votersOutgoing } = configuration;
  const from = isJoint(configuration) ? `, from ${votersOutgoing.join(' ')}` : '';
  return `${voters.join(' ')}${from}`;
}

function nodeText({ role, member, progress, quarantined }: NodeJson): string {
  if (quarantined !== null) return `${role}, quarantined: ${quarantined}`;
  if (!member) return `${role}, no member`;
  return progress === null || progress.mode === 'replicate' ? role : `${role}, ${progress.mode}`;
}

/** The number of most recent notes that `status` shows. */
const MAX_SHOWN_NOTES = 5;

/** The output of `crdt blackboard`. */
export function blackboardLines(board: BlackboardJson): readonly string[] {
  const presence = board.presence.map(({ ageMs, id, role, working }) => {
    const busy = working.length === 0 ? '' : `, working on ${working.join(', ')}`;
    return `  ${id} ${role}, last seen ${(ageMs / 1000).toFixed(1)} s ago${busy}`;
  });
  return [`as seen by ${board.from}:`, ...presence, ...progressLines(board), ...noteLines(board)].map(plain);
}

/** Notes and progress on the blackboard, shown below the status; no lines while it is empty. */
export function wordLines(board: BlackboardJson | undefined): readonly string[] {
  if (board === undefined) return [];
  const lines = [...progressLines(board), ...noteLines(board).slice(-MAX_SHOWN_NOTES)].map(plain);
  return lines.length === 0 ? [] : ['', `blackboard, as seen by ${board.from}`, ...lines];
}

function progressLines({ progress }: BlackboardJson): readonly string[] {
  return Object.entries(progress).map(([by, { text }]) => `  ${by}: ${text}`);
}

function noteLines({ notes }: BlackboardJson): readonly string[] {
  return notes.map(({ at, by, text }) => `  ${new Date(at).toISOString()} ${by}: ${text}`);
}

/** Formats a task's state: `queued: exit code 1; next attempt in 40 s`. `now` is the wall-clock time in ms. */
export function stateWords(
  task: Pick<TaskJson, 'interrupted' | 'notBefore' | 'phase' | 'reason' | 'state'>,
  now: number,
): string {
  const { notBefore, reason } = task;
  const state = stateAndPhase(task);
  const waitMs = (notBefore ?? 0) - now;
  const next = waitMs > 0 ? `next attempt in ${Math.ceil(waitMs / 1_000)} s` : '';
  const why = [reason, next].filter((text) => text !== '').join('; ');
  return why === '' ? state : `${state}: ${why}`;
}

/** Formats usage: `3 turns, 12034 tokens, $0.1200`. An unknown cost is reported as such. */
export function usageWords(usage: Usage): string {
  const turns = usage.turns === 1 ? '1 turn' : `${usage.turns} turns`;
  return isNothing(usage) ? 'not reported' : `${turns}, ${tokenCountText(usage)} tokens, ${costText(usage)}`;
}

/** Formats the task counts with their total: `3 tasks: 2 completed, 1 ready`. */
export function taskCounts(counts: Readonly<Record<string, number>>): string {
  const total = Object.values(counts).reduce((sum, count) => sum + count, 0);
  return total === 0 ? 'no tasks' : `${total} tasks: ${countsText(counts)}`;
}
