/** What a new run takes from `raft-manager.yaml`. */
import { workingTreesAround } from '#base/state/state-layout.ts';
import type { TaskFile } from '#definitions/task-file/admit.ts';
import { writeKeys } from '#definitions/task-file/fields.ts';
import { PROJECT_FILE_NAME, PROJECT_KEYS, type ProjectKeys } from '#definitions/task-file/project-keys.ts';
import type { RunContext } from '../context.ts';
import { settingsOf } from '../host/settings.ts';
import { Catalog } from '../read/catalog.ts';
import { isFromTask } from '../submit/submit-checks.ts';
import { loadProjectFile } from './project-file.ts';

/**
 * Undefined without a project file. A run that a task starts has the keys that the task's run read at its start, except
 * that it stays on its machine and delivers nothing by itself.
 *
 * @throws SwarmError as `loadProjectFile`
 */
export async function projectKeysForRun(context: RunContext): Promise<ProjectKeys | undefined> {
  const { RAFT_MANAGER_RUN: parentId } = context.environment;
  const runs = parentId !== undefined && isFromTask(context) ? await new Catalog(context).runs() : [];
  const parent = runs.find(({ run }) => run.id === parentId);
  const settings = parent && settingsOf(context.project, parent.run);
  if (settings !== undefined && repositoryOf(settings.roster.workspace) === repositoryOf(context.cwd)) {
    const { into: _into, pr: _pr, follow: _follow, remote: _remote, ...keys } = settings.besides.project ?? {};
    return settings.besides.project && keys;
  }
  const file = await loadProjectFile(context);
  for (const warning of file?.warnings ?? []) context.warn(warning);
  return file?.keys;
}

function repositoryOf(directory: string): string | undefined {
  return workingTreesAround(directory)[0]?.home;
}

/** Names the keys of a run by their source: `settings from plan.yaml: verify; from raft-manager.yaml: into, agents`. */
export function sourcesText(
  file: TaskFile,
  {
    options,
    project,
  }: { readonly options: ProjectKeys & Partial<Record<'noInto' | 'noRemote', boolean>>; readonly project: ProjectKeys },
): string {
  const layers = [
    ['options', options],
    [file.origin.name, file.topLevel],
    [PROJECT_FILE_NAME, project],
  ] as const;
  const replaced = new Set(options.noInto ? ['into', ...(options.pr ? [] : ['pr', 'follow'])] : []);
  if (options.noRemote) replaced.add('remote');
  const parts = layers.flatMap(([source, keys]) => {
    const names = Object.keys(writeKeys(PROJECT_KEYS, keys)).filter((name) => !replaced.has(name));
    for (const name of names) if (name !== 'env' && name !== 'envFrom') replaced.add(name);
    return names.length === 0 && keys !== project ? [] : `from ${source}: ${names.join(', ') || 'none'}`;
  });
  return `settings ${parts.join('; ')}`;
}
