import { stripVTControlCharacters } from 'node:util';
import { failureOf, type ProgramResult } from '#base/shell/program.ts';
import { clip, oneLine } from '#base/values/text.ts';
import { isCustomExecutor } from '#definitions/agents/executor-name.ts';
import { causeText } from '#views/cause-text.ts';
import type { ExecutionResult } from '../port.ts';
import { classify, classifyLine, ERROR_LABEL, type FailureReport } from '../results/failure-table.ts';
import { FAILED, type Failure, MAX_REASON_CHARS } from '../results/failures.ts';
import type { AgentClient, ClientEnd, ClientFailure, Transcript } from './client.ts';

/** Why this process stopped the client: a limit was reached, it cannot succeed, or it did not exit after its result. */
export type StopReason = 'budget' | 'turns' | 'fatal' | 'silent-after-result';

/** Maximum length of a hook's message in a failure reason. It leaves room for the remedy. */
export const MAX_HOOK_CHARS = 250;

export type Verdict = Pick<ExecutionResult, 'outcome' | 'exitCode' | 'reason' | 'cause' | 'code' | 'next'> &
  Pick<ClientFailure, 'resetsAt'>;

type Ends = Pick<Transcript, 'end' | 'endAtErrorExit' | 'endAtExit'>;

/** The result that the client reported, or that its exit implies. A killed client has not succeeded. */
export function endIn(ends: Ends, run: Pick<ProgramResult, 'end'>): ClientEnd | undefined {
  const { end } = ends;
  if (run.end.kind === 'signalled' && end?.kind === 'done') return undefined;
  // An `acp:` agent may react to the signal of a timeout by ending its turn without an answer.
  if (run.end.kind === 'timed-out' && end?.kind === 'done' && end.needsMarker && end.isSilent) return undefined;
  if (end !== undefined || run.end.kind !== 'exited') return end;
  return run.end.exitCode === 0 ? ends.endAtExit : ends.endAtErrorExit;
}

/** The outcome of an attempt, from the client's reported result if there is one, otherwise from its exit status. */
export function verdictOf(
  run: Pick<ProgramResult, 'end' | 'stderr'>,
  context: {
    readonly client: Pick<AgentClient, 'name' | 'program' | 'rejectionIn'>;
    readonly transcript: Ends;
    readonly stop: StopReason | undefined;
    /** Describes the limit of the task's budget that is reached. */
    readonly exhausted: string | undefined;
    /** The error that the client was waiting to retry when a stall ended it. */
    readonly stalledOn?: string | undefined;
    readonly timeoutMs: number;
  },
): Verdict {
  const { client, transcript, stop, exhausted, stalledOn, timeoutMs } = context;
  const exitCode = run.end.kind === 'exited' ? run.end.exitCode : undefined;
  const noResult = { outcome: 'failed', exitCode: 0, reason: 'exit code 0' } as const;
  const failure = failureOf(run.end, timeoutMs) ?? noResult;
  if (run.end.kind === 'cancelled' && stop === undefined) {
    // A client may wait for hours until a limit resets. On hold, its tasks can go to another account.
    if (stalledOn === undefined || classify({ text: stalledOn }) !== FAILED.USAGE_LIMIT)
      return { ...failure, exitCode };
    return { ...verdictOfEnd({ kind: 'failed', reason: stalledOn, ...FAILED.USAGE_LIMIT }, client), exitCode };
  }
  const end = endIn(transcript, run);
  if (end !== undefined) return { ...verdictOfEnd(end, client), exitCode };
  if (stop === 'budget') return { outcome: 'failed', exitCode, reason: exhausted, ...FAILED.BUDGET };
  if (stop === 'turns') return { outcome: 'failed', exitCode, reason: 'turn limit reached', ...FAILED.MAX_TURNS };
  if (run.end.kind === 'timed-out') return { ...failure, exitCode };
  const rejection = client.rejectionIn?.(run.stderr);
  if (rejection !== undefined) {
    const cause = { kind: 'settings', ...rejection, problem: `${client.program}: ${rejection.problem}` } as const;
    return { outcome: 'failed', exitCode, reason: `${causeText(cause)}, and retry the task`, cause, next: 'park' };
  }
  const { known, message } = errorIn(run.stderr, client);
  const reason = `${client.program} exited without a result: ${failure.reason}${message === '' ? '' : `: ${message}`}`;
  return { ...failure, next: 'retry', ...known, exitCode, reason };
}

function verdictOfEnd(end: ClientEnd, { program }: Pick<AgentClient, 'program'>): Omit<Verdict, 'exitCode'> {
  if (end.kind === 'done') return { outcome: 'completed', reason: undefined };
  const { kind: _failed, reason, ...failure } = end;
  return { outcome: 'failed', reason: `${program}: ${clip(reason.trim(), MAX_REASON_CHARS)}`, ...failure };
}

/** How many lines at the end of standard error may state why a client has exited. */
const MAX_ERROR_LINES = 20;

/** The line of standard error that says why a client has exited, without colours, and the failure if it is a known one. */
function errorIn(stderr: string, { name }: Pick<AgentClient, 'name'>): { known: Failure | undefined; message: string } {
  const tail = stripVTControlCharacters(stderr).trim().split('\n').slice(-MAX_ERROR_LINES);
  const lines = tail.map((line) => clip(line.trim(), MAX_REASON_CHARS));
  const last = lines.at(-1) ?? '';
  if (!isCustomExecutor(name)) return { known: classify({ text: last }), message: last };
  // The standard error of a custom agent may have its own words or the output of tests.
  const known = classifyLine(last);
  // A hint or a stack trace often follows the error.
  const stated = known === undefined ? lines.findLast((line) => ERROR_LABEL.test(line)) : undefined;
  return { known, message: stated ?? last };
}

/** The failure for what a client has reported. Unrecognized errors are retried. */
export function clientFailure(report: FailureReport): ClientFailure {
  return classify(report) ?? { next: 'retry' };
}

/**
 * The failure of a session that a hook of the user has stopped. Clients report that as a success. The task is parked,
 * because a retry would defy the hook.
 */
export function stoppedByHook(message = ''): ClientEnd {
  const said = message.trim() === '' ? '' : ` (${clip(oneLine(message), MAX_HOOK_CHARS)})`;
  const reason = `a hook in your client's settings or the agent file stopped the agent before it finished${said}; fix what the hook reported or change the hook, then retry the task`;
  return { kind: 'failed', reason, code: 'PERMISSION_DENIED', next: 'park' };
}
