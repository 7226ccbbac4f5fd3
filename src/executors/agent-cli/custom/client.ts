import { SwarmError } from '../../../protocol/errors.ts';
import { OutputTail } from '../../../shell/program.ts';
import type { ExecutorName } from '../../port.ts';
import {
  type AgentClient,
  type ClientCall,
  type ClientEnd,
  type Heard,
  modelOf,
  promptWithRules,
  type Transcript,
} from '../client.ts';
import { unenforcedRestriction } from '../grants.ts';

const PROMPT_FILE = 'prompt.txt';

/** What a command line may name in braces. */
const PLACEHOLDERS = ['promptFile', 'folder', 'model', 'session'] as const;
type Placeholder = (typeof PLACEHOLDERS)[number];

const PLACEHOLDER = /\{([A-Za-z]\w*)\}/g;

/**
 * Any other agent, from `exec: my-agent --prompt-file {promptFile}`. It reads the prompt from the file, or from standard
 * input if the command line does not name that; what it prints is the result, and its exit code the outcome.
 *
 * @throws SwarmError BAD_INPUT for a command line that cannot be used, saying what is wrong in it.
 */
export function customClient(name: ExecutorName): AgentClient {
  const [program = '', ...args] = splitWords(name.replace(/^exec:/, ''));
  if (program === '') {
    throw new SwarmError('BAD_INPUT', `"${name}" names no program; write "exec: my-agent --prompt-file {promptFile}"`);
  }
  const named = [program, ...args].flatMap((word) => [...word.matchAll(PLACEHOLDER)].map(([, one = '']) => one));
  const unknown = named.find((one) => !PLACEHOLDERS.some((known) => known === one));
  if (unknown !== undefined) {
    const known = PLACEHOLDERS.map((one) => `{${one}}`).join(', ');
    throw new SwarmError('BAD_INPUT', `"${name}" has {${unknown}}, which is not known here; there are ${known}`);
  }
  const needsModel = named.includes('model');
  return {
    name,
    title: program,
    program,
    variables: /^(https?_proxy|no_proxy|HTTPS?_PROXY|NO_PROXY|NODE_EXTRA_CA_CERTS|SSL_CERT_(FILE|DIR)|XDG_[A-Z_]+)$/,
    reports: 'nothing',
    objectionTo: (execution) => {
      const model = modelOf(execution);
      if (!needsModel || (model !== undefined && !model.startsWith('-'))) {
        return unenforcedRestriction(execution, program);
      }
      return `"${name}" needs the name of a model; give one with --model, or as model: of the task`;
    },
    command: async ({ execution, folder, session }) => {
      const prompt = promptWithRules(execution, session);
      const promptFile = `${folder}/${PROMPT_FILE}`;
      const values: Record<Placeholder, string> = {
        promptFile,
        folder: execution.cwd,
        model: modelOf(execution) ?? '',
        session: session.id,
      };
      const { source, tools } = execution.agent;
      return {
        notices: tools.allowed === undefined ? [] : [`"tools" in ${source.path} does not limit ${program}`],
        args: args.map((word) => word.replaceAll(PLACEHOLDER, (_text, one: Placeholder) => values[one])),
        ...(named.includes('promptFile') ? { files: { [PROMPT_FILE]: prompt } } : { input: prompt }),
      };
    },
    listen: ({ session }) => new PlainTranscript(named.includes('session') ? session : undefined),
  };
}

/** Of a program whose output is its answer. */
class PlainTranscript implements Transcript {
  readonly #session: ClientCall['session'] | undefined;
  readonly #answer = new OutputTail();
  readonly usage = undefined;
  readonly end = undefined;
  sessionId: string | undefined;
  turns = 0;

  constructor(session: ClientCall['session'] | undefined) {
    this.#session = session;
  }

  get endAtExit(): ClientEnd {
    return { kind: 'done', answer: this.#answer.text.trim() };
  }

  hear(line: string): Heard {
    const isFirst = this.turns === 0;
    this.turns = 1;
    this.sessionId = this.#session?.id;
    this.#answer.add(`${line}\n`);
    return { text: `${line}\n`, isTurn: isFirst };
  }
}

/** Space, and one piece of a word: in single quotes, in double quotes, escaped, or plain. */
const PIECE = /(\s*)(?:'([^']*)'|"((?:[^"\\]|\\[\s\S])*)"|\\([\s\S])|([^\s'"\\]+))/y;

/** Characters to which a shell gives a meaning that a list of words does not have. */
const OF_A_SHELL = /[|&;<>()$`]|^~/;
const IN_DOUBLE_QUOTES = /(?<!\\)[$`]/;

/**
 * Splits a command line into words as a POSIX shell does, with quotes and backslashes. Nothing is expanded, and no shell
 * is started.
 *
 * Source: https://pubs.opengroup.org/onlinepubs/9799919799/utilities/V3_chap02.html#tag_19_02
 *
 * @throws SwarmError BAD_INPUT for an open quote, and for what only a shell could do.
 */
export function splitWords(text: string): readonly string[] {
  const words: string[] = [];
  PIECE.lastIndex = 0;
  for (let at = 0; /\S/.test(text.slice(at)); at = PIECE.lastIndex) {
    const found = PIECE.exec(text);
    if (found === null) throw refusalOf(text, 'a quote or a backslash at its end closes nothing');
    const [, space, single, double, escaped, plain] = found;
    const [special] = OF_A_SHELL.exec(plain ?? '') ?? IN_DOUBLE_QUOTES.exec(double ?? '') ?? [];
    if (special !== undefined) {
      const why = `no shell runs it, so "${special}" has no meaning`;
      throw refusalOf(text, `${why}: put it in single quotes, or the command in a script`);
    }
    const begun = space === '' ? words.pop() : undefined;
    words.push(`${begun ?? ''}${single ?? plain ?? escaped ?? unescaped(double ?? '')}`);
  }
  return words;
}

/** In double quotes a backslash escapes only these. */
function unescaped(text: string): string {
  return text.replaceAll(/\\([$`"\\\n])/g, (_all, one: string) => (one === '\n' ? '' : one));
}

function refusalOf(text: string, why: string): SwarmError {
  return new SwarmError('BAD_INPUT', `cannot split this command into words: ${text.trim()}; ${why}`);
}
