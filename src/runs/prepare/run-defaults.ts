/** What a new run takes from `raft-manager.yaml`. */
import { isDeepStrictEqual } from 'node:util';
import { workingTreesAround } from '#base/state/state-layout.ts';
import type { TaskFile } from '#definitions/task-file/admit.ts';
import { writeKeys } from '#definitions/task-file/fields.ts';
import { PROJECT_FILE_NAME, PROJECT_KEYS, type ProjectKeys } from '#definitions/task-file/project-keys.ts';
import { TOP_DIRECTORY } from '#domain/task/directory.ts';
import { loadProjectFile } from '../config/project-file.ts';
import { Catalog } from '../read/catalog.ts';
import type { RunContext } from '../record/context.ts';
import { settingsOf } from '../record/settings.ts';
import { isFromTask } from '../submit/submit-checks.ts';

/**
 * The keys of the project file for a new run; undefined without a project file. A run that a task starts has the keys
 * that the task's run read at its start, except that it stays on its machine and delivers nothing by itself.
 *
 * @throws SwarmError as `loadProjectFile`
 */
export async function projectKeysForRun(context: RunContext): Promise<ProjectKeys | undefined> {
  const { RAFT_MANAGER_RUN: parentId } = context.environment;
  const runs = parentId !== undefined && isFromTask(context) ? await new Catalog(context).runs() : [];
  const parent = runs.find(({ run }) => run.id === parentId);
  const settings = parent && settingsOf(context.project, parent.run);
  if (settings !== undefined && repositoryOf(settings.roster.workspace) === repositoryOf(context.cwd)) {
    const {
      into: _into,
      pr: _pr,
      prPerItem: _perItem,
      follow: _follow,
      remote: _remote,
      ...keys
    } = settings.besides.project ?? {};
    return settings.besides.project && keys;
  }
  const file = await loadProjectFile(context);
  for (const warning of file?.warnings ?? []) context.warn(warning);
  return file?.keys;
}

function repositoryOf(directory: string): string | undefined {
  return workingTreesAround(directory)[0]?.home;
}

/** The values that a project file has without stating them. */
const IMPLIED_KEYS: Readonly<Record<string, unknown>> = { workspace: 'worktree', directory: TOP_DIRECTORY };

interface Sources {
  readonly options: ProjectKeys & Partial<Record<'noInto' | 'noRemote', boolean>>;
  readonly project: ProjectKeys;
}

/**
 * Names the keys of the project file that a run replaces, each with the source of its value:
 * `overriding raft-manager.yaml: verify (plan.yaml), into (options)`. Undefined if the whole file applies.
 */
export function overridesText(file: TaskFile, { options, project }: Sources): string | undefined {
  const removed = {
    ...(options.noInto && { into: false, ...(!options.pr && { pr: false, prPerItem: false, follow: false }) }),
    ...(options.noRemote && { remote: false }),
  };
  const layers: readonly (readonly [string, Readonly<Record<string, unknown>>])[] = [
    ['options', { ...writeKeys(PROJECT_KEYS, options), ...removed }],
    [file.origin.name, writeKeys(PROJECT_KEYS, file.topLevel)],
  ];
  // Variables are combined by name.
  const { env: _env, envFrom: _envFrom, ...defaults } = writeKeys(PROJECT_KEYS, project);
  const overrides = Object.entries(defaults).flatMap(([name, value]) => {
    const [source, keys] = layers.find(([, layer]) => name in layer) ?? [];
    if (keys === undefined || IMPLIED_KEYS[name] === value) return [];
    // `true` keeps the agent that the project names.
    const isKept = isDeepStrictEqual(keys[name], value) || (keys[name] === true && value !== false);
    return isKept ? [] : `${name} (${source})`;
  });
  return overrides.length === 0 ? undefined : `overriding ${PROJECT_FILE_NAME}: ${overrides.join(', ')}`;
}
