import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { swarmFolder } from '#base/state/state-layout.ts';
import { STATUS_OK } from '#consensus/transport/client-codec.ts';
import { ClusterClient, type Dialler } from '#swarm/client/client.ts';
import { pack } from '#swarm/client/wire.ts';
import type { Notice } from '#swarm/port.ts';
import { ManualClock } from '../../../support/swarm/manual-clock.ts';

const applied = (index: number): Notice => ({ type: 'applied', index, events: [], tasks: [] });

test('a watcher ignores the late notices of a paused node after it has connected to another', async () => {
  const pushFrom = new Map<string, (notice: Notice) => void>();
  const dialler: Dialler = {
    addresses: () => ['paused', 'running'],
    async open({ url, onPush }) {
      pushFrom.set(url, (notice) => onPush?.(pack(notice)));
      return {
        nodeId: url,
        url,
        request(_kind, _body, done) {
          if (url === 'running') queueMicrotask(() => done(STATUS_OK, pack({ id: url })));
        },
        close: async () => undefined,
      };
    },
  };
  const clock = new ManualClock();
  const notices: Notice[] = [];
  const client = new ClusterClient({
    folder: swarmFolder('unused'),
    name: 'watcher',
    version: 'test',
    clock,
    dialler,
    onNotice: (notice) => notices.push(notice),
  });

  const status = client.query({ kind: 'status' });
  await turn();
  pushFrom.get('paused')?.(applied(1));
  await clock.pass(5_000);
  expect(await status).toEqual({ id: 'running' });
  pushFrom.get('running')?.(applied(9));
  // A socket delivers what arrives until the other end has confirmed the close.
  pushFrom.get('paused')?.(applied(2));

  expect(notices).toEqual([applied(1), applied(9)]);
});
