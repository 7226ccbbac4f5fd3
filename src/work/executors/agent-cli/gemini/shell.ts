import { dirname } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import type { ClientCall } from '../client.ts';
import { ALLOW_LIST, allowListBecause, runsUnasked, type ShellSetup, unaskedShell } from '../confinement/unasked.ts';
import type { GeminiSettings } from './settings.ts';

/**
 * The `ShellRules.unwrap` lines for Gemini CLI, which also starts `bash` for hooks and MCP servers. It marks the
 * model's commands with a variable and a `shopt` prefix, and surrounds them with lines that record background
 * processes, which end with the sandbox anyway. A command with other surroundings matches no allowed one, so it is
 * confined.
 */
export const UNWRAP = `case $GEMINI_CLI_IN_SHELL$command in "$command") case $command in 'shopt -u '*) ;; *) outside "$@" ;; esac ;; esac
before='
(
  trap '\\''jobs -p > "$_bgpids_file"'\\'' EXIT
'
after='
)
__code=$?
exit $__code'
case $command in 'shopt -u '*"$before"*"$after")
  command=\${command#*"$before"}
  command=\${command%"$after"}
esac`;

/**
 * Makes the client run the model's commands in the sandbox. It looks `bash` up in `PATH`.
 *
 * @throws SwarmError BAD_INPUT under `strict` when the client would start its own sandbox.
 */
export async function geminiShell(call: ClientCall, settings: GeminiSettings): Promise<ShellSetup> {
  const { environment, execution } = call;
  if (execution.sandbox?.mode === 'strict') checkNoOwnSandbox(settings);
  if (settings.isPlanning || (settings.hasOwnSandbox && !runsUnasked(execution))) return ALLOW_LIST;
  if (settings.hasOwnSandbox) return allowListBecause('your Gemini CLI settings start its own sandbox');
  return unaskedShell(call, { shell: 'bash', unwrap: UNWRAP, prefixes: settings.allowedPrefixes }, async (script) => ({
    PATH: `${dirname(script)}:${environment.PATH ?? '/usr/local/bin:/usr/bin:/bin'}`,
  }));
}

/** Checks that the client can run under `strict`. @throws SwarmError BAD_INPUT if it would start its own sandbox. */
export function checkNoOwnSandbox(settings: GeminiSettings): void {
  if (settings.hasOwnSandbox) {
    throw new SwarmError(
      'BAD_INPUT',
      'cannot run Gemini CLI with sandbox "strict": its own sandbox cannot start inside; turn off GEMINI_SANDBOX, tools.sandbox and security.toolSandboxing, or use sandbox "auto"',
    );
  }
}
