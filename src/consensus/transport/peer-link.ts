import type { WebSocket } from 'ws';
import { type ErrorCode, type Outcome, SwarmError } from '#base/errors/errors.ts';
import { MAX_FRAME_BYTES } from '#base/limits/log.ts';
import type { Message } from '#base/protocol/message.ts';
import type { NodeId } from '#base/values/ids.ts';
import { closeWith } from './closing.ts';
import { type DialledLink, type DialOptions, dial } from './handshake.ts';
import type { Expected, Identity } from './hello.ts';
import { encodeMessages } from './message-codec.ts';
import type { LinkCredentials } from './port.ts';
import { takeNumber } from './sequence.ts';

export interface PeerLinkOptions {
  readonly peer: NodeId;
  readonly ours: Identity;
  /** The host that this node's own server listens on. */
  readonly host: string;
  /** Asked before each attempt, since a restarted peer has another port. `undefined`: not known yet. */
  readonly resolve: (peer: NodeId) => Promise<string | undefined>;
  /** Asked before each attempt. Undefined: no TLS. */
  readonly credentials?: () => LinkCredentials | undefined;
  /** Returns a random number in [0, 1), which spreads the reconnects of many nodes. */
  readonly random: () => number;
  /** Unsent bytes at which the peer counts as too slow and the link is closed. */
  readonly maxBufferedBytes: number;
  readonly onUp: () => void;
  readonly onDown: () => void;
  /** The peer reported that this node's certificate was revoked. */
  readonly onRevoked?: (error: SwarmError) => void;
  /** Why an attempt or a link failed, for the operator's log. */
  readonly onTrouble: (error: SwarmError) => void;
}

const RENEWED = new SwarmError('STOPPED', 'replaced by a new connection');

const FIRST_BACKOFF_MS = 20;
const MAX_BACKOFF_MS = 1_000;

/**
 * Longer after a refusal, which hardly changes within a second. Nothing is lost by waiting: a peer that accepts this
 * node later dials it, and this node then dials back at once.
 */
const MAX_REFUSED_BACKOFF_MS = 15_000;
const REFUSALS: ReadonlySet<ErrorCode> = new Set([
  'UNKNOWN_NODE',
  'WRONG_CLUSTER',
  'WRONG_PROTOCOL',
  'UNAUTHORIZED',
  'REVOKED',
]);

type LinkState =
  | { readonly kind: 'waiting'; readonly timer: NodeJS.Timeout }
  | { readonly kind: 'resolving' }
  | { readonly kind: 'dialling'; readonly cancel: () => void }
  | UpState
  | { readonly kind: 'closed' };

interface UpState {
  readonly kind: 'up';
  readonly socket: WebSocket;
  readonly link: DialledLink;
  readonly since: number;
  /** `waiting`: the last snapshot chunk has not been written to the socket yet. */
  bulk: 'sent' | 'waiting';
}

/** The outbound link to one peer: sends this node's messages, and reconnects whenever it breaks. */
export class PeerLink {
  private readonly options: PeerLinkOptions;
  private state: LinkState = { kind: 'resolving' };
  /** Attempts since the link last stayed up for a while. */
  private attempts = 0;

  constructor(options: PeerLinkOptions) {
    this.options = options;
    this.connect();
  }

  get isUp(): boolean {
    return this.state.kind === 'up';
  }

  /** Undefined while the link is down. */
  get link(): DialledLink | undefined {
    return this.state.kind === 'up' ? this.state.link : undefined;
  }

  /** Trust has changed: closes the link if its certificate is refused now. */
  recheck(): void {
    if (this.state.kind !== 'up') return;
    const { certificate } = this.state.link;
    const credentials = this.options.credentials?.();
    if (certificate === undefined || credentials === undefined) return;
    const why = credentials.objection(certificate);
    if (why === undefined) return;
    this.report(new SwarmError('UNAUTHORIZED', why));
    this.abandon(this.state.socket);
  }

  /**
   * Opens a second link with the current certificate and switches to it, without losing messages or reporting the
   * peer as gone. If that fails, the old link stays.
   */
  async renew(): Promise<void> {
    const { state } = this;
    if (state.kind !== 'up') return;
    const { peer, ours, resolve } = this.options;
    const url = await resolve(peer);
    if (url === undefined) return;
    const again = { ...this.dialOptions(url), ours: { ...ours, renewal: true } };
    const outcome = await new Promise<Outcome<DialledLink>>((settle) => void dial(again, settle));
    if (!outcome.ok) return this.report(outcome.error);
    if (this.state !== state) return void closeWith(outcome.value.socket, RENEWED);
    this.adopt(outcome.value);
    await closeWith(state.socket, RENEWED);
  }

  /**
   * Sends one frame, and one more for each snapshot chunk; more only if the messages do not fit. Dropped while the
   * link is down. A chunk is also dropped while the previous one is unsent, so that heartbeats never queue behind
   * two.
   */
  send(messages: readonly Message[]): void {
    if (this.state.kind !== 'up') return;
    const { urgent, bulk } = partitionIntoFrames(messages);
    if (urgent.length > 0) this.sendFrame(urgent);
    for (const piece of bulk) this.sendPiece(piece);
  }

  /**
   * Called when the peer has connected to this node: dials at once instead of after the back-off. A link to an
   * earlier process of the peer (another `nonce`) is replaced.
   */
  reconnectNow(nonce: string): void {
    this.attempts = 0;
    if (this.state.kind === 'up' && this.state.link.hello.nonce !== nonce) this.abandon(this.state.socket);
    if (this.state.kind !== 'waiting') return;
    clearTimeout(this.state.timer);
    this.connect();
  }

