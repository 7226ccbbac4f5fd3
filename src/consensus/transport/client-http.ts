import { X509Certificate } from 'node:crypto';
import { get, type IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { connect, type DetailedPeerCertificate } from 'node:tls';
import { messageOf, SwarmError } from '#base/errors/errors.ts';
import { HELLO_DEADLINE_MS } from '#base/limits/connections.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { readLimited } from '#base/shell/read-limited.ts';
import type { Millis } from '#base/values/ids.ts';

export interface JsonRequest {
  readonly path: string;
  readonly timeoutMs: Millis;
  /** A longer answer is refused. */
  readonly maxBytes: number;
  /** Shown to the node. */
  readonly token?: string;
  /** Trusted authorities, as PEM. Needed for `wss:`. */
  readonly ca?: string | undefined;
  /** Why the token is not sent to the owner of this certificate; undefined: it is. Default: to any that `ca` trusts. */
  readonly objection?: (certificate: X509Certificate) => string | undefined;
}

/**
 * The JSON object that the node at `url` (`ws:` or `wss:`) answers to a GET.
 *
 * @throws SwarmError NOT_RUNNING when there is no valid answer.
 */
export async function getJson(url: string, request: JsonRequest): Promise<Readonly<Record<string, unknown>>> {
  try {
    const response = await send(new URL(request.path, url.replace(/^ws/, 'http')), request);
    if (response.statusCode !== 200) throw new Error(`HTTP ${response.statusCode}`);
    const answer: unknown = JSON.parse(await bodyOf(response, request.maxBytes));
    if (typeof answer === 'object' && answer !== null) return answer as Readonly<Record<string, unknown>>;
    throw new Error('the server is not a swarm node of this release');
  } catch (error) {
    throw new SwarmError('NOT_RUNNING', `${url}: ${messageOf(error)}`, { url });
  }
}

function send(target: URL, { ca, objection, timeoutMs, token }: JsonRequest): Promise<IncomingMessage> {
  const options = {
    agent: false as const,
    headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
    signal: AbortSignal.timeout(timeoutMs),
  };
  return new Promise((resolve, reject) => {
    if (target.protocol !== 'https:') return void get(target, options, resolve).on('error', reject);
    const trust = {
      ca,
      minVersion: 'TLSv1.3' as const,
      // Not the host name: nodes change addresses.
      checkServerIdentity: (_host: string, { raw }: { readonly raw: Buffer }) => {
        const reason = objection?.(new X509Certificate(raw));
        return reason === undefined ? undefined : new Error(reason);
      },
    };
    // Not `fetch`, which accepts no additional certificate authorities. Loaded here, as most swarms of one machine need no TLS.
    const https = process.getBuiltinModule('node:https');
    https.get(target, { ...options, ...trust }, resolve).on('error', reject);
  });
}

async function bodyOf(response: IncomingMessage, maxBytes: number): Promise<string> {
  const bytes = await readLimited(response, maxBytes);
  if (bytes === undefined) throw new Error('the response is too large to be from a swarm node');
  return bytes.toString();
}

/** Our own chains have two certificates. */
const MAX_CHAIN = 4;

/**
 * The certificate (PEM) of the authority behind the node at `url`, if its SHA-256 is `pin`. No secret is sent on this
 * connection. The node's own certificate is verified by the link that follows, which trusts this authority only.
 *
 * @throws SwarmError UNAUTHORIZED for another authority; NOT_RUNNING when no TLS server answers; BAD_INPUT
 */
export async function pinnedAuthority(url: string, pin: string): Promise<string> {
  if (!URL.canParse(url) || new URL(url).protocol !== 'wss:') {
    throw new SwarmError(
      'BAD_INPUT',
      `"${url}" does not use TLS, so the token would be sent unencrypted; expected wss://host:port`,
    );
  }
  for (const certificate of await chainOf(new URL(url))) {
    if (sha256Of(certificate) !== pin) continue;
    const lines = certificate.toString('base64').match(/.{1,64}/g) ?? [];
    return `-----BEGIN CERTIFICATE-----\n${lines.join('\n')}\n-----END CERTIFICATE-----\n`;
  }
  throw new SwarmError(
    'UNAUTHORIZED',
    `${url} is not part of the swarm that issued this token, or another server is using its address; no secret was sent to it`,
    { url },
  );
}

function chainOf({ hostname, port }: URL): Promise<readonly Buffer[]> {
  const host = hostname.replace(/^\[|\]$/g, '');
  return new Promise((resolve, reject) => {
    const socket = connect({
      host,
      port: Number(port),
      ...(isIP(host) === 0 ? { servername: host } : {}),
      minVersion: 'TLSv1.3',
      // Not verified here: the certificates are only compared with the pin, and the connection is closed.
      rejectUnauthorized: false,
    });
    const fail = (why: string): void => {
      socket.destroy();
      reject(
        new SwarmError(
          'NOT_RUNNING',
          `cannot establish a TLS connection to a swarm node at wss://${host}:${port}: ${why}`,
        ),
      );
    };
    socket.setTimeout(HELLO_DEADLINE_MS, () => fail('the handshake timed out'));
    socket.once('error', (error) => fail(error.message));
    socket.once('secureConnect', () => {
      const chain: Buffer[] = [];
      let shown: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
      while (shown?.raw !== undefined && chain.length < MAX_CHAIN) {
        chain.push(shown.raw);
        shown = shown.issuerCertificate === shown ? undefined : shown.issuerCertificate;
      }
      socket.end();
      resolve(chain);
    });
  });
}
