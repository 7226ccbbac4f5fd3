/** Turns the tasks of any surface into those of the log. */

import { basename } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { RunGoal } from '#domain/goal/goal.ts';
import { addedPaths, sandboxSpecOf } from '#domain/task/sandbox.ts';
import type { YamlEntries, YamlEntry, YamlValue } from '../agents/yaml.ts';
import { overlay } from './checks.ts';
import type { Cut } from './cut-text.ts';
import { FILE_KEYS, type Fields, type FileKey, namesOf, pickFields, SHARED_KEYS, type TaskDefaults } from './fields.ts';
import { FILE_ONLY } from './file-keys.ts';
import { unknownCoverage } from './goal-keys.ts';
import { checkGraph } from './graph.ts';
import { describe, MAX_TOLD, type Positions, type Problem, quoted, refuse, whileFew } from './problems.ts';
import {
  keysForExecutor,
  PROJECT_FILE_NAME,
  PROJECT_KEYS,
  type ProjectKeys,
  skippedCheckWarnings,
} from './project-keys.ts';
import { type PlacedTask, readMap, readTask, rejectWorktreeKeys } from './read-task.ts';
import { runGoalOf } from './run-goal.ts';
import { reject } from './values.ts';

/** The content of a task file, with the position of each value. */
export interface TaskInput extends Positions {
  /** Undefined after a syntax error. */
  readonly root: YamlValue | undefined;
  /** Found while the input was made. */
  readonly problems?: readonly Problem[];
  readonly cuts?: readonly Cut[];
  /** The hash of the text, if the input has one. */
  readonly sha256?: string;
  /** The id in the comment of a plan. */
  readonly planId?: string | undefined;
  /** The keys whose commands were detected, by the comment of a plan. */
  readonly detected?: readonly string[] | undefined;
  /** Present for a list of inline tasks, whose positions are their indexes: the fields that each has as the log does. */
  readonly logFields?: readonly Partial<TaskSpec>[];
}

/**
 * What the user has said besides the file: `given` wins over the top level of the file, that over `project`, and that over
 * `otherwise`. A given `review: false` or sandbox also wins over the tasks' own values. `tester` is an option too.
 */
export interface KeySources extends Fields<'tester'> {
  readonly given?: TaskDefaults;
  readonly project?: ProjectKeys | undefined;
  readonly otherwise?: TaskDefaults;
  /** Ids of tasks outside the file that its tasks may depend on. `any`: they are not known yet. */
  readonly known?: readonly string[] | 'any';
}

/** The keys that apply to a run as a whole. */
type RunFields = Fields<Exclude<keyof typeof FILE_ONLY, '$schema' | 'tasks'>>;

export interface TaskFile extends RunFields {
  readonly tasks: readonly TaskSpec[];
  /** Absent without `criteria`, `assumptions`, `title` and `specification`. */
  readonly runGoal?: RunGoal;
  /** What applies to tasks without their own values: the keys of the file, combined with `sources`. */
  readonly defaults: TaskDefaults;
  /** The settings that the file itself has. */
  readonly topLevel: ProjectKeys;
  readonly hasProjectFile: boolean;
  /** Warnings about text that is valid, but probably not read as intended: `file:line:column: problem; remedy`. */
  readonly warnings: readonly string[];
  /** The places in the file, for reporting errors that depend on the swarm; see `checkCapabilities` and `checkWork`. */
  readonly origin: Positions &
    Pick<TaskInput, 'detected' | 'planId' | 'sha256'> & { readonly tasks: readonly PlacedTask[] };
}

/**
 * Validates tasks and applies their defaults. The ids and dependencies of inline tasks are left to the log.
 *
 * @throws SwarmError BAD_INPUT with one line for each problem: `name:line:column: problem; remedy`, also in
 *   `details.problems`; or for inline tasks `tasks[INDEX]: problem; remedy`, also in `details.faults`.
 */
