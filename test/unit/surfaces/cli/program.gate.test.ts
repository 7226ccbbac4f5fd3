import type { Command } from 'commander';
import { expect, onTestFinished, test, vi } from 'vitest';
import { schemaText } from '#definitions/task-file/json-schema.ts';
import { printable } from '#surfaces/cli/exit.ts';
import { GUESSES } from '#surfaces/cli/guesses.ts';
import { EVERYDAY_FLAGS, pathOf } from '#surfaces/cli/help.ts';
import { instanceOptions } from '#surfaces/cli/own-package.ts';
import { createProgram, runCommandLine } from '#surfaces/cli/program.ts';

test('the help lists each command as its file declares it, without loading the file', async () => {
  const [listed, loaded] = await Promise.all([createProgram(['help', '--all']), createProgram()]);
  expect(listed.helpInformation()).toBe(loaded.helpInformation());
});

test.each([
  { args: ['down', '--dir', 'state'], called: 'down' },
  { args: ['help', 'down'], called: 'down' },
  { args: ['task', 'add', 'run'], called: 'task' },
  { args: ['--help'], called: undefined },
  { args: ['dwon'], called: undefined },
])('$args loads $called and no other command', async ({ args, called }) => {
  const { commands } = await createProgram(args);
  const isLoaded = commands.filter((command) => command.options.length + command.commands.length > 0);
  expect(isLoaded.map((command) => command.name())).toEqual(called === undefined ? ['help'] : [called, 'help']);
});

test.each([
  {
    why: 'as a supervisor calls it',
    args: ['node', '--swarm', '/a b', '--id', 'x'],
    called: { swarm: '/a b', id: 'x' },
  },
  { why: 'in another order', args: ['node', '--id', 'x', '--swarm', '/a'], called: undefined },
  { why: 'with more', args: ['node', '--swarm', '/a', '--id', 'x', '--help'], called: undefined },
  { why: 'another command', args: ['up', '--swarm', '/a', '--id', 'x'], called: undefined },
  { why: 'without an id', args: ['node', '--swarm', '/a', '--id'], called: undefined },
])('an instance starts without the parser of commands only as its supervisor calls it: $why', ({ args, called }) => {
  expect(instanceOptions(args)).toEqual(called);
});

test('the help lists only the everyday commands', async () => {
  const help = (await createProgram([])).helpInformation();
  const names = [...help.matchAll(/^ {2}([a-z]+) /gm)].map(([, name]) => name);
  expect(names.join(' ')).toBe('plan run status review land stop runs task board cost config trust doctor');
});

