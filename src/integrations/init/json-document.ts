import {
  findNodeAtLocation,
  getNodeValue,
  type Node,
  type ParseError,
  parseTree,
  printParseErrorCode,
} from 'jsonc-parser';
import { SwarmError } from '#base/errors/errors.ts';

/** The keys from the root to a value. The last element may be an array index. */
export type JsonPath = readonly (string | number)[];

const BOM = '\uFEFF';

/**
 * A user's JSON file, possibly with comments. Edits preserve all other bytes, and use the file's indentation and line
 * endings.
 *
 * @throws SwarmError BAD_INPUT with file, line and column when it is not JSON, or not an object.
 */
export class JsonDocument {
  readonly text: string;
  readonly #name: string;
  readonly #root: Node;

  constructor(name: string, text: string) {
    this.#name = name;
    this.text = text;
    const errors: ParseError[] = [];
    const body = bodyOf(text);
    const root = parseTree(body, errors, { allowTrailingComma: true, disallowComments: false });
    const [first] = errors;
    if (first !== undefined) {
      const what = printParseErrorCode(first.error).replace(/([a-z])([A-Z])/g, '$1 $2');
      this.#reject(first.offset, `invalid JSON: ${what.toLowerCase()}`);
    }
    if (root?.type !== 'object') this.#reject(root?.offset ?? 0, 'expected an object');
    this.#root = root as Node;
  }

  /** `line:column` of the first comment or trailing comma, for which Claude Code ignores the whole file. */
  get firstExtension(): string | undefined {
    const errors: ParseError[] = [];
    parseTree(this.#body, errors, { allowTrailingComma: false, disallowComments: true });
    return errors[0] === undefined ? undefined : this.#positionOf(errors[0].offset);
  }

  /** The value at `path`; undefined if there is none. */
  at(path: JsonPath): Json | undefined {
    const node = this.#nodeAt(path);
    // The parser's objects have no prototype, so strict deep equality would fail without the clone.
    return node === undefined ? undefined : structuredClone(getNodeValue(node) as Json);
  }

  /** @throws SwarmError BAD_INPUT when the value at `path` is of another kind. */
  expect(path: JsonPath, kind: 'object' | 'array'): void {
    const node = this.#nodeAt(path);
    if (node === undefined || node.type === kind) return;
    const expected = kind === 'object' ? 'an object' : 'an array';
    this.#reject(node.offset, `"${path.join('.')}" must be ${expected}, got ${node.type}`);
  }

  /** A copy with `value` at `path`. Missing parent objects are created. */
  with(path: JsonPath, value: Json): JsonDocument {
    const existing = this.#nodeAt(path);
    if (existing !== undefined) return this.#edited(replacement(this.#body, existing, value));
    const [parent, key] = [path.slice(0, -1), path.at(-1)];
    const container = this.#nodeAt(parent);
    if (typeof key !== 'string') throw new TypeError(`cannot replace item ${key}: it does not exist`);
    if (container === undefined) return this.with(parent, { [key]: value });
    return this.#edited(insertion(this.#body, container, value, key));
  }

  /** A copy with `value` appended to the array at `path`, which is created if it is missing. */
  withItem(path: JsonPath, value: Json): JsonDocument {
    const list = this.#nodeAt(path);
    return list === undefined ? this.with(path, [value]) : this.#edited(insertion(this.#body, list, value));
  }

  without(path: JsonPath): JsonDocument {
    const container = this.#nodeAt(path.slice(0, -1));
    const node = this.#nodeAt(path);
    if (container === undefined || node === undefined) return this;
    const child = node.parent?.type === 'property' ? node.parent : node;
    return this.#edited(removal(this.#body, container, child));
  }

  get #body(): string {
    return bodyOf(this.text);
  }

  #edited(edits: readonly TextEdit[]): JsonDocument {
    let body = this.#body;
    for (const { offset, length, text } of [...edits].reverse()) {
      body = body.slice(0, offset) + text + body.slice(offset + length);
    }
    return new JsonDocument(this.#name, (this.text.startsWith(BOM) ? BOM : '') + body);
  }

  /** Rejects duplicate keys along the path, because parsers disagree on which one wins. */
  #nodeAt(path: JsonPath): Node | undefined {
    for (let depth = 0; depth < path.length; depth++) {
      const parent = findNodeAtLocation(this.#root, path.slice(0, depth));
      const same = (parent?.children ?? []).filter(({ type, children }) => {
        return type === 'property' && children?.[0]?.value === path[depth];
      });
      const second = same[1];
      if (second !== undefined) this.#reject(second.offset, `duplicate key "${path[depth]}"`);
    }
    return findNodeAtLocation(this.#root, [...path]);
  }

  #reject(offset: number, message: string): never {
    const hint = 'Nothing was written; fix the file and try again';
    throw new SwarmError('BAD_INPUT', `${this.#name}:${this.#positionOf(offset)}: ${message}. ${hint}`);
  }

  #positionOf(offset: number): string {
    const before = this.#body.slice(0, offset).split(/\r\n|\n|\r/);
    return `${before.length}:${(before.at(-1)?.length ?? 0) + 1}`;
  }
}

/** An empty file counts as an empty object. */
function bodyOf(text: string): string {
  const body = text.startsWith(BOM) ? text.slice(1) : text;
  return body.trim() === '' ? '{}\n' : body;
}

