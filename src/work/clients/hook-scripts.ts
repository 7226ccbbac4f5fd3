/** Reads which scripts the command of a hook or server starts, and points the command at other copies of them. */

import { isAbsolute, join } from 'node:path';
import type { Word } from 'unbash';
import { nodesOf, wordsOf } from '#base/shell/script-syntax.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { ClientLaunch } from '#definitions/agents/client-keys.ts';
import { CLIENTS, clientFiles } from './catalog.ts';
import { type Operand, operandOf } from './command-operand.ts';

/** The start of a path that is relative to the top of the repository, as in a pathspec of git. */
export const FROM_TOP = ':/';

/**
 * Returns the file that a command means by `path`, or undefined if there is none. `path` is absolute, starts with `~/`
 * or `FROM_TOP`, or is relative to the client's project.
 */
export type ScriptLocator = (path: string) => string | undefined;

/** The scripts that a command starts. */
export interface HookScripts {
  /** The files that the locator has found. */
  readonly paths: readonly string[];
  /** The paths without a file. The command tests for an optional one, and so works without it. */
  readonly missing: readonly { readonly path: string; readonly isOptional: boolean }[];
  /** The words that may start anything, such as `make` or a computed path. */
  readonly unreadable: readonly string[];
}

interface Rewritten extends HookScripts {
  readonly text: string;
}

type Nodes = NonNullable<ReturnType<typeof nodesOf>>;

const NO_SCRIPTS: HookScripts = { paths: [], missing: [], unreadable: [] };

/** The expansions with which a path can start, each with its notation for a `ScriptLocator`. */
const ROOTS: readonly (readonly [RegExp, string])[] = [
  [/^(\$[A-Z]+_PROJECT_DIR|\$\{[A-Z]+_PROJECT_DIR(:?[-?][^}]*)?\})(\/|$)/, '.'],
  [/^(\$\(|`)\s*git (-C \S+ )?rev-parse --show-toplevel[^()`]*[)`](\/|$)/, FROM_TOP],
  [/^(~|\$HOME|\$\{HOME\})(\/|$)/, '~/'],
];

const WORKING_DIRECTORY = /^(\$PWD|\$\{PWD\}|\$\(pwd\))(\/|$)/;

/**
 * Matches the paths that are no scripts of the project: those in a client's directory, and tools that `setup` installs,
 * which must load the task's packages.
 */
const ELSEWHERE = new RegExp(
  String.raw`^\$\{?(${CLIENTS.flatMap((client) => client.configDirVariable ?? []).join('|')})\b|(^|/)(node_modules|\.?venv)/`,
);

/** The commands that examine a file without running it. */
const TESTS = ['[', 'test', 'type', 'which'];

/** Finds the scripts of a hook of the type `command`. By default, every path names a file, and the project is the top. */
export function findHookScripts(
  hook: ClientLaunch,
  locate: ScriptLocator = (path) => path.replace(FROM_TOP, ''),
): HookScripts {
  if (hook.args === undefined) return rewrite(hook.command ?? '', locate, '.');
  return findScript([hook.command ?? '', ...hook.args], locate) ?? NO_SCRIPTS;
}

/** The first script of a hook whose path depends on the directory in which the client runs. */
export function findRelativeScript(hook: ClientLaunch): string | undefined {
  return findHookScripts(hook).paths.find((path) => !/^~?\//.test(path));
}

/** The hook or server with the paths that `locate` gives for its scripts. With `args`, it is started without a shell. */
export function withLocatedScripts(launch: ClientLaunch, locate: ScriptLocator): ClientLaunch {
  if (launch.args === undefined) return { ...launch, command: rewrite(launch.command ?? '', locate, '.').text };
  const words = [launch.command ?? '', ...launch.args];
  const script = findScript(words, locate);
  if (script === undefined || script.paths.length === 0) return launch;
  const [command, ...args] = words.with(script.index, script.text);
  return { ...launch, command, args };
}

/** The shell script `text` with the directory that `move` gives for each absolute one after a `cd`, if it gives one. */
export function withMovedDirectories(text: string, move: ScriptLocator): string {
  const changes = listCommands(nodesOf(text) ?? [], '.').flatMap(({ base, values, words: [, word] }) => {
    const directory = values[0] === 'cd' && /^~?\/[^$`]*$/.test(base) ? move(base) : undefined;
    return directory && word && text.slice(word.pos, word.end) === word.text ? { directory, word } : [];
  });
  return changes
    .sort((one, other) => other.word.pos - one.word.pos)
    .reduce(
      (result, { directory, word }) => result.slice(0, word.pos) + shellWord(directory) + result.slice(word.end),
      text,
    );
}

/**
 * The directory of hooks that contains the script at `path`, which is relative to the top of the repository: `hooks` in a
 * client's directory, or else the script's own, if that is below a client's directory, or at or below one named for hooks.
 */
export function hookDirectory(path: string): string | undefined {
  const names = path.split('/').slice(0, -1);
  const client = names.slice(0, -1).findLastIndex((name) => clientFiles('directory').includes(name));
  if (client !== -1 && names[client + 1] === 'hooks') return names.slice(0, client + 2).join('/');
  return client !== -1 || names.some((name) => /(^|[._-])hooks?$/i.test(name)) ? names.join('/') : undefined;
}

