/**
 * Finds the word of a command that says what it runs. A program that the lists here lack is `unknown`, so they need not
 * be complete.
 */
import { basename } from 'node:path';

/** A word of a command: the `code` after the `-c` of a shell, the path of a `file`, or an `unknown` source of commands. */
export interface Operand {
  readonly index: number;
  readonly kind: 'code' | 'file' | 'unknown';
}

const SHELL = /^(ba|da|k|z)?sh$/;

/** Other programs whose first operand is a script. */
const INTERPRETER = /^(\.|source|python[\d.]*|uv|node|deno|bun|tsx|ts-node|ruby|perl|php|lua)$/;

/** Programs whose first operand is another program. */
const WRAPPER = /^(command|env|exec|timeout|xargs)$/;

/** Programs whose first operand is an installed tool, which may be an interpreter. */
const INSTALLER = /^(npx|bunx|uvx)$/;

/** Programs whose operands are data, and whose script follows `-f`. */
const FILTER = /^(awk|jq|sed)$/;

/** The builtins and utilities that run no script. Any other program may take its commands from the task's files, as `make` does. */
const UTILITIES: ReadonlySet<string> = new Set(
  `: [ break cd continue declare echo exit export false local printf pwd read readonly return set shift test true type unset
  base64 basename cat cmp cp cut date diff dirname egrep expr fgrep find git grep head id logger ls mkdir mktemp mv
  readlink realpath rg rm sleep sort stat tail tee touch tr uname uniq wc which whoami`.split(/\s+/),
);

/** Options of an interpreter after which its arguments are code and the task's files. */
const INLINE = /^(-[a-z]*[ce]|--eval)$/;

/** Inline JavaScript that loads a file of the task's directory. */
const RELATIVE_IMPORT = /\b(require|import|from)[\s(]*["'`]\.\.?\//;

/** Options with which an interpreter looks for its code in the task's directory. */
const SEARCHES = /^(-[a-z]*m|--(test|check))$/;

/** What precedes the first operand: an option, an assignment, `run` or a duration. */
const PREAMBLE = /^(-|\w+=|run$|[\d.]+[smhd]?$)/;

/** Common options whose value is the next word. */
const TAKES_VALUE = /^(-[a-z]*o|-r|--(with|python|project|require|import|env-file|config|signal))$/;

/** The name of a script, which a tool may run or only read. */
export const SOURCE_FILE: RegExp = /\.([cm]?[jt]s|py|rb|sh)$/;

/**
 * Finds the word that says what the program at index `at` runs, following launchers such as `env` and `node`. Undefined
 * if the command runs only inline code, a utility or an installed tool.
 */
export function operandOf(words: readonly string[], at = 0): Operand | undefined {
  const word = words[at];
  if (word === undefined || UTILITIES.has(word)) return undefined;
  const name = basename(word);
  if (FILTER.test(name)) {
    const option = indexAfter(words, at, /^(-[a-z]*f|--(from-)?file)$/);
    return option === -1 ? undefined : { index: option + 1, kind: 'file' };
  }
  if (!isLauncher(name)) return { index: at, kind: word.includes('/') ? 'file' : 'unknown' };
  // The code of a shell may start with an assignment.
  const preamble = SHELL.test(name) ? /^-/ : PREAMBLE;
  const next = words.findIndex(
    (one, index) => index > at && !preamble.test(one) && !TAKES_VALUE.test(words[index - 1] ?? ''),
  );
  if (next !== -1) return launched(words, { at, index: next });
  // An interpreter without an operand reads its script from standard input.
  return WRAPPER.test(name) ? undefined : { index: at, kind: 'unknown' };
}

/** Finds what the launcher at `at` runs. Its first operand is at `index`. */
function launched(words: readonly string[], { at, index }: Record<'at' | 'index', number>): Operand | undefined {
  const [name, operand] = [basename(words[at] ?? ''), words[index] ?? ''];
  const has = (option: RegExp): boolean => words.slice(at + 1, index).some((one) => option.test(one));
  if (WRAPPER.test(name)) return name === 'command' && has(/^-v$/i) ? undefined : operandOf(words, index);
  if (SHELL.test(name)) return { index, kind: has(/^-[a-z]*c[a-z]*$/) ? 'code' : 'file' };
  if (has(SEARCHES)) return { index, kind: 'unknown' };
  if (INSTALLER.test(name)) return installed(words, index);
  if (has(INLINE)) return RELATIVE_IMPORT.test(operand) ? { index, kind: 'unknown' } : undefined;
  return isLauncher(basename(operand)) ? operandOf(words, index) : { index, kind: 'file' };
}

/** What the installed tool at `at` runs besides itself. */
function installed(words: readonly string[], at: number): Operand | undefined {
  if (isLauncher(words[at] ?? '')) return operandOf(words, at);
  const index = words[at]?.startsWith('.') ? at : indexAfter(words, at, SOURCE_FILE);
  return index === -1 ? undefined : { index, kind: 'unknown' };
}

/** Whether the program `name` starts a script or another program. */
function isLauncher(name: string): boolean {
  return [SHELL, INTERPRETER, WRAPPER, INSTALLER].some((pattern) => pattern.test(name));
}

function indexAfter(words: readonly string[], at: number, pattern: RegExp): number {
  return words.findIndex((word, index) => index > at && pattern.test(word));
}
