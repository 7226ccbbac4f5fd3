/** Picks the secret values out of a user's configuration file or variable, and finds them in other texts. */

import { existsSync } from 'node:fs';
import { spellingsOf } from '#base/shell/redaction.ts';
import type { Match } from './tokens.ts';

export interface SecretValue {
  readonly value: string;
  /**
   * The name that the value is assigned to. Set only if the value could occur by chance; a match then counts only when
   * it is assigned to this name.
   */
  readonly name?: string;
  /** The path of the user's file that has the value, or the name of the variable. */
  readonly source: string;
}

interface SourceFile {
  readonly source: string;
  readonly isSecretFile: boolean;
}

type Candidate = readonly [name: string, value: string];

const MAX_LINE_CHARS = 8192;
/** The most characters of a value that are kept. A longer value is recognized by its end: JWTs and keys share their beginning. */
export const MAX_VALUE_CHARS = 200;

/** An assignment: `NAME=value`, `name: value`, `"name": "value"`, and the same in source code. */
const ASSIGNMENT =
  /(?<![\w.-])([\w.-]{1,100})["']?[ \t]{0,40}(?:=>|[=:])[ \t]{0,40}(?:"([^"]{1,4096})"|'([^']{1,4096})'|([^\s"'{[]\S{0,4096}))/g;