  /** Closes for good; calls no callback any more, not even `onDown`. */
  async close(error: SwarmError): Promise<void> {
    const { state } = this;
    this.state = { kind: 'closed' };
    if (state.kind === 'waiting') clearTimeout(state.timer);
    if (state.kind === 'dialling') state.cancel();
    if (state.kind === 'up') await closeWith(state.socket, error);
  }

  private sendPiece(piece: Message): void {
    const { state } = this;
    if (state.kind !== 'up' || state.bulk === 'waiting') return;
    state.bulk = 'waiting';
    this.sendFrame([piece], () => {
      state.bulk = 'sent';
    });
  }

  /** `onSent`: the frame was handed to the kernel, or the link is closed. */
  private sendFrame(messages: readonly Message[], onSent?: () => void): void {
    if (this.state.kind !== 'up') return;
    const { socket, sequences } = this.state.link;
    const { outgoing } = sequences;
    const frame = encodeMessages(messages, outgoing.next);
    if (frame.length > MAX_FRAME_BYTES) return this.sendHalves(messages, frame.length);
    if (socket.bufferedAmount + frame.length > this.options.maxBufferedBytes) return this.dropSlow(socket);
    takeNumber(outgoing);
    socket.send(frame, onSent);
  }

  /** Rare enough that encoding twice is cheaper than measuring every frame first. */
  private sendHalves(messages: readonly Message[], length: number): void {
    if (messages.length === 1) return this.report(frameTooLarge(length));
    const middle = messages.length >> 1;
    this.sendFrame(messages.slice(0, middle));
    this.sendFrame(messages.slice(middle));
  }

  private connect(): void {
    const { peer, resolve } = this.options;
    const attempt: LinkState = { kind: 'resolving' };
    this.state = attempt;
    const withUrl = (url: string | undefined): void => {
      if (this.state !== attempt) return;
      if (url === undefined) return this.retryLater();
      const cancel = dial(this.dialOptions(url), (outcome) => {
        if (this.state.kind !== 'dialling' || this.state.cancel !== cancel) return;
        if (outcome.ok) {
          this.adopt(outcome.value);
          return this.options.onUp();
        }
        this.report(outcome.error);
        if (outcome.error.code === 'REVOKED') this.options.onRevoked?.(outcome.error);
        this.retryLater(REFUSALS.has(outcome.error.code) ? MAX_REFUSED_BACKOFF_MS : MAX_BACKOFF_MS);
      });
      this.state = { kind: 'dialling', cancel };
    };
    resolve(peer).then(withUrl, (cause: unknown) => {
      this.report(new SwarmError('UNKNOWN_NODE', `failed to look up the address: ${String(cause)}`));
      withUrl(undefined);
    });
  }

  private dialOptions(url: string): DialOptions {
    const { host, peer, ours, credentials } = this.options;
    const objection = (id: NodeId): string | undefined =>
      id === peer ? undefined : `expected node ${peer} at this address, found ${id}`;
    const expected: Expected = { kind: 'peer', objection };
    return { url, ours, expected, from: host, credentials: credentials?.() };
  }

  private adopt(link: DialledLink): void {
    const { socket } = link;
    this.state = { kind: 'up', socket, link, since: performance.now(), bulk: 'sent' };
    // Each link is one-way: the peer sends on the link that it dialled itself.
    socket.once('message', () =>
      closeWith(socket, new SwarmError('MALFORMED', 'unexpected message on a one-way connection')),
    );
    socket.on('close', () => this.goDown(socket));
  }

  private goDown(socket: WebSocket): void {
    if (this.state.kind !== 'up' || this.state.socket !== socket) return;
    // Reset only after a while: a peer that accepts and closes at once would otherwise be dialled fifty times a
    // second.
    if (performance.now() - this.state.since > MAX_BACKOFF_MS) this.attempts = 0;
    this.retryLater();
    this.options.onDown();
  }

  private dropSlow(socket: WebSocket): void {
    this.report(new SwarmError('LIMIT_EXCEEDED', 'the peer is reading too slowly; reconnecting'));
    this.abandon(socket);
  }

  private abandon(socket: WebSocket): void {
    socket.terminate();
    this.goDown(socket);
  }

  private retryLater(maxBackoffMs = MAX_BACKOFF_MS): void {
    const ceiling = Math.min(maxBackoffMs, FIRST_BACKOFF_MS * 2 ** this.attempts);
    this.attempts += 1;
    const delay = ceiling * (0.5 + this.options.random() / 2);
    this.state = { kind: 'waiting', timer: setTimeout(() => this.connect(), delay) };
  }

  /** Names the peer, since the links of all peers share one log. */
  private report({ code, message, details }: SwarmError): void {
    const { peer, onTrouble } = this.options;
    onTrouble(new SwarmError(code, `connection to ${peer}: ${message}`, { ...details, peer }));
  }
}

function frameTooLarge(length: number): SwarmError {
  return new SwarmError('LIMIT_EXCEEDED', `dropped a message of ${length} bytes: the limit is ${MAX_FRAME_BYTES}`, {
    length,
    limit: MAX_FRAME_BYTES,
  });
}

const NONE: readonly Message[] = [];

/**
 * Keeps snapshot chunks (`bulk`, each in a frame of its own after the others) out of the first frame. A heartbeat in one
 * frame with a chunk would be read only after the whole chunk has arrived; on a slow line that costs an election.
 */
export function partitionIntoFrames(messages: readonly Message[]) {
  // The common case, without an allocation.
  if (!messages.some(isBulk)) return { urgent: messages, bulk: NONE };
  return { urgent: messages.filter((message) => !isBulk(message)), bulk: messages.filter(isBulk) };
}

function isBulk(message: Message): boolean {
  return message.type === 'snapshot-chunk' && message.data.length > 0;
}
