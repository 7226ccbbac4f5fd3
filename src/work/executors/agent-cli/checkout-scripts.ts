/**
 * Makes the hooks and servers of a client run their scripts from the user's checkout, where a task cannot rewrite
 * them. They still run in the task's directory, and all their other paths name its files.
 */

import { isAbsolute, join } from 'node:path';
import type { Word } from 'unbash';
import { gitFolderOf } from '#base/shell/git.ts';
import { nodesOf, wordsOf } from '#base/shell/script-syntax.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { clip, oneLine } from '#base/values/text.ts';
import { quoted } from '#base/values/words.ts';
import type { ClientLaunch } from '#definitions/agents/client-keys.ts';
import { CLIENTS } from '../../clients/catalog.ts';
import { type Operand, operandOf } from '../../clients/command-operand.ts';
import { isFile } from '../../sandbox/paths.ts';
import { checkoutOf } from '../trust/sandbox-trust.ts';
import type { ClientCall, Environment } from './client.ts';
import { directoriesUpTo, homeOf, realPathOf } from './settings-files.ts';

/** The directories in which the paths in a command of a hook or server are resolved. */
export interface ScriptPlace {
  /** The task's directory. */
  readonly cwd: string;
  /** The task's directory in the user's checkout, followed by its parents up to the top of the checkout. */
  readonly directories: readonly string[];
  readonly home: string;
}

/** The `ScriptPlace` of a task whose directory in the user's checkout is `directory`. */
export function scriptPlace(directory: string, environment: Environment): ScriptPlace {
  const own = realPathOf(directory);
  return { cwd: own, directories: directoriesUpTo(own, checkoutOf(own)), home: homeOf(environment) };
}

/**
 * The `ScriptPlace` of a call in a worktree. Undefined for any other call, in a bare repository, and without a
 * `userDirectory`, as for the draft of a plan.
 */
export function checkoutPlace({
  environment,
  execution: { userDirectory, worktree },
}: Pick<ClientCall, 'environment' | 'execution'>): ScriptPlace | undefined {
  if (worktree === undefined || userDirectory === undefined) return undefined;
  return gitFolderOf(checkoutOf(userDirectory)) === undefined ? undefined : scriptPlace(userDirectory, environment);
}

/** The scripts that a command starts. */
export interface Scripts {
  /** The absolute paths of the scripts that were found. */
  readonly paths: readonly string[];
  /** The words that may start anything else, such as a missing script or a file of the task. */
  readonly unresolved: readonly string[];
}

/** Maximum length of a quoted command in a failure reason. It leaves room for the remedy. */
const MAX_QUOTED_CHARS = 80;

/** Quotes a hook's command, or a word of it, for a failure reason. */
export function quotedCommand(text: string): string {
  return quoted(clip(oneLine(text), MAX_QUOTED_CHARS));
}

interface Rewritten extends Scripts {
  readonly text: string;
}

type Nodes = NonNullable<ReturnType<typeof nodesOf>>;

/** The start of a path in the project: a client's variable, with or without a default, or the top of the repository. */
const PROJECT =
  /^(\$[A-Z]+_PROJECT_DIR|\$\{[A-Z]+_PROJECT_DIR(:?-[^}]*)?\}|\$PWD|\$\(git rev-parse --show-toplevel\))(\/|$)/;

const HOME = /^(~|\$HOME|\$\{HOME\})\//;

/**
 * Matches the paths that are not rewritten: those in a client's directory, and tools that `setup` installs, which
 * must load the task's packages.
 */
const ELSEWHERE = new RegExp(
  String.raw`^\$\{?(${CLIENTS.flatMap((client) => client.configDirVariable ?? []).join('|')})\b|(^|/)(node_modules|\.?venv)/`,
);

/**
 * Finds the script among the `words` of a command, and the `text` that replaces its word. `base` is the directory in
 * which the command runs.
 */
function findScript(words: readonly string[], place: ScriptPlace, base = '.'): (Operand & Rewritten) | undefined {
  const operand = operandOf(words);
  if (operand === undefined) return undefined;
  const word = words[operand.index] ?? '';
  if (operand.kind === 'code') return { ...operand, ...rewrite(word, place, base) };
  if (operand.kind === 'file' && ELSEWHERE.test(word)) return undefined;
  const path = operand.kind === 'file' ? inCheckout(word, place, base) : undefined;
  return { ...operand, text: path ?? word, paths: path === undefined ? [] : [path], unresolved: path ? [] : [word] };
}

