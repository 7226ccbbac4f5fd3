/** Finds out for the planner what the agents of its tasks may do. */

import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { isPlainProgram } from '#definitions/agents/executor-name.ts';
import type { TaskDefaults } from '#definitions/task-file/fields.ts';
import type { CoderAbilities, CoderShell } from '#prompts/planner.ts';
import { loadCoders } from '#work/executors/agent-files/role-trust.ts';
import { hasShell } from '#work/executors/permissions/denials.ts';
import { confinesUnderAuto } from '#work/executors/port.ts';
import { decideUnasked, sandboxModeOf } from '#work/executors/trust/sandbox-trust.ts';
import { sandboxProblem } from '#work/sandbox/availability.ts';
import type { RunContext } from '../record/context.ts';

interface Coders extends Pick<RunContext, 'cwd' | 'environment'> {
  readonly agentFile: readonly string[] | undefined;
  readonly executor: string;
  readonly defaults: TaskDefaults;
}

/**
 * Reads the agent files of the coders, and decides how each can run commands.
 *
 * @throws SwarmError BAD_INPUT if an agent file is invalid.
 */
export async function coderAbilities(coders: Coders): Promise<CoderAbilities> {
  const { agentFile, cwd, defaults, environment } = coders;
  const agents = await loadCoders(agentFile, { directory: cwd, environment });
  const shells = await Promise.all(agents.map((agent) => shellOf(agent, coders)));
  return { ...defaults, shells };
}

async function shellOf(agent: AgentDefinition, { cwd, defaults, environment, executor }: Coders): Promise<CoderShell> {
  const mode = sandboxModeOf(defaults, agent);
  if (isPlainProgram(executor)) return { kind: 'program', isConfined: mode === 'strict' };
  if (!hasShell({ agent })) return { kind: 'none' };
  const isConfined = mode === 'strict' || (mode === 'auto' && confinesUnderAuto(executor));
  if (isConfined && decideUnasked(agent, cwd).unasked && (await sandboxProblem(environment)) === undefined)
    return { kind: 'sandbox' };
  return { kind: 'allow-list', tools: agent.tools.allowed };
}
