import { once } from 'node:events';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { KEEP_ALIVE_INTERVAL_MS } from '#base/limits/connections.ts';
import { nodeId } from '#base/values/ids.ts';
import { encodeRequests } from '#consensus/transport/client-codec.ts';
import type { ClientConnection, ClientHandlers } from '#consensus/transport/client-connection.ts';
import { takeNumber } from '#consensus/transport/sequence.ts';
import { dialAs, greetAs, helloOf } from '../../../support/transport/stranger.ts';
import { createWsLab, identityOf, type WsLab } from '../../../support/transport/ws-lab.ts';

let lab: WsLab;
beforeEach(() => {
  lab = createWsLab();
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
});
afterEach(async () => {
  vi.useRealTimers();
  await lab.dispose();
});

function onClient(connection: ClientConnection): ClientHandlers {
  return {
    onRequests(requests) {
      for (const { requestId, body } of requests) connection.respond(requestId, 0, body);
    },
    onClosed: () => undefined,
  };
}

test('a link without pongs is closed', async () => {
  const { server } = await lab.join(nodeId('a'), { onClient });
  const hello = helloOf(identityOf('frozen'), 'client');
  const frozen = await dialAs(server.url, '/client', hello, { autoPong: false });
  await frozen.frames.until((frames) => frames.length === 1);
  await vi.advanceTimersByTimeAsync(4 * KEEP_ALIVE_INTERVAL_MS);
  expect((await frozen.closed).code).toBe(1006);
});

test('a quiet link with pongs stays open', async () => {
  const { server } = await lab.join(nodeId('a'), { onClient });
  const quiet = await greetAs(server.url, 'client', identityOf('quiet'));
  for (let round = 1; round <= 8; round++) {
    const pinged = once(quiet.socket, 'ping');
    await vi.advanceTimersByTimeAsync(KEEP_ALIVE_INTERVAL_MS);
    await pinged;
    // The answer to this request arrives after the pong.
    quiet.socket.send(
      encodeRequests([{ requestId: round, kind: 0, body: Buffer.of() }], takeNumber(quiet.sequences.outgoing)),
    );
    await quiet.frames.until((frames) => frames.length === round + 1);
  }
  expect(quiet.socket.readyState).toBe(quiet.socket.OPEN);
});

test('one end pings for both', async () => {
  const { server } = await lab.join(nodeId('a'), { onClient });
  const other = await greetAs(server.url, 'client', identityOf('other'));
  let pings = 0;
  other.socket.on('ping', () => {
    pings += 1;
  });
  for (let round = 1; round <= 8; round++) {
    const answered = once(other.socket, 'pong');
    other.socket.ping();
    await answered;
    await vi.advanceTimersByTimeAsync(KEEP_ALIVE_INTERVAL_MS);
    other.socket.send(
      encodeRequests([{ requestId: round, kind: 0, body: Buffer.of() }], takeNumber(other.sequences.outgoing)),
    );
    await other.frames.until((frames) => frames.length === round + 1);
  }
  expect(pings).toBe(0);
});
