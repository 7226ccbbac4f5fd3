import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { Recorder } from './recorder.ts';

/** Forwards a port of loopback to another one. */
export async function forward() {
  let target = 0;
  const sockets = new Set<Socket>();
  const callers = new Recorder<string>();
  const proxy = createServer((socket) => {
    callers.add(socket.remoteAddress ?? '');
    const onward = connect(target, '127.0.0.1');
    for (const end of [socket, onward]) {
      sockets.add(end);
      // The test closes one end, which closes the other.
      end.on('error', () => end.destroy());
    }
    socket.pipe(onward).pipe(socket);
  });
  proxy.listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const { port } = proxy.address() as AddressInfo;
  return {
    authority: `127.0.0.1:${port}`,
    callers: callers.items,
    untilCalledFrom: (address: string) => callers.until((items) => items.includes(address)),
    to: (other: number): void => {
      target = other;
    },
    async close() {
      for (const socket of sockets) socket.destroy();
      proxy.close();
      await once(proxy, 'close');
    },
  };
}
