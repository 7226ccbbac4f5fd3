/**
 * The agent of a task: that of its worker, or the one that it names. Each attempt reads the file of a named agent, so an
 * edit or a withdrawn trust applies at once.
 */

import { ifSwarmError, messageOf, SwarmError } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { machineName } from '#base/shell/machine-name.ts';
import { clip } from '#base/values/text.ts';
import { clientHooks } from '#definitions/agents/client-keys.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { withMethod } from '#definitions/agents/roles.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { AGENT_UNAVAILABLE } from '#domain/task/named-agent.ts';
import { isPrompt } from '#domain/task/task.ts';
import { findNamedAgents, ownModelOf, searchFor } from '../../executors/agent-files/named-agents.ts';
import { userSetupOf } from '../../executors/registry.ts';
import { requireGuard, requireTrustedText, trustIn, usableAgent } from '../../executors/trust/file-trust.ts';
import { decideHooks } from '../../executors/trust/hook-policy.ts';
import { narrowed } from '../../executors/trust/narrowing.ts';
import { checkoutOf } from '../../executors/trust/sandbox-trust.ts';
import { RunFiles } from '../../worktree/checkout/run-files.ts';
import type { FailedAttempt } from '../outcome.ts';
import type { AttemptOptions } from './attempt-options.ts';

type TaskAgent = Pick<AttemptOptions, 'agentModel' | 'definition' | 'hooks'>;

/** The agent with the keys that apply to this task, or the end of the attempt if this worker cannot provide it. */
export async function agentOfTask(spec: TaskSpec, worker: AttemptOptions): Promise<TaskAgent | FailedAttempt> {
  // A planner or tester has a file of its own.
  if (spec.role !== undefined) return worker;
  try {
    return await chooseAgent(spec, worker);
  } catch (error) {
    const reason = clip(`on ${machineName()}: ${messageOf(error)}`, MAX_LINE_CHARS);
    return { kind: 'failed', next: 'park', code: AGENT_UNAVAILABLE, reason, isDeclined: true };
  }
}

async function chooseAgent(spec: TaskSpec, worker: AttemptOptions): Promise<TaskAgent> {
  const executor = isPrompt(spec) ? worker.executor.name : 'command';
  const use = { executor, role: 'agent-file', hasWorktree: spec.worktree !== undefined } as const;
  const trust = trustIn(worker.definition, worker.trust);
  requireGuard(worker.definition, use, trust);
  const own = usableAgent(worker.definition, use, trust);
  // Decide again on hooks that were denied: the user may have trusted them since the worker started.
  const hooks =
    worker.hooks.kind === 'denied'
      ? await decideHooks(worker.definition, worker.hooks.required, [executor])
      : worker.hooks;
  if (hooks.kind === 'denied' && isPrompt(spec)) await requireTrustedText(worker.definition);
  const requireScripts = async (guarded: AgentDefinition): Promise<void> => {
    if (!clientHooks(guarded).has('PreToolUse')) return;
    const where = searchFor(spec, worker);
    const [problem] = (await userSetupOf(executor))?.guardProblems?.(guarded, where) ?? [];
    if (problem === undefined) return;
    const source = spec.worktree && { base: spec.worktree.base, repository: checkoutOf(where.directory) };
    const files = source && (await RunFiles.open(source).catch(ifSwarmError));
    // After a switch of branches the base may have the script. The client's call checks that.
    if (!files?.listFromBase().length) throw new SwarmError('BAD_INPUT', problem);
  };
  await requireScripts(own);
  if (spec.agentName === undefined) return { definition: own, hooks };
  const file = await (await findNamedAgents(searchFor(spec, worker))).get(spec.agentName, spec);
  requireGuard(file, { ...use, role: 'named' });
  const agent = usableAgent(file, { ...use, role: 'named' });
  await requireScripts(agent);
  const definition = use.hasWorktree
    ? narrowed(own, await withMethod(agent, 'coder'), 'worktree')
    : narrowed(own, agent, 'shared');
  return { definition, hooks: { kind: 'allowed' }, agentModel: ownModelOf(agent, worker.executor.name) };
}
