/** The flags that the keys of the task file declare. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { fieldOf, KEYS, type KeyName } from '#definitions/task-file/fields.ts';
import { parseFileSize } from '#definitions/task-file/file-size.ts';
import { REVIEWER } from '#definitions/task-file/reviewer-keys.ts';
import { type Form, testReportError } from '#definitions/task-file/value-types.ts';
import { isSandboxHost, SANDBOX_HOST_RULE } from '#domain/task/sandbox.ts';
import { collect, parseInteger, parseTime, parseUsd } from './options.ts';

/** Adds the flags of those keys that have any. Each value is stored as the field of its key. */
export function withKeyFlags(command: Command, names: readonly KeyName[]): Command {
  for (const name of names) {
    const { flag, forms, negatedFlag, type } = KEYS[name];
    if (flag === undefined) continue;
    const option = withParser(new Option(...flag), forms?.flag ?? type.form);
    option.attributeName = (): string => fieldOf(name);
    command.addOption(option);
    if (negatedFlag !== undefined) command.option(...negatedFlag);
    if (name === 'review') command.addOption(reviewWhenOption());
  }
  return command;
}

/** A flag of its own, because an optional value of `--review` would consume the name of the task file. */
function reviewWhenOption(): Option {
  const option = withParser(new Option(...REVIEWER.when.flag), REVIEWER.when.type.form);
  const parseChoice = option.parseArg;
  option.attributeName = (): string => 'review';
  return option.argParser((text) => ({ when: parseChoice?.(text, '') }));
}

function withParser(option: Option, form: Form): Option {
  switch (form.kind) {
    case 'boolean':
    case 'text':
    case 'review':
      return option;
    case 'choice':
      return option.choices(form.choices);
    case 'integer':
      return option.argParser(parseInteger(form.min ?? 0, form.max ?? Number.MAX_SAFE_INTEGER));
    case 'size':
      return option.argParser((text) => parseFileSize(text) ?? invalid('expected a size such as 40MiB'));
    case 'duration':
      return option.argParser(parseTime);
    case 'dollars':
      return option.argParser(parseUsd);
    case 'list':
    case 'list-or-off':
    case 'variables':
      return option.argParser(collect);
    case 'hosts':
      return option.argParser<string[]>((host, earlier) =>
        isSandboxHost(host) ? collect(host, earlier) : invalid(SANDBOX_HOST_RULE),
      );
    case 'report':
      return option.argParser((path) => {
        const error = testReportError(path);
        return error === undefined ? path : invalid(error);
      });
  }
}

function invalid(message: string): never {
  throw new InvalidArgumentError(message);
}
