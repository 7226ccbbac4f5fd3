import { SwarmError } from '#base/errors/errors.ts';
import {
  type EXECUTOR_NAMES,
  type ExecutorName,
  isCustomExecutor,
  isPlainProgram,
} from '#definitions/agents/executor-name.ts';
import type { AgentClient } from './agent-cli/client.ts';
import type { UserSetup } from './agent-cli/user-setup.ts';
import { commandExecutor } from './command.ts';
import type { Executor } from './port.ts';

/** The factories of the built-in executors. They import on demand, because loading an SDK would slow down every command. */
const FACTORIES: Readonly<Record<(typeof EXECUTOR_NAMES)[number], () => Promise<Executor>>> = {
  command: async () => commandExecutor,
  claude: async () => {
    const { createClaudeExecutor } = await import('./anthropic-api/executor.ts');
    return createClaudeExecutor({ environment: process.env });
  },
  'claude-code': async () => clientExecutor((await import('./agent-cli/claude-code/client.ts')).claudeCode),
  codex: async () => clientExecutor((await import('./agent-cli/codex/client.ts')).codex),
  gemini: async () => clientExecutor((await import('./agent-cli/gemini/client.ts')).gemini),
  opencode: async () => clientExecutor((await import('./agent-cli/opencode/client.ts')).openCode),
};

/** The reader of the user's setup for the client of `executor`; undefined if only its calls read that. */
export async function userSetupOf(executor: string): Promise<UserSetup | undefined> {
  if (executor === 'claude-code') return (await import('./agent-cli/claude-code/user-setup.ts')).claudeCodeSetup;
  if (executor === 'gemini') return (await import('./agent-cli/gemini/user-setup.ts')).geminiSetup;
  if (executor === 'codex') return (await import('./agent-cli/codex/user-setup.ts')).codexSetup;
  if (executor === 'opencode') return (await import('./agent-cli/opencode/user-setup.ts')).openCodeSetup;
  return undefined;
}

async function customAgent(name: ExecutorName): Promise<AgentClient> {
  if (isPlainProgram(name)) return (await import('./agent-cli/custom/client.ts')).customClient(name);
  return (await import('./agent-cli/acp/client.ts')).acpClient(name);
}

async function clientExecutor(client: AgentClient): Promise<Executor> {
  const { createClientExecutor } = await import('./agent-cli/executor.ts');
  return createClientExecutor(client, { environment: process.env });
}

/**
 * Creates the executor called `name`. Tasks with a `run` field always run in the shell.
 *
 * @throws SwarmError BAD_INPUT if the command line of a custom executor is invalid.
 */
export async function createExecutor(name: ExecutorName): Promise<Executor> {
  const executor = isCustomExecutor(name) ? await clientExecutor(await customAgent(name)) : await FACTORIES[name]();
  return executor === commandExecutor ? executor : withShell(executor);
}

/** The combined capabilities and requirements of a swarm's executors. */
export type Workforce = Pick<Executor, 'name' | 'preflight' | 'refuse'>;

/** Combines the executors `names` into a workforce, which accepts a task if at least one of them does. */
export async function createWorkforce(names: readonly ExecutorName[]): Promise<Workforce> {
  const executors = await Promise.all([...new Set(names)].map(createExecutor));
  const [first = commandExecutor] = executors;
  if (executors.length < 2) return first;
  return {
    name: executors.map(({ name }) => name).join(', '),
    preflight: async (environment) => {
      const missing = await Promise.all(executors.map((one) => one.preflight?.(environment)));
      const reasons = missing.filter((reason) => reason !== undefined);
      return reasons.length === 0 ? undefined : reasons.join('\n');
    },
    refuse: (task) => {
      const refusals = executors.map((one) => one.refuse(task));
      return refusals.includes(undefined) ? undefined : refusals[0];
    },
  };
}

/**
 * Checks that the executor can work in this environment, before anything is started or changed.
 *
 * @throws SwarmError BAD_INPUT naming the missing requirement.
 */
export async function checkExecutor(
  executor: Pick<Executor, 'preflight'>,
  environment: Readonly<Record<string, string | undefined>>,
): Promise<void> {
  const reason = await executor.preflight?.(environment);
  if (reason !== undefined) throw new SwarmError('BAD_INPUT', reason);
}

/** Routes tasks with a `run` field to the shell and all others to `model`. */
function withShell(model: Executor): Executor {
  const executorFor = ({ run }: { readonly run?: string | undefined }): Executor =>
    run === undefined ? model : commandExecutor;
  return {
    name: model.name,
    ...(model.account === undefined ? {} : { account: model.account }),
    ...(model.streams && { streams: true }),
    ...(model.steering && { steering: true }),
    ...(model.preflight === undefined ? {} : { preflight: model.preflight.bind(model) }),
    refuse: (task) => executorFor(task).refuse(task),
    execute: (execution) => executorFor(execution).execute(execution),
  };
}
