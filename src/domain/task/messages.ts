/** The commands with which a user sends a message to the agent of a task, and its attempt records the delivery. */

import { MAX_UNDELIVERED_CHARS, MAX_UNDELIVERED_MESSAGES } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import type { CommandOf } from '../commands/command.ts';
import { applies } from '../commands/level-rules.ts';
import type { Refusal, TaskResult } from '../commands/result.ts';
import { accept, addNote, type Change, findHeld, putTask, refuse, unknownTask } from '../machine/change.ts';
import type { MachineState } from '../machine/state.ts';
import { returnForComments, whyDecided } from '../queue/merge-request.ts';
import { isInQueue } from '../queue/queue-record.ts';
import { isUndelivered, type MessageDelivery } from './note.ts';
import { isPrompt, isSettled, leaseOf, type TaskRecord } from './task.ts';

export function comment(change: Change, command: CommandOf<'comment'>): TaskResult<'comment'> {
  const { state } = change;
  const { taskId } = command;
  const record = state.tasks.get(taskId);
  if (record === undefined) return unknownTask(taskId);
  if (record.phase.state === 'completed') return refuse('WRONG_STATE', `${taskId} is completed: its agent has ended`);
  if (!isPrompt(record.spec)) return refuse('WRONG_STATE', `${taskId} is the work of a command, which cannot read`);
  const refusal = whyDecided(record) ?? whyTooMany(record, command.text);
  if (refusal !== undefined) return refusal;
  addMessage(change, record, command);
  returnForComments(change, state.tasks.get(taskId) ?? record);
  return accept(applies('messageDelivery', state) ? { taskId, delivery: deliveryOf(state, record) } : { taskId });
}

/** Stores a record with another message of a user. */
export function addMessage(
  change: Change,
  record: TaskRecord,
  { by: agent, interrupt, text }: Omit<CommandOf<'comment'>, 'kind' | 'taskId'>,
  kind: 'message' | 'grant' = 'message',
): void {
  const isTracked = applies('messageDelivery', change.state) && isPrompt(record.spec);
  const tracking = isTracked ? { ...present({ interrupt }), deliveredAt: null } : {};
  addNote(change, record, { agent, text, kind, isAnswer: true, ...tracking });
}

/** Undelivered messages must fit into one follow-up, which is otherwise shortened. */
function whyTooMany({ id, notes }: TaskRecord, text: string): Refusal | undefined {
  const waiting = notes.filter(isUndelivered);
  const chars = waiting.reduce((sum, note) => sum + note.text.length, text.length);
  const fits = waiting.length < MAX_UNDELIVERED_MESSAGES && chars <= MAX_UNDELIVERED_CHARS;
  if (waiting.length === 0 || fits) return undefined;
  return refuse(
    'LIMIT_EXCEEDED',
    `${id} has ${waiting.length} undelivered messages, and the limit is ${MAX_UNDELIVERED_MESSAGES} messages or ${MAX_UNDELIVERED_CHARS} characters; send this one after its agent has received them`,
  );
}

function deliveryOf({ instances }: MachineState, record: TaskRecord): MessageDelivery {
  const { merge, phase, stage } = record;
  if (isSettled(phase.state) && phase.state !== 'blocked') return 'on-resume';
  if (isInQueue(merge)) return 'recalled';
  const holder = leaseOf(record)?.holder;
  if (holder === undefined) return 'at-start';
  const instance = instances.get(holder);
  if (instance === undefined || instance.capacity === 0) return 'claimant';
  if (phase.state === 'assigned' || stage === 'setup') return 'at-start';
  if (stage === 'review') return 'after-review';
  return instance.steering === true ? 'next-request' : 'after-turn';
}

/**
 * Marks messages as delivered. Repeating it has no effect.
 *
 * The agent now revises its work, which only its worktree shows. Later attempts may run on another machine, so they must not
 * deliver the approved commit. The current attempt has read the approval, and keeps it if the agent changes nothing.
 */
export function recordDelivery(change: Change, command: CommandOf<'record-delivery'>): TaskResult<'record-delivery'> {
  const held = findHeld(change.state, command);
  if (!held.ok) return held;
  const { commentsUpTo, fence, taskId } = command;
  const { record } = held;
  const received = record.notes.filter((note) => isUndelivered(note) && note.index <= commentsUpTo);
  if (received.length === 0) return accept({ taskId, fence });
  const notes = record.notes.map((note) => (received.includes(note) ? { ...note, deliveredAt: change.at } : note));
  const { approvedCommit: _superseded, ...unapproved } = record;
  putTask(change, { ...(applies('messageWithdrawsApproval', change.state) ? unapproved : record), notes });
  // `putTask` hashes only the last note.
  change.hash.value({ delivered: received.map(({ index }) => index), at: change.at });
  change.events.push({ type: 'delivered', taskId });
  return accept({ taskId, fence });
}
