/** Adds arguments to a `verify` command, so that its runner writes a report for programs and names every test. */

import { posix } from 'node:path';
import { parseJson } from '#base/protocol/stored-format.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { tableAt } from '#base/values/table.ts';
import { scriptCallOf } from '../weakened/package-scripts.ts';
import { invocationOf, roleOf, unwrap } from '../weakened/programs.ts';
import { commandsOf, type ShellCommand } from '../weakened/shell.ts';
import type { Checkout } from './checkout.ts';

interface Request {
  /** The arguments that select no other tests and keep the exit status. `file` is the path of the report. */
  args(file: string): readonly string[];
  /** Matches an argument of the user's that cannot be combined with them. */
  readonly conflict?: RegExp;
}

/** The request for each runner. Go prints its JSON, and stable cargo has only text. */
const REQUESTS: Readonly<Record<string, Request>> = {
  vitest: {
    args: (file) => ['--reporter=default', '--reporter=junit', `--outputFile.junit=${file}`],
    conflict: /^--outputFile/,
  },
  jest: { args: (file) => ['--json', `--outputFile=${file}`], conflict: /^--(?:json|outputFile)/ },
  mocha: { args: (file) => ['--reporter=xunit', `--reporter-options=output=${file}`] },
  // The JUnit reporter of node:test omits the result of a test with subtests. Node reads no option after a file.
  'node --test': {
    args: (file) => ['--test-reporter=tap', `--test-reporter-destination=${file}`],
    conflict: /^--test-reporter|^[^-]/,
  },
  pytest: { args: (file) => [`--junitxml=${file}`, '-o', 'junit_family=xunit1', '--continue-on-collection-errors'] },
  'go test': { args: () => ['-json'], conflict: /^--?args$/ },
  'cargo test': { args: () => ['--no-fail-fast'], conflict: /^--no-fail-fast$/ },
};

/** The most scripts that are followed, because they may call each other in a circle. */
const MAX_SCRIPTS = 4;
const PLAIN_SHELL = { errexit: false, pipefail: false };

/** A call of a script: its directory, relative to that of `verify`, and the arguments that the caller appends. */
interface Call {
  readonly checkout: Checkout;
  readonly file: string;
  readonly directory: string;
  readonly args: readonly string[];
  readonly depth: number;
}

/**
 * Returns `command` with the arguments that make its runner write a report to `file`. It is returned unchanged unless it plainly
 * ends with its only runner, directly or through the scripts of `package.json`.
 */
export function withReportRequest(command: string, place: Pick<Call, 'checkout' | 'file'>): string {
  const args = findArguments(command, { ...place, directory: '.', args: [], depth: 0 });
  return args === undefined ? command : [command.trimEnd(), ...args.map(shellWord)].join(' ');
}

function findArguments(script: string, call: Call): readonly string[] | undefined {
  const commands = commandsOf(script, PLAIN_SHELL);
  const last = commands.at(-1);
  // Text that is appended after a redirection, a bracket or a comment would not reach the program.
  const isOpen = !/[;&|<>#)}`\n]/.test(
    script
      .slice(last?.offset)
      .trimEnd()
      .replaceAll(/'[^']*'|"[^"]*"/g, ''),
  );
  if (last === undefined || !isOpen || commands.slice(0, -1).some((one) => runsTests(one, call))) return undefined;
  const words = unwrap([...last.words, ...call.args]).at(-1) ?? [];
  const { args, program } = invocationOf(words);
  if (!Object.hasOwn(REQUESTS, program)) return findScriptArguments({ ...last, words }, call);
  const request = REQUESTS[program];
  return args.some((one) => one === '--' || request?.conflict?.test(one)) ? undefined : request?.args(call.file);
}

/** Whether a command is a runner, or calls a script that has one. Its tests would be missing from the report of a later runner. */
function runsTests(command: ShellCommand, call: Call): boolean {
  const words = unwrap(command.words).at(-1) ?? [];
  const called = findScript({ ...command, words }, call);
  if (called === undefined) return roleOf(invocationOf(words)) === 'runner';
  return commandsOf(called.script, PLAIN_SHELL).some((one) => runsTests(one, called.call));
}

/** The arguments for a command that calls a script. */
function findScriptArguments(command: ShellCommand, call: Call): readonly string[] | undefined {
  const { words } = command;
  const called = findScript(command, call);
  const args = called && findArguments(called.script, called.call);
  // npm keeps the options before `--` for itself. pnpm passes that word on, and the runner then takes options for files.
  if (words[0] !== 'npm') return words.includes('--') ? undefined : args;
  return args === undefined || words.includes('--') ? args : ['--', ...args];
}

/** The script that a command runs, if it runs one script of one package. */
function findScript({ directories, words }: ShellCommand, call: Call): { script: string; call: Call } | undefined {
  const asked = /^(?:npm|pnpm|yarn)$/.test(words[0] ?? '') ? scriptCallOf(words) : undefined;
  if (asked === undefined || asked.workspaces !== undefined || call.depth === MAX_SCRIPTS) return undefined;
  const directory = posix.join(call.directory, ...directories, asked.directory);
  const manifest = tableAt(parseJson(call.checkout.read(posix.join(directory, 'package.json')) ?? ''));
  const script = tableAt(manifest?.scripts)?.[asked.names[0] ?? ''];
  if (typeof script !== 'string') return undefined;
  return { script, call: { ...call, args: asked.args, depth: call.depth + 1, directory } };
}
