/** Values of `--executor`, also stored in a swarm's roster. */
export const EXECUTOR_NAMES = ['command', 'claude', 'claude-code', 'codex', 'gemini', 'opencode'] as const;

/** The prefixes of a command line: of a plain program, and of an agent that speaks the Agent Client Protocol. */
export const COMMAND_PREFIXES = ['exec:', 'acp:'] as const;

/** The executors with a command line, as messages and references show them. */
export const COMMAND_FORMS = COMMAND_PREFIXES.map((prefix) => `${prefix} COMMAND`);

/** All executors, as the end of "expected …". */
export const EXPECTED_EXECUTORS = `${EXECUTOR_NAMES.join(', ')}, ${COMMAND_FORMS.map((form) => `"${form}"`).join(' or ')}`;

type CustomExecutor = `${(typeof COMMAND_PREFIXES)[number]}${string}`;

/** A built-in executor, or `exec:` or `acp:` followed by the command line of a custom agent. */
export type ExecutorName = (typeof EXECUTOR_NAMES)[number] | CustomExecutor;

export function isExecutorName(text: string): text is ExecutorName {
  return isCustomExecutor(text) || EXECUTOR_NAMES.some((name) => name === text);
}

/** Whether the executor is a command that the user gave. It needs the user's trust, and may contain a key. */
export function isCustomExecutor(name: string): name is CustomExecutor {
  return COMMAND_PREFIXES.some((prefix) => name.startsWith(prefix));
}

/** Whether the executor is an `exec:` program, of which only the output and the exit code are known. */
export function isPlainProgram(name: string): boolean {
  return name.startsWith('exec:');
}

/** The command line of a custom executor; undefined for a built-in one. */
export function commandLineOf(name: string): string | undefined {
  return isCustomExecutor(name) ? name.slice(name.indexOf(':') + 1) : undefined;
}
