import { mkdirSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { swarmFolder } from '#base/state/state-layout.ts';
import { clusterId, nodeId } from '#base/values/ids.ts';
import { encodeResponses, PUSH_ID, STATUS_OK } from '#consensus/transport/client-codec.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { fetchClusterStatus } from '#swarm/client/fetch-status.ts';
import { pack } from '#swarm/client/wire.ts';
import { publishEndpoint } from '#swarm/data-dir/endpoints.ts';
import { loadRoster, loadToken, updateRoster, updateToken } from '#swarm/data-dir/roster.ts';
import type { Notice } from '#swarm/port.ts';
import { found, idle, stand } from '../../../support/swarm/instances.ts';
import { Recorder } from '../../../support/transport/recorder.ts';
import { helloOf, sequencesAt, serveAs } from '../../../support/transport/stranger.ts';
import { identityOf } from '../../../support/transport/ws-lab.ts';

test.each([
  { what: 'bytes that are no message pack', body: Buffer.of(0xc1, 0xff, 0x00) },
  { what: 'nothing at all', body: Buffer.of() },
  { what: 'null', body: pack(null) },
  { what: 'a notice without its events', body: pack({ type: 'applied', index: 1, tasks: [] }) },
  { what: 'an event that is none', body: pack({ type: 'applied', index: 1, events: [null], tasks: [] }) },
  { what: 'a notice of a kind that there is not', body: pack({ type: 'gossip', index: 1 }) },
])('a watcher leaves a node that pushes $what, and hears another one', async ({ body }) => {
  const { client, folder: from, instances } = await stand({ instances: 1, executor: idle });
  const words = { clusterId: clusterId(loadRoster(from).clusterId), token: loadToken(from) };
  const nonsense = await serveAs(({ frames, socket }) => {
    void frames
      .until(({ length }) => length > 0)
      .then(() => {
        socket.send(helloOf(identityOf('liar', words), 'client'));
        const { outgoing } = sequencesAt({ frames }, 'listener');
        socket.send(encodeResponses([{ requestId: PUSH_ID, status: STATUS_OK, body }], outgoing.next));
      });
  });
  onTestFinished(() => nonsense.close());

  const folder = swarmFolder(join(from.root, 'elsewhere'));
  mkdirSync(folder.root);
  const seeds = [nonsense.url, ...[...instances.values()].map(({ url }) => url)];
  updateRoster(folder, { ...loadRoster(from), nodes: [], seeds });
  updateToken(folder, loadToken(from));
  const notices = new Recorder<Notice>();
  const watcher = new ClusterClient({
    folder,
    name: 'watcher',
    version: 'test',
    onNotice: (notice) => notices.add(notice),
  });
  onTestFinished(() => watcher.close());
  await watcher.watch();
  await nonsense.links.until(({ length }) => length > 0);
  expect(await nonsense.links.items[0]?.closed).toMatchObject({ code: 4005 });

  // Of whatever link it has by now, it hears the swarm.
  await watcher.query({ kind: 'overview' });
  await client.execute({ kind: 'enrol', name: 'guest' });
  await notices.untilHas((notice) => notice.type === 'applied');
  expect(nonsense.links.items).toHaveLength(1);
});

test('a swarm that an older release still runs here is neither waited for nor taken to be down', async () => {
  const { folder, roster } = await found({ instances: 1 });
  const id = nodeId(roster.nodes[0]?.id ?? '');
  const older = { clusterId: clusterId(roster.clusterId), token: loadToken(folder), level: 14, version: '0.11.0' };
  const node = await serveAs(({ socket }) => {
    socket.once('message', () => socket.send(helloOf(identityOf(id, older), 'client')));
  });
  onTestFinished(() => node.close());
  mkdirSync(folder.wal(id), { recursive: true });
  publishEndpoint(folder, id, { url: node.url, pid: process.pid, host: hostname(), life: 'old', startedAt: 0 });
  const client = new ClusterClient({ folder, name: 'cli', version: '1.0.0' });
  onTestFinished(() => client.close());
  const refusal = {
    code: 'WRONG_PROTOCOL',
    message: expect.stringMatching(
      /^the swarm on this machine was started with release 0\.11\.0\. Run "raft-manager stop --all"/,
    ),
  };
  await expect(client.execute({ kind: 'resume' })).rejects.toMatchObject(refusal);
  expect(node.links.items).toHaveLength(1);
  await expect(fetchClusterStatus(folder, '1.0.0', 60_000)).rejects.toMatchObject(refusal);
});
