/**
 * The filter for text that leaves the machine. The ports apply it to the data from which a text is rendered: escaping and
 * truncation would disguise a secret, and the rendered text also has our markers and what users have added.
 */
import { pathShortener } from '#base/shell/machine-paths.ts';
import { plain } from '#base/shell/plain-text.ts';
import { type Handover, readKnownSecrets } from './known-secrets.ts';
import { MAX_VALUE_CHARS, type SecretValue, searchFor } from './secret-values.ts';
import { type Match, tokensIn } from './tokens.ts';

/** Returns a copy of `data` with filtered strings, also inside arrays, maps and plain objects. */
export type Filter = <T>(data: T) => T;

/** Opens a filter with the current secrets. A port calls it for each text, because it may be open for days. */
export type FilterSource = () => Promise<Filter>;

/** What replaces a secret. No secret is shorter, so hiding one never makes a text exceed a limit. */
const HIDDEN = '***';
/** The fields by which a program or a forge finds something. They are not filtered, because a weak password may be a part of them. */
const IDENTIFIERS: ReadonlySet<string> = new Set(['branch', 'commit', 'head', 'id', 'revision', 'source', 'url']);
const URL_PASSWORD = /(:\/\/[^\s/:@]{0,100}:)[^\s/@"$<{]{8,200}(?=@)/g;
/** Matches a private key from its header to its end, or as far as a key can reach. */
const KEY_BLOCK = /[\s\S]{0,16384}?-----END[A-Z0-9 ]{0,40}-----|[\s\S]{0,16384}/y;
/** The length of the pieces by which a secret is recognized after an output was cut or wrapped inside it. */
const PIECE_CHARS = 10;
const WORD = new RegExp(`[A-Za-z0-9]{${PIECE_CHARS},}`, 'g');

/**
 * The filter that hides what the search of commits would hold back and the passwords in URLs, and shortens the paths of
 * this machine. It knows the secrets as they are now.
 *
 * @throws SwarmError as `runGit` does.
 */
export async function openFilter(checkout: string, handover: Handover): Promise<Filter> {
  const hideValues = valueHider((await readKnownSecrets(checkout, handover)).values);
  const shortenPaths = pathShortener(checkout, handover.environment.HOME);
  return filterOf((text) =>
    shortenPaths(hideValues(hide(text, [...tokensIn(text)])).replace(URL_PASSWORD, `$1${HIDDEN}`)),
  );
}

/** The filter that hides only these values. */
export function valueFilter(values: readonly SecretValue[]): Filter {
  return filterOf(valueHider(values));
}

/** The filter that applies `change` to each string. */
function filterOf(change: (text: string) => string): Filter {
  const filterText = (text: string): string => {
    // Renderers drop colours and invisible characters, which joins the parts of a secret or a path that those divide.
    const changed = change(text);
    const shown = changed.replace(/[^\t\n\r]+/g, plain);
    const again = shown === changed ? shown : change(shown);
    return again === shown ? changed : again;
  };
  const filter = (data: unknown, key = ''): unknown => {
    if (typeof data === 'string') return IDENTIFIERS.has(key) && !data.startsWith('/') ? data : filterText(data);
    if (Array.isArray(data)) return data.map((one) => filter(one));
    if (data instanceof Map) return new Map([...data].map(([name, one]) => [name, filter(one)]));
    if (typeof data !== 'object' || data === null || ![Object.prototype, null].includes(Object.getPrototypeOf(data)))
      return data;
    return Object.fromEntries(Object.entries(data).map(([name, one]) => [name, filter(one, name)]));
  };
  return <T>(data: T) => filter(data) as T;
}

/** Returns a function that hides `values` in a text, and each word that has a piece of one with both letters and digits. */
function valueHider(values: readonly SecretValue[]): (text: string) => string {
  const valuesIn = searchFor(values);
  const words = values.flatMap(({ value }) => value.match(WORD) ?? []);
  const pieces = new Set(words.flatMap(piecesOf).filter((piece) => /\d/.test(piece) && /\D/.test(piece)));
  const hidePiece = (word: string): string => (piecesOf(word).some((piece) => pieces.has(piece)) ? HIDDEN : word);
  return (text) => hide(text, valuesIn(text)).replace(WORD, hidePiece);
}

function piecesOf(word: string): readonly string[] {
  return Array.from({ length: word.length - PIECE_CHARS + 1 }, (_, at) => word.slice(at, at + PIECE_CHARS));
}

/** Replaces the whole secret of each match. A match has only one line of a private key, and the end of a long value. */
function hide(text: string, matches: readonly Match[]): string {
  let [result, end] = ['', 0];
  for (const { index, value } of matches.toSorted((a, b) => a.index - b.index)) {
    if (index < end) continue;
    let start = index;
    while (value.length >= MAX_VALUE_CHARS && start > end && /[\w+/=.-]/.test(text.charAt(start - 1))) start -= 1;
    result += text.slice(end, start) + HIDDEN;
    KEY_BLOCK.lastIndex = index;
    end = index + (text.startsWith(value, index) ? value : (KEY_BLOCK.exec(text)?.[0] ?? '')).length;
  }
  return result + text.slice(end);
}
