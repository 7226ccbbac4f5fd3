/** What to tell a user about a key of an agent file that has no effect. */
import { nearest, quoted } from '#base/values/words.ts';

/** The keys with which the templates of claude-flow describe an agent. No program acts on them. */
export const DESCRIPTIVE_KEYS: ReadonlySet<string> = new Set([
  ...['version', 'created', 'updated', 'author', 'category', 'platform', 'metadata', 'examples'],
  ...['triggers', 'constraints', 'behavior', 'communication', 'integration', 'optimization'],
  ...[
    'sparc_phase',
    'sparc_phases',
    'adr_references',
    'adr_template',
    'ddd_patterns',
    'modes',
    'metrics',
    'performance',
  ],
]);

/** Keys of a task file that users expect in an agent file. */
const OF_TASKS: readonly string[] = [
  ...['agent', 'dependsOn', 'directory', 'env', 'envFrom', 'maxCostUsd', 'maxTokens', 'retries', 'review'],
  ...['sandboxHosts', 'sandboxPaths', 'stall', 'timeout', 'workspace'],
];

const HOOK_NAME = /^((pre|post)(_task|_execution)?|(Pre|Post|Session|Subagent|Permission|UserPrompt)[A-Z]\w+|Stop)$/;

export const UNKNOWN_HOOK_HINT = 'move the script to `pre` or `post` if it should run';

/** The remedy for `key`, which is none of the `known` ones: its right place or spelling, if there is one. */
export function whereItBelongs(key: string, known: readonly string[]): string {
  const name = key.replace(/^hooks\./, '');
  if (name !== key && known.includes(name)) return 'move it out of `hooks`, to the top level';
  if (name === key && HOOK_NAME.test(key)) return 'move it under `hooks`';
  if (OF_TASKS.includes(name)) return 'it belongs in the task file';
  const meant = nearest(
    key,
    known.filter((one) => one.startsWith('hooks.') === (name !== key)),
  );
  if (meant !== undefined) return `did you mean ${quoted(meant)}?`;
  return name === key || /^[A-Z]/.test(name) ? 'it has no effect unless Claude Code knows it' : UNKNOWN_HOOK_HINT;
}
