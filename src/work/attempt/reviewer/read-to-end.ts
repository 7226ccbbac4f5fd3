/** Sends a reviewer back once if it has decided before reading the whole diff. */

import { exhaustion } from '#consensus/tasks/task/usage.ts';
import { unreadMessage } from '#prompts/reviewer.ts';
import { afterSpending, joinedResult } from '../../executors/calls/further-call.ts';
import { withHistoryListener } from '../../executors/history.ts';
import type { Checkpoint, ExecutionResult, SavedTurn } from '../../executors/port.ts';
import type { PartLine } from '../../worktree/diff/diff-parts.ts';
import type { Consultation, ConsultedAgent } from './consultation.ts';
import { DiffReading } from './reading.ts';
import { readVerdict } from './verdict.ts';

/** A reviewer's answer, and how much it had read when it gave it. */
export interface InformedAnswer extends ExecutionResult, Pick<DiffReading, 'coverage' | 'unread'> {}

/** Calls the reviewer, and continues its conversation if it has left some of `lines` unread. `id` is that of the call. */
export async function readToEnd(
  executor: ConsultedAgent['executor'],
  question: Consultation,
  { id, lines }: { readonly id: string; readonly lines: readonly PartLine[] },
): Promise<InformedAnswer> {
  let reading = new DiffReading(lines, executor);
  let saved: SavedTurn | undefined;
  const checkpoint: Checkpoint = {
    // After an outage or a stall, a new conversation starts, which has read nothing.
    async load() {
      reading = new DiffReading(lines, executor);
      return undefined;
    },
    save(turn) {
      saved = turn;
      return question.checkpoint.save(turn);
    },
  };
  const history = withHistoryListener(question.history, (entry) => reading.record(entry));
  const withReading = (result: ExecutionResult) => ({ ...result, coverage: reading.coverage, unread: reading.unread });
  const first = withReading(await executor.execute({ ...question, checkpoint, history }));
  const verdict = readVerdict(first, id);
  const isDecided = first.outcome === 'completed' && !('error' in verdict) && verdict.verdict !== 'escalate';
  const resumed = { ...question, checkpoint: { ...checkpoint, load: async () => saved }, history };
  const further = afterSpending(resumed, first.usage);
  if (!isDecided || first.unread.length === 0 || exhaustion(further.budget.spent, further.budget)) return first;

  const notice = `the reviewer has not read ${first.unread.length} lines of the diff; sending it back`;
  history.record({ type: 'notice', text: notice });
  question.onOutput?.(`${notice}\n`);
  const followUp = unreadMessage(first.unread, verdict);
  // A client that cannot continue a conversation gets only the message.
  const consultation = { ...question.consultation, message: `${question.consultation.message}\n\n${followUp}` };
  const second = joinedResult(first, await executor.execute({ ...further, consultation, followUp }));
  const isInterrupted = question.signal.aborted || (second.hold ?? second.isSuspended) !== undefined;
  if (second.outcome === 'completed' || isInterrupted) return withReading(second);
  // The rest may exceed the model's context, turns or time. The first verdict then stands, as a partial one.
  return { ...first, ...(second.usage && { usage: second.usage }) };
}
