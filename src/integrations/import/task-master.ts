import { SwarmError } from '#base/errors/errors.ts';
import { MAX_DEPENDENCIES, MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { shortened } from '#base/values/text.ts';
import { placesIn } from '#definitions/agents/diagnostic.ts';
import { type Problem, quoted, whileFew } from '#definitions/task-file/problems.ts';
import type { Priority } from '#domain/commands/command.ts';
import { LIST_INSTRUCTIONS } from '#domain/task/task-list.ts';
import { SUBTASKS_NOTE } from './checklist-items.ts';
import { type JsonNode, memberOf } from './json-tree.ts';
import {
  emptySource,
  excessMessage,
  type Item,
  idFrom,
  type Marker,
  type ParsedSource,
  type Reason,
  type SkippedItem,
  slugOf,
} from './source.ts';
import {
  type Entry,
  idOf,
  isComplete,
  listIn,
  readTaskList,
  statusOf,
  type TagChoice,
  type TaskList,
  textIn,
} from './task-master-file.ts';

interface TaskMasterOptions extends TagChoice {
  /** The path of the file in its repository. */
  readonly origin: string;
  /** The path as the user has given it, for commands in messages. */
  readonly file: string;
}

/** Reads the tasks and subtasks of one tag. The origin of the result is `PATH:TAG`, because each tag has its own ids. */
export function itemsOfTaskMaster(
  text: string,
  options: TaskMasterOptions,
): ParsedSource & { readonly problems: readonly Problem[] } {
  const problems: Problem[] = [];
  const list = readTaskList(text, options, problems);
  if (list === undefined || problems.length > 0) return { ...emptySource(options.origin), problems };
  const source = emptySource(`${options.origin}:${list.tag}`, slugOf(list.tag) || 'tag');
  const placeOf = placesIn(text);
  const lineOf = ({ at }: JsonNode): number => placeOf(at).line;
  const dependencies = new Dependencies(text, list, problems);
  const entries = [...list.entries.values()];
  // `set-status` has no --tag in current releases.
  const isCurrent = options.tag === undefined && list.warnings.length === 0;
  const selectTag = isCurrent ? '' : `task-master use-tag ${shellWord(list.tag)} && `;
  const skipped = new Map<Entry, Reason>();
  const ready: Entry[] = [];
  for (const entry of entries.filter(({ status }) => !isComplete(status))) {
    const reason = parentReason(entry, skipped) ?? statusReason(entry, selectTag) ?? dependencies.resolve(entry);
    if (reason === undefined) ready.push(entry);
    else skipped.set(entry, reason);
  }
  const excess = excessMessage(ready, 'tasks and subtasks', 'move some to another tag');
  if (excess !== undefined) return { ...source, problems: [{ at: 0, message: excess }] };
  const prompts = new Prompts(text, list.tag, options.origin);
  const items = ready.map(
    (entry): Item => ({
      key: entry.key,
      taskId: idFrom(`tm-${entry.key}`),
      title: entry.title,
      prompt: prompts.of(entry),
      priority: priorityOf(entry),
      after: dependencies.of(entry),
      parts: entry.subtasks.map(({ key }) => key),
      line: lineOf(entry.node),
    }),
  );
  const otherTags = [...list.otherTags].flatMap(([tag, tasks]): SkippedItem[] => {
    const count = countOpen(text, tasks);
    const why = `is another tag, with ${count} open ${count === 1 ? 'task or subtask' : 'tasks and subtasks'}`;
    const remedy = `raft-manager task import task-master ${shellWord(options.file)} --tag ${shellWord(tag)}`;
    return count === 0 ? [] : [{ key: `tag:${tag}`, why, remedy, line: lineOf(tasks) }];
  });
  const leftOut = [...skipped].map(([{ key, node, title }, reason]) => ({ key, title, line: lineOf(node), ...reason }));
  return {
    ...source,
    items,
    leftOut: [...leftOut, ...otherTags],
    done: new Set(entries.filter(({ status }) => isComplete(status)).map(({ key }) => key)),
    warnings: [...list.warnings, ...dependencies.notes.map(({ node, note }) => `line ${lineOf(node)}: ${note}`)],
    problems,
  };
}

function parentReason({ parent }: Entry, skipped: ReadonlyMap<Entry, Reason>): Reason | undefined {
  if (parent === undefined) return undefined;
  if (isComplete(parent.status)) return { why: `is a subtask of ${parent.key}, which is ${parent.status}` };
  return skipped.has(parent) ? { why: `is a subtask of ${parent.key}, which was not imported` } : undefined;
}

function statusReason({ key, status, subtasks, title }: Entry, selectTag: string): Reason | undefined {
  if (title === '') return { why: 'has no title or description' };
  // Task Master sets this status itself when the first subtask is done, so it does not mean that anyone is working.
  const isPartlyDone = status === 'in-progress' && subtasks.some((subtask) => isComplete(subtask.status));
  if (status === 'pending' || isPartlyDone) return undefined;
  return {
    why: status === 'in-progress' ? 'is in progress' : `has status ${quoted(status)}`,
    remedy: `${selectTag}task-master set-status --id=${shellWord(key)} --status=pending`,
  };
}

function countOpen(text: string, list: JsonNode | undefined): number {
  const nodes = Array.isArray(list?.value) ? list.value : [];
  return nodes.reduce(
    (sum, node) => sum + Number(!isComplete(statusOf(text, node))) + countOpen(text, memberOf(node, 'subtasks')),
    0,
  );
}

const PRIORITIES: readonly Priority[] = ['critical', 'high', 'medium', 'low'];

function priorityOf({ node, parent }: Entry): Priority {
  const { value } = memberOf(node, 'priority') ?? {};
  const name = typeof value === 'string' ? value.slice(0, MAX_LINE_CHARS).trim().toLowerCase() : '';
  return PRIORITIES.find((one) => one === name) ?? (parent === undefined ? 'medium' : priorityOf(parent));
}

/** Resolves the `dependencies` of entries to the entries that are not complete yet. */
class Dependencies {
  /** Dependencies that were ignored or guessed. */
  readonly notes: { readonly node: JsonNode; readonly note: string }[] = [];
  readonly #text: string;
  readonly #list: TaskList;
  readonly #problems: Problem[];
  readonly #blockers = new Map<Entry, readonly Entry[]>();

  constructor(text: string, list: TaskList, problems: Problem[]) {
    this.#text = text;
    this.#list = list;
    this.#problems = problems;
  }

  /** Returns the reason to skip `entry` if a dependency does not exist. Task Master never offers such a task. */
  resolve(entry: Entry): Reason | undefined {
    const targets = new Map<Entry, JsonNode>();
    for (const node of whileFew(this.#problems, listIn(entry.node, 'dependencies', this.#problems))) {
      const id = idOf(this.#text, node);
      if (id === undefined) {
        this.#problems.push({ at: node.at, message: 'expected the id of a task or subtask, such as 3 or "3.1"' });
        continue;
      }
      const target = this.#find(entry, id);
      if (target === undefined) {
        const remedy = `task-master fix-dependencies --tag=${shellWord(this.#list.tag)}`;
        return { why: `depends on ${id}, which does not exist`, remedy };
      }
      targets.set(target, node);
    }
    for (const [target, node] of targets) {
      const note = this.#noteOn(entry, target, node);
      if (note !== undefined) this.notes.push({ node, note });
    }
    const open = [...targets.keys()].filter((target) => !isComplete(target.status) && target !== entry.parent);
    // An entry with more is rejected anyway. The cut keeps the copies in its subtasks small.
    this.#blockers.set(entry, open.slice(0, MAX_DEPENDENCIES + 1));
    return undefined;
  }

  /** The keys that `entry` waits for: its dependencies, those of its parent, and its subtasks. */
  of(entry: Entry): readonly string[] {
    const blockers = new Set(this.#blockers.get(entry));
    for (let parent = entry.parent; parent !== undefined; parent = parent.parent) {
      for (const one of this.#blockers.get(parent) ?? []) {
        // A task may list its own subtasks, which do not wait for each other because of that.
        if (one.parent !== parent && one !== parent && blockers.size <= MAX_DEPENDENCIES) blockers.add(one);
      }
    }
    for (const subtask of entry.subtasks) if (!isComplete(subtask.status)) blockers.add(subtask);
    return [...blockers].map(({ key }) => key);
  }

  /**
   * Finds the entry that a dependency `id` of `entry` names. In a subtask, an id without a dot refers to a sibling, but
   * models also write the ids of tasks there.
   */
  #find(entry: Entry, id: string): Entry | undefined {
    const { entries } = this.#list;
    const sibling = entry.parent && !id.includes('.') ? entries.get(`${entry.parent.key}.${id}`) : undefined;
    return sibling === undefined || sibling === entry ? (entries.get(id) ?? sibling) : sibling;
  }

  #noteOn({ key, parent }: Entry, target: Entry, node: JsonNode): string | undefined {
    if (target === parent) return `${key} depends on its own parent; ignoring that dependency`;
    if (target.status === 'cancelled') return `${key} depends on ${target.key}, which is cancelled and counts as done`;
    if (parent === undefined || target.parent !== undefined || idOf(this.#text, node)?.includes('.')) return undefined;
    return `${key} depends on ${target.key}, which is not another subtask of ${parent.key}; assuming task ${target.key}`;
  }
}

const SECTIONS = { details: 'Details', acceptanceCriteria: 'Acceptance criteria', testStrategy: 'Test strategy' };

/** Bounds the text of a task that is repeated in the prompt of each of its subtasks. */
const MAX_CONTEXT_CHARS = 8_000;

class Prompts {
  readonly #text: string;
  readonly #location: string;
  readonly #work = new Map<Entry, string>();

  constructor(text: string, tag: string, path: string) {
    this.#text = text;
    this.#location = `in ${path} (Task Master, tag ${quoted(tag)})`;
  }

  of(entry: Entry): string {
    const { key, parent, subtasks } = entry;
    const context =
      parent &&
      `For context, this is part of the following task:\n${shortened(this.#workOf(parent), MAX_CONTEXT_CHARS)}`;
    const origin = [
      `This is ${parent === undefined ? 'task' : 'subtask'} ${key} ${this.#location}.`,
      ...(subtasks.length > 0 ? [SUBTASKS_NOTE] : []),
      LIST_INSTRUCTIONS.taskMaster,
    ];
    return [this.#workOf(entry), context ?? [], origin.join(' ')].flat().join('\n\n');
  }

  #workOf(entry: Entry): string {
    return this.#work.getOrInsertComputed(entry, () => {
      const field = (name: string): string => textIn(this.#text, entry.node, name);
      const sections = Object.entries(SECTIONS).map(([name, heading]) => field(name) && `${heading}:\n${field(name)}`);
      return [field('title'), field('description'), ...sections].filter((part) => part !== '').join('\n\n');
    });
  }
}

/** Sets the status of a task or subtask to `done`. No other character of the file changes. */
export function taskMasterMarker(choice: TagChoice): Marker {
  return (text, { key, title }) => {
    const problems: Problem[] = [];
    const entry = readTaskList(text, choice, problems)?.entries.get(key);
    const [problem] = problems;
    if (problem !== undefined) {
      throw new SwarmError('BAD_INPUT', `line ${placesIn(text)(problem.at).line}: ${problem.message}`);
    }
    if (entry === undefined) throw new SwarmError('BAD_INPUT', `task ${key} is no longer in the file`);
    if (entry.status === 'done' || entry.status === 'completed') return undefined;
    const hint = 'if it is done, set its status with task-master set-status';
    if (entry.title !== title) {
      throw new SwarmError('BAD_INPUT', `the title of task ${key} has changed since it was imported; ${hint}`);
    }
    if (entry.status !== 'pending' && entry.status !== 'in-progress') {
      throw new SwarmError('BAD_INPUT', `task ${key} now has status ${quoted(entry.status)}; ${hint}`);
    }
    const status = memberOf(entry.node, 'status');
    if (status === undefined) return { at: entry.node.at + 1, length: 0, text: '"status": "done",' };
    return { at: status.at, length: status.end - status.at, text: '"done"' };
  };
}
