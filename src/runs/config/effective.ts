/** The value of every setting that new work would get, and where it comes from. */

import { ifBadInput } from '#base/errors/errors.ts';
import { admitTasks } from '#definitions/task-file/admit.ts';
import { overlay } from '#definitions/task-file/checks.ts';
import { KEYS, writeKeys } from '#definitions/task-file/fields.ts';
import {
  PROJECT_KEYS,
  type ProjectKey,
  type ProjectKeys,
  wantsPullRequest,
} from '#definitions/task-file/project-keys.ts';
import { openTasks } from '#definitions/task-file/source.ts';
import { ROLES } from '#domain/goal/goal.ts';
import { withoutSecret } from '#views/secrets.ts';
import type { RunContext } from '../record/context.ts';
import { detectClient } from './detect/client.ts';
import { detectCommands } from './detect/commands.ts';
import { detectsClient } from './executor-choice.ts';
import { findProjectFile, type ProjectFile, whyNotAllowed } from './project-file.ts';

export interface ConfigValue {
  /** The name of the setting. Each variable is a setting of its own: `env.NAME` or `envFrom.NAME`. */
  readonly key: string;
  /** The value as a file would have it, without secrets; null if it is not set. */
  readonly value: unknown;
  /** Where the value comes from. Only `plan` uses `detected` commands. */
  readonly source: 'task-file' | 'project-file' | 'detected' | 'default';
  /** The evidence for a detected value, or a description of the default. */
  readonly detail: string | null;
}

export interface EffectiveConfig {
  /** The project file, or null. If it is not allowed, `settings` are those that would apply if it were. */
  readonly projectFile: Pick<ProjectFile, 'path' | 'trust'> | null;
  readonly settings: readonly ConfigValue[];
  readonly warnings: readonly string[];
}

type Context = Pick<RunContext, 'cwd' | 'environment'>;

/** The defaults of `plan`, where they differ from those of a task file without the key. */
const PLAN_DEFAULTS: Partial<Record<ProjectKey, string>> = {
  into: 'the current branch',
  review: '{when: findings} after a second pass, or else true',
  secondPass: 'usually true',
  unfinished: 'skip',
  workspace: 'worktree',
};

function defaultText(key: ProjectKey, planDefault: string | undefined): string | null {
  if (key === 'sandbox') return 'auto in worktrees, otherwise off; an agent with your own file has its mode, or off';
  const text = KEYS[key].default?.replaceAll('`', '') ?? null;
  return planDefault === undefined ? text : `${planDefault} for "plan"; otherwise ${text}`;
}

/**
 * Lists the settings for new work, or for `taskFile` if one is given. Runs nothing from the repository.
 *
 * @throws SwarmError BAD_INPUT if a file is invalid.
 */
export async function effectiveConfig(context: Context, taskFile?: string): Promise<EffectiveConfig> {
  const file = await findProjectFile(context);
  const project = { ...file?.writtenKeys, ...file?.keys };
  const admitted =
    taskFile === undefined ? undefined : admitTasks(await openTasks({ path: taskFile }), { project: file?.keys });
  const inTaskFile = { ...admitted?.topLevel };
  // `true` keeps the agent of the project.
  for (const role of ROLES) if (inTaskFile[role] === true && project[role]) delete inTaskFile[role];
  const [values, overrides] = [valuesOf(overlay<ProjectKeys>(project, inTaskFile)), valuesOf(inTaskFile)];
  // `run` detects no commands.
  const choices = [
    ...(admitted === undefined || detectsClient(admitted) ? [await detectClient(context.environment)] : []),
    ...(admitted === undefined && !project.verify
      ? ((await detectCommands(context.cwd, context.environment).catch(ifBadInput)) ?? [])
      : []),
  ];
  const unsetSetting = (key: ProjectKey): ConfigValue => {
    const choice = choices.find(({ what }) => (what === 'client' ? 'executor' : what) === key);
    if (choice !== undefined) return { key, value: choice.value, source: 'detected', detail: choice.reason };
    const isPlanned = admitted === undefined && !(key === 'into' && wantsPullRequest(project));
    return {
      key,
      value: null,
      source: 'default',
      detail: defaultText(key, isPlanned ? PLAN_DEFAULTS[key] : undefined),
    };
  };
  const settings = PROJECT_KEYS.flatMap((name): ConfigValue[] => {
    const entries = [...values].filter(([key]) => key.split('.')[0] === name);
    if (entries.length === 0) return [unsetSetting(name)];
    return entries.map(([key, value]) => ({
      key,
      value,
      source: overrides.has(key) ? 'task-file' : 'project-file',
      detail: null,
    }));
  });
  return {
    projectFile: file === undefined ? null : { path: file.path, trust: file.trust },
    settings,
    warnings: [file?.warnings, admitted?.warnings, file && whyNotAllowed(file)].flatMap((texts) => texts ?? []),
  };
}

function valuesOf(keys: ProjectKeys): ReadonlyMap<string, unknown> {
  const { env = {}, envFrom = [], ...others } = writeKeys(PROJECT_KEYS, keys);
  const entries = [
    ...Object.entries(others),
    ...Object.entries(env).map(([name, value]) => [`env.${name}`, value] as const),
    ...envFrom.map((name) => [`envFrom.${name}`, `$${name}`] as const),
  ];
  return new Map(entries.map(([key, value]) => [key, typeof value === 'string' ? withoutSecret(key, value) : value]));
}
