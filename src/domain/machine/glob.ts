import { MAX_PATTERN_CHARS } from '#base/limits/tasks.ts';

/**
 * Path patterns of reservations, and whether two patterns can match the same path.
 *
 * In doubt the answer is yes: a false conflict costs a wait, a missed one costs work.
 */

/** The exclusive right to merge. A file with this name is `./merge`. */
export const MERGE = 'merge';

type Token = { readonly kind: 'literal'; readonly text: string } | { readonly kind: 'any' } | { readonly kind: 'star' };
type Segment = { readonly kind: 'deep' } | { readonly kind: 'name'; readonly tokens: readonly Token[] };

/**
 * The canonical form: NFC, no `./`, no empty segments, `dir/` becomes `dir/**`.
 *
 * @returns `undefined` for anything but a path inside the repository: absolute, with `..`, or empty.
 */
export function normalisePattern(text: string): string | undefined {
  if (text === MERGE) return MERGE;
  const unified = text.normalize('NFC');
  if (unified.startsWith('/') || /^[A-Za-z]:/.test(unified) || unified.includes('\0')) return undefined;
  const parts = unified.split('/').filter((part) => part !== '' && part !== '.');
  if (parts.includes('..')) return undefined;
  if (unified.endsWith('/')) parts.push('**');
  const joined = parts.join('/');
  if (joined === '' || joined.length > MAX_PATTERN_CHARS) return undefined;
  return joined === MERGE ? `./${MERGE}` : joined;
}

/** False only when certainly no path matches both patterns. */
export function patternsOverlap(left: string, right: string): boolean {
  if (left === MERGE || right === MERGE) return left === right;
  return sequencesMeet(segmentsOf(left), segmentsOf(right), SEGMENTS);
}

/** False only if `pattern` cannot match the file `path` of the repository. Brackets and stars in `path` are literal. */
export function mayMean(pattern: string, path: string): boolean {
  if (pattern === MERGE) return false;
  const names = path
    .normalize('NFC')
    .split('/')
    .filter((part) => part !== '' && part !== '.');
  return sequencesMeet(segmentsOf(pattern), names.map(literalSegment), SEGMENTS);
}

function literalSegment(name: string): Segment {
  const tokens = name.split('').map((char): Token => ({ kind: 'literal', text: lowerAscii(char) }));
  return { kind: 'name', tokens };
}

interface Alphabet<Element> {
  /** True for an element that matches any number of elements, including none. */
  readonly isStar: (element: Element) => boolean;
  /** False only when certainly nothing matches both elements. */
  readonly meet: (left: Element, right: Element) => boolean;
}

const SEGMENTS: Alphabet<Segment> = {
  isStar: (segment) => segment.kind === 'deep',
  meet: (left, right) =>
    left.kind === 'deep' || right.kind === 'deep' || sequencesMeet(left.tokens, right.tokens, TOKENS),
};

const TOKENS: Alphabet<Token> = {
  isStar: (token) => token.kind === 'star',
  meet: (left, right) => left.kind !== 'literal' || right.kind !== 'literal' || left.text === right.text,
};

/**
 * Compares the elements before the first star and after the last one, and the minimum lengths. Anything between stars
 * is assumed to match, which keeps the cost linear: a pattern must not be able to block the log.
 */
function sequencesMeet<E>(left: readonly E[], right: readonly E[], alphabet: Alphabet<E>): boolean {
  const a = fixedEnds(left, alphabet);
  const b = fixedEnds(right, alphabet);
  if (!a.starred && left.length < b.least) return false;
  if (!b.starred && right.length < a.least) return false;
  if (!a.starred && !b.starred && left.length !== right.length) return false;
  const both = (x: E | undefined, y: E | undefined) => x === undefined || y === undefined || alphabet.meet(x, y);
  for (let at = 0; at < Math.min(a.head, b.head); at++) {
    if (!both(left[at], right[at])) return false;
  }
  for (let back = 1; back <= Math.min(a.tail, b.tail); back++) {
    if (!both(left[left.length - back], right[right.length - back])) return false;
  }
  return true;
}

/** The number of elements before the first star and after the last, and of all that are not stars. */
function fixedEnds<E>(sequence: readonly E[], { isStar }: Alphabet<E>) {
  const first = sequence.findIndex(isStar);
  if (first === -1) {
    return { starred: false, head: sequence.length, tail: sequence.length, least: sequence.length };
  }
  const last = sequence.findLastIndex(isStar);
  const least = sequence.filter((element) => !isStar(element)).length;
  return { starred: true, head: first, tail: sequence.length - 1 - last, least };
}

function segmentsOf(pattern: string): readonly Segment[] {
  // Alternatives and extended globs may contain a slash, and a leading `!` negates the pattern: the rest is assumed
  // to match everything.
  const odd = pattern.startsWith('!') ? 0 : pattern.search(/[{}()]/);
  const sure = odd === -1 ? pattern : pattern.slice(0, pattern.lastIndexOf('/', odd) + 1);
  const parts = sure.split('/').filter((part) => part !== '' && part !== '.');
  const segments = parts.map(segmentOf);
  const end = segments.at(-1);
  const plain = end?.kind === 'name' && end.tokens.every((token) => token.kind === 'literal');
  // A plain path may be a folder, which includes everything below it.
  return odd !== -1 || plain ? [...segments, { kind: 'deep' }] : segments;
}

function segmentOf(part: string): Segment {
  if (part === '**') return { kind: 'deep' };
  const tokens: Token[] = [];
  for (let at = 0; at < part.length; at++) {
    const char = part.charAt(at);
    // Some matchers drop a backslash, others treat it as a character. A star covers both.
    if (char === '*' || char === '\\') tokens.push({ kind: 'star' });
    else if (char === '?') tokens.push({ kind: 'any' });
    else if (char === '[') {
      // Matchers differ on character classes, and on unclosed ones: the rest is assumed to match anything.
      tokens.push({ kind: 'star' });
      break;
    } else tokens.push({ kind: 'literal', text: lowerAscii(char) });
  }
  return { kind: 'name', tokens };
}

/**
 * Some file systems ignore case. ASCII only: replicas must agree, and Unicode case folding may change with a release.
 */
function lowerAscii(char: string): string {
  return char >= 'A' && char <= 'Z' ? char.toLowerCase() : char;
}