/** A secret inside another value, such as a command, a URL or a header, or in an element of XML. */
const EMBEDDED =
  /(?<![\w-])([\w-]{0,60}(?:token|key|secret|password)(?:=|: |>)|bearer |--[\w-]{0,60}(?:token|key|secret|password) )([^\s"'`&;,<>\\]{4,4096})/gi;
/** The user and the password of a URL. A user without a password may be a token. */
const URL_PASSWORD = /:\/\/([^\s/:@]{0,300})(?::([^\s/@]{0,300}))?@/g;
const NETRC_PASSWORD = /\b(password)[ \t]{1,40}([^\s=:]\S{0,200})/g;
const SECRET_NAME =
  /(?:secret|passw(?:or)?d|pass(?:phrase)?|pwd|token|key|key_?base|credentials?|auth|dsn|salt|bearer\w*)_?\d*$/i;
const PUBLIC_NAME =
  /public|publishable|(?:^|[_.-])id$|version|sha\d*$|hash$|integrity|commit$|^(?:OLD)?PWD$|^GIT_CONFIG_KEY/i;
const PLACEHOLDER =
  /^(?:true|false|null|none|yes|no|\d{1,6}|admin|root|user|guest|postgres|mysql|redis|local|dev(?:elopment)?|test(?:ing)?|pass(?:word)?|secret|token)$|^[$<%]|^\{\{|^(?:\.{0,2}|~)\/[\w./-]*\.\w+$|change.?(?:me|this)|replace.?me|your[_ -]|example|placeholder|dummy|todo|xxx|\*\*\*|\.\.\./i;

/**
 * The values in a file that are secret by their name, and passwords in URLs. In a file that `isSecretFile`, random values
 * count too, with any name or none.
 */
export function secretValuesOf(text: string, file: SourceFile): readonly SecretValue[] {
  const { isSecretFile, source } = file;
  const values: SecretValue[] = [];
  let isPublicBlock = false;
  // In JSON, an option and its value are two strings, and one line may have any number of fields.
  for (const whole of text.replace(/("--[\w-]{1,60})",\s{0,40}"/g, '$1=').split(/\n|(?<="),(?=")/)) {
    const line = whole.slice(0, MAX_LINE_CHARS).trim();
    if (line.startsWith('-----')) isPublicBlock = /^-----BEGIN .{0,20}(?:CERTIFICATE|PUBLIC KEY)/.test(line);
    const candidates = isPublicBlock ? [] : [...assignedIn(line, file), ...unassignedIn(line, file)];
    for (const [name, found] of candidates.filter(([, one]) => one.length >= 4 && !PLACEHOLDER.test(one))) {
      const value = found.slice(-MAX_VALUE_CHARS);
      if (isDistinctive(value)) values.push({ value, source });
      else if (isSecretFile || /pass|secret/i.test(name)) values.push({ value, name, source });
    }
  }
  return values;
}

/**
 * The secrets in a variable. If a task takes it with `envFrom`, which is the way to pass secrets, a value with a random
 * part counts under any name. Settings such as `production` or `eu-central-1` have none.
 */
export function variableSecrets({
  isTaken,
  name,
  value,
}: Readonly<Record<'name' | 'value', string>> & { readonly isTaken: boolean }): readonly SecretValue[] {
  if (PUBLIC_NAME.test(name) || (value.startsWith('/') && existsSync(value))) return [];
  const quote = value.includes("'") ? '"' : "'";
  const isSecret = isTaken && isRandom(value.replace(/\W/g, '-'), 12);
  // The scheme of a proxy is optional.
  const text = `${isSecret ? 'SECRET' : name}=${quote}${value}${quote}\n${/_proxy$/i.test(name) ? '://' : ''}${value}`;
  return secretValuesOf(text, { source: `the variable ${name}`, isSecretFile: isTaken || value.includes('@') });
}

function* assignedIn(line: string, { isSecretFile }: SourceFile): Generator<Candidate> {
  for (const [, name = '', double, single, bare = ''] of line.matchAll(ASSIGNMENT)) {
    const value = double ?? single ?? bare.replace(/[,;]$/, '');
    if (PUBLIC_NAME.test(name) || value.startsWith('-----')) continue;
    if (SECRET_NAME.test(name) || (isSecretFile && isRandom(value))) yield [name, value];
  }
}

function* unassignedIn(line: string, { isSecretFile, source }: SourceFile): Generator<Candidate> {
  if (isSecretFile && /^[\w+/.-]+={0,2}$/.test(line) && isRandom(line)) yield ['', line];
  for (const [, user = '', password = ''] of line.matchAll(URL_PASSWORD)) {
    if (isRandom(user)) yield ['', user];
    if (password !== user) yield [user, password];
  }
  for (const [, name = '', value = ''] of line.matchAll(EMBEDDED)) {
    if (!PUBLIC_NAME.test(name) && isDistinctive(value) && /\d/.test(value)) yield [name, value];
  }
  if (!source.endsWith('netrc')) return;
  for (const [, name = '', password = ''] of line.matchAll(NETRC_PASSWORD)) yield [name, password];
}

/** Whether `value` is unlikely to be a word or an identifier of the source code. */
function isDistinctive(value: string): boolean {
  return value.length >= 20 || (value.length >= 10 && /[A-Za-z]/.test(value) && /[\d!#%&*+@^]/.test(value));
}

/** Whether `value` has a long run of letters and digits, unlike host names, paths and model names. */
function isRandom(value: string, minRun = 20): boolean {
  if (!/^[\w+/=.-]+$/.test(value)) return false;
  return value.split(/[^A-Za-z0-9+]/).some((run) => run.length >= minRun && /\d/.test(run) && /[A-Za-z]/.test(run));
}

/** Returns a function that finds the values in a text, in one pass, also as a URL or JSON spells them. */
export function searchFor(values: readonly SecretValue[]): (text: string) => readonly Match[] {
  if (values.length === 0) return () => [];
  const byValue = new Map<string, SecretValue[]>();
  for (const one of values) {
    for (const spelling of new Set(spellingsOf(one.value)))
      if (spelling.length >= 4) byValue.getOrInsert(spelling, []).push(one);
  }
  const longestFirst = [...byValue.keys()].sort((one, other) => other.length - one.length);
  const pattern = new RegExp(longestFirst.map(RegExp.escape).join('|'), 'g');
  return (text) =>
    [...text.matchAll(pattern)].flatMap(({ 0: value, index }) => {
      const before = text.slice(Math.max(0, index - 200), index);
      const isWhole = !/[\w-]/.test(text.charAt(index + value.length));
      const found = byValue.get(value)?.find(({ name }) => name === undefined || (isWhole && assigns(before, name)));
      return found === undefined ? [] : [{ kind: `a secret value from ${found.source}`, value, index }];
    });
}

/** Whether `before` ends with `name` and a separator. */
function assigns(before: string, name: string): boolean {
  let end = before.length;
  while (end > 0 && ` \t"'=:>`.includes(before.charAt(end - 1))) end -= 1;
  const rest = before.slice(0, end).toLowerCase();
  return end < before.length && rest.endsWith(name.toLowerCase());
}
