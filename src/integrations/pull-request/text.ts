/** Escapes the words of users, agents and tests for a forge. Each result is one line. */

import { plain } from '#base/shell/plain-text.ts';
import { shortened } from '#base/values/text.ts';

/** Default maximum length of a text, in UTF-16 code units before escaping. */
const MAX_TEXT_CHARS = 500;

/** The replacement that follows a match with a zero-width space, to keep a forge from recognizing what it starts. Backslashes do not prevent these. */
export const BREAK = '$&\u200B';
/** References to issues, and mentions. A squash merge copies the description into a commit, where code is not inert. */
const REFERENCES = /#(?=\d)|GH-(?=\d)|\/(?:issues|pull)\/(?=\d)|@(?=\S)/gi;
/** URLs, and the names of emoji, some of which are images. */
const AUTOLINKS = /:(?=\/\/|[\w+-]+:)|www(?=\.)/gi;

/** Markdown that cannot add formatting, HTML, links or images, mention anyone, or refer to an issue. */
export function markdownText(text: string, limit = MAX_TEXT_CHARS): string {
  return plainExcerpt(text, limit)
    .replace(REFERENCES, BREAK)
    .replace(AUTOLINKS, BREAK)
    .replace(/[\\`*_[\]<>|~&$]/g, '\\$&')
    .replace(/^[-+#]|(?<=^\d+)[.)]/, '\\$&');
}

/** A code span, whose fence is longer than any run of backticks in it. It cannot contain an HTML comment. */
export function markdownCode(text: string): string {
  const line = plainExcerpt(text, MAX_TEXT_CHARS)
    .replace(REFERENCES, BREAK)
    .replace(/<(?=!--)/g, BREAK);
  const longest = Math.max(0, ...(line.match(/`+/g) ?? []).map(({ length }) => length));
  const [fence, space] = ['`'.repeat(longest + 1), longest === 0 ? '' : ' '];
  return `${fence}${space}${line || ' '}${space}${fence}`;
}

/** Words that start a command for a bot or a workflow, such as `/deploy`. Replies are written in the user's name. */
const COMMANDS = /(?<![\w/.!])[/.!](?=\w)/g;
const MAX_REPLY_CHARS = 2_000;

/** Escapes like `markdownText`, but keeps code spans. In a `cell` of a table, one with a `|` is text, which cannot end the cell. */
export function markdownProse(text: string, limit: number, place: 'cell' | 'line' = 'line'): string {
  const parts = plainExcerpt(text, limit).split(/(?<=^|[ ("'/])`([^`]{1,200})`(?!`)/);
  // `markdownText` trims.
  const prose = (part: string): string => part.replace(/\S(?:.*\S)?/, (words) => markdownText(words, limit));
  const code = (part: string): string => (place === 'cell' && part.includes('|') ? prose(part) : markdownCode(part));
  return parts.map((part, at) => (at % 2 === 1 ? code(part) : prose(part))).join('');
}

/** Escapes the text of a reply like `markdownProse`, and disables commands for bots. */
export function replyText(text: string): string {
  return markdownProse(text, MAX_REPLY_CHARS).replace(COMMANDS, BREAK);
}

/**
 * Text for the title of a pull request, which is not Markdown but becomes the subject of a squash merge. `limit` is in
 * UTF-16 code units, and escaping at most doubles the length.
 */
export function titleText(text: string, limit: number): string {
  return plainExcerpt(text.replace(/\s+/g, ' '), limit).replace(REFERENCES, BREAK).replace(AUTOLINKS, BREAK);
}

function plainExcerpt(text: string, limit: number): string {
  return shortened(plain(text).trim(), limit);
}
