import type { BareId } from '#base/values/ids.ts';
import { withoutSequences } from '#base/values/terminal-sequences.ts';
import { clip, oneLine, shortened } from '#base/values/text.ts';
import { isMarkerLine, MAX_COMMIT_CHARS, readFinalMessage } from '#definitions/agents/final-message.ts';
import { type IssueScope, type ReferencedItem, withoutClosing } from './closing-keywords.ts';

/** What a task contributes to its commit message. A command has no `prompt`. */
export interface CommitSubject extends IssueScope {
  readonly id: BareId;
  readonly title: string;
  readonly prompt?: string | undefined;
}

/** The longest subject that is taken from a prompt, and the longest other subject, in UTF-16 code units. */
const MAX_SUMMARY_CHARS = 72;
const MAX_SUBJECT_CHARS = 200;
/** A subject is not cut below this length to make room for a reference. */
const MIN_SUBJECT_CHARS = 32;
/** The `header-max-length` of commitlint's conventional configuration. */
const MAX_MERGE_SUBJECT_CHARS = 100;

/** Control characters, direction marks and invisible characters. The joiners inside emoji and words are allowed. */
const HIDDEN = /(?![\n\t])[\p{Cc}\p{Bidi_Control}\u200B\u2060-\u206F\uFEFF\u{E0000}-\u{E007F}]/gu;
const TASK_TRAILER = /^(\s*Raft-(?:Task|Start|Part|Needs))\s*:/i;
const TRAILER = /^[A-Za-z0-9][A-Za-z0-9-]*: \S/;
/** Matches a patch divider or a scissors line. Git ignores trailers below either. */
const DIVIDER = /^(?:---(?:\s|$)|\S -{24} >8 -{24}$)/;
const FENCE = /^\s*```/;

/** `text` without escape sequences and hidden characters, with `\n` as the only line break. */
function withoutControls(text: string): string {
  return withoutSequences(text)
    .replace(/\r\n?|[\u2028\u2029]/g, '\n')
    .replace(HIDDEN, '');
}

/** `text` as one clean line, cut at a word to at most `limit` UTF-16 code units. */
export function asSubject(text: string, limit = MAX_SUBJECT_CHARS): string {
  const line = oneLine(withoutControls(text));
  if (line.length <= limit) return line;
  const space = line.lastIndexOf(' ', limit);
  return space < limit / 2 ? clip(line, limit) : line.slice(0, space);
}

/**
 * The subject of one of our merge commits, which no hook sees: `start`, and as much of `quoted` as fits. Every release knows
 * such a commit by `start` and the colon, and commitlint exempts a subject of the form `Merge X into Y`.
 */
export function quotingSubject(start: string, quoted: string): string {
  const subject = (text: string): string => `${start}: "${text}" into the result`;
  return subject(asSubject(quoted, Math.max(0, MAX_MERGE_SUBJECT_CHARS - subject('').length)));
}

/**
 * The message after the last `COMMIT:` marker of an answer, otherwise `structured`, the message of a structured result.
 * Undefined if there is neither.
 */
export function proposedMessage(answer: string, structured = ''): string | undefined {
  const marked = readFinalMessage(withoutControls(answer)).commit;
  const lines = messageLines(marked?.replace(/^```\w*\n/, '') || structured.trim());
  const end = marked ? lines.findIndex((line) => FENCE.test(line)) : -1;
  const [first = '', ...body] = shortened(lines.slice(0, end < 0 ? undefined : end).join('\n'), MAX_COMMIT_CHARS).split(
    '\n',
  );
  const whole = oneLine(unquoted(first));
  const subject = asSubject(whole);
  // A subject that is too long continues in the body.
  return paragraphs(subject, whole.slice(subject.length).trim(), body.join('\n')) || undefined;
}

/** The last line of an answer that is neither empty nor a marker, as a subject; undefined if there is none. */
export function lastLine(answer: string): string | undefined {
  const line = messageLines(answer).findLast((one) => one !== '' && !FENCE.test(one) && !isMarkerLine(one));
  return asSubject(unquoted(line ?? '')) || undefined;
}

/**
 * The commit message of a task that has proposed none: its title, else the start of its prompt, else its id. The
 * message closes no issue and mentions no one.
 */
export function fallbackMessage({ id, prompt = '', title }: CommitSubject): string {
  const given = title === id || title === prompt ? '' : asSubject(title);
  return withoutClosing(given || promptSummary(prompt) || id).replace(/(?<![a-z\d])@(?=[a-z\d])/gi, '@ ');
}