/**
 * Finds the script among the `words` of a command, and the `text` that replaces its word. `base` is the directory in
 * which the command runs.
 */
function findScript(words: readonly string[], locate: ScriptLocator, base = '.'): (Operand & Rewritten) | undefined {
  const operand = operandOf(words);
  if (operand === undefined) return undefined;
  const word = words[operand.index] ?? '';
  if (operand.kind === 'code') return { ...operand, ...rewrite(word, locate, base) };
  if (operand.kind === 'file' && ELSEWHERE.test(word)) return undefined;
  const [script, path] = [{ ...operand, ...NO_SCRIPTS, text: word }, namedPath(word, base)];
  if (operand.kind === 'unknown' || /[$`*?]/.test(path)) return { ...script, unreadable: [word] };
  const file = locate(path);
  return file ? { ...script, text: file, paths: [file] } : { ...script, missing: [{ path, isOptional: false }] };
}

/** The path that `word` names in the directory `base`, in the notation for a `ScriptLocator`. */
function namedPath(word: string, base: string): string {
  const [expansion, root] = ROOTS.find(([pattern]) => pattern.test(word)) ?? [WORKING_DIRECTORY, base];
  return isAbsolute(word) ? word : join(root, word.replace(expansion, ''));
}

/** Replaces every word that names one of the scripts of `text`, so that a test such as `[ -x FILE ]` sees the same file. */
function rewrite(text: string, locate: ScriptLocator, start: string): Rewritten {
  const nodes = nodesOf(text);
  if (nodes === undefined) return { ...NO_SCRIPTS, text, unreadable: [text] };
  const commands = listCommands(nodes, start);
  const functions = nodes.flatMap((node) => (node.type === 'Function' ? node.name.value : []));
  const scripts = commands.flatMap(({ base, isTest, values, words }) => {
    const script = isTest || functions.includes(values[0] ?? '') ? undefined : findScript(values, locate, base);
    const word = script && words[script.index];
    return script && word ? { ...script, word } : [];
  });
  const paths = scripts.flatMap((script) => script.paths);
  const named = commands.flatMap(({ base, isTest, values, words }) =>
    words.flatMap((word, index) => {
      const value = values[index] ?? '';
      return isTest || index > 0 || value.includes('/') ? { word, isTest, path: namedPath(value, base) } : [];
    }),
  );
  const files = named.flatMap(({ path, word }) => {
    const file = locate(path);
    return file !== undefined && paths.includes(file) ? { word, text: file, kind: 'file' } : [];
  });
  const isTested = (path: string): boolean => named.some((one) => one.isTest && one.path === path);
  const missing = scripts
    .flatMap((script) => script.missing)
    .map(({ isOptional, path }) => ({ path, isOptional: isOptional || isTested(path) }));
  const inner = scripts.filter((script) => script.kind === 'code' && script.paths.length > 0);
  const unreadable = scripts.flatMap((script) => script.unreadable);
  let result = text;
  for (const { kind, text: value, word } of [...files, ...inner].sort((one, other) => other.word.pos - one.word.pos)) {
    // New quotes would leave an expansion of the outer shell to the inner one.
    const isExpanded = kind === 'code' && word.text !== `'${word.value}'` && /[$`]/.test(value);
    // Within backquotes, the parser's positions may refer to the unescaped text.
    if (isExpanded || result.slice(word.pos, word.end) !== word.text) unreadable.push(word.text);
    else result = result.slice(0, word.pos) + shellWord(value) + result.slice(word.end);
  }
  return { text: result, paths, missing, unreadable };
}

/** The commands and `[[ … ]]` tests among `nodes`, each with the values of its words and the directory where it runs. */
function listCommands(nodes: Nodes, start: string) {
  const expand = createExpander(nodes);
  let base = start;
  return nodes.flatMap((node) => {
    if (node.type !== 'Command' && node.type !== 'TestUnary') return [];
    const words = node.type === 'Command' ? wordsOf(node) : [node.operand];
    const values = words.map(expand);
    const [name = '', first] = values;
    if (name === 'cd') base = namedPath(first ?? '~', base);
    const isTest = node.type === 'TestUnary' || TESTS.includes(name) || (name === 'command' && first === '-v');
    return { base, isTest, values, words };
  });
}

/** Returns a function that gives the value of a word, replacing the variables that the script assigns exactly once. */
function createExpander(nodes: Nodes): (word: Word) => string {
  const variables = new Map<string, string | undefined>();
  const expand = ({ text, value }: Word): string =>
    text.startsWith("'")
      ? value
      : value.replaceAll(/\$(\w+)|\$\{(\w+)\}/g, (whole, bare, braced) => variables.get(bare ?? braced) ?? whole);
  for (const node of nodes) {
    if (node.type !== 'Assignment') continue;
    variables.set(node.name, variables.has(node.name) || node.value.type !== 'Word' ? undefined : expand(node.value));
  }
  return expand;
}
