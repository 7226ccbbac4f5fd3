import { createHash } from 'node:crypto';
import * as z from 'zod';
import { checked } from '#base/errors/checked.ts';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_CAPABILITIES } from '#base/limits/tasks.ts';
import type { Entry, SnapshotMeta } from '#base/protocol/state.ts';
import type { Clock } from '#base/time/clock.ts';
import { systemClock, wallTimeOf } from '#base/time/clock.ts';
import { settled } from '#base/time/request-retry.ts';
import type { LogIndex } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { ReplicatedLog } from '#consensus/node/replicated-log.ts';
import type { SnapshotStore } from '#consensus/storage/port.ts';
import { decodeEnvelope } from '#domain/commands/codec.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import { type ApplyResult, TaskMachine } from '#domain/machine/machine.ts';
import { planContextOf } from '#domain/machine/plan-context.ts';
import { withRunAttachments } from '#domain/run/attachments.ts';
import { outageAmong } from '#domain/run/run.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import { toDetail, toJson } from '#domain/task/task-json.ts';
import { ambiguousTask } from '#domain/task/task-lookup.ts';
import { isBound, usdOf } from '#domain/task/usage.ts';
import { sessionIn } from '#work/executors/agent-cli/saved-session.ts';
import { briefOf } from '../brief.ts';
import { type Inspection, pack, type TaskPage, unpack, type WireQuery } from '../client/wire.ts';
import type { Answers, LogLine, Overview } from '../port.ts';

/** Names of one session and its subagents. */
const MAX_HOLDERS = 256;

/** Clients may send anything. */
const schema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('status') }),
  z.object({ kind: z.literal('overview') }),
  z.object({ kind: z.literal('runs'), runId: z.string().exactOptional() }),
  z.object({ kind: z.literal('tasks'), from: z.int().min(0), runId: z.string().exactOptional() }),
  z.object({ kind: z.literal('spec'), id: z.string() }),
  z.object({ kind: z.literal('task'), id: z.string() }),
  z.object({ kind: z.literal('queue'), name: z.string() }),
  z.object({ kind: z.literal('reservations') }),
  z.object({ kind: z.literal('members') }),
  z.object({
    kind: z.literal('brief'),
    holders: z.array(z.string()).max(MAX_HOLDERS),
    capabilities: z.array(z.string()).max(MAX_CAPABILITIES),
    since: z.int().min(0).nullable(),
    runId: z.string().exactOptional(),
  }),
  z.object({ kind: z.literal('checkpoint'), index: z.int().positive() }),
  z.object({ kind: z.literal('records'), namespace: z.string() }),
  z.object({
    kind: z.literal('log'),
    from: z.int().min(0),
    limit: z.int().min(0),
    task: z.string().min(1).exactOptional(),
  }),
]);

const MAX_LOG_LINES = 10_000;
/** Bytes of tasks or log lines in one answer; a single one is far smaller. */
const PAGE_BYTES = 4 * 1024 * 1024;

/** @throws SwarmError MALFORMED when `body` is no query. */
export function parseQuery(body: Uint8Array): WireQuery {
  return checked(schema, unpack(body), 'invalid query');
}

/**
 * Answers from the present state. The caller has waited for a read barrier where that is needed.
 *
 * @throws SwarmError UNKNOWN_TASK for an ambiguous task id.
 */
