/** Leads a user who has guessed a command to the one that does the job. The guesses are not aliases. */
import { shellWord } from '#base/values/shell-word.ts';

/** The commands for each group of words that users try at the top level. The parser suggests only by spelling. */
export const GUESSES: Readonly<Record<string, readonly string[]>> = {
  'resume continue restart': ['runs resume [RUN]'],
  'answer reply': ['task answer TASK TEXT'],
  'logs output': ['task logs TASK'],
  'undo revert rollback': ['task revert TASK'],
  'clean cleanup prune': ['worktrees clean', 'runs delete RUN'],
  'delete remove rm': ['runs delete RUN', 'task drop TASK'],
  'cancel abort': ['runs cancel [RUN]', 'task cancel TASK'],
  'list ls ps': ['runs list', 'task list'],
  'show report': ['runs show [RUN]', 'task show TASK'],
  'watch attach': ['runs watch [RUN]'],
  follow: ['runs follow [RUN]', 'runs watch [RUN]'],
  pause: ['stop [RUN]', 'swarm pause'],
  start: ['plan "GOAL" --run', 'run [FILE]'],
  merge: ['land [RUN]'],
  add: ['task add --prompt TEXT'],
  approve: ['task approve TASK'],
  diff: ['task diff TASK'],
  drop: ['task drop TASK'],
  grant: ['task grant TASK'],
  import: ['task import'],
  retry: ['task retry TASK'],
  tell: ['task tell TASK TEXT'],
};

/** The further guesses after `runs` or `task`. */
const SUBCOMMAND_GUESSES: typeof GUESSES = { stop: ['stop [RUN]', 'task cancel TASK'] };

/** The error for a command line that starts with these words, of which `words[at]` is no command; undefined without advice. */
export function guessError(words: readonly string[], at: number): string | undefined {
  const [first = '', ...others] = words;
  const word = words[at] ?? '';
  if (at === 1 && first === 'run') {
    const goal = others.join(' ');
    return isSentence(goal) ? `"run" takes one task file; ${planAdvice(goal)}` : undefined;
  }
  const advice = at === 0 ? topLevelAdvice(first, words.join(' ')) : subcommandAdvice(first, word);
  return advice && `unknown command '${word}'; ${advice}`;
}

/** An unquoted goal needs a capital letter, or it could not be told from a misspelt command with its arguments. */
function topLevelAdvice(first: string, line: string): string | undefined {
  return isCapitalized(line) && isSentence(line) ? planAdvice(line) : adviceFor(first);
}

/** Prefers the commands of the group, so that `task rm` does not lead to deleting a run. */
function subcommandAdvice(group: string, word: string): string | undefined {
  const commands = commandsFor(word, { ...GUESSES, ...SUBCOMMAND_GUESSES });
  const own = commands.filter((command) => command.startsWith(`${group} `));
  return commandAdvice(own.length > 0 ? own : commands);
}

/** What to type instead of this argument; undefined if it is neither a known guess nor a goal. */
export function adviceFor(argument: string): string | undefined {
  return isSentence(argument) ? planAdvice(argument) : commandAdvice(commandsFor(argument.toLowerCase(), GUESSES));
}

function commandsFor(word: string, guesses: typeof GUESSES): readonly string[] {
  return Object.entries(guesses).find(([words]) => words.split(' ').includes(word))?.[1] ?? [];
}

function commandAdvice(commands: readonly string[]): string | undefined {
  return commands.length === 0
    ? undefined
    : ['use:', ...commands.map((command) => `  raft-manager ${command}`)].join('\n');
}

/** Whether an argument reads like a goal: it has several words, and a capital letter if it ends like the name of a task file. */
function isSentence(argument: string): boolean {
  return /\S\s+\S/.test(argument) && (isCapitalized(argument) || !/\.(ya?ml|json)$/i.test(argument));
}

function isCapitalized(text: string): boolean {
  return /^\p{Lu}/u.test(text);
}

function planAdvice(goal: string): string {
  const args = goal.startsWith('-') ? `--run -- ${shellWord(goal)}` : `${shellWord(goal)} --run`;
  return `to plan and run a goal, use:\n  raft-manager plan ${args}`;
}
