import { SwarmError } from '#base/errors/errors.ts';
import type { Ballot, Misconduct } from '#base/protocol/message.ts';
import { clusterId, type NodeId, nodeId } from '#base/values/ids.ts';
import { createRandom } from '#consensus/raft/random.ts';
import type { ClientConnection, ClientHandlers } from '#consensus/transport/client-connection.ts';
import type { Identity } from '#consensus/transport/hello.ts';
import type { LinkCredentials, LinkSecurity } from '#consensus/transport/port.ts';
import { openTransportServer, type TransportServer, type TransportServerOptions } from '#consensus/transport/server.ts';
import { RELEASE } from '#swarm/client/release.ts';
import { SEED } from '../seed.ts';
import type { LabNode, TransportLab } from './contract.ts';
import { Recorder } from './recorder.ts';

export interface WsNode extends LabNode {
  readonly server: TransportServer;
  /** The errors that the node would log. */
  readonly trouble: Recorder<SwarmError>;
  readonly misconduct: Recorder<Misconduct>;
  readonly ballots: Recorder<Ballot>;
}

export interface JoinOptions {
  readonly identity?: Partial<Identity>;
  readonly host?: string;
  readonly port?: number;
  readonly advertised?: readonly string[];
  readonly maxBufferedBytes?: number;
  readonly security?: LinkSecurity;
  readonly onRevoked?: (error: SwarmError) => void;
  readonly credentials?: () => LinkCredentials | undefined;
  readonly onClient?: (connection: ClientConnection) => ClientHandlers;
  readonly status?: NonNullable<TransportServerOptions['status']>;
}

/** Real servers on free loopback ports, which resolve each other by id. */
export interface WsLab extends TransportLab {
  join(id: NodeId, options?: JoinOptions): Promise<WsNode>;
  /** Sets the address at which the others find `id`. */
  announce(id: NodeId, url: string): void;
}

let lives = 0;

export function identityOf(id: string, changed: Partial<Identity> = {}): Identity {
  lives += 1;
  const words = { ...RELEASE, clusterId: clusterId('test'), token: 'secret', version: '0.0.0' };
  return { ...words, nodeId: nodeId(id), nonce: `life-${lives}`, ...changed };
}

export function createWsLab(): WsLab {
  const urls = new Map<NodeId, string>();
  const servers = new Set<TransportServer>();
  return {
    announce: (id, url) => void urls.set(id, url),
    async join(id, { identity, host = '127.0.0.1', onClient = refuseClients, ...given } = {}) {
      const trouble = new Recorder<SwarmError>();
      const misconduct = new Recorder<Misconduct>();
      const ballots = new Recorder<Ballot>();
      const server = await openTransportServer({
        identity: identityOf(id, identity),
        host,
        port: 0,
        resolve: async (peer) => urls.get(peer),
        random: createRandom(SEED),
        onClient,
        health: () => ({ node: id }),
        metrics: async () => ({ contentType: 'text/plain; version=0.0.4', text: `node ${id}\n` }),
        onTrouble: (error) => trouble.add(error),
        onMisconduct: (seen) => misconduct.add(seen),
        onBallot: (ballot) => ballots.add(ballot),
        ...given,
      });
      servers.add(server);
      urls.set(id, server.url);
      const { transport } = server;
      return { server, trouble, misconduct, ballots, transport, stop: () => server.close() };
    },
    async dispose() {
      await Promise.all([...servers].map((server) => server.close()));
    },
  };
}

function refuseClients(): never {
  throw new SwarmError('BAD_INPUT', 'this test expects no client');
}
