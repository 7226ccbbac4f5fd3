import { SwarmError } from '#base/errors/errors.ts';
import { absolutePath, runProgram } from '#base/shell/program.ts';
import type { RetryOptions } from '#base/time/service-retry.ts';

export interface ToolResult {
  /** Undefined when the program is not installed. */
  readonly exitCode: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs an external program with the user's credentials. Replaced in tests. */
export interface Tool {
  (args: readonly string[], input?: string): Promise<ToolResult>;
  /** The options with which `runGh` retries. */
  readonly retry?: RetryOptions;
}

const TIMEOUT_MS = 120_000;
/** Characters kept at each end of an output that is far beyond any limit of an import, such as the log of a job. */
const KEPT_CHARS = 64 * 2 ** 20;

/** The output is parsed, so prompts, colours, pagers and update notices are disabled. */
const NON_INTERACTIVE_ENV = { GH_PROMPT_DISABLED: '1', GH_NO_UPDATE_NOTIFIER: '1', NO_COLOR: '1' };
const REMOVED_VARIABLES: ReadonlySet<string> = new Set(['GH_FORCE_TTY', 'CLICOLOR_FORCE', 'GH_DEBUG', 'DEBUG']);

/** Runs `program` in the directory `cwd`. It is found on the PATH, but never in that directory. */
export function toolNamed(program: 'bd' | 'gh' | 'ssh', cwd: string, retry: RetryOptions = {}): Tool {
  const run: Tool = async (args, input) => {
    const inherited = Object.entries(process.env).flatMap(([name, value = '']) =>
      REMOVED_VARIABLES.has(name) ? [] : [[name, value]],
    );
    let stdout = '';
    const { end, stderr } = await runProgram({
      program,
      args,
      ...(input === undefined ? {} : { input }),
      environment: { ...Object.fromEntries(inherited), ...NON_INTERACTIVE_ENV, PATH: absolutePath(process.env.PATH) },
      cwd,
      timeoutMs: TIMEOUT_MS,
      signal: new AbortController().signal,
      onData(text) {
        stdout += text;
        if (stdout.length > 3 * KEPT_CHARS) stdout = `${stdout.slice(0, KEPT_CHARS)}${stdout.slice(-KEPT_CHARS)}`;
      },
    });
    if (end.kind === 'exited') return { exitCode: end.exitCode, stdout, stderr };
    if (end.kind === 'could-not-start' && end.code === 'ENOENT') return { exitCode: undefined, stdout, stderr };
    if (end.kind === 'could-not-start') throw new SwarmError('BAD_INPUT', end.reason);
    const kind = end.kind === 'signalled' ? 'killed' : 'timeout';
    throw new SwarmError('TIMEOUT', `${program} ${args[0]} did not finish (${end.kind})`, {}, kind);
  };
  return Object.assign(run, { retry });
}
