import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { SwarmError } from '#base/errors/errors.ts';
import type { ClusterId, Millis } from '#base/values/ids.ts';
import { openClientLink } from '#consensus/transport/client-link.ts';
import { createClient, createJoinToken } from '#siblings/security-manager/manager.ts';
import type { LinksAnswer } from '#siblings/security-manager/request-handler.ts';
import type { SecurityState } from '#siblings/security-manager/status.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { pack, REQUEST, unpack } from '#swarm/client/wire.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { readBundle } from '#swarm/data-dir/security-folder.ts';
import { credentials, HOUR_MS } from '../../../support/siblings/security-manager/pki.ts';
import { until } from '../../../support/swarm/instances.ts';
import { identityOf } from '../../../support/transport/ws-lab.ts';
import { invite, type SecuredSwarm, secured } from './secured-swarm.ts';

const LIFE_MS = 3 * HOUR_MS;

/**
 * Moves the clock of the swarm. TLS also checks certificates by the clock of the machine, so they begin in
 * its past and end in its future. The new record makes the instances reconcile.
 */
async function advanceClock(ms: Millis, { operator }: SecuredSwarm): Promise<void> {
  vi.setSystemTime(Date.now() + ms);
  await createJoinToken(operator, HOUR_MS);
}

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['Date'] });
});

afterEach(() => {
  vi.useRealTimers();
});

const fingerprintsOf = ({ certificates }: SecurityState): readonly (string | null)[] =>
  certificates.map(({ fingerprint }) => fingerprint);

/** The certificates that peers have shown on outgoing links. */
async function shownOnLinks({ folder, instances }: SecuredSwarm): Promise<ReadonlySet<string | null>> {
  const shown = new Set<string | null>();
  for (const { url } of instances.values()) {
    const client = new ClusterClient({ folder, name: 'test', version: 'test', url });
    const { links } = unpack(await client.ask(REQUEST.security, pack({ kind: 'links' }))) as LinksAnswer;
    await client.close();
    for (const { certificate, direction } of links) if (direction === 'out') shown.add(certificate);
  }
  return shown;
}

test('certificates are renewed before they expire, on all links, without interrupting tasks', async () => {
  vi.setSystemTime(Date.now() - 2 * HOUR_MS);
  const swarm = await secured({ lifeMs: LIFE_MS });
  const guest = await (await invite(swarm)).come();
  const first = fingerprintsOf(await swarm.untilState(({ certificates }) => certificates.length === 4));
  const isReplaced = (state: SecurityState): boolean =>
    state.certificates.length === 4 && !fingerprintsOf(state).some((one) => first.includes(one));
  await advanceClock(2 * HOUR_MS, swarm);
  for (let added = 0; added === 0 || !isReplaced(await swarm.state()); added += 1) {
    await guest.client.submit([{ id: `t${added}`, prompt: 'anything' }]);
    await guest.client.settled([`t${added}`]);
  }
  // Links with the old certificates would be cut when these expire.
  await until(async () => {
    const current = fingerprintsOf(await swarm.state());
    return [...(await shownOnLinks(swarm))].every((one) => current.includes(one));
  });
  const tasks = await swarm.client.query({ kind: 'tasks' });
  expect(tasks.filter(({ state, attempts }) => state !== 'completed' || attempts !== 1)).toEqual([]);
  expect((await swarm.state()).warnings).toEqual([]);
  expect(swarm.refusals).toEqual([]);
});

test('a client is cut off when its access expires, even on an open link', async () => {
  const swarm = await secured();
  const [node] = swarm.instances.values();
  const url = node?.url ?? '';
  const { token } = await createClient(swarm.operator, { name: 'visitor', role: 'read', lifeMs: HOUR_MS });
  const { clusterId } = loadRoster(swarm.folder);
  let out: (error: SwarmError) => void = () => undefined;
  const closed = new Promise<SwarmError>((resolve) => {
    out = resolve;
  });
  await openClientLink({
    url,
    identity: identityOf('visitor', { token, clusterId: clusterId as ClusterId }),
    credentials: credentials(undefined, [readBundle(swarm.folder)]),
    onClosed: out,
  });
  await advanceClock(2 * HOUR_MS, swarm);
  expect(await closed).toMatchObject({ code: 'UNAUTHORIZED', message: 'access for visitor has expired' });
});

test('the status warns of a certificate that no authority renews', async () => {
  vi.setSystemTime(Date.now() - 2.5 * HOUR_MS);
  const swarm = await secured({ lifeMs: LIFE_MS });
  const key = join(swarm.folder.security, 'ca.key');
  renameSync(key, `${key}.away`);
  expect((await swarm.state()).warnings).toEqual([]);
  await advanceClock(2.5 * HOUR_MS, swarm);
  const { certificates, warnings } = await swarm.state();
  expect(warnings[0]).toMatch(/certificate of raft-manager-\d expires on .* has not been renewed/);
  expect(Date.parse(certificates[0]?.expiresAt ?? '')).toBeGreaterThan(Date.now());
});
