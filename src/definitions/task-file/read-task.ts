/** Reads the maps of a task file by the declarations of their keys. */

import { MAX_ENV_VARIABLES, MAX_WORK_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { YamlEntries, YamlValue } from '../agents/yaml.ts';
import { overlay, type TaskWorktreeKeys, worktreeStepsOf } from './checks.ts';
import {
  type CheckKey,
  type Fields,
  fieldOf,
  KEYS,
  type KeyName,
  keyNeedsWorktrees,
  MERGE_KEYS,
  pickFields,
  type StepKey,
  TASK_KEYS,
  type TaskDefaults,
  type TaskKey,
  WORKTREE_KEYS,
} from './fields.ts';
import { type Problem, quoted } from './problems.ts';
import { checkText, entriesOf, type Placed, readNames } from './values.ts';

/** A task with the places in the file for later checks. */
export interface PlacedTask {
  readonly spec: TaskSpec;
  /** Place of the id, or of the task when it has none. */
  readonly at: number;
  readonly dependsOn: readonly Placed[];
  readonly requires: readonly Placed[];
  /** The steps and checks of the task's worktree. Absent if the task has no worktree of its own. */
  readonly steps?: TaskWorktreeKeys;
}

/** A task whose worktree, if `steps` asks for one, has no branch yet. */
export type UnplacedTask = Pick<PlacedTask, 'spec' | 'steps'>;

/** Keys of an agent file that users expect in a task file. */
const OF_AGENT_FILES: readonly string[] = [
  ...['tools', 'allowedTools', 'disallowedTools', 'permissionMode'],
  ...['hooks', 'mcpServers', 'skills', 'effort', 'memory'],
];

/** Undefined if `value` is not a map. `what` names it in messages. */
export function readMap<Name extends KeyName>(
  value: YamlValue,
  { isInline, keys, what }: { readonly isInline?: boolean; readonly keys: readonly Name[]; readonly what: string },
  problems: Problem[],
): { readonly entries: YamlEntries; readonly fields: Fields<Name> } | undefined {
  const explain = (key: string): string | undefined => {
    if ([...MERGE_KEYS, 'assumptions', 'specification', 'tester', 'planner'].some((name) => name === key)) {
      return `\`${key}\` applies to the whole result, not to one task; set it at the top level, beside \`tasks\``;
    }
    if (key === 'agent') {
      return '`agent` applies to one task; set it in each task, or name the agent `coder` to give it every task';
    }
    if (OF_AGENT_FILES.includes(key)) {
      return `\`${key}\` belongs in an agent file, such as .claude/agents/coder.md; a task chooses one with \`agent\``;
    }
    const meant = keys.find((name) => KEYS[name].aliases?.includes(key));
    return meant && `unknown key ${quoted(key)} in ${what}; did you mean ${quoted(meant)}?`;
  };
  const entries = entriesOf(value, { explain, keys, what }, problems);
  if (entries === undefined) return undefined;
  const fields: Record<string, unknown> = {};
  for (const name of keys) {
    const entry = entries.get(name);
    if (entry === undefined) continue;
    const earlierCount = problems.length;
    const field = KEYS[name].type.read(entry, problems, entries);
    // At once, because readers skip items when there are many problems.
    if (isInline) problems.push(...problems.splice(earlierCount).filter(({ onlyInFiles }) => !onlyInFiles));
    if (field !== undefined) fields[fieldOf(name)] = field;
  }
  return { entries, fields: fields as Fields<Name> };
}

const SPEC_KEYS = TASK_KEYS.filter((name): name is Exclude<TaskKey, CheckKey | StepKey> => !KEYS[name].worktree);

/** Undefined if `value` is not a map. */
export function readTask(
  value: YamlValue,
  { defaults, isInline }: { readonly defaults: TaskDefaults; readonly isInline: boolean },
  problems: Problem[],
): PlacedTask | undefined {
  const map = readMap(value, { what: 'a task', keys: TASK_KEYS, isInline }, problems);
  if (map === undefined) return undefined;
  const { entries } = map;
  const { maxTurns: _maxTurns, model: _model, ...scriptDefaults } = defaults;
  const keys = overlay<Fields<TaskKey>>(entries.has('prompt') ? defaults : scriptDefaults, map.fields);
  const { acceptance: _acceptance, goal, id = '', workspace, ...fields } = pickFields(SPEC_KEYS, keys);
  const idEntry = entries.get('id');
  const at = idEntry?.value.kind === 'scalar' ? idEntry.value.at : value.at;
  if (keys.id === undefined)
    problems.push({ at: idEntry?.keyAt ?? at, message: 'this task has no `id`; add a unique one' });
  const prompt = promptOf(keys, entries, problems);
  if (!entries.has('prompt') && !entries.has('run')) {
    const task = id === '' ? 'this task' : `task ${quoted(id)}`;
    const message = `${task} has nothing to do; add \`run\` (a shell command) or \`prompt\` (instructions for a model)`;
    problems.push({ at, message });
  }
  if (hasTooManyVariables(keys) && !hasTooManyVariables(map.fields)) {
    const message = `with the inherited ones, \`env\` or \`envFrom\` has more than ${MAX_ENV_VARIABLES} variables; remove some`;
    problems.push({ at, message });
  }
  if (workspace !== 'worktree') rejectWorktreeKeys(entries, TASK_KEYS, problems);
  const spec: TaskSpec = {
    ...{ id, title: id, requires: [], priority: 'normal', dependsOn: [], env: {} },
    // Fails to compile if the log lacks the field of a key.
    ...(fields satisfies Partial<Pick<TaskSpec, keyof typeof fields>>),
    ...(prompt !== undefined && present({ goal, prompt })),
  };
  const places = { at, dependsOn: placedNames(entries, 'dependsOn'), requires: placedNames(entries, 'requires') };
  return { spec, ...places, ...(workspace === 'worktree' && { steps: worktreeStepsOf(keys) }) };
}

function hasTooManyVariables({ env = {}, envFrom = [] }: TaskDefaults): boolean {
  return Math.max(Object.keys(env).length, envFrom.length) > MAX_ENV_VARIABLES;
}

/**
 * Reports the first key in `entries` that needs a worktree. Call it for a map that applies to no task in a worktree;
 * `keys` are the keys that the map may have.
 */
export function rejectWorktreeKeys(entries: YamlEntries, keys: readonly KeyName[], problems: Problem[]): void {
  const name = WORKTREE_KEYS.find((key) => entries.has(key) && keys.includes(key));
  const entry = name && entries.get(name);
  if (entry !== undefined) problems.push({ at: entry.keyAt, message: keyNeedsWorktrees(entry.key) });
}

/** The problems of the list have been reported already. */
function placedNames(entries: YamlEntries, key: TaskKey): readonly Placed[] {
  const entry = entries.get(key);
  return entry === undefined ? [] : readNames(entry, { max: Number.POSITIVE_INFINITY }, []);
}

/** `prompt` followed by the acceptance criteria, so that the agent, a claimant and the reviewer all receive them. */
function promptOf(
  { acceptance: criteria = [], prompt }: Fields<TaskKey>,
  entries: YamlEntries,
  problems: Problem[],
): string | undefined {
  const entry = entries.get('acceptance');
  if (entry === undefined) return prompt;
  if (!entries.has('prompt')) {
    problems.push({ at: entry.keyAt, message: '`acceptance` applies only to a task with a `prompt`; remove it' });
  }
  if (prompt === undefined || criteria.length === 0) return prompt;
  const max = Math.max(0, MAX_WORK_CHARS - prompt.length);
  checkText({ at: entry.keyAt, text: withAcceptance('', criteria) }, { key: 'acceptance', max }, problems);
  return withAcceptance(prompt, criteria);
}

export function withAcceptance(prompt: string, criteria: readonly string[]): string {
  const list = criteria.map((text) => `- ${text.replaceAll('\n', '\n  ')}`).join('\n');
  return list === '' ? prompt : `${prompt.trimEnd()}\n\nAcceptance criteria:\n${list}`;
}
