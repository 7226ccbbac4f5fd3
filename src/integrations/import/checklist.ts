import { type Problem, quoted } from '../../swarm/task-file/problems.ts';

/** An item of a Markdown checklist, `- [ ] text`. */
export interface Box {
  /** Offset of the character between the brackets. */
  readonly at: number;
  readonly state: 'open' | 'done' | 'other';
  /** The id that its writer gave it: `T012`, `1.1`, or `x` of `<!-- id: x -->`. */
  readonly label: string | undefined;
  /** Marked `[P]`: may be done beside its neighbours. */
  readonly isParallel: boolean;
  /** `US1`: the user story that it belongs to. */
  readonly story: string | undefined;
  /** Without the label, `[P]`, `[US1]` and comments. */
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

/** Text from web pages has no-break spaces where others have blanks, so `\s` is any of them. */
const BOX = /^(\s*(?:[-*+]|\d{1,9}[.)])\s*\[)([^\]]?)\](?=\s|$)/u;
const BULLET = /^\s*(?:[-*+]|\d{1,9}[.)])\s+(.*)$/;
const RULE = /^[ \t]*([-*_])(?:[ \t]*\1){2,}[ \t]*$/;
const HEADING = /^ {0,3}(#{1,6})(?=\s|$)(.*)$/;
const FENCE = /^[ \t]*(`{3,}|~{3,})(?!.*`)/;
const ID_COMMENT = /<!--[ \t]*id:[ \t]*([A-Za-z0-9._-]{1,64})[ \t]*-->/;

/** `[-]` is an item that was dropped. */
const DONE = /^[-xX✓✔☑✅]$/u;

/** Reads the checklists in a Markdown text as people write them: any bullet or number, any indentation, any line ends. */
export function readChecklist(text: string): Checklist {
  const reader = new ChecklistReader();
  for (const { 0: line, index } of text.matchAll(/[^\r\n]*(?:\r\n?|\n|$)/g)) {
    if (line !== '') reader.take(line.replace(/[\r\n]+$/, ''), index);
  }
  return reader.end();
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

/** An open list item. `box`: it, or the nearest one around it, if that is a box. */
interface Entry {
  readonly indent: number;
  readonly text: string;
  readonly box: Draft | undefined;
}

/** A part of the text in which no items are: code or a comment. */
interface Hidden {
  readonly kind: 'code' | 'comment';
  readonly at: number;
  readonly ends: RegExp;
  /** Code in a list item ends with the item. */
  readonly owner: Entry | undefined;
  hidesBox: boolean;
}

class ChecklistReader {
  readonly #roots: Draft[] = [];
  readonly #problems: Problem[] = [];
  #headings: { readonly level: number; readonly text: string }[] = [];
  #section = 0;
  /** Outermost first. */
  #open: Entry[] = [];
  #isAfterBlank = true;
  #hidden: Hidden | undefined;

  take(line: string, at: number): void {
    const isBlank = line.trim() === '';
    const indent = widthOf(line);
    if (this.#isHidden(line, isBlank, indent)) return;
    if (isBlank) this.#keep('');
    else this.#takeText(line, at, indent);
    this.#isAfterBlank = isBlank;
  }

  end(): Checklist {
    const { kind, at, hidesBox, owner } = this.#hidden ?? {};
    if (hidesBox === true && owner === undefined && at !== undefined) {
      const what = kind === 'code' ? 'this code block' : 'this comment';
      this.#problems.push({ at, message: `${what} has no end, so the items below belong to it; close it` });
    }
    const raws = [...flat(this.#roots)].map(({ raw }) => raw);
    // "2.0 is out" begins with a version. Where most items begin so, the numbers are theirs.
    const areNumbered = 2 * raws.filter((raw) => NUMBER.test(raw)).length > raws.length;
    return { roots: this.#roots.map((draft) => finished(draft, areNumbered)), problems: this.#problems };
  }

  #isHidden(line: string, isBlank: boolean, indent: number): boolean {
    const hidden = this.#hidden;
    if (hidden === undefined) return false;
    if (hidden.owner !== undefined && !isBlank && indent <= hidden.owner.indent) {
      this.#hidden = undefined;
      return false;
    }
    hidden.hidesBox ||= BOX.test(line);
    if (hidden.ends.test(line)) this.#hidden = undefined;
    if (hidden.kind === 'code') this.#keep(line);
    return true;
  }

  #takeText(line: string, at: number, indent: number): void {
    const heading = this.#open.every((entry) => entry.indent >= indent) ? HEADING.exec(line) : null;
    if (heading !== null) return this.#takeHeading(heading[1]?.length ?? 1, heading[2] ?? '');
    if (RULE.test(line)) {
      this.#open = [];
      return;
    }
    const box = BOX.exec(line);
    if (box !== null && !/\w/.test(box[2]?.replace(DONE, '') ?? '')) return this.#takeBox(line, at, indent);
    const bullet = BULLET.exec(line);
    if (bullet !== null) {
      this.#closeTo(indent - 1);
      this.#keep(line);
      this.#open.push({ indent, text: bullet[1] ?? '', box: this.#open.at(-1)?.box });
      return;
    }
    const begins = this.#hiddenFrom(line, at);
    // A wrapped line needs no indentation: CommonMark, "lazy continuation".
    if (this.#isAfterBlank || begins !== undefined) this.#closeTo(indent);
    this.#hidden = begins;
    if (begins?.kind !== 'comment') this.#keep(line);
  }

  /** Closes the list items that a line with this indentation does not belong to. */
  #closeTo(indent: number): void {
    this.#open = this.#open.slice(0, this.#open.findLastIndex((entry) => entry.indent < indent) + 1);
  }

  #takeHeading(level: number, text: string): void {
    const closed = text.trimEnd().replace(/#+$/, '');
    const title = /\s$/.test(closed) ? closed : text;
    this.#headings = [...this.#headings.filter((heading) => heading.level < level), { level, text: plain(title) }];
    this.#section += 1;
    this.#open = [];
  }

  #takeBox(line: string, offset: number, indent: number): void {
    const [whole = '', before = '', mark = ''] = BOX.exec(line) ?? [];
    const at = offset + before.length;
    // One blank more or less is a slip, not a level.
    this.#closeTo(indent - 1);
    const parent = this.#open.at(-1)?.box;
    const groups = this.#open.filter((entry) => entry.box === undefined).map(({ text }) => plain(text));
    const context = [...this.#headings.map(({ text }) => text), ...groups].filter((text) => text !== '');
    const raw = line.slice(whole.length).trim();
    const draft = { at, mark, raw, lines: [], context, section: this.#section, children: [] };
    if (mark === '' || /[^\S \t]/.test(mark)) {
      const found = mark === '' ? 'nothing between its brackets' : 'a no-break space between its brackets';
      this.#problems.push({ at, message: `${quoted(raw)} has ${found}; write \`[ ]\`` });
    }
    (parent?.children ?? this.#roots).push(draft);
    this.#open.push({ indent, text: raw, box: draft });
  }

  #hiddenFrom(line: string, at: number): Hidden | undefined {
    const fence = FENCE.exec(line)?.[1];
    const owner = this.#open.findLast(({ box, indent }) => box !== undefined && indent < widthOf(line));
    if (fence !== undefined) {
      const ends = new RegExp(`^[ \\t]*${fence[0]}{${fence.length},}[ \\t]*$`);
      return { kind: 'code', at, ends, owner, hidesBox: false };
    }
    const isComment = line.trimStart().startsWith('<!--') && !line.includes('-->');
    return isComment ? { kind: 'comment', at, ends: /-->/, owner: undefined, hidesBox: false } : undefined;
  }

  /** Adds a line to the text of the item that it belongs to. */
  #keep(line: string): void {
    this.#open.at(-1)?.box?.lines.push(line.trimEnd());
  }
}

/** Columns before the text. A tab goes to the next multiple of four: CommonMark, "tabs". */
function widthOf(line: string): number {
  let width = 0;
  for (const character of line) {
    if (character === '\t') width += 4 - (width % 4);
    else if (/\s/.test(character)) width += 1;
    else break;
  }
  return width;
}

function* flat(drafts: readonly Draft[]): Generator<Draft> {
  for (const draft of drafts) {
    yield draft;
    yield* flat(draft.children);
  }
}

/** As spec-kit numbers tasks, also in bold and with a colon. */
const LABEL = /^(\*\*|__|`)?(T\d{2,6}[a-z]?(?:\.\d+)*)[.:]?\1[.:]?(?=\s|$)\s*/;
/** As OpenSpec numbers them. */
const NUMBER = /^(\*\*|__|`)?(\d{1,6}(?:\.\d{1,6}){1,5}[a-z]?)[.:)]?\1[.:]?(?=\s|$)\s*/;
const MARK = /^\[(P|US\d+)\]\s*/i;

function finished(draft: Draft, areNumbered: boolean): Box {
  const { at, mark, raw, lines, context, section, children } = draft;
  const state = mark.trim() === '' ? 'open' : DONE.test(mark) ? 'done' : 'other';
  const { label, ...words } = wordsOf(withoutComments(raw).trim(), areNumbered);
  const parts = children.map((child) => finished(child, areNumbered));
  const named = { label: ID_COMMENT.exec(raw)?.[1] ?? label, details: unindented(lines), children: parts };
  return { at, state, ...words, ...named, context, section };
}

/** Takes the label and the marks off the text of an item, in any order. */
function wordsOf(whole: string, areNumbered: boolean): Pick<Box, 'isParallel' | 'label' | 'story' | 'text'> {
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

/** `**T012 Add a model**` is `T012 Add a model`. */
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

/** A heading or an item as a name: without emphasis and comments. */
function plain(text: string): string {
  return withoutComments(text)
    .replace(/\*\*|__|`/g, '')
    .trim();
}
