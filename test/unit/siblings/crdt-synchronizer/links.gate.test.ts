import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { Outcome } from '#base/errors/errors.ts';
import { systemClock } from '#base/time/clock.ts';
import type { NodeId } from '#base/values/ids.ts';
import { encodePeer, parsePulled } from '#siblings/crdt-synchronizer/peers.ts';
import { Links } from '#siblings/crdt-synchronizer/plugin.ts';
import type { PluginHost } from '#swarm/server/instance-plugin.ts';
import { idle, stand, until } from '../../../support/swarm/instances.ts';
import { openDeadEnd } from '../../../support/transport/dead-end.ts';

const PEER = 'raft-manager-1' as NodeId;
const QUESTION = encodePeer({ kind: 'pull', from: PEER, root: '', presence: [] });

/** A proxy before an instance: while `isWhole` is false, connections hang without an error. */
async function layCable(target: string) {
  const held: Socket[] = [];
  const passed: Socket[] = [];
  const cable = { isWhole: true, held, passed, url: '' };
  const server = createServer((near) => {
    near.on('error', () => undefined);
    if (!cable.isWhole) return void held.push(near.pause());
    passed.push(near);
    const { host, hostname, port } = new URL(target);
    const far = connect(Number(port), hostname);
    far.on('error', () => near.destroy());
    near.once('data', (head) => {
      // The instance accepts its own host name only.
      far.write(head.toString('latin1').replace(/^Host: .*$/m, `Host: ${host}`), 'latin1');
      near.pipe(far).pipe(near);
    });
    near.on('close', () => far.destroy());
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    for (const end of [...held, ...passed]) end.destroy();
    server.close();
  });
  cable.url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return cable;
}

async function open() {
  const swarm = await stand({ instances: 1, executor: idle });
  const cable = await layCable(swarm.instances.get(PEER)?.url ?? '');
  // The host provides the URL of the others only.
  const process = { clock: systemClock, folder: swarm.folder, id: 'raft-manager-9', version: 'test' };
  const host = { ...process, urlOf: () => cable.url };
  const links = new Links(host as unknown as PluginHost);
  onTestFinished(() => links.close());
  const ask = (): Promise<Outcome<Uint8Array>> =>
    new Promise((done) => links.ask(PEER, QUESTION, { timeoutMs: 10_000, done }));
  return { swarm, cable, ask, links };
}

test('requests go over one link', async () => {
  const { ask, cable } = await open();
  for (const outcome of await Promise.all([ask(), ask(), ask()])) {
    expect(outcome.ok && parsePulled(outcome.value).ok).toBe(true);
  }
  expect((await ask()).ok).toBe(true);
  expect(cable.passed.length).toBe(1);
});

test('a connection attempt that hangs does not block: a second one is started, and answers both requests', async () => {
  const { ask, cable } = await open();
  cable.isWhole = false;
  const first = ask();
  await until(async () => cable.held.length === 1);
  cable.isWhole = true;
  // Until the second attempt is due there is only the first.
  const asked = [first];
  let again = performance.now();
  await until(async () => {
    if (performance.now() >= again) {
      asked.push(ask());
      again += 100;
    }
    return cable.passed.length === 1;
  });
  for (const outcome of await Promise.all(asked)) expect(outcome.ok).toBe(true);
  expect(cable.held.length).toBe(1);
});

test('a refused connection fails the request at once, and the next request connects again', async () => {
  const { ask, cable, swarm } = await open();
  const { url } = cable;
  cable.url = `ws://${await openDeadEnd()}`;
  expect(await ask()).toMatchObject({ ok: false, error: { code: 'NOT_RUNNING' } });
  cable.url = url;
  expect((await ask()).ok).toBe(true);
  // A broken link fails its requests and is not used again.
  for (const end of cable.passed) end.destroy();
  await until(async () => cable.passed.every(({ destroyed }) => destroyed));
  await until(async () => (await ask()).ok);
  expect(cable.passed.length).toBe(2);
  expect(swarm.instances.size).toBe(1);
});

test('a request that follows a failed one opens no link once the links are closed', async () => {
  const { ask, cable, links } = await open();
  cable.isWhole = false;
  const next = ask().then(() => ask());
  await until(async () => cable.held.length === 1);
  cable.isWhole = true;
  await links.close();
  expect(await next).toMatchObject({ ok: false, error: { code: 'STOPPED' } });
  expect(cable.passed.length).toBe(0);
});
