import { Document, isMap, isSeq, parseDocument, type YAMLMap } from 'yaml';
import { invariant } from '#base/errors/errors.ts';
import { MAX_TASK_FILE_BYTES } from '#base/limits/task-files.ts';
import { present } from '#base/values/present.ts';
import type { TaskFile } from '#definitions/task-file/admit.ts';
import { withCommentGaps } from '#definitions/task-file/cut-text.ts';
import {
  FILE_KEYS,
  flagNeedsWorktrees,
  type KeyOptions,
  WORKTREE_KEYS,
  writeKeys,
} from '#definitions/task-file/fields.ts';
import { quoted } from '#definitions/task-file/problems.ts';
import type { ProjectKeys } from '#definitions/task-file/project-keys.ts';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { tasksFrom } from './own-tasks.ts';
import { type ImportPlan, type KnownWork, planImport } from './plan.ts';
import { type ParsedSource, problemsError } from './source.ts';

interface TaskFileOptions {
  /** The name of the file, for messages. */
  readonly name: string;
  readonly before: string | undefined;
  /** Whether the tasks of a new file run in separate worktrees, so that agents may edit files. */
  readonly inWorktrees?: boolean;
  /** Become the defaults of the file, in place of those that it has. */
  readonly defaults?: WorkspaceChoice;
  /** Apply when the file runs, so they are not copied. */
  readonly projectKeys?: ProjectKeys | undefined;
}

/** The workspace that the user has asked for. */
export type WorkspaceChoice = Omit<KeyOptions, 'goal' | 'into' | 'retries'>;

/**
 * Writes the items of a source into a task file for `raft-manager run`. `before` is the text of the existing file,
 * whose other tasks, keys and comments are preserved.
 *
 * @throws SwarmError BAD_INPUT when `before` is not a task file, the new text would be too large or invalid, and as
 *   `planImport` does
 */
export function intoTaskFile(
  parsed: ParsedSource,
  { before, defaults = {}, inWorktrees = false, name, projectKeys: project = {} }: TaskFileOptions,
): {
  readonly text: string;
  readonly hasTasks: boolean;
  readonly plan: ImportPlan;
  readonly workspace: unknown;
  readonly hasVerify: boolean;
} {
  const existing = before === undefined ? undefined : parseExisting(name, before, project);
  const plan = planForFile(parsed, existing?.tasks);
  if (existing !== undefined) checkRemovals(existing, plan);
  // Before the text is built, which needs many times its size in memory.
  checkSize(
    parsed,
    [...plan.added, ...plan.current].reduce((sum, { prompt = '' }) => sum + prompt.length, 0),
  );
  const document = before === undefined ? newDocument(inWorktrees, project) : parseDocument(before);
  setDefaults(document, defaults, project);
  const workspace = workspaceOf(document, project);
  const list = document.get('tasks');
  invariant(isSeq(list), 'a valid task file has a task list');
  const gone = new Set(plan.gone.map(({ id }) => id));
  const current = new Map(plan.current.map((task) => [task.id, task]));
  const idOf = (task: unknown): string => (isMap(task) ? String(task.get('id')) : '');
  list.items = list.items.filter((task) => !gone.has(idOf(task)));
  for (const task of list.items) {
    const latest = current.get(idOf(task));
    if (isMap(task) && latest !== undefined) update(document, task, latest);
  }
  for (const task of plan.added) list.add(document.createNode(entryOf(task)));
  const hasTasks = list.items.length > 0;
  if (existing === undefined || !hasTasks) list.flow = !hasTasks;
  if (before === undefined) document.commentBefore = headerOf(document, parsed.origin, { name, projectKeys: project });
  const after = document.toString({ lineWidth: 0, blockQuote: 'literal' });
  const text = withCommentGaps({ after, before });
  checkSize(parsed, Buffer.byteLength(text));
  // The items are valid, but they may conflict with the keys and tasks that the user has added.
  if (hasTasks) parseTaskFile(before === undefined ? name : `${name} (after the import)`, text, { project });
  return { text, hasTasks, plan, workspace, hasVerify: (document.get('verify') ?? project.verify) !== undefined };
}

/** Plans the import into a file with these tasks. Those whose work is in a pull request leave it, as if their items were closed. */
function planForFile(parsed: ParsedSource, tasks: readonly TaskSpec[] = []): ImportPlan {
  const known = tasks.map(({ id, source = null, title }) => ({ id, source, title, state: 'queued' as const }));
  const own = tasksFrom(parsed.origin, known);
  const proposed = parsed.leftOut.flatMap(({ isProposed, key, why }) => {
    const id = isProposed && own.get(key)?.id;
    return id === undefined ? [] : { id, why };
  });
  const kept = known.filter((task) => !proposed.some(({ id }) => id === task.id));
  const plan = planImport(parsed, kept, new Map(tasks.map((task) => [task.id, workOf(task)])));
  return { ...plan, gone: [...plan.gone, ...proposed] };
}

/** An import leaves this when all items are done. */
const EMPTY_LIST = /^tasks:\s+\[\]/m;

