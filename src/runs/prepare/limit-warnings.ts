/** Warns of tasks whose own limits exceed the user's. A planner may have written them before the user set one. */
import { listText } from '#base/values/text.ts';
import { clientValue } from '#definitions/agents/client-keys.ts';
import type { AgentSearch } from '#definitions/agents/roles.ts';
import type { TaskFile } from '#definitions/task-file/admit.ts';
import type { Fields } from '#definitions/task-file/fields.ts';
import { PROJECT_FILE_NAME } from '#definitions/task-file/project-keys.ts';
import { loadCoders } from '#work/executors/agent-files/role-trust.ts';

type Limits = Fields<'maxTurns' | 'timeout'>;

interface UserLimits {
  readonly options: Limits & { readonly agentFile?: readonly string[] };
  readonly project: Limits | undefined;
  /** The place in which to find the coder's file, unless the options name it. */
  readonly search: AgentSearch;
}

const LIMITS = [
  { key: 'timeout', field: 'timeoutMs' },
  { key: 'maxTurns', field: 'maxTurns' },
] as const;

/** One warning for each exceeded limit. A file without a `goal` is not a planner's, so it is compared only with the options. */
export async function limitWarnings(
  { defaults, tasks, topLevel }: TaskFile,
  { options, project, search }: UserLimits,
): Promise<readonly string[]> {
  const limitsCoder = tasks.some(({ maxTurns, worktree }) => maxTurns !== undefined && worktree !== undefined);
  const coders = limitsCoder ? await loadCoders(options.agentFile, search) : [];
  const files = [
    { name: 'the top of the task file', ...topLevel },
    { name: PROJECT_FILE_NAME, ...project },
    ...coders.map((one) => ({ name: one.source.path, maxTurns: clientValue(one, 'maxTurns'), timeoutMs: undefined })),
  ];
  const sources = [{ ...options, name: 'the options' }, ...(defaults.goal === undefined ? [] : files)];
  return LIMITS.flatMap(({ field, key }) => {
    const source = sources.find((one) => one[field] !== undefined);
    const ids = tasks.filter((task) => (task[field] ?? 0) > (source?.[field] ?? Infinity)).map(({ id }) => id);
    if (source === undefined || ids.length === 0) return [];
    return `the \`${key}\` of ${listText(ids, 5)} overrides your lower limit from ${source.name}; to apply yours, remove the key from these tasks`;
  });
}
