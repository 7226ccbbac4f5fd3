import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import { isStop, readFinalMessage } from '#definitions/agents/final-message.ts';
import { packagedName } from '#definitions/agents/places.ts';
import { CUSTOM_VARIABLES } from '../../../clients/variables.ts';
import { unsupportedRestrictionError } from '../../permissions/grants.ts';
import { answerCollector } from '../../results/agent-result.ts';
import {
  type AgentClient,
  type ClientCall,
  type ClientEnd,
  modelOf,
  type ParsedLine,
  type Transcript,
} from '../client.ts';
import { promptWithRules } from '../prompt.ts';
import { CommandLine } from './command-line.ts';
import { PLAIN_PROGRAM } from './descriptor.ts';

const PROMPT_FILE = 'prompt.txt';

/**
 * Creates a client for a custom agent, such as `exec: my-agent --prompt-file {promptFile}`. The agent reads the prompt
 * from that file, or from standard input if there is no `{promptFile}`. Its standard output is the result, and its exit
 * code determines the outcome, unless it is blocked or has a question.
 *
 * @throws SwarmError BAD_INPUT if the command line is invalid.
 */
export function customClient(name: ExecutorName): AgentClient {
  const line = new CommandLine(name, {
    placeholders: ['promptFile', 'folder', 'model', 'session'],
    example: 'exec: my-agent --prompt-file {promptFile}',
  });
  const { program } = line;
  /** The agent files whose `tools` were reported as not enforced. Once is enough, and every call would repeat it. */
  const reported = new Set<string>();
  return {
    ...PLAIN_PROGRAM,
    name,
    title: program,
    program,
    variables: CUSTOM_VARIABLES,
    validate: (execution) => line.modelError(execution) ?? unsupportedRestrictionError(execution, program),
    command: async ({ execution, tempDir, session }) => {
      const prompt = promptWithRules(execution, session, { reservations: 'cli', isProgram: true });
      const promptFile = `${tempDir}/${PROMPT_FILE}`;
      const values = {
        promptFile,
        folder: execution.cwd,
        model: modelOf(execution) ?? '',
        session: session.id,
      };
      const { narrows, tools } = execution.agent;
      // A named agent without a tool list has the list of its worker, so the notice names the worker's file.
      const owner = narrows !== undefined && narrows.tools.allowed === tools.allowed ? narrows : execution.agent;
      const { path } = owner.source;
      const isUsersList = tools.allowed !== undefined && !owner.hasRoleTools && packagedName(path) === undefined;
      const isNew = isUsersList && !reported.has(path);
      if (isNew) reported.add(path);
      return {
        notices: isNew ? [`"tools" in ${path} is not enforced for ${program}`] : [],
        args: line.args(values),
        ...(line.has('promptFile') ? { files: { [PROMPT_FILE]: prompt } } : { input: prompt }),
      };
    },
    createTranscript: ({ execution, session }) =>
      new PlainTranscript(line.has('session') ? session : undefined, execution),
  };
}

/** The transcript of a program whose entire output is its result. */
class PlainTranscript implements Transcript {
  readonly #session: ClientCall['session'] | undefined;
  /** The answer is the result of a task, and not, for example, a reviewer's verdict. */
  readonly #isTaskResult: boolean;
  readonly #answer: ReturnType<typeof answerCollector>;
  readonly usage = undefined;
  readonly end = undefined;
  sessionId: string | undefined;
  turns = 0;

  constructor(session: ClientCall['session'] | undefined, execution: ClientCall['execution']) {
    this.#answer = answerCollector(execution);
    this.#session = session;
    this.#isTaskResult = execution.answerSchema === undefined && execution.consultation === undefined;
  }

  get endAtExit(): ClientEnd {
    return { kind: 'done', answer: this.#answer.text.trim() };
  }

  /**
   * The answer, if it reports a block or a question; otherwise undefined. A program that cannot continue often also
   * exits with an error, and repeating it would not help.
   */
  get endAtErrorExit(): ClientEnd | undefined {
    return this.#isTaskResult && isStop(readFinalMessage(this.#answer.text).result) ? this.endAtExit : undefined;
  }

  parseLine(line: string): ParsedLine {
    const isFirst = this.turns === 0;
    this.turns = 1;
    this.sessionId = this.#session?.id;
    this.#answer.add(`${line}\n`);
    return { text: `${line}\n`, isTurn: isFirst, entries: [{ type: 'output', text: `${line}\n` }] };
  }
}
