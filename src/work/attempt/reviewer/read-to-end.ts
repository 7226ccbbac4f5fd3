/** Sends a reviewer back once if it has decided before reading the whole diff. */

import { exhaustion } from '#domain/task/usage.ts';
import { unreadMessage } from '#prompts/reviewer.ts';
import { afterSpending, joinedResult } from '../../executors/calls/further-call.ts';
import { withHistoryListener } from '../../executors/history.ts';
import type { ExecutionResult } from '../../executors/port.ts';
import type { PartLine } from '../../worktree/diff/diff-parts.ts';
import type { Consultation, ConsultedAgent } from './consultation.ts';
import { DiffReading } from './reading.ts';
import type { ResumableCall } from './resumable-call.ts';
import { readVerdict } from './verdict.ts';

/** A reviewer's answer, and how much it had read when it gave it. */
export interface InformedAnswer extends ExecutionResult, Pick<DiffReading, 'coverage' | 'unread'> {}

/** Calls the reviewer, and continues its conversation if it has left some of `lines` unread. */
export async function readToEnd(
  executor: ConsultedAgent['executor'],
  question: Consultation,
  { call, lines }: { readonly call: ResumableCall; readonly lines: readonly PartLine[] },
): Promise<InformedAnswer> {
  let reading = new DiffReading(lines, executor, call.inherited?.marks);
  const onNewConversation = (): void => {
    reading = new DiffReading(lines, executor);
  };
  const history = withHistoryListener(question.history, (entry) => reading.record(entry));
  const withReading = (result: ExecutionResult) => ({ ...result, coverage: reading.coverage, unread: reading.unread });
  // A continued conversation may lack what was read after its last saved turn.
  let { marks } = reading;
  const { checkpoint } = call.attach(question, () => ({ marks }));
  const save: typeof checkpoint.save = (turn) => {
    marks = reading.marks;
    return checkpoint.save(turn);
  };
  const execution = { ...question, history, checkpoint: { ...checkpoint, save } };
  const first = withReading(await executor.execute({ ...execution, onNewConversation }));
  const verdict = readVerdict(first, call.id);
  const isDecided = first.outcome === 'completed' && !('error' in verdict) && verdict.verdict !== 'escalate';
  const further = afterSpending(execution, first.usage);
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
