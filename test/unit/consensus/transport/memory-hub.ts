import { invariant } from '#base/errors/errors.ts';
import type { NodeId } from '#base/values/ids.ts';
import type { Transport, TransportListener } from '#consensus/transport/port.ts';

/** Links within one process: reliable and in order, until a test cuts them. */
export interface MemoryHub {
  /** Creates the transport of node `id`; an earlier one must be closed. */
  join(id: NodeId): Transport;
  /** Closes a link and keeps it closed. Messages in transit are lost. */
  cut(left: NodeId, right: NodeId): void;
  mend(left: NodeId, right: NodeId): void;
}

interface Member {
  readonly id: NodeId;
  listener: TransportListener | undefined;
  peers: ReadonlySet<NodeId>;
}

/** One opening of a link; frames of an earlier opening are dropped. */
interface Link {
  isOpen: boolean;
}

/** `defer` delivers messages: it must call back later, and in order. */
export function createMemoryHub(defer: (callback: () => void) => void): MemoryHub {
  const members = new Map<NodeId, Member>();
  const links = new Map<string, Link>();
  const cuts = new Set<string>();

  const wants = (id: NodeId, peer: NodeId): boolean => members.get(id)?.peers.has(peer) === true;
  const isConnected = (left: NodeId, right: NodeId): boolean => {
    if (cuts.has(linkName(left, right))) return false;
    // A node that is no peer must first be accepted.
    if (wants(left, right) && !wants(right, left)) members.get(right)?.listener?.onUnknownPeer?.(left);
    if (wants(right, left) && !wants(left, right)) members.get(left)?.listener?.onUnknownPeer?.(right);
    return wants(left, right) && wants(right, left);
  };
  const tell = (id: NodeId, say: (listener: TransportListener) => void): void => {
    const member = members.get(id);
    defer(() => {
      if (member?.listener !== undefined) say(member.listener);
    });
  };
  /** `lose`: whether what is on its way is lost when the link closes. A socket that is closed in order still sends it. */
  const refresh = (left: NodeId, right: NodeId, lose = false): void => {
    const name = linkName(left, right);
    const link = links.get(name);
    const connected = isConnected(left, right);
    if (connected === (link !== undefined)) return;
    if (link === undefined) {
      links.set(name, { isOpen: true });
      tell(left, (listener) => listener.onLinkOpened(right));
      tell(right, (listener) => listener.onLinkOpened(left));
    } else {
      links.delete(name);
      const close = (): void => {
        link.isOpen = false;
      };
      if (lose) close();
      else defer(close);
      tell(left, (listener) => listener.onLinkClosed(right));
      tell(right, (listener) => listener.onLinkClosed(left));
    }
  };
  const setPeers = (member: Member, peers: readonly NodeId[]): void => {
    const touched = new Set([...member.peers, ...peers]);
    member.peers = new Set(peers.filter((peer) => peer !== member.id));
    for (const peer of touched) refresh(member.id, peer);
  };

  return {
    join(id) {
      invariant(!members.has(id), `${id} is in the hub already; close its transport first`);
      const member: Member = { id, listener: undefined, peers: new Set() };
      members.set(id, member);
      return {
        start(listener) {
          invariant(member.listener === undefined, 'a transport can be started only once');
          member.listener = listener;
        },
        setPeers: (peers) => setPeers(member, peers),
        send(to, messages) {
          const link = links.get(linkName(id, to));
          if (link === undefined) return;
          const receiver = members.get(to);
          defer(() => {
            if (link.isOpen) receiver?.listener?.onMessages(id, messages);
          });
        },
        async close() {
          if (members.get(id) !== member) return;
          member.listener = undefined;
          setPeers(member, []);
          members.delete(id);
        },
      };
    },
    cut(left, right) {
      cuts.add(linkName(left, right));
      refresh(left, right, true);
    },
    mend(left, right) {
      cuts.delete(linkName(left, right));
      refresh(left, right);
    },
  };
}

/** One name for both directions; ids contain no spaces. */
function linkName(left: NodeId, right: NodeId): string {
  return left < right ? `${left} ${right}` : `${right} ${left}`;
}
