import { existsSync } from 'node:fs';
import { hasCode, isInputError, SwarmError } from '../../protocol/errors.ts';
import type { Millis, NodeId } from '../../protocol/ids.ts';
import { rmSync } from '../../shell/files.ts';
import { standingSwarm } from '../data-dir/discovery.ts';
import { replaceRetention } from '../data-dir/etcd-retention.ts';
import type { SwarmFolder } from '../data-dir/layout.ts';
import { createSwarmFolder, executorOf, loadRoster, type Roster } from '../data-dir/roster.ts';
import { adoptPreparedSecurity, giveBackSecurity, hasSecurity } from '../data-dir/security-folder.ts';
import { type ProjectFolder, prepareStateFolder } from '../data-dir/state-folder.ts';

/** The parts of a start that depend on the caller's options. */
export interface StartSteps {
  /** Plans a new swarm. `secured`: its instances will use TLS. */
  plan(swarm: { readonly secured: boolean }): Promise<Roster>;
  /** Throws if the options do not apply to an existing swarm. */
  checkUnchanged(): void;
  /** The etcd retention to store; undefined keeps the stored one. */
  retentionOf(swarm: Roster & { readonly isNew: boolean }): Millis | undefined;
  start(): Promise<unknown>;
  onWarning(message: string): void;
}

/** Creates the swarm unless it exists, checks it, and starts it. */
export async function prepareAndStart(project: ProjectFolder, steps: StartSteps): Promise<void> {
  const folder = standingSwarm(project);
  const isNew = !existsSync(folder.roster);
  let restoreRetention: () => void;
  if (!isNew) {
    await checkExisting(folder, steps);
    restoreRetention = replaceRetention(folder, steps.retentionOf({ ...loadRoster(folder), isNew }));
  } else {
    const secured = hasSecurity(project.state, folder);
    const roster = await steps.plan({ secured });
    const retentionMs = steps.retentionOf({ ...roster, isNew });
    prepareStateFolder(project.state);
    restoreRetention = replaceRetention(createSwarmFolder(folder.root, roster), retentionMs);
    if (project.shared !== undefined) {
      steps.onWarning(
        `this repository now has its own swarm. The swarm in ${project.shared}, which the first release shared between neighbouring repositories, is unchanged: use it with --dir, or copy its tasks with "raft-manager restore ${project.shared}"`,
      );
    }
  }
  adoptPreparedSecurity(project.state, folder);
  try {
    await steps.start();
  } catch (error) {
    // A failed command must not enable compaction, which deletes the history of other programs.
    restoreRetention();
    // Remove a swarm that never started, so that the next "up" is not bound to unusable options. Keep it if another
    // process started it.
    const isUnfit = isInputError(error) || hasNoLog(folder);
    if (isNew && !hasCode(error, 'ALREADY_RUNNING') && isUnfit) {
      giveBackSecurity(project.state, folder);
      rmSync(folder.root, { recursive: true, force: true });
    }
    throw error;
  }
}

/** Checks an existing swarm, and warns about problems that do not prevent it from starting. */
async function checkExisting(folder: SwarmFolder, steps: StartSteps): Promise<void> {
  const { checkMajority, checkWritable } = await import('./doctor.ts');
  const { checkAgentFile } = await import('./doctor-instance.ts');
  const { checkExecutor, createWorkforce } = await import('../../executors/registry.ts');
  // Checked first, because a later file system error would name a file but no remedy.
  const [problem] = checkWritable(folder.root);
  if (problem !== undefined) {
    throw new SwarmError('BAD_INPUT', `cannot use ${folder.root}: ${problem.what}; ${problem.advice}`);
  }
  steps.checkUnchanged();
  const roster = loadRoster(folder);
  // The swarm may still start: without some instances, or with members on other machines.
  const findings = [...checkMajority(folder, roster), ...roster.nodes.flatMap(checkAgentFile)];
  for (const { advice, instance, what } of findings) {
    steps.onWarning(`${instance === null ? '' : `${instance}: `}${what}; ${advice}`);
  }
  await checkExecutor(await createWorkforce(roster.nodes.map((node) => executorOf(roster, node))), process.env);
}

/** True if no instance has connected to the configured etcd, whose address may be wrong. */
function hasNoLog(folder: SwarmFolder): boolean {
  const { engine, nodes } = loadRoster(folder);
  return engine !== undefined && !nodes.some(({ id }) => existsSync(folder.origin(id as NodeId)));
}
