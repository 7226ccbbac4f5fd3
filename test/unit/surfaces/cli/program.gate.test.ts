import type { Command } from 'commander';
import { expect, onTestFinished, test, vi } from 'vitest';
import { schemaText } from '#definitions/task-file/json-schema.ts';
import { printable } from '#surfaces/cli/exit.ts';
import { instanceOptions } from '#surfaces/cli/own-package.ts';
import { createProgram } from '#surfaces/cli/program.ts';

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
  expect(isLoaded.map((command) => command.name())).toEqual(called === undefined ? [] : [called]);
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
  expect(names.join(' ')).toBe('plan run status review land stop runs task board config trust doctor');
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
  expect(without).toEqual(['demo', 'mcp', 'schema', 'run-host', 'node', 'completion']);
});

test.each([
  { why: 'an escape sequence', arg: 'a\u001B[2Jb', shown: 'no task a\\u001b[2Jb' },
  { why: 'text that turns around', arg: 'a\u202Eb', shown: 'no task a\\u202eb' },
  { why: 'a second line', arg: 'a\nraft-manager: done', shown: 'no task a\\u000araft-manager: done' },
])('a message escapes $why in an argument', ({ arg, shown }) => {
  expect(printable(`no task ${arg}`, [arg])).toBe(shown);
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
