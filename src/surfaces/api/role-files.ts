import { isDeepStrictEqual } from 'node:util';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { loadRoster, updateRoster } from '#swarm/data-dir/roster.ts';
import { withRoleFiles } from '#swarm/hosting/role-files.ts';

/** Resolves the default agents of a folder whose instances are about to start in this process, as `up` does. */
export async function refreshRoleFiles(folder: SwarmFolder, onTrouble?: (trouble: unknown) => void): Promise<void> {
  const before = loadRoster(folder);
  const warn = onTrouble ?? ((text: string) => process.emitWarning(text));
  const roster = await withRoleFiles(before, { environment: process.env, warn });
  if (!isDeepStrictEqual(roster, before)) updateRoster(folder, roster);
}
