import { hasCode, SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { STATUS_ERROR, STATUS_OK } from '#consensus/transport/client-codec.ts';
import { pinnedAuthority } from '#consensus/transport/client-http.ts';
import { openClientLink } from '#consensus/transport/client-link.ts';
import type { LinkCredentials } from '#consensus/transport/port.ts';
import { clientIdentity } from '#swarm/client/release.ts';
import { pack, REQUEST, unpack, unpackError } from '#swarm/client/wire.ts';
import { adoptIdentity, isRemoved, memberIdOf, noteRemoval, standingOf } from '#swarm/data-dir/identity.ts';
import { certificatesIn, whyDistrusted } from '#swarm/data-dir/link-credentials.ts';
import { readKeyPair, writeBundle, writeKeyPair } from '#swarm/data-dir/security-folder.ts';
import { type JoinedFolderOptions, joinedFolder, prepareJoinedFolder } from '#swarm/members/joined-folder.ts';
import { createRequest, fingerprintOf, matchesKey, newKey, signProof } from './authority.ts';
import { formatLinkToken, isJoinToken, type JoinToken, parseJoinToken } from './authorization.ts';
import { checkNotRevoked, isRevoked } from './own-certificate.ts';
import type { Enrolled, SecurityRequest } from './request-handler.ts';

/** Time for the swarm to enrol the instance and for the authority to sign. */
const ENROL_TIMEOUT_MS = 40_000;

/**
 * Prepares the folder of an instance that joins a swarm. With a join token it first requests a certificate,
 * and gets the data that `prepareJoinedFolder` would have to ask for.
 *
 * @throws SwarmError UNAUTHORIZED if the token is refused, or the node belongs to another swarm than the
 *   token; and as `prepareJoinedFolder` does
 */
export async function prepareToJoin(options: JoinedFolderOptions): Promise<SwarmFolder> {
  const { name, project, seeds, token } = options;
  if (token === undefined || !isJoinToken(token)) return prepareJoinedFolder(options);
  if (seeds.length === 0)
    throw new SwarmError('BAD_INPUT', 'a join token requires a node address; specify --join wss://host:port');
  const join = parseJoinToken(token);
  const before = joinedFolder(project, name);
  const former = readFormerIdentity(before, name);
  const formerly = { folder: before, name, memberId: memberIdOf(before, name) };
  const key = newKey();
  const enrolled = await enrolAtAny(seeds, { join, name, key, former }).catch((error: unknown) => {
    if (!hasCode(error, 'UNAUTHORIZED')) throw error;
    checkNotRevoked(formerly);
    // The same command run again: the instance has its certificate, or can prove its former identity by its key.
    if (former.key !== undefined && (former.memberId ?? former.former) !== undefined) return undefined;
    throw error;
  });
  if (enrolled === undefined) {
    const { token: used, ...rest } = options;
    return prepareJoinedFolder(rest);
  }
  // The former identity was revoked: its data is of no use any more.
  if (isRevoked(formerly)) noteRemoval(before, name);
  const folder = await prepareJoinedFolder({
    ...options,
    swarm: { clusterId: join.clusterId, name: enrolled.swarm, ca: enrolled.ca },
  });
  writeBundle(folder, enrolled.ca);
  writeKeyPair(folder, name, { certificate: enrolled.certificate, key });
  if (enrolled.memberId !== former.memberId) {
    adoptIdentity(folder, name, { memberId: enrolled.memberId as NodeId, former: former.former });
  }
  return folder;
}

/** What this folder knows about earlier lives of the instance. */
interface FormerIdentity {
  /** Set while the data of this member is intact. */
  readonly memberId: NodeId | undefined;
  /** Set if the instance was this member and has lost its data. */
  readonly former: NodeId | undefined;
  /** Private key of its last certificate. */
  readonly key: string | undefined;
}

function readFormerIdentity(folder: SwarmFolder, name: NodeId): FormerIdentity {
  const key = readKeyPair(folder, name)?.key;
  const isOut = isRemoved(folder, name) || isRevoked({ folder, name, memberId: memberIdOf(folder, name) });
  if (isOut) return { memberId: undefined, former: undefined, key };
  const standing = standingOf(folder, name, { isFounder: false });
  return {
    memberId: standing.kind === 'member' ? standing.memberId : undefined,
    former: standing.kind === 'forgotten' ? standing.former : undefined,
    key,
  };
}

interface EnrolOptions {
  readonly join: JoinToken;
  readonly name: NodeId;
  /** The new private key; it never leaves this machine. */
  readonly key: string;
  readonly former: FormerIdentity;
}

async function enrolAtAny(urls: readonly string[], enrolling: EnrolOptions): Promise<Enrolled> {
  let last: SwarmError | undefined;
  for (const url of urls) {
    try {
      return await enrolAt(url, enrolling);
    } catch (error) {
      // Another node may be running. But any answer of the swarm to the token is final.
      if (!hasCode(error, 'NOT_RUNNING')) throw error;
      last = error;
    }
  }
  throw last ?? new SwarmError('NOT_RUNNING', 'cannot connect to any node of the swarm');
}

async function enrolAt(url: string, { join, name, key, former }: EnrolOptions): Promise<Enrolled> {
  const ca = await pinnedAuthority(url, join.pin);
  const csr = await createRequest(key);
  const { memberId } = former;
  const proof = memberId === undefined || former.key === undefined ? undefined : signProof(former.key, csr);
  const request: SecurityRequest = {
    kind: 'enrol',
    token: join.name,
    secret: join.secret,
    name,
    csr,
    ...(memberId === undefined || proof === undefined ? {} : { memberId, proof }),
  };
  const enrolled = await sendEnrol(url, request, { join, ca, name });
  if (certificatesIn(enrolled.ca).every((one) => fingerprintOf(one) !== join.pin)) {
    throw new SwarmError('UNAUTHORIZED', `${url} does not trust the certificate authority named in the token`);
  }
  if (!matchesKey(enrolled.certificate, key)) {
    throw new SwarmError('UNAUTHORIZED', `${url} returned a certificate for a different key`);
  }
  return enrolled;
}

async function sendEnrol(
  url: string,
  request: SecurityRequest,
  { join, ca, name }: { readonly join: JoinToken; readonly ca: string; readonly name: NodeId },
): Promise<Enrolled> {
  const trust = { authorities: certificatesIn(ca), revoked: new Set<string>() };
  const credentials: LinkCredentials = { ca, objection: (shown) => whyDistrusted(shown, trust, Date.now()) };
  const token = formatLinkToken({ kind: 'join', name: join.name, secret: join.secret });
  const identity = clientIdentity({ clusterId: join.clusterId, name, token, version: 'join' });
  const link = await openClientLink({ url, credentials, identity });
  try {
    return await new Promise<Enrolled>((resolve, reject) => {
      const late = setTimeout(
        () => reject(new SwarmError('TIMEOUT', `timed out waiting for a response from ${link.nodeId}`)),
        ENROL_TIMEOUT_MS,
      );
      link.request(REQUEST.security, pack(request), (status, body) => {
        clearTimeout(late);
        if (status === STATUS_OK) resolve(unpack(body) as Enrolled);
        else if (status === STATUS_ERROR) reject(unpackError(body));
        else
          reject(
            new SwarmError(
              'OUTCOME_UNKNOWN',
              `${link.nodeId} closed the connection before responding; request a new token`,
            ),
          );
      });
    });
  } finally {
    await link.close();
  }
}
