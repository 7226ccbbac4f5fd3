/** The short help, and the command `help`, whose `--all` shows the rest. */
import { type Command, Help, type Option } from 'commander';

/** The only group of commands that the short help lists. */
export const EVERYDAY = 'Everyday commands:';

const IMPORT = '--to --print --dry-run --run --prune --write-back --workspace --verify';

/** The flags that the short help shows, for each command that has many. */
export const EVERYDAY_FLAGS: Readonly<Record<string, string>> = {
  plan: '--from --label --out --run --yes --executor --model --verify --into --pr --detach --agents --budget-usd',
  run: '--dry-run --resume --detach --notify --executor --model --agents --budget-usd --verify --into --pr --verbose --json',
  'runs resume': '--detach --notify --executor --pr --follow --budget-usd --budget-tokens --verbose --json',
  'task add': '--in --file --title --run --prompt --priority --depends-on --agent --model --workspace --verify --json',
  'task import github': `--repo --label --assignee --milestone ${IMPORT}`,
  'task import markdown': `--parallel-stories --include-optional ${IMPORT}`,
  'task import beads': `--statuses ${IMPORT}`,
  'task import task-master': `--tag ${IMPORT}`,
  up: '--foreground --agents --agent-file --executor --model --worker --budget-usd --budget-tokens --json --dir',
  agent: '--join --name --token --token-file --listen --advertise --voter --executor --model --dir',
};

/** `task add`; empty for the program. */
export function pathOf(command: Command): string {
  return command.parent === null ? '' : `${pathOf(command.parent)} ${command.name()}`.trim();
}

/** Commander's own `help` takes no flag and no nested command. */
export function addHelpCommand(program: Command): void {
  program
    .command('help')
    .description('explain a command')
    .argument('[command...]', 'a command, such as "plan" or "task add"')
    .option('--all', 'show all options of the command, or all commands')
    .addHelpText('after', '\nExample:\n  raft-manager help --all task add')
    .action((names: readonly string[]) => names.reduce(subcommandOf, program).help());
}

function subcommandOf(parent: Command, name: string): Command {
  if (parent.commands.length === 0) return parent;
  return findSubcommand(parent, name) ?? parent.error(`error: unknown command '${name}'`);
}

export function findSubcommand(parent: Command, name: string): Command | undefined {
  return parent.commands.find((command) => [command.name(), ...command.aliases()].includes(name));
}

/**
 * Shortens the help of the program, and of the commands that inherit its settings afterwards.
 *
 * Only the formatter omits anything: hidden commands and options would also be missing from completion and suggestions.
 */
export function shortenHelp(program: Command): void {
  program.configureHelp({ formatHelp }).addHelpText('afterAll', ({ command }) => {
    if (command === program) return '\n"raft-manager help --all" lists all commands, and "help COMMAND" explains one.';
    const omitted = command.options.filter((option) => !option.hidden && isOmitted(option, command)).length;
    return omitted === 0 ? '' : `\n"raft-manager help --all ${pathOf(command)}" shows ${omitted} more options.`;
  });
}

function formatHelp(command: Command, help: Help): string {
  const options = help.visibleOptions(command).filter((option) => !isOmitted(option, command));
  help.visibleOptions = () => options;
  if (command.parent === null) {
    help.visibleCommands = () => command.commands.filter((one) => one.helpGroup() === EVERYDAY);
    help.subcommandTerm = (one) => one.name();
  }
  return Help.prototype.formatHelp.call(help, command, help);
}

function isOmitted({ long = '' }: Option, command: Command): boolean {
  return long !== '--help' && EVERYDAY_FLAGS[pathOf(command)]?.split(' ').includes(long) === false;
}
