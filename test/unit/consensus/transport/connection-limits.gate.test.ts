import { once } from 'node:events';
import { connect, Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import {
  MAX_LOOPBACK_REQUEST_BURST,
  MAX_LOOPBACK_REQUESTS_PER_SECOND,
  MAX_REFUSED_HELLO_BURST,
  MAX_REFUSED_HELLOS_PER_SECOND,
  MAX_REQUEST_BURST,
  MAX_REQUESTS_PER_SECOND,
} from '#base/limits/connections.ts';
import { nodeId } from '#base/values/ids.ts';
import { remoteAddressOf } from '#consensus/transport/address.ts';
import { createAddressLimits, createConnectionGate } from '#consensus/transport/connection-limits.ts';
import { authority, certify } from '../../../support/siblings/security-manager/pki.ts';
import { createWsLab, type WsLab, type WsNode } from '../../../support/transport/ws-lab.ts';

describe('clients that share one allowance', () => {
  test.each([
    { why: 'one IPv4 address', text: '10.0.0.7', address: '10.0.0.7' },
    {
      why: 'an IPv4 address mapped to IPv6',
      text: '::ffff:10.0.0.7',
      address: '10.0.0.7',
    },
    { why: 'all of loopback', text: '127.0.0.2', address: 'loopback' },
    { why: 'all of loopback, in IPv6', text: '::1', address: 'loopback' },
    { why: 'the /64 network of one host', text: '2001:db8:1:2:3:4:5:6', address: '2001:db8:1:2::/64' },
    { why: 'the same network in another spelling', text: '2001:db8:1:2::6', address: '2001:db8:1:2::/64' },
    { why: 'a network address of mostly zeros', text: '2001:db8::6', address: '2001:db8:0:0::/64' },
    { why: 'a link-local address on any interface', text: 'fe80::1%eth0', address: 'fe80:0:0:0::/64' },
    { why: 'a closed connection without an address', text: undefined, address: 'unknown' },
  ])('$why', ({ text, address }) => {
    expect(remoteAddressOf(text)).toBe(address);
  });
});

describe('the allowance of an address', () => {
  const elsewhere = remoteAddressOf('10.0.0.7');
  const another = remoteAddressOf('10.0.0.8');
  const loopback = remoteAddressOf('127.0.0.1');
  function lab() {
    const one = { time: 0, floods: 0 };
    const options = { now: () => one.time, onFlood: () => void one.floods++ };
    return Object.assign(one, { limits: createAddressLimits(options) });
  }
  const visits = (one: ReturnType<typeof lab>, address: typeof loopback, times: number): number =>
    Array.from({ length: times }).filter(() => one.limits.checkRequest(address) === undefined).length;

  test.each([
    {
      why: 'of another machine',
      from: elsewhere,
      burst: MAX_REQUEST_BURST,
      rate: MAX_REQUESTS_PER_SECOND,
    },
    {
      why: 'of loopback, which all processes of this machine share',
      from: loopback,
      burst: MAX_LOOPBACK_REQUEST_BURST,
      rate: MAX_LOOPBACK_REQUESTS_PER_SECOND,
    },
  ])('$why is used up, reported, and refilled', ({ from, burst, rate }) => {
    const one = lab();
    expect(visits(one, from, burst + 7)).toBe(burst);
    expect([one.floods, visits(one, another, 1)]).toEqual([7, 1]);
    one.time += 1_000;
    expect(visits(one, from, 2 * rate)).toBe(rate);
  });

  test('suffices on loopback for 50 instances that start at once, with their hooks', () => {
    const one = lab();
    // Six attempts of 49 peers in the first second, and 50 sessions with ten hooks a second each.
    expect(visits(one, loopback, 6 * 49 + 500)).toBe(794);
    for (let second = 0; second < 60; second++) {
      one.time += 1_000;
      expect(visits(one, loopback, 49 + 500)).toBe(549);
    }
  });

  test('counts refused hellos, but never blocks the whole machine for them', () => {
    const one = lab();
    const [burst, rate] = [MAX_REFUSED_HELLO_BURST, MAX_REFUSED_HELLOS_PER_SECOND];
    for (const address of [elsewhere, loopback]) {
      for (let i = 0; i < burst; i++) one.limits.countRefusedHello(address);
    }
    expect(one.limits.checkRequest(elsewhere)).toContain('too many failed handshakes');
    expect([one.limits.checkRequest(another), one.limits.checkRequest(loopback)]).toEqual([undefined, undefined]);
    one.time += 1_000 / rate;
    expect(one.limits.checkRequest(elsewhere)).toBeUndefined();
  });
});

const AT_ONCE = 250;
const TOO_MANY = 'too many requests from this address';

describe('a connection', () => {
  let lab: WsLab;
  let node: WsNode;
  beforeEach(async () => {
    // The allowance refills with time, which the test controls here.
    vi.useFakeTimers({ toFake: ['performance'] });
    lab = createWsLab();
    const ca = await authority();
    const shown = await certify(ca, { name: 'a' });
    const tls = { ...shown, ca: ca.certificate };
    node = await lab.join(nodeId('a'), {
      security: { tls, authorize: () => ({ ok: true, value: 'member' }) },
    });
  });
  afterEach(async () => {
    vi.useRealTimers();
    await lab.dispose();
  });

  /** Tries a TLS handshake. `heard`: number of bytes that the server sent. */
  async function shakeHands(): Promise<{ readonly how: 'spoken' | 'ended'; readonly heard: number }> {
    const wire = connect(node.server.port, '127.0.0.1');
    const tls = connectTls({ socket: wire, rejectUnauthorized: false });
    const how = await new Promise<'spoken' | 'ended'>((resolve) => {
      tls.once('secureConnect', () => resolve('spoken'));
      // A refused connection may end with a reset.
      for (const event of ['error', 'close']) tls.on(event, () => resolve('ended'));
    });
    const heard = wire.bytesRead;
    wire.destroy();
    return { how, heard };
  }

  /** Opens connections and sends nothing on them. */
  async function useUpAllowance(): Promise<void> {
    const isUsedUp = (): boolean => node.misconduct.items.some(({ detail }) => detail === TOO_MANY);
    for (let opened = 0; !isUsedUp(); opened += AT_ONCE) {
      expect(opened).toBeLessThan(2 * MAX_LOOPBACK_REQUEST_BURST);
      const crowd = Array.from({ length: AT_ONCE }, () => connect(node.server.port, '127.0.0.1'));
      // The server ends refused connections at once.
      await Promise.all(
        crowd.map((socket) => once(socket, 'connect').then(() => once(socket.end().resume(), 'close'))),
      );
    }
  }

  test('an address without allowance gets no TLS handshake, and is reported', async () => {
    expect(await shakeHands()).toEqual({ how: 'spoken', heard: expect.any(Number) });
    await useUpAllowance();
    const before = node.misconduct.items.length;
    expect(await shakeHands()).toEqual({ how: 'ended', heard: 0 });
    expect(node.misconduct.items).toHaveLength(before + 1);
    // Each counts as a flood; no handshake has started, so none has failed.
    const flood = { kind: 'flood', subject: 'address loopback', detail: TOO_MANY };
    expect(node.misconduct.items).toEqual(node.misconduct.items.map(() => flood));
    vi.advanceTimersByTime(1_000);
    expect(await shakeHands()).toMatchObject({ how: 'spoken' });
  });

  test.each([
    {
      why: 'with TLS a connection costs one unit, its first request included',
      isSecured: true,
      spent: [1, 1, 2],
    },
    { why: 'without TLS each request costs one unit', isSecured: false, spent: [0, 1, 2] },
  ])('$why', ({ isSecured, spent }) => {
    let checked = 0;
    const addressLimits = { checkRequest: () => void checked++ };
    const gate = createConnectionGate({ limits: addressLimits, pending: { admit: () => true }, isSecured });
    const socket = new Socket();
    const counts = [() => gate.admit(socket), () => gate.checkRequest(socket), () => gate.checkRequest(socket)].map(
      (act) => {
        act();
        return checked;
      },
    );
    expect(counts).toEqual(spent);
  });
});
