import { Command } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { type Configuration, members } from '#base/protocol/state.ts';
import type { NodeId } from '#base/values/ids.ts';
import type { ClusterStatus } from '#swarm/client/status.ts';
import {
  applyChange,
  type Changed,
  type MembershipAccess,
  promoteOnceReady,
  withCoordinator,
} from '#swarm/members/change-members.ts';
import type { MembershipRequest } from '#swarm/members/membership.ts';
import { type ReachOptions, withReach } from '../../options.ts';
import { packageVersion } from '../../own-package.ts';
import { OPERATOR, printResult, reachableFolder, tableLines } from '../../reach.ts';
import type { Column } from '../../view/table.ts';

/** Lists voters and learners, and changes them through the coordinator's log. */
export function defineMembers(command: Command): void {
  command.addHelpText(
    'after',
    `
All nodes in one command are changed in a single step. Changing more than one
voter uses joint consensus, which needs a majority of both the old and the new
voters. One voter can run alone; three tolerate one failure, and five tolerate
two. Two voters tolerate no failure.

A change that is already in effect is not an error.
Exit codes: 1 the change is not possible now, 2 unknown node, 3 no quorum.

Examples:
  raft-manager members list
  raft-manager members promote builder.31 builder.44
  raft-manager members replace raft-manager-2 builder.31`,
  );
  const list = new Command('list').description('list the members known to the coordinator');
  command.addCommand(withReach(list, 'raft-manager members list').action(listMembers));
  for (const { kind, description } of CHANGES) {
    const bare = new Command(kind).description(description).argument('<ids...>', 'node ids');
    const one = change(bare, `raft-manager members ${kind} builder.31`);
    if (kind === 'add') one.option('--voter', 'promote the nodes to voters once they have caught up');
    one.action((ids: readonly string[], options: ChangeOptions) => changeMembers({ kind, ids }, options));
    command.addCommand(one);
  }
  command.addCommand(
    change(
      new Command('replace')
        .description('replace one member with another in a single step')
        .argument('<old>', 'id of the member to remove')
        .argument('<new>', 'id of the node that replaces it as voter or learner'),
      'raft-manager members replace raft-manager-2 builder.31',
    ).action((former: string, next: string, options: ChangeOptions) =>
      changeMembers({ kind: 'replace', former, next }, options),
    ),
  );
}

const CHANGES = [
  { kind: 'add', description: 'add previously removed nodes on this machine back as learners' },
  { kind: 'promote', description: 'promote learners to voters' },
  { kind: 'demote', description: 'demote voters to learners' },
  { kind: 'remove', description: 'remove nodes from the swarm and stop their processes' },
] as const;

function change(command: Command, example: string): Command {
  return withReach(command, example).option(
    '--force',
    'apply the change even if it causes quorum loss, or promotes a node that is down or behind',
  );
}

interface ChangeOptions extends ReachOptions {
  readonly force?: true;
  readonly voter?: true;
}

interface MemberRow {
  readonly id: string;
  readonly part: 'voter' | 'learner' | 'joining' | 'leaving' | 'none';
  readonly role: string;
  readonly mode: string | null;
  readonly matchIndex: number | null;
  readonly lag: number | null;
  readonly url: string | null;
}

const COLUMNS: readonly Column<MemberRow>[] = [
  { title: 'MEMBER', value: ({ id }) => id, least: 12 },
  { title: 'TYPE', value: ({ part }) => part },
  { title: 'ROLE', value: ({ role }) => role, style: ({ role }) => (role === 'down' ? 'red' : undefined) },
  { title: 'MODE', value: ({ mode }) => mode ?? '-' },
  { title: 'MATCH', value: ({ matchIndex }) => String(matchIndex ?? '-'), align: 'right' },
  { title: 'LAG', value: ({ lag }) => String(lag ?? '-'), align: 'right' },
  { title: 'URL', value: ({ url }) => url ?? '-' },
];

async function listMembers(options: ReachOptions): Promise<void> {
  await withCoordinator(accessOf(options), async (_client, clusterStatus) => showMembers(clusterStatus, options));
}

/** Changes the membership in one step. A change that is already in effect is not an error. */
export async function changeMembers(request: MembershipRequest, options: ChangeOptions): Promise<void> {
  const access = { ...accessOf(options), force: options.force === true };
  const changed = await applyChange(request, access);
  if (request.kind === 'add' && options.voter === true) {
    const promoted = await promoteOnceReady(request.ids, access);
    printChange({ ...promoted, changes: [...changed.changes, ...promoted.changes] }, options);
  } else printChange(changed, options);
}

function printChange({ changes, configuration }: Changed, options: ChangeOptions): void {
  const { voters, learners } = configuration;
  const changed = changes.length > 0;
  printResult(options, { changed, voters, learners }, () => [
    `${changed ? '' : 'no change: '}voters ${voters.join(', ')}; learners ${learners.join(', ') || 'none'}`,
    ...(voters.length === 2 ? ['two voters cannot tolerate a failure'] : []),
  ]);
}

function showMembers({ configuration, nodes, coordinator, term }: ClusterStatus, options: ReachOptions): void {
  const rows = nodes.map(({ id, role, progress, url }): MemberRow => {
    const { mode = null, matchIndex = null, lag = null } = progress ?? {};
    return { id, part: partOf(id as NodeId, configuration), role, mode, matchIndex, lag, url };
  });
  printResult(options, { coordinator, term, configuration, members: rows }, () => tableLines(rows, COLUMNS));
}

function partOf(id: NodeId, config: Configuration): MemberRow['part'] {
  const { voters, votersOutgoing } = config;
  const isJoining = votersOutgoing.length > 0 && !votersOutgoing.includes(id);
  if (voters.includes(id)) return isJoining ? 'joining' : 'voter';
  if (votersOutgoing.includes(id)) return 'leaving';
  return members(config).includes(id) ? 'learner' : 'none';
}

/** Transfers leadership to another voter. */
export function defineTransfer(command: Command): void {
  command.argument('[node]', 'id of the voter to transfer leadership to');
  withReach(command, 'raft-manager transfer raft-manager-2').action(executeTransfer);
}

async function executeTransfer(node: string | undefined, options: ReachOptions): Promise<void> {
  await withCoordinator(accessOf(options), async (client, { coordinator, nodes }) => {
    if (node !== undefined && !nodes.some(({ id, voter }) => id === node && voter)) {
      const voters = nodes.filter(({ voter }) => voter).map(({ id }) => id);
      throw new SwarmError('BAD_INPUT', `${node} is not a voter; the voters are ${voters.join(', ')}`);
    }
    const isAlready = node === coordinator;
    const next = isAlready ? coordinator : await client.transfer(node);
    const words = isAlready
      ? `${node} is already the coordinator`
      : `transferred leadership from ${coordinator} to ${next}`;
    printResult(options, { changed: !isAlready, coordinator: next, former: coordinator }, words);
  });
}

function accessOf(options: ReachOptions): MembershipAccess {
  const identity = { name: OPERATOR, version: packageVersion() };
  return { locate: () => reachableFolder(options), identity, timeoutMs: options.timeout };
}
