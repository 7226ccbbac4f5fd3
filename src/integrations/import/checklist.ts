import {
  MAX_CHECKLIST_CHARS,
  MAX_CHECKLIST_INDENT,
  MAX_CHECKLIST_LINES,
  MAX_CHECKLIST_NESTING,
} from '#base/limits/imports.ts';
import { type Problem, quoted } from '#definitions/task-file/problems.ts';
import {
  BOX,
  BULLET,
  CRITERIA,
  DONE_MARK,
  type ItemText,
  idInComment,
  leadingId,
  NUMBER,
  parseItemText,
  plain,
} from './checklist-text.ts';
import { type Block, indentOf, outlineOf } from './markdown-blocks.ts';
import type { TextEdit } from './source.ts';

/** An item of a Markdown task list: `- [ ] text`, or a task written as a heading. */
export interface Box extends ItemText {
  /** Offset of the character between the brackets, or of the text of a heading. */
  readonly at: number;
  /** Index of its line. */
  readonly index: number;
  /** `dropped` is `[-]` outside Kiro; `started` is in progress; `other` is any state that is not known. */
  readonly state: 'open' | 'done' | 'dropped' | 'started' | 'other';
  /** The state as it is written: `[?]`, `Blocked`. */
  readonly mark: string;
  /** The edit that marks it as done. */
  readonly tick: TextEdit;
  /** The id by which other items refer to it: its label, or the number that its text starts with. */
  readonly id: string | undefined;
  /** Marked `[ ]*`, or a part of such an item. */
  readonly isOptional: boolean;
  readonly isHeading: boolean;
  /** The heading or paragraph directly above its list. */
  readonly caption: string;
  /** Indexes of the lines below it that belong to it. */
  readonly body: readonly number[];
  /** Headings and plain list items above it, outermost first. */
  readonly context: readonly string[];
  /** Identifies its section: the index of the line of the heading, or -1. */
  readonly section: number;
  readonly children: readonly Box[];
}

export interface Heading {
  /** Index of its line. */
  readonly index: number;
  readonly level: number;
  /** The headings above it, outermost first. */
  readonly context: readonly string[];
  /** Index of the line of the heading above it, or -1. */
  readonly section: number;
}

export interface Checklist {
  /** The lines without their endings, with the offset and the block of each. */
  readonly lines: readonly string[];
  readonly offsets: readonly number[];
  readonly blocks: readonly (Block | undefined)[];
  readonly headings: readonly Heading[];
  /** The outermost items. */
  readonly roots: readonly Box[];
  readonly problems: readonly Problem[];
}

export interface ReadOptions {
  /** The path of the file. A list below `.kiro` has the marks of Kiro. */
  readonly origin: string;
  /** Finds the blocks, and may be cached. */
  readonly outline?: typeof outlineOf;
}

const KIRO_PATH = /(?:^|[/\\])\.kiro[/\\]/;
const KIRO_REQUIREMENTS = /^\s*(?:[-*]\s)?[_*]Requirements?:/;

/**
 * Reads the checklists in a Markdown text, with any bullet or number, indentation and line endings. A text over a limit
 * has no items and one problem.
 */
