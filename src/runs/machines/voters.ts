/** Lets the quorum manager spread the voters over the machines. */
import { setTimeout as delay } from 'node:timers/promises';
import { ifSwarmError } from '#base/errors/errors.ts';
import type { Millis } from '#base/values/ids.ts';
import { quorumManager } from '#siblings/quorum-manager/client.ts';
import type { Swarm } from '#swarm/port.ts';

export interface FaultTolerance {
  /** The number of failure domains among the members that can vote. By default, each machine is one domain. */
  readonly machines: number;
  /** How many of those domains may fail. */
  readonly survives: number;
}

/**
 * The number of machines from which the votes are spread. Two machines cannot tolerate the loss of either, so until
 * then the first one keeps its majority and can work alone.
 */
const MIN_MACHINES = 3;
const TIMEOUT_MS: Millis = 30_000;
const POLL_MS: Millis = 500;

/**
 * Turns on the automatic choice of voters, and applies the first changes now, because automatic ones wait for a minute.
 * Returns how many machines may then fail.
 */
export async function spreadVoters(client: Pick<Swarm, 'ask'>): Promise<FaultTolerance> {
  const manager = quorumManager(client);
  for (const deadline = performance.now() + TIMEOUT_MS; ; await delay(POLL_MS)) {
    const { members, policy, survivesDomains: survives } = await manager.status();
    const candidates = members.filter(({ reachable, transient, voter }) => reachable && (voter || !transient));
    const machines = new Set(candidates.flatMap(({ domain }) => domain ?? [])).size;
    const isKnown = candidates.every(({ domain }) => domain !== null);
    const isSettled = isKnown && (machines < MIN_MACHINES || (survives > 0 && policy.auto));
    if (isSettled || performance.now() > deadline) return { machines, survives: Math.max(0, survives) };
    if (machines < MIN_MACHINES) continue;
    if (!policy.auto) await manager.auto({ auto: true, strategy: 'fault-tolerance' });
    // New members must have been reachable for a moment, and the policy may make its own change meanwhile.
    await manager.apply().catch(ifSwarmError);
  }
}
