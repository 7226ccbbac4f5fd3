import type { Command } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { majority } from '#base/protocol/state.ts';
import { compareNodes, type Verdict } from '#swarm/server/auditor.ts';
import { EXIT } from '../../exit.ts';
import { type ReachOptions, withReach } from '../../options.ts';
import { packageVersion } from '../../own-package.ts';
import { clusterStatusOf, printResult, reachableFolder, tableLines, withSwarm } from '../../reach.ts';
import type { Column } from '../../view/table.ts';

/** Checks that all nodes have the same state. */
export function defineVerify(command: Command): void {
  command
    .option('--quick', 'compare the incremental state hashes (default)')
    .option('--full', 'make every node rehash its entire state and reread its snapshot')
    .addHelpText('after', '\nExit codes: 1 a node differs or is corrupt (the output names it), 3 no quorum.');
  withReach(command, 'raft-manager verify --full').action(executeVerify);
}

interface VerifyOptions extends ReachOptions {
  readonly quick?: true;
  readonly full?: true;
}

const COLUMNS: readonly Column<Verdict>[] = [
  { title: 'NODE', value: ({ id }) => id, least: 12 },
  {
    title: 'VERDICT',
    value: ({ verdict }) => verdict,
    style: ({ verdict }) => (verdict === 'equal' ? undefined : 'red'),
  },
  { title: 'HASH', value: ({ stateHash }) => stateHash ?? '-' },
  { title: 'REASON', value: ({ why }) => why },
];

/** Appends a checkpoint to the log, and compares the state of all nodes at its index. */
async function executeVerify(options: VerifyOptions): Promise<void> {
  if (options.quick && options.full) {
    throw new SwarmError('BAD_INPUT', '--quick and --full are mutually exclusive');
  }
  const full = options.full === true;
  const { index } = await withSwarm(options, (client) => client.execute({ kind: 'checkpoint', full }));
  const folder = await reachableFolder(options);
  const { nodes } = await clusterStatusOf(folder);
  const asked = { folder, nodes, version: packageVersion(), timeoutMs: options.timeout };
  const verdicts = await compareNodes(asked, { index, full });
  const equal = verdicts.filter(({ verdict }) => verdict === 'equal').length;
  printResult(options, { index, full, nodes: verdicts }, () => [
    ...tableLines(verdicts, COLUMNS),
    `${equal} of ${verdicts.length} members match at index ${index}`,
  ]);
  process.exitCode = exitOf(verdicts);
}

/** Nodes that do not answer prove nothing: a majority has to be equal. */
export function exitOf(verdicts: readonly Pick<Verdict, 'verdict'>[]): number {
  const count = (kind: Verdict['verdict']): number => verdicts.filter(({ verdict }) => verdict === kind).length;
  if (count('differs') + count('damaged') > 0) return EXIT.failed;
  return count('equal') < majority(verdicts.length) ? EXIT.unreachable : EXIT.ok;
}