export function answerOf(
  query: Exclude<WireQuery, { kind: 'status' }>,
  {
    clock = systemClock,
    machine,
    node,
  }: { readonly machine: TaskMachine; readonly node: ReplicatedLog<ApplyResult>; readonly clock?: Clock },
): Exclude<Answers[keyof Answers], Answers['tasks']> | TaskPage {
  switch (query.kind) {
    case 'tasks':
      return taskPage(machine, query);
    case 'runs':
      return machine.describeRuns(query.runId);
    case 'spec':
      return findTask(machine, query.id)?.spec ?? null;
    case 'queue':
      return machine.viewOfQueue(query.name) ?? null;
    case 'overview':
      return overviewOf(machine, wallTimeOf(clock));
    case 'task':
      return findDetail(machine, query.id);
    case 'reservations':
      return [...machine.reservations.values()].map(({ id, holder, paths, mode, fence, task }) => {
        return { id, holder, paths, mode, fence, taskId: task?.taskId ?? null };
      });
    case 'checkpoint': {
      const noted = machine.checkpointAt(query.index);
      if (noted === undefined) return null;
      return { stateHash: noted.stateHash, logHash: logHashAt(node, query.index) };
    }
    case 'members':
      return [...machine.members.values()].map(({ id, name, url }) => ({ id, name, url: url ?? null }));
    case 'records':
      return [...machine.records.values()]
        .filter(({ namespace }) => namespace === query.namespace)
        .map(({ key, value, version, at }) => ({ key, value, version, at }));
    case 'brief':
      return briefOf(query, { machine, node, now: wallTimeOf(clock) });
    case 'log':
      return logPage(node, query);
  }
}

/** @throws SwarmError UNKNOWN_TASK with the candidates if `name` is ambiguous. */
export function findTask(machine: TaskMachine, name: string): TaskRecord | undefined {
  const ids = machine.tasksNamed(name);
  if (ids.length > 1) throw new SwarmError('UNKNOWN_TASK', ambiguousTask(name, ids).message, { candidates: ids });
  return machine.tasks.get(ids[0] ?? name);
}

/** @throws SwarmError as `findTask`. */
export function findDetail(machine: TaskMachine, name: string): Answers['task'] {
  const record = findTask(machine, name);
  if (record === undefined) return null;
  const detail = toDetail(record);
  const prompt = withRunAttachments(detail.prompt, record, machine.runs);
  return { ...detail, prompt, ...planContextOf(record, machine), session: sessionIn(record.saved) };
}

export function overviewOf(machine: TaskMachine, now: number): Overview {
  const { maxTokens, maxCostMicros, hardBudget } = machine.settings;
  return {
    paused: machine.paused ?? null,
    counts: { ...machine.counts },
    instances: [...machine.instances.values()].map((instance) => {
      const { agent, capabilities, capacity, declined, id, isJoined, runKey } = instance;
      const role = present({ runKey, machine: instance.machine, isJoined, declined });
      return { id, agent, capabilities, capacity, busy: machine.loadOf(id), ...role };
    }),
    usage: machine.usage,
    usageWithoutRuns: machine.usageWithoutRuns,
    defaultRunUsage: machine.defaultRunUsage,
    budget: {
      maxTokens: isBound(maxTokens) ? maxTokens : null,
      maxCostUsd: isBound(maxCostMicros) ? usdOf(maxCostMicros) : null,
      ...(hardBudget && { hard: hardBudget }),
      exhausted: machine.exhausted ?? null,
    },
    holds: machine.holds.filter(({ until }) => until > now),
    queues: machine.describeQueues(),
    ...present({ outage: outageAmong(machine.leased()) }),
    level: machine.level,
    appliedIndex: machine.appliedIndex,
    stateHash: machine.stateHash,
  };
}

/** Tasks from the place `from` in the order of submission. */
function taskPage(machine: TaskMachine, { from, runId }: Extract<WireQuery, { readonly kind: 'tasks' }>): TaskPage {
  const all = runId === undefined ? [...machine.tasks.values()] : machine.tasksOfRun(runId);
  const records = all.filter(({ order }) => order >= from);
  const tasks = fitting(records, toJson);
  return { tasks, next: records[tasks.length]?.order ?? null };
}

function logPage(
  node: ReplicatedLog<ApplyResult>,
  { from, limit, task }: Extract<WireQuery, { readonly kind: 'log' }>,
): Answers['log'] {
  const entries = node.committed(from as LogIndex, Math.min(limit, MAX_LOG_LINES));
  const wanted = task === undefined ? entries : entries.filter((entry) => isAbout(entry, task));
  const lines = fitting(wanted, logLine);
  const last = lines.length < wanted.length ? lines.at(-1) : entries.at(-1);
  return { lines, commitIndex: node.status().commitIndex, next: (last?.index ?? from - 1) + 1 };
}

