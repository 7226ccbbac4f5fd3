import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import { planContextIn } from '#domain/task/planned.ts';
import { withMarkers } from '#prompts/feedback.ts';
import { type Execution, type Executor, SUSPENDED } from '#work/executors/port.ts';
import { checkExecutor, createExecutor } from '#work/executors/registry.ts';
import { type Assignment, resultOf, runWork, type Work } from './work.ts';

/**
 * What executes the tasks assigned to an instance: a function, which receives both scripts and prompts, or the name of a
 * built-in executor. `command` (default) runs a task's `run` as a shell script and does not take prompts. `claude` sends
 * prompts to the Messages API; `claude-code`, `codex`, `gemini` and `opencode` run them with those programs, and
 * `acp: COMMAND` with an agent of the Agent Client Protocol, and `exec: COMMAND` with any other program.
 */
export type ExecutorChoice = ExecutorName | Work;

/** The executor, and the default model (an alias or a full id) for prompt tasks that do not specify one. */
export interface WorkOptions {
  readonly executor?: ExecutorChoice;
  readonly model?: string;
}

/**
 * Creates the executor that the options specify. Undefined if they specify none, so that the stored one applies.
 *
 * @throws SwarmError BAD_INPUT if a prerequisite of the executor is missing on this machine.
 */
export async function resolveExecutor({ executor: choice }: WorkOptions): Promise<Executor | undefined> {
  if (choice === undefined) return undefined;
  if (typeof choice === 'function') return executorOf(choice);
  const executor = await createExecutor(choice);
  await checkExecutor(executor, process.env);
  return executor;
}

/** The options that can be stored in the state directory, which excludes a function. */
export function storedWorkOptions({ executor, model }: WorkOptions): { executor?: ExecutorName; model?: string } {
  return present({ executor: typeof executor === 'function' ? undefined : executor, model });
}

/** Adapts a work function to the executor port. */
function executorOf(work: Work): Executor {
  return {
    name: 'program',
    refuse: () => undefined,
    async execute(execution) {
      const startedAt = performance.now();
      const lost = new AbortController();
      const lose = (): void => lost.abort(abortReason(execution));
      execution.signal.addEventListener('abort', lose, { once: true });
      if (execution.signal.aborted) lose();
      const bounds = { signal: lost.signal, timeoutMs: execution.timeoutMs };
      const end = await runWork(work, assignmentOf(execution), bounds);
      execution.signal.removeEventListener('abort', lose);
      return { ...resultOf(end), durationMs: Math.round(performance.now() - startedAt) };
    },
  };
}

function assignmentOf(execution: Execution): Omit<Assignment, 'signal'> {
  const { attempt, fence, instanceId, notes, prompt, run, swarm, taskId, title } = execution;
  const { cwd, followUp, worktree: own } = execution;
  const note = (text: string): Promise<void> => {
    execution.onActivity?.({ type: 'progress' });
    return swarm.note(text);
  };
  const extras = present({
    ...planContextIn(execution),
    followUp: followUp && withMarkers(followUp),
    worktree: own && { path: own.root ?? cwd, verify: own.verify, ...(own.root !== undefined && { cwd }) },
  });
  return { taskId, title, prompt, run, worker: instanceId, fence, attempt, notes, note, ...extras };
}

function abortReason({ signal, taskId }: Execution): SwarmError {
  if (signal.reason === SUSPENDED)
    return new SwarmError('STOPPED', `task ${taskId} was interrupted, and continues later`);
  if (signal.reason === 'stopping') return new SwarmError('STOPPED', 'the instance is stopping');
  return new SwarmError('STALE_FENCE', `task ${taskId} was cancelled or reassigned to another worker`);
}