/** The path that `word` names. Unless it is absolute, it is relative to the project. */
function inProject(word: string, { home }: ScriptPlace, base: string): string {
  if (PROJECT.test(word)) return join('.', word.replace(PROJECT, ''));
  if (HOME.test(word)) return join(home, word.replace(HOME, ''));
  return isAbsolute(word) ? word : join(base, word);
}

/** The absolute path of the file that `word` names for the user; undefined if there is none. */
function inCheckout(word: string, place: ScriptPlace, base: string): string | undefined {
  const path = inProject(word, place, base);
  return (isAbsolute(path) ? [path] : place.directories.map((directory) => join(directory, path))).find(isFile);
}

/** Rewrites a hook or server that starts its `command` without a shell, so that it runs the script in the user's checkout. */
export function withCheckoutScripts(launch: ClientLaunch, place: ScriptPlace): ClientLaunch {
  const words = wordsOfLaunch(launch);
  const script = findScript(words, place);
  if (script === undefined || script.paths.length === 0) return launch;
  const [command, ...args] = words.with(script.index, script.text);
  return { ...launch, command, args };
}

function wordsOfLaunch({ args = [], command = '' }: ClientLaunch): readonly string[] {
  return [command, ...args];
}

/** Rewrites the shell script `text`, so that it runs the scripts in the user's checkout. */
export function scriptWithCheckoutScripts(text: string, place: ScriptPlace): string {
  return rewrite(text, place, '.').text;
}

/** The scripts of a hook of the type `command`. */
export function scriptsOf(hook: ClientLaunch, place: ScriptPlace): Scripts {
  if (hook.args === undefined) return rewrite(hook.command ?? '', place, '.');
  return findScript(wordsOfLaunch(hook), place) ?? { paths: [], unresolved: [] };
}

/** Replaces every word that names one of the scripts of `text`, so that a test such as `[ -x FILE ]` sees the same file. */
function rewrite(text: string, place: ScriptPlace, start: string): Rewritten {
  const nodes = nodesOf(text);
  if (nodes === undefined) return { text, paths: [], unresolved: [text] };
  const commands = commandsOf(nodes, place, start);
  const functions = nodes.flatMap((node) => (node.type === 'Function' ? node.name.value : []));
  const scripts = commands.flatMap(({ base, isTest, values, words }) => {
    const script = isTest || functions.includes(values[0] ?? '') ? undefined : findScript(values, place, base);
    const word = script && words[script.index];
    return script && word ? { ...script, word } : [];
  });
  const paths = scripts.flatMap((script) => script.paths);
  const files = commands.flatMap(({ base, isTest, values, words }) =>
    words.flatMap((word, index) => {
      const value = values[index] ?? '';
      const path = isTest || index > 0 || value.includes('/') ? inCheckout(value, place, base) : undefined;
      return path !== undefined && paths.includes(path) ? { word, text: path, kind: 'file' } : [];
    }),
  );
  const inner = scripts.filter((script) => script.kind === 'code' && script.paths.length > 0);
  const unresolved = scripts.flatMap((script) => script.unresolved);
  let result = text;
  for (const { kind, text: value, word } of [...files, ...inner].sort((one, other) => other.word.pos - one.word.pos)) {
    // New quotes would leave an expansion of the outer shell to the inner one.
    const isExpanded = kind === 'code' && word.text !== `'${word.value}'` && /[$`]/.test(value);
    // Within backquotes, the parser's positions may refer to the unescaped text.
    if (isExpanded || result.slice(word.pos, word.end) !== word.text) unresolved.push(word.text);
    else result = result.slice(0, word.pos) + shellWord(value) + result.slice(word.end);
  }
  return { text: result, paths, unresolved };
}

/** The commands and `[[ … ]]` tests among `nodes`, each with the values of its words and the directory where it runs. */
function commandsOf(nodes: Nodes, place: ScriptPlace, start: string) {
  const expand = expanderOf(nodes);
  let base = start;
  return nodes.flatMap((node) => {
    if (node.type !== 'Command' && node.type !== 'TestUnary') return [];
    const words = node.type === 'Command' ? wordsOf(node) : [node.operand];
    const values = words.map(expand);
    if (values[0] === 'cd') base = inProject(values[1] ?? '~/', place, base);
    return { base, isTest: node.type === 'TestUnary', values, words };
  });
}

/** Returns a function that gives the value of a word, replacing the variables that the script assigns exactly once. */
function expanderOf(nodes: Nodes): (word: Word) => string {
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
