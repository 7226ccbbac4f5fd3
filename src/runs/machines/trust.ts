/** Finds the files of the repository about which the user has yet to decide on a machine that invites or joins. */
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { ifGitRefuses, runGit } from '#base/shell/git.ts';
import { plain } from '#base/shell/plain-text.ts';
import { workingTreesAround } from '#base/state/state-layout.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { projectAgentFolders } from '#definitions/agents/places.ts';
import { scanAgents } from '#definitions/agents/registry.ts';
import type { HookSource } from '#definitions/hooks/trust.ts';
import { openTrustStore } from '#work/executors/trust/hook-policy.ts';
import { findProjectFile, loadProjectFile, type ProjectFile } from '../config/project-file.ts';
import type { RunContext } from '../record/context.ts';

type Caller = Pick<RunContext, 'cwd' | 'environment'>;

const AGENT_FOLDER = '.claude/agents';

/**
 * The paths of the project file and the valid agent files that are new, or have changed since they were allowed. A file
 * that the user has denied is left out even if it has changed, so that no answer for all files lifts the denial.
 *
 * @throws SwarmError BAD_INPUT for an invalid project file; DATA_DAMAGED if the decisions cannot be read.
 */
export async function undecidedFiles(caller: Caller): Promise<readonly string[]> {
  const store = openTrustStore();
  const project = await findProjectFile(caller);
  const isOpen = (verdict: string): boolean => verdict === 'unknown' || verdict === 'changed';
  const agents = (await agentFilesOfRepository(caller.cwd)).filter((file) => isOpen(store.check(file)));
  const paths = [...(project !== undefined && isOpen(project.trust) ? [project] : []), ...agents].map(
    ({ path }) => path,
  );
  const isDenied = (path: string): boolean =>
    store.list().some((one) => one.decision === 'denied' && one.path === realpathSync(path));
  return paths.filter((path) => !isDenied(path));
}

/** The repository's agent files: those that apply in `cwd`, and those that git tracks for tasks in other directories. */
async function agentFilesOfRepository(cwd: string): Promise<readonly HookSource[]> {
  const top = workingTreesAround(cwd)[0]?.top ?? cwd;
  const listing = ['ls-files', '-z', '--', `:(glob)**/${AGENT_FOLDER}/**`];
  const tracked = (await runGit(listing, { cwd: top }).catch(ifGitRefuses))?.stdout.split('\0').filter(Boolean) ?? [];
  const nested = tracked.map((path) => join(top, path.slice(0, path.indexOf(`${AGENT_FOLDER}/`)), AGENT_FOLDER));
  const files = new Map<string, HookSource>();
  // One scan for each directory, because a scan keeps only the first file with a name.
  for (const path of new Set([...projectAgentFolders(cwd), ...nested])) {
    for (const { definition } of (await scanAgents([{ owner: 'project', path }])).agents)
      files.set(realpathSync(definition.source.path), definition.source);
  }
  return [...files.values()];
}

/**
 * Loads the project file like `loadProjectFile`, but its messages give one command that allows all undecided files.
 * Agent files cause only a warning, because other machines can take their tasks.
 *
 * @throws SwarmError HOOK_DENIED unless the user has allowed the project file; otherwise as `undecidedFiles`.
 */
export async function loadTrustedProject(context: Caller & Pick<RunContext, 'warn'>): Promise<ProjectFile | undefined> {
  const [project, paths] = [await findProjectFile(context), await undecidedFiles(context)];
  const remedy = `raft-manager trust ${paths.map(shellWord).join(' ')}`;
  if (project !== undefined && paths.includes(project.path)) {
    const files = paths.length === 1 ? 'it' : 'it and the agent files';
    const problem = `${project.path} is new or has changed, and can run commands`;
    const message = `${problem}; the user must review ${files}, and run:\n  ${remedy}\nThen repeat this command`;
    throw new SwarmError('HOOK_DENIED', message, { file: project.path });
  }
  const file = await loadProjectFile(context);
  if (paths.length > 0) {
    context.warn(
      plain(`this machine takes no tasks for agent files that it does not trust; review them, and then run: ${remedy}`),
    );
  }
  return file;
}
