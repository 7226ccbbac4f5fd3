/** A key of etcd as its JSON gateway returns it: key and value in base64, numbers as text. */
export interface RecordedKey {
  readonly key: string;
  readonly value?: string;
  readonly mod_revision: string;
  readonly lease?: string;
}

/** As the instances request it, in seconds. */
const LEASE_TTL = '5';

const base64 = (text: string): string => Buffer.from(text).toString('base64');

async function request<Response>(url: string, path: string, body: object): Promise<Response> {
  const response = await fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`${path} failed: ${await response.text()}`);
  return (await response.json()) as Response;
}

/** The keys of all swarms in the etcd at `url`. */
export async function readKeys(url: string): Promise<readonly RecordedKey[]> {
  const range = { key: base64('raft-manager/'), range_end: base64('raft-manager0') };
  return (await request<{ kvs?: readonly RecordedKey[] }>(url, 'kv/range', range)).kvs ?? [];
}

/**
 * Writes keys into an empty etcd, each at its recorded revision: revisions are the order of the log, the term and the
 * numbers of segments. An unrelated key uses up the revisions in between.
 */
export async function writeKeys(url: string, keys: readonly RecordedKey[]): Promise<void> {
  const leases = new Set(keys.flatMap(({ lease }) => lease ?? []));
  for (const ID of leases) await request(url, 'lease/grant', { ID, TTL: LEASE_TTL });
  const last = Math.max(...keys.map(({ mod_revision }) => Number(mod_revision)));
  // An empty etcd is at revision 1.
  for (let revision = 2; revision <= last; revision += 1) {
    // On a slow machine a lease would expire, which takes a revision.
    if (revision % 20 === 0) for (const ID of leases) await request(url, 'lease/keepalive', { ID });
    const written = keys.filter(({ mod_revision }) => Number(mod_revision) === revision);
    const puts = [{ key: base64('unrelated') }, ...written.map(({ key, lease, value }) => ({ key, lease, value }))];
    const success = puts.map((request_put) => ({ request_put }));
    const { header } = await request<{ header: { revision: string } }>(url, 'kv/txn', { success });
    if (Number(header.revision) !== revision)
      throw new Error(`etcd is at revision ${header.revision}, not ${revision}`);
  }
}
