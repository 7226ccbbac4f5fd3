/** Reads the marker lines with which an agent ends its final message. */
import { MAX_EVIDENCE_ITEMS, MAX_LINE_CHARS, MAX_NOTE_CHARS, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { discardedIn } from '#base/shell/output.ts';
import { present } from '#base/values/present.ts';
import { keptItems, shortened } from '#base/values/text.ts';
import type { AgentResult } from '#domain/task/evidence.ts';

export interface FinalMessage {
  /** Absent if the message does not end with a marker. `COMMIT:` or `TESTS:` alone means done. */
  readonly result?: AgentResult;
  /** The text after the last `COMMIT:` marker, up to the next marker. */
  readonly commit?: string;
  /**
   * Set if there is no result, although the agent may be waiting. `question`: the message ends in a question.
   * `possible`: it ends in a question with a list, or has a `BLOCKED` or `QUESTION` marker that is not at its end.
   */
  readonly doubt?: 'question' | 'possible';
}

/** The maximum length of the message after `COMMIT:`. */
export const MAX_COMMIT_CHARS = 16 * 1024;

type Marker = 'DONE' | 'NO CHANGES' | 'BLOCKED' | 'QUESTION' | 'COMMIT' | 'TESTS' | 'CONCERN' | 'ITEM' | 'KEEP';

interface Line {
  readonly text: string;
  /** If it belongs to a code block, the indexes of the lines that open and close that. */
  readonly fences?: readonly [open: number, close: number];
}

/** A marker line and the lines up to the next one. */
interface Section {
  readonly marker: Marker;
  /** Index of the marker line. */
  readonly at: number;
  /** The text after the marker, on its line. */
  readonly rest: string;
  readonly following: Line[];
}

const STATUSES: Readonly<Partial<Record<Marker, AgentResult['status']>>> = {
  DONE: 'done',
  'NO CHANGES': 'no-change',
  BLOCKED: 'blocked',
  QUESTION: 'question',
};

/** Models often wrap the marker or the whole line in Markdown. A block quote or an indented line is a quotation. */
const MARKER_LINE =
  /^ {0,3}(?:(?:#{1,6}|-) )?([*_`]{0,3})(DONE|NO CHANGES|BLOCKED|QUESTION|COMMIT|TESTS|CONCERN|ITEM(?=[*_`: ]{1,8}\{)|KEEP(?= [A-Z]))(?: (?:OURS|THEIRS|CURRENT))?([*_`]{0,3})(?::(.*)|[.!]?[*_`]{0,3})$/;
const FENCE = /^ {0,3}(`{3,}|~{3,})(.*)$/;
const LIST_ITEM = /^(?:\s|[-*+•] |\(?(?:\d{1,3}|[A-Za-z])[.)] )/;
const QUESTION_END = /[\p{L}\p{N}][`'")\]*_.]{0,4} ?[?？؟]{1,3}[*_")]{0,3}$/u;

/** The line that an executor adds after the agent's words about `denied` tools. Those in `blocked` were stopped by a hook. */
export function denialNotice(denied: readonly string[], blocked: readonly string[] = []): string {
  const others = denied.filter((tool) => !blocked.includes(tool));
  const part = (label: string, tools: readonly string[]) => (tools.length === 0 ? [] : `${label}: ${tools.join(', ')}`);
  return `[${[part('permission denied for', others), part('a hook blocked', blocked)].flat().join('; ')}]`;
}

export function isDenialNotice(line: string): boolean {
  return /^\[(permission denied for|a hook blocked): .*\]$/.test(line);
}

/**
 * A marker counts if only other markers, lists, code and questions follow it, or if it is the only one and starts the
 * message. `COMMIT:` may be followed by any body. Markers in code blocks and block quotes never count. Takes linear time.
 */
export function readFinalMessage(message: string): FinalMessage {
  const all = parseLines(message);
  const lines = withoutRemarks(all);
  const sections = sectionsOf(lines);
  const [first] = sections;
  const opens = sections.length === 1 && first?.at === 0 && first.marker !== 'TESTS';
  const closing = opens ? sections : closingSections(sections);
  const proposal = sections.findLast(({ marker }) => marker === 'COMMIT');
  const upToRemark = sectionsOf(all).findLast(({ marker }) => marker === 'COMMIT');
  const commit = upToRemark === undefined ? commitInLastBlock(lines) : textOf(upToRemark);
  const body = joined(lines.slice(0, Math.min(closing[0]?.at ?? lines.length, proposal?.at ?? lines.length)));
  const result = resultOf(closing, body);
  return present({ result, commit, doubt: result === undefined ? doubtOf(lines, sections) : undefined });
}

/**
 * Whether a message that may have been cut off states its result. Unlike `readFinalMessage`, this rejects `TESTS:` alone,
 * an unclosed code block, and a `DONE:` that opens a report of progress.
 */
export function hasExplicitResult(message: string): boolean {
  const { lines, openFence } = withFences(textsOf(message));
  const sections = sectionsOf(withoutRemarks(lines));
  const opens = sections.length === 1 && sections[0]?.at === 0 && !/^\W*DONE\W*:/.test(lines[0]?.text ?? '');
  const counted = opens ? sections : closingSections(sections);
  return openFence === undefined && counted.some(({ marker }) => marker in STATUSES || marker === 'COMMIT');
}

/**
 * Two messages of an agent as one text. The later one comes first if it would otherwise extend the body of the earlier
 * one's `COMMIT:`, unless it has a block or question.
 */
export function joinedAnswers({ earlier, later }: Record<'earlier' | 'later', string>): string {
  const inOrder = `${earlier}\n\n${later}`.trim();
  const commit = readFinalMessage(later).commit ?? readFinalMessage(earlier).commit;
  return readFinalMessage(inOrder).commit === commit || unclosedStop(later) ? inOrder : `${later}\n\n${earlier}`;
}

/** The sections that no ordinary text follows. */
function closingSections(sections: readonly Section[]): readonly Section[] {
  return sections.slice(sections.findLastIndex((one) => proseIn(one).length > 0) + 1);
}

/**
 * The last `BLOCKED` or `QUESTION` of a message, even if ordinary text or another result follows it. It counts if the
 * agent cannot be asked for its result or gives none, because its work must not be merged as if it were finished.
 */
export function unclosedStop(message: string): AgentResult | undefined {
  const last = sectionsOf(parseLines(message)).findLast(isStopSection);
  return last?.rest ? resultOf([last], '') : undefined;
}

function isStopSection({ marker }: Section): boolean {
  return marker === 'BLOCKED' || marker === 'QUESTION';
}

/** The texts of the `CONCERN:` lines, which count anywhere in a message and have no effect on its result. */
export function concernsIn(message: string): readonly string[] {
  return remarksIn(message, 'CONCERN');
}

/** The JSON texts of the `ITEM:` lines, which count as `CONCERN:` lines do. */
export function itemLinesIn(message: string): readonly string[] {
  return remarksIn(message, 'ITEM');
}

function remarksIn(message: string, marker: Marker): readonly string[] {
  return remarkSections(parseLines(message)).flatMap((one) => (one.marker === marker ? textOf(one) : []));
}

/** Has no count, because the concerns of several rounds overlap. */
const MORE_CONCERNS = `More concerns were omitted: at most ${MAX_EVIDENCE_ITEMS} are recorded.`;

/** Each concern once, within the limits of the log; undefined if there is none. */
export function joinedConcerns(...lists: readonly (readonly string[] | undefined)[]): readonly string[] | undefined {
  const texts = lists.flatMap((list) => list ?? []).filter((text) => !/^(?:none|n\/a|-)?\.?$/i.test(text));
  const distinct = new Set(texts.map((text) => shortened(text, MAX_STATEMENT_CHARS)));
  return distinct.size === 0 ? undefined : keptItems([...distinct], MAX_EVIDENCE_ITEMS, () => MORE_CONCERNS);
}

/** The concerns and the claims about items. Such a remark may start on the next line, and includes the list or indented lines directly below it. */
function remarkSections(lines: readonly Line[]): readonly Section[] {
  return sectionsOf(lines).flatMap((one) => {
    const end = one.following.findIndex(({ text }, at) => (at > 0 || one.rest !== '') && !LIST_ITEM.test(text));
    return one.marker === 'CONCERN' || one.marker === 'ITEM'
      ? { ...one, following: one.following.slice(0, end < 0 ? undefined : end) }
      : [];
  });
}

function withoutRemarks(lines: readonly Line[]): readonly Line[] {
  const dropped = new Set(remarkSections(lines).flatMap(({ at, following }) => [lines[at], ...following]));
  const rest = lines.filter((line) => !dropped.has(line));
  return rest.slice(0, rest.findLastIndex(({ text }) => text !== '') + 1);
}

/** Whether `line` would be a marker at the end of a message. */
export function isMarkerLine(line: string): boolean {
  return MARKER_LINE.test(line);
}

/** Whether the agent waits for a user. */
export function isStop(result: AgentResult | undefined): boolean {
  return result?.status === 'blocked' || result?.status === 'question';
}

/** The last paragraph of a message, such as its question. */
export function lastParagraph(message: string): string {
  const lines = withoutRemarks(parseLines(message));
  const paragraph = joined(lines.slice(lines.findLastIndex(({ text }) => text === '') + 1));
  // The output of a program may have no blank lines.
  return paragraph.length > MAX_LINE_CHARS ? shortened(lines.at(-1)?.text ?? '', MAX_NOTE_CHARS) : paragraph;
}

function resultOf(closing: readonly Section[], body: string): AgentResult | undefined {
  const stated = closing.findLast(({ marker }) => marker in STATUSES);
  if (stated === undefined && closing.every(({ marker }) => marker === 'KEEP')) return undefined;
  const status = (stated && STATUSES[stated.marker]) ?? 'done';
  const own = stated === undefined ? '' : textOf(stated);
  const summary = status === 'done' ? [body, own].join('\n\n').trim() : own || body;
  if (status === 'no-change' && !/[\p{L}\p{N}]/u.test(summary)) return undefined;
  const tests = closing.findLast(({ marker }) => marker === 'TESTS');
  const testsNote = (tests && shortened(textOf(tests), MAX_NOTE_CHARS)) || undefined;
  return { status, summary: shortened(summary, MAX_NOTE_CHARS), ...present({ testChanges: testsNote }) };
}

function doubtOf(lines: readonly Line[], sections: readonly Section[]): FinalMessage['doubt'] {
  if (isQuestion(lines.at(-1))) return 'question';
  const beforeList = lines.findLast(({ text }) => text !== '' && !LIST_ITEM.test(text));
  return sections.some(isStopSection) || isQuestion(beforeList) ? 'possible' : undefined;
}

function isQuestion(line: Line | undefined): boolean {
  return line !== undefined && !line.fences && QUESTION_END.test(line.text.slice(-20));
}

/** The ordinary text that follows the marker, which is then in the middle of the message. */
function proseIn({ following, marker, rest }: Section): readonly Line[] {
  if (marker === 'COMMIT') return [];
  const filled = following.filter(({ text }) => text !== '');
  // The text of a marker may start on the next line.
  const further = rest === '' && marker !== 'DONE' ? filled.slice(1) : filled;
  return further.filter(
    (line) => !(line.fences || LIST_ITEM.test(line.text) || line.text.endsWith(':') || isQuestion(line) || isGap(line)),
  );
}

function sectionsOf(lines: readonly Line[]): readonly Section[] {
  const sections: Section[] = [];
  for (const [at, line] of lines.entries()) {
    const section = line.fences ? undefined : sectionAt(line.text, at);
    if (section === undefined) sections.at(-1)?.following.push(line);
    else sections.push(section);
  }
  return sections;
}

function sectionAt(text: string, at: number): Section | undefined {
  const [, opening = '', marker, closing = '', rest] = MARKER_LINE.exec(text) ?? [];
  if (marker === undefined || (rest === undefined && !(marker in STATUSES))) return undefined;
  return { marker: marker as Marker, at, rest: withoutMark(rest ?? '', closing === '' ? opening : ''), following: [] };
}

/** Removes the closing Markdown `mark`, which follows either the marker or its text. */
function withoutMark(text: string, mark: string): string {
  if (text.startsWith(mark)) return text.slice(mark.length).trim();
  return (text.endsWith(mark) ? text.slice(0, -mark.length) : text).trim();
}

/** Models also format a commit message as a code block that starts with the marker and ends their message. */
function commitInLastBlock(lines: readonly Line[]): string | undefined {
  const [, ...block] = lines.slice(lines.findLastIndex(({ fences }) => !fences) + 1, -1);
  const [first] = sectionsOf(block.map(({ text }) => ({ text })));
  return first?.at === 0 && first.marker === 'COMMIT' ? textOf(first) : undefined;
}

function textOf({ following, rest }: Section): string {
  return joined([{ text: rest }, ...untilGap(following)]);
}

/** The lines before the first notice of discarded output. Later lines may belong to another marker. */
function untilGap(lines: readonly Line[]): readonly Line[] {
  const gap = lines.findIndex(isGap);
  return gap === -1 ? lines : lines.slice(0, gap);
}

function isGap({ text }: Line): boolean {
  return discardedIn(text) !== undefined;
}

function joined(lines: readonly Line[]): string {
  return lines
    .map(({ text }) => text)
    .join('\n')
    .trim();
}

function parseLines(message: string): readonly Line[] {
  return withFences(textsOf(message)).lines;
}

function textsOf(message: string): readonly string[] {
  const texts = withoutColors(message)
    .trimEnd()
    .split(/\r\n?|[\n\u2028\u2029]/)
    .map((text) => text.trimEnd());
  if (isDenialNotice(texts.at(-1) ?? '')) texts.pop();
  const first = texts.findIndex((text) => text !== '');
  return texts.slice(Math.max(0, first));
}

function withoutColors(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: programs color their output.
  return text.replaceAll(/\u001b\[[\d;]{0,32}m/g, '');
}

/** A fence that is never closed starts no block: truncation may have removed the line that opened it. */
function withFences(texts: readonly string[]): Pick<Outline, 'lines' | 'openFence'> {
  const lines: { text: string; fences?: NonNullable<Line['fences']> }[] = texts.map((text) => ({ text }));
  let open: { readonly at: number; readonly fence: string } | undefined;
  for (const [at, { text }] of lines.entries()) {
    const [, fence, info = ''] = FENCE.exec(text) ?? [];
    if (fence === undefined || info.includes('`')) continue;
    if (open === undefined) open = { at, fence };
    else if (fence.startsWith(open.fence) && info === '') {
      const fences = [open.at, at] as const;
      for (const line of lines.slice(open.at, at + 1)) line.fences = fences;
      open = undefined;
    }
  }
  return { lines, openFence: open?.at };
}

/** What the lines of a message are to its reader. All numbers are indexes of lines. */
export interface Outline {
  readonly lines: readonly Line[];
  /** A fence that no line closes. */
  readonly openFence: number | undefined;
  readonly sections: readonly OutlinedSection[];
  /** Ordinary text after a marker. */
  readonly prose: readonly number[];
}

export interface OutlinedSection extends Pick<Section, 'at' | 'marker'> {
  /** The index of the first line after the section's text. */
  readonly end: number;
  /** The text, if the marker is `CONCERN` or `ITEM`. */
  readonly concern?: string;
}

export function outlineOf(texts: readonly string[]): Outline {
  const { lines, openFence } = withFences(texts.map((text) => withoutColors(text).trimEnd()));
  const all = sectionsOf(lines);
  if (all.length === 0) return { lines, openFence, sections: [], prose: [] };
  const concerns = new Map(remarkSections(lines).map((one) => [one.at, one]));
  const sections = all.map(({ at, following, marker }) => {
    const concern = concerns.get(at);
    const end = at + 1 + untilGap(concern?.following ?? following).length;
    return { at, end, marker, ...(concern && { concern: textOf(concern) }) };
  });
  const prose = new Set(sectionsOf(withoutRemarks(lines)).flatMap(proseIn));
  return { lines, openFence, sections, prose: lines.flatMap((line, at) => (prose.has(line) ? at : [])) };
}
