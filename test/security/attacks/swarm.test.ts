import { connect, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { eventually, openProject, type Project } from '../../support/process/harness.ts';

const HANDSHAKES = 10_000;
const SLOW_SOCKETS = 1_000;
/** Concurrent attempts of one attacker. */
const AT_ONCE = 50;

interface Status {
  readonly coordinator: string | null;
  readonly term: number;
  readonly nodes: readonly { readonly id: string; readonly url: string }[];
}

async function statusOf(project: Project): Promise<Status> {
  return JSON.parse((await project.run(['status', '--json'])).stdout);
}

/** Invalid hellos, each refused for another reason. */
const HELLOS = [
  '{"protocol":1,"kind":"peer"}',
  'no hello at all',
  JSON.stringify({ kind: 'admin' }),
  JSON.stringify({
    protocol: 1,
    kind: 'client',
    clusterId: 'c',
    nodeId: 'n',
    token: 'guess',
    version: '',
    nonce: 'x',
    link: 'x',
  }),
  'x'.repeat(64 * 1024),
];

/** One invalid handshake, until the connection is closed. */
function shake(url: string, at: number): Promise<void> {
  return new Promise((resolve) => {
    const origin = at % 7 === 0 ? { headers: { origin: 'http://example.com' } } : {};
    const socket = new WebSocket(`${url}${at % 2 === 0 ? '/raft' : '/client'}`, origin);
    socket.on('error', () => undefined);
    socket.on('open', () => socket.send(HELLOS[at % HELLOS.length] ?? ''));
    socket.on('close', () => resolve());
  });
}

/** A socket that sends a byte now and then, and never completes its request. */
function crawl(url: string): Socket {
  const { hostname, port } = new URL(url);
  const socket = connect(Number(port), hostname, () => socket.write('GET /raft HTTP/1.1\r\nHost: '));
  const drip = setInterval(() => socket.write('x'), 1_000);
  socket.on('error', () => undefined);
  socket.on('close', () => clearInterval(drip));
  return socket;
}

test(`${HANDSHAKES} bad handshakes and ${SLOW_SOCKETS} slow sockets cause no election, and clients are served`, async () => {
  const project = openProject();
  await project.run(['up']);
  const before = await statusOf(project);
  const urls = before.nodes.map(({ url }) => url);
  const urlOf = (at: number): string => urls[at % urls.length] ?? '';

  const slow = Array.from({ length: SLOW_SOCKETS }, (_, at) => crawl(urlOf(at)));
  let next = 0;
  let served = 0;
  let isOver = false;
  const attack = async (): Promise<void> => {
    while (next < HANDSHAKES) {
      const at = next;
      next += 1;
      await shake(urlOf(at), at);
      // The slow ones connect again whenever they are closed.
      const cut = slow.findIndex(({ destroyed }) => destroyed);
      if (cut >= 0) slow[cut] = crawl(urlOf(cut));
    }
  };
  const work = async (): Promise<void> => {
    while (!isOver) {
      const added = await project.run(['task', 'add', `during-${served}`, '--run', 'true']);
      expect(added).toMatchObject({ exitCode: 0, stderr: '' });
      served += 1;
    }
  };
  const attacks = Promise.all(Array.from({ length: AT_ONCE }, attack)).then(() => {
    isOver = true;
  });
  await Promise.all([attacks, work()]);
  for (const socket of slow) socket.destroy();

  const after = await statusOf(project);
  expect({ coordinator: after.coordinator, term: after.term }).toEqual({
    coordinator: before.coordinator,
    term: before.term,
  });
  expect(served).toBeGreaterThan(0);
  const audit = await eventually('the audit records', async () => {
    const { stdout } = await project.run(['security', 'audit', '--json']);
    return stdout.includes('refused-hello') && stdout;
  });
  // They are summarized in one record a minute, however many there are.
  expect(audit.split('\n').length).toBeLessThan(50);
  console.log(`${HANDSHAKES} handshakes, ${served} tasks taken meanwhile; term ${after.term}`);
});
