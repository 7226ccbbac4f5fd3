/** Values of `--executor`, also stored in a swarm's roster. */
export const EXECUTOR_NAMES = ['command', 'claude', 'claude-code', 'codex', 'gemini', 'opencode'] as const;

/** A built-in executor, or `exec:` followed by the command line of a custom agent. */
export type ExecutorName = (typeof EXECUTOR_NAMES)[number] | `exec:${string}`;

export function isExecutorName(text: string): text is ExecutorName {
  return text.startsWith('exec:') || EXECUTOR_NAMES.some((name) => name === text);
}
