/** Renders docs/reference/cli.md from the commander program. */
import type { Command, Option } from 'commander';
import { pathOf } from '#surfaces/cli/help.ts';
import { code, fromHelp, page, table } from './markdown.ts';

/** Options that a command shares with an earlier one are described again if that takes fewer characters than this. */
const REFERENCE_FROM = 60;

const INTRODUCTION = `\`raft-manager help --all COMMAND\` prints the same text, with examples, and \`raft-manager --version\` prints the version.
See also the [task file](task-file.md), [environment variables](environment.md), and [exit and error codes](errors.md).`;

const CONVENTIONS = `A command takes the options that it lists, and those of the groups that it names. Its own description of an option
or argument replaces the one here. A \`<time>\` is seconds, or a number with \`ms\`, \`s\`, \`m\` or \`h\`.`;

/** Options that are described once, in the words of the command `from`. */
interface Group {
  readonly name: string;
  readonly from: string;
  /** Long flags, separated by spaces. */
  readonly flags: string;
}

const COMMON: Group = { name: 'common options', from: 'status', flags: '--json --dir --timeout' };

const GROUPS: readonly Group[] = [
  COMMON,
  {
    name: 'run options',
    from: 'run',
    flags:
      '--detach --notify --keep --report --retries --outage-limit --tester --no-tester --verify-jobs --worktrees --remote --no-remote',
  },
  {
    name: 'landing options',
    from: 'run',
    flags: '--into --no-into --with-base --pr --no-pr --no-pre-push --no-comment --follow --no-follow --follow-bot',
  },
  {
    name: 'task options',
    from: 'run',
    flags:
      '--workspace --setup --verify --test-report --test-changes --check-changes --review --no-review --review-when --sandbox --sandbox-host --history --batch',
  },
  { name: 'agent options', from: 'run', flags: '--agents --agent-file --executor --model --max-turns' },
  { name: 'budget options', from: 'run', flags: '--budget-usd --budget-tokens --hard-budget --no-hard-budget' },
  {
    name: 'swarm options',
    from: 'run',
    flags: '--worker --engine --compact-etcd --host --advertise --port --lease --verify-every --require-hooks',
  },
  { name: 'review options', from: 'review', flags: '--run --detach' },
  { name: 'import options', from: 'task import github', flags: '--run --to --print --dry-run --prune --write-back' },
  { name: 'document options', from: 'crdt set', flags: '--via --strong' },
];

/** Arguments that at least this many commands describe alike are described once. */
const COMMON_ARGUMENT_FROM = 8;

/** The flags or the name of an option or argument, and its description. */
type Row = readonly [string, string];

/** A section that describes options. */
interface Source {
  readonly link: string;
  /** All its options, if it is a group. */
  readonly options?: readonly Option[];
}

/** What the page has described so far. */
interface Described {
  /** Where each option is described, by the key of its `Row`. */
  readonly options: Map<string, Source>;
  /** Keys of `Row`s. */
  readonly arguments: ReadonlySet<string>;
  readonly notes: Set<string>;
}

