import { constants, type X509Certificate } from 'node:crypto';
import { createServer as createHttpServer, type Server, type ServerOptions } from 'node:http';
import { createServer as createHttpsServer, type Server as HttpsServer } from 'node:https';
import type { Socket } from 'node:net';
import { type SecureContextOptions, TLSSocket } from 'node:tls';
import type { ClientOptions } from 'ws';
import { SwarmError } from '#base/errors/errors.ts';
import { HELLO_DEADLINE_MS } from '#base/limits/connections.ts';
import { isLoopback, remoteAddressOf } from './address.ts';
import type { Hello } from './hello.ts';
import { certifiedIdentity, type LinkCredentials, type LinkSecurity } from './port.ts';

const OLDEST = 'TLSv1.3' as const;

/** What is known about the other end of a connection. */
export interface PeerCredentials {
  readonly certificate: X509Certificate | undefined;
  /** Undefined without TLS. */
  readonly cipher: string | undefined;
  readonly isLocal: boolean;
}

/** An HTTP server, with TLS if there is a certificate. */
export function createPort(
  options: ServerOptions & { readonly handshakeTimeout?: number },
  { tls }: LinkSecurity,
): Server | HttpsServer {
  if (tls === undefined) return createHttpServer(options);
  return createHttpsServer({
    handshakeTimeout: HELLO_DEADLINE_MS,
    ...options,
    ...contextOf(tls),
    requestCert: true,
    // Clients may authenticate with a token instead. Certificates are checked with the hello.
    rejectUnauthorized: false,
  });
}

/** Calls `tell` when a TLS handshake fails, with the sender's address. */
export function onFailedHandshake(
  port: Server | HttpsServer,
  tell: (cause: Error, from: string | undefined) => void,
): void {
  port.on('tlsClientError', (cause: Error, socket: TLSSocket) => {
    tell(cause, socket.remoteAddress);
    // Node leaves the socket to the listener.
    socket.destroy();
  });
}

/** Applies to new connections; open ones stay. */
export function updateCertificate(port: Server | HttpsServer, { tls }: LinkSecurity): void {
  if (tls !== undefined && 'setSecureContext' in port) port.setSecureContext(contextOf(tls));
}

function contextOf({ certificate, key, ca }: NonNullable<LinkSecurity['tls']>): SecureContextOptions {
  return {
    cert: certificate,
    key,
    ca,
    minVersion: OLDEST,
    // A resumed session would reuse a certificate without checking it again.
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}

/** Verifies the issuer but not the host name: a node's identity is its name in the swarm. */
export function dialOptions({ ca, own }: LinkCredentials): ClientOptions {
  return {
    ca,
    ...(own === undefined ? {} : { cert: own.certificate, key: own.key }),
    minVersion: OLDEST,
    // Nodes change addresses. The certificate's name is compared with the hello instead; false means "no error".
    checkServerIdentity: () => false,
  };
}

export function peerCredentialsOf(socket: Socket): PeerCredentials {
  const isLocal = isSameMachine(socket);
  if (!(socket instanceof TLSSocket)) return { certificate: undefined, cipher: undefined, isLocal };
  return { certificate: socket.getPeerX509Certificate(), cipher: socket.getCipher().standardName, isLocal };
}

/** A connection cannot be established from elsewhere under one of this machine's own addresses. */
function isSameMachine({ remoteAddress, localAddress }: Socket): boolean {
  if (remoteAddress === undefined) return false;
  return isLoopback(remoteAddressOf(remoteAddress)) || remoteAddress === localAddress;
}

/** Why the certificate, whose chain is already verified, does not belong to the node named in the hello. */
export function identityMismatch(
  hello: Hello,
  certificate: X509Certificate | undefined,
  { objection }: LinkCredentials,
): SwarmError | undefined {
  const refuse = (reason: string): SwarmError => new SwarmError('UNAUTHORIZED', reason);
  if (certificate === undefined) return refuse('the node presented no certificate');
  const named = certifiedIdentity(certificate);
  if (named?.clusterId !== hello.clusterId) return refuse('the certificate does not belong to this swarm');
  if (named.kind !== 'member' || named.name !== hello.nodeId) {
    return refuse(`the node identifies as ${hello.nodeId}, but its certificate was issued to ${named.name}`);
  }
  const why = objection(certificate);
  return why === undefined ? undefined : refuse(why);
}

/** SHA-256 of a certificate in hexadecimal; null without one. */
export function fingerprintOf(certificate: X509Certificate | undefined): string | null {
  return certificate?.fingerprint256.replaceAll(':', '').toLowerCase() ?? null;
}

const TLS_REASONS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED:
    'its certificate has expired; restart it on the machine that hosts the certificate authority to renew it',
  CERT_NOT_YET_VALID: 'its certificate is not valid yet; check the clocks of both machines',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'its certificate was issued by an untrusted certificate authority',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'its certificate was issued by an untrusted certificate authority',
  SELF_SIGNED_CERT_IN_CHAIN: 'its certificate was issued by an untrusted certificate authority',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'its certificate is self-signed',
  CERT_SIGNATURE_FAILURE: 'its certificate has an invalid signature',
};

/** The error for a handshake that failed because of the other end's certificate; undefined for other causes. */
export function errorOfTls(error: Error, url: string): SwarmError | undefined {
  const code = 'code' in error && typeof error.code === 'string' ? error.code : '';
  const reason = TLS_REASONS[code];
  return reason === undefined ? undefined : new SwarmError('UNAUTHORIZED', `${url}: ${reason}`, { url, code });
}
