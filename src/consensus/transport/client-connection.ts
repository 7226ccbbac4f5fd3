import type { RawData } from 'ws';
import { SwarmError } from '#base/errors/errors.ts';
import { asBytes, type FrameFault, misconductOf } from './bytes.ts';
import {
  type ClientRequest,
  type ClientResponse,
  createFrameBuffer,
  decodeRequests,
  encodeResponses,
  PUSH_ID,
  STATUS_OK,
} from './client-codec.ts';
import { closeWith } from './closing.ts';
import type { EstablishedLink } from './handshake.ts';
import type { LinkRole } from './port.ts';
import { takeNumber } from './sequence.ts';

/** A connected client, as the service above sees it. */
export interface ClientConnection {
  /** The name from the client's hello. */
  readonly client: string;
  /** What the client is allowed to do. */
  readonly role: LinkRole;
  /**
   * Answers a request. All answers of one loop turn are sent in one frame, and dropped when the client has
   * disconnected.
   *
   * @throws LIMIT_EXCEEDED when `body` does not fit into a frame.
   */
  respond(requestId: number, status: number, body: Uint8Array): void;
  /** Sends a message that the client did not request, in order with the answers. Throws as `respond` does. */
  push(body: Uint8Array): void;
  close(): void;
}

export interface ClientHandlers {
  onRequests(requests: readonly ClientRequest[]): void;
  /** Called once. */
  onClosed(): void;
}

export interface ClientConnectionOptions {
  readonly link: EstablishedLink;
  readonly role: LinkRole;
  readonly maxBufferedBytes: number;
  /** Called synchronously, before any request is read. */
  readonly onClient: (connection: ClientConnection) => ClientHandlers;
  readonly onTrouble: (error: SwarmError) => void;
  /** The client sent an invalid frame, and its link is closed. */
  readonly onFault: (fault: FrameFault, error: SwarmError) => void;
}

const STOPPING = new SwarmError('STOPPED', 'connection closed by this node');

/** Serves one client after its hello, until the link closes. */
export function serveClient(options: ClientConnectionOptions): void {
  const { link, role, maxBufferedBytes, onClient, onFault, onTrouble } = options;
  const { socket, hello, sequences } = link;
  const outbox = createFrameBuffer({
    socket,
    encode: (responses: readonly ClientResponse[]) => encodeResponses(responses, takeNumber(sequences.outgoing)),
    maxBufferedBytes,
    onOverflow() {
      const message = `client ${hello.nodeId} is reading too slowly; closing its connection`;
      onTrouble(new SwarmError('LIMIT_EXCEEDED', message, { client: hello.nodeId }));
      // A close frame would queue behind everything that the client does not read.
      socket.terminate();
    },
  });
  const handlers = onClient({
    client: hello.nodeId,
    role,
    respond: (requestId, status, body) => outbox.add({ requestId, status, body }),
    push: (body) => outbox.add({ requestId: PUSH_ID, status: STATUS_OK, body }),
    close() {
      outbox.flush();
      closeWith(socket, STOPPING);
    },
  });
  const onMessage = (data: RawData): void => {
    const requests = decodeRequests(asBytes(data), takeNumber(sequences.incoming));
    if (requests.ok) return handlers.onRequests(requests.value);
    onTrouble(requests.error);
    onFault(misconductOf(requests.error), requests.error);
    socket.off('message', onMessage);
    closeWith(socket, requests.error);
  };
  socket.on('message', onMessage);
  socket.once('close', () => handlers.onClosed());
}
