import type { IncomingMessage } from 'node:http';
import { networkInterfaces } from 'node:os';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { nodeId } from '#base/values/ids.ts';
import { addressesOf, authorityOf, fallbackUrl, sourceFor } from '#consensus/transport/address.ts';
import { openClientLink } from '#consensus/transport/client-link.ts';
import { createGuard } from '#consensus/transport/http.ts';
import { forward } from '../../../support/transport/forward.ts';
import { TransportRecorder } from '../../../support/transport/recorder.ts';
import { createWsLab, identityOf, type JoinOptions, type WsLab } from '../../../support/transport/ws-lab.ts';

const A = nodeId('a');
const B = nodeId('b');

describe('the addresses that a server announces', () => {
  test.each([
    { why: 'the address it listens on', host: '127.0.0.1', expected: ['127.0.0.1:7100'] },
    { why: 'IPv6 is put in brackets', host: '::1', expected: ['[::1]:7100'] },
    {
      why: 'an advertised name',
      host: '10.0.0.1',
      advertised: ['n1.example.com'],
      expected: ['n1.example.com:7100', '10.0.0.1:7100'],
    },
    {
      why: 'names are compared in lower case',
      host: '127.0.0.1',
      advertised: ['N1.Example.COM'],
      expected: ['n1.example.com:7100', '127.0.0.1:7100'],
    },
    {
      why: 'a forwarded port',
      host: '0.0.0.0',
      advertised: ['example.com:9000'],
      expected: ['example.com:9000'],
    },
    {
      why: 'the default port, which URLs leave out',
      host: '0.0.0.0',
      advertised: ['example.com:80'],
      expected: ['example.com:80'],
    },
    { why: 'IPv6 with a port', host: '::', advertised: ['[fd00:0::2]:9000'], expected: ['[fd00::2]:9000'] },
  ])('$why', ({ host, advertised = [], expected }) => {
    expect(addressesOf(host, advertised).map((address) => authorityOf(address, 7100))).toEqual(expected);
  });

  test.each([
    { why: 'the wildcard address, which no peer can dial', host: '0.0.0.0' },
    { why: 'the wildcard address in IPv6', host: '::' },
    { why: 'a path', host: '127.0.0.1', advertised: ['example.com/raft'] },
    { why: 'a URL', host: '127.0.0.1', advertised: ['ws://example.com:7100'] },
    { why: 'a user', host: '127.0.0.1', advertised: ['me@example.com'] },
    { why: 'empty', host: '127.0.0.1', advertised: [''] },
    { why: 'an invalid port', host: '127.0.0.1', advertised: ['example.com:70000'] },
  ])('cannot be $why', ({ host, advertised = [] }) => {
    expect(() => addressesOf(host, advertised)).toThrow(expect.objectContaining({ code: 'BAD_INPUT' }));
  });
});

describe('the local address that a node dials from', () => {
  test.each([
    {
      why: "the peer's name resolves to such an address",
      host: '192.0.2.7',
      to: '198.51.100.1',
      from: '192.0.2.7',
    },
    {
      why: 'to a name that leads to such an address',
      host: '192.0.2.7',
      to: 'example.com',
      from: '192.0.2.7',
    },
    { why: 'from one loopback address to another', host: '127.0.0.12', to: '127.0.0.1', from: '127.0.0.12' },
    { why: 'in IPv6', host: 'fd00::2', to: '[fd00::3]', from: 'fd00::2' },
    { why: 'the node listens on all addresses', host: '0.0.0.0', to: '198.51.100.1' },
    { why: 'the node does not listen', host: '', to: '198.51.100.1' },
    { why: 'the node listens on a name', host: 'n1.example.com', to: '198.51.100.1' },
    { why: 'loopback cannot reach other machines', host: '127.0.0.1', to: '198.51.100.1' },
    { why: 'a name may resolve outside loopback', host: '127.0.0.1', to: 'localhost' },
    { why: 'other addresses cannot reach loopback', host: '192.0.2.7', to: '127.0.0.1' },
    { why: "the peer's address is of the other family", host: '192.0.2.7', to: '[fd00::3]' },
  ])('$why', ({ host, to, from }) => {
    expect(sourceFor(host, new URL(`ws://${to}:7100`))?.localAddress).toBe(from);
  });
});

