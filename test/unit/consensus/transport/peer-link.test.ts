import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_SNAPSHOT_CHUNK_BYTES } from '#base/limits/log.ts';
import type { Message } from '#base/protocol/message.ts';
import { logIndex, nodeId, term } from '#base/values/ids.ts';
import { closeWith } from '#consensus/transport/closing.ts';
import { decodeMessages } from '#consensus/transport/message-codec.ts';
import { PeerLink, type PeerLinkOptions, partitionIntoFrames } from '#consensus/transport/peer-link.ts';
import { takeNumber } from '#consensus/transport/sequence.ts';
import { append, heartbeat } from '../../../support/transport/messages.ts';
import { Recorder, TransportRecorder } from '../../../support/transport/recorder.ts';
import { helloOf, type StrangeServer, sequencesAt, serveAs } from '../../../support/transport/stranger.ts';
import { createWsLab, identityOf, type WsLab } from '../../../support/transport/ws-lab.ts';

const STOPPED = new SwarmError('STOPPED', 'the test is over');

function linkToB(options: Pick<PeerLinkOptions, 'resolve'> & Partial<PeerLinkOptions>): PeerLink {
  return new PeerLink({
    peer: nodeId('b'),
    host: '127.0.0.1',
    ours: identityOf('a'),
    random: () => 0,
    maxBufferedBytes: 1,
    onUp: () => undefined,
    onDown: () => undefined,
    onTrouble: () => undefined,
    ...options,
  });
}

/** Connects to a peer that refuses each attempt with `refusal`. Returns the pauses between the attempts. */
async function pausesAfter(refusal: SwarmError, count: number): Promise<readonly number[]> {
  const server = await serveAs(({ socket }) => void closeWith(socket, refusal));
  const trouble = new Recorder<{ readonly error: SwarmError; readonly at: number }>();
  const attempts: number[] = [];
  const link = linkToB({
    resolve: async () => {
      attempts.push(Date.now());
      return server.url;
    },
    onTrouble: (error) => trouble.add({ error, at: Date.now() }),
  });
  for (let n = 1; n <= count; n++) {
    await trouble.until((items) => items.length === n);
    while (attempts.length === n) await vi.advanceTimersByTimeAsync(500);
  }
  await link.close(STOPPED);
  await server.close();
  expect(new Set(trouble.items.map(({ error }) => error.code))).toEqual(new Set([refusal.code]));
  return trouble.items.slice(0, count).map(({ at }, i) => (attempts[i + 1] ?? Number.NaN) - at);
}

/** A link to a peer without a known address, for observing the pauses between attempts. */
function linkToNowhere(random: number) {
  const attempts: number[] = [];
  const link = linkToB({
    resolve: async () => {
      attempts.push(Date.now());
      return undefined;
    },
    random: () => random,
  });
  const pauses = (): number[] => attempts.slice(1).map((at, i) => at - (attempts[i] ?? at));
  return { link, attempts, pauses };
}

describe('connection attempts to a peer', () => {
  beforeEach(() => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] });
  });
  afterEach(() => {
    vi.useRealTimers();
  });

  test.each([
    { why: 'the shortest pauses', random: 0, expected: [10, 20, 40, 80, 160, 320, 500, 500] },
    { why: 'pauses in the middle', random: 0.5, expected: [15, 30, 60, 120, 240, 480, 750, 750] },
  ])('back off up to a limit: $why', async ({ random, expected }) => {
    const { link, pauses } = linkToNowhere(random);
    await vi.advanceTimersByTimeAsync(10_000);
    expect(pauses().slice(0, expected.length)).toEqual(expected);
    await link.close(STOPPED);
  });

  test.each([
    { why: 'that has removed us', code: 'UNKNOWN_NODE', longest: 7_500 },
    { why: 'with another secret', code: 'UNAUTHORIZED', longest: 7_500 },
    { why: 'of another cluster', code: 'WRONG_CLUSTER', longest: 7_500 },
    { why: 'of another release', code: 'WRONG_PROTOCOL', longest: 7_500 },
    { why: 'that is busy', code: 'BUSY', longest: 500 },
  ] as const)('pause for at most $longest ms after a refusal by a peer $why', async ({ code, longest }) => {
    const pauses = await pausesAfter(new SwarmError(code, 'not you'), 12);
    const doubled = Array.from({ length: 12 }, (_, i) => Math.min(longest, 10 * 2 ** i));
    expect(pauses).toEqual(doubled);
  });

  test('start at once, without back-off, when the peer connects to us', async () => {
    const { link, attempts, pauses } = linkToNowhere(0);
    await vi.advanceTimersByTimeAsync(5_100);
    const before = attempts.length;
    link.reconnectNow('b-2');
    expect(attempts.at(-1)).toBe(Date.now());
    await vi.advanceTimersByTimeAsync(100);
    expect(pauses().slice(before, before + 3)).toEqual([10, 20, 40]);
    await link.close(STOPPED);
  });

  test('end when the link is closed', async () => {
    const { link, attempts } = linkToNowhere(0);
    await vi.advanceTimersByTimeAsync(1_000);
    await link.close(STOPPED);
    const before = attempts.length;
    link.reconnectNow('b-2');
    await vi.advanceTimersByTimeAsync(5_000);
    expect(attempts).toHaveLength(before);
    expect(vi.getTimerCount()).toBe(0);
  });
});

