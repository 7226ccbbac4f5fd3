import type { RawData } from 'ws';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_LINK_BUFFERED_BYTES } from '#base/limits/log.ts';
import { NO_DATA } from '#base/protocol/state.ts';
import { asBytes } from './bytes.ts';
import {
  type ClientRequest,
  createFrameBuffer,
  decodeResponses,
  encodeRequests,
  PUSH_ID,
  STATUS_LINK_CLOSED,
} from './client-codec.ts';
import { closeWith, errorOfClose } from './closing.ts';
import { dial, type EstablishedLink } from './handshake.ts';
import type { Identity } from './hello.ts';
import type { LinkCredentials } from './port.ts';
import { takeNumber } from './sequence.ts';

export interface ClientLinkOptions {
  /** `ws://host:port` of any node. */
  readonly url: string;
  readonly identity: Identity;
  /** The host that this process's own node listens on, if it runs one. */
  readonly from?: string;
  /** How long the node may take to answer. Default: `HELLO_DEADLINE_MS`. */
  readonly timeoutMs?: number;
  /** Needed for `wss:`. */
  readonly credentials?: LinkCredentials | undefined;
  /** Returns an error if the push is invalid; the link is then closed with it and nothing more is read. */
  onPush?(body: Uint8Array): SwarmError | undefined;
  /** Called once, after every open request got `STATUS_LINK_CLOSED`. Not called if the link never opened. */
  onClosed?(error: SwarmError): void;
}

/** `status` is `STATUS_OK`, `STATUS_ERROR` or `STATUS_LINK_CLOSED` (without a body). */
type ResponseCallback = (status: number, body: Uint8Array) => void;

export interface ClientLink {
  readonly nodeId: string;
  readonly url: string;
  /**
   * Sends a request; all requests of one loop turn share a frame. `done` is called exactly once, never synchronously.
   *
   * @throws LIMIT_EXCEEDED when `body` does not fit into a frame; `done` is not called then.
   */
  request(kind: number, body: Uint8Array, done: ResponseCallback): void;
  close(): Promise<void>;
}

const LAST_REQUEST_ID = 0xffff_ffff;

/**
 * Dials a node as a client.
 *
 * @throws SwarmError `NOT_RUNNING`, `TIMEOUT`, `BUSY`, or the node's own refusal: `WRONG_CLUSTER`, `WRONG_PROTOCOL`,
 * `UNAUTHORIZED`.
 */
export function openClientLink(options: ClientLinkOptions): Promise<ClientLink> {
  const expected = { kind: 'client', objection: () => undefined } as const;
  const { url, identity: ours, timeoutMs } = options;
  return new Promise((resolve, reject) => {
    let late: NodeJS.Timeout | undefined;
    const giveUp = dial({ ...options, ours, expected }, (outcome) => {
      clearTimeout(late);
      if (outcome.ok) resolve(clientLink(outcome.value, options));
      else reject(outcome.error);
    });
    if (timeoutMs === undefined) return;
    late = setTimeout(() => {
      reject(new SwarmError('TIMEOUT', `${url} did not respond within ${Math.ceil(timeoutMs)} ms`));
      giveUp();
    }, timeoutMs);
  });
}

function clientLink(
  { socket, hello, sequences }: EstablishedLink,
  { url, onPush, onClosed }: ClientLinkOptions,
): ClientLink {
  const waiting = new Map<number, ResponseCallback>();
  let lastId = 0;
  let failure: SwarmError | undefined;
  const outbox = createFrameBuffer({
    socket,
    encode: (requests: readonly ClientRequest[]) => encodeRequests(requests, takeNumber(sequences.outgoing)),
    maxBufferedBytes: MAX_LINK_BUFFERED_BYTES,
    onOverflow() {
      failure = new SwarmError('LIMIT_EXCEEDED', `${hello.nodeId} is not reading requests`);
      socket.terminate();
    },
  });

  const nextId = (): number => {
    do lastId = lastId === LAST_REQUEST_ID ? 1 : lastId + 1;
    while (waiting.has(lastId));
    return lastId;
  };
  const onMessage = (data: RawData): void => {
    const responses = decodeResponses(asBytes(data), takeNumber(sequences.incoming));
    if (!responses.ok) return cutFor(responses.error);
    for (const { requestId, status, body } of responses.value) {
      if (requestId !== PUSH_ID) {
        answer(requestId, status, body);
        continue;
      }
      const fault = onPush?.(body);
      if (fault !== undefined) return cutFor(fault);
    }
  };
  const cutFor = (fault: SwarmError): void => {
    failure = fault;
    socket.off('message', onMessage);
    void closeWith(socket, fault);
  };
  const answer = (requestId: number, status: number, body: Uint8Array): void => {
    const done = waiting.get(requestId);
    waiting.delete(requestId);
    done?.(status, body);
  };
  socket.on('message', onMessage);
  socket.once('close', (code, reason) => {
    for (const requestId of [...waiting.keys()]) answer(requestId, STATUS_LINK_CLOSED, NO_DATA);
    onClosed?.(failure ?? errorOfClose(code, reason));
  });

  return {
    nodeId: hello.nodeId,
    url,
    request(kind, body, done) {
      if (socket.readyState === socket.CLOSED) return queueMicrotask(() => done(STATUS_LINK_CLOSED, NO_DATA));
      const requestId = nextId();
      outbox.add({ requestId, kind, body });
      waiting.set(requestId, done);
    },
    close() {
      outbox.flush();
      failure ??= new SwarmError('STOPPED', 'connection closed by this client');
      return closeWith(socket, failure);
    },
  };
}
