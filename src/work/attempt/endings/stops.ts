/** Parks a task whose agent is blocked, has a question, or was denied a command that it needs. */

import { MAX_LINE_CHARS, MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { plain } from '#base/shell/plain-text.ts';
import { shortened } from '#base/values/text.ts';
import { isStop } from '#definitions/agents/final-message.ts';
import type { FailureCause } from '#domain/task/cause.ts';
import { grantableCommands } from '#domain/task/denial.ts';
import { visibleCommand } from '#domain/task/visible-command.ts';
import { denialReason, wordsOf } from '#views/cause-text.ts';
import type { ExecutionResult } from '../../executors/port.ts';
import { type AttemptOutcome, type CheckFailure, outcomeOfRound, parked, reportOfRound } from '../outcome.ts';
import type { TaskLease } from '../port.ts';

type Reported = Pick<ExecutionResult, 'blockedTools' | 'denied' | 'deniedTools' | 'result' | 'ungrantable'>;

/**
 * The longest command that a reason quotes, since the reason also has the agent's words and the remedy.
 * `TaskJson.deniedCommands` has the whole commands.
 */
const MAX_COMMAND_CHARS = 200;

/**
 * Why the task must wait for a user; undefined if the agent has neither stopped nor been denied anything. Call it only
 * for an agent that has stopped or changed nothing.
 */
export function stopOf(reported: Reported, taskId: string): CheckFailure | undefined {
  const { denied = [], result, ungrantable = [] } = reported;
  const command = denied.at(-1);
  if (command === undefined) {
    if (!isStop(result)) return toolDenial(reported);
    return {
      code: result?.status === 'question' ? 'QUESTION' : 'BLOCKED',
      reason: shortened(wordsOf(reported), MAX_LINE_CHARS),
    };
  }
  const more = denied.length > 1 ? ` and ${denied.length - 1} more` : '';
  const problem = `permission denied: ${shortened(visibleCommand(command), MAX_COMMAND_CHARS)}${more}`;
  const isGrantable = grantableCommands({ deniedCommands: denied, ungrantable }).length > 0;
  const obstacle = isGrantable ? undefined : ungrantable.at(-1)?.cause;
  if (obstacle === undefined)
    return deniedWith(reported, { problem, remedy: `to allow it, run "raft-manager task grant ${taskId}"` });
  const failure = deniedWith(reported, { problem, remedy: `it cannot be granted: ${obstacle}` });
  return { ...failure, cause: { kind: 'ungrantable', problem: obstacle } };
}

/** The failure for denied tools; undefined if there are none. Unlike a command, a tool cannot be granted. */
function toolDenial(reported: Reported): CheckFailure | undefined {
  const { blockedTools = [], deniedTools = [] } = reported;
  if (deniedTools.length === 0) return undefined;
  const tools = shortened(plain(deniedTools.join(', ')), MAX_COMMAND_CHARS);
  if (deniedTools.every((tool) => blockedTools.includes(tool))) {
    return deniedWith(reported, {
      problem: `a hook blocked ${tools}`,
      remedy: 'change the task or the hook, then retry the task',
    });
  }
  const problem = `permission denied for ${tools}`;
  const remedy = "allow it in the agent file or the client's settings if it is needed, then retry the task";
  return deniedWith(reported, { problem, remedy });
}

function deniedWith(reported: Reported, parts: Record<'problem' | 'remedy', string>): CheckFailure {
  const cause: FailureCause = { kind: 'denied', ...parts };
  return { code: 'PERMISSION_DENIED', reason: denialReason(cause, wordsOf(reported)), cause };
}

/**
 * Adds the words of an agent that has stopped to the task's notes. A reason has only one line, and an agent without a
 * saved conversation learns from the note what an answer refers to.
 */
export async function noteStop({ result }: Reported, lease: Pick<TaskLease, 'note'>): Promise<void> {
  if (result === undefined || !isStop(result)) return;
  const text = shortened(`${result.status}: ${result.summary}`, MAX_NOTE_CHARS);
  await lease.note(text, { isStop: true });
}

/**
 * The outcome of an attempt without a worktree: parked if its agent has stopped. Without a worktree, only the agent can
 * tell whether it has changed anything.
 */
export async function parkIfStopped(end: ExecutionResult, lease: TaskLease): Promise<AttemptOutcome> {
  const isDone = end.outcome !== 'completed' || (end.result?.status ?? 'done') === 'done';
  const stop = isDone ? undefined : stopOf(end, lease.claim.taskId);
  if (stop === undefined) return outcomeOfRound(end);
  await noteStop(end, lease);
  return { ...reportOfRound(end), ...parked(stop) };
}
