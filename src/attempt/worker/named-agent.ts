/** The agent of a task that names one. Each attempt reads its file, so an edit or a withdrawn trust applies at once. */
import { withMethod } from '../../agents/roles.ts';
import { narrowed } from '../../executors/narrowing.ts';
import { findNamedAgents, ownModelOf, searchFor } from '../../executors/trust/named-agents.ts';
import { messageOf } from '../../protocol/errors.ts';
import { MAX_LINE_CHARS } from '../../protocol/limits/tasks.ts';
import { clip } from '../../protocol/text.ts';
import { machineName } from '../../shell/machine-name.ts';
import type { TaskSpec } from '../../tasks/commands/command.ts';
import { AGENT_UNAVAILABLE } from '../../tasks/task/named-agent.ts';
import type { Failed } from '../outcome.ts';
import type { AttemptOptions } from './attempt-options.ts';

/** What replaces the agent of `worker`, or the end of the attempt if this machine cannot provide it. */
export async function namedAgentOf(
  name: string,
  spec: TaskSpec,
  worker: AttemptOptions,
): Promise<Pick<AttemptOptions, 'agentModel' | 'definition' | 'hooks'> | Failed> {
  try {
    const agent = await (await findNamedAgents(searchFor(spec, worker))).get(name, spec);
    const definition =
      spec.worktree === undefined
        ? narrowed(worker.definition, agent, 'shared')
        : narrowed(worker.definition, await withMethod(agent, 'coder'), 'worktree');
    return { definition, hooks: { kind: 'allowed' }, agentModel: ownModelOf(agent, worker.executor.name) };
  } catch (error) {
    const reason = clip(`on ${machineName()}: ${messageOf(error)}`, MAX_LINE_CHARS);
    return { kind: 'failed', next: 'park', code: AGENT_UNAVAILABLE, reason };
  }
}