export function admitTasks(input: TaskInput, sources: KeySources = {}): TaskFile {
  const { given = {}, known = [], otherwise = {} } = sources;
  const { cuts = [], detected, logFields, name, place, planId, root, sha256 } = input;
  const isInline = logFields !== undefined;
  const problems = [...(input.problems ?? [])];
  const { entries, fields = {} } = (root && readTopLevel(root, name, problems)) ?? {};
  const project = keysForExecutor(sources.project ?? {}, fields.executor);
  const {
    $schema: _forEditors,
    tasks: items = [],
    ...runFields
  } = pickFields(namesOf(FILE_ONLY), { ...project, ...fields });
  const defaults = withOptions(overlay(withProject(otherwise, project), pickFields(SHARED_KEYS, fields)), given);
  const tasks = Array.from(isInline ? items : whileFew(problems, items), (item, index) => {
    const task = readTask(item, { defaults, isInline }, problems);
    return task === undefined ? [] : withOverrides(task, given, logFields?.[index]);
  }).flat();
  const areAllShared = tasks.length > 0 && tasks.every(({ steps }) => steps === undefined);
  // The planner works in a checkout of the result, which only tasks in worktrees have.
  const runGoal = runGoalOf({ ...fields, ...defaults, ...(areAllShared && { planner: false }) }, sources);
  if (isInline) refuseInline(problems);
  else {
    checkHostsAllowed(tasks, { given, project }, problems);
    checkPathsAllowed(tasks, { given, project }, problems);
    checkWebhookAllowed(entries?.get('notify'), { ...project, ...given }, problems);
    if (entries !== undefined && areAllShared) checkWithoutWorktrees(entries, runGoal, problems);
    checkGraph(tasks, { known, place }, problems);
    addEmptyCuts(cuts, problems);
    refuse(input, problems);
  }
  const sharedIds = tasks.flatMap(({ spec, steps }) => ((steps ?? spec.worktree) === undefined ? spec.id : []));
  const ids = tasks.map(({ spec }) => spec.id);
  const uncovered = known === 'any' ? [] : unknownCoverage(entries?.get('criteria'), [...ids, ...known]);
  const warnings = [...describe(input, [...cuts, ...uncovered]).lines, ...skippedCheckWarnings(project, sharedIds)];
  const topLevel = pickFields(PROJECT_KEYS, fields);
  return {
    ...runFields,
    ...present({ runGoal }),
    tasks: tasks.map(({ spec }) => spec),
    defaults,
    topLevel,
    hasProjectFile: sources.project !== undefined,
    warnings,
    origin: { name, place, tasks, ...present({ detected, planId, sha256 }) },
  };
}

function readTopLevel(root: YamlValue, name: string, problems: Problem[]): ReturnType<typeof readMap<FileKey>> {
  const remedy =
    basename(name) === PROJECT_FILE_NAME
      ? 'the settings of a project apply by themselves, so specify a task file'
      : 'start with `tasks:` followed by a list of tasks';
  if (root.kind === 'empty') return reject(root, `the file is empty; ${remedy}`, problems);
  const map = readMap(root, { what: 'a task file', keys: FILE_KEYS }, problems);
  if (map?.entries.has('tasks') === false) reject(root, `missing \`tasks\`; ${remedy}`, problems);
  return map;
}

function checkWithoutWorktrees(entries: YamlEntries, goal: RunGoal | undefined, problems: Problem[]): void {
  rejectWorktreeKeys(entries, FILE_KEYS, problems);
  const criteria = entries.get('criteria');
  const message =
    '`criteria` are checked on the merged work of tasks in worktrees; add `workspace: worktree`, or `tester: false`';
  if (criteria && goal?.tester) problems.push({ at: criteria.keyAt, message });
}

/** A default of the project does not lift the `strict` of an agent file. */
function withProject(otherwise: TaskDefaults, project: ProjectKeys): TaskDefaults {
  const defaults = overlay(otherwise, pickFields(SHARED_KEYS, project));
  return otherwise.sandbox === 'strict' ? { ...defaults, sandbox: 'strict' } : defaults;
}

