/** Reduces Markdown to what GitHub displays of it. A user who trusts an issue has read only that. */

import type { Nodes } from 'mdast';
import { fromMarkdown } from 'mdast-util-from-markdown';

/** Emphasis hides nothing, and takes quadratic time. */
const PARSER = { extensions: [{ disable: { null: ['attention'] } }] };

/** Matches a text that may have any of the syntax that `displayedSource` changes. */
const MAY_HIDE = /[<[]|```|~~~/;

/** Match what a browser takes for a comment, and for a tag with attributes. Neither needs its end. */
const COMMENT = /<!--[\s\S]*?(?:-->|$)|<[!?][^>]*>?/g;
const TAG = /(<[a-z][\w-]*)\s(?:=\s*"[^"]*"?|=\s*'[^']*'?|[^>])*>?/gi;
/** Marks HTML that ends within a comment or an attribute, and so hides the rest of the text. */
const END = '\0';
const ADDRESS = /\b(?:src|href)=(?:"[^"\s]*"|'[^'\s]*')/gi;

/** Matches the signature of a link to an upload, which gives access to it without a login. */
const SIGNATURE = /(?<=\.githubusercontent\.com\/[\w/.-]{1,200})\?jwt=[\w.-]*/g;

/** The text without format characters, except the joiners that some scripts and emoji need. */
export function withoutInvisibleCharacters(text: string): string {
  return text.replace(/(?!\u200C|\u200D)[\p{Cf}\p{Co}\u{E0000}-\u{E0FFF}]/gu, '');
}

/**
 * The text without HTML comments and attributes, unused definitions, the titles of links, the alternative text of images and
 * invisible characters. Addresses stay, and so does code.
 */
export function visibleText(markdown: string): string {
  const text = markdown.replace(/\r\n/g, '\n').replaceAll(END, '');
  const [shown = ''] = MAY_HIDE.test(text) ? rewrite(text, displayedSource).split(END) : [text];
  return withoutInvisibleCharacters(shown).replace(SIGNATURE, '');
}

/** The text without its code, in which GitHub links nothing. */
export function withoutCode(text: string): string {
  return rewrite(text, ({ type }) => (type === 'code' || type === 'inlineCode' ? ' ' : undefined));
}

/** Returns the new source of a node, or undefined to keep it. `isUsed` says whether the text refers to a definition. */
type Rewriter = (node: Nodes, source: string, isUsed: (label: string) => boolean) => string | undefined;

function startOf({ position }: Nodes): number {
  return position?.start.offset ?? 0;
}

function rewrite(text: string, rewriter: Rewriter): string {
  const nodes: Nodes[] = [fromMarkdown(text, PARSER)];
  // The loop also visits the nodes that it adds. Recursion would overflow the stack for deeply nested quotations.
  for (const node of nodes) if ('children' in node) for (const child of node.children) nodes.push(child);
  const labels = new Set([
    ...nodes.flatMap((node) => ('referenceType' in node ? node.identifier : [])),
    ...(text.toLowerCase().match(/(?<=\[)\^[^\s[\]]+(?=\](?!:))/g) ?? []),
  ]);
  let [result, at] = ['', 0];
  for (const node of nodes.sort((one, other) => startOf(one) - startOf(other))) {
    const [start, end = start] = [startOf(node), node.position?.end.offset];
    const source = start < at ? undefined : rewriter(node, text.slice(start, end), (label) => labels.has(label));
    if (source !== undefined) [result, at] = [result + text.slice(at, start) + source, end];
  }
  return result + text.slice(at);
}

const displayedSource: Rewriter = (node, source, isUsed) => {
  switch (node.type) {
    case 'html':
      return source
        .replace(COMMENT, (comment) => (comment.startsWith('<!--') && !comment.endsWith('-->') ? END : ''))
        .replace(TAG, (tag, name: string) =>
          /["']/.test(tag) && !tag.endsWith('>') ? END : `${[name, ...(tag.match(ADDRESS) ?? [])].join(' ')}>`,
        );
    case 'definition':
      return isUsed(node.identifier) ? `[${node.label}]: ${node.url}` : '';
    case 'image':
      return `![](${node.url})`;
    case 'imageReference':
      return `![][${node.label}]`;
    case 'link': {
      const textChars = (node.children.at(-1)?.position?.end.offset ?? startOf(node) + 1) - startOf(node);
      return node.title ? `[${visibleText(source.slice(1, textChars))}](${node.url})` : undefined;
    }
    case 'code':
      return node.meta ? source.replace(/^([`~]+ *\S+).*/, '$1') : undefined;
    case 'paragraph':
      return withoutUnusedFootnotes(source, isUsed);
    default:
      return undefined;
  }
};

/** CommonMark has no footnotes, so the parser takes their definitions for a paragraph. */
function withoutUnusedFootnotes(paragraph: string, isUsed: (label: string) => boolean): string | undefined {
  const parts = paragraph.split(/^(?=[ >]*\[\^[^\s\]]+\]:)/m);
  const kept = parts.filter((part) => {
    const [, label] = /^[ >]*\[(\^[^\s\]]+)\]:/.exec(part) ?? [];
    return label === undefined || isUsed(label.toLowerCase());
  });
  return kept.length === parts.length ? undefined : visibleText(kept.join(''));
}
