/** Tasks that name their agent. From log level 8. */
import type { TaskSpec } from '../commands/command.ts';

/** The code of a failure by which a worker says that it lacks, or does not trust, the agent that the task names. */
export const AGENT_UNAVAILABLE = 'AGENT_UNAVAILABLE';

/** True if the task has an agent of its own, which a claimant would replace with itself. */
export function isForWorkers({ agentName, role }: TaskSpec): boolean {
  return (agentName ?? role) !== undefined;
}