export function cliPage(program: Command): string {
  const commands = subcommands(program).flatMap(withDescendants);
  const args = commonArguments(commands);
  const described: Described = { options: new Map(), arguments: new Set(args.map(String)), notes: new Set() };
  return page('src/surfaces/cli', [
    '# Command line',
    INTRODUCTION,
    overview(program),
    '## Shared options and arguments',
    CONVENTIONS,
    list(args),
    ...GROUPS.flatMap((group) => groupSection(group, commands, described)),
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

function anchorOf(heading: string): string {
  return `#${heading.replaceAll(' ', '-')}`;
}

function linkTo(command: Command): string {
  return `[${code(pathOf(command))}](${anchorOf(pathOf(command))})`;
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

function argumentRows(command: Command): readonly Row[] {
  return command.registeredArguments
    .filter(({ description }) => description !== '')
    .map((argument) => [code(argument.name()), fromHelp(command.createHelp().argumentDescription(argument))]);
}

function commonArguments(commands: readonly Command[]): readonly Row[] {
  const rows = commands.flatMap(argumentRows);
  return [...new Map(rows.map((row) => [row.join(), row]))]
    .filter(([key]) => rows.filter((row) => row.join() === key).length >= COMMON_ARGUMENT_FROM)
    .map(([, row]) => row);
}

function groupSection(group: Group, commands: readonly Command[], described: Described): readonly string[] {
  const command = commands.find((one) => pathOf(one) === group.from);
  if (command === undefined) throw new Error(`the ${group.name} name an unknown command: ${group.from}`);
  const options = group.flags.split(' ').map((flag) => {
    const option = command.options.find(({ long }) => long === flag);
    if (option === undefined) throw new Error(`the ${group.name} have ${flag}, but "${group.from}" does not`);
    return option;
  });
  const rows = options.map((option) => rowOf(option, command));
  const source = { link: `[${group.name}](${anchorOf(group.name)})`, options };
  for (const row of rows) described.options.set(row.join(), source);
  return [`### ${capitalized(group.name)}`, list(rows), ...(group === COMMON ? commonScope(commands) : [])];
}

/** The blocks that say which commands lack which of the common options. */
function commonScope(commands: readonly Command[]): readonly string[] {
  const byLack = Map.groupBy(
    commands.filter((command) => command.commands.length === 0),
    (command) => missingFrom(command, COMMON.flags.split(' ')).map(code).join(', '),
  );
  byLack.delete('');
  const rows = [...byLack].map(([flags, lacking]) => [lacking.map(linkTo).join(', '), flags]);
  return ['Every command without subcommands takes these, except:', table(['commands', 'do not take'], rows)];
}

function section(command: Command, described: Described): readonly string[] {
  const synopsis = ['raft-manager', pathOf(command), command.usage().replace('[options]', '').trim()];
  const notes = notesOf(command).filter((note) => !described.notes.has(note) || note.startsWith('Exit code'));
  for (const note of notes) described.notes.add(note);
  const args = argumentRows(command).filter((row) => !described.arguments.has(row.join()));
  return [
    `${command.parent?.parent ? '###' : '##'} ${pathOf(command)}`,
    command.registeredArguments.length === 0 ? '' : code(synopsis.join(' ')),
    `${fromHelp(capitalized(command.description()))}.`,
    ...notes,
    [list(args), ...optionItems(command, described.options)].filter((items) => items !== '').join('\n'),
  ];
}

/** Describes the options that are new, and adds them to `sources`. The others become one reference per source. */
function optionItems(command: Command, sources: Described['options']): readonly string[] {
  const implied = command.commands.length === 0 ? COMMON.flags.split(' ') : [];
  const own: Source = { link: linkTo(command) };
  const rows: Row[] = [];
  const references: string[] = [];
  for (const [source, options] of bySource(command, sources, implied)) {
    const reference = source && referenceTo(source, options, command);
    if (reference === undefined) rows.push(...options.map((option) => rowOf(option, command)));
    else references.push(`- ${reference}`);
  }
  for (const row of rows) if (!sources.has(row.join())) sources.set(row.join(), own);
  return [list(rows), ...references];
}

/** The options of a command by where they are described, without the `implied` flags of a group. */
function bySource(
  command: Command,
  sources: Described['options'],
  implied: readonly string[],
): ReadonlyMap<Source | undefined, readonly Option[]> {
  const found = new Map<Source | undefined, Option[]>();
  for (const option of optionsOf(command)) {
    const source = sources.get(rowOf(option, command).join());
    if (source?.options !== undefined && implied.includes(option.long ?? '')) continue;
    found.set(source, [...(found.get(source) ?? []), option]);
  }
  return found;
}

/** Undefined if it is as short to describe `shared` again. */
function referenceTo({ link, options }: Source, shared: readonly Option[], command: Command): string | undefined {
  const missing = missingFrom(command, options?.map(({ long = '' }) => long) ?? []);
  if (options !== undefined && missing.length === 0) return link;
  if (options !== undefined && missing.length < shared.length) return `${link}, except ${missing.map(code).join(', ')}`;
  if (shared.map((option) => rowOf(option, command)[1]).join('').length < REFERENCE_FROM) return undefined;
  return `${shared.map(({ long = '' }) => code(long)).join(', ')}: see ${link}`;
}

function missingFrom(command: Command, flags: readonly string[]): readonly string[] {
  return flags.filter((flag) => !optionsOf(command).some(({ long }) => long === flag));
}

function capitalized(text: string): string {
  return text.replace(/^./, (first) => first.toUpperCase());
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
