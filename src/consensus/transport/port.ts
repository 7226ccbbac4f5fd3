import type { X509Certificate } from 'node:crypto';
import { ifCode, type Outcome, orElse } from '#base/errors/errors.ts';
import type { Message } from '#base/protocol/message.ts';
import type { NodeId } from '#base/values/ids.ts';

export interface TransportListener {
  /** The messages of one frame, in the order sent. */
  onMessages(from: NodeId, messages: readonly Message[]): void;
  onLinkOpened(peer: NodeId): void;
  /** Called once per opened link. Reports a killed peer long before an election timeout. */
  onLinkClosed(peer: NodeId): void;
  /**
   * An authenticated node that is not a peer wants to connect. True: the listener has added it (`setPeers`), and it
   * is accepted. A node that was offline during a membership change learns about new members in this way.
   */
  onUnknownPeer?(peer: NodeId): boolean;
}

/** Links to the peers of one node. Messages may be lost, and reordered across reconnects; Raft tolerates both. */
export interface Transport {
  /** Must be called once, before the first `send`. */
  start(listener: TransportListener): void;
  /**
   * Sets the peers. Links to others close at once (reported before this returns, or soon after), links to new ones
   * open. A peer that is removed and added again gets a new link.
   */
  setPeers(peers: readonly NodeId[]): void;
  /**
   * Sends one frame, and snapshot chunks behind it in frames of their own. Never blocks. Messages are dropped when
   * the link is down, its buffer is full, or the peer's release cannot read them; a chunk also while the previous one
   * is unsent.
   */
  send(to: NodeId, messages: readonly Message[]): void;
  close(): Promise<void>;
}

/**
 * Permissions of the other end of a link, in rising order: a newcomer may request a certificate; clients may read,
 * work on tasks, or operate the swarm; a member may do what the swarm's own processes do.
 */
export type LinkRole = 'newcomer' | 'read' | 'work' | 'operate' | 'member';

/** The identity that the other end claims, and its proof. */
export interface Claim {
  readonly kind: 'peer' | 'client';
  readonly clusterId: string;
  readonly nodeId: string;
  readonly token: string;
  /** The other end holds its private key; the issuer has not been checked. Undefined: no certificate was shown. */
  readonly certificate: X509Certificate | undefined;
  /** Both ends are on the same machine. */
  readonly isLocal: boolean;
}

/** A server's certificate, and its rules for accepting links. */
export interface LinkSecurity {
  /** Undefined: the port has no TLS. Read again after each `recheck`. */
  readonly tls:
    | undefined
    | {
        /** The server's certificate followed by those of its authorities, as PEM. */
        readonly certificate: string;
        readonly key: string;
        /** Trusted authorities, as PEM. */
        readonly ca: string;
      };
  /** The role that a claim is granted, or why it is refused. Called again for all open links when trust changes. */
  authorize(claim: Claim): Outcome<LinkRole>;
}

/** An open link, for status output. */
export interface LinkReport {
  readonly peer: string;
  readonly direction: 'in' | 'out';
  /** The TLS cipher, such as `TLS_AES_256_GCM_SHA384`; null without TLS. */
  readonly cipher: string | null;
  /** SHA-256 of the other end's certificate, in hexadecimal; null without one. */
  readonly certificate: string | null;
}

/** A dialler's own certificate, and the authorities it trusts. */
export interface LinkCredentials {
  /** Trusted authorities, as PEM. */
  readonly ca: string;
  /** Absent: the dialler authenticates with a token. */
  readonly own?: { readonly certificate: string; readonly key: string };
  /** Why a certificate is refused; undefined: it is accepted. Asked again when trust changes. */
  objection(certificate: X509Certificate): string | undefined;
}

/** The subject of a certificate. */
export interface CertifiedIdentity {
  readonly clusterId: string;
  readonly kind: 'member' | 'client';
  /** A member's id in the log, or a client's name. */
  readonly name: string;
}

/** Exactly one name. Node quotes ambiguous ones, which our names never are. */
const NAMES = /^URI:raft:\/\/(?<clusterId>[A-Za-z0-9._-]{1,128})\/(?<client>client\/)?(?<name>[A-Za-z0-9._-]{1,64})$/;

/** The subject alternative name: `raft://CLUSTER/MEMBER`, or `raft://CLUSTER/client/NAME`. */
export function identityUri({ clusterId, kind, name }: CertifiedIdentity): string {
  return kind === 'member' ? `raft://${clusterId}/${name}` : `raft://${clusterId}/client/${name}`;
}

/** Undefined unless the certificate names exactly one member or client. */
export function certifiedIdentity(certificate: X509Certificate): CertifiedIdentity | undefined {
  const names = orElse(() => certificate.subjectAltName, ifCode('ERR_CRYPTO_OPERATION_FAILED'));
  const { clusterId, client, name } = NAMES.exec(names ?? '')?.groups ?? {};
  if (clusterId === undefined || name === undefined) return undefined;
  return { clusterId, kind: client === undefined ? 'member' : 'client', name };
}

/** A page that a node or the board answers to a GET. */
export interface HttpText {
  readonly contentType: string;
  readonly text: string;
}

/** The token of an `authorization` header; empty without one. */
export function bearerToken(authorization = ''): string {
  return /^Bearer +(\S+)$/i.exec(authorization)?.[1] ?? '';
}
