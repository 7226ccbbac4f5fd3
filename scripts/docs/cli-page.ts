/** Renders docs/reference/cli.md from the commander program. */
import type { Command, Option } from 'commander';
import { code, fromHelp, page, table } from './markdown.ts';

/** An option that at least this many commands have is described at the top. */
const COMMON_FROM = 12;
/** Options that a command shares with an earlier one are described again if that takes fewer characters than this. */
const REFERENCE_FROM = 60;

const INTRODUCTION = `\`raft-manager COMMAND --help\` prints the same text, with examples. A \`<time>\` is seconds, or a number with
\`ms\`, \`s\`, \`m\` or \`h\`. See also the [task file](task-file.md), [environment variables](environment.md), and
[exit and error codes](errors.md).`;

/** The flags and the description of an option. */
type Row = readonly [string, string];

export function cliPage(program: Command): string {
  const commands = subcommands(program).flatMap(withDescendants);
  const common = commonRows(commands);
  const described: Described = {
    common: new Set(common.map((row) => row.join())),
    options: new Map(),
    notes: new Set(),
  };
  return page('src/surfaces/cli', [
    '# Command line',
    INTRODUCTION,
    overview(program),
    '## Common options',
    'The synopsis of a command shows which of these it takes. `raft-manager --version` prints the version.',
    list(common),
    ...commands.flatMap((command) => section(command, described)),
  ]);
}

/** Without hidden commands and the implicit `help`. */
function subcommands(command: Command): readonly Command[] {
  return command
    .createHelp()
    .visibleCommands(command)
    .filter((one) => command.commands.includes(one));
}

function withDescendants(command: Command): readonly Command[] {
  return [command, ...subcommands(command).flatMap(withDescendants)];
}

/** `task add` */
function pathOf(command: Command): string {
  return command.parent?.parent ? `${pathOf(command.parent)} ${command.name()}` : command.name();
}

function linkTo(command: Command): string {
  return `[${code(pathOf(command))}](#${pathOf(command).replaceAll(' ', '-')})`;
}

function overview(program: Command): string {
  const commands = subcommands(program);
  const groups = [...new Set(commands.map((command) => command.helpGroup()))];
  const rows = groups.map((group) => [
    group.replace(/:$/, ''),
    commands
      .filter((command) => command.helpGroup() === group)
      .map(linkTo)
      .join(' '),
  ]);
  return table(['group', 'commands'], rows);
}

function optionsOf(command: Command): readonly Option[] {
  return command.options.filter(({ hidden }) => !hidden);
}

function rowOf(option: Option, command: Command): Row {
  const description = fromHelp(command.createHelp().optionDescription(option));
  return [code(option.flags), option.mandatory ? `${description} (required)` : description];
}

function commonRows(commands: readonly Command[]): readonly Row[] {
  const rows = commands.flatMap((command) => optionsOf(command).map((option) => rowOf(option, command)));
  const distinct = new Map(rows.map((row) => [row.join(), row]));
  return [...distinct]
    .filter(([key]) => rows.filter((row) => row.join() === key).length >= COMMON_FROM)
    .map(([, row]) => row);
}

/** What the page has described so far. */
interface Described {
  /** Keys of `Row`s. */
  readonly common: ReadonlySet<string>;
  /** The first command that has each option, by the key of its `Row`. */
  readonly options: Map<string, Command>;
  readonly notes: Set<string>;
}

function section(command: Command, described: Described): readonly string[] {
  const common = optionsOf(command).filter((option) => described.common.has(rowOf(option, command).join()));
  const own = optionsOf(command).filter((option) => !common.includes(option));
  const usage = command.usage().replace('[options]', own.length === 0 ? '' : '$&');
  const synopsis = ['raft-manager', pathOf(command), usage.trim(), ...common.map(({ long }) => `[${long}]`)];
  const summary = fromHelp(command.description().replace(/^./, (first) => first.toUpperCase()));
  const notes = notesOf(command).filter((note) => !described.notes.has(note) || note.startsWith('Exit code'));
  for (const note of notes) described.notes.add(note);
  const help = command.createHelp();
  const args = command.registeredArguments
    .filter(({ description }) => description !== '')
    .map((argument): Row => [code(argument.name()), fromHelp(help.argumentDescription(argument))]);
  return [
    `${command.parent?.parent ? '###' : '##'} ${pathOf(command)}`,
    code(synopsis.filter((part) => part !== '').join(' ')),
    `${summary}.`,
    ...notes,
    list([...args, ...optionRows(command, own, described.options)]),
  ];
}

/** Options that an earlier command has too become one reference to it. Adds the others to `first`. */
function optionRows(command: Command, options: readonly Option[], first: Described['options']): readonly Row[] {
  const referenceOf = (option: Option): string | undefined => {
    const earlier = first.get(rowOf(option, command).join());
    const condition = option.helpGroupHeading?.match(/\(.*\)/)?.map(fromHelp) ?? [];
    return earlier && [`as for ${linkTo(earlier)}`, ...condition].join(' ');
  };
  const references = [...new Set(options.flatMap((option) => referenceOf(option) ?? []))]
    .map((reference) => ({ reference, shared: options.filter((option) => referenceOf(option) === reference) }))
    .filter(({ shared }) => shared.map((option) => rowOf(option, command)[1]).join('').length >= REFERENCE_FROM);
  const rows = options
    .filter((option) => !references.some(({ shared }) => shared.includes(option)))
    .map((option) => rowOf(option, command));
  for (const row of rows) if (!first.has(row.join())) first.set(row.join(), command);
  return [
    ...rows,
    ...references.map(
      ({ reference, shared }): Row => [shared.map(({ long = '' }) => code(long)).join(', '), reference],
    ),
  ];
}

function list(rows: readonly Row[]): string {
  return rows.map(([term, description]) => `- ${term}: ${description}`).join('\n');
}

/** The paragraphs below the options in `--help`, without the examples. Indented ones keep their layout. */
function notesOf(command: Command): readonly string[] {
  let output = '';
  command.configureOutput({
    writeOut: (text) => {
      output += text;
    },
    getOutHasColors: () => false,
  });
  command.outputHelp();
  return output
    .slice(command.helpInformation().length)
    .trim()
    .split(/\n{2,}/)
    .filter((paragraph) => !/^Examples?\b/.test(paragraph))
    .map((paragraph) => (/^ /m.test(paragraph) ? `\`\`\`text\n${paragraph}\n\`\`\`` : fromHelp(paragraph)));
}
