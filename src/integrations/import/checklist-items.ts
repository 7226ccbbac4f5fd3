import { basename, dirname, extname } from 'node:path';
import { MAX_TASKS_PER_SUBMISSION } from '#base/limits/tasks.ts';
import { type Problem, quoted } from '#definitions/task-file/problems.ts';
import { LIST_INSTRUCTIONS } from '#domain/task/task-list.ts';
import { namesText } from '#views/evidence-text.ts';
import { type Box, flatten, isClosed } from './checklist.ts';
import { dependenciesOf } from './checklist-dependencies.ts';
import { DONE_IN_WORDS } from './checklist-headings.ts';
import { type KeyedList, readKeyed, titleOf } from './checklist-keys.ts';
import { nestedByNumber } from './checklist-order.ts';
import { doneInTables } from './checklist-tables.ts';
import { CRITERIA, isNumber, unindented } from './checklist-text.ts';
import { unreadLines } from './checklist-unread.ts';
import { indentedCodeLines } from './markdown-blocks.ts';
import {
  emptySource,
  excessMessage,
  type Item,
  idFrom,
  type ParsedSource,
  type SkippedItem,
  slugOf,
} from './source.ts';

export interface ListOptions {
  /** The path of the file in its repository. */
  readonly origin: string;
  /** Whether spec-kit user stories are independent of each other. */
  readonly areStoriesParallel?: boolean;
  /** Whether Kiro's optional items, `[ ]*`, are imported. */
  readonly includesOptional?: boolean;
}

/** The tasks of a Markdown text. Each open item is in `items` or in `leftOut`, unless there are problems. */
export function itemsOfChecklist(
  text: string,
  { areStoriesParallel = false, includesOptional = false, origin }: ListOptions,
): ParsedSource & { readonly problems: readonly Problem[] } {
  const list = readKeyed(text, { origin });
  const unread = unreadLines(list);
  const { boxes } = list;
  if (boxes.size === 0 && list.problems.length === 0)
    return { ...emptySource(origin), problems: [noItems(list, unread)] };
  const all = [...boxes.values()];
  const { partsOf, roots } = nestedByNumber(list.roots);
  const excluded = new Map(nonTasksOf(list.roots));
  if (!includesOptional) for (const box of all) if (box.isOptional) excluded.set(box, OPTIONAL);
  const isAwaited = (box: Box): boolean => !isClosed(box) && !excluded.has(box);
  const awaited = all.filter(isAwaited);
  const excess = excessMessage(awaited, 'items', 'split the file');
  if (excess !== undefined) {
    return { ...emptySource(origin), problems: [{ at: awaited[MAX_TASKS_PER_SUBMISSION]?.at ?? 0, message: excess }] };
  }
  const imported = awaited.filter(({ state }) => state === 'open');
  const isOrdered = all.some(({ isParallel, label }) => isParallel || isNumber(label)) || haveIds(roots);
  const order = { areStoriesParallel, imported, isAwaited, isOrdered, partsOf, roots };
  const { after, problems, warnings } = dependenciesOf(list, order);
  const keys = new Map([...boxes].map(([key, box]) => [box, key]));
  const keyOf = (box: Box): string => keys.get(box) ?? '';
  const named = (box: Box) => ({ key: keyOf(box), title: titleOf(box, keyOf(box)), line: box.index + 1 });
  const items = imported.map((box): Item => {
    const hasSubtasks = partsOf(box).some((part) => isClosed(part) || !excluded.has(part));
    const prompt = promptOf(box, list, { hasSubtasks, isOrdered, origin });
    const dependencies = (after.get(box) ?? []).map(keyOf);
    const parts = partsOf(box).filter(isAwaited).map(keyOf);
    return { ...named(box), taskId: idFrom(keyOf(box)), prompt, priority: 'normal', after: dependencies, parts };
  });
  const skipped = all
    .filter((box) => !isClosed(box) && !after.has(box))
    .map((box) => ({ ...named(box), why: excluded.get(box) ?? reasonOf(box) }));
  return {
    origin,
    shortName: slugOf(`${basename(dirname(origin))} ${basename(origin, extname(origin))}`).replace(/-tasks$/, ''),
    items,
    leftOut: [...skipped, ...unread].sort((a, b) => (a.line ?? 0) - (b.line ?? 0)),
    done: new Set(all.filter(isClosed).map(keyOf)),
    others: new Set(),
    warnings: [...listWarnings(list, imported), ...conflictWarnings(list, imported, partsOf), ...warnings],
    problems: [...list.problems, ...problems],
  };
}

function noItems({ offsets }: KeyedList, [first]: readonly SkippedItem[]): Problem {
  const at = offsets[(first?.line ?? 1) - 1] ?? 0;
  const advice = 'write items as `- [ ] text`, or as headings such as `### T001: text`';
  return { at, message: `no checklist items found; ${first === undefined ? advice : `this line ${first.why}`}` };
}

const OPTIONAL = 'is optional `[ ]*`; use --include-optional to import it';

function reasonOf({ mark, state }: Box): string {
  if (state === 'started') return `is in progress ${quoted(mark)}; mark it as open \`[ ]\` to import it`;
  return `is marked ${quoted(mark)}, which is neither open \`[ ]\` nor done \`[x]\``;
}

