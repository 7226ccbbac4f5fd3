import { createPublicKey, X509Certificate } from 'node:crypto';
import * as z from 'zod';
import { checked } from '#base/errors/checked.ts';
import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { isId } from '#base/values/ids.ts';
import type { LinkReport } from '#consensus/transport/port.ts';
import { pack, unpack } from '#swarm/client/wire.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import type { PluginHost, RequestHandler } from '#swarm/server/instance-plugin.ts';
import { memberStore, writeWithAudit } from './audit-log.ts';
import { verifyProof, verifyRequest } from './authority.ts';
import { matchesHash } from './authorization.ts';
import { readSecurityRecords, type SecurityContext } from './own-certificate.ts';
import { recordWrite } from './records.ts';

const MAX_REQUEST_CHARS = 4_096;

const schema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('enrol'),
    /** Name and secret of the join token. */
    token: z.string(),
    secret: z.string(),
    /** Name of the new instance. */
    name: z.string().refine(isId),
    csr: z.string().max(MAX_REQUEST_CHARS),
    /** Its earlier member id, proved with the key of the earlier certificate. */
    memberId: z.string().refine(isId).exactOptional(),
    proof: z.string().exactOptional(),
  }),
  z.object({ kind: z.literal('links') }),
]);

export type SecurityRequest = z.output<typeof schema>;
type Enrol = Extract<SecurityRequest, { kind: 'enrol' }>;

/** The result of joining with a token. */
export interface Enrolled {
  readonly memberId: string;
  readonly certificate: string;
  /** The trusted authorities as PEM. */
  readonly ca: string;
  readonly swarm: string;
}

export interface LinksAnswer {
  readonly links: readonly LinkReport[];
}

/** Time for an instance with the key of the authority to sign. */
const SIGNING_TIMEOUT_MS = 30_000;

interface HandlerOptions {
  readonly context: SecurityContext;
  readonly host: PluginHost;
  nextChange(ms: number): Promise<void>;
}

/** Handles requests to the security manager over the links of this instance. */
export function createRequestHandler(options: HandlerOptions): RequestHandler {
  return async (body) => {
    const request = checked(schema, unpack(body), 'invalid security manager request');
    if (request.kind === 'enrol') return pack(await enrol(request, options));
    return pack({ links: options.context.server?.links() ?? [] } satisfies LinksAnswer);
  };
}

/**
 * Exchanges a join token for a certificate. One entry of the log uses up the token and requests the
 * certificate, so that a token works only once.
 */
async function enrol(request: Enrol, options: HandlerOptions): Promise<Enrolled> {
  const { context, host } = options;
  const { folder, machine, isSecured } = context;
  if (!isSecured)
    throw new SwarmError('UNAUTHORIZED', 'this swarm does not use certificates; join it with --token-file');
  await verifyRequest(request.csr);
  await host.readBarrier();
  const version = checkJoinToken(request, context);
  const memberId =
    provenMemberId(request, context) ?? (await host.execute({ kind: 'enrol', name: request.name })).memberId;
  const { join, request: pending } = readSecurityRecords(machine);
  const token = join.get(request.token);
  if (token === undefined) throw usedToken();
  const { name, csr, proof } = request;
  const used = { memberId, name, at: Date.now() };
  const asked = { name, csr, ...(proof === undefined ? {} : { proof }) };
  try {
    const detail = `${name} joined with token ${request.token}`;
    await writeWithAudit(memberStore(host), { by: host.id, subject: `member ${memberId}`, kind: 'joined', detail }, [
      recordWrite('join', request.token, { ...token.value, used }, version),
      recordWrite('request', memberId, asked, pending.get(memberId)?.version ?? 0),
    ]);
  } catch (error) {
    throw hasCode(error, 'STALE_VERSION') ? usedToken() : error;
  }
  const certificate = await awaitCertificate(memberId, csr, options);
  return { memberId, certificate, ca: context.bundle, swarm: loadRoster(folder).name };
}

function checkJoinToken({ token, secret }: Enrol, { machine }: SecurityContext): number {
  const found = readSecurityRecords(machine).join.get(token);
  if (found === undefined || !matchesHash(secret, found.value.hash)) {
    throw new SwarmError('UNAUTHORIZED', 'invalid token');
  }
  if (found.value.used !== undefined) throw usedToken();
  if (found.value.expiresAt <= Date.now()) throw new SwarmError('UNAUTHORIZED', 'this token has expired');
  return found.version;
}

/** An instance that proves an earlier identity keeps its member id. */
function provenMemberId({ memberId, csr, proof, name }: Enrol, { machine }: SecurityContext): string | undefined {
  const { cert, revoked } = readSecurityRecords(machine);
  const known = memberId === undefined || revoked.has(memberId) ? undefined : cert.get(memberId)?.value;
  return known?.name === name && verifyProof(known.certificate, csr, proof) ? memberId : undefined;
}

async function awaitCertificate(
  memberId: string,
  csr: string,
  { context, nextChange }: HandlerOptions,
): Promise<string> {
  const publicKey = createPublicKey(await verifyRequest(csr));
  for (const deadline = performance.now() + SIGNING_TIMEOUT_MS; performance.now() < deadline;) {
    const { cert, request } = readSecurityRecords(context.machine);
    const made = cert.get(memberId)?.value.certificate;
    if (made !== undefined && new X509Certificate(made).publicKey.equals(publicKey)) return made;
    if (!request.has(memberId))
      throw new SwarmError(
        'UNAUTHORIZED',
        `no certificate was issued for ${memberId}; see node.log of the instances on the machine that holds the CA key`,
      );
    await nextChange(deadline - performance.now());
  }
  throw new SwarmError(
    'TIMEOUT',
    'the token is valid, but the certificate was not signed in time; start an instance on the machine that holds the CA key and retry with a new token',
  );
}

function usedToken(): SwarmError {
  return new SwarmError('UNAUTHORIZED', 'this token has already been used; join tokens are single-use');
}