const A = nodeId('a');
const B = nodeId('b');
const ENDS = { from: A, to: B };

/** The snapshot chunk of `round`; without `size` only a query for the received bytes. */
function piece(round: number, size = 0): Message {
  const snapshot = { index: logIndex(9), snapshotTerm: term(1), totalBytes: 2 ** 40 };
  const data = new Uint8Array(size);
  return { type: 'snapshot-chunk', ...ENDS, term: term(1), ...snapshot, offset: round, data, crc: 0 };
}

describe('the messages of one turn', () => {
  const [h, p, q, e] = [heartbeat(1, ENDS), piece(1, 10), piece(2), append([5], ENDS)];
  test.each([
    { why: 'no snapshot chunks', messages: [h, e, h], urgent: [h, e, h] },
    {
      why: 'a snapshot chunk is sent after the other messages',
      messages: [h, p, e],
      urgent: [h, e],
      bulk: [p],
    },
    { why: 'a query about a snapshot is urgent', messages: [q, h], urgent: [q, h] },
    { why: 'chunks alone', messages: [p, p], urgent: [], bulk: [p, p] },
  ])('are sent in order: $why', ({ messages, urgent, bulk = [] }) => {
    expect(partitionIntoFrames(messages)).toEqual({ urgent, bulk });
  });

  test('are not copied when nothing needs reordering', () => {
    const messages = [h, e];
    expect(partitionIntoFrames(messages).urgent).toBe(messages);
  });
});

describe('a snapshot for a peer that reads slowly', () => {
  const ROUNDS = 200;
  let lab: WsLab;
  let server: StrangeServer;
  beforeEach(async () => {
    lab = createWsLab();
    server = await serveAs(({ socket }) => {
      socket.once('message', () => {
        socket.send(helloOf(identityOf('b'), 'peer'));
        socket.pause();
      });
    });
    lab.announce(B, server.url);
  });
  afterEach(async () => {
    await lab.dispose();
    await server.close();
  });

  const startA = async (maxBufferedBytes: number) => {
    const a = await lab.join(A, { maxBufferedBytes });
    const heard = new TransportRecorder();
    a.transport.start(heard);
    a.transport.setPeers([B]);
    await heard.untilCount('opened', B, 1);
    return { ...a, heard };
  };
  /** All frames that B received after its hello, as the types of their messages. */
  const framesOfB = (): readonly (readonly Message[])[] =>
    server.links.items.slice(0, 1).flatMap((link) => {
      const { incoming } = sequencesAt(link, 'listener');
      return link.frames.items.slice(1).map((bytes) => {
        const decoded = decodeMessages(bytes, ENDS, takeNumber(incoming));
        if (!decoded.ok) throw decoded.error;
        return decoded.value;
      });
    });
  const isBeat = (message: Message): boolean => message.type === 'heartbeat';

  test('delays a heartbeat by one chunk at most, and the link stays open', async () => {
    const a = await startA(2 * MAX_SNAPSHOT_CHUNK_BYTES);
    for (let round = 0; round < ROUNDS; round++) {
      a.transport.send(B, [piece(round, MAX_SNAPSHOT_CHUNK_BYTES), heartbeat(round, ENDS)]);
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(a.trouble.items).toEqual([]);
    expect(a.heard.items).toEqual([{ kind: 'opened', peer: B }]);

    server.links.items[0]?.socket.resume();
    await server.links.items[0]?.frames.until(() => framesOfB().flat().filter(isBeat).length === ROUNDS);
    const frames = framesOfB();
    // Each is its own frame: a heartbeat in one frame with a chunk would arrive only with the whole chunk.
    expect(frames.every((frame) => frame.length === 1)).toBe(true);
    const beats = frames.flat().filter(isBeat);
    expect(beats).toEqual(Array.from({ length: ROUNDS }, (_, round) => heartbeat(round, ENDS)));
    // The kernel buffered some; from then on one chunk waited here, with only heartbeats after it.
    const rounds = frames.flat().flatMap((message) => ('offset' in message ? [message.offset] : []));
    expect(rounds).toEqual(rounds.map((_, i) => i));
    expect(rounds.length).toBeLessThan(ROUNDS);

    // Sending continues when there is room again.
    const pieces = (): number =>
      framesOfB()
        .flat()
        .filter((message) => !isBeat(message)).length;
    while (pieces() === rounds.length) {
      a.transport.send(B, [piece(rounds.length, 10)]);
      await new Promise((resolve) => setImmediate(resolve));
    }
  });
});
