import { randomUUID } from 'node:crypto';
import { clusterId, nodeId } from '#base/values/ids.ts';
import { openClientLink } from '#consensus/transport/client-link.ts';
import { RELEASE } from '#swarm/client/release.ts';
import { endWithParent } from './children.ts';
import { ENTRY_BYTES, measureLoad } from './load.ts';

/** The client of the benchmark, in its own process so that its work does not count for a node. */

endWithParent();
const [url = ''] = process.argv.slice(2);
const link = await openClientLink({
  url,
  identity: {
    clusterId: clusterId('bench'),
    nodeId: nodeId('bench-client'),
    token: 'bench',
    version: 'bench',
    ...RELEASE,
    nonce: randomUUID(),
  },
});
const entry = new Uint8Array(ENTRY_BYTES).fill(1);

process.on('message', async ({ inFlight, durationMs }: { inFlight: number; durationMs: number }) => {
  const row = await measureLoad(inFlight, durationMs, (count, onAcknowledged) => {
    // Answers that arrive in one frame count as one acknowledgement.
    let answered = 0;
    const acknowledge = (): void => {
      const part = answered;
      answered = 0;
      onAcknowledged(part);
    };
    for (let at = 0; at < count; at += 1) {
      link.request(1, entry, (status) => {
        if (status !== 0) throw new Error('a proposal was rejected');
        answered += 1;
        if (answered === 1) queueMicrotask(acknowledge);
      });
    }
  });
  process.send?.(row);
});
process.send?.('ready');
