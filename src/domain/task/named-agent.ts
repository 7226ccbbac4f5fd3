/** Tasks that name their agent. */
import { isDecided } from '../queue/queue-record.ts';
import type { TaskRecord } from './task.ts';

/** The code of a failure by which a worker says that it lacks, or does not trust, the agent that the task names. */
export const AGENT_UNAVAILABLE = 'AGENT_UNAVAILABLE';

/** True if a claimant would replace the task's own agent with itself, or repeat work that only waits for its `post` hook. */
export function isForWorkers({ merge, spec }: TaskRecord): boolean {
  return (spec.agentName ?? spec.role) !== undefined || isDecided(merge);
}
