import { expect, onTestFinished, test } from 'vitest';
import { nodeId } from '#base/values/ids.ts';
import { openClientLink } from '#consensus/transport/client-link.ts';
import { forward } from '../../../support/transport/forward.ts';
import { TransportRecorder } from '../../../support/transport/recorder.ts';
import { createWsLab, identityOf } from '../../../support/transport/ws-lab.ts';

const A = nodeId('a');
const B = nodeId('b');

// Other systems have only 127.0.0.1 on their loopback interface.
test('nodes dial from the address that they listen on, as peers and as clients', async () => {
  const lab = createWsLab();
  onTestFinished(() => lab.dispose());
  const way = await forward();
  const onClient = () => ({ onRequests: () => undefined, onClosed: () => undefined });
  const { server } = await lab.join(A, { advertised: [way.authority], onClient });
  way.to(server.port);
  await openClientLink({ url: server.url, identity: identityOf('someone'), from: '127.0.0.12' });
  const { transport } = await lab.join(B, { host: '127.0.0.13' });
  transport.start(new TransportRecorder());
  transport.setPeers([A]);
  await way.untilCalledFrom('127.0.0.13');
  expect(way.callers).toEqual(['127.0.0.12', '127.0.0.13']);
  await way.close();
});
