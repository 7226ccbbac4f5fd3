/** Reduces Markdown to what GitHub displays of it. A user who trusts an issue has read only that. */

import type { Nodes } from 'mdast';
import { fromMarkdown } from 'mdast-util-from-markdown';
import { gfmFootnoteFromMarkdown } from 'mdast-util-gfm-footnote';
import { gfmTableFromMarkdown } from 'mdast-util-gfm-table';
import { gfmAutolinkLiteral } from 'micromark-extension-gfm-autolink-literal';
import { gfmFootnote } from 'micromark-extension-gfm-footnote';
import { gfmTable } from 'micromark-extension-gfm-table';
import { isDefinition, listMarkup, type Place } from './visible-html.ts';

/** Who has written a text. In doubt, the text of a `writer`, who has write access, stays, and that of a `stranger` goes. */
export type Trust = 'stranger' | 'writer';

/** Matches a text that may have syntax that hides something. */
const MAY_HIDE = /[<[|]|```|~~~/;
/** Matches a line within 200 quotations, lists or footnotes. The parser's time grows with the square of that depth. */
const TOO_DEEP = /^(?:[ \t]*(?:>|(?:[-+*]|\d+[.)])[ \t]|\[\^[^\s\]]+\]:)){200}/m;

/** Matches the signature of a link to an upload, which gives access to it without a login. */
const SIGNATURE = /(?<=\.githubusercontent\.com\/[\w/.-]{1,200})\?jwt=[\w.-]*/g;

/** The text without format characters, except the joiners that some scripts and emoji need. */
export function withoutInvisibleCharacters(text: string): string {
  return text.replace(/(?!\u200C|\u200D)[\p{Cf}\p{Co}\u{E0000}-\u{E0FFF}]/gu, '');
}

/**
 * The text without HTML comments and attributes, unused definitions, the titles of links, the alternative text of images and
 * invisible characters, and for a stranger without surplus table cells and all other markup. Addresses stay, and so does code.
 */
export function visibleText(markdown: string, trust: Trust): string {
  // The parser's offsets do not count a byte order mark.
  let text = markdown.replace(/\r\n/g, '\n').replace(/^\uFEFF+/, '');
  if (TOO_DEEP.test(text)) text = trust === 'writer' ? text : '[omitted, because it is nested too deeply]';
  else if (MAY_HIDE.test(text)) text = applyEdits(text, listHidden(text.replaceAll('\r', '\n'), trust));
  return withoutInvisibleCharacters(text).replaceAll('\0', '').replace(SIGNATURE, '');
}

/** The text without its code, in which GitHub links nothing. */
export function withoutCode(text: string): string {
  const code = TOO_DEEP.test(text) ? [] : parse(text).filter(({ type }) => type === 'code' || type === 'inlineCode');
  const edits = code.map((node) => replacing(node, ' '));
  return applyEdits(text, edits);
}

/** Replaces the text between two offsets. */
interface Edit {
  readonly start: number;
  readonly end: number;
  readonly shown: string;
}

function replacing({ position }: Nodes, shown = ''): Edit {
  return { start: position?.start.offset ?? 0, end: position?.end.offset ?? 0, shown };
}

function applyEdits(text: string, edits: readonly Edit[]): string {
  let [result, at] = ['', 0];
  for (const { end, shown, start } of edits.toSorted((one, other) => one.start - other.start)) {
    if (start >= at) result += text.slice(at, start) + shown;
    at = Math.max(at, end);
  }
  return result + text.slice(at);
}

/** All nodes, from the root. Emphasis hides nothing, and takes quadratic time. A bare address can swallow a backtick. */
function parse(text: string): readonly Nodes[] {
  const extensions = [gfmAutolinkLiteral(), gfmFootnote(), gfmTable(), { disable: { null: ['attention'] } }];
  const mdastExtensions = [gfmFootnoteFromMarkdown(), gfmTableFromMarkdown()];
  const nodes: Nodes[] = [fromMarkdown(text, { extensions, mdastExtensions })];
  // The loop also visits the nodes that it adds. Recursion would overflow the stack for deeply nested quotations.
  for (const node of nodes) for (const child of childrenOf(node)) nodes.push(child);
  return nodes;
}

function childrenOf(node: Nodes): readonly Nodes[] {
  return 'children' in node ? node.children : [];
}

/** The edits that remove what is hidden. Visits the displayed nodes in GitHub's order, in which footnotes come last. */
function listHidden(text: string, trust: Trust): readonly Edit[] {
  const nodes = parse(text);
  const unused = new Set(nodes.filter(isDefinition));
  // Of several definitions with one label, the first counts.
  const inOrder = [...unused].sort((one, other) => replacing(other).start - replacing(one).start);
  const definitions = new Map(inOrder.map((node) => [labelOf(node), node]));
  const edits: Edit[] = [];
  const pending = nodes.slice(0, 1).map((node): Place => ({ node, parent: node }));
  for (let place = pending.pop(); place !== undefined; place = pending.pop()) {
    const { node } = place;
    const own = editsOf(place, text, trust);
    for (const edit of own) edits.push(edit);
    if (own.some(({ end }) => end === Number.POSITIVE_INFINITY)) break;
    unused.delete(node);
    const definition = definitions.get(labelOf(node));
    if (definition !== undefined) pending.unshift({ node: definition, parent: node });
    definitions.delete(labelOf(node));
    const children = childrenOf(node).map((child, at, all) => ({ node: child, parent: node, next: all[at + 1] }));
    for (const child of children.reverse()) if (!isDefinition(child.node)) pending.push(child);
  }
  return [...edits, ...[...unused].map((node) => replacing(node))];
}

/** The label of a definition or a reference, as it is compared. Empty for other nodes. */
function labelOf(node: Nodes): string {
  return 'identifier' in node ? `${node.type.startsWith('footnote') ? '^' : ''}${node.identifier}` : '';
}

/** What a displayed node hides, apart from its children. */
function editsOf(place: Place, text: string, trust: Trust): readonly Edit[] {
  const { node, parent } = place;
  const { end, start } = replacing(node);
  switch (node.type) {
    case 'html':
      return listMarkup(node.value, text.slice(start, end), place)
        .filter(({ isIntended }) => isIntended || trust === 'stranger')
        .map((markup) => ({ ...markup, start: start + markup.start, end: start + markup.end }));
    case 'definition':
      return [replacing(node, `[${node.label}]: ${node.url}`)];
    case 'image':
      return [replacing(node, `![](${node.url})`)];
    case 'imageReference':
      return [replacing(node, `![][${node.label}]`)];
    case 'link': {
      const textEnd = node.children.at(-1)?.position?.end.offset ?? start + 1;
      return node.title ? [{ start: textEnd, end, shown: `](${node.url})` }] : [];
    }
    case 'code':
      return node.meta ? [replacing(node, text.slice(start, end).replace(/^([`~]+[ \t]*\S+)[^\n]*/, '$1'))] : [];
    case 'tableRow': {
      // The surplus cells are taken out of the tree, so that their references use no definition.
      const surplus =
        trust === 'stranger' && parent.type === 'table' ? node.children.splice(parent.align?.length ?? 0) : [];
      return surplus.map((cell) => replacing(cell));
    }
    default:
      return [];
  }
}
