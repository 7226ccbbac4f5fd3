/** Writes text as YAML that reads back unchanged, and shows every character that it has. */
import { type Document, parseDocument, Scalar, type ScalarTag, type Tags } from 'yaml';

/** Characters that a terminal or an editor hides or acts on. The joiners inside emoji and words are allowed. */
const HIDDEN = /(?![\n\t\u200C\u200D])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}\uFFFE\uFFFF]|[\u{E0100}-\u{E01EF}]/gu;

/** Words that YAML 1.1 or 1.2 reads as something other than text. */
const RESERVED = /^(?:null|true|false|yes|no|on|off|y|n)$/i;

/** Parses YAML in order to edit it. Every scalar is a string, so that `007` is written again as `007`. */
export function editableYaml(text: string): Document {
  return parseDocument(text, { schema: 'failsafe', customTags: (tags) => tags.map(withEscapes) });
}

export function yamlText(document: Document): string {
  return document.toString({ lineWidth: 0, flowCollectionPadding: false, doubleQuotedAsJSON: true });
}

/** A node for `text`. It is a block if the text has several lines, or `style` asks for one. */
export function textNode(text: string, style?: 'block'): Scalar<string> {
  const node = new Scalar(text);
  const isPlain = /^[\p{L}_]/u.test(text) && !RESERVED.test(text);
  // The indentation of a block is that of its first line, and a last line of spaces would be taken for indentation.
  const fitsBlock = /^\S/.test(text) && !/\n[ \t]/.test(text.slice(text.trimEnd().length)) && !text.endsWith('\n\n');
  if (style === 'block' || text.includes('\n')) node.type = fitsBlock ? 'BLOCK_LITERAL' : 'QUOTE_DOUBLE';
  // Prettier prefers single quotes to escaped double ones. A colon or a hash may need quotes too.
  else if (text.includes('"') && !text.includes('\\') && (!isPlain || /[:#]/.test(text))) node.type = 'QUOTE_SINGLE';
  else node.type = isPlain ? 'PLAIN' : 'QUOTE_DOUBLE';
  return node;
}

/**
 * Extends a scalar tag so that it escapes all `HIDDEN` characters. The YAML library escapes only the control characters
 * of ASCII.
 */
function withEscapes(tag: Tags[number]): Tags[number] {
  if (typeof tag === 'string' || tag.collection !== undefined) return tag;
  const stringify: NonNullable<ScalarTag['stringify']> = (node, context, ...callbacks) => {
    const text = String(node.value);
    const needsEscapes = text.search(HIDDEN) >= 0 || (node.type === 'QUOTE_DOUBLE' && text.includes('\n'));
    if (!needsEscapes && tag.stringify !== undefined) return tag.stringify(node, context, ...callbacks);
    const lineBreak = context.implicitKey ? '\\n' : `\\n\\\n${context.indent}`;
    return `"${text.split('\n').map(escapedLine).join(lineBreak)}"`;
  };
  return { ...tag, stringify };
}

function escapedLine(line: string): string {
  return JSON.stringify(line)
    .slice(1, -1)
    .replace(/^ /, '\\ ')
    .replaceAll(HIDDEN, (character) => {
      const code = (character.codePointAt(0) ?? 0).toString(16);
      return code.length > 4 ? `\\U${code.padStart(8, '0')}` : `\\u${code.padStart(4, '0')}`;
    });
}
