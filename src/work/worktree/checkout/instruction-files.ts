/** The files of a checkout from which the clients of agents read instructions. All paths are relative to its top. */
import { basename, dirname, join, relative } from 'node:path';
import { CLIENTS, clientEntries, clientFiles } from '../../clients/catalog.ts';
import { canonical, readSettings } from '../../sandbox/paths.ts';

/** A group of a regular expression that matches any of these literal texts. */
const oneOf = (...texts: readonly string[]): string => `(?:${texts.map(RegExp.escape).join('|')})`;

/** Matches the paths in which one of these regular expressions matches from the start of a segment. */
const atAnyDepth = (...patterns: readonly string[]): RegExp => new RegExp(`(?:^|/)(?:${patterns.join('|')})`);

const DIRECTORY = oneOf('.agents', ...clientFiles('directory'));
const DOCUMENTS = ['AGENTS.md', ...clientFiles('instructions')];

/** Matches the files whose text a client loads, together with the files that they import. */
const LOADED = atAnyDepth(
  `${oneOf(...DOCUMENTS, 'AGENTS.override.md', ...clientFiles('localInstructions'))}$`,
  `${oneOf(...clientEntries('rules'))}/.*\\.md$`,
);

/** Matches the directory of a client. It may also have state, such as logins and other worktrees. */
export const CLIENT_DIRECTORY: RegExp = atAnyDepth(`${DIRECTORY}$`);

/** Matches the clients' skills, commands and hooks. */
const SETUP = atAnyDepth(`(?:${DIRECTORY}/skills?|${oneOf(...clientEntries('setup'))})(?:/|$)`);

/** Matches the paths that may have skills, rules and other texts for a model: a client's directory, except for its hooks. */
export const CLIENT_TEXTS: RegExp = atAnyDepth(`${DIRECTORY}(?:$|/(?!hooks(?:/|$)))`);

/** Matches the files that instructions import as prose. */
export const DOCUMENT_FILE: RegExp = /\.(?:md[cx]?|markdown|rst|txt)$/i;

/** Matches the directories and files from which clients read settings and instructions, in any letter case. */
export const CLIENT_FILES: RegExp = new RegExp(
  atAnyDepth(
    `(?:${DIRECTORY}|\\.env)(?:/|$)`,
    `${oneOf('CONTEXT', ...DOCUMENTS.map((name) => basename(name, '.md')))}(?:\\.[^/]+)?\\.md$`,
    `${oneOf('.mcp.json', '.ignore', '.rgignore', ...clientFiles('settings'), ...clientFiles('ignore'))}$`,
  ),
  'i',
);

/** Matches an import, as in `@notes/style.md`, and captures its path. A space in it has a backslash. */
export const IMPORT = /(?<![\w`])@((?:\\ |[^\s`#*])*[\p{L}\p{N}])/gu;

const SETTINGS_FILES = CLIENTS.flatMap(({ files }) => files.instructionSettings?.paths ?? []);
const SETTINGS_KEYS = CLIENTS.flatMap(({ files }) => files.instructionSettings?.keys ?? []);

/** Matches a key in `SETTINGS_FILES` that names further files with instructions, and captures its value. */
const FILE_SETTING = new RegExp(String.raw`${oneOf(...SETTINGS_KEYS)}\s*[:=]\s*(\[[^\]]*\]|"[^"]*")`, 'g');

export interface InstructionNames {
  /** Whether a client loads the text of the file. */
  isLoaded(path: string): boolean;
  /** Whether the file is loaded, or is the Markdown of a skill, command or agent. */
  isInstruction(path: string): boolean;
  /** Whether the path is loaded, or belongs to a skill, command or hook. */
  isSetup(path: string): boolean;
}

/** Recognizes instructions by their usual names, and by those in the clients' settings in the user's `checkout`. */
export function instructionNames(checkout: string): InstructionNames {
  const settings = SETTINGS_FILES.map((name) => readSettings(join(checkout, name)) ?? '').join('\n');
  const patterns = [...settings.matchAll(FILE_SETTING)]
    .flatMap(([, value = '']) => [...value.matchAll(/["'](?:\.+\/)*([^"']+)["']/g)])
    .map(([, glob = '']) => expressionOf(glob));
  const isLoaded = (path: string): boolean => LOADED.test(path) || patterns.some((one) => one.test(path));
  const isInstruction = (path: string): boolean => isLoaded(path) || (CLIENT_TEXTS.test(path) && path.endsWith('.md'));
  return { isInstruction, isLoaded, isSetup: (path) => isLoaded(path) || SETUP.test(path) };
}

/**
 * An expression for the paths that end as `glob` does. The syntax is not that of `matchesPath`: only stars are special,
 * because most settings hold plain file names, and `**` also crosses directories inside a name, as in `**.md`.
 */
function expressionOf(glob: string): RegExp {
  const literal = glob.replaceAll(/[.+?^${}()|[\]\\]/g, '\\$&');
  return new RegExp(`(?:^|/)${literal.replaceAll(/(\*\*+\/?)+|\*/g, (stars) => (stars === '*' ? '[^/]*' : '.*'))}$`);
}

/** The path that `importer` imports as `written`; undefined if it is outside the checkout. */
export function importedPath({ importer, written }: Record<'importer' | 'written', string>): string | undefined {
  const path = join(dirname(importer), written.replaceAll('\\ ', ' '));
  return /^[/~]/.test(written) || path.startsWith('../') ? undefined : path;
}

/** The `files`, the targets of their links, and the paths that they import, at any depth, if `isFollowed` accepts them. */
export function withImports(
  top: string,
  files: readonly string[],
  isFollowed: (path: string) => boolean,
): ReadonlySet<string> {
  const found = new Set(files);
  for (const importer of found) {
    found.add(realPathIn(top, importer));
    for (const [, written = ''] of readSettings(join(top, importer))?.toString().matchAll(IMPORT) ?? []) {
      const path = importedPath({ importer, written });
      if (path !== undefined && isFollowed(path)) found.add(path);
    }
  }
  return found;
}

/** `path` without symbolic links. It starts with `../` if one of them leaves the checkout. */
export function realPathIn(top: string, path: string): string {
  return relative(canonical(top), canonical(join(top, path)));
}

/** Whether `path` is `parent` or below it. */
export function isAtOrBelow(path: string, parent: string): boolean {
  return path === parent || path.startsWith(`${parent}/`);
}
