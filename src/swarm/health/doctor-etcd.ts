import { ifSwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { Millis } from '#base/values/ids.ts';
import { fetchClusterStatus } from '../client/fetch-status.ts';
import { hasLiveNode } from '../data-dir/discovery.ts';
import { loadRetention } from '../data-dir/etcd-retention.ts';
import type { Roster } from '../data-dir/roster.ts';
import { type Finding, note, refusal, wrong } from './doctor-instance.ts';
import { checkEtcd } from './etcd-health.ts';

const STATUS_TIMEOUT_MS: Millis = 2_000;

/** Checks the space of the etcd that holds a swarm's log, and the swarm's compaction. Nothing for other swarms. */
export async function checkEngine(folder: SwarmFolder, roster: Roster): Promise<readonly Finding[]> {
  if (roster.engine === undefined) return [];
  const status = hasLiveNode(folder)
    ? await fetchClusterStatus(folder, 'doctor', STATUS_TIMEOUT_MS).catch(ifSwarmError)
    : undefined;
  const { error, health, rejection } = await checkEtcd(roster.engine, status?.etcd);
  const findings = health.warnings.map(({ advice, code, message: what }) => {
    return wrong({ about: code === 'COMPACTION_FAILED' ? 'etcd-compaction' : 'etcd-space', path: null, what, advice });
  });
  if (rejection !== undefined) {
    const advice = 'restart the instances with the new certificate; see docs/operations/etcd.md';
    findings.push(wrong({ about: 'etcd-access', path: null, what: rejection, advice }));
  }
  if (error !== undefined) {
    const advice = 'check etcd with "etcdctl endpoint status" and "etcdctl alarm list"';
    findings.push(
      note({ about: 'etcd-space', path: null, what: `cannot determine etcd space usage: ${error}`, advice }),
    );
  }
  return [...findings, ...checkRetention(folder, roster)];
}

function checkRetention(folder: SwarmFolder, roster: Roster): readonly Finding[] {
  try {
    loadRetention(folder, roster);
    return [];
  } catch (error) {
    const advice = 'no instance of this swarm can start until this is fixed';
    return [wrong(refusal(error, { about: 'etcd-compaction', path: folder.etcdRetention, advice }))];
  }
}
