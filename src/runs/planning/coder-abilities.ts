/** Tells the planner what the agents of its tasks may do. */

import { asData } from '#base/values/text.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { isPlainProgram } from '#definitions/agents/executor-name.ts';
import type { TaskDefaults } from '#definitions/task-file/fields.ts';
import { OUTDATED_TESTS } from '#work/attempt/goal/planner-facts.ts';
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
 * Describes in one paragraph what the coding agents may do.
 *
 * @throws SwarmError BAD_INPUT if an agent file is invalid.
 */
export async function coderAbilities(coders: Coders): Promise<string> {
  const { agentFile, cwd, defaults, environment } = coders;
  const agents = await loadCoders(agentFile, { directory: cwd, environment });
  const shells = await Promise.all(agents.map((agent) => shellText(agent, coders)));
  const held = [
    ...(defaults.testChanges === 'allow' ? [] : ['removes, skips or contradicts existing tests']),
    ...(defaults.checkChanges === 'allow' ? [] : ['loosens or suppresses other checks']),
  ];
  return [
    `A coding agent ${[...new Set(shells)].join('. Another ')}.`,
    'Its work is committed and merged for it. It can ask the user a question or report that it is blocked, which stops its task until someone responds.',
    ...(held.length === 0
      ? []
      : [`Work that ${held.join(', or ')} is held for approval; if the goal needs that, say why in the prompt.`]),
    OUTDATED_TESTS,
  ].join(' ');
}

async function shellText(agent: AgentDefinition, { cwd, defaults, environment, executor }: Coders): Promise<string> {
  const mode = sandboxModeOf(defaults, agent);
  const hosts = defaults.sandboxHosts?.length ? ` and ${asData(defaults.sandboxHosts)}` : '';
  const sandbox = `in a sandbox: it can install packages into its worktree, but not globally, cannot use Docker, and reaches only package registries${hosts}`;
  if (isPlainProgram(executor))
    return `is the user's own program, and runs ${mode === 'strict' ? sandbox : 'without a sandbox'}`;
  if (!hasShell({ agent })) return 'has no shell, so it cannot install packages or run generators';
  const isConfined = mode === 'strict' || (mode === 'auto' && confinesUnderAuto(executor));
  if (isConfined && decideUnasked(agent, cwd).unasked && (await sandboxProblem(environment)) === undefined)
    return `can run any command ${sandbox}`;
  const tools = agent.tools.allowed === undefined ? 'what its client permits' : asData(agent.tools.allowed);
  return `may run the verification command, and use ${tools}. Beyond that, do not count on it to install packages, run generators or use the network`;
}
