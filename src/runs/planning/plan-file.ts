/** Writes the task file of a plan, and changes its tasks without touching what the user has added. */

import { isDeepStrictEqual } from 'node:util';
import { type Document, isMap, isNode, isSeq, type Node, Pair, Scalar, YAMLMap, YAMLSeq } from 'yaml';
import { invariant } from '#base/errors/errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import { present } from '#base/values/present.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { withCommentGaps } from '#definitions/task-file/cut-text.ts';
import { type Fields, keysOf, writeKeys } from '#definitions/task-file/fields.ts';
import { formatDetected } from '#definitions/task-file/plan-id.ts';
import { PROJECT_FILE_NAME, type ProjectKeys } from '#definitions/task-file/project-keys.ts';
import type { DetectedSetting } from '../config/detect/choice.ts';
import type { GoalRequest, PlanningKeys } from './goal-plan.ts';
import { LIMIT_KEYS, type PlannedTask } from './planned-task.ts';
import type { LimitedTask } from './task-limits.ts';
import { editableYaml, textNode, yamlText } from './yaml-text.ts';

export interface PlanSettings extends PlanningKeys, Fields<'secondPass'>, Pick<GoalRequest, 'executor'> {
  /** The name of the file. */
  readonly name: string;
  readonly goal: string;
  readonly directory: string | undefined;
  readonly choices: readonly DetectedSetting[];
  /** The keys of the project file. They are not copied into the plan, so that an edit of that file applies to it. */
  readonly projectKeys?: ProjectKeys;
}

function settingNode(document: Document, value: unknown): Node {
  return typeof value === 'object' ? document.createNode(value) : new Scalar(String(value));
}

/** A task file with these settings and an empty list of tasks. */
export function emptyPlan(settings: PlanSettings): string {
  const { choices, executor, goal, projectKeys = {} } = settings;
  // `choices` has the commands, with their reasons.
  const { setup: _setup, verify: _verify, ...keys } = writeKeys(keysOf('plan', ['into']), settings);
  const document = editableYaml('');
  const root = new YAMLMap();
  let comments: string[] = [];
  const add = (key: string, value: Node | string | undefined): void => {
    if (value === undefined) return;
    const node = new Scalar(key);
    if (comments.length > 0) node.commentBefore = commentOf(comments);
    node.spaceBefore = key === 'tasks' || root.items.length === 1;
    comments = [];
    root.add(new Pair(node, typeof value === 'string' ? textNode(value) : value));
  };
  for (const [key, value] of Object.entries({
    goal,
    executor,
    ...planDefaults(settings),
    ...keys,
  })) {
    if (typeof value === 'string' || value === undefined) add(key, value);
    else if (!Array.isArray(value)) add(key, settingNode(document, value));
    else if (value.length > 0) add(key, listNode(value, 'flow'));
  }
  for (const choice of choices.filter(({ value, what }) => what !== 'client' && value !== projectKeys[what])) {
    comments.push(choiceComment(choice));
    add(choice.what, choice.value ?? undefined);
  }
  add('tasks', new YAMLSeq());
  document.contents = root;
  document.commentBefore = commentOf(headerLines(settings));
  return yamlText(document);
}

function headerLines({ choices, executor, name, projectKeys = {} }: PlanSettings): readonly string[] {
  const detected = choices.filter(({ source, what }) => what !== 'client' && source === undefined);
  return [
    `Edit this plan as you like. ${runLine(name)}`,
    'To leave out a part, remove it from "goal" and "specification" too, or the tester has it built.',
    ...(Object.keys(projectKeys).length > 0 ? [`${PROJECT_FILE_NAME} supplies the other settings.`] : []),
    ...((executor ?? projectKeys.executor) === undefined
      ? ['The run uses the installed client; "executor:" or --executor chooses another.']
      : []),
    ...(detected.some(({ value }) => value !== null) ? [formatDetected(detected.map(({ what }) => what))] : []),
  ];
}

/** The first settings of a new plan: where its tasks work, and who examines them. They always work in worktrees. */
function planDefaults({ directory, projectKeys = {}, review, secondPass }: PlanSettings): ProjectKeys {
  return {
    ...(projectKeys.workspace !== 'worktree' && { workspace: 'worktree' }),
    ...(projectKeys.directory === undefined && present({ directory })),
    ...present({ secondPass, review }),
  };
}

