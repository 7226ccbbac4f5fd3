/** Tasks that name their agent. */
import type { TaskSpec } from '../commands/command.ts';

/** First level at which a task may name its agent. */
export const NAMED_AGENT_LEVEL = 8;

/** The code of a failure by which a worker says that it lacks, or does not trust, the agent that the task names. */
export const AGENT_UNAVAILABLE = 'AGENT_UNAVAILABLE';

/** True if the task has an agent of its own, which a claimant would replace with itself. */
export function isForWorkers({ agentName, role }: TaskSpec): boolean {
  return (agentName ?? role) !== undefined;
}