export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };

export function isObject(value: Json | undefined): value is { readonly [key: string]: Json } {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** A range of a text and its replacement. */
interface TextEdit {
  readonly offset: number;
  readonly length: number;
  readonly text: string;
}

interface Layout {
  /** One level of indentation. */
  readonly indentation: string;
  readonly lineEnd: string;
}

const WHITESPACE_AND_COMMENTS = /(?:\s|\/\/[^\n]*|\/\*[\s\S]*?\*\/)*/y;
const COMMENTS_ON_LINE = /(?:[ \t]*(?:\/\/[^\r\n]*|\/\*[^\r\n]*?\*\/))*/y;

function layoutOf(text: string): Layout {
  const indentation = /^([ \t]+)\S/m.exec(text)?.[1] ?? '  ';
  return {
    indentation: indentation.startsWith('\t') ? '\t' : indentation,
    lineEnd: text.includes('\r\n') ? '\r\n' : '\n',
  };
}

/** Replaces `node` with `value`. */
function replacement(text: string, node: Node, value: Json): TextEdit[] {
  const { offset, length } = node;
  return [{ offset, length, text: printed(value, marginAt(text, offset), layoutOf(text)) }];
}

/** Appends `value` to an array, or to an object under `key`. Comments stay where they are. */
function insertion(text: string, container: Node, value: Json, key?: string): TextEdit[] {
  const layout = layoutOf(text);
  const last = container.children?.at(-1);
  const outer = marginAt(text, container.offset);
  const margin =
    last !== undefined && isFirstOnLine(text, last.offset) ? marginAt(text, last.offset) : outer + layout.indentation;
  const name = key === undefined ? '' : `${JSON.stringify(key)}: `;
  const line = `${layout.lineEnd}${margin}${name}${printed(value, margin, layout)}`;
  const end = container.offset + container.length - 1;
  if (last === undefined) {
    const body = text.slice(container.offset + 1, end).trimEnd();
    const offset = container.offset + 1 + body.length;
    return [{ offset, length: end - offset, text: `${line}${layout.lineEnd}${outer}` }];
  }
  const lastEnd = last.offset + last.length;
  const comma = commaAfter(text, lastEnd);
  const afterComments = endOf(COMMENTS_ON_LINE, text, comma === undefined ? lastEnd : comma + 1);
  if (comma !== undefined) return [{ offset: afterComments, length: 0, text: `${line},` }];
  const tail = text.slice(afterComments, end).trim() === '' && !text.slice(afterComments, end).includes('\n');
  return [
    { offset: lastEnd, length: 0, text: ',' },
    { offset: afterComments, length: 0, text: tail ? `${line}${layout.lineEnd}${outer}` : line },
  ];
}

/** Removes a child, its comma, and the lines that this leaves empty. */
function removal(text: string, container: Node, child: Node): TextEdit[] {
  const end = child.offset + child.length;
  const comma = commaAfter(text, end);
  if (comma !== undefined) return [lineAround(text, child.offset, comma + 1, [end, comma])];
  const siblings = container.children ?? [];
  const before = siblings[siblings.indexOf(child) - 1];
  const own = lineAround(text, child.offset, end);
  const earlier = before === undefined ? undefined : commaAfter(text, before.offset + before.length);
  return earlier === undefined ? [own] : [{ offset: earlier, length: 1, text: '' }, own];
}

/**
 * Deletes from `start` to `end`, or the whole lines if nothing else is on them. The range `keep` is preserved unless it
 * is blank.
 */
function lineAround(text: string, start: number, end: number, keep?: readonly [number, number]): TextEdit {
  const lineStart = text.lastIndexOf('\n', start - 1) + 1;
  const newline = text.indexOf('\n', end);
  const lineEnd = newline < 0 ? text.length : newline + 1;
  const kept = keep === undefined ? '' : text.slice(...keep).trim();
  const isAlone = text.slice(lineStart, start).trim() === '' && text.slice(end, lineEnd).trim() === '' && kept === '';
  const [from, to] = isAlone ? [lineStart, lineEnd] : [start, end];
  return { offset: from, length: to - from, text: kept };
}

/** The offset of the comma that follows `offset` after whitespace and comments; undefined if there is none. */
function commaAfter(text: string, offset: number): number | undefined {
  const at = endOf(WHITESPACE_AND_COMMENTS, text, offset);
  return text[at] === ',' ? at : undefined;
}

/** The end offset of the match of the sticky `pattern` at `offset`. */
function endOf(pattern: RegExp, text: string, offset: number): number {
  pattern.lastIndex = offset;
  return offset + (pattern.exec(text)?.[0].length ?? 0);
}

function printed(value: Json, margin: string, { indentation, lineEnd }: Layout): string {
  return JSON.stringify(value, undefined, indentation).replaceAll('\n', `${lineEnd}${margin}`);
}

/** The indentation of the line that contains `offset`. */
function marginAt(text: string, offset: number): string {
  const line = text.slice(text.lastIndexOf('\n', offset - 1) + 1, offset);
  return /^[ \t]*/.exec(line)?.[0] ?? '';
}

function isFirstOnLine(text: string, offset: number): boolean {
  return text.slice(text.lastIndexOf('\n', offset - 1) + 1, offset).trim() === '';
}
