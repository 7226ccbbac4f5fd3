import { InvariantError, SwarmError } from '#base/errors/errors.ts';
import { Violation } from '../simulation/violation.ts';
import type { Cluster } from './cluster.ts';
import { COMMANDS } from './commands.ts';
import { Output } from './output.ts';
import { parseScenario, printScenario, ScenarioError } from './parser.ts';
import { Setup } from './setup.ts';
import { Words } from './words.ts';

/**
 * Runs the scenario `text` on real cores, and returns it with the actual output of each block.
 *
 * A file opens with a comment, then sets up the cluster (`cluster`, `config`, `log`: see `setup.ts`) and runs
 * commands (see `commands.ts`). `quietly` before a command hides its output.
 *
 * @throws ScenarioError naming file and line, on a syntax error or a broken invariant of Raft.
 */
export function runScenario(path: string, text: string): string {
  const scenario = parseScenario(path, text);
  const interpreter = new Interpreter();
  const outcomes = scenario.blocks.map(({ commands }) => {
    const lines = commands.flatMap((command) => {
      try {
        return interpreter.run(command.text);
      } catch (error) {
        throw located(error, `${path}:${command.line}: ${command.text}`);
      }
    });
    return lines.length === 0 ? ['no change'] : lines;
  });
  return printScenario(scenario, outcomes);
}

function located(error: unknown, place: string): unknown {
  const isExpected =
    error instanceof ScenarioError ||
    error instanceof SwarmError ||
    error instanceof InvariantError ||
    error instanceof Violation;
  return isExpected ? new ScenarioError(`${place}\n${error.message}`, { cause: error }) : error;
}

/** Parses and runs commands, one at a time. */
class Interpreter {
  readonly #output = new Output();
  readonly #setup = new Setup();
  #cluster: Cluster | undefined;

  /** Returns the lines that the command printed. */
  run(text: string): readonly string[] {
    const words = new Words(text);
    const isQuiet = words.takeIf('quietly');
    const name = words.take('a command');
    if (!this.#setup.take(name, words)) this.#act(name, words);
    else if (this.#cluster !== undefined) throw new ScenarioError('setup commands must stand before all others');
    words.end();
    const lines = this.#output.take();
    return isQuiet ? [] : lines;
  }

  #act(name: string, words: Words): void {
    const command = COMMANDS[name];
    if (command === undefined) {
      const usages = Object.values(COMMANDS).map(({ usage }) => `  ${usage}`);
      throw new ScenarioError(`unknown command ${name}; commands are:\n${usages.join('\n')}`);
    }
    this.#cluster ??= this.#setup.createCluster(this.#output);
    command.run({ cluster: this.#cluster, output: this.#output }, words);
    this.#cluster.settleUnlessHeld();
  }
}
