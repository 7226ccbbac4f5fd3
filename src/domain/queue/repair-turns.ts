/**
 * Lets tasks repair conflicts one at a time. A task whose work conflicts with the head gets a turn, during which other work
 * on its files is deferred. Nothing can then spoil the repair, so N tasks need at most N-1 rounds.
 */
import { MAX_LINE_CHARS, REPAIR_TURN_MS } from '#base/limits/tasks.ts';
import { clip, listText } from '#base/values/text.ts';
import type { Rejection } from '../commands/queue-command.ts';
import { addNote, type Change, putTask } from '../machine/change.ts';
import { exhaustionOf } from '../machine/controls.ts';
import type { MachineState } from '../machine/state.ts';
import { leaseOf } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { type Requester, requestersOf } from './queue-lease.ts';
import { isDecided, isInQueue, type MergeRequest } from './queue-record.ts';

const MAX_NAMED_FILES = 3;
const OVERDUE = `Other tasks no longer wait for this conflict repair, which has taken ${REPAIR_TURN_MS / 60_000} minutes.`;

/** The request with a turn, if the rejection earns it one. Work has no `files` below log level 7. */
export function withRepairTurn(merge: MergeRequest, { code }: Rejection): MergeRequest {
  if (code !== 'MERGE_CONFLICT' || merge.work.files === undefined) return merge;
  return { ...merge, repair: merge.repair ?? { index: merge.index } };
}

/**
 * Ends the turns that are over, and defers exactly the work that must wait for the others. Runs after every command. The
 * holder of a queue with deferred work keeps renewing its lease, so a deadline needs no timer.
 */
export function updateRepairTurns(change: Change): void {
  const { state } = change;
  for (const name of state.index.merges.queuesWithRepairs()) {
    for (const record of requestersOf(state, name)) updateTurn(change, record);
    const requesters = requestersOf(state, name);
    const repairers = requesters.filter(({ merge }) => merge.repair !== undefined);
    for (const record of requesters) updateDeferral(change, record, repairers);
  }
}

function updateTurn(change: Change, record: Requester): void {
  const { repair, ...merge } = record.merge;
  if (repair === undefined) return;
  const waitsForAgent = merge.status === 'returned' && leaseOf(record) !== undefined;
  if (isRepairOver(change.state, record)) putTask(change, { ...record, merge });
  else if (waitsForAgent || isInQueue(merge)) return;
  else if (repair.endsAt === undefined) {
    putTask(change, { ...record, merge: { ...merge, repair: { ...repair, endsAt: change.at + REPAIR_TURN_MS } } });
  } else if (change.at >= repair.endsAt) addNote(change, { ...record, merge }, { agent: 'merge queue', text: OVERDUE });
}

/** A task that fails or is cancelled loses its turn together with its request. */
function isRepairOver(state: MachineState, record: Requester): boolean {
  const { merge, phase, runId } = record;
  // A failing head may pass only together with the deferred work.
  if (isDecided(merge) || phase.state === 'parked' || merge.rejection?.isBaseRed === true) return true;
  return phase.state === 'queued' && !isInQueue(merge) && exhaustionOf(state, runId, record) !== undefined;
}

function updateDeferral(change: Change, record: Requester, repairers: readonly Requester[]): void {
  const { merge, spec } = record;
  // A repair never waits for another one, so no cycle can form.
  if (merge.repair !== undefined || !isInQueue(merge) || isDecided(merge)) return;
  const { deferredAt = change.at, status } = merge;
  const reason = whyDeferred(change, record, repairers);
  if (reason === undefined && status === 'deferred') {
    const { waitsFor = '' } = change.state.queues.get(spec.worktree?.run ?? '') ?? {};
    putTask(change, { ...record, merge: { ...merge, status: 'waiting' }, reason: waitsFor });
  } else if (reason !== undefined && (status !== 'deferred' || reason !== record.reason)) {
    putTask(change, { ...record, merge: { ...merge, status: 'deferred', deferredAt }, reason });
  }
}

function whyDeferred({ at, state }: Change, record: Requester, repairers: readonly Requester[]): string | undefined {
  const { deferredAt = at, index, work } = record.merge;
  const files = new Set(work.files);
  // Otherwise overlapping repairs of two of its files could defer it forever.
  const yieldsToLaterWork = at < deferredAt + REPAIR_TURN_MS;
  for (const repairer of repairers) {
    if ((repairer.merge.repair?.index ?? 0) > index && !yieldsToLaterWork) continue;
    const shared = repairer.merge.work.files?.filter((file) => files.has(file)) ?? [];
    if (shared.length === 0 || mayBlockRepair(state, { record, repairer })) continue;
    return clip(`waiting for ${bareId(repairer.id)} to repair ${listText(shared, MAX_NAMED_FILES)}`, MAX_LINE_CHARS);
  }
  return undefined;
}

/** Whether the repair may need `record` to finish first: for its reservations, or because one claimant has both tasks. */
function mayBlockRepair(state: MachineState, { record, repairer }: Record<'record' | 'repairer', Requester>): boolean {
  const holder = leaseOf(record)?.holder;
  if (holder === undefined) return false;
  if (holder === (leaseOf(repairer)?.holder ?? repairer.last?.agent)) return !state.instances.get(holder)?.capacity;
  return [...state.reservations.values()].some((held) => held.holder === holder && held.mode !== 'shared');
}
