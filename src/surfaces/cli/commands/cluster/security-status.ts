import { Command } from 'commander';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { LinkReport } from '#consensus/transport/port.ts';
import { DAY_MS } from '#siblings/security-manager/authority.ts';
import type { LinksAnswer } from '#siblings/security-manager/request-handler.ts';
import { type SecurityState, securityState } from '#siblings/security-manager/status.ts';
import { pack, REQUEST, unpack } from '#swarm/client/wire.ts';
import { warn } from '../../exit.ts';
import { type ReachOptions, withReach } from '../../options.ts';
import {
  clusterStatusOf,
  printJson,
  printLine,
  printLines,
  reachableFolder,
  tableLines,
  withClient,
  withSwarm,
} from '../../reach.ts';
import type { Column } from '../../view/table.ts';

export function statusCommand(): Command {
  return withReach(
    new Command('status').description('show certificates, clients and tokens, and when they expire'),
    'raft-manager security status',
  ).action(showSecurity);
}

/** Shows certificates, clients, tokens, their expiry, and the ciphers in use between nodes. */
async function showSecurity(options: ReachOptions): Promise<void> {
  const folder = await reachableFolder(options);
  const state = await withSwarm(options, (swarm) => securityState({ swarm, folder }));
  const nodes = await linksOf(folder);
  if (options.json) return printJson({ ...state, nodes });
  const { authorities, certificateLifeMs, clients, joinTokens, rotation, secured, warnings } = state;
  printLine(
    secured ? 'TLS 1.3 with member certificates' : 'no TLS: local access only, using the token in the state directory',
  );
  for (const { fingerprint, expiresAt, signs } of authorities) {
    printLine(`authority ${fingerprint} valid until ${expiresAt.slice(0, 10)}${signs ? ', signing' : ''}`);
  }
  if (certificateLifeMs !== null) printLine(`member certificates are valid for ${certificateLifeMs / DAY_MS} days`);
  if (rotation !== null)
    printLine(`rotation: ${rotation.phase}, waiting for ${rotation.waitingFor.join(', ') || 'no members'}`);
  const rows = state.certificates.map((one) => ({ ...one, cipher: cipherOf(one.id, nodes) }));
  if (secured) printLines(tableLines(rows, CERTIFICATE_COLUMNS));
  for (const { name, role, expiresAt } of clients) printLine(`client ${name}: ${role}, ${expiryOf(expiresAt)}`);
  const { open, used, expired } = joinTokens;
  if (secured) printLine(`join tokens: ${open} unused, ${used} used, ${expired} expired`);
  for (const warning of warnings) warn(warning);
}

type CertificateRow = SecurityState['certificates'][number] & { readonly cipher: string | null };

const CERTIFICATE_COLUMNS: readonly Column<CertificateRow>[] = [
  { title: 'MEMBER', value: ({ id }) => id, least: 12 },
  { title: 'STATUS', value: membershipOf, style: ({ isRevoked }) => (isRevoked ? 'red' : undefined) },
  { title: 'VALID UNTIL', value: ({ expiresAt }) => expiresAt?.slice(0, 16) ?? '-' },
  { title: 'CIPHER', value: ({ cipher }) => cipher ?? '-' },
  { title: 'SHA-256', value: ({ fingerprint }) => fingerprint?.slice(0, 16) ?? '-' },
];

function membershipOf({ isMember, isRevoked }: CertificateRow): string {
  if (isRevoked) return 'revoked';
  return isMember ? 'member' : 'left';
}

function expiryOf(expiresAt: string | null): string {
  return expiresAt === null ? 'no expiry' : `expires ${expiresAt.slice(0, 16)}`;
}

/** The connections of one node; null if it does not respond. */
interface NodeLinks {
  readonly id: string;
  readonly links: readonly LinkReport[] | null;
}

/** The cipher of the connections to a node, as reported by its peers. */
function cipherOf(id: string, nodes: readonly NodeLinks[]): string | null {
  const all = nodes.flatMap(({ links }) => links ?? []);
  return all.find(({ peer, direction }) => peer === id && direction === 'out')?.cipher ?? null;
}

async function linksOf(folder: SwarmFolder): Promise<readonly NodeLinks[]> {
  const { nodes } = await clusterStatusOf(folder);
  return Promise.all(
    nodes.map(async ({ id, url, role }): Promise<NodeLinks> => {
      if (url === null || role === 'down') return { id, links: null };
      const answer = await withClient({ folder, url }, (client) =>
        client.ask(REQUEST.security, pack({ kind: 'links' })),
      );
      return { id, links: (unpack(answer) as LinksAnswer).links };
    }),
  );
}