const withDescendants = (command: Command): readonly Command[] => [
  command,
  ...command.commands.flatMap(withDescendants),
];
const flagsIn = (help: string) =>
  [...help.matchAll(/^ {2}(--[a-z-]+)(?: [<[]\S+)? {2}/gm)].map(([, flag]) => flag).sort();

/** What the parser prints on both streams before it gives up. */
async function printed(...args: readonly string[]): Promise<string> {
  let text = '';
  const write = (part: string): void => {
    text += part;
  };
  const program = await createProgram(args);
  for (const command of withDescendants(program)) command.configureOutput({ writeOut: write, writeErr: write });
  await expect(runCommandLine(program, args)).rejects.toThrow();
  return text;
}

test('no help shows more than 15 flags unless asked, and each names the command that shows the rest', async () => {
  const shortened: string[] = [];
  for (const command of withDescendants(await createProgram()).slice(1)) {
    const path = pathOf(command);
    const all = command.options.flatMap(({ hidden, long }) => (hidden ? [] : long)).sort();
    const help = await printed(...path.split(' '), '--help');
    expect(flagsIn(help), path).toEqual(EVERYDAY_FLAGS[path]?.split(' ').sort() ?? all);
    expect(flagsIn(help).length, path).toBeLessThanOrEqual(15);
    const [, remedy] = /\n"raft-manager (help --all .+)" shows \d+ more options\.\n$/.exec(help) ?? [];
    if (remedy === undefined) continue;
    shortened.push(path);
    expect(flagsIn(await printed(...remedy.split(' '))), path).toEqual(all);
  }
  expect(shortened.sort()).toEqual(Object.keys(EVERYDAY_FLAGS).sort());
});

test.each([
  { why: 'help finds a nested command', args: 'help task add', text: 'Usage: raft-manager task add' },
  { why: 'the flag may come last', args: 'help plan --all', text: '--compact-etcd' },
  { why: 'help names an unknown command', args: 'help --all task ad', text: "unknown command 'ad'" },
  { why: 'an omitted flag is suggested', args: 'run --compact-etc', text: 'Did you mean --compact-etcd?' },
  { why: 'an omitted command is suggested', args: 'qourum', text: 'Did you mean quorum?' },
  { why: 'a guess leads to its command', args: 'resume plan --detach', text: '\n  raft-manager runs resume [RUN]\n' },
  { why: 'help knows the guesses', args: 'help --all resume', text: 'raft-manager runs resume' },
  { why: 'a guessed subcommand is not matched by spelling', args: 'task reply a', text: 'raft-manager task answer' },
  { why: 'a guessed subcommand stays in its group', args: 'task rm a', text: 'use:\n  raft-manager task drop TASK\n' },
  { why: 'a guess is no argument of the default subcommand', args: 'runs stop', text: 'raft-manager stop [RUN]' },
  { why: 'an unquoted goal leads to plan', args: 'run fix the tests --detach', text: "plan 'fix the tests' --run" },
  { why: 'a goal may end like a file', args: 'Fix package.json', text: "plan 'Fix package.json' --run" },
  { why: 'run prints its help after any words', args: 'run a.yaml b --help', text: 'Usage: raft-manager run' },
  { why: 'run prints its help for -h', args: 'run fix it --detach -h', text: 'Usage: raft-manager run' },
  { why: 'help ignores the words after run', args: 'help run a b', text: 'Usage: raft-manager run' },
  { why: 'two task files are no goal', args: 'run a.yaml b.yaml', text: 'too many arguments' },
  { why: 'a misspelt command with arguments is no goal', args: 'tsak show a', text: 'Did you mean task?' },
])('$why', async ({ args, text }) => {
  expect(await printed(...args.split(' '))).toContain(text);
});

test.each([
  { why: 'a guess', args: 'undo --help', text: /^Usage: raft-manager .*raft-manager task revert TASK/s },
  { why: 'a guessed subcommand', args: 'task reply -h', text: /^Usage: raft-manager task .*task answer TASK TEXT/s },
  { why: 'a guess with --version', args: 'resume --version', text: /^\d+\.\d+/ },
])('$why succeeds with a flag that only prints', async ({ args, text }) => {
  const words = args.split(' ');
  expect(await printed(...words)).toMatch(text);
  const program = await createProgram(words);
  for (const command of withDescendants(program)) command.configureOutput({ writeOut: () => undefined });
  await expect(runCommandLine(program, words)).rejects.toMatchObject({ exitCode: 0 });
});

test('each guess is no command, and leads to commands with those arguments and flags', async () => {
  const program = await createProgram();
  const byPath = new Map(withDescendants(program).map((command) => [pathOf(command), command]));
  for (const [words, lines] of Object.entries(GUESSES)) {
    expect(words.split(' ').filter((word) => byPath.has(word))).toEqual([]);
    for (const line of lines) {
      const command = byPath.get(line.replace(/ [^a-z].*/, ''));
      expect(
        command?.options.map(({ long }) => long),
        line,
      ).toEqual(expect.arrayContaining(line.match(/--\S+/g) ?? []));
      const required = command?.registeredArguments.filter((one) => one.required).length ?? 0;
      expect(line.match(/ [A-Z]+/g)?.length ?? 0, line).toBeGreaterThanOrEqual(required);
    }
  }
});

interface HelpPage {
  readonly name: string;
  /** With the examples. */
  readonly page: string;
  readonly flags: readonly (string | undefined)[];
  readonly hasCommands: boolean;
}

function helpPages(command: Command): readonly HelpPage[] {
  let page = '';
  command.configureOutput({
    writeOut: (text) => {
      page += text;
    },
  });
  command.outputHelp();
  const flags = command.options.map(({ long }) => long);
  const own = { name: command.name(), page, flags, hasCommands: command.commands.length > 0 };
  return [own, ...command.commands.flatMap(helpPages)];
}

test('every page of the help has an example, which needs no clone of this repository', async () => {
  const pages = helpPages(await createProgram()).filter(({ name }) => name !== 'node' && name !== 'run-host');
  expect(pages.length).toBeGreaterThan(60);
  expect(pages.filter(({ page }) => !/^Examples?\b.*:\n {2}\S/m.test(page)).map(({ name }) => name)).toEqual([]);
  expect(pages.filter(({ page }) => /(?<!\.claude\/)\b(examples|agents)\//.test(page)).map(({ name }) => name)).toEqual(
    [],
  );
});

test('every command prints JSON if asked, except the demo and those whose output is for a program anyway', async () => {
  const commands = helpPages(await createProgram()).filter(({ hasCommands }) => !hasCommands);
  const without = commands.filter(({ flags }) => !flags.includes('--json')).map(({ name }) => name);
  expect(without).toEqual(['demo', 'mcp', 'schema', 'run-host', 'node', 'help', 'completion']);
});

test.each([
  { why: 'an escape sequence', arg: 'a\u001B[2Jb', shown: 'no task a\\u001b[2Jb' },
  { why: 'text that turns around', arg: 'a\u202Eb', shown: 'no task a\\u202eb' },
  { why: 'a tab', arg: 'a\tb', shown: 'no task a\\u0009b' },
  { why: 'a second line', arg: 'a\nraft-manager: done', shown: 'no task a\\u000araft-manager: done' },
])('a message escapes $why in an argument', ({ arg, shown }) => {
  expect(printable(`no task ${arg}`, [arg])).toBe(shown);
});

test("a message keeps the lines and tabs of git's output", () => {
  expect(printable('would be overwritten:\n\ta.txt\r', [])).toBe('would be overwritten:\n\ta.txt\\u000d');
});

test('the help of a command group has no heading of the main help', async () => {
  const { commands } = await createProgram(['task']);
  const help = commands.find((command) => command.name() === 'task')?.helpInformation();
  expect(help?.match(/^\S+:$/gm)).toEqual(['Options:', 'Commands:']);
});

test('schema prints the JSON Schema of the task file', async () => {
  const program = await createProgram(['schema']);
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  await program.parseAsync(['schema'], { from: 'user' });
  expect(write.mock.calls).toEqual([[schemaText()]]);
});
