/** The script through which Claude Code starts every shell command, hook and stdio MCP server. */
import { join } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { writeFileSync } from '#base/shell/files.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { commandGuard, systemBash } from '../../permissions/command-guard.ts';
import type { ClientCall } from '../client.ts';
import { unsetClientKeys } from '../confinement/client-keys.ts';
import { isExecutable } from '../find-client.ts';
import { type Settings, table } from '../settings-files.ts';
import { hookSandboxLines } from './hook-sandbox.ts';
import { readSettingsLayers } from './settings.ts';

/** The variable that names the script. Source: https://code.claude.com/docs/en/env-vars */
export const PREFIX_VARIABLE = 'CLAUDE_CODE_SHELL_PREFIX';

/** The bash condition that the script was started for a hook or a server, and not for the Bash tool. */
const IS_HOOK = '[[ $1 != */shell-snapshots/* && -n $CLAUDE_PROJECT_DIR ]]';

/**
 * The script for `PREFIX_VARIABLE`. It runs `lines`, which may change the command in `$1`, or set the array `guard` to a
 * program that starts it. Then it runs the command as the client would: through the user's `own` prefix, or else in
 * `/bin/sh` for a hook, and in the shell of the Bash tool for that tool.
 *
 * A server, which alone lacks CLAUDE_CODE_CHILD_SESSION, passes only through bash, because dash drops variables with names
 * such as `api-key`.
 */
export function prefixScript(lines: string, own: unknown): string {
  const [, program = own, options = ''] = /^(.+)( -.*)$/s.exec(String(own)) ?? [];
  return `#!${systemBash()} -p
shift $(($# - 1))
guard=()
${lines}
${typeof program === 'string' ? `exec "\${guard[@]}" ${shellWord(program)}${options} "$1"` : ''}
if ${IS_HOOK}; then
  [ -z "$CLAUDE_CODE_CHILD_SESSION" ] || exec "\${guard[@]}" /bin/sh -c "$1"
  exec -a sh "$BASH" -pc "$1"
fi
exec "\${guard[@]}" "\${SHELL:-bash}" -c "$1"
`;
}

/**
 * Stores `script` with `add`, which returns its path, and returns the value of `PREFIX_VARIABLE`. For a command or hook,
 * the client takes what follows the last " -" for options, even within a path. For a server, the whole value is the
 * program. So both readings name a script.
 */
export function addPrefix(script: string, add: (name: string, script: string) => string): string {
  const path = add('prefix', script);
  return path.includes(' -') ? add('prefix -', script) : path;
}

/**
 * The settings that pass the commands which run outside the client's sandbox through the `commandGuard`, and confine
 * the hooks. A hook could rewrite commands too, but the permission rules would see the new text. `given` are the other
 * settings of the call.
 *
 * @throws SwarmError BAD_INPUT when a settings file cannot be read; SANDBOX_UNAVAILABLE when the script cannot be started.
 */
export async function guardPrefix(
  { environment, execution, tempDir }: Pick<ClientCall, 'environment' | 'execution' | 'tempDir'>,
  given: Settings,
): Promise<Settings> {
  const guard = commandGuard(execution);
  const ofHooks = hookSandboxLines({ environment, execution });
  if (guard === undefined && ofHooks === undefined) return {};
  const layers = (await readSettingsLayers(execution.cwd, environment)).map(({ content }) => content);
  const own = [given, ...layers, { env: environment }]
    .map(({ env }) => table.parse(env)[PREFIX_VARIABLE])
    .find(Boolean);
  // The client runs `... && eval COMMAND < /dev/null && pwd -P >| FILE`, and writes a single quote as '"'"'.
  const lines = `${IS_HOOK} || ${unsetClientKeys({ environment, execution })}
if ${IS_HOOK}; then
  ${ofHooks ?? ':'}
elif [[ -z $SANDBOX_RUNTIME ]]; then
  text=\${1#* && eval }; text=\${text% && pwd -P *}; text=\${text% < /dev/null}; text=\${text#\\'}; text=\${text%\\'}
  ${guard ? `quote=\\'; guard=(${guard.map(shellWord).join(' ')} "\${text//$quote\\"$quote\\"$quote/$quote}")` : ''}
fi`;
  const path = addPrefix(prefixScript(lines, own), (name, script) => {
    writeFileSync(join(tempDir, name), script, { mode: 0o700 });
    return join(tempDir, name);
  });
  if (isExecutable(path)) return { env: { [PREFIX_VARIABLE]: path } };
  throw new SwarmError('SANDBOX_UNAVAILABLE', `cannot start programs in ${tempDir}; set TMPDIR and restart the swarm`);
}
