/** How all surfaces name the machines of a swarm and of a run. */

import { otherMachine } from '#base/shell/machine-name.ts';
import type { RunJson } from '#domain/run/run.ts';

interface Placed {
  readonly machine?: string | undefined;
}

/** `4 agents on beta, 1 agent on gamma` */
export function agentsByMachine(instances: readonly Placed[]): string {
  const counts = new Map<string, number>();
  for (const { machine = 'an unknown machine' } of instances) counts.set(machine, (counts.get(machine) ?? 0) + 1);
  return [...counts]
    .sort(([one], [other]) => one.localeCompare(other))
    .map(([machine, count]) => `${count} ${count === 1 ? 'agent' : 'agents'} on ${machine}`)
    .join(', ');
}

/** `builder.12 on beta` for an attempt on another machine; otherwise only the agent. */
export function agentAndMachine({ agent, machine }: Placed & { readonly agent: string }): string {
  return otherMachine(machine) === undefined ? agent : `${agent} on ${machine}`;
}

/** Explains why the transcript of an attempt is not on this machine. */
export function missingTranscriptText({ machine }: Placed): string {
  return otherMachine(machine) === undefined
    ? 'the attempt ran on another machine or was claimed, or its transcript has expired'
    : `the attempt ran on ${machine}, which has its transcript`;
}

/** Why a shared run without a host does not land. */
export function lostHostText({ id, sharing, state }: Pick<RunJson, 'id' | 'sharing' | 'state'>): string {
  const meanwhile = state === 'running' ? ', and other machines continue its tasks' : '';
  return `its host on ${sharing?.host} is gone${meanwhile}; to land it, run "raft-manager runs resume ${id}" on any member`;
}

/**
 * Says that this machine's agents are down, and how to start them; the swarm may still be running on other machines.
 * `command` is how the user invokes this program.
 */
export function agentsDownText(command = 'raft-manager'): string {
  return `the agents of this machine are down; start them with "${command} up"`;
}

/** Said wherever a machine is added. */
export const TRUST_NOTICE =
  "Members run each other's commands: any machine of a swarm can run any command as your user on all the others, and can read every task. Join only machines that you trust.";
