import {
  MAX_FRONTMATTER_CHARS_READ,
  MAX_FRONTMATTER_DEPTH,
  MAX_FRONTMATTER_KEYS,
  MAX_FRONTMATTER_TOKENS,
  MAX_FRONTMATTER_TOKENS_READ,
} from '#base/limits/agent-files.ts';
import type { DiagnosticCode, Finding } from './diagnostic.ts';
import { type Edit, editText, type MappedText } from './mapped-text.ts';
import { readYaml, type YamlDocument, type YamlFault } from './yaml.ts';
import { explain } from './yaml-causes.ts';

/** The parsed frontmatter, and its text with all repairs. */
export interface ReadFrontmatter {
  readonly source: MappedText;
  readonly document: YamlDocument;
  /** The file is refused if there are errors. */
  readonly findings: readonly Finding[];
}

/** One pass repairs every value that is certainly broken. A repaired value may reveal the next one. */
const MAX_REPAIR_PASSES = 4;

/** Later errors mostly follow from the first. */
const MAX_SHOWN_ERRORS = 5;

const LIMITS = {
  depth: MAX_FRONTMATTER_DEPTH,
  keys: MAX_FRONTMATTER_KEYS,
  tokens: MAX_FRONTMATTER_TOKENS,
};

/** Parses the text between the fences, with the same repairs as Claude Code. */
export function readFrontmatter(source: MappedText): ReadFrontmatter {
  const document = readYaml(source.text, LIMITS);
  const read = { source, document, findings: [] };
  return document.errors.length === 0 ? read : (repaired(read) ?? { ...read, findings: refusal(read) });
}

function repaired(broken: ReadFrontmatter): ReadFrontmatter | undefined {
  const findings: Finding[] = [];
  let { document, source } = broken;
  let tokens = document.tokens;
  let chars = source.text.length;
  for (let pass = 0; pass < MAX_REPAIR_PASSES; pass++) {
    const repair = repairOnce(source, document.errors);
    if (repair === undefined) return undefined;
    findings.push(...repair.findings);
    source = repair.source;
    chars += source.text.length;
    if (chars > MAX_FRONTMATTER_CHARS_READ) return undefined;
    document = readYaml(source.text, {
      ...LIMITS,
      tokens: Math.min(LIMITS.tokens, MAX_FRONTMATTER_TOKENS_READ - tokens),
    });
    tokens += document.tokens;
    if (document.errors.length === 0) return { source, document, findings };
  }
  return undefined;
}

function refusal({ document, source }: ReadFrontmatter): Finding[] {
  // Show each alias once, however often it is used.
  const distinct = explain(source.text, document.errors).filter(
    (error, at, all) => !isAlias(error) || all.findIndex(({ message }) => message === error.message) === at,
  );
  return distinct.slice(0, MAX_SHOWN_ERRORS).map(({ at, code, message, hint }) => ({
    at: source.origin(at),
    code: CODES[code] ?? 'yaml-syntax',
    message,
    hint,
  }));
}

const CODES: Partial<Record<YamlFault['code'], DiagnosticCode>> = {
  ALIAS: 'alias-refused',
  BAD_ALIAS: 'alias-refused',
  UNKNOWN_ALIAS: 'alias-refused',
  DROPPED_TEXT: 'dropped-text',
  ODD_SPACE: 'odd-space',
  TOO_COMPLEX: 'too-complex',
  TOO_DEEP: 'too-deep',
};

function isAlias({ code }: YamlFault): boolean {
  return code.endsWith('ALIAS');
}

interface Repair {
  readonly source: MappedText;
  readonly findings: readonly Finding[];
}

const NOT_REPAIRED: ReadonlySet<YamlFault['code']> = new Set([
  ...(['ALIAS', 'SECOND_DOCUMENT', 'TOO_COMPLEX', 'TOO_DEEP'] as const),
]);

/**
 * Repairs `source` as Claude Code does, which quotes a top-level value that YAML refuses and tries again; tabs at the
 * start of lines become two spaces. Undefined when nothing can be repaired.
 */
function repairOnce(source: MappedText, errors: readonly YamlFault[]): Repair | undefined {
  if (errors.some(({ code }) => NOT_REPAIRED.has(code))) return undefined;
  if (errors.some(({ code }) => code === 'TAB_AS_INDENT')) return expandTabs(source, errors);
  return quoteScalars(source, errors);
}

function expandTabs(source: MappedText, errors: readonly YamlFault[]): Repair | undefined {
  const refused = new Set(
    errors.filter(({ code }) => code === 'TAB_AS_INDENT').map(({ at }) => lineStart(source.text, at)),
  );
  const edits: Edit[] = [];
  for (const line of source.text.matchAll(/^[ \t]*\t[ \t]*/gm)) {
    // A tab after spaces may belong to a block scalar, unless the parser reports it as indentation.
    if (!line[0].startsWith('\t') && !refused.has(line.index)) continue;
    for (const tab of line[0].matchAll(/\t/g)) edits.push({ at: line.index + tab.index, remove: 1, insert: '  ' });
  }
  const first = edits[0];
  if (first === undefined) return undefined;
  const finding: Finding = {
    at: source.origin(first.at),
    code: 'tab-indentation',
    message: 'YAML does not allow tabs as indentation; each tab was read as two spaces, including in hook scripts',
    hint: 'indent the frontmatter with spaces',
  };
  return { source: editText(source, edits), findings: [finding] };
}