/** The first sentence of a prompt, shortened to a subject; empty if it has no words. */
function promptSummary(prompt: string): string {
  return asSubject(firstSentence(prompt), MAX_SUMMARY_CHARS);
}

/** `promptSummary` for display, with an ellipsis if the sentence is cut. */
export function promptTitle(prompt: string): string {
  const summary = promptSummary(prompt);
  return summary === firstSentence(prompt) ? summary : `${summary}…`;
}

function firstSentence(prompt: string): string {
  const first = messageLines(prompt).find((line) => /[\p{L}\p{N}]/u.test(line)) ?? '';
  const [sentence = ''] = first.replace(/^\s*(?:#+|[-*>])\s+/, '').split(/(?<!\b(?:e\.g|i\.e|vs|\d))\.(?:\s|$)|。/);
  return oneLine(withoutControls(sentence));
}

/** One message for several commits, given oldest first: the first message, a list of the others, and all trailers. */
export function combinedMessage(messages: readonly string[]): string | undefined {
  const parts = messages.map(splitTrailers).filter(({ text }) => text !== '');
  const block = formatTrailers(parts.flatMap((part) => part.trailers));
  return paragraphs(...parts.map(({ text }, at) => (at === 0 ? text : `* ${text}`)), block) || undefined;
}

/** `message` with those of `added` that it lacks, other than task trailers. If it lacks none, it is unchanged. */
export function withTrailers(message: string, added: readonly string[]): string {
  const { text, trailers } = splitTrailers(message);
  const valid = added.map(withoutControls).filter((line) => TRAILER.test(line) && !TASK_TRAILER.test(line));
  const block = formatTrailers([...trailers, ...valid]);
  return block === formatTrailers(trailers) ? message : paragraphs(text, block);
}

/** A block that has each of `trailers` once, and only the first `Change-Id`, because Gerrit rejects a commit with several. */
function formatTrailers(trailers: readonly string[]): string {
  const changeId = trailers.find((line) => line.startsWith('Change-Id:'));
  const kept = trailers.filter((line) => line === changeId || !line.startsWith('Change-Id:'));
  const forms = Map.groupBy(kept, oneLine);
  return Array.from(forms.values(), ([first]) => first).join('\n');
}

/** `message` with the trailers of the message that it replaces, such as a `Change-Id` that a hook has added. */
export function withTrailersOf(message: string, replaced: string): string {
  const { text, trailers } = splitTrailers(message);
  return paragraphs(text, [...new Set([...trailers, ...splitTrailers(replaced).trailers])].join('\n'));
}

/**
 * Both forms of a message, without the `given` copy of each trailer that the hooks have added again. A message may have passed
 * them before, and `git interpret-trailers` skips a trailer only if it is the last one.
 */
export function withoutRepeatedTrailers(forms: Record<'given' | 'hooked', string>): Record<'given' | 'hooked', string> {
  const count = (text: string, line: string): number => text.split('\n').filter((one) => one === line).length;
  const repeated = splitTrailers(forms.given).trailers.filter(
    (line) => count(forms.hooked, line) > count(forms.given, line),
  );
  const without = (text: string): string => repeated.reduce((rest, line) => rest.replace(`\n${line}\n`, '\n'), text);
  return { given: without(forms.given), hooked: without(forms.hooked) };
}

/**
 * The forms of `message` that refer to its `items`, in the order in which to offer them to the user's hooks. The reference of an
 * only item ends the subject, in parentheses, so that no keyword before it closes the issue. If that is rejected, the subject
 * gives up its last words, and then the reference becomes a trailer, like those of several items.
 */
export function listReferringForms(message: string, items: readonly ReferencedItem[]): readonly string[] {
  const [subject = '', ...body] = message.split('\n');
  const reference = items.length === 1 ? items[0]?.reference : undefined;
  if (reference === undefined || refersTo(subject, reference)) return [withRefs(message, items)];
  const suffix = ` (${reference})`;
  const start = asSubject(subject, Math.max(MIN_SUBJECT_CHARS, subject.length - suffix.length));
  const cut =
    start === subject ? [] : [paragraphs(start + suffix, subject.slice(start.length).trim(), body.join('\n'))];
  return [[subject + suffix, ...body].join('\n'), ...cut, withRefs(message, items)];
}

/** `message` with a trailer for each of `items` that it does not refer to. */
export function withRefs(message: string, items: readonly ReferencedItem[]): string {
  const missing = items.flatMap(({ reference }) => (reference && !refersTo(message, reference) ? reference : []));
  if (missing.length === 0) return message;
  const { text, trailers } = splitTrailers(message);
  return paragraphs(text, [...missing.map((reference) => `Refs: ${reference}`), ...trailers].join('\n'));
}

function refersTo(text: string, reference: string): boolean {
  return new RegExp(String.raw`(?<![\w/-])${RegExp.escape(reference)}(?!\w)`, 'i').test(text);
}

/**
 * The message of one part of a task's commit, which has the message `whole`. It closes no issue, and has the trailers of the
 * whole, such as its attribution, except those that identify a commit or name an issue.
 */
export function partMessage(
  proposed: string,
  { items, whole }: { readonly items?: readonly ReferencedItem[]; readonly whole: string },
): string {
  const { text, trailers } = splitTrailers(withoutClosing(proposedMessage('', proposed) ?? ''));
  const own = trailers.filter((line) => !/^(?:Change-Id|[\w-]+-by):/i.test(line));
  const shared = splitTrailers(whole).trailers.filter((line) => isTransferable(line, items));
  return paragraphs(text, formatTrailers([...own, ...shared]));
}

/**
 * Whether a trailer also applies to a commit with more or less of the same work, so that it neither identifies its commit nor
 * names an issue or one of `items`. If those are unknown, any `Refs:` may name one.
 */
export function isTransferable(trailer: string, items?: readonly ReferencedItem[]): boolean {
  if (/^Change-Id:|#\d/i.test(trailer)) return false;
  return (
    !/^Refs:/i.test(trailer) || items?.some(({ reference }) => reference && refersTo(trailer, reference)) === false
  );
}

/** The cleaned `message` with `trailer` as its only task trailer. */
export function finalMessage(message: string, trailer: string): string {
  const { text, trailers } = splitTrailers(message);
  return `${paragraphs(text, [...trailers, trailer].join('\n'))}\n`;
}

/** The `amended` message with the identity of the one that it replaces: its task trailers, and any `Change-Id`. */
export function amendedMessage(amended: string, replaced: string): string {
  const marks = replaced.split('\n').filter((line) => TASK_TRAILER.test(line) || line.startsWith('Change-Id: '));
  return finalMessage(amended.replace(/\nChange-Id: .*/g, ''), marks.join('\n'));
}

/** True if `message` has no hidden characters and no task trailer other than `trailer`. */
export function isClean(message: string, trailer: string): boolean {
  const isForged = (line: string): boolean => line !== trailer && TASK_TRAILER.test(line);
  return withoutControls(message) === message && !message.split('\n').some(isForged);
}

/** True if `message` is clean and has `trailer` in its last paragraph, where git looks for it. */
export function isFinal(message: string, trailer: string): boolean {
  const [, ...body] = message.trim().split('\n\n');
  return isClean(message, trailer) && (body.at(-1) ?? '').split('\n').includes(trailer);
}

/** `message` without hidden characters, task trailers and lines that would hide trailers. */
export function cleanMessage(message: string): string {
  const [subject = '', ...body] = messageLines(withoutControls(message).trim());
  const kept = body.filter((line) => !TASK_TRAILER.test(line) && !DIVIDER.test(line));
  return [subject.replace(TASK_TRAILER, '$1'), ...kept]
    .join('\n')
    .replace(/\n{3,}/g, '\n\n')
    .trim();
}

/**
 * Separates the trailers of a message that is in no commit yet. As for git, they are in its last paragraph, an indented line
 * continues the one above, and other lines may be among them if one is a sign-off. Those lines join the text.
 */
function splitTrailers(message: string): { readonly text: string; readonly trailers: readonly string[] } {
  const text = cleanMessage(message);
  const at = text.lastIndexOf('\n\n');
  const entries = text.slice(at + 2).split(/\n(?![ \t])/);
  const others = entries.filter((entry) => !TRAILER.test(entry));
  const trailers = entries.filter((entry) => TRAILER.test(entry));
  const isBlock = at >= 0 && (others.length === 0 || trailers.some((line) => line.startsWith('Signed-off-by: ')));
  return isBlock ? { text: paragraphs(text.slice(0, at), others.join('\n')), trailers } : { text, trailers: [] };
}

function messageLines(text: string): readonly string[] {
  return withoutControls(text)
    .split('\n')
    .map((line) => line.trimEnd());
}

function paragraphs(...texts: readonly string[]): string {
  const trimmed = texts.map((text) => text.replace(/^\n+/, '').trimEnd());
  return trimmed.filter((text) => text !== '').join('\n\n');
}

function unquoted(line: string): string {
  return /^(?:`([^`]+)`|"([^"]+)"|\*\*([^*]+)\*\*)$/.exec(line.trim())?.slice(1).join('') ?? line;
}
