import { MAX_CHECKLIST_CHARS, MAX_CHECKLIST_INDENT, MAX_CHECKLIST_LINES } from '../../protocol/limits.ts';
import { type Problem, quoted } from '../../swarm/task-file/problems.ts';
import { type Block, indentOf, outlineOf } from './markdown-blocks.ts';

/** An item of a Markdown checklist, `- [ ] text`. */
export interface Box {
  /** Offset of the character between the brackets. */
  readonly at: number;
  readonly state: 'open' | 'done' | 'other';
  /** The id in its text: `T012`, `1.1`, or `x` of `<!-- id: x -->`. */
  readonly label: string | undefined;
  /** Marked `[P]`: may run concurrently with adjacent items. */
  readonly isParallel: boolean;
  /** `US1`: the user story that it belongs to. */
  readonly story: string | undefined;
  /** The text without the label, `[P]`, `[US1]` and comments. */
  readonly text: string;
  /** The indented text below it, after an empty line if there is one. */
  readonly details: string;
  /** Headings and plain list items above it, outermost first. */
  readonly context: readonly string[];
  /** Number of headings before it. */
  readonly section: number;
  readonly children: readonly Box[];
}

export interface Checklist {
  /** The outermost items. */
  readonly roots: readonly Box[];
  readonly problems: readonly Problem[];
}