/** `key: value` at the left margin, with the indented lines that continue the value. */
interface TopLevelValue {
  readonly key: string;
  readonly start: number;
  readonly end: number;
}

/** Errors with their cause in the same value. Any other may follow from an earlier error in another value. */
const LOCAL: ReadonlySet<YamlFault['code']> = new Set([
  'BLOCK_AS_IMPLICIT_KEY',
  'BAD_SCALAR_START',
  'BAD_ALIAS',
  'UNKNOWN_ALIAS',
  'DROPPED_TEXT',
]);

function quoteScalars(source: MappedText, errors: readonly YamlFault[]): Repair | undefined {
  const edits: Edit[] = [];
  const findings: Finding[] = [];
  for (const [position, error] of errors.entries()) {
    if (position > 0 && !LOCAL.has(error.code)) continue;
    const value = topLevelValueAt(source.text, error.at);
    // Errors are in order of place, and one pair of quotes repairs all those of one value.
    if (value === undefined || value.start < (edits.at(-1)?.at ?? -1)) continue;
    const text = source.text.slice(value.start, value.end);
    if (error.code === 'DROPPED_TEXT' ? error.at !== value.start : !mayBeQuoted(text, error)) continue;
    edits.push(...singleQuotes(text, value));
    findings.push(quotedFinding(source, value, error));
  }
  return edits.length === 0 ? undefined : { source: editText(source, edits), findings };
}

function quotedFinding(source: MappedText, { end, key, start }: TopLevelValue, error: YamlFault): Finding {
  const at = source.origin(start);
  if (error.code === 'DROPPED_TEXT') {
    return { at, code: 'yaml-tag', message: `\`${key}\` was read as typed, but ${error.message}`, hint: error.hint };
  }
  const crlf =
    source.text[end] === '\r' ? '; with CRLF line endings, older releases of Claude Code do not load it' : '';
  const message = `\`${key}\` is not valid YAML (${error.message}); its value was read as a quoted string${crlf}`;
  return { at, code: 'quoted-scalar', message, hint: 'quote the value' };
}

function topLevelValueAt(text: string, at: number): TopLevelValue | undefined {
  for (let start = lineStart(text, Math.min(at, text.length)); ; start = lineStart(text, start - 1)) {
    const line = text.slice(start, lineEnd(text, start));
    if (/^\S/.test(line)) {
      const key = /^([^\s#:'"[\]{}&*!|>%@`-][^:]{0,127}?)[ \t]*:[ \t]+(?=[^\s#])/.exec(line);
      if (key?.[1] === undefined) return undefined;
      const value = { key: key[1], start: start + key[0].length, end: endOfValue(text, start) };
      return at <= value.end ? value : undefined;
    }
    if (start === 0) return undefined;
  }
}

/** The value ends before the next line at the left margin, without trailing white space. */
function endOfValue(text: string, keyStart: number): number {
  let end = lineEnd(text, keyStart);
  while (end < text.length && /^(?:[ \t]|\r?\n)/.test(text.slice(end + 1, end + 3))) end = lineEnd(text, end + 1);
  return text.slice(0, end).trimEnd().length;
}

/** Block scalars, closed quotes and lists are not quoted, because that would change their meaning. */
function mayBeQuoted(value: string, error: YamlFault): boolean {
  if (/^[|>][-+\d]*[ \t]*(?:#.*)?(?:\r?\n|$)/.test(value)) return false;
  const first = value.charAt(0);
  if (isAlias(error)) return first === '*';
  if (first === '"' || first === "'") return value.length === 1 || !value.endsWith(first);
  // `[file] [options]` is text, but `[a, b` is an unclosed list.
  if (first === '[' || first === '{') return error.code === 'UNEXPECTED_TOKEN' && isBalanced(value);
  return true;
}

function isBalanced(value: string): boolean {
  return value.match(/[[{]/g)?.length === value.match(/[\]}]/g)?.length;
}

/** Uses single quotes, in which only the quote itself must be escaped. */
function singleQuotes(text: string, value: TopLevelValue): Edit[] {
  const inner = [...text.matchAll(/'/g)].map(({ index }) => ({
    at: value.start + index,
    remove: 0,
    insert: "'",
  }));
  return [{ at: value.start, remove: 0, insert: "'" }, ...inner, { at: value.end, remove: 0, insert: "'" }];
}

function lineStart(text: string, at: number): number {
  return at <= 0 ? 0 : text.lastIndexOf('\n', at - 1) + 1;
}

function lineEnd(text: string, at: number): number {
  const end = text.indexOf('\n', at);
  return end === -1 ? text.length : end;
}
