import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { checkpointDocuments } from '#siblings/crdt-synchronizer/checkpoint-all.ts';
import { encodeBackup } from '#swarm/recovery/backup-file.ts';
import { createBackup, writeDurably } from '#swarm/recovery/create-backup.ts';
import { type ReachOptions, withReach } from '../../options.ts';
import { packageVersion } from '../../own-package.ts';
import { OPERATOR, printResult, reachableFolder } from '../../reach.ts';
import { taskCounts } from '../../view/status.ts';

/** Writes the state of a running swarm to one file. */
export function defineBackup(command: Command): void {
  command
    .argument('<file>', 'output file; must not exist')
    .option('--force', 'overwrite the file if it exists')
    .addHelpText(
      'after',
      `
The backup contains everything that was acknowledged before the command started.
It requires a running instance on this machine.`,
    );
  withReach(command, 'raft-manager backup swarm-2026-11-23.backup').action(executeBackup);
}

async function executeBackup(file: string, options: ReachOptions & { readonly force?: true }): Promise<void> {
  const path = resolve(file);
  if (existsSync(path) && options.force !== true) {
    throw new SwarmError('BAD_INPUT', `${path} already exists; specify another file, or use --force to overwrite`);
  }
  const folder = await reachableFolder(options);
  const { backup, documents, missing } = await createBackup({
    folder,
    name: OPERATOR,
    version: packageVersion(),
    timeoutMs: options.timeout,
    checkpointDocuments,
  });
  const bytes = await encodeBackup(backup);
  await writeDurably(path, bytes);
  const { last, tasks, blobs } = backup;
  const result = {
    file: path,
    bytes: bytes.length,
    ...last,
    tasks,
    blobs: blobs.size,
    documents,
    missingBlobs: missing,
  };
  printResult(options, result, () => [
    `${path}: ${bytes.length} bytes, index ${last.index}, ${taskCounts(tasks)}`,
    ...(missing.length === 0
      ? []
      : [`${missing.length} checkpoints were not found on this machine; their tasks will restart from the beginning`]),
  ]);
}
