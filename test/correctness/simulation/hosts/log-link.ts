/** Connects the real client to the real service of a `SharedLog`, through a network with delays and partitions. */

import { SwarmError } from '#base/errors/errors.ts';
import { NO_DATA } from '#base/protocol/state.ts';
import { swarmFolder } from '#base/state/state-layout.ts';
import type { Clock } from '#base/time/clock.ts';
import type { Millis } from '#base/values/ids.ts';
import { STATUS_ERROR, STATUS_LINK_CLOSED } from '#consensus/transport/client-codec.ts';
import type { ClientLink } from '#consensus/transport/client-link.ts';
import type { ClientOptions, Dialler } from '#swarm/client/client.ts';
import { packError, REQUEST } from '#swarm/client/wire.ts';
import type { SharedLog } from '../merge-queue/shared-log.ts';
import type { World } from '../merge-queue/world.ts';

/** The process at the client's end of a link. */
interface LinkEnd {
  readonly id: string;
  /** The clock of the process. Its timers end with the process. */
  readonly clock: Clock;
  /** The time until which its machine cannot reach the leader. */
  cutUntil?(): Millis;
  /** Called before each request, and may start a fault. */
  onStep?(): void;
}

const MAX_LATENCY_MS: Millis = 20;
/** The time after which the node on a machine that is cut off refuses a request. */
const NO_QUORUM_MS: Millis = 1_000;
const URL = 'ws://log';

/** The options of a client that talks to `log`. */
export function clientOptionsOf(world: World, log: SharedLog, end: LinkEnd): ClientOptions {
  const dialler: Dialler = { addresses: () => [URL], open: async (how) => openLink(world, log, { ...how, end }) };
  const random = (): number => world.chance.fraction();
  return { clock: end.clock, dialler, folder: swarmFolder('/swarm'), name: end.id, random, version: '0.0.0' };
}

type LinkOptions = Parameters<Dialler['open']>[0] & { readonly end: LinkEnd };

/**
 * Opens a link to the node on the client's own machine, so it opens during a partition too. That node then refuses new
 * requests, and delivers responses and notices once the partition has ended. A request outlives a process that has sent it.
 */
function openLink({ chance, time }: World, log: SharedLog, { end, onClosed, onPush }: LinkOptions): ClientLink {
  const waiting = new Map<number, Parameters<ClientLink['request']>[2]>();
  const inbox: (() => void)[] = [];
  let [lastId, sentAt, isOpen] = [0, 0, true];
  const after = (ms: Millis, run: () => void) => end.clock.setTimer(end.clock.now() + ms, run);
  const cutMs = (): Millis => (end.cutUntil?.() ?? 0) - time.now;
  const deliver = (): void => {
    if (cutMs() > 0) after(cutMs(), deliver);
    else for (const message of inbox.splice(0)) if (isOpen) message();
  };
  const receive = (message: () => void): void => {
    if (inbox.push(message) === 1) after(chance.integer(1, MAX_LATENCY_MS), deliver);
  };
  const answer = (id: number, status: number, body: Uint8Array): void => {
    waiting.get(id)?.(status, body);
    waiting.delete(id);
  };
  const service = log.service.accept({
    client: end.id,
    role: 'member',
    respond: (id, status, body) => receive(() => answer(id, status, body)),
    push: (body) => receive(() => onPush?.(body)),
    close: () => undefined,
  });
  return {
    nodeId: 'log',
    url: URL,
    request(kind, body, done) {
      const requestId = ++lastId;
      waiting.set(requestId, done);
      end.onStep?.();
      if (kind !== REQUEST.watch && cutMs() > 0) {
        const refusal = packError(new SwarmError('NO_QUORUM', 'no connection to the leader'));
        return void after(NO_QUORUM_MS, () => answer(requestId, STATUS_ERROR, refusal));
      }
      sentAt = Math.max(sentAt, time.now + chance.integer(1, MAX_LATENCY_MS));
      const run = (): void =>
        void ((isOpen || kind !== REQUEST.watch) && service.onRequests([{ requestId, kind, body }]));
      time.schedule({ at: sentAt, owner: undefined, run });
    },
    async close() {
      if (!isOpen) return;
      isOpen = false;
      service.onClosed();
      after(1, () => {
        for (const id of [...waiting.keys()]) answer(id, STATUS_LINK_CLOSED, NO_DATA);
        onClosed?.(new SwarmError('STOPPED', 'connection closed by this client'));
      });
    },
  };
}