/** The options `model` and `maxTurns` configure the workers, so they apply once the file's values are removed. */
function withOptions(inFile: TaskDefaults, given: TaskDefaults): TaskDefaults {
  const defaults = { ...overlay(inFile, given) };
  for (const key of ['maxTurns', 'model'] as const) if (given[key] !== undefined) delete defaults[key];
  return defaults;
}

/** Applies what wins over the keys of a task. The sandbox of the options does, so that no file can widen it. */
function withOverrides({ steps, ...task }: PlacedTask, given: TaskDefaults, logFields?: Partial<TaskSpec>): PlacedTask {
  const spec = { ...task.spec, ...logFields, ...sandboxSpecOf(given) };
  if (steps === undefined || spec.worktree !== undefined) return { ...task, spec };
  const { review: _review, ...unreviewed } = steps;
  return { ...task, spec, steps: given.review === false ? unreviewed : steps };
}

/** A user who asks for `strict` in the options has not allowed the hosts that a task file lists. */
function checkHostsAllowed(
  tasks: readonly PlacedTask[],
  { given = {}, project }: KeySources,
  problems: Problem[],
): void {
  if (given.sandbox !== 'strict' || given.sandboxHosts !== undefined) return;
  const task = tasks.find(({ spec }) => spec.sandboxHosts?.some((host) => !project?.sandboxHosts?.includes(host)));
  if (task === undefined) return;
  const flags = (task.spec.sandboxHosts ?? []).map((host) => quoted(`--sandbox-host ${host}`)).join(', ');
  const message = `task ${quoted(task.spec.id)} has \`sandboxHosts\`, which a file cannot add to --sandbox strict; remove the key, or allow the hosts with ${flags}`;
  problems.push({ at: task.at, message, widensSandbox: true });
}

/** A user who asks for `strict` in the options has not allowed the paths that a task file lists. */
function checkPathsAllowed(
  tasks: readonly PlacedTask[],
  { given = {}, project }: KeySources,
  problems: Problem[],
): void {
  if (given.sandbox !== 'strict' || given.sandboxPaths !== undefined) return;
  const task = tasks.find(({ spec }) => addedPaths(spec, project).length > 0);
  if (task === undefined) return;
  const message = `task ${quoted(task.spec.id)} has \`sandboxPaths\`, which a task file cannot add to --sandbox strict; remove the key, or move it to ${PROJECT_FILE_NAME} and start a new run`;
  problems.push({ at: task.at, message, widensSandbox: true });
}

/** Notifications contain the output of tasks, which `strict` keeps from hosts that the user has not allowed. */
function checkWebhookAllowed(notify: YamlEntry | undefined, { sandbox }: TaskDefaults, problems: Problem[]): void {
  if (sandbox !== 'strict' || notify?.value.kind !== 'scalar') return;
  if (notify.value.value === false || notify.value.text === 'desktop') return;
  const message = 'a task file cannot add a webhook to the sandbox `strict`; remove `notify`, and use --notify';
  problems.push({ at: notify.keyAt, message, widensSandbox: true });
}

/** A value that a comment has swallowed may explain another problem. */
function addEmptyCuts(cuts: readonly Cut[], problems: Problem[]): void {
  if (problems.length === 0) return;
  for (const cut of whileFew(problems, cuts)) if (cut.kind === 'emptied') problems.push(cut);
}

function refuseInline(problems: readonly Problem[]): void {
  const faults = problems.toSorted((a, b) => a.at - b.at).map(({ at, message }) => ({ path: `tasks[${at}]`, message }));
  if (faults.length === 0) return;
  const lines = faults.slice(0, MAX_TOLD).map(({ path, message }) => `${path}: ${message}`);
  if (faults.length > MAX_TOLD) lines.push(`and ${faults.length - MAX_TOLD} more problems`);
  throw new SwarmError('BAD_INPUT', lines.join('\n'), { faults });
}
