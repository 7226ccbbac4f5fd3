/** Tells before a run starts whether its tester and its coders can run commands of their own choice. */

import { join } from 'node:path';
import { present } from '#base/values/present.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { isExecutorName, isPlainProgram } from '#definitions/agents/executor-name.ts';
import type { AgentChoice } from '#domain/goal/goal.ts';
import type { SandboxMode } from '#domain/task/sandbox.ts';
import { descriptorOf } from '../../clients/catalog.ts';
import { loadCoders } from '../../executors/agent-files/role-trust.ts';
import { hasShell } from '../../executors/permissions/denials.ts';
import { grantsOf, unsupportedRuleError } from '../../executors/permissions/grants.ts';
import { confinesUnderAuto } from '../../executors/port.ts';
import { decideUnasked, sandboxModeOf } from '../../executors/trust/sandbox-trust.ts';
import { sandboxProblem } from '../../sandbox/availability.ts';
import { pathProblem } from '../../sandbox/confine.ts';
import { type AgentSource, loadRoleAgent } from '../reviewer/agent.ts';

interface TesterSetting extends AgentSource {
  /** The executor of the workers. */
  readonly executor: string;
  /** The agent files that the user named for the workers. Ignored if there are `coders`. */
  readonly agentFiles?: readonly string[] | undefined;
  /** The sandbox mode of the run's tasks, if they have one. */
  readonly sandbox?: SandboxMode | undefined;
  /** Receives the reason if it is only that this machine cannot provide the sandbox `auto`. */
  onMissingSandbox?(problem: string): void;
}

/**
 * Why the tester could run no command of its own choice on this machine, as a clause; undefined if it can. Allow rules in
 * the settings of a client are not considered.
 *
 * @throws SwarmError BAD_INPUT if an agent file is missing or invalid.
 */
export async function whyTesterCannotExecute(choice: AgentChoice, setting: TesterSetting): Promise<string | undefined> {
  const executor = choice.executor ?? setting.executor;
  if (executor === 'command') return 'executor "command" runs no agent';
  if (isPlainProgram(executor)) return undefined;
  const coders = await codersOf(setting);
  const agent = await loadRoleAgent({ ...choice, name: 'tester', executor }, { ...setting, coders });
  return whyNoOwnCommands(
    agent,
    { files: `${agent.source.path} or the workers' agent file`, role: 'tester' },
    { ...setting, executor },
  );
}

/**
 * Why a new plan must not rely on a second pass by the run's coders, as a clause; undefined if it can.
 *
 * @throws SwarmError BAD_INPUT if an agent file is missing or invalid.
 */
export async function whyCodersCannotPass(setting: TesterSetting): Promise<string | undefined> {
  const { executor } = setting;
  if (!isExecutorName(executor) || executor === 'command' || isPlainProgram(executor))
    return 'the coder is a program or a function';
  for (const coder of await codersOf(setting)) {
    const reason = await whyNoOwnCommands(coder, { files: coder.source.path, role: 'coder' }, setting);
    if (reason !== undefined) return reason;
  }
  return undefined;
}

async function codersOf(setting: TesterSetting): Promise<readonly AgentDefinition[]> {
  const { agentFiles, coders, directory = '', environment, repository } = setting;
  return coders ?? loadCoders(agentFiles, { directory: join(repository, directory), environment });
}

/**
 * Why the agent can run no command of its own choice. A listed command is enough for a tester, but a coder's second pass
 * writes its own scripts. `files` names the source of the agent's rules.
 */
async function whyNoOwnCommands(
  agent: AgentDefinition,
  { files, role }: { readonly files: string; readonly role: 'coder' | 'tester' },
  setting: TesterSetting,
): Promise<string | undefined> {
  const { executor } = setting;
  if (!hasShell({ agent })) return `${files} gives it no shell`;
  const { confinesCommands, hasCoarseRules } = descriptorOf(executor);
  if (hasCoarseRules && unsupportedRuleError({ agent }, executor) !== undefined)
    return `${files} has a rule that ${executor} cannot enforce`;
  const { commands } = grantsOf({ agent });
  const listsCommand = typeof commands !== 'string' && commands.some((one) => !/^git /.test(one));
  if (commands === 'all' || (role === 'tester' && listsCommand) || confinesCommands) return undefined;
  const mode = sandboxModeOf(present({ sandbox: setting.sandbox }), agent);
  if (role === 'coder' && mode !== 'strict' && !confinesUnderAuto(executor))
    return 'an `acp:` coder may run any command only with `sandbox: strict`';
  return whyNoSandbox(agent, setting);
}

/** Why the agent has no sandbox in which it may run any command; undefined if it has one. */
async function whyNoSandbox(agent: AgentDefinition, setting: TesterSetting): Promise<string | undefined> {
  const { environment, repository, sandbox } = setting;
  const { notice, unasked } = decideUnasked(agent, repository);
  if (!unasked) return notice ?? `${agent.source.path} does not have \`sandbox: auto\``;
  const mode = sandboxModeOf(present({ sandbox }), agent);
  if (mode === 'off') return 'the sandbox is turned off';
  const problem = (await sandboxProblem(environment)) ?? pathProblem([repository]);
  if (problem !== undefined && mode === 'auto') setting.onMissingSandbox?.(problem);
  return problem;
}