export function readChecklist(text: string, { origin, outline = outlineOf }: ReadOptions): Checklist {
  const { lines, offsets, excess } = splitLines(text);
  if (excess !== undefined) return { lines: [], offsets: [], blocks: [], headings: [], roots: [], problems: [excess] };
  const { blocks, unclosed } = outline(lines);
  const builder = new ChecklistBuilder();
  for (const [index, line] of lines.entries()) builder.add(line, { index, offset: offsets[index] ?? 0 }, blocks[index]);
  const { headings, problems, required, roots } = builder;
  if (unclosed !== undefined && lines.slice(unclosed.start).some((line) => BOX.test(line) || /^#{2,6}\s/.test(line))) {
    const message = `unclosed ${unclosed.kind === 'code' ? 'code block' : 'comment'} hides the items below it; close it`;
    problems.push({ at: offsets[unclosed.start] ?? 0, message });
  }
  const isKiro = KIRO_PATH.test(origin) || lines.some((line) => KIRO_REQUIREMENTS.test(line) || BOX.exec(line)?.[3]);
  // "2.0 is out" starts with a version. Outside Kiro, numbers are labels only if most items start with one.
  const areNumbered = isKiro || 2 * required.filter((raw) => NUMBER.test(raw)).length > required.length;
  const style = { areNumbered, isKiro };
  return { lines, offsets, blocks, headings, roots: roots.map((draft) => toBox(draft, style)), problems };
}

/** The items and their subitems, each before its subitems. */
export function flatten(boxes: readonly Box[], all: Box[] = []): readonly Box[] {
  for (const box of boxes) {
    all.push(box);
    flatten(box.children, all);
  }
  return all;
}

/** Whether nothing is left to do for an item. */
export function isClosed({ state }: Box): boolean {
  return state === 'done' || state === 'dropped';
}

/** The state that the character between the brackets stands for outside Kiro. */
export function stateOf(mark: string): Box['state'] {
  if (mark.trim() === '') return 'open';
  if (mark === '-') return 'dropped';
  return DONE_MARK.test(mark) ? 'done' : 'other';
}

/** Kiro writes `[-]` for the running task, and `[~]` for those in its queue. */
const KIRO_STATES: Readonly<Record<string, Box['state']>> = { '-': 'started', '~': 'open' };

function toBox(draft: Draft, style: { readonly areNumbered: boolean; readonly isKiro: boolean }): Box {
  const { children, mark, raw, ...rest } = draft;
  const parsed = parseItemText(raw, style);
  return {
    ...rest,
    ...parsed,
    state: (style.isKiro ? KIRO_STATES[mark] : undefined) ?? stateOf(mark),
    mark: `[${mark}]`,
    isHeading: false,
    tick: { at: draft.at, length: mark.length, text: 'x' },
    label: idInComment(raw) ?? parsed.label,
    id: parsed.label ?? leadingId(parsed.text),
    children: children.map((child) => toBox(child, style)),
  };
}

/** The lines without their endings, the offset of each, and the first limit that the text exceeds. */
function splitLines(text: string): { lines: string[]; offsets: number[]; excess?: Problem } {
  const lines: string[] = [];
  const offsets: number[] = [];
  const rejected = (at: number, message: string) => ({ lines, offsets, excess: { at, message } });
  if (text.length > MAX_CHECKLIST_CHARS) {
    return rejected(0, `file exceeds the limit of ${MAX_CHECKLIST_CHARS} characters; split it`);
  }
  let [indent, nesting] = [0, 0];
  for (const { 0: whole, 1: line = '', index } of text.matchAll(/([^\r\n]*)(?:\r\n?|\n|$)/g)) {
    if (whole === '') break;
    if (lines.length === MAX_CHECKLIST_LINES) {
      return rejected(0, `file exceeds the limit of ${MAX_CHECKLIST_LINES} lines; split it`);
    }
    if (BULLET.test(line)) indent = indentOf(line);
    nesting += indent;
    if (nesting > MAX_CHECKLIST_NESTING) {
      const excess = `the lists up to this line are indented by more than ${MAX_CHECKLIST_NESTING} columns in total`;
      return rejected(index, `${excess}; split the file or reduce the nesting`);
    }
    if (indent > MAX_CHECKLIST_INDENT) {
      return rejected(index, `list item is indented by more than ${MAX_CHECKLIST_INDENT} columns; reduce the nesting`);
    }
    lines.push(line);
    offsets.push(index);
  }
  return { lines, offsets };
}

interface Draft extends Pick<Box, 'at' | 'caption' | 'context' | 'index' | 'isOptional' | 'section'> {
  /** The character between the brackets, and the text after them. */
  readonly mark: string;
  readonly raw: string;
  readonly body: number[];
  readonly children: Draft[];
}

/** The name of a group and the whole context are repeated in the prompt of each item. */
const MAX_GROUP_CHARS = 2_000;
const MAX_CONTEXT_CHARS = 4_000;

/** A list item that encloses the current line. */
interface OpenItem {
  readonly indent: number;
  /** The item itself if it has a checkbox, otherwise the nearest enclosing item that has one. */
  readonly box: Draft | undefined;
  /** The text of an item without a checkbox that only groups others. */
  readonly group?: string;
  /** Whether the checkboxes below it are acceptance criteria of `box`. */
  readonly hasCriteria?: boolean;
}

interface Position {
  readonly index: number;
  readonly offset: number;
}

/**
 * Collects the checkboxes of a text line by line, with their text, headings and parents. Indentation alone decides what
 * belongs to an item: CommonMark would also require it to reach the column of the item's text.
 */
class ChecklistBuilder {
  readonly roots: Draft[] = [];
  readonly headings: Heading[] = [];
  readonly problems: Problem[] = [];
  /** The text after each checkbox that is not optional. */
  readonly required: string[] = [];
  /** The headings and list items around the current line, outermost first. */
  #above: { readonly index: number; readonly level: number; readonly text: string }[] = [];
  #open: OpenItem[] = [];
  #caption = '';
  #isAfterBlank = true;

  add(line: string, position: Position, block?: Block): void {
    const { index } = position;
    const indent = indentOf(line);
    const isHeading = block?.kind === 'heading' && indent < 4 && this.#open.every((item) => item.indent >= indent);
    if (isHeading) this.#addHeading(index, block.level, block.title);
    else if (block?.kind === 'rule') this.#open = [];
    else if (block?.kind === 'item') this.#addItem(line, position, indent);
    else {
      // Text directly below an item needs no indentation.
      const isHidden = block?.kind === 'code' || block?.kind === 'comment';
      if (block?.start === index && (isHidden || this.#isAfterBlank)) this.#closeTo(indent);
      if (block?.kind !== 'comment') this.#open.at(-1)?.box?.body.push(index);
      if (block?.kind === 'text' && this.#open.length === 0) this.#caption = line.slice(0, MAX_GROUP_CHARS);
    }
    this.#isAfterBlank = block === undefined;
  }

  /** Closes the list items that a line with this indentation does not belong to. */
  #closeTo(indent: number): void {
    this.#open = this.#open.filter((item) => item.indent < indent);
  }

  #addHeading(index: number, level: number, title: string): void {
    this.#above = this.#above.filter((heading) => heading.level < level);
    this.#open = [];
    this.headings.push({ index, level, ...this.#location() });
    // Checking a heading's box must not change the keys of the items below it.
    this.#caption = plain(title).replace(/^(?:[-*+] )?\[[ xX]\] /, '');
    this.#above.push({ index, level, text: this.#caption });
  }

  #location(): Pick<Box, 'context' | 'section'> {
    const names = [...this.#above.map(({ text }) => text), ...this.#open.map(({ group = '' }) => group)];
    let chars = 0;
    const context = names.filter((name) => {
      chars += name.length;
      return name !== '' && chars <= MAX_CONTEXT_CHARS;
    });
    return { context, section: this.#above.at(-1)?.index ?? -1 };
  }

  #addItem(line: string, { index, offset }: Position, indent: number): void {
    // One column more than the previous item is a typo, not a level.
    this.#closeTo(indent - 1);
    const { box: parent, hasCriteria = false } = this.#open.at(-1) ?? {};
    const [whole, before = '', mark = '', star] = BOX.exec(line) ?? [];
    const raw = line.slice(whole?.length).trim();
    if (whole !== undefined && star === undefined) this.required.push(raw);
    if (parent !== undefined && (whole === undefined || hasCriteria)) {
      parent.body.push(index);
      this.#open.push({ indent, box: parent, hasCriteria: hasCriteria || CRITERIA.test(raw) });
      return;
    }
    if (whole === undefined) {
      this.#open.push({ indent, box: undefined, group: plain(line.replace(BULLET, '')).slice(0, MAX_GROUP_CHARS) });
      return;
    }
    const at = offset + before.length;
    const isOptional = star !== undefined || parent?.isOptional === true;
    const caption = this.#caption;
    const draft = { at, index, mark, raw, isOptional, caption, body: [], children: [], ...this.#location() };
    if (mark === '' || /[^\S \t]/.test(mark)) {
      const found = mark === '' ? 'empty brackets' : 'a no-break space between its brackets';
      this.problems.push({ at, message: `${quoted(raw)} has ${found}; use \`[ ]\`` });
    }
    (parent?.children ?? this.roots).push(draft);
    this.#open.push({ indent, box: draft });
  }
}
