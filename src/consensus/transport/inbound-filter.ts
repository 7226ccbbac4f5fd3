import { type Outcome, SwarmError } from '#base/errors/errors.ts';
import {
  BAN_FORGOTTEN_AFTER_MS,
  FIRST_BAN_MS,
  MAX_BAN_MS,
  MAX_STALE_MESSAGES_PER_MINUTE,
  MAX_TERM_JUMP,
  MAX_TERM_RAISES_PER_MINUTE,
} from '#base/limits/connections.ts';
import type { Ballot, Message, Misconduct, MisconductKind } from '#base/protocol/message.ts';
import type { Millis, NodeId, Term } from '#base/values/ids.ts';
import { misconductOf } from './bytes.ts';
import { decodeMessages } from './message-codec.ts';
import { type Sequence, takeNumber } from './sequence.ts';

export interface InboundFilterOptions {
  readonly self: NodeId;
  readonly onTrouble: (error: SwarmError) => void;
  readonly onMisconduct: (misconduct: Misconduct) => void;
  readonly onBallot: (ballot: Ballot) => void;
}

/** Decodes and checks the frames of members before the node sees them. */
export function createInboundFilter(options: InboundFilterOptions) {
  const { self, onMisconduct, onTrouble } = options;
  const now = () => performance.now();
  const monitor = createPeerMonitor({ ...options, now });
  const bans = createBans(now);
  const reject = (from: NodeId, kind: MisconductKind, error: SwarmError): Outcome<never> => {
    bans.add(from);
    onTrouble(error);
    onMisconduct({ kind, subject: `member ${from}`, detail: error.message });
    return { ok: false, error };
  };
  return {
    /** The messages of one frame, or the error to close the link with; its sender is then banned for a while. */
    read(from: NodeId, frame: Uint8Array, incoming: Sequence): Outcome<readonly Message[]> {
      const decoded = decodeMessages(frame, { from, to: self }, takeNumber(incoming));
      if (!decoded.ok) return reject(from, misconductOf(decoded.error), decoded.error);
      const why = monitor.observe(from, decoded.value);
      if (why === undefined) return decoded;
      return reject(from, 'term-flood', new SwarmError('MALFORMED', `disconnected ${from}: ${why}`));
    },
    /** Why a member is banned; undefined: it is not. */
    banOf(member: NodeId): string | undefined {
      const left = bans.remainingFor(member);
      if (left === 0) return undefined;
      return `${member} violated the protocol and is banned for ${Math.ceil(left / 1_000)} s`;
    },
  };
}

interface PeerMonitorOptions extends Pick<InboundFilterOptions, 'self' | 'onBallot'> {
  readonly now: () => Millis;
}

interface PeerActivity {
  since: Millis;
  raisedTerms: number;
  staleMessages: number;
  /** The last term in which the member sent messages as leader. */
  ledTerm: Term | undefined;
}

const WINDOW_MS = 60_000;

/** Counts raised terms and messages of past terms, by member and minute; not pre-votes, whose terms have not begun. */
export function createPeerMonitor({ self, now, onBallot }: PeerMonitorOptions) {
  const activities = new Map<NodeId, PeerActivity>();
  /** The highest term in any message so far. */
  let highest = 0;

  const activityOf = (member: NodeId): PeerActivity => {
    const time = now();
    const known = activities.get(member);
    if (known !== undefined && time - known.since < WINDOW_MS) return known;
    const fresh: PeerActivity = { since: time, raisedTerms: 0, staleMessages: 0, ledTerm: known?.ledTerm };
    activities.set(member, fresh);
    return fresh;
  };
  const checkTerm = (activity: PeerActivity, from: NodeId, message: Message): string | undefined => {
    const { term } = message;
    if (term > highest) {
      if (term - highest > MAX_TERM_JUMP) return `it sent term ${term}, but the highest known term is ${highest}`;
      highest = term;
      activity.raisedTerms += 1;
      if (activity.raisedTerms > MAX_TERM_RAISES_PER_MINUTE)
        return `it raised the term ${activity.raisedTerms} times within a minute`;
    } else if (term < highest) {
      activity.staleMessages += 1;
      if (activity.staleMessages > MAX_STALE_MESSAGES_PER_MINUTE)
        return `it sent ${activity.staleMessages} messages with stale terms within a minute`;
    }
    reportBallot(activity, from, message);
    return undefined;
  };
  const reportBallot = (activity: PeerActivity, from: NodeId, message: Message): void => {
    const { term, type } = message;
    if (type === 'append-request' || type === 'heartbeat') {
      if (activity.ledTerm === term) return;
      activity.ledTerm = term;
      onBallot({ term, voter: from, candidate: from });
    } else if (type === 'vote-request') onBallot({ term, voter: from, candidate: from });
    else if (type === 'vote-response' && message.granted) onBallot({ term, voter: from, candidate: self });
  };

  return {
    /** Why the link to `from` must be closed and its frame dropped; undefined: nothing is wrong. */
    observe(from: NodeId, messages: readonly Message[]): string | undefined {
      const activity = activityOf(from);
      for (const message of messages) {
        if (message.type === 'pre-vote-request' || message.type === 'pre-vote-response') continue;
        const why = checkTerm(activity, from, message);
        if (why !== undefined) return why;
      }
      return undefined;
    },
  };
}

/**
 * Temporarily banned members. The first violation has no ban, since a broken proxy is as likely a cause; each further
 * one doubles the time. `now` in milliseconds.
 */
export function createBans(now: () => Millis) {
  const bans = new Map<NodeId, { readonly times: number; readonly until: Millis }>();
  return {
    add(member: NodeId): void {
      const time = now();
      const before = bans.get(member);
      const isOld = before === undefined || time - before.until > BAN_FORGOTTEN_AFTER_MS;
      const times = isOld ? 1 : before.times + 1;
      const length = times === 1 ? 0 : Math.min(MAX_BAN_MS, FIRST_BAN_MS * 2 ** (times - 2));
      bans.set(member, { times, until: time + length });
    },
    /** 0: not banned. */
    remainingFor: (member: NodeId): Millis => Math.max(0, (bans.get(member)?.until ?? 0) - now()),
  };
}
