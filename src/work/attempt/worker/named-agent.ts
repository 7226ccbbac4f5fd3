/** The agent of a task that names one. Each attempt reads its file, so an edit or a withdrawn trust applies at once. */

import { messageOf } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { machineName } from '#base/shell/machine-name.ts';
import { clip } from '#base/values/text.ts';
import type { TaskSpec } from '#consensus/tasks/commands/command.ts';
import { AGENT_UNAVAILABLE } from '#consensus/tasks/task/named-agent.ts';
import { withMethod } from '#definitions/agents/roles.ts';
import { narrowed } from '../../executors/narrowing.ts';
import { findNamedAgents, ownModelOf, searchFor } from '../../executors/trust/named-agents.ts';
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
