import type { LogIndex } from '#base/values/ids.ts';
import type { ReplicatedLog } from '#consensus/node/replicated-log.ts';
import { decodeEnvelope } from '#domain/commands/codec.ts';
import type { ApplyResult, TaskMachine } from '#domain/machine/machine.ts';
import type { Reservation } from '#domain/machine/state.ts';
import type { QueueJson } from '#domain/queue/queue-view.ts';
import { isForWorkers } from '#domain/task/named-agent.ts';
import { leaseOf, needsOf, PROMPT_WORK, type StateCounts, type TaskRecord } from '#domain/task/task.ts';

/** Asks for everything that a hook or a session start needs, in one answer. */
export interface BriefQuery {
  readonly kind: 'brief';
  /** Names under which the client holds tasks. */
  readonly holders: readonly string[];
  /** Capabilities of the client, besides that for prompts, which every client has. */
  readonly capabilities: readonly string[];
  /** Report changes of tasks after this log index; null: none. */
  readonly since: number | null;
  /** The run that `ready` and `paused` are about. Default: the tasks without a run. */
  readonly runId?: string;
}

export interface Brief {
  readonly coordinator: string | null;
  readonly term: number;
  /** The Raft role of the node that answers. */
  readonly role: string;
  readonly paused: string | null;
  readonly counts: StateCounts;
  /** The merge queues, as in the overview. */
  readonly queues: readonly QueueJson[];
  readonly appliedIndex: number;
  /** Tasks on which one of the holders has a lease. */
  readonly held: readonly HeldTask[];
  readonly reservations: readonly ReservationNotice[];
  /** The best task that could be claimed now. */
  readonly ready: Pick<HeldTask, 'id' | 'title'> | null;
  /** The latest last, at most `MAX_CHANGES`. */
  readonly changes: readonly TaskChange[];
}

interface HeldTask {
  readonly id: string;
  readonly title: string;
  readonly holder: string;
  readonly fence: number;
}

export interface ReservationNotice extends Pick<Reservation, 'id' | 'holder' | 'paths' | 'mode' | 'fence'> {
  /** Wall clock in ms at which it ends unless it is renewed; null when the log does not reach back to its renewal. */
  readonly until: number | null;
}

interface TaskChange {
  readonly id: string;
  readonly title: string;
  readonly state: string;
  readonly agent: string | null;
  readonly reason: string;
}

/** A session start shows no more. */
const MAX_CHANGES = 20;

interface Asked {
  readonly machine: TaskMachine;
  readonly node: ReplicatedLog<ApplyResult>;
  /** Wall clock in ms. */
  readonly now: number;
}

export function briefOf(query: BriefQuery, { machine, node, now }: Asked): Brief {
  const { leaderId, role, term } = node.status();
  return {
    coordinator: leaderId ?? null,
    term,
    role,
    paused: (query.runId === undefined ? machine.paused : machine.runs.get(query.runId)?.paused) ?? null,
    counts: { ...machine.counts },
    queues: machine.describeQueues(),
    appliedIndex: machine.appliedIndex,
    held: query.holders.flatMap((holder) => heldBy(machine, holder)),
    reservations: [...machine.reservations.values()].map((one) => noticeOf(one, node)),
    ready: bestReady(machine, query, now),
    changes: query.since === null ? [] : changesSince(machine, query.since, query.holders),
  };
}

function heldBy(machine: TaskMachine, holder: string): readonly HeldTask[] {
  return [...machine.heldBy(holder)].flatMap((id) => {
    const record = machine.tasks.get(id);
    const lease = record === undefined ? undefined : leaseOf(record);
    if (record === undefined || lease === undefined) return [];
    return { id, title: record.spec.title, holder, fence: lease.fence };
  });
}

function noticeOf(
  { id, holder, paths, mode, fence, renewedAt, durationMs }: Reservation,
  node: ReplicatedLog<ApplyResult>,
): ReservationNotice {
  const [entry] = node.committed(renewedAt as LogIndex, 1);
  const renewal = entry?.index === renewedAt ? decodeEnvelope(entry.data) : undefined;
  return { id, holder, paths, mode, fence, until: renewal === undefined ? null : renewal.at + durationMs };
}

function bestReady(machine: TaskMachine, query: BriefQuery, now: number): Brief['ready'] {
  const capabilities = [...query.capabilities, PROMPT_WORK];
  for (const id of machine.readyTasks(now, query.runId)) {
    const record = machine.tasks.get(id);
    if (record === undefined || isForWorkers(record)) continue;
    if (!needsOf(record.spec).every((need) => capabilities.includes(need))) continue;
    return { id, title: record.spec.title };
  }
  return null;
}

/** Tasks that came, or ended, or were taken from one of the holders. */
function changesSince(machine: TaskMachine, since: number, holders: readonly string[]): readonly TaskChange[] {
  const isChanged = ({ phase, submittedIndex, last }: TaskRecord): boolean => {
    if (submittedIndex > since) return true;
    if ('finishedIndex' in phase) return phase.finishedIndex > since;
    return last?.outcome === 'lost' && last.fence <= since && holders.includes(last.agent);
  };
  const changed = [...machine.tasks.values()].filter(isChanged).slice(-MAX_CHANGES);
  return changed.map((record) => ({
    id: record.id,
    title: record.spec.title,
    state: record.phase.state,
    agent: leaseOf(record)?.holder ?? record.last?.agent ?? null,
    reason: record.reason,
  }));
}