/** MessagePack encodes ids verbatim, so most entries need not be decoded. */
function isAbout({ data, kind }: Entry, taskId: string): boolean {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  if (kind !== 'command' || !bytes.includes(taskId)) return false;
  const command = decodeEnvelope(data)?.body;
  if (command?.kind === 'decide-merge') return command.tasks.some((task) => task.taskId === taskId);
  if (command?.kind === 'report-queue') return command.verifying?.includes(taskId) === true;
  return command !== undefined && 'taskId' in command && command.taskId === taskId;
}

function logLine({ index, term, kind, data }: Entry): LogLine {
  const envelope = kind === 'command' ? decodeEnvelope(data) : undefined;
  const command = envelope === undefined ? null : readable(envelope.body);
  return { index, term, kind, at: envelope?.at ?? null, command };
}

/** Saved states of executors are not readable. */
function readable(command: TaskCommand): unknown {
  if (command.kind !== 'save-turn' || command.state === undefined) return command;
  return { ...command, state: `${command.state.length} bytes` };
}

/** Applies `show` to as many items as fit into one answer, and to at least one. */
function fitting<Item, Shown>(items: readonly Item[], show: (item: Item) => Shown): Shown[] {
  const page: Shown[] = [];
  let bytes = 0;
  for (const item of items) {
    const shown = show(item);
    bytes += pack(shown).length;
    if (page.length > 0 && bytes > PAGE_BYTES) break;
    page.push(shown);
  }
  return page;
}

/** The part of the log that is compared. It is hashed in a few milliseconds. */
const MAX_ENTRIES = 1_000;
const MAX_BYTES = 1024 * 1024;

/**
 * SHA-256 over the last committed entries up to `index`: their indexes, terms, kinds and bytes. Null when the log is
 * shorter, as it is after a snapshot from another node.
 */
function logHashAt(node: ReplicatedLog<ApplyResult>, index: number): string | null {
  const from = Math.max(1, index - MAX_ENTRIES + 1);
  const entries = node.committed(from as LogIndex, index - from + 1);
  if (entries.at(-1)?.index !== index) return null;
  const hash = createHash('sha256');
  let bytes = 0;
  for (const { index: at, term, kind, data } of [...entries].reverse()) {
    hash.update(`${at} ${term} ${kind} ${data.length}\n`).update(data);
    bytes += data.length;
    if (bytes >= MAX_BYTES || at === from) return hash.digest('hex');
  }
  return null;
}

/**
 * Verifies the data of a node: restores a second machine from the state at `index`, a full checkpoint, and reads the
 * latest snapshot file with its checksums.
 *
 * @throws SwarmError NOT_READY when the checkpoint is not recorded here, or was verified already; DATA_DAMAGED.
 */
export async function inspect(
  {
    clock = systemClock,
    machine,
    snapshots,
    version,
  }: { clock?: Clock; machine: TaskMachine; snapshots: SnapshotStore; version: string },
  index: number,
): Promise<Inspection> {
  const image = machine.checkpointAt(index)?.image;
  if (image === undefined) {
    throw new SwarmError('NOT_READY', `this node has no state for index ${index}; run verify again`);
  }
  const digest = createHash('sha256');
  const copy = new TaskMachine();
  const restoration = copy.restore();
  for (let next = image.next(); next.done !== true; next = image.next()) {
    digest.update(next.value);
    restoration.add(next.value);
    // A large state must not hold up the heartbeats.
    await new Promise<void>((resolve) => clock.defer(resolve));
  }
  restoration.finish();
  const hasSnapshot = snapshots.latest !== undefined;
  const read = hasSnapshot ? await settled<SnapshotMeta>((done) => snapshots.load(() => undefined, done)) : undefined;
  const sha256 = digest.digest('hex');
  return { release: version, digest: sha256, restoredHash: copy.stateHash, snapshotIndex: read?.index ?? 0 };
}
