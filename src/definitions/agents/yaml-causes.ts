import { type ParseError as JsonError, parseTree, visit as visitJson } from 'jsonc-parser';
import type { YamlFault } from './yaml.ts';
import { codePointName } from './yaml-slips.ts';

/**
 * Replaces the parser's `errors` with their common cause, if there is a known one. The parser only reports the position at
 * which it fails.
 */
export function explain(text: string, errors: readonly YamlFault[]): readonly YamlFault[] {
  const [first] = errors;
  if (first === undefined || UNPARSED.has(first.code)) return errors;
  if (first.code === 'TAB_AS_INDENT') return [first];
  if (first.code === 'DROPPED_TEXT') return errors.filter(({ code }) => code === first.code);
  const cause =
    otherFormat(text) ?? commentInJson(text) ?? oddSpace(text) ?? deeperKey(text, errors) ?? openQuote(text, first);
  return cause === undefined ? errors : [cause];
}

const UNPARSED: ReadonlySet<YamlFault['code']> = new Set(['NUL', 'TOO_DEEP', 'TOO_COMPLEX'] as const);

function otherFormat(text: string): YamlFault | undefined {
  const code = 'OTHER_FORMAT';
  if (text.trimStart().startsWith('```')) {
    const message = 'the file starts with a Markdown code fence';
    return { at: text.indexOf('```'), code, message, hint: 'remove the lines with ```' };
  }
  const at = text.includes('\n') ? -1 : text.indexOf('\r');
  if (at === -1) return undefined;
  const hint = 'save the file with LF or CRLF line endings';
  return { at, code, message: 'CR line endings are not supported', hint };
}

function commentInJson(text: string): YamlFault | undefined {
  const errors: JsonError[] = [];
  parseTree(text, errors);
  if (errors.length > 0) return undefined;
  let at: number | undefined;
  visitJson(text, {
    onComment: (offset) => {
      at ??= offset;
    },
  });
  if (at === undefined) return undefined;
  const hint = 'remove the comment, or use YAML with `#` comments';
  return { at, code: 'OTHER_FORMAT', message: 'JSON does not allow comments', hint };
}

/** A quote that no other one follows: the parser reports the end of the file. */
function openQuote(text: string, { at: end, message }: YamlFault): YamlFault | undefined {
  const [, quote] = /^Missing closing (["'])quote/.exec(message) ?? [];
  if (quote === undefined) return undefined;
  const before = quote === '"' ? '\\' : quote;
  let at = text.lastIndexOf(quote, end - 1);
  while (at > 0 && text[at - 1] === before) at = text.lastIndexOf(quote, at - 2);
  if (at === -1) return undefined;
  return { at, code: 'MISSING_CHAR', message: 'unclosed quote', hint: `end the value with ${quote}` };
}

/** A key that is indented too deep: the parser takes its line for more of the value above, and reports that one. */
function deeperKey(text: string, errors: readonly YamlFault[]): YamlFault | undefined {
  const [first, second] = errors;
  if (first?.code !== 'BLOCK_AS_IMPLICIT_KEY' || second?.code !== 'MULTILINE_IMPLICIT_KEY') return undefined;
  const search = /\n *(?=\S.*?:(?:\s|$))/g;
  search.lastIndex = first.at;
  const found = search.exec(text);
  if (found === null || second.at !== first.at) return undefined;
  const message = 'this key is indented more than the previous key, which already has a value';
  const hint = 'align the keys of each map, or use `key: |` for multi-line text';
  return { at: search.lastIndex, code: 'BAD_INDENT', message, hint };
}

/** A no-break space and the like, as copied from a web page or typed on a Mac. */
const ODD_SPACE = /[^\S \t\r\n]|\u200b/g;

/** Where YAML expects a space: in the indentation, after `-` and after `key:`. */
const BEFORE_SPACE = /^-?[ \t]*(?:\w[\w.-]*[ \t]*:)?$/;

export function oddSpace(text: string): YamlFault | undefined {
  const search = new RegExp(ODD_SPACE);
  for (let found = search.exec(text); found !== null; found = search.exec(text)) {
    const { 0: space, index: at } = found;
    if (BEFORE_SPACE.test(text.slice(text.lastIndexOf('\n', at) + 1, at).trim())) {
      const message = `the character ${codePointName(space)} looks like a space, but is not whitespace in YAML`;
      return { at, code: 'ODD_SPACE', message, hint: 'replace it with a regular space' };
    }
    // Only the first one of a line can be the cause, and looking at all would be quadratic.
    const end = text.indexOf('\n', at);
    if (end === -1) return undefined;
    search.lastIndex = end;
  }
  return undefined;
}