/** Uses `\s` because text copied from web pages may have no-break spaces in place of spaces. */
const BOX = /^(\s*(?:[-*+]|\d{1,9}[.)])\s*\[)([^\]\w]?|[xX])\](?=\s|$)/u;
const BULLET = /^\s*(?:[-*+]|\d{1,9}[.)])(?=[\s[]|$)/;
const ID_COMMENT = /<!--[ \t]*id:[ \t]*([A-Za-z0-9._-]{1,64})[ \t]*-->/;

/** `[-]` marks a dropped item, which counts as done. */
const DONE = /^[-xX✓✔☑✅]$/u;

/**
 * Reads the checklists in a Markdown text, with any bullet or number, indentation and line endings. A text over a limit
 * has no items and one problem. `outline` finds its blocks, and may be cached.
 */
export function readChecklist(text: string, outline = outlineOf): Checklist {
  const { lines, offsets, excess } = splitLines(text);
  if (excess !== undefined) return { roots: [], problems: [excess] };
  const { blocks, unclosed } = outline(lines);
  const builder = new ChecklistBuilder();
  for (const [index, line] of lines.entries()) builder.add(line, { index, offset: offsets[index] ?? 0 }, blocks[index]);
  const { problems, roots } = builder;
  if (unclosed !== undefined && lines.slice(unclosed.start).some((line) => BOX.test(line))) {
    const message = `unclosed ${unclosed.kind === 'code' ? 'code block' : 'comment'} hides the items below it; close it`;
    problems.push({ at: offsets[unclosed.start] ?? 0, message });
  }
  const raws = [...flatten(roots)].map(({ raw }) => raw);
  // "2.0 is out" starts with a version. Numbers are labels only if most items start with one.
  const areNumbered = 2 * raws.filter((raw) => NUMBER.test(raw)).length > raws.length;
  return { roots: roots.map((draft) => toBox(draft, areNumbered)), problems };
}

/** The lines without their endings, the offset of each, and the first limit that the text exceeds. */
function splitLines(text: string): { lines: string[]; offsets: number[]; excess?: Problem } {
  const lines: string[] = [];
  const offsets: number[] = [];
  const rejected = (at: number, message: string) => ({ lines, offsets, excess: { at, message } });
  if (text.length > MAX_CHECKLIST_CHARS) {
    return rejected(0, `file exceeds the limit of ${MAX_CHECKLIST_CHARS} characters; split it`);
  }
  for (const { 0: whole, 1: line = '', index } of text.matchAll(/([^\r\n]*)(?:\r\n?|\n|$)/g)) {
    if (whole === '') break;
    if (lines.length === MAX_CHECKLIST_LINES) {
      return rejected(0, `file exceeds the limit of ${MAX_CHECKLIST_LINES} lines; split it`);
    }
    if (indentOf(line) > MAX_CHECKLIST_INDENT && BULLET.test(line)) {
      return rejected(index, `list item is indented by more than ${MAX_CHECKLIST_INDENT} columns; reduce the nesting`);
    }
    lines.push(line);
    offsets.push(index);
  }
  return { lines, offsets };
}

interface Draft {
  readonly at: number;
  readonly mark: string;
  readonly raw: string;
  readonly lines: string[];
  readonly context: readonly string[];
  readonly section: number;
  readonly children: Draft[];
}

/** The name of a group is repeated in the prompt of each of its items. */
const MAX_GROUP_CHARS = 2_000;

/** A list item that encloses the current line. */
interface OpenItem {
  readonly indent: number;
  /** The item itself if it has a checkbox, otherwise the nearest enclosing item that has one. */
  readonly box: Draft | undefined;
  /** The text of an item without a checkbox that only groups others. */
  readonly group?: string;
}

/**
 * Collects the checkboxes of a text line by line, with their text, headings and parents. Indentation alone decides what
 * belongs to an item: CommonMark would also require it to reach the column of the item's text.
 */
class ChecklistBuilder {
  readonly roots: Draft[] = [];
  readonly problems: Problem[] = [];
  #headings: { readonly level: number; readonly text: string }[] = [];
  #section = 0;
  /** Outermost first. */
  #open: OpenItem[] = [];
  #isAfterBlank = true;

  add(line: string, { index, offset }: { readonly index: number; readonly offset: number }, block?: Block): void {
    const indent = indentOf(line);
    const isHeading = block?.kind === 'heading' && indent < 4 && this.#open.every((item) => item.indent >= indent);
    if (isHeading) this.#addHeading(block.level, block.title);
    else if (block?.kind === 'rule') this.#open = [];
    else if (block?.kind === 'item') this.#addItem(line, offset, indent);
    else {
      // Text directly below an item needs no indentation.
      const isHidden = block?.kind === 'code' || block?.kind === 'comment';
      if (block?.start === index && (isHidden || this.#isAfterBlank)) this.#closeTo(indent);
      if (block?.kind !== 'comment') this.#open.at(-1)?.box?.lines.push(line.trimEnd());
    }
    this.#isAfterBlank = block === undefined;
  }

  /** Closes the list items that a line with this indentation does not belong to. */
  #closeTo(indent: number): void {
    this.#open = this.#open.filter((item) => item.indent < indent);
  }

  #addHeading(level: number, title: string): void {
    this.#headings = [...this.#headings.filter((heading) => heading.level < level), { level, text: plain(title) }];
    this.#section += 1;
    this.#open = [];
  }

  #addItem(line: string, offset: number, indent: number): void {
    // One column more than the previous item is a typo, not a level.
    this.#closeTo(indent - 1);
    const parent = this.#open.at(-1)?.box;
    const [whole, before = '', mark = ''] = BOX.exec(line) ?? [];
    if (whole === undefined) {
      parent?.lines.push(line.trimEnd());
      const group = plain(line.replace(BULLET, '')).slice(0, MAX_GROUP_CHARS);
      this.#open.push({ indent, box: parent, ...(parent === undefined ? { group } : {}) });
      return;
    }
    const at = offset + before.length;
    const names = [...this.#headings.map(({ text }) => text), ...this.#open.map(({ group = '' }) => group)];
    const context = names.filter((name) => name !== '');
    const raw = line.slice(whole.length).trim();
    const draft = { at, mark, raw, lines: [], context, section: this.#section, children: [] };
    if (mark === '' || /[^\S \t]/.test(mark)) {
      const found = mark === '' ? 'empty brackets' : 'a no-break space between its brackets';
      this.problems.push({ at, message: `${quoted(raw)} has ${found}; use \`[ ]\`` });
    }
    (parent?.children ?? this.roots).push(draft);
    this.#open.push({ indent, box: draft });
  }
}

function* flatten(drafts: readonly Draft[]): Generator<Draft> {
  for (const draft of drafts) {
    yield draft;
    yield* flatten(draft.children);
  }
}

/** A spec-kit task id such as `T012`, optionally emphasized or followed by a colon. */
const LABEL = /^(\*\*|__|`)?(T\d{2,6}[a-z]?(?:\.\d+)*)[.:]?\1[.:]?(?=\s|$)\s*/;
/** An OpenSpec task number such as `1.1`. */
const NUMBER = /^(\*\*|__|`)?(\d{1,6}(?:\.\d{1,6}){1,5}[a-z]?)[.:)]?\1[.:]?(?=\s|$)\s*/;
const MARK = /^\[(P|US\d+)\]\s*/i;

function toBox(draft: Draft, areNumbered: boolean): Box {
  const { at, mark, raw, lines, context, section, children } = draft;
  const state = mark.trim() === '' ? 'open' : DONE.test(mark) ? 'done' : 'other';
  const { label, ...fields } = parseItemText(withoutComments(raw).trim(), areNumbered);
  const parts = children.map((child) => toBox(child, areNumbered));
  const named = { label: ID_COMMENT.exec(raw)?.[1] ?? label, details: unindented(lines), children: parts };
  return { at, state, ...fields, ...named, context, section };
}

/** Extracts the label and the markers, in any order, from the start of an item's text. */
function parseItemText(whole: string, areNumbered: boolean): Pick<Box, 'isParallel' | 'label' | 'story' | 'text'> {
  let text = withoutBold(whole);
  let label: string | undefined;
  const marks: string[] = [];
  for (;;) {
    const mark = MARK.exec(text);
    const name = label === undefined ? (LABEL.exec(text) ?? (areNumbered ? NUMBER.exec(text) : null)) : null;
    if (mark === null && name === null) {
      return { isParallel: marks.includes('P'), label, story: marks.find((one) => one !== 'P'), text };
    }
    if (mark !== null) marks.push(mark[1]?.toUpperCase() ?? '');
    label ??= name?.[2];
    text = text.slice((mark ?? name)?.[0].length);
  }
}

/** Converts `**T012 Add a model**` to `T012 Add a model`. */
function withoutBold(text: string): string {
  return text.startsWith('**') && text.indexOf('**', 2) === text.length - 2 ? text.slice(2, -2) : text;
}

function withoutComments(text: string): string {
  let kept = '';
  let from = 0;
  for (let at = text.indexOf('<!--'); at !== -1; at = text.indexOf('<!--', from)) {
    const end = text.indexOf('-->', at);
    if (end === -1) break;
    kept += text.slice(from, at);
    from = end + 3;
  }
  return kept + text.slice(from);
}

function unindented(lines: readonly string[]): string {
  const least = lines
    .filter((line) => line !== '')
    .reduce((width, line) => Math.min(width, line.length - line.trimStart().length), Number.POSITIVE_INFINITY);
  const text = lines.map((line) => line.slice(least)).join('\n');
  return text.replace(/^\n+/, '\n').trimEnd();
}

/** The text of a heading or item without emphasis and comments. */
function plain(text: string): string {
  return withoutComments(text)
    .replace(/\*\*|__|`/g, '')
    .trim();
}
