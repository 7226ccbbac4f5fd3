import type { Configuration, Entry } from '#base/protocol/state.ts';
import type { NodeId, Term } from '#base/values/ids.ts';
import type { Core, Role } from '#consensus/raft/core.ts';
import type { Effects, Event } from '#consensus/raft/effects.ts';
import { decodeConfiguration } from '#consensus/raft/membership.ts';

/** The parts of a node's state whose changes are printed. */
export interface NodeState {
  readonly kind: Role['kind'];
  readonly leaderId: NodeId | undefined;
  readonly term: Term;
  readonly votedFor: NodeId | undefined;
  readonly membership: Configuration;
}

export function stateOf({ role, term, votedFor, membership }: Core): NodeState {
  const leaderId = role.kind === 'follower' ? role.leaderId : undefined;
  return { kind: role.kind, leaderId, term, votedFor, membership };
}

interface Step {
  readonly event: Event;
  readonly before: NodeState;
  /** The state after the step. */
  readonly core: Core;
  readonly effects: Effects;
}

/** The visible effects of a step: sentences without their subject, the node. */
export function describeStep({ event, before, core, effects }: Step): readonly string[] {
  const after = stateOf(core);
  const roles = roleLines(before, after, core.id);
  const log = [...logLines(effects), ...commitLines(before, after, effects)];
  // A leader steps down because of a committed removal, so the commit is printed first; else the new role is.
  const isResigning = before.kind === 'leader' && after.term === before.term && after.leaderId === undefined;
  return [
    ...snapshotLines(event),
    ...(isResigning ? [...log, ...roles] : [...roles, ...log]),
    ...effects.snapshotsTo.map((peer) => `must send ${peer} a snapshot`),
    ...answers(effects),
  ];
}

function snapshotLines(event: Event): string[] {
  switch (event.type) {
    case 'snapshot-saved':
      return [`saved a snapshot at ${event.snapshot.index}/${event.snapshot.term}`];
    case 'snapshot-received':
      return [`received the snapshot at ${event.snapshot.index}/${event.snapshot.term}`];
    default:
      return [];
  }
}

function logLines({ restored, write }: Effects): string[] {
  const lines: string[] = [];
  if (restored !== undefined) {
    lines.push(`reset its log to the snapshot at ${restored.index}/${restored.term}`);
  }
  if (write?.truncateFrom !== undefined) lines.push(`truncated its log after ${write.truncateFrom - 1}`);
  return lines;
}

function commitLines(before: NodeState, after: NodeState, { committed, compactTo }: Effects): string[] {
  const lines: string[] = [];
  if (before.membership !== after.membership) lines.push(`switched to ${describeMembers(after.membership)}`);
  if (committed.length > 0) lines.push(`committed ${describeEntries(committed)}`);
  if (compactTo !== undefined) lines.push(`compacted its log up to ${compactTo}`);
  return lines;
}

function roleLines(before: NodeState, after: NodeState, id: NodeId): string[] {
  const lines = [...endings(before, after), ...voteLines(before, after, id), ...beginnings(before, after)];
  const isReported = lines.some((line) => line.endsWith(`at term ${after.term}`));
  return after.term === before.term || isReported ? lines : [...lines, `advanced to term ${after.term}`];
}

function endings(before: NodeState, after: NodeState): string[] {
  if (before.kind === after.kind || after.kind !== 'follower') return [];
  if (before.kind === 'leader') return [`stepped down from term ${before.term}`];
  return after.leaderId === undefined ? ['was not elected'] : [];
}

function voteLines(before: NodeState, { votedFor, term }: NodeState, id: NodeId): string[] {
  const isNew = votedFor !== before.votedFor || term !== before.term;
  return votedFor !== undefined && votedFor !== id && isNew ? [`voted for ${votedFor} at term ${term}`] : [];
}

function beginnings(before: NodeState, { kind, leaderId, term }: NodeState): string[] {
  if (kind === 'follower') {
    const isNew = leaderId !== before.leaderId || term !== before.term;
    return leaderId !== undefined && isNew ? [`followed ${leaderId} at term ${term}`] : [];
  }
  if (kind === before.kind) return [];
  switch (kind) {
    case 'pre-candidate':
      return [`started a pre-vote for term ${term + 1}`];
    case 'candidate':
      return [`stood for election at term ${term}`];
    case 'leader':
      return [`became leader at term ${term}`];
  }
}

function answers({ reads, transfer, membership }: Effects): string[] {
  const lines = reads.map(({ context, index }) =>
    index === undefined ? `refused read ${context}` : `may serve read ${context} at index ${index}`,
  );
  if (transfer?.kind === 'handed-over') lines.push(`transferred leadership to ${transfer.target}`);
  else if (transfer !== undefined) lines.push(`${transfer.kind} to transfer leadership: ${transfer.reason}`);
  if (membership?.kind === 'unchanged') lines.push('changed nothing: already in effect');
  if (membership?.kind === 'refused') lines.push(`refused the change: ${membership.code}, ${membership.reason}`);
  return lines;
}

/** `voters n1 n2 n4`; in a joint phase `voters n1 n2 n4 and n1 n2 n3`. Learners follow. */
export function describeMembers({ voters, votersOutgoing, learners, learnersNext }: Configuration): string {
  const halves = [voters, votersOutgoing].filter((half) => half.length > 0);
  const parts = [`voters ${halves.map((half) => half.join(' ')).join(' and ') || 'none'}`];
  if (learners.length > 0) parts.push(`learners ${learners.join(' ')}`);
  if (learnersNext.length > 0) parts.push(`next a learner ${learnersNext.join(' ')}`);
  return parts.join(', ');
}

/** Neighbouring entries without data are merged: `1–3, 4 "x"`. */
function describeEntries(entries: readonly Entry[]): string {
  const parts: string[] = [];
  let first: number | undefined;
  for (const [at, { index, kind, data }] of entries.entries()) {
    const label = kind === 'config' ? `(${describeMembers(decodeConfiguration(data))})` : labelOf(data);
    if (label !== '') {
      parts.push(`${index} ${label}`);
      continue;
    }
    first ??= index;
    const next = entries[at + 1];
    if (next !== undefined && next.kind !== 'config' && labelOf(next.data) === '') continue;
    parts.push(first === index ? `${index}` : `${first}–${index}`);
    first = undefined;
  }
  return parts.join(', ');
}

const LONGEST_LABEL = 60;

/** A command as the scenario wrote it; empty for an entry without data. */
export function labelOf(data: Uint8Array): string {
  if (data.length === 0) return '';
  if (data.length > LONGEST_LABEL) return `(${Math.round(data.length / 1024)}KB)`;
  return `"${new TextDecoder().decode(data)}"`;
}
