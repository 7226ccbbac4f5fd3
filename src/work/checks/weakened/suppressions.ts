import { Pauses } from '../../git/changes.ts';
import { finding, lineIndex, quoted } from './finding.ts';
import { isForeign, isGenerated, type SourceText, type Syntax, scan } from './source-text.ts';
import type { FileChange } from './trees.ts';

interface Language {
  readonly files: RegExp;
  readonly syntax: Syntax;
  /** Matches a comment without its delimiters. Group 1 is the directive, and group 2 lists the rules. */
  readonly comments?: RegExp;
  /** Matches the directives that cover the whole file only before its first line of code. Groups as in `comments`. */
  readonly headers?: RegExp;
  /** Matches the directives that are code, not comments. Groups as in `comments`. */
  readonly code?: RegExp;
}

const LANGUAGES: readonly Language[] = [
  {
    files: /\.(?:[cm]?[jt]sx?|vue|svelte|astro)$/,
    syntax: 'script',
    comments:
      /^(@ts-nocheck|@noflow|(?:es|ox)lint-disable|tslint:disable|biome-ignore-all|deno-(?:lint|fmt|coverage)-ignore-file|(?:istanbul|[cv]8) ignore file|node:coverage disable|eslint(?= [^:]+: ?\[?["']?(?:off|0)\b))(?![\w-])(.*)/,
  },
  {
    files: /\.pyi?$/,
    syntax: 'hash',
    comments:
      /^((?:ruff|flake8) ?: ?noqa|pylint: ?skip-file|pyre-ignore-all-errors|(?:mypy|pyright):(?= ?(?:ignore-|disable|allow|no-|basic|.*= ?(?:false|none))))(.*)/i,
    headers: /^(type: ?ignore|pylint: ?disable)(.*)/,
  },
  { files: /\.rs$/, syntax: 'rust', code: /^#!\[(?:cfg_attr\([^\]]{0,200}?)?(allow|expect)\(([^)]{0,2000})\)/gm },
  { files: /\.go$/, syntax: 'go', comments: /^(lint:file-ignore) (\S*)/, headers: /^(nolint)(\S*)/ },
  { files: /\.rb$/, syntax: 'hash', headers: /^(rubocop: ?(?:disable|todo)|typed: ?ignore)(.*)/ },
  { files: /\.(?:ba)?sh$/, syntax: 'hash', headers: /^(shellcheck disable)(=\S*)/ },
  { files: /\.kts?$/, syntax: 'c', code: /^(@file:Suppress)\(([^)]{0,2000})\)/gm },
  {
    files: /\.(?:php|swift|dart)$/,
    syntax: 'c',
    headers: /^(phpcs:ignoreFile|swiftlint:disable(?!:)|ignore_for_file)(.*)/,
  },
];

/** Directives that end a suppression, which then covers only a part of the file. */
const ENABLES = /^((?:es|ox)lint-|tslint:|node:coverage |pylint: ?|rubocop: ?|swiftlint:)enable\b/;

interface Suppression {
  readonly offset: number;
  readonly text: string;
  readonly directive: string;
  /** The rules that are suppressed. Empty if all are. */
  readonly rules: readonly string[];
}

/** Whether `findSuppressions` reads this file. */
export function maySuppress(path: string): boolean {
  return LANGUAGES.some(({ files }) => files.test(path));
}

/** Finds new directives that turn a compiler, a linter or coverage off for a whole file. Those of a moved file are not new. */
export async function findSuppressions(changes: readonly FileChange[]): Promise<readonly string[]> {
  const pauses = new Pauses();
  const deleted = new Map<string, number>();
  for (const { path, before, after } of changes) {
    for (const { text } of after === undefined ? suppressionsIn(path, before) : []) {
      deleted.set(text, (deleted.get(text) ?? 0) + 1);
    }
    await pauses.take();
  }
  const wasMoved = ({ text }: Suppression): boolean => {
    const left = deleted.get(text) ?? 0;
    deleted.set(text, left - 1);
    return left > 0;
  };
  const found: string[] = [];
  for (const { path, before, after } of changes) {
    // A header that the task adds to an existing file does not make it generated.
    if (after === undefined || isForeign(path) || isGenerated(before ?? after)) continue;
    const added = newSuppressions(path, before, after).filter((one) => before !== undefined || !wasMoved(one));
    const [first] = added;
    if (first !== undefined) {
      const message = `${quoted(first.text)} suppresses checks in the whole file`;
      found.push(finding({ file: path, line: lineIndex(after)(first.offset) }, message));
    }
    await pauses.take();
  }
  return found;
}

function newSuppressions(path: string, before: string | undefined, after: string): readonly Suppression[] {
  const now = suppressionsIn(path, after);
  if (now.length === 0) return [];
  const known = new Set(suppressionsIn(path, before).flatMap(keysOf));
  return now.filter((one) => !known.has(one.directive) && keysOf(one).some((key) => !known.has(key)));
}

function keysOf({ directive, rules }: Suppression): readonly string[] {
  return rules.length === 0 ? [directive] : rules.map((rule) => `${directive} ${rule}`);
}

function suppressionsIn(path: string, source: string | undefined): readonly Suppression[] {
  const language = LANGUAGES.find(({ files }) => files.test(path));
  if (language === undefined || source === undefined) return [];
  const scanned = scan(source, language.syntax);
  const inCode = language.code === undefined ? [] : [...scanned.code.matchAll(language.code)];
  return [
    ...inComments(language, scanned),
    ...inCode.map(({ 0: all, 1: directive = '', index }) => {
      const text = source.slice(index, index + all.length).replace(/\s+/g, ' ');
      const rules = text.slice(text.lastIndexOf('(') + 1).replace(/reason ?=.*/, '');
      return { offset: index, text: all.startsWith('#') ? `${text}]` : text, directive, rules: rulesIn(rules) };
    }),
  ];
}

function inComments(language: Language, { code, comments }: SourceText): readonly Suppression[] {
  const firstCode = code.search(/[^\s"]/);
  const open = new Map<string, Suppression[]>();
  for (const { offset, text: comment } of comments) {
    const text = comment
      .slice(0, 2000)
      .replace(/\s+/g, ' ')
      .replace(/^[/*# ]+| ?\*\/$/g, '');
    const ended = ENABLES.exec(text)?.[1];
    if (ended !== undefined) open.delete(`${ended}disable`.replace(/ /g, ''));
    const isHeader = firstCode === -1 || offset < firstCode;
    const [, name, rest = ''] = language.comments?.exec(text) ?? (isHeader ? language.headers?.exec(text) : null) ?? [];
    // ESLint reads its file-wide directives only from block comments.
    if (name === undefined || (name.startsWith('eslint') && comment.startsWith('//'))) continue;
    const directive = name.replace(/ /g, '');

    const same = open.getOrInsert(directive, []);
    same.push({ offset, text: text.trim(), directive, rules: rulesIn(withoutReason(name, rest)) });
  }
  return [...open.values()].flat();
}

function rulesIn(list: string): readonly string[] {
  return list.match(/[\w@][\w@/:.-]*/g) ?? [];
}

function withoutReason(directive: string, rest: string): string {
  return directive.startsWith('@') ? '' : rest.replace(directive.startsWith('biome') ? /:.*/ : / (?:--|#).*/, '');
}
