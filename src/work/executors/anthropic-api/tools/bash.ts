import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { runBash } from '#base/shell/bash.ts';
import { failureOf, type ProgramResult, type ProgramRun, runProgram } from '#base/shell/program.ts';
import { lastChars } from '#base/values/text.ts';
import { runConfined } from '../../../sandbox/confine.ts';
import { authorizeCommand, type CommandAccess, type ShellGrant, shellNote } from '../../permissions/shell-grant.ts';
import { type AgentTool, defineTool } from './tool.ts';

const DEFAULT_TIMEOUT_MS = 2 * 60 * 1000;
const MAX_TIMEOUT_MS = 10 * 60 * 1000;
const MAX_OUTPUT_CHARS = 30_000;

export interface ShellOptions extends CommandAccess {
  readonly cwd: string;
  /** The complete environment of a command. It has no API keys. */
  readonly environment: Readonly<Record<string, string>>;
  /** Returns the `commandGuard` for a command that `sandbox` does not confine. */
  guard?(): readonly string[] | undefined;
}

export function bashTool(grant: ShellGrant, options: ShellOptions): AgentTool | undefined {
  if (grant.kind === 'none') return undefined;
  return defineTool({
    name: 'Bash',
    description: `Runs a bash command in the workspace. Each call starts a new shell: the working directory, variables and background processes do not persist.${shellNote(grant, options.sandbox)}`,
    input: z.object({
      command: z.string().min(1).max(100_000),
      timeout: z.int().min(1).max(MAX_TIMEOUT_MS).optional().describe('timeout in milliseconds (default: 120000)'),
      description: z.string().optional().describe('short description of what the command does'),
    }),
    async run({ command, timeout = DEFAULT_TIMEOUT_MS }, { signal }) {
      const policy = await authorizeCommand(grant, command, options);
      const launch = (run: ProgramRun): Promise<ProgramResult> => {
        if (policy !== undefined) return runConfined(policy, run);
        const [program, ...args] = options.guard?.() ?? [];
        return runProgram(program ? { ...run, program, args: [...args, command, run.program, ...run.args] } : run);
      };
      // Models write commands for a terminal, where a failure does not end the script.
      const script = `set +e +u +o pipefail\n${command}\n`;
      const { cwd, environment } = options;
      const { end, output } = await runBash({ cwd, environment, launch, script, timeoutMs: timeout, signal });
      signal.throwIfAborted();
      const failure = failureOf(end, timeout);
      const text = tail(output);
      if (failure !== undefined) throw new SwarmError('BAD_INPUT', `${failure.reason}\n${text}`.trim());
      return text;
    },
  });
}

/** Shortens long output to its end, where errors are usually reported. */
function tail(output: string): string {
  if (output.length <= MAX_OUTPUT_CHARS) return output.trimEnd();
  const cut = lastChars(output, MAX_OUTPUT_CHARS);
  return `[${output.length - cut.length} earlier characters omitted]\n${cut.trimEnd()}`;
}
