/** Tells which forge a project uses before a run has planned its pull request, so that texts can use the forge's words. */
import { ifSwarmError } from '#base/errors/errors.ts';
import { type ForgeName, findForge } from '#integrations/forges.ts';
import type { RunContext } from '../record/context.ts';
import { loadAllowedKeys } from './project-file.ts';

/** The `forge` of the project file, or else that of the remote. GitHub if neither can be read. */
export async function projectForge(context: Pick<RunContext, 'cwd' | 'environment'>): Promise<ForgeName> {
  const keys = await loadAllowedKeys(context).catch(ifSwarmError);
  return (await findForge({ forge: keys?.forge, repository: context.cwd }).catch(ifSwarmError))?.forge ?? 'github';
}
