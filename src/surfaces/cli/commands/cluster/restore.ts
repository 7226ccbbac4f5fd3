import { resolve } from 'node:path';
import type { Command } from 'commander';
import { moveRunsOut } from '#runs/host/move-out.ts';
import { type CompactOptions, chooseRetention } from '#swarm/data-dir/etcd-retention.ts';
import { restoreSwarm } from '#swarm/recovery/restore.ts';
import { compactOption } from '../../compact-etcd.ts';
import { warn } from '../../exit.ts';
import { collect, engineOption, type PlaceOptions, readGiven, withPlace } from '../../options.ts';
import { printResult } from '../../reach.ts';
import { taskCounts } from '../../view/status.ts';

/** Creates a new swarm from a backup. */
export function defineRestore(command: Command): void {
  command
    .argument('<file>', 'backup file, or an untrusted state directory')
    .option('--agent-file <file>', 'new location of an agent file that has moved since the backup; repeatable', collect)
    .addOption(engineOption())
    .addOption(compactOption())
    .option('--dry-run', 'validate the backup and show what would be done')
    .addHelpText(
      'after',
      `
The new swarm has a new id, so instances of the old swarm cannot join it by
mistake. Tasks that were running at the time of the backup are reassigned.

From a state directory that came with a repository, only the tasks are restored.
The swarm stays paused until you have inspected them and run
"raft-manager swarm resume". The directory is moved to
before-recovery-1 in the new state directory, and removed from the git index.`,
    );
  withPlace(
    command,
    'raft-manager restore swarm-2026-11-23.backup && raft-manager up',
    'raft-manager restore .raft-manager && raft-manager up',
  ).action(executeRestore);
}

interface RestoreOptions extends PlaceOptions, CompactOptions {
  readonly agentFile?: readonly string[];
  readonly dryRun?: true;
  readonly engine?: string;
}

async function executeRestore(file: string, options: RestoreOptions): Promise<void> {
  const path = resolve(file);
  const { createdAt, initialState, isFolder, root, roster } = await restoreSwarm(path, {
    where: { dir: options.dir },
    agentFiles: options.agentFile ?? [],
    engine: options.engine,
    dryRun: options.dryRun === true,
    read: (source) => readGiven(source, 'backup'),
    retentionOf: (planned) => chooseRetention(options, { ...planned, isNew: true }),
    moveRunsOut,
  });
  if (initialState.incomplete !== undefined) warn(`${path}: ${initialState.incomplete.message}`);
  const { index } = initialState.last;
  const tasks = initialState.machine.counts;
  const ids = roster.nodes.map(({ id }) => id);
  const result = { restored: options.dryRun !== true, clusterId: roster.clusterId, index, instances: ids };
  printResult(options, { ...result, tasks, createdAt }, () => [
    `${path}: created ${createdAt}, index ${index}, ${taskCounts(tasks)}`,
    options.dryRun
      ? `would create a swarm of ${ids.join(', ')} in ${root}`
      : `created a swarm of ${ids.join(', ')} in ${root}; start it with "raft-manager up"`,
    ...(isFolder ? [PAUSED] : []),
  ]);
}

const PAUSED =
  'the swarm is paused; inspect its tasks with "raft-manager task list", then run "raft-manager swarm resume"';
