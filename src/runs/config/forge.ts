/** Reads what the project file says now about the forge, which a run may not have planned yet, or has planned otherwise. */
import { ifSwarmError } from '#base/errors/errors.ts';
import { type ForgeName, findForge } from '#integrations/forges.ts';
import type { RunContext } from '../record/context.ts';
import type { RunSettings } from '../record/settings.ts';
import { loadAllowedKeys } from './project-file.ts';

/** The `forge` of the project file, or else that of the remote. GitHub if neither can be read. */
export async function projectForge(context: Pick<RunContext, 'cwd' | 'environment'>): Promise<ForgeName> {
  const keys = await loadAllowedKeys(context).catch(ifSwarmError);
  return (await findForge({ forge: keys?.forge, repository: context.cwd }).catch(ifSwarmError))?.forge ?? 'github';
}

/** The `branchPrefix` of a run. One that was set in the project file since its start wins, so that a refused push can be repeated. */
export async function readBranchPrefix(
  context: Pick<RunContext, 'cwd' | 'environment'>,
  { besides, startKeys }: RunSettings,
): Promise<string | undefined> {
  const keys = await loadAllowedKeys(context).catch(ifSwarmError);
  const isEdited = keys !== undefined && keys.branchPrefix !== besides.project?.branchPrefix;
  return isEdited ? keys.branchPrefix : startKeys?.branchPrefix;
}