/** Returns undefined for a file with an empty task list, which `parseTaskFile` rejects. Its other keys are still checked. */
function parseExisting(name: string, text: string, project: ProjectKeys): TaskFile | undefined {
  const file = parseTaskFile(name, text.replace(EMPTY_LIST, 'tasks: [{ id: none, prompt: none }]'), { project });
  return EMPTY_LIST.test(text) ? undefined : file;
}

function headerOf(
  document: Document,
  origin: string,
  { name, projectKeys = {} }: Omit<TaskFileOptions, 'before'>,
): string {
  const verifyHint = ' To merge only work that passes a check, add a verify: command, such as npm test.';
  return [
    ` Imported from ${origin}. To execute it, run: raft-manager run ${name}${projectKeys.executor ? '' : ' --executor claude-code'}`,
    ...(workspaceOf(document, projectKeys) === 'worktree' && !document.has('verify') && !projectKeys.verify
      ? [verifyHint]
      : []),
  ].join('\n');
}

function checkSize({ file, origin }: ParsedSource, bytes: number): void {
  if (bytes <= MAX_TASK_FILE_BYTES) return;
  const message = `the task file would exceed the limit of ${MAX_TASK_FILE_BYTES / 2 ** 20} MiB; import fewer items, or import them into a swarm`;
  throw problemsError(file ?? origin, [{ message }]);
}

/** Checks that no task which the import leaves alone depends on one that it removes. */
function checkRemovals({ origin }: TaskFile, { current, gone }: ImportPlan): void {
  const reasons = new Map(gone.map(({ id, why }) => [id, why]));
  const rewritten = new Set([...current, ...gone].map(({ id }) => id));
  const problems = origin.tasks
    .filter(({ spec }) => !rewritten.has(spec.id))
    .flatMap(({ dependsOn, spec }) =>
      dependsOn
        .filter(({ text }) => reasons.has(text))
        .map(({ at, text }) => ({
          ...origin.place(at),
          message: `task ${quoted(spec.id)} depends on ${quoted(text)}, which ${reasons.get(text)}; remove the dependency`,
        })),
    );
  if (problems.length > 0) throw problemsError(origin.name, problems);
}

/** New keys go before the task list, where a reader sees them. */
function setDefaults(document: Document, choice: WorkspaceChoice, project: ProjectKeys): void {
  const { review, sandbox, sandboxHosts, ...written } = writeKeys(FILE_KEYS, choice);
  const { contents: root } = document;
  invariant(isMap(root), 'a valid task file is a map');
  // `--review` keeps the reviewer that the file names, and `--no-review` needs a key only to replace the project's.
  if (review === false) root.delete('review');
  const named = root.get('review');
  if (review === true && isMap(named)) named.delete('when');
  if (typeof review === 'object' && review.when !== undefined && isMap(named)) named.set('when', review.when);
  const reviewer = (review || project.review) && !isMap(named) ? review : undefined;
  const keys = present({ ...written, review: reviewer, sandbox, sandboxHosts });
  for (const [key, value] of Object.entries(keys)) {
    const list = root.items.findIndex((pair) => String(pair.key) === 'tasks');
    if (root.has(key)) root.set(key, value);
    else root.items.splice(list, 0, document.createPair(key, value));
  }
  const flag = WORKTREE_KEYS.find((key) => key in keys);
  if (workspaceOf(document, project) === 'worktree' || flag === undefined) return;
  throw flagNeedsWorktrees(flag);
}

function workspaceOf(document: Document, project: ProjectKeys): unknown {
  return document.get('workspace') ?? project.workspace;
}

function newDocument(inWorktrees: boolean, { workspace }: ProjectKeys): Document {
  return new Document({ ...(inWorktrees && workspace === undefined ? { workspace: 'worktree' } : {}), tasks: [] });
}

/** The keys of a task entry that come from its item. */
function entryOf({ dependsOn, id, priority, prompt, source, title }: TaskSpec) {
  return {
    id,
    title,
    source,
    ...(priority === 'normal' ? {} : { priority }),
    ...(dependsOn.length === 0 ? {} : { dependsOn }),
    prompt,
  };
}

function update(document: Document, task: YAMLMap, latest: TaskSpec): void {
  const { id: _same, ...entry } = { priority: undefined, dependsOn: undefined, ...entryOf(latest) };
  const before = task.toJS(document) as Readonly<Record<string, unknown>>;
  for (const [key, value] of Object.entries(entry)) {
    if (value === undefined) task.delete(key);
    else if (JSON.stringify(before[key]) !== JSON.stringify(value)) task.set(key, document.createNode(value));
  }
}

function workOf(task: TaskSpec): KnownWork {
  const { dependsOn, id, priority, prompt = null, requires, title } = task;
  const unused = { timeoutMs: null, model: null, maxTurns: null, maxTokens: null, maxCostUsd: null, worktree: null };
  return { id, title, prompt, priority, requires, dependsOn, reason: '', ...unused };
}
