/** Confines the planner of a plan, and the writer of a run's texts for the maintainer. */

import type { AgentDefinition } from '#definitions/agents/definition.ts';
import type { SandboxSpec } from '#domain/task/sandbox.ts';
import { sandboxModeOf } from '#work/executors/trust/sandbox-trust.ts';
import { confinementOf } from '#work/executors/trust/task-confinement.ts';
import { type Confinement, requireConfinement } from '#work/worktree/isolation/confinement.ts';
import type { RunContext } from '../record/context.ts';

interface Planned extends Pick<RunContext, 'environment' | 'project'> {
  readonly definition: AgentDefinition;
  readonly repository: string;
}

/**
 * The sandbox of the planner. It is strict if the plan, one of its tasks or the planner's agent file is.
 *
 * @throws SwarmError SANDBOX_UNAVAILABLE
 */
export async function plannerConfinement(
  { defaults, tasks }: { readonly defaults: SandboxSpec; readonly tasks: readonly SandboxSpec[] },
  { definition, environment, project, repository }: Planned,
): Promise<Confinement | undefined> {
  const isStrict = [defaults, ...tasks].some((spec) => sandboxModeOf(spec, definition) === 'strict');
  if (isStrict) await requireConfinement(environment, repository);
  const host = { environment, swarmRoot: project.state, workspace: repository };
  return confinementOf(isStrict ? { ...defaults, sandbox: 'strict' } : defaults, host);
}
