import { afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { ClientOptions } from 'ws';
import { nodeId } from '#base/values/ids.ts';
import { encodeRequests } from '#consensus/transport/client-codec.ts';
import type { ClientHandlers } from '#consensus/transport/client-connection.ts';
import { encodeMessages } from '#consensus/transport/message-codec.ts';
import { type Sequences, sequencesOf, takeNumber } from '#consensus/transport/sequence.ts';
import type { Authority } from '#siblings/security-manager/authority.ts';
import { authorize } from '#siblings/security-manager/authorization.ts';
import { readRecords } from '#siblings/security-manager/records.ts';
import { freezeClock } from '../../../support/freeze-clock.ts';
import { authority, certify, trustIn } from '../../../support/siblings/security-manager/pki.ts';
import { heartbeat } from '../../../support/transport/messages.ts';
import { Recorder, TransportRecorder } from '../../../support/transport/recorder.ts';
import { dialAs, greetAs, helloOf } from '../../../support/transport/stranger.ts';
import { createWsLab, identityOf, type JoinOptions, type WsLab } from '../../../support/transport/ws-lab.ts';

const A = nodeId('a');
const B = nodeId('b');

/** Options for a connection in the clear or under TLS: for the node and for the test's raw connection. */
interface Wire {
  readonly node: Pick<JoinOptions, 'security'>;
  readonly stranger: ClientOptions;
}

let lab: WsLab;
let ca: Authority;
beforeAll(async () => {
  ca = await authority();
});
beforeEach(() => {
  lab = createWsLab();
});
afterEach(() => lab.dispose());

async function underTls(): Promise<Wire> {
  const shown = await certify(ca, { name: 'a' });
  const { certificate: cert, key } = await certify(ca, { name: 'b' });
  const trust = trustIn([ca.certificate]);
  const view = { clusterId: 'test', localToken: 'secret', trust, records: readRecords([]) };
  return {
    node: {
      security: {
        tls: { ...shown, ca: ca.certificate },
        authorize: (claim) => authorize(claim, view, Date.now()),
      },
    },
    stranger: { ca: ca.certificate, cert, key, checkServerIdentity: () => false },
  };
}

const WIRES = [
  { wire: 'in the clear', speak: async (): Promise<Wire> => ({ node: {}, stranger: {} }) },
  { wire: 'under TLS', speak: underTls },
] as const;

describe('frame numbers', () => {
  const nonces = { dialler: 'd-1', listener: 'l-1' };

  test('are the same at both ends, and different in each direction', () => {
    const here = sequencesOf(nonces, 'dialler');
    const there = sequencesOf(nonces, 'listener');
    expect(here).toEqual({ outgoing: there.incoming, incoming: there.outgoing });
    expect(here.outgoing).not.toEqual(here.incoming);
  });

  test.each([
    { why: 'another nonce of the dialler', other: { dialler: 'd-2', listener: 'l-1' } },
    { why: 'another nonce of the listener', other: { dialler: 'd-1', listener: 'l-2' } },
    { why: 'the same nonces the other way round', other: { dialler: 'l-1', listener: 'd-1' } },
    { why: 'a boundary that moved', other: { dialler: 'd-1l', listener: '-1' } },
  ])('start elsewhere with $why', ({ other }) => {
    expect(sequencesOf(other, 'dialler').outgoing).not.toEqual(sequencesOf(nonces, 'dialler').outgoing);
  });

  test('do not run out during the life of a link', () => {
    const sequence = { next: 2 ** 48 - 1 };
    expect([takeNumber(sequence), takeNumber(sequence)]).toEqual([2 ** 48 - 1, 2 ** 48]);
  });
});

/** The frames that the test sends; `made(0)` has the expected number, `made(1)` the next one. */
type Sent = (sequences: Sequences) => readonly Buffer[];
const peerFrame = (number: number): Buffer => encodeMessages([heartbeat(7, { from: B, to: A })], number);
const clientFrame = (number: number): Buffer => encodeRequests([{ requestId: 1, kind: 0, body: Buffer.of() }], number);

const inOrder =
  (frame: (number: number) => Buffer): Sent =>
  ({ outgoing }) => [frame(outgoing.next), frame(outgoing.next + 1), frame(outgoing.next + 2)];

const rows = (frame: (number: number) => Buffer) => [
  {
    why: 'a frame twice',
    sent: (({ outgoing }) => [frame(outgoing.next), frame(outgoing.next)]) as Sent,
    heard: 1,
    says: 'its sequence number is off by -1',
  },
  {
    why: 'two frames in the wrong order',
    sent: (({ outgoing }) => [frame(outgoing.next + 1), frame(outgoing.next)]) as Sent,
    heard: 0,
    says: 'its sequence number is off by 1',
  },
  {
    why: 'a frame of the other direction',
    sent: (({ incoming }) => [frame(incoming.next)]) as Sent,
    heard: 0,
    says: 'belongs to another connection',
  },
  {
    why: 'a frame of an earlier link between the same nodes',
    sent: (() => [frame(sequencesOf({ dialler: 'd', listener: 'earlier' }, 'dialler').outgoing.next)]) as Sent,
    heard: 0,
    says: 'belongs to another connection',
  },
];

describe.each(WIRES)('a peer $wire', ({ speak }) => {
  async function listening() {
    const wire = await speak();
    const node = await lab.join(A, wire.node);
    const heard = new TransportRecorder();
    node.transport.start(heard);
    node.transport.setPeers([B]);
    const { url } = node.server;
    const greeted = () => greetAs(url, 'peer', identityOf('b'), wire.stranger);
    const dialled = () => dialAs(url, '/raft', helloOf(identityOf('b'), 'peer'), wire.stranger);
    return { ...node, heard, greeted, dialled };
  }

  test('that sends frames in order is accepted', async () => {
    const { heard, greeted } = await listening();
    const { socket, sequences } = await greeted();
    for (const frame of inOrder(peerFrame)(sequences)) socket.send(frame);
    await heard.until(() => heard.frames(B).length === 3);
  });

  test.each(rows(peerFrame))('that sends $why is disconnected and reported', async (row) => {
    const { heard, misconduct, greeted } = await listening();
    const stranger = await greeted();
    for (const frame of row.sent(stranger.sequences)) stranger.socket.send(frame);
    const closed = await stranger.closed;
    expect(closed).toEqual({ code: 4010, reason: expect.stringContaining(row.says) });
    expect(heard.frames(B)).toHaveLength(row.heard);
    expect(misconduct.items).toMatchObject([{ kind: 'replayed-frame', subject: 'member b' }]);
  });

  test('that does so again is refused for a while', async () => {
    const { dialled, greeted } = await listening();
    // The ban must not expire before the next connection.
    freezeClock();
    for (let time = 0; time < 2; time++) {
      const stranger = await greeted();
      stranger.socket.send(Buffer.of(1, 99));
      expect(await stranger.closed).toMatchObject({ code: 4005 });
    }
    const back = await dialled();
    expect(await back.closed).toEqual({ code: 4003, reason: expect.stringContaining('banned for 1 s') });
  });
});

describe.each(WIRES)('a client $wire', ({ speak }) => {
  test.each(rows(clientFrame))('that sends $why is disconnected and reported', async ({ sent, heard, says }) => {
    const requests = new Recorder<number>();
    const onClient = (): ClientHandlers => ({
      onRequests: (batch) => requests.add(batch.length),
      onClosed: () => undefined,
    });
    const wire = await speak();
    const { server, misconduct } = await lab.join(A, { ...wire.node, onClient });
    const stranger = await greetAs(server.url, 'client', identityOf('someone'), wire.stranger);
    for (const frame of sent(stranger.sequences)) stranger.socket.send(frame);
    expect(await stranger.closed).toEqual({ code: 4010, reason: expect.stringContaining(says) });
    expect(requests.items).toHaveLength(heard);
    expect(misconduct.items).toMatchObject([
      { kind: 'replayed-frame', subject: 'address loopback', detail: expect.stringContaining('someone') },
    ]);
  });
});
