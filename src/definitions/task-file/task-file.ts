import { MAX_TASK_FILE_BYTES, MAX_TASK_FILE_DEPTH } from '#base/limits/task-files.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { readSourceFile } from '#base/shell/text-file.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { worktreeSpec } from '#domain/task/directory.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { placesIn } from '../agents/diagnostic.ts';
import { withoutCrLineEnds } from '../agents/line-ends.ts';
import { readYaml } from '../agents/yaml.ts';
import { explain } from '../agents/yaml-causes.ts';
import { lackingVariable } from '../hooks/environment.ts';
import { admitTasks, type KeySources, type TaskFile, type TaskInput } from './admit.ts';
import { findCuts } from './cut-text.ts';
import type { MergeOptions } from './fields.ts';
import { readDetected, readPlanId } from './plan-id.ts';
import { firstUse, type Problem, quoted, refuse, suggestion, whileFew } from './problems.ts';
import type { PlacedTask } from './read-task.ts';
import type { Placed } from './values.ts';

/**
 * Reads the text of a task file. The path may be a pipe, and `-` is standard input; both are read to their end.
 *
 * @throws SwarmError `BAD_INPUT`
 */
export async function readTaskText(path: string): Promise<string> {
  // Standard input may be non-blocking, which fails a synchronous read, or a socket, which Linux cannot open by name.
  const input = path === '-' || path === '/dev/stdin' ? process.stdin : undefined;
  const limit = { maxBytes: MAX_TASK_FILE_BYTES, remedy: 'split it into several runs' };
  return withoutCrLineEnds(await readSourceFile({ cwd: '.', file: path, kind: 'task file', input, ...limit }));
}

/**
 * Parses a task file in YAML or JSON. `name` is used in messages. `sources`: for tasks without their own values.
 *
 * @throws SwarmError `BAD_INPUT` with one line for each problem, `file:line:column: problem; remedy`.
 *   `details.problems` has them as objects.
 */
export function parseTaskFile(name: string, text: string, sources?: KeySources): TaskFile {
  return admitTasks(yamlInput(name, text), sources);
}

/** `earlier`: text of which YAML drops a part is accepted, as it was up to release 0.4.0. Only for stored runs. */
export type Rules = 'current' | 'earlier';

export function yamlInput(name: string, text: string, rules: Rules = 'current'): TaskInput {
  const { errors, repeatedKeys, root, warnings } = readYaml(text, { ...LIMITS, dropsText: rules === 'earlier' });
  const place = placesIn(text);
  const problems = explain(text, [...errors, ...warnings])
    .slice(0, MAX_SYNTAX_PROBLEMS)
    .map(({ at, hint, message }): Problem => ({ at, message: `${message}; ${hint}` }));
  for (const { at, earlierAt, key } of whileFew(problems, repeatedKeys)) {
    const { line } = place(earlierAt);
    problems.push({ at, message: `duplicate key ${quoted(key)}, ${firstUse(line)}; remove one of them` });
  }
  const cuts = findCuts(text, root);
  for (const cut of whileFew(problems, cuts)) if (cut.kind === 'lost' && rules === 'current') problems.push(cut);
  // After a syntax error, complaints about missing tasks would be misleading.
  const isBroken = root.kind === 'empty' && errors.length > 0;
  return {
    name,
    place,
    root: isBroken ? undefined : root,
    problems,
    cuts,
    planId: readPlanId(text),
    detected: readDetected(text),
    sha256: sha256Of(text),
  };
}

/**
 * Parsing takes some microseconds for each token. The longest valid list is that of the tasks, and the largest import
 * has about half as many tokens.
 */
const LIMITS = { depth: MAX_TASK_FILE_DEPTH, items: 10_000, tokens: 1_000_000 };

/** Later ones mostly follow from the first. */
const MAX_SYNTAX_PROBLEMS = 3;

/** True if a task works in a git worktree of its own. */
export function needsWorktrees({ origin }: TaskFile): boolean {
  return origin.tasks.some(({ steps }) => steps !== undefined);
}

/** The same tasks, with their branches and the commit at which they begin. */
export function inWorktrees(
  file: TaskFile,
  place: Pick<WorktreeSpec, 'run' | 'base' | 'directory' | 'remote'> & MergeOptions,
): TaskFile {
  const tasks = file.origin.tasks.map((task): PlacedTask => {
    if (task.steps === undefined) return task;
    return { ...task, spec: { ...task.spec, worktree: worktreeSpec(place, task.steps) } };
  });
  return { ...file, tasks: tasks.map(({ spec }) => spec), origin: { ...file.origin, tasks } };
}

/**
 * Checks that at least one of `instances` has all capabilities of each task.
 *
 * @throws SwarmError `BAD_INPUT`, see `parseTaskFile`.
 */
export function checkCapabilities(
  { origin }: TaskFile,
  instances: readonly { readonly capabilities: readonly string[] }[],
): void {
  const known = [...new Set(instances.flatMap(({ capabilities }) => capabilities))];
  const problems = origin.tasks.flatMap(({ spec, at, requires }): Problem[] => {
    const missing = requires.filter(({ text }) => !known.includes(text));
    if (missing.length > 0) return missing.map((name) => unknownCapability(spec.id, name, known));
    const isPossible = instances.some(({ capabilities }) => spec.requires.every((name) => capabilities.includes(name)));
    return isPossible ? [] : [{ at, message: noneHasAll(spec) }];
  });
  refuse(origin, problems);
}

/**
 * Checks that the executor can do every task.
 *
 * @throws SwarmError `BAD_INPUT`, see `parseTaskFile`.
 */
export function checkWork(
  { origin }: TaskFile,
  executor: { readonly name: string; refuse(task: TaskSpec): string | undefined },
): void {
  const problems = origin.tasks.flatMap(({ spec, at }) => {
    const message = executor.refuse(spec);
    if (message === undefined) return [];
    if (spec.run !== undefined || executor.name !== 'command') return { at, message };
    const remedy = 'add a shell command, or choose an --executor for prompts';
    return { at, message: `task ${quoted(spec.id)} has no \`run\`, which the command executor requires; ${remedy}` };
  });
  refuse(origin, problems);
}

/**
 * Checks that `environment` has the variables that tasks take from the worker's machine.
 *
 * @throws SwarmError `BAD_INPUT`, see `parseTaskFile`.
 */
export function checkVariables({ origin }: TaskFile, environment: Readonly<Record<string, string | undefined>>): void {
  const problems = origin.tasks.flatMap(({ spec, at }): Problem[] => {
    const lacking = lackingVariable(environment, spec.envFrom ?? []);
    return lacking === undefined ? [] : [{ at, message: `task ${quoted(spec.id)}: ${lacking}` }];
  });
  refuse(origin, problems);
}

function unknownCapability(id: string, { text, at }: Placed, known: readonly string[]): Problem {
  const message = `task ${quoted(id)} requires ${quoted(text)}, which no agent in this swarm has; ${suggestion(text, known)}`;
  return { at, message };
}

function noneHasAll(spec: TaskSpec): string {
  const names = spec.requires.map(quoted).join(', ');
  return `no agent in this swarm has all the capabilities that task ${quoted(spec.id)} requires (${names}); split the task, or add an agent`;
}