const PURPOSES: Readonly<Record<string, string>> = {
  setup: 'Add "setup:" to install dependencies in each worktree.',
  verify: 'Add "verify:" to merge only work that passes the tests.',
};

function choiceComment({ reason, value, what }: DetectedSetting): string {
  return value === null ? `No ${what} command (${reason}). ${PURPOSES[what]}` : `${what}: ${reason}`;
}

/** The task file `text` with other detected commands in place of `before`, and with their reasons in its comments. */
export function withCommands(
  text: string,
  { after, before }: Readonly<Record<'after' | 'before', readonly DetectedSetting[]>>,
): string {
  let changed = withKeys(text, Object.fromEntries(after.map(({ value, what }) => [what, value ?? []])));
  for (const choice of after) {
    const replaced = before.find(({ what }) => what === choice.what) ?? choice;
    changed = changed.replace(commentOf([choiceComment(replaced)]), () => commentOf([choiceComment(choice)]));
  }
  return changed;
}

/** The text of a new plan for a file with another name. */
export function withName(text: string, { after, before }: Readonly<Record<'after' | 'before', string>>): string {
  return text.replace(runLine(before), () => runLine(after));
}

function runLine(name: string): string {
  return `To run it from a file: raft-manager run ${shellWord(name.startsWith('-') ? `./${name}` : name)}`;
}

function commentOf(lines: readonly string[]): string {
  return lines.map((line) => ` ${plain(line)}`).join('\n');
}

/** The longest text of a list on one line. With its key it fits into the 80 columns beyond which Prettier breaks it. */
const MAX_FLOW_CHARS = 62;

function listNode(items: readonly string[], style: 'block' | 'flow'): YAMLSeq {
  const list = new YAMLSeq();
  list.items = items.map((item) => textNode(item));
  list.flow = style === 'flow' && JSON.stringify(items).length + items.length <= MAX_FLOW_CHARS;
  return list;
}

/** The keys of a task that the planner writes, in the order of the file, where short values come first. */
const PLANNER_KEYS = keysOf('planner', ['id', 'title', 'agent', 'priority', 'dependsOn', 'files']);

export interface ChangedPlan {
  readonly text: string;
  /** The tasks that are gone although the user had added these keys to them. */
  readonly dropped: readonly { readonly id: string; readonly keys: readonly string[] }[];
}

/**
 * The task file `text` with `tasks` in place of its prompts. Commands stay, and so do the other keys and the comments of a
 * task with the same id. New tasks get `model`, by default the one that all tasks have.
 */
export function withTasks(text: string, tasks: readonly LimitedTask[], model?: string): ChangedPlan {
  const document = editableYaml(text);
  const { entries, list } = tasksIn(document);
  const prompts = entries.filter((entry) => !entry.has('run'));
  const models = new Set(prompts.map((entry) => textAt(entry, 'model')));
  const usual = model ?? (models.size === 1 ? [...models][0] : undefined);
  const unused = new Map(prompts.map((entry) => [textAt(entry, 'id') ?? '', entry]));
  const planned = tasks.map((task) => {
    const known = unused.get(task.id);
    unused.delete(task.id);
    const entry = known ?? new YAMLMap();
    update(entry, task);
    if (known === undefined && usual !== undefined) entry.add(new Pair(new Scalar('model'), textNode(usual)));
    return entry;
  });
  const all = [...planned, ...entries.filter((entry) => entry.has('run'))];
  for (const [at, entry] of all.entries()) entry.spaceBefore = at > 0;
  list.items = all;
  list.flow = false;
  const dropped = [...unused].flatMap(([id, entry]) => {
    const keys = entry.items
      .map(({ key }) => String(key))
      .filter((key) => !PLANNER_KEYS.some((own) => own === key) && (key !== 'model' || usual === undefined));
    return keys.length === 0 ? [] : { id, keys };
  });
  return { text: withCommentGaps({ before: text, after: yamlText(document) }), dropped };
}

