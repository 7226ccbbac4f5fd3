/** Matches text, paths and commands against patterns with wildcards. All syntaxes share one algorithm. */

/** Defines what a pattern consists of: elements that match any number of items, and elements that match one. */
interface Alphabet<Element, Item> {
  isStar(element: Element): boolean;
  matchesItem(element: Element, item: Item): boolean;
}

/**
 * Whether `pattern` matches all of `items`. Takes at most the product of their lengths in steps, so that a pattern from
 * a model cannot block the process.
 */
function matches<Element, Item>(
  pattern: readonly Element[],
  items: readonly Item[],
  { isStar, matchesItem }: Alphabet<Element, Item>,
): boolean {
  let at = 0;
  let star = -1;
  let resumeAt = 0;
  for (let item = 0; item < items.length;) {
    const element = pattern[at];
    const value = items[item];
    if (element !== undefined && isStar(element)) {
      star = at++;
      resumeAt = item;
    } else if (element !== undefined && value !== undefined && matchesItem(element, value)) {
      at++;
      item++;
    } else if (star >= 0) {
      // Let the last star match one more item. Earlier stars need not change.
      at = star + 1;
      item = ++resumeAt;
    } else {
      return false;
    }
  }
  return pattern.slice(at).every(isStar);
}

/** Whether `pattern` matches all of `text`. `*` matches any text, and every other character is literal. */
export function matchesStars(pattern: string, text: string): boolean {
  return matches([...pattern], [...text], { isStar: (char) => char === '*', matchesItem: Object.is });
}

/** Whether `pattern` matches all of `text`. `*` matches any text, and `?` one UTF-16 code unit. There are no escapes. */
export function matchesWildcard(pattern: string, text: string): boolean {
  const matchesItem = (char: string, other: string): boolean => char === '?' || char === other;
  return matches(pattern.split(''), text.split(''), { isStar: (char) => char === '*', matchesItem });
}

type Token =
  | { readonly kind: 'star' }
  | { readonly kind: 'any' }
  | { readonly kind: 'char'; readonly char: string }
  | {
      readonly kind: 'class';
      readonly ranges: readonly (readonly [string, string])[];
      readonly negated: boolean;
    };

const TOKENS: Alphabet<Token, string> = {
  isStar: ({ kind }) => kind === 'star',
  matchesItem(token, char) {
    if (token.kind === 'char') return token.char === char;
    if (token.kind !== 'class') return true;
    return token.ranges.some(([from, to]) => from <= char && char <= to) !== token.negated;
  },
};

/** Whether a glob matches one file name or word. Supports `*`, `?`, `[a-z]` and `[!a-z]`; `\` escapes the next character. */
export function matchesName(pattern: string, name: string): boolean {
  return matches(tokensOf(pattern), [...name], TOKENS);
}

function tokensOf(pattern: string): readonly Token[] {
  const tokens: Token[] = [];
  const chars = [...pattern];
  for (let at = 0; at < chars.length; at++) {
    const char = chars[at] ?? '';
    const end = char === '[' ? chars.indexOf(']', at + 2) : -1;
    if (char === '*') tokens.push({ kind: 'star' });
    else if (char === '?') tokens.push({ kind: 'any' });
    else if (char === '\\' && at + 1 < chars.length) tokens.push({ kind: 'char', char: chars[++at] ?? '' });
    else if (end > 0) {
      tokens.push(classOf(chars.slice(at + 1, end)));
      at = end;
    } else tokens.push({ kind: 'char', char });
  }
  return tokens;
}

function classOf(chars: readonly string[]): Token {
  const negated = chars[0] === '!' || chars[0] === '^';
  const members = negated ? chars.slice(1) : chars;
  const ranges: [string, string][] = [];
  for (let at = 0; at < members.length; at++) {
    const from = members[at] ?? '';
    const to = members[at + 1] === '-' ? members[at + 2] : undefined;
    ranges.push([from, to ?? from]);
    if (to !== undefined) at += 2;
  }
  return { kind: 'class', ranges, negated };
}

/**
 * Whether a glob matches a path, both split at their slashes. The segment `**` matches any number of names, and
 * `matchesItem` defines the syntax of the other segments.
 */
export function matchesSegments(
  segments: readonly string[],
  names: readonly string[],
  matchesItem: (segment: string, name: string) => boolean,
): boolean {
  return matches(segments, names, { isStar: (segment) => segment === '**', matchesItem });
}

/**
 * Whether a glob matches `path`. `**` matches any number of directories. Both arguments are relative to the same
 * directory and use `/`.
 */
export function matchesPath(pattern: string, path: string): boolean {
  const names = path.split('/');
  return alternatives(pattern).some((one) => {
    const segments = one.split('/').filter((segment) => segment !== '' && segment !== '.');
    return matchesSegments(one.endsWith('/') ? [...segments, '**'] : segments, names, matchesName);
  });
}

const WORDS: Alphabet<string, string> = { isStar: (word) => word === '*', matchesItem: matchesName };

/** Whether the words of `pattern` match all of `words`. A `*` by itself matches any number of words. */
export function matchesWords(pattern: readonly string[], words: readonly string[]): boolean {
  return matches(pattern, words, WORDS);
}

/** Maximum number of patterns made from `{a,b}`. Further alternatives are ignored. */
const MAX_ALTERNATIVES = 64;

/** Expands `{a,b}`, also nested, to one pattern for each alternative. */
export function alternatives(pattern: string): readonly string[] {
  const done: string[] = [];
  const open = [pattern];
  for (let next = open.pop(); next !== undefined && done.length < MAX_ALTERNATIVES; next = open.pop()) {
    const innermost = /\{([^{}]*)\}/.exec(next);
    if (innermost?.[1] === undefined) {
      done.push(next);
      continue;
    }
    const { 0: whole, 1: choices, index } = innermost;
    for (const choice of choices.split(',').slice(0, MAX_ALTERNATIVES)) {
      open.push(next.slice(0, index) + choice + next.slice(index + whole.length));
    }
  }
  return done;
}
