/** Cuts `text` to at most `limit` UTF-16 code units. Never splits a character: half of one cannot be stored as UTF-8. */
export function clip(text: string, limit: number): string {
  if (text.length <= limit) return text;
  const last = text.charCodeAt(limit - 1);
  const isFirstHalf = last >= 0xd800 && last <= 0xdbff;
  return text.slice(0, isFirstHalf ? limit - 1 : limit);
}

/** The last `limit` UTF-16 code units of `text`. Like `clip`, it never splits a character. */
export function lastChars(text: string, limit: number): string {
  return text.length <= limit ? text : text.slice(text.length - limit).replace(/^\p{Cs}/u, '');
}

/** Cuts `text` to at most `limit` bytes of UTF-8. Like `clip`, it never splits a character. */
export function clipBytes(text: string, limit: number): string {
  return text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(limit)).read);
}

/** `text` in at most `limit` UTF-16 code units, with an ellipsis if it is cut. */
export function shortened(text: string, limit: number): string {
  return text.length <= limit ? text : `${clip(text, limit - 1)}…`;
}

/** `text` trimmed, with one space for each run of white space. */
export function oneLine(text: string): string {
  return text.replace(/\s+/g, ' ').trim();
}

/** The lengths of the `start` and of the `end` that two texts have in common. The two do not overlap. */
export function measureCommonEnds(one: string, other: string): Readonly<Record<'end' | 'start', number>> {
  const most = Math.min(one.length, other.length);
  let [start, end] = [0, 0];
  while (start < most && one[start] === other[start]) start += 1;
  while (start + end < most && one.at(-1 - end) === other.at(-1 - end)) end += 1;
  return { start, end };
}

/** The first `limit` items and the number of the others: `a, b, c and 2 more`. */
export function listText(items: readonly string[], limit: number, separator = ', '): string {
  return items.slice(0, limit).join(separator) + (items.length > limit ? ` and ${items.length - limit} more` : '');
}

/** `a, b and c` */
export function joinWithAnd(items: readonly string[]): string {
  return [items.slice(0, -1).join(', '), ...items.slice(-1)].filter(Boolean).join(' and ');
}

/** The first `limit` items, followed by one such as `and 2 more` if there are others. */
export function firstItems(items: readonly string[], limit: number): readonly string[] {
  return items.length > limit ? [...items.slice(0, limit), `and ${items.length - limit} more`] : items;
}

/** Cuts a list to at most `limit` items. If it had more, the last item is the `notice` of those that are left out. */
export function keptItems<Item>(
  items: readonly Item[],
  limit: number,
  notice: (omitted: readonly Item[]) => Item,
): readonly Item[] {
  return items.length > limit ? [...items.slice(0, limit - 1), notice(items.slice(limit - 1))] : items;
}

/** Each item followed by a line feed, as programs read lists. */
export function asLines(items: readonly string[]): string {
  return items.map((item) => `${item}\n`).join('');
}

/** Keeps `limit` UTF-16 code units: the first eighth and the end. Output starts with what was run and ends with what failed. */
export function withoutMiddle(text: string, limit: number): string {
  const excess = text.length - limit;
  if (excess <= 0) return text;
  const head = Math.floor(limit / 8);
  return `${clip(text, head)}\n[${excess} characters omitted]\n${lastChars(text, limit - head)}`;
}

/**
 * Characters that could end the JSON or hide in it when a model reads it: markup such as `</system-reminder>`, line
 * breaks, escape sequences, invisible characters and text direction marks. The joiners inside emoji and words are
 * allowed. Also `@path` at the start of a word, which Claude Code would replace with that file.
 */
const ESCAPED = /(?![\u200C\u200D])[<\p{Cc}\p{Cf}\p{Zl}\p{Zp}]|[\u{E0100}-\u{E01EF}]|(?<![!-~])@(?![@ ])/gu;

/**
 * Encodes text by others for a model: titles, notes, reasons, paths, whole tasks. The result is one line of JSON, to
 * be placed after a label; nothing in it can look like its end, or like our own text. `maxChars`: limit of each text
 * in it.
 */
export function asData(value: unknown, { maxChars = Infinity } = {}): string {
  const replacer = (_key: string, item: unknown): unknown =>
    typeof item === 'string' && item.length > maxChars ? `${clip(item, maxChars)}…` : item;
  return (JSON.stringify(value, replacer) ?? 'null').replaceAll(ESCAPED, unicodeEscape);
}

/** `character` as JSON escapes it. */
export function unicodeEscape(character: string): string {
  const units = Array.from({ length: character.length }, (_, at) => character.charCodeAt(at));
  return units.map((unit) => `\\u${unit.toString(16).padStart(4, '0')}`).join('');
}

/** The path itself, or JSON if a character in it could be mistaken for anything but part of a name. */
export function asPath(path: string): string {
  const data = asData(path);
  return data === `"${path}"` ? path : data;
}

/** `1 file`, `2 files`. */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

/** `77 MB`, or `0.3 MB`; never less than 0.1. */
export function megabytes(bytes: number): string {
  return `${Math.max(0.1, bytes / 1e6).toFixed(bytes < 1e7 ? 1 : 0)} MB`;
}

/** The words of a text that may be ids of items. */
export function listWords(text: string): readonly string[] {
  return text.match(/\w(?:[\w.-]*\w)?/g) ?? [];
}
