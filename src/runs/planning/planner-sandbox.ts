/** Confines the planner of a strict plan. */
import type { AgentDefinition } from '../../agents/definition.ts';
import { sandboxModeOf } from '../../executors/trust/sandbox-trust.ts';
import { taskPolicy } from '../../executors/trust/task-confinement.ts';
import type { TaskFile } from '../../task-file/admit.ts';
import { type Confinement, requireConfinement } from '../../worktree/steps/confinement.ts';
import type { RunContext } from '../context.ts';

interface Planned extends Pick<RunContext, 'environment' | 'project'> {
  readonly definition: AgentDefinition;
  readonly repository: string;
}

/**
 * Undefined unless the plan, one of its tasks or the planner's agent file is strict.
 *
 * @throws SwarmError SANDBOX_UNAVAILABLE
 */
export async function plannerConfinement(
  { defaults, tasks }: TaskFile,
  { definition, environment, project, repository }: Planned,
): Promise<Confinement | undefined> {
  if (![defaults, ...tasks].some((spec) => sandboxModeOf(spec, definition) === 'strict')) return undefined;
  await requireConfinement(environment, repository);
  const request = { environment, spec: defaults, swarmRoot: project.state, workspace: repository };
  return { environment, policyIn: (root) => taskPolicy({ ...request, mode: 'strict', root }) };
}
