import { MAX_SESSION_RESULTS, MAX_SESSIONS } from '#base/limits/tasks.ts';
import type { CommandOf, SessionStamp } from '../commands/command.ts';
import { applies } from '../commands/level-rules.ts';
import type { Refusal, TaskResult } from '../commands/result.ts';
import { accept, type Change, refuse } from './change.ts';
import type { MachineState, Session } from './state.ts';

/**
 * Exactly-once commands: the answers to a client's commands are kept until the client acknowledges them, and a
 * repeated command gets its first answer instead of being applied again. Thesis §6.3
 *
 * A copy may reach the log at any later time, for example from a paused node. Not all refusals and ended sessions can
 * be remembered, so under the rule `exactlyOnce`:
 * - a refusal for lack of room settles all sequences up to the refused one,
 * - a first command opens its session only while no ended session has been forgotten; `session-open` always does,
 * - commands of a session repeat the log index of its `session-open`, so they never reach a later session with the
 *   same id.
 */

type Admission =
  /** A new command: apply it, then call `recordAnswer`. */
  | { readonly kind: 'fresh'; readonly session: Session }
  /** Applied before, or not to be applied. */
  | { readonly kind: 'settled'; readonly result: TaskResult };

/** Decides whether to apply a command of a session. */
export function admit(change: Change, stamp: SessionStamp): Admission {
  const { state, index } = change;
  const session = state.sessions.get(stamp.id) ?? openFirst(change, stamp);
  const isMeant = stamp.openedIndex === undefined || stamp.openedIndex === session?.openedIndex;
  if (session === undefined || !isMeant) return { kind: 'settled', result: unknownSession(state, stamp) };
  const answer = session.answers.get(stamp.sequence);
  if (answer === undefined && stamp.sequence < session.ack)
    return { kind: 'settled', result: forgotten(stamp, session) };
  touch(state, session, index);
  acknowledge(session, stamp.ack);
  if (answer !== undefined) return { kind: 'settled', result: answer };
  const { answers, refusedUpTo = 0 } = session;
  if (answers.size < MAX_SESSION_RESULTS && stamp.sequence > refusedUpTo) return { kind: 'fresh', session };
  if (applies('exactlyOnce', state)) session.refusedUpTo = Math.max(stamp.sequence, refusedUpTo);
  return { kind: 'settled', result: refuse('LIMIT_EXCEEDED', noRoom(state, stamp)) };
}

function noRoom(state: MachineState, { id, sequence }: SessionStamp): string {
  const limit = `${MAX_SESSION_RESULTS} answers it has not acknowledged`;
  if (!applies('exactlyOnce', state)) return `session ${id} has ${limit}; raise "ack"`;
  return `command ${sequence} of session ${id} will not be applied: the session had ${limit}; raise "ack" and send it as a new command`;
}

export function recordAnswer(session: Session, sequence: number, result: TaskResult): void {
  session.answers.set(sequence, result);
}

export function openSession(change: Change, { sessionId }: CommandOf<'session-open'>): TaskResult<'session-open'> {
  const { closedSessions, sessions } = change.state;
  if (!sessions.has(sessionId) && closedSessions.has(sessionId)) {
    return refuse('SESSION_EXPIRED', `session ${sessionId} has ended; open one under a new id`);
  }
  const { openedIndex } = sessions.get(sessionId) ?? open(change, sessionId);
  return accept({ sessionId, ...(openedIndex === undefined ? {} : { openedIndex }) });
}

export function expireSession(change: Change, command: CommandOf<'session-expire'>): TaskResult<'session-expire'> {
  const { sessionId, lastIndex } = command;
  const session = change.state.sessions.get(sessionId);
  if (session === undefined) return refuse('SESSION_EXPIRED', `there is no session ${sessionId}`);
  if (session.lastIndex !== lastIndex) {
    const message = `session ${sessionId} was used at index ${session.lastIndex}, after ${lastIndex}`;
    return refuse('STALE_EXPIRY', message);
  }
  close(change.state, sessionId);
  return accept({ sessionId });
}

/**
 * Opens a session with its first command. Refused if the command could be a repetition: a later command of an unknown
 * session, or a first one whose session may have ended and been forgotten.
 */
function openFirst(change: Change, { id, sequence, openedIndex }: SessionStamp): Session | undefined {
  const { closedSessions } = change.state;
  if (sequence !== 1 || openedIndex !== undefined || closedSessions.has(id)) return undefined;
  if (applies('exactlyOnce', change.state) && closedSessions.isFull) return undefined;
  return open(change, id);
}

function open({ state, index }: Change, id: string): Session {
  const session: Session = {
    id,
    lastIndex: index,
    ack: 1,
    answers: new Map(),
    ...(applies('exactlyOnce', state) && { openedIndex: index }),
  };
  state.sessions.set(id, session);
  const idlest = state.sessions.keys().next();
  if (state.sessions.size > MAX_SESSIONS && idlest.done !== true) close(state, idlest.value);
  return session;
}

function close(state: MachineState, id: string): void {
  state.sessions.delete(id);
  state.closedSessions.set(id, true);
}

/** Moves the session to the end of the map, which is in order of use. */
function touch(state: MachineState, session: Session, index: number): void {
  session.lastIndex = index;
  state.sessions.delete(session.id);
  state.sessions.set(session.id, session);
}

/** Drops acknowledged answers, iterating over the shorter of the two: the acknowledged range or the kept answers. */
function acknowledge(session: Session, ack: number): void {
  if (ack <= session.ack) return;
  if (ack - session.ack <= session.answers.size) {
    for (let sequence = session.ack; sequence < ack; sequence++) session.answers.delete(sequence);
  } else {
    for (const sequence of session.answers.keys()) {
      if (sequence < ack) session.answers.delete(sequence);
    }
  }
  session.ack = ack;
}

function unknownSession(state: MachineState, { id }: SessionStamp): Refusal {
  const message = `session ${id} is not open; whether its commands were applied is not known here`;
  const advice = applies('exactlyOnce', state) ? '. Open one under a new id with "session-open"' : '';
  return refuse('SESSION_EXPIRED', message + advice);
}

function forgotten({ id, sequence }: SessionStamp, { ack }: Session): Refusal {
  const message = `command ${sequence} of session ${id} is below ${ack}, the first its client still waits for`;
  return refuse('SESSION_EXPIRED', message);
}