function update(entry: YAMLMap, task: LimitedTask): void {
  for (const key of PLANNER_KEYS) {
    const value = task[key];
    const before = typeof value === 'string' ? textAt(entry, key) : textsAt(entry, key);
    if (value == null || isDeepStrictEqual(before, value)) continue;
    if (value.length === 0) entry.delete(key);
    else replace(entry, key, nodeFor(key, value));
  }
  for (const key of LIMIT_KEYS) if (task[key] !== undefined) replace(entry, key, new Scalar(task[key]));
}

function nodeFor(key: (typeof PLANNER_KEYS)[number], value: string | readonly string[]): Node {
  if (typeof value === 'string') return textNode(value, key === 'prompt' ? 'block' : undefined);
  return listNode(value, key === 'dependsOn' ? 'flow' : 'block');
}

/** Sets `key` to `node`, and keeps the comments of the previous value. */
function replace(entry: YAMLMap, key: string, node: Node): void {
  const before: unknown = entry.get(key, true);
  if (isNode(before)) Object.assign(node, present({ comment: before.comment, commentBefore: before.commentBefore }));
  entry.set(entry.has(key) ? key : new Scalar(key), node);
}

/**
 * The task file `text` with these top-level keys. An empty list removes its key, and new keys go before the tasks. Unchanged
 * values and list items keep their comments.
 */
export function withKeys(text: string, keys: object): string {
  const document = editableYaml(text);
  const root: unknown = document.contents;
  invariant(isMap(root), 'a valid task file is a map');
  const nodeOf = (value: unknown, before?: unknown): Node => {
    const earlier = isSeq(before) ? [before, ...before.items] : [before];
    const same = earlier.filter(isNode).find((node) => isDeepStrictEqual(node.toJS(document), value));
    if (same !== undefined) return same;
    if (typeof value === 'string') return textNode(value);
    if (typeof value !== 'object' || value === null) return new Scalar(String(value));
    // Only `item` can be an empty map, which reads better in its short form.
    if (isDeepStrictEqual(value, {})) return new Scalar('true');
    if (Array.isArray(value)) return Object.assign(new YAMLSeq(), { items: value.map((item) => nodeOf(item, before)) });
    const items = Object.entries(value).map(
      ([key, item]) => new Pair(new Scalar(key), key === 'coveredBy' ? listNode(item, 'flow') : nodeOf(item)),
    );
    return Object.assign(new YAMLMap(), { items });
  };
  for (const [key, value] of Object.entries(keys)) {
    if (Array.isArray(value) && value.length === 0) root.delete(key);
    else if (root.has(key)) replace(root, key, nodeOf(value, root.get(key, true)));
    else {
      const at = root.items.findIndex((pair) => String(pair.key) === 'tasks');
      const name = Object.assign(new Scalar(key), { spaceBefore: key === 'title' });
      root.items.splice(at, 0, new Pair(name, nodeOf(value)));
    }
  }
  return withCommentGaps({ before: text, after: yamlText(document) });
}

/** The tasks of a valid task file, as they are written. */
export function plannedTasks(text: string): readonly PlannedTask[] {
  return tasksIn(editableYaml(text)).entries.map((entry) => {
    const [id = '', title = id, prompt = ''] = ['id', 'title', 'prompt'].map((key) => textAt(entry, key));
    const [agent, run, setup, verify] = ['agent', 'run', 'setup', 'verify'].map((key) => textAt(entry, key));
    const [timeout, maxTurns] = LIMIT_KEYS.map((key) => textAt(entry, key));
    const acceptance = textsAt(entry, 'acceptance');
    const dependsOn = textsAt(entry, 'dependsOn');
    const files = textsAt(entry, 'files');
    return {
      id,
      title,
      prompt,
      acceptance,
      dependsOn,
      files,
      ...present({ agent, maxTurns, run, setup, timeout, verify }),
    };
  });
}

function tasksIn(document: Document): { readonly list: YAMLSeq; readonly entries: readonly YAMLMap[] } {
  const list = document.get('tasks');
  invariant(isSeq(list), 'a valid task file has a task list');
  return { list, entries: list.items.filter((item) => isMap(item)) };
}

function textAt(entry: YAMLMap, key: string): string | undefined {
  const value = entry.get(key);
  return typeof value === 'string' ? value : undefined;
}

function textsAt(entry: YAMLMap, key: string): readonly string[] {
  const list = entry.get(key);
  return isSeq(list) ? list.items.map(String) : [];
}