describe('the Host check of a server', () => {
  const guard = createGuard({
    addresses: addressesOf('0.0.0.0', ['n1.example.com', 'example.com:9000', '2001:db8::7']),
    port: 7100,
  });
  const asks = (headers: IncomingMessage['headers']) => guard({ headers, url: '/raft' } as IncomingMessage).kind;

  test.each([
    { why: 'an advertised name', host: 'n1.example.com:7100', verdict: 'welcome' },
    { why: 'an advertised name with its own port', host: 'example.com:9000', verdict: 'welcome' },
    { why: 'loopback', host: 'localhost:7100', verdict: 'welcome' },
    { why: 'the wildcard itself, which pages can dial', host: '0.0.0.0:7100', verdict: 'refused' },
    { why: 'the port of another name', host: 'n1.example.com:9000', verdict: 'refused' },
    {
      why: 'a name that only begins with an advertised one',
      host: 'n1.example.com.evil.example:7100',
      verdict: 'refused',
    },
    { why: 'a subdomain of an advertised name', host: 'x.n1.example.com:7100', verdict: 'refused' },
    { why: 'no port', host: 'n1.example.com', verdict: 'refused' },
    { why: 'an empty header', host: '', verdict: 'refused' },
    { why: 'an advertised name in upper case', host: 'N1.Example.COM:7100', verdict: 'welcome' },
    { why: 'IPv6', host: '[2001:db8::7]:7100', verdict: 'welcome' },
    { why: 'IPv6 written in full', host: '[2001:0db8:0:0:0:0:0:7]:7100', verdict: 'welcome' },
    { why: 'loopback in IPv6 written in full', host: '[0:0:0:0:0:0:0:1]:7100', verdict: 'welcome' },
    { why: 'an IPv4 loopback address mapped to IPv6', host: '[::ffff:127.0.0.1]:7100', verdict: 'refused' },
    { why: 'another IPv6', host: '[2001:db8::8]:7100', verdict: 'refused' },
    { why: 'invalid IPv6', host: '[2001:db8::7::1]:7100', verdict: 'refused' },
    { why: 'a name in brackets', host: '[localhost]:7100', verdict: 'refused' },
    { why: 'a name with credentials', host: 'me:secret@n1.example.com:7100', verdict: 'refused' },
    { why: 'a name with a trailing dot', host: 'n1.example.com.:7100', verdict: 'refused' },
    { why: 'two names', host: 'n1.example.com:7100,evil.example', verdict: 'refused' },
  ])('$why: $verdict', ({ host, verdict }) => {
    expect(asks({ host })).toBe(verdict);
  });

  test('accepts a name without port when it listens on port 80', () => {
    const onDefaultPort = createGuard({ addresses: addressesOf('0.0.0.0', ['example.com']), port: 80 });
    for (const host of ['example.com', 'example.com:80', 'localhost']) {
      expect(onDefaultPort({ headers: { host }, url: '/' } as IncomingMessage).kind).toBe('welcome');
    }
  });

  test('accepts a name without port when it speaks TLS on port 443', () => {
    const addresses = addressesOf('0.0.0.0', ['example.com']);
    const guardOf = (port: number, scheme: 'http' | 'https') => createGuard({ addresses, port, scheme });
    const verdict = (port: number, scheme: 'http' | 'https') =>
      guardOf(port, scheme)({ headers: { host: 'example.com' }, url: '/' } as IncomingMessage).kind;
    expect([verdict(443, 'https'), verdict(443, 'http'), verdict(80, 'https')]).toEqual([
      'welcome',
      'refused',
      'refused',
    ]);
  });

  test('refuses browsers under every name', () => {
    expect(asks({ host: 'n1.example.com:7100', origin: 'http://n1.example.com:7100' })).toBe('refused');
  });
});

describe('nodes at other addresses', () => {
  let lab: WsLab;
  beforeEach(() => {
    lab = createWsLab();
  });
  afterEach(() => lab.dispose());

  const start = async (id: typeof A, peer: typeof A, options: JoinOptions) => {
    const node = await lab.join(id, options);
    const heard = new TransportRecorder();
    node.transport.start(heard);
    node.transport.setPeers([peer]);
    return { ...node, heard };
  };
  const client = (url: string) => openClientLink({ url, identity: identityOf('someone') });
  const acceptClients = () => ({ onRequests: () => undefined, onClosed: () => undefined });

  // The loopback addresses of this machine: not every machine has IPv6, and the link-local one of macOS needs a scope.
  const loopback = Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .filter(({ internal, scopeid }) => internal && !scopeid)
    .map(({ address }) => address);

  test.each(['localhost', ...loopback])('link when they listen on %s', async (host) => {
    const a = await start(A, B, { host });
    const b = await start(B, A, { host });
    await Promise.all([a.heard.untilCount('opened', B, 1), b.heard.untilCount('opened', A, 1)]);
  });

  test('link under the name that they advertise', async () => {
    const a = await start(A, B, { advertised: ['localhost'] });
    const b = await start(B, A, { advertised: ['localhost'] });
    expect(a.server.url).toBe(`ws://localhost:${a.server.port}`);
    await Promise.all([a.heard.untilCount('opened', B, 1), b.heard.untilCount('opened', A, 1)]);
  });

  test('are reached through a forwarded port only when they advertise it', async () => {
    const [known, unknown] = [await forward(), await forward()];
    const { server } = await lab.join(A, { advertised: [known.authority], onClient: acceptClients });
    known.to(server.port);
    unknown.to(server.port);
    expect(server.url).toBe(`ws://${known.authority}`);
    await client(server.url);
    await expect(client(`ws://${unknown.authority}`)).rejects.toMatchObject({
      code: 'UNAUTHORIZED',
      message: expect.stringContaining('advertise the name on that node'),
    });
    await Promise.all([known.close(), unknown.close()]);
  });

  test('report at once an address that no peer could reach', async () => {
    const everywhere = lab.join(A, { host: '0.0.0.0' });
    await expect(everywhere).rejects.toMatchObject({ code: 'BAD_INPUT' });
  });
});

test.each([
  {
    why: 'its own nodes are on loopback',
    url: 'wss://192.0.2.11:7102',
    host: '192.0.2.11',
    dialled: 'wss://127.0.0.1:7102',
  },
  { why: 'IPv6 in any notation', url: 'wss://[fd00::2]:7101', host: 'fd00:0::2', dialled: 'wss://127.0.0.1:7101' },
  { why: 'other machines stay', url: 'wss://192.0.2.12:7101', host: '192.0.2.11', dialled: 'wss://192.0.2.12:7101' },
])('after a machine has lost its address: $why', ({ dialled, host, url }) => {
  expect(fallbackUrl(url, host)).toBe(dialled);
});
