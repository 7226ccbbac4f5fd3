import { SwarmError } from '#base/errors/errors.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import {
  EXPECTED_EXECUTORS,
  type ExecutorName,
  isCustomExecutor,
  isExecutorName,
} from '#definitions/agents/executor-name.ts';
import type { TaskDefaults } from '#definitions/task-file/fields.ts';

export async function executorsIn(
  definitions: readonly AgentDefinition[],
): Promise<Map<AgentDefinition, ExecutorName>> {
  const entries = await Promise.all(definitions.map(async (one) => [one, await executorIn(one)] as const));
  return new Map(entries.flatMap(([one, name]) => (name === undefined ? [] : [[one, name]])));
}

/**
 * The executor that an agent file specifies, if any. A custom executor is a command written by the file's author, so
 * it requires the same permission as the file's hooks.
 *
 * @throws SwarmError BAD_INPUT for an unknown executor; HOOK_DENIED for a command that was not allowed on this machine.
 */
export async function executorIn({ extra, name, source }: AgentDefinition): Promise<ExecutorName | undefined> {
  const { executor } = extra;
  if (executor === undefined || executor === null) return undefined;
  if (typeof executor !== 'string' || !isExecutorName(executor)) {
    const message = `${source.path}: unknown executor ${JSON.stringify(executor)}; expected ${EXPECTED_EXECUTORS}`;
    throw new SwarmError('BAD_INPUT', message);
  }
  if (!isCustomExecutor(executor)) return executor;
  await requirePermission(source, `agent ${name} specifies a custom executor, "${executor}"`);
  return executor;
}

/**
 * The `setup` and `verify` commands of agent files, as defaults for tasks in worktrees. The first file that specifies
 * a command takes precedence. `sandbox: strict` becomes a default too, because the merge queue knows no agent file.
 *
 * @throws SwarmError HOOK_DENIED for commands that were not allowed on this machine.
 */
export async function stepsIn(files: readonly string[]): Promise<Pick<TaskDefaults, 'sandbox' | 'setup' | 'verify'>> {
  const { loadAgentFile } = await import('#definitions/agents/load.ts');
  const definitions = await Promise.all(files.map((path) => loadAgentFile(path)));
  const steps: { setup?: string; verify?: string } = {};
  for (const { extra, name, source } of definitions) {
    for (const step of ['setup', 'verify'] as const) {
      const command = extra[step];
      if (typeof command !== 'string' || command.trim() === '' || steps[step] !== undefined) continue;
      await requirePermission(source, `agent ${name} specifies a ${step} command, "${command}"`);
      steps[step] = command;
    }
  }
  return definitions.some(({ sandbox }) => sandbox === 'strict') ? { ...steps, sandbox: 'strict' } : steps;
}

async function requirePermission(source: AgentDefinition['source'], what: string): Promise<void> {
  const { openTrustStore } = await import('#work/executors/trust/hook-policy.ts');
  if (openTrustStore().check(source) === 'allowed') return;
  throw new SwarmError('HOOK_DENIED', `${what}; to allow it, run: raft-manager trust ${shellWord(source.path)}`);
}
