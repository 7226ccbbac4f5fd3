/** Finds the parts of raw HTML in Markdown that GitHub does not display. */

import type { Nodes } from 'mdast';
import { html, type Token, Tokenizer } from 'parse5';

/** The tags that GitHub displays as text. https://github.github.com/gfm/#disallowed-raw-html-extension- */
const DISALLOWED = /^(?:title|textarea|style|xmp|iframe|noembed|noframes|script|plaintext)$/i;
const ADDRESS = /\b(?:src|href)=(?:"[^"\s]*"|'[^'\s]*')/gi;

/** Stands for the next block, whose tag ends a tag that is still open. */
const NEXT_BLOCK = '\n<p>';

/** A comment or a tag. The offsets are those of the node's source. */
interface Markup {
  readonly start: number;
  /** Infinite if it may hide all that follows. */
  readonly end: number;
  /** What a reader gets of it: of a tag its name and its addresses. */
  readonly shown: string;
  /** Whether it is a complete comment or tag of HTML, and so not text such as `i<size` or `Map<K extends V>`. */
  readonly isIntended: boolean;
}

/** A node with its parent and its next sibling. */
export interface Place {
  readonly node: Nodes;
  readonly parent: Nodes;
  readonly next?: Nodes | undefined;
}

/** The markup of an HTML node with this `value` and `source`. */
export function listMarkup(value: string, source: string, place: Place): readonly Markup[] {
  // Spaces replace the markers of quotations, which would end a tag.
  const values = value.split('\n');
  const lines = source.split('\n').map(({ length }, at) => (values[at] ?? '').trimStart().padStart(length));
  const isBlock = ['root', 'blockquote', 'listItem', 'footnoteDefinition'].includes(place.parent.type);
  const text = lines
    .join('\n')
    .replace(/<(?=\/?(\w+)(?:[ \t\n>]|\/>))/g, (mark, name, at) =>
      DISALLOWED.test(name) && (isBlock || at === 0) ? ' ' : mark,
    );
  const lastEnd = text.length + (isFollowedByTag(place) ? NEXT_BLOCK.length : 0);
  return tokenize(`${text}${NEXT_BLOCK}"'>`).flatMap(({ location, ...token }) => {
    const { startOffset: start = text.length, endOffset: end = 0 } = location ?? {};
    const raw = text.slice(start, end);
    const isOpen = end > lastEnd || ('tagName' in token && DISALLOWED.test(token.tagName));
    const isKnown = 'tagID' in token ? token.tagID !== html.TAG_ID.UNKNOWN : raw.startsWith('<!--');
    const shown = 'tagName' in token && !isOpen ? withoutAttributes(raw) : '';
    const markup = { start, shown, isIntended: isKnown && !isOpen && end <= text.length };
    return start < text.length ? { ...markup, end: isOpen ? Number.POSITIVE_INFINITY : start + raw.length } : [];
  });
}

/** Whether GitHub surely renders a plain tag next. A definition has no HTML, and a paragraph of a tight list no tag. */
function isFollowedByTag({ next, parent }: Place): boolean {
  if (next?.type === 'html') return /^\s*<\/?(?:details|summary|pre|code|div|p|br)>/i.test(next.value);
  if (next?.type === 'paragraph') return parent.type !== 'listItem' || parent.spread === true;
  return next === undefined || !isDefinition(next);
}

export function isDefinition({ type }: Nodes): boolean {
  return type === 'definition' || type === 'footnoteDefinition';
}

function withoutAttributes(tag: string): string {
  const [name = '', rest] = /^<\/?[^\s/>]+(?=(\/?>$)?)/.exec(tag) ?? [];
  return rest === undefined ? `${[name, ...(tag.match(ADDRESS) ?? [])].join(' ')}>` : tag;
}

type MarkupToken = Token.CommentToken | Token.DoctypeToken | Token.TagToken;

/** A tree would lack the tags that belong to other nodes, such as `</details>`. */
function tokenize(text: string): readonly MarkupToken[] {
  const tokens: MarkupToken[] = [];
  const [add, skip] = [(token: MarkupToken): void => void tokens.push(token), (): void => undefined];
  const markup = { onComment: add, onDoctype: add, onStartTag: add, onEndTag: add };
  const others = { onCharacter: skip, onNullCharacter: skip, onWhitespaceCharacter: skip, onEof: skip };
  new Tokenizer({ sourceCodeLocationInfo: true }, { ...markup, ...others }).write(text, true);
  return tokens;
}
