import { SwarmError } from '#base/errors/errors.ts';
import { commandLineOf, type ExecutorName } from '#definitions/agents/executor-name.ts';
import type { Execution } from '../../port.ts';
import { modelOf } from '../client.ts';
import { splitWords } from './split-words.ts';

const PLACEHOLDER = /\{([A-Za-z]\w*)\}/g;

interface Syntax<Placeholder> {
  /** The names that the command line may contain in braces. */
  readonly placeholders: readonly Placeholder[];
  /** A valid executor, for error messages. */
  readonly example: string;
}

/** The command line of an `exec:` or `acp:` executor. */
export class CommandLine<Placeholder extends string> {
  readonly program: string;
  readonly #name: ExecutorName;
  readonly #args: readonly string[];
  readonly #used: readonly string[];

  /** @throws SwarmError BAD_INPUT if the command line is invalid. */
  constructor(name: ExecutorName, { example, placeholders }: Syntax<Placeholder>) {
    const [program = '', ...args] = splitWords(commandLineOf(name) ?? '');
    if (program === '') {
      throw new SwarmError(
        'BAD_INPUT',
        `"${name}" does not specify a program; expected a command such as "${example}"`,
      );
    }
    const used = [program, ...args].flatMap((word) => [...word.matchAll(PLACEHOLDER)].map(([, one = '']) => one));
    const unknown = used.find((one) => !placeholders.some((known) => known === one));
    if (unknown !== undefined) {
      const known = placeholders.map((one) => `{${one}}`).join(', ');
      throw new SwarmError('BAD_INPUT', `unknown placeholder {${unknown}} in "${name}"; expected one of ${known}`);
    }
    this.program = program;
    this.#name = name;
    this.#args = args;
    this.#used = used;
  }

  has(placeholder: Placeholder): boolean {
    return this.#used.includes(placeholder);
  }

  /** The arguments, with each placeholder replaced by its value. */
  args(values: Readonly<Record<Placeholder, string>>): readonly string[] {
    return this.#args.map((word) => word.replaceAll(PLACEHOLDER, (_text, one: Placeholder) => values[one]));
  }

  /** Returns an error message if the command line has `{model}` and the execution has no usable model. */
  modelError(execution: Pick<Execution, 'agent' | 'model'>): string | undefined {
    const model = modelOf(execution);
    if (!this.#used.includes('model') || (model !== undefined && !model.startsWith('-'))) return undefined;
    return `"${this.#name}" requires a model; specify one with --model or with model: in the task`;
  }
}
