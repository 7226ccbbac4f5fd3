import type { Command } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { NodeJson } from '#swarm/client/status.ts';
import type { SnapshotTaken } from '#swarm/client/wire.ts';
import { EXIT } from '../../exit.ts';
import { type ReachOptions, withReach } from '../../options.ts';
import { clusterStatusOf, printResult, reachableFolder, withClient } from '../../reach.ts';

/** Takes snapshots now instead of when the log has grown long. */
export function defineSnapshot(command: Command): void {
  command
    .argument('[node]', 'node id')
    .addHelpText('after', '\nNodes take snapshots automatically as their log grows, so this command is\noptional.');
  withReach(command, 'raft-manager snapshot raft-manager-1').action(executeSnapshot);
}

type Taken = { readonly id: string } & (SnapshotTaken | { readonly error: string });

async function executeSnapshot(wanted: string | undefined, options: ReachOptions): Promise<void> {
  const folder = await reachableFolder(options);
  const { nodes } = await clusterStatusOf(folder);
  const chosen = wanted === undefined ? nodes.filter(({ role }) => role !== 'down') : [named(wanted, nodes)];
  if (chosen.length === 0) throw new SwarmError('NOT_RUNNING', 'no node is reachable; see "raft-manager status"');
  const taken = await Promise.all(chosen.map((node) => takeOne(folder, node, options.timeout)));
  printResult(options, taken, () => taken.map(told));
  if (taken.some((one) => 'error' in one)) process.exitCode = EXIT.failed;
}

function named(id: string, nodes: readonly NodeJson[]): NodeJson {
  const node = nodes.find((one) => one.id === id);
  if (node !== undefined) return node;
  const ids = nodes.map((one) => one.id).join(', ');
  throw new SwarmError('UNKNOWN_NODE', `unknown node ${id}; the nodes are ${ids}`);
}

async function takeOne(folder: SwarmFolder, { id, url }: NodeJson, timeoutMs: number): Promise<Taken> {
  if (url === null) return { id, error: 'node is down' };
  try {
    return { id, ...(await withClient({ folder, url }, (client) => client.snapshot(timeoutMs))) };
  } catch (error) {
    if (error instanceof SwarmError) return { id, error: error.message };
    throw error;
  }
}

function told(one: Taken): string {
  if ('error' in one) return `${one.id}: ${one.error}`;
  return `${one.id}: index ${one.index}, ${one.bytes} bytes, ${one.durationMs} ms`;
}
