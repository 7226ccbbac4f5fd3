/** Removes the passwords of proxies and registries from the output of the programs that were given them. */
import { unescape as percentDecode } from 'node:querystring';

/** Texts to remove, each with its replacement. */
type Redactions = ReadonlyMap<string, string>;

/** Tools accept an unencoded `@` in a password. */
const USER_INFO = /(?:https?|socks\w{0,2}):\/\/([^\s/:]*)(?::([^\s/]*))?@/gi;

/**
 * The credentials of the HTTP and SOCKS URLs in `environment`, as they appear in a URL or an authorization header. A bare
 * password is not matched: it may be a common word, and the output may be parsed.
 */
export function redactionsFor(environment: Readonly<Record<string, string>>): Redactions {
  const entries = Object.entries(environment).flatMap(([name, value]) => {
    // The scheme of a proxy is optional.
    const urls = /_proxy$/i.test(name) ? `http://${value}` : value;
    return value.includes('@') ? [...urls.matchAll(USER_INFO)].flatMap(replacementsOf) : [];
  });
  return new Map(entries);
}

function replacementsOf([, user = '', password = '']: RegExpMatchArray): readonly (readonly [string, string])[] {
  if (user + password === '') return [];
  // A user without a password is a token.
  const inUrls = spellingsOf(user).flatMap((name): (readonly [string, string])[] =>
    password === ''
      ? ['@', ':@'].map((end) => [`//${name}${end}`, `//***${end}`])
      : spellingsOf(password).map((secret) => [`${name}:${secret}@`, `${name}:***@`]),
  );
  return [...inUrls, [`Basic ${Buffer.from(percentDecode(`${user}:${password}`)).toString('base64')}`, 'Basic ***']];
}

/** `text` as it is, and as a URL or JSON may have it. */
export function spellingsOf(text: string): readonly string[] {
  const decoded = percentDecode(text);
  return [text, decoded, encodeURIComponent(decoded.toWellFormed()), JSON.stringify(text).slice(1, -1)];
}

/** Redacts one stream, in which a password can be split between chunks. */
export class Redactor {
  readonly #redactions: Redactions;
  #pending = '';

  constructor(redactions: Redactions) {
    this.#redactions = redactions;
  }

  /** Returns the text that can be shown now. An end that may be the start of a secret waits for the next call. */
  write(chunk: string): string {
    let text = this.#pending + chunk;
    for (const [secret, replacement] of this.#redactions) text = text.replaceAll(secret, () => replacement);
    let end = text.length;
    for (const secret of this.#redactions.keys()) {
      for (let at = Math.max(0, text.length - secret.length + 1); at < end; at += 1) {
        if (secret.startsWith(text.slice(at))) end = at;
      }
    }
    this.#pending = text.slice(end);
    return text.slice(0, end);
  }

  /** Returns what is left when the stream has ended. */
  end(): string {
    return this.#pending;
  }
}
