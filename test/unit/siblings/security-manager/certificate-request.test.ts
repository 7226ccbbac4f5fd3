import { beforeAll, describe, expect, test } from 'vitest';
import { createRequest, newKey, signProof } from '#siblings/security-manager/authority.ts';
import { whyNotSigned } from '#siblings/security-manager/reconcile.ts';
import {
  type RequestRecord,
  readRecords,
  recordWrite,
  type SecurityRecords,
} from '#siblings/security-manager/records.ts';
import type { KeyPair } from '#swarm/data-dir/security-folder.ts';
import { authority, certify } from '../../../support/siblings/security-manager/pki.ts';

describe('a request for a certificate of a new id', () => {
  let csr: string;
  let known: KeyPair;
  let records: SecurityRecords;
  beforeAll(async () => {
    const ca = await authority();
    known = await certify(ca, { name: 'builder.7' });
    const stranger = await certify(ca, { name: 'other.8' });
    csr = await createRequest(stranger.key);
    const rows = [
      recordWrite('cert', 'builder.7', { name: 'builder', certificate: known.certificate }),
      recordWrite('cert', 'gone.6', { name: 'gone', certificate: known.certificate }),
      recordWrite('revoked', 'gone.6', { at: 0, why: 'lost' }),
    ];
    records = readRecords(rows.map(({ key, value = '' }) => ({ key, value, version: 1 })));
  });

  interface Row {
    readonly why: string;
    readonly asked: () => Partial<RequestRecord>;
    readonly told: RegExp;
  }
  test.each<Row>([
    {
      why: 'with a proof by the former key',
      asked: () => ({ former: 'builder.7', proof: signProof(known.key, csr) }),
      told: /^signed$/,
    },
    {
      why: 'with a proof by another key',
      asked: () => ({ former: 'builder.7', proof: signProof(newKey(), csr) }),
      told: /not signed with the key of builder\.7/,
    },
    {
      why: 'with the proof of another request',
      asked: () => ({ former: 'builder.7', proof: signProof(known.key, `${csr} `) }),
      told: /not signed with the key of builder\.7/,
    },
    {
      why: 'without a proof',
      asked: () => ({ former: 'builder.7' }),
      told: /not signed with the key of builder\.7/,
    },
    {
      why: 'with an invalid proof',
      asked: () => ({ former: 'builder.7', proof: '!' }),
      told: /not signed with the key of builder\.7/,
    },
    {
      why: 'for another name',
      asked: () => ({ name: 'painter', former: 'builder.7', proof: signProof(known.key, csr) }),
      told: /is named builder, not painter/,
    },
    {
      why: 'of a revoked member',
      asked: () => ({ name: 'gone', former: 'gone.6', proof: signProof(known.key, csr) }),
      told: /gone\.6 was revoked/,
    },
    {
      why: 'of an unknown former member',
      asked: () => ({ former: 'builder.5', proof: signProof(known.key, csr) }),
      told: /builder\.5 has no previous certificate/,
    },
    { why: 'of an instance that never joined', asked: () => ({}), told: /has not used a join token/ },
  ])('$why: $told', ({ asked, told }) => {
    const why = whyNotSigned('builder.9', { name: 'builder', csr, ...asked() }, records);
    expect(why ?? 'signed').toMatch(told);
  });
});
