/** Lets a coder that makes progress continue when the default time limit ends its call. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { MAX_WORKED_MS } from '#base/limits/tasks.ts';
import { retry } from '#base/time/request-retry.ts';
import { durationText } from '#base/values/duration.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { allowedAttempts } from '#domain/task/lease.ts';
import { spentByAgent } from '#domain/task/review.ts';
import { isPrompt, type TaskRecord } from '#domain/task/task.ts';
import { addUsage, exhaustion, NO_USAGE, type Usage, usageSince } from '#domain/task/usage.ts';
import { joinedMessage } from '#prompts/feedback.ts';
import { afterSpending, joinedResult } from '../../executors/calls/further-call.ts';
import { maxTurnsOf } from '../../executors/permissions/restrictions.ts';
import type { Execution, ExecutionResult, Executor } from '../../executors/port.ts';
import { digestWorktree } from '../../worktree/files/tree-digest.ts';
import type { TaskWorktree } from '../../worktree/open/worktree.ts';
import type { AttemptOptions, InstanceServices } from './attempt-options.ts';
import type { LocalLease } from './local-lease.ts';

/** The shortest call whose duration gets its own entry in the log. */
const MIN_LOGGED_MS: Millis = 60_000;

interface OvertimeOptions extends Pick<AttemptOptions & InstanceServices, 'clock' | 'machine' | 'session'> {
  readonly lease: LocalLease;
  /** The task at the start of the attempt. */
  readonly record: TaskRecord;
  readonly worktree: TaskWorktree;
}

/**
 * Wraps `executor` so that a call that has changed the worktree continues after its timeout, in the same attempt. A script,
 * a task with a `timeout` and a task without retries get no overtime. Without budget, the call ends with `isSuspended`.
 */
export function withOvertime(executor: Pick<Executor, 'execute'>, options: OvertimeOptions): Pick<Executor, 'execute'> {
  const { clock, lease, machine, record, session, worktree } = options;
  const isLimited = record.spec.timeoutMs !== undefined || allowedAttempts(record, machine.settings) === 1;
  if (isLimited || !isPrompt(record.spec)) return executor;
  // The agent may have broken its repository, which the commit reports or repairs.
  const digest = () => digestWorktree(worktree).catch(ifSwarmError);
  let workedMs = record.workedMs ?? 0;

  /** Adds a call to the time worked. The log also gets the usage, so that the budget of the run is up to date. */
  async function countCall(durationMs: Millis, spent: Usage): Promise<void> {
    workedMs += durationMs;
    if (durationMs < MIN_LOGGED_MS) return;
    const usage = usageSince(spentByAgent(record), spent);
    const command = { kind: 'report-usage', ...lease.claim, usage, workedMs } as const;
    await retry(() => session.execute(command), { clock, signal: lease.signal });
  }

  async function execute(call: Execution): Promise<ExecutionResult> {
    const { budget, signal, timeoutMs } = call;
    const before = await digest();
    const end = await executor.execute(call);
    const spent = addUsage(budget.spent, end.usage ?? NO_USAGE);
    if (signal.aborted) return end;
    await countCall(end.outcome === 'timed-out' ? timeoutMs : Math.round(end.durationMs), spent);
    if (end.outcome !== 'timed-out') return end;
    if (workedMs + timeoutMs > MAX_WORKED_MS)
      return { ...end, reason: `the agent has worked for ${durationText(workedMs)}, and its last call ${end.reason}` };
    if (before === (await digest())) return { ...end, reason: `the agent changed no file, and ${end.reason}` };
    const exhausted = exhaustion(spent, budget) ?? machine.exhaustionOf(record.runId, record);
    if (exhausted !== undefined) return { ...end, isSuspended: true, reason: 'no budget is left for another call' };
    const text = `the agent has worked for ${durationText(workedMs)} and is still changing files; continuing`;
    call.history?.record({ type: 'notice', text });
    call.onOutput?.(`${text}\n`);
    return joinedResult(end, await execute(continuationOf(call, end, lease.inbox.take())));
  }

  return { execute };
}

/** The call that continues `call` with its remaining turns and budget, and with the `comments` that users have sent meanwhile. */
function continuationOf(
  call: Execution,
  { usage = NO_USAGE }: ExecutionResult,
  comments: string | undefined,
): Execution {
  const maxTurns = maxTurnsOf(call);
  return {
    ...afterSpending(call, usage),
    ...present({ followUp: joinedMessage(call.followUp, comments) }),
    isRepeated: true,
    maxTurns: maxTurns === undefined ? undefined : Math.max(1, maxTurns - usage.turns),
  };
}
