import { MAX_IMPORT_JSON_DEPTH, MAX_IMPORT_JSON_VALUES } from '#base/limits/imports.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import type { Problem } from '#definitions/task-file/problems.ts';

// `JSON.parse` reports no positions. `jsonc-parser` builds whitespace and escapes one character at a time, and so needs
// up to 35 times the size of the file in memory.

/** A JSON value and its range in the text. Of duplicate keys the last one counts, as in `JSON.parse`. */
export interface JsonNode {
  readonly at: number;
  readonly end: number;
  readonly value: Map<string, JsonNode> | JsonNode[] | string | number | boolean | null;
}

/** Parses strict JSON. Stops at the first syntax error, or as soon as the limit on depth or size is exceeded. */
export function parseJsonTree(text: string): JsonNode | Problem {
  try {
    return new Parser(text).document();
  } catch (error) {
    if (error instanceof Rejection) return { at: error.at, message: error.message };
    throw error;
  }
}

/** The member `name` of an object; undefined if it is absent or `node` is not an object. */
export function memberOf(node: JsonNode | undefined, name: string): JsonNode | undefined {
  return node?.value instanceof Map ? node.value.get(name) : undefined;
}

class Rejection extends Error {
  readonly at: number;

  constructor(at: number, message: string) {
    super(message);
    this.at = at;
  }
}

const WHITESPACE = /[ \t\r\n]*/y;
const LITERAL = /true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;

/** The recursion is bounded by the limit on nesting. */
class Parser {
  readonly #text: string;
  #at = 0;
  #count = 0;

  constructor(text: string) {
    this.#text = text;
  }

  document(): JsonNode {
    const root = this.#node(0);
    if (this.#peek() !== undefined) throw this.#expected('the end of the file');
    return root;
  }

  #node(depth: number): JsonNode {
    const first = this.#peek();
    const at = this.#at;
    this.#count += 1;
    if (this.#count > MAX_IMPORT_JSON_VALUES) {
      throw new Rejection(at, `file exceeds the limit of ${MAX_IMPORT_JSON_VALUES} JSON values; split it`);
    }
    if (first !== '{' && first !== '[') {
      const value = first === '"' ? this.#string() : this.#literal();
      return { at, end: this.#at, value };
    }
    if (depth === MAX_IMPORT_JSON_DEPTH) {
      throw new Rejection(at, `nesting exceeds the limit of ${MAX_IMPORT_JSON_DEPTH} levels; flatten this value`);
    }
    this.#at += 1;
    const value = first === '{' ? this.#object(depth + 1) : this.#array(depth + 1);
    return { at, end: this.#at, value };
  }

  #object(depth: number): Map<string, JsonNode> {
    const members = new Map<string, JsonNode>();
    this.#list('}', () => {
      if (this.#peek() !== '"') throw this.#expected('a key in double quotes');
      const key = this.#string();
      if (!this.#take(':')) throw this.#expected('`:`');
      members.set(key, this.#node(depth));
    });
    return members;
  }

  #array(depth: number): JsonNode[] {
    const elements: JsonNode[] = [];
    this.#list(']', () => elements.push(this.#node(depth)));
    return elements;
  }

  #list(close: string, readOne: () => void): void {
    if (this.#take(close)) return;
    do readOne();
    while (this.#take(','));
    if (!this.#take(close)) throw this.#expected(`\`,\` or \`${close}\``);
  }

  #string(): string {
    const text = this.#text;
    let end = this.#at + 1;
    while (end < text.length && text[end] !== '"') end += text[end] === '\\' ? 2 : 1;
    const value = parseJson(text.slice(this.#at, end + 1));
    if (typeof value !== 'string')
      throw this.#expected('a string with a closing quote, valid escapes and no line breaks');
    this.#at = end + 1;
    return value;
  }

  #literal(): number | boolean | null {
    LITERAL.lastIndex = this.#at;
    const [literal] = LITERAL.exec(this.#text) ?? [];
    if (literal === undefined) throw this.#expected('a value');
    this.#at += literal.length;
    return JSON.parse(literal);
  }

  /** Skips whitespace, and returns the next character. */
  #peek(): string | undefined {
    WHITESPACE.lastIndex = this.#at;
    WHITESPACE.test(this.#text);
    this.#at = WHITESPACE.lastIndex;
    return this.#text[this.#at];
  }

  #take(character: string): boolean {
    if (this.#peek() !== character) return false;
    this.#at += 1;
    return true;
  }

  #expected(what: string): Rejection {
    const next = this.#text.slice(this.#at, this.#at + 7);
    if (/^(<{7}|={7}|>{7})/.test(next)) return new Rejection(this.#at, 'unresolved merge conflict; resolve it');
    return new Rejection(this.#at, `invalid JSON: ${next === '' ? 'unexpected end of file' : `expected ${what}`}`);
  }
}
