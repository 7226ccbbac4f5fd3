/** The script that a client without a usable sandbox starts in place of its shell under `sandbox: auto`. */
import { READ_ONLY_VARIABLES, shellWord } from '#base/values/shell-word.ts';
import { temporaryVariables } from '../../../sandbox/variables.ts';
import { WORK_VARIABLE } from '../../port.ts';
import type { Launch, ShellRules } from '../client.ts';

/** The environment variable that passes the command to the shell in the sandbox. */
const COMMAND = 'RAFT_MANAGER_SHELL_COMMAND';

/** Variables that the sandbox sets, extends or withholds. */
const SANDBOX_VARIABLES: readonly string[] = [
  ...['HTTP', 'HTTPS', 'ALL', 'NO', 'FTP', 'GRPC'].flatMap((one) => [`${one}_PROXY`, `${one.toLowerCase()}_proxy`]),
  ...Object.keys(temporaryVariables('')),
  ...['GIT_CONFIG_PARAMETERS', 'JAVA_TOOL_OPTIONS', 'RAFT_MANAGER_TOKEN', 'SSH_AUTH_SOCK'],
];

/** Variables that are given to the sandbox once, and not with each command. */
export const FIXED_VARIABLES: readonly string[] = [...SANDBOX_VARIABLES, ...READ_ONLY_VARIABLES];

/**
 * The script that runs in the sandbox, for `/bin/sh -c`. It reads the command, its directory and its variables from its
 * input.
 */
export function receiverOf({ shell }: ShellRules): string {
  return `eval "$(/bin/cat)"; set -- "$${COMMAND}"; unset ${COMMAND}; cd -- "$PWD" && exec ${shellWord(shell)} -c "$1" </dev/null`;
}

/** Quotes any text for the shell, including words that would be patterns or reserved words. */
const literal = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

/**
 * The text of the script. It removes `directory`, its own, from the start of `PATH`. Only bash has read-only
 * variables, and `export -n` to leave them out.
 *
 * @param confined starts `receiverOf(rules)` in the sandbox. Undefined if the client runs only allowed commands.
 * @param guard the `commandGuard`, which starts the allowed commands.
 */
export function shellScript(
  rules: ShellRules,
  confined: Launch | undefined,
  directory: string,
  guard?: readonly string[],
): string {
  const { exact, prefixes, shell, unwrap = '' } = rules;
  const allowed = (patterns: readonly string[]): string =>
    patterns.length === 0 ? '' : `${patterns.join(' | ')}) allowed "$@" ;;`;
  const start = `#!/bin/sh
PATH=\${PATH#${literal(`${directory}:`)}}
[ "$SHELL" = "$0" ] && SHELL=${shellWord(shell)}
outside() { exec ${shellWord(shell)} "$@"; }
allowed() { exec ${guard ? `${guard.map(literal).join(' ')} "$command" ` : ''}${shellWord(shell)} "$@"; }
[ "$1" = -c ] || outside "$@"
command=$2
${unwrap}`;
  if (confined === undefined) return `${start}\nallowed "$@"\n`;
  const variables = Object.entries(confined.environment).map(([name, value]) => `${name}=${value}`);
  return `${start}
case $command in
${allowed([...exact, ...prefixes].map((one) => literal(one.trim())))}
*[\\;\\&\\|\\<\\>\\(\\)\\\`\\$]* | *'
'*) ;;
${allowed(prefixes.map((one) => `${literal(`${one.trim()} `)}*`))}
esac
unset ${SANDBOX_VARIABLES.join(' ')}
export PWD ${COMMAND}="$command"
exec /usr/bin/env -i ${WORK_VARIABLE}="$${WORK_VARIABLE}" ${[...variables, confined.program, ...confined.args].map(literal).join(' ')} <<END
$(command export -n ${READ_ONLY_VARIABLES.join(' ')} 2>/dev/null; export -p)
END
`;
}
