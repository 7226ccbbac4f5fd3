/**
 * Inserts a model's answers into a repository's template for descriptions. The model only names lines, so it changes no word of the
 * template, and its own words are escaped like any other text of an agent.
 */

import type { Nodes } from 'mdast';
import { fromMarkdown } from 'mdast-util-from-markdown';
import { gfmTableFromMarkdown } from 'mdast-util-gfm-table';
import { gfmTable } from 'micromark-extension-gfm-table';
import type { TemplateAnswers } from './port.ts';
import { BREAK, markdownProse } from './text.ts';

/** The most that all answers add, in UTF-16 code units. With the longest template, it leaves room for the generated part. */
const MAX_ANSWERS_CHARS = 12_000;
const MAX_LINE_CHARS = 2_000;

/** The start of a line that a bot would take for a command, such as `/approve`. Code elsewhere stays fit to be copied. */
const COMMAND = /^[/.!](?=\w)/;
const EMPTY_BOX = /^([\s>]*(?:[-*+]|\d+[.)])\s+)\[ \]/;
const LIST_MARKER = /^(?:[-*]|\d{1,2}\.) /;

/**
 * The English words by which a box shows that a person vouches for it: for reading or reviewing, for consent, for a test by
 * hand, or for who wrote the change. The model is told to leave such boxes alone in any language.
 */
const ATTESTATION =
  /\b(?:read|(?:self-?)?review\w*|approv\w+|agree\w*|accept(?:s|ed)?|acknowledge\w*|(?:certif|confirm|attest|declar|consent)\w*|underst\w+|aware|sign(?:ed)?|CLA|DCO|licen[cs]\w+|copyright|conduct|searched|manual(?:ly)?|by hand|locally|personally|myself|humans?|AI|LLMs?)\b/i;

const SIGN_OFF = /\bsign(?:ed)?[- ]?off\b/gi;

/** A line that is only a closing keyword with a placeholder, such as `Fixes #(issue)`, `Closes #` or `Resolves: #XXX`. */
const ISSUE_PLACEHOLDER =
  /^([-*] )?[*_]*(?:fix(?:e[sd])?|(?:close|resolve)[sd]?)[:*_ ]+# ?(?:[([{<][^\n)\]}>]*[)\]}>]|[a-z_?.…-]+)?\.?\s*$/i;

/**
 * `template`, whose lines end with `\n`, with the answers and the permitted ticks. Lines that it lacks are ignored.
 *
 * A placeholder for issues gives way to `issues`, such as `#7`, without its keyword. Only the generated part closes issues,
 * because an update rewrites that if an item is taken out.
 */
export function fillTemplate(
  template: string,
  { answers, isSignedOff = false, ticks }: TemplateAnswers,
  issues: readonly string[] = [],
): string {
  const lines = template.split('\n');
  const blocks = listBlocks(
    fromMarkdown(template, { extensions: [gfmTable()], mdastExtensions: [gfmTableFromMarkdown()] }),
  );
  const findBlock = (line: number): Block | undefined => blocks.find(({ end, start }) => start <= line && line <= end);
  for (const line of ticks) {
    const { end, start, type } = findBlock(line) ?? {};
    if (type === 'paragraph' && start === line && mayTick(lines.slice(line - 1, end).join(' '), { isSignedOff }))
      lines[line - 1] = lines[line - 1]?.replace(EMPTY_BOX, '$1[x]') ?? '';
  }
  const inserted = new Map<number, string[]>();
  let room = MAX_ANSWERS_CHARS;
  for (const { line, text } of answers) {
    const escaped = escapeAnswer(text);
    if (escaped === '' || escaped.length > room) continue;
    room -= escaped.length + 2;
    // Inside a comment an answer would be hidden, and it would break a table or a block of code.
    const block = findBlock(line);
    inserted.getOrInsert(block === undefined || block.isProse ? line : block.end, []).push(escaped);
  }
  const withAnswers = (line: string, at: number): string => {
    const texts = inserted.get(at + 1);
    return texts === undefined ? line : [line, ...texts].join('\n\n') + (lines[at + 1]?.trim() ? '\n' : '');
  };
  const withIssues = (line: string, at: number): string => {
    const filled = line.replace(ISSUE_PLACEHOLDER, issues.length === 0 ? '' : `$1For ${issues.join(', ')}.`);
    return filled !== line && findBlock(at + 1)?.type === 'paragraph' ? filled : line;
  };
  return lines.map(withIssues).map(withAnswers).join('\n');
}

/** Whether a model may tick the box with this text. That the commits are signed off is a fact, for which nobody needs to vouch. */
function mayTick(box: string, { isSignedOff }: { readonly isSignedOff: boolean }): boolean {
  const rest = box.replace(SIGN_OFF, '');
  return !ATTESTATION.test(rest) && (rest === box || (isSignedOff && /\bcommit/i.test(box)));
}

/** A block of Markdown that contains no other, with its first and last line, counted from 1. */
interface Block {
  readonly type: Nodes['type'];
  readonly start: number;
  readonly end: number;
  /** Whether it is a paragraph without HTML, which may be divided between any two lines. */
  readonly isProse: boolean;
}

function listBlocks(node: Nodes): readonly Block[] {
  const { position, type } = node;
  if (type === 'root' || type === 'blockquote' || type === 'list' || type === 'listItem')
    return node.children.flatMap(listBlocks);
  const isProse = type === 'paragraph' && node.children.every((child) => child.type !== 'html');
  return [{ type, start: position?.start.line ?? 0, end: position?.end.line ?? 0, isProse }];
}

/** An answer with no other Markdown than paragraphs, lists and code spans. */
function escapeAnswer(text: string): string {
  const escapeLine = (line: string): string => {
    const marker = LIST_MARKER.exec(line)?.[0] ?? '';
    return marker + markdownProse(line.slice(marker.length), MAX_LINE_CHARS).replace(COMMAND, BREAK);
  };
  const lines = text.trim().split(/\r\n?|\n/);
  return lines.map((line) => escapeLine(line.trim())).join('\n');
}