function isNumbered({ id, isHeading }: Box): boolean {
  return isHeading ? id !== undefined : isNumber(id);
}

/** Whether the tasks of a list have ids: there are headings with ids, or most items have one. */
function haveIds(roots: readonly Box[]): boolean {
  const tasks = roots.filter((box) => isNumbered(box) || !isCheck(box));
  const numbered = tasks.filter(isNumbered);
  return numbered.some(({ isHeading }) => isHeading) || (numbered.length > 1 && 2 * numbered.length > tasks.length);
}

const CHECKS = /\b(?:checklist|criteria|definition of done|legend|gates?|metrics|checkpoint)\b/i;

/** Whether an item is in a list of checks, such as spec-kit's "Validation Checklist". */
function isCheck({ caption, context }: Box): boolean {
  // The outermost heading is the title of the file.
  return CRITERIA.test(caption) || [caption.slice(0, 80), ...context.slice(1)].some((name) => CHECKS.test(name));
}

/** The checkboxes without an id that are not tasks, in a list whose tasks have ids, each with the reason. */
function nonTasksOf(roots: readonly Box[]): readonly (readonly [Box, string])[] {
  if (!haveIds(roots)) return [];
  const areHeadings = roots.filter(({ isHeading }) => isHeading).length > 1;
  const listOf = ({ caption, section }: Box): string => `${section} ${caption.slice(0, 80)}`;
  const taskLists = new Set(roots.filter(isNumbered).map(listOf));
  const where = areHeadings ? 'is outside the tasks, which are headings' : 'is a check, not one of the numbered tasks';
  const why = `${where}; to import it, add an id: \`<!-- id: NAME -->\``;
  return roots.flatMap((root) => {
    if (root.isHeading || taskLists.has(listOf(root)) || !(areHeadings || isCheck(root))) return [];
    const boxes = flatten([root]);
    return boxes.some((box) => box.label !== undefined || isNumbered(box))
      ? []
      : boxes.map((box) => [box, why] as const);
  });
}

/** Warnings about marks and lists that can be read in two ways. */
function listWarnings({ blocks, boxes, lines }: KeyedList, imported: readonly Box[]): readonly string[] {
  const all = [...boxes.values()];
  const code = indentedCodeLines(lines, blocks);
  const dropped = all.filter(({ state }) => state === 'dropped');
  const worded = all.filter(({ mark, state }) => state === 'done' && mark === DONE_IN_WORDS);
  const criteria = imported.filter(({ caption, id }) => id === undefined && CRITERIA.test(caption));
  return [
    ...warningFor(
      imported.filter(({ index }) => code.has(index)),
      'imported, although Markdown shows it as an indented code block; put an example between ``` lines, or indent a task less',
    ),
    ...warningFor(dropped, '`[-]` is read as dropped, and counts as done; mark an item as `[ ]` to import it'),
    ...warningFor(
      worded,
      'the heading ends in "done" or "complete", and counts as done; if it is open, start it with `[ ]`',
    ),
    ...warningFor(
      criteria,
      'acceptance criteria are imported as separate tasks; to make one task of a section, start its heading with `[ ]`',
    ),
  ];
}

/** Warnings about imported items that another line of the file marks as done. */
function conflictWarnings(list: KeyedList, imported: readonly Box[], partsOf: (box: Box) => readonly Box[]): string[] {
  const belowDone = new Set([...list.boxes.values()].filter(isClosed).flatMap(partsOf));
  const tabled = doneInTables(list);
  const remedy = 'mark the item itself to skip it';
  return [
    ...warningFor(
      imported.filter((box) => belowDone.has(box)),
      `imported as open, although the parent item is done; ${remedy}`,
    ),
    ...warningFor(
      imported.filter(({ id }) => id !== undefined && tabled.has(id)),
      `imported as open, although a status table lists the item as done; ${remedy}`,
    ),
  ];
}

const MAX_LISTED_LINES = 10;

function warningFor(boxes: readonly Box[], message: string): readonly string[] {
  if (boxes.length === 0) return [];
  const lines = boxes.map(({ index }) => String(index + 1));
  return [`${boxes.length === 1 ? 'line' : 'lines'} ${namesText(lines, MAX_LISTED_LINES)}: ${message}`];
}

function promptOf(
  { body, context, label, text }: Box,
  { lines }: KeyedList,
  { hasSubtasks, isOrdered, origin }: { hasSubtasks: boolean; isOrdered: boolean; origin: string },
): string {
  const location = context.length === 0 ? '' : `, under "${context.join(' / ')}"`;
  const sentences = [
    `This is ${label === undefined ? 'an item' : `item ${label}`} of ${origin}${location}.`,
    ...(isOrdered ? ['Other files in the same directory may provide more context.'] : []),
    ...(hasSubtasks ? [SUBTASKS_NOTE] : []),
    LIST_INSTRUCTIONS.markdown,
  ];
  const details = unindented(body.map((index) => lines[index] ?? ''));
  return `${`${text}\n${details}`.trim()}\n\n${sentences.join(' ')}`;
}

/** Added to the prompt of an item that has subitems. */
export const SUBTASKS_NOTE =
  'Its subtasks were completed as separate tasks: verify that they work together, and finish anything that is missing.';
