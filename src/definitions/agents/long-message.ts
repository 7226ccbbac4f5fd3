/** Shortens an agent's message to the limit of an output without changing the result that it reports. */
import { MAX_EVIDENCE_ITEMS, MAX_NOTE_CHARS, MAX_OUTPUT_CHARS, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { discardedIn, discardedLine } from '#base/shell/output.ts';
import { lastChars, shortened } from '#base/values/text.ts';
import { joinedConcerns, MAX_COMMIT_CHARS, type Outline, type OutlinedSection, outlineOf } from './final-message.ts';

/**
 * The room for all marker lines with their texts. Further marker lines keep only their start, for which the rest of
 * `MAX_OUTPUT_CHARS` has room.
 */
const MAX_SECTIONS_CHARS = MAX_OUTPUT_CHARS - 6 * 1024;
const LINE_START_CHARS = 100;
/** Room for a marker before its text, or for the notice of a gap. */
const LABEL_CHARS = 48;
/** Precedes the end of a line. Indented, so that this is read neither as a marker nor as ordinary text. */
const LINE_END_MARK = ' …';

/** The message of an agent that is still writing it, in bounded memory. */
export class LongMessage {
  #text = '';

  /** `lines` ends with a line break. */
  add(lines: string): void {
    this.#text += lines;
    if (this.#text.length > 4 * MAX_OUTPUT_CHARS) this.#text = keptMessage(this.#text);
  }

  get text(): string {
    return keptMessage(this.#text);
  }
}

/**
 * `message` in at most `MAX_OUTPUT_CHARS`: the marker lines that count, wherever they are, and its end. A notice replaces
 * each run of other lines. More lines may be appended to the result, which is then read as the whole message would be.
 */
export function keptMessage(message: string): string {
  if (message.length <= MAX_OUTPUT_CHARS) return message;
  // Blank lines must not become a notice above a marker that starts the message.
  const lines = message.replace(/^\s*\n/, '').split(/(?<=[\n\u2028\u2029]|\r(?!\n))/);
  const outline = outlineOf(lines);
  const selection = new Selection(lines, outline);
  const { openFence = lines.length, sections } = outline;
  // Lines after a fence that is still open may yet turn out to be code, so they must not displace those before it.
  const sides = [sections.filter(({ at }) => at < openFence), sections.filter(({ at }) => at > openFence)];
  if (openFence < lines.length) selection.keepStart(openFence);
  // The last ordinary text decides which markers are at the end of the message.
  for (const isBefore of [true, false]) {
    const at = outline.prose.findLast((one) => one < openFence === isBefore);
    if (at === undefined) continue;
    selection.keepStart(at);
    selection.keepMarkerAbove(at);
  }
  const last = (marker: string) => sides.flatMap((side) => side.findLast((one) => one.marker === marker) ?? []);
  for (const section of ['BLOCKED', 'QUESTION', 'NO CHANGES', 'TESTS'].flatMap(last)) {
    selection.keepSection(section, MAX_NOTE_CHARS);
  }
  for (const section of last('COMMIT')) selection.keepSection(section, MAX_COMMIT_CHARS);
  for (const section of firstConcerns(sections)) selection.keepSection(section, MAX_STATEMENT_CHARS);
  for (const section of last('DONE')) selection.keepSection(section, MAX_NOTE_CHARS);
  for (const section of sections) {
    if (section.marker === 'KEEP' && selection.hasRoom)
      selection.keepSection({ ...section, end: section.at + 1 }, MAX_NOTE_CHARS);
  }
  selection.keepEnd();
  return selection.text;
}

/** One more than are recorded, so that the reader can tell that there are more. */
function firstConcerns(sections: readonly OutlinedSection[]): readonly OutlinedSection[] {
  const distinct = new Map<string, OutlinedSection>();
  for (const section of sections) {
    const [text] = joinedConcerns([section.concern ?? '']) ?? [];
    if (text !== undefined && !distinct.has(text)) distinct.set(text, section);
    if (distinct.size > MAX_EVIDENCE_ITEMS) break;
  }
  return [...distinct.values()];
}

/** The lines that are kept, each whole or shortened. */
class Selection {
  readonly #lines: readonly string[];
  readonly #outline: Outline;
  readonly #kept = new Map<number, string>();
  /** An upper bound on the length of `text`. */
  #chars = LABEL_CHARS;

  constructor(lines: readonly string[], outline: Outline) {
    this.#lines = lines;
    this.#outline = outline;
  }

  get hasRoom(): boolean {
    return this.#chars < MAX_SECTIONS_CHARS;
  }

  /** Returns the number of characters that are kept of the line. */
  keepStart(at: number, maxChars = 0): number {
    const text = `${shortened(this.#outline.lines[at]?.text ?? '', Math.max(maxChars, LINE_START_CHARS))}\n`;
    if (text.length > (this.#kept.get(at)?.length ?? 0)) this.#keep(at, text);
    return text.length;
  }

  /** Keeps a little more than `maxChars` of its text, so that the reader says if it is too long. */
  keepSection({ at, end }: OutlinedSection, maxChars: number): void {
    let room = Math.min(maxChars + LABEL_CHARS, MAX_SECTIONS_CHARS - this.#chars);
    for (let next = at; next === at || (next < end && room > 0); next += 1) room -= this.keepStart(next, room);
  }

  /** The marker decides what the lines below it mean. */
  keepMarkerAbove(line: number): void {
    const section = this.#outline.sections.findLast(({ at, concern }) => at < line && concern === undefined);
    if (section !== undefined) this.keepStart(section.at);
  }

  keepEnd(): void {
    for (let at = this.#lines.length - 1; at >= 0; at -= 1) {
      const line = this.#lines[at] ?? '';
      const room = MAX_OUTPUT_CHARS - this.#chars - 4 * (LINE_START_CHARS + LABEL_CHARS);
      if (line.length > room) {
        this.keepMarkerAbove(at + 1);
        if (room > LINE_START_CHARS && !this.#kept.has(at)) this.#keep(at, LINE_END_MARK + lastChars(line, room));
        return;
      }
      this.#keep(at, line);
    }
  }

  get text(): string {
    let [text, discarded] = ['', 0];
    for (const [at, line] of this.#lines.entries()) {
      const kept = this.#kept.get(at);
      const earlier = discardedIn(line);
      if (kept === undefined || earlier !== undefined) {
        discarded += earlier ?? line.length;
        continue;
      }
      if (kept.startsWith(LINE_END_MARK)) discarded += Math.max(0, line.length - kept.length);
      text += (discarded > 0 ? discardedLine(discarded) : '') + kept;
      discarded = 0;
    }
    return text + (discarded > 0 ? discardedLine(discarded) : '');
  }

  /** A line of code stays code, because both fences of its block are kept with it. */
  #keep(at: number, text: string): void {
    const before = this.#kept.get(at);
    const isAlone = before === undefined && !this.#kept.has(at - 1) && !this.#kept.has(at + 1);
    this.#chars += text.length - (before?.length ?? 0) + (isAlone ? LABEL_CHARS : 0);
    this.#kept.set(at, text);
    for (const fence of this.#outline.lines[at]?.fences ?? []) if (!this.#kept.has(fence)) this.keepStart(fence);
  }
}
