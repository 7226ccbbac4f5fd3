import type { Argument, Command, Option } from 'commander';

/** The syntax of a command: its names, arguments and options, without descriptions. */
export interface CommandTree {
  /** The name and its aliases. */
  readonly names: readonly string[];
  readonly arguments: readonly Accepts[];
  readonly options: readonly (Accepts & { readonly flags: readonly string[] })[];
  readonly commands: readonly CommandTree[];
}

interface Accepts {
  readonly name: string;
  /** `optional`: the value may be omitted; `value`: it is required; `flag`: there is none. */
  readonly value: 'flag' | 'optional' | 'value';
  readonly isVariadic: boolean;
  /** The command fails without it. */
  readonly isRequired: boolean;
  readonly choices?: readonly string[];
  readonly default?: unknown;
}

export function treeOf(command: Command): CommandTree {
  return {
    names: [command.name(), ...command.aliases()],
    arguments: command.registeredArguments.map(argumentOf),
    options: command.options.map(optionOf),
    commands: command.commands.map(treeOf),
  };
}

function argumentOf(argument: Argument): Accepts {
  return {
    name: argument.name(),
    value: argument.required ? 'value' : 'optional',
    isVariadic: argument.variadic,
    isRequired: argument.required,
    ...more(argument),
  };
}

function optionOf(option: Option): CommandTree['options'][number] {
  const { long, mandatory, optional, required, short, variadic } = option;
  return {
    name: option.name(),
    flags: [long, short].flatMap((flag) => flag ?? []),
    value: required ? 'value' : optional ? 'optional' : 'flag',
    isVariadic: variadic,
    isRequired: mandatory,
    ...more(option),
  };
}

function more({ argChoices, defaultValue }: Argument | Option): Pick<Accepts, 'choices' | 'default'> {
  return {
    ...(argChoices === undefined ? {} : { choices: argChoices }),
    ...(defaultValue === undefined ? {} : { default: defaultValue }),
  };
}

/** What the commands of `then` accept, and those of `now` do not. */
export function missingCommands(then: CommandTree, now: CommandTree, path = ''): readonly string[] {
  const options = then.options.flatMap((option) => {
    const what = `${path} ${option.flags[0]}`;
    const same = now.options.find(({ flags }) => option.flags.every((flag) => flags.includes(flag)));
    return same === undefined ? [`"${what}" (${option.flags.join(', ')}) is gone`] : narrowed(what, option, same);
  });
  const given = then.arguments.flatMap((argument, at) => {
    const what = `${path} <${argument.name}>`;
    const same = now.arguments[at];
    return same === undefined ? [`"${what}" is not taken any more: keep it`] : narrowed(what, argument, same);
  });
  const demanded = [
    ...now.arguments.slice(then.arguments.length),
    ...now.options.filter(
      ({ flags }) => !then.options.some((option) => option.flags.some((flag) => flags.includes(flag))),
    ),
  ]
    .filter(({ isRequired }) => isRequired)
    .map(({ name }) => `"${path}" does not work without ${name} any more: give it a default`);
  const commands = then.commands.flatMap((command) => {
    const name = `${path} ${command.names[0]}`.trim();
    const same = now.commands.find(({ names }) => command.names.every((one) => names.includes(one)));
    return same === undefined ? [`"${name}" is gone`] : missingCommands(command, same, name);
  });
  return [...options, ...given, ...demanded, ...commands];
}

function narrowed(what: string, then: Accepts, now: Accepts): readonly string[] {
  const lost = then.choices?.filter((choice) => now.choices?.includes(choice) === false) ?? [];
  const [before, after] = [then.default, now.default].map((value) => JSON.stringify(value) ?? 'nothing');
  return [
    ...lost.map((choice) => `"${what}" does not take "${choice}" any more: go on taking it`),
    ...(now.isRequired && !then.isRequired ? [`"${what}" has to be given now: give it a default`] : []),
    ...(then.isVariadic && !now.isVariadic ? [`"${what}" takes one value only: go on taking several`] : []),
    ...(takes(now, then) ? [] : [`"${what}" took ${then.value} and takes ${now.value} now: go on taking both`]),
    ...(before === after ? [] : [`"${what}" was ${before} when not given, and is ${after} now: keep the default`]),
  ];
}

function takes({ value: now }: Accepts, { value: then }: Accepts): boolean {
  return now === then || now === 'optional';
}
