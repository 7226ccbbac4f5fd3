import type { WebSocket } from 'ws';
import { type ErrorCode, SwarmError } from '#base/errors/errors.ts';
import { clipBytes } from '#base/values/text.ts';

/** Our WebSocket close codes (4000-4999 are free for applications). A code never gets another meaning. */
const CLOSE_CODES: Partial<Record<ErrorCode, number>> = {
  WRONG_PROTOCOL: 4001,
  WRONG_CLUSTER: 4002,
  UNKNOWN_NODE: 4003,
  UNAUTHORIZED: 4004,
  MALFORMED: 4005,
  TIMEOUT: 4006,
  BUSY: 4007,
  LIMIT_EXCEEDED: 4008,
  STOPPED: 4009,
  OUT_OF_SEQUENCE: 4010,
  REVOKED: 4011,
};

const OTHER_CLOSE_CODE = 4000;
const MESSAGE_TOO_BIG = 1009;

/** RFC 6455: a control frame holds 125 bytes, two of them the code. */
const MAX_REASON_BYTES = 123;

/** How long the other end may take to answer a close frame before its socket is destroyed. */
const CLOSE_GRACE_MS = 1_000;

const ERROR_CODES = new Map<number, ErrorCode>([[MESSAGE_TOO_BIG, 'LIMIT_EXCEEDED']]);
for (const [code, closeCode] of Object.entries(CLOSE_CODES)) ERROR_CODES.set(closeCode, code as ErrorCode);

/** Closes the link after everything sent has arrived, and says why. Resolves once it is closed; never rejects. */
export function closeWith(socket: WebSocket, error: SwarmError): Promise<void> {
  if (socket.readyState === socket.CLOSED) return Promise.resolve();
  socket.close(CLOSE_CODES[error.code] ?? OTHER_CLOSE_CODE, clipBytes(error.message, MAX_REASON_BYTES));
  const timer = setTimeout(() => socket.terminate(), CLOSE_GRACE_MS);
  return new Promise((resolve) => {
    socket.once('close', () => {
      clearTimeout(timer);
      resolve();
    });
  });
}

/** The error that the other end closed with; `NOT_RUNNING` when the connection broke. */
export function errorOfClose(code: number, reason: Buffer): SwarmError {
  const text = reason.toString('utf8');
  const known = ERROR_CODES.get(code);
  if (known !== undefined) return new SwarmError(known, text || `connection closed with code ${code}`, { code });
  return new SwarmError('NOT_RUNNING', `connection lost (${text || `code ${code}`})`, { code });
}
