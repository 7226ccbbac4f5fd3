import type { LinkSecurity } from '#consensus/transport/port.ts';
import type { Authority } from '#siblings/security-manager/authority.ts';
import { type AuthorizationInputs, authorize } from '#siblings/security-manager/authorization.ts';
import { readRecords } from '#siblings/security-manager/records.ts';
import type { KeyPair } from '#swarm/data-dir/security-folder.ts';
import { certify, credentials, trustIn } from '../../../support/siblings/security-manager/pki.ts';
import type { JoinOptions } from '../../../support/transport/ws-lab.ts';

export const NO_RECORDS = readRecords([]);

/** The certificate and trust of a node. Changes take effect at once. */
export interface TlsConfig {
  pair: KeyPair;
  trusted: readonly string[];
  revoked: readonly string[];
  records: AuthorizationInputs['records'];
}

/** Options for a member of cluster `test`, to be dialled and to dial. */
export function securityOf(tls: TlsConfig): Required<Pick<JoinOptions, 'security' | 'credentials'>> {
  const view = (): AuthorizationInputs => ({
    clusterId: 'test',
    localToken: 'secret',
    trust: trustIn(tls.trusted, tls.revoked),
    records: tls.records,
  });
  const security: LinkSecurity = {
    get tls() {
      const ca = tls.trusted.join('\n');
      return { certificate: `${tls.pair.certificate}\n${ca}`, key: tls.pair.key, ca };
    },
    authorize: (claim) => authorize(claim, view(), Date.now()),
  };
  return {
    security,
    credentials: () => credentials(tls.pair, tls.trusted, trustIn(tls.trusted, tls.revoked)),
  };
}

export async function tlsConfig(by: Authority, name: string, changed: Partial<TlsConfig> = {}): Promise<TlsConfig> {
  const pair = await certify(by, { name });
  return { pair, trusted: [by.certificate], revoked: [], records: NO_RECORDS, ...changed };
}
