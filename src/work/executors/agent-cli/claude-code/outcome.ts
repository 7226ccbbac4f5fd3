import { resolve } from 'node:path';
import { isWithin } from '#base/shell/files.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import { readFinalMessage } from '#definitions/agents/final-message.ts';
import { ALL_EDIT_TOOLS } from '../../permissions/restrictions.ts';
import type { Execution } from '../../port.ts';
import { classify, classifyFinish, type FailureReport } from '../../results/failure-table.ts';
import { FAILED } from '../../results/failures.ts';
import type { ClientEnd } from '../client.ts';
import { clientFailure, stoppedByHook } from '../outcome.ts';
import { STRUCTURED_TOOL } from './descriptor.ts';
import type { ClaudeEvent, ResultEvent, Transcript } from './events.ts';

type Prose = Partial<Pick<Transcript, 'closingText' | 'remindedText'>>;

/**
 * The terminal reasons with which a hook ends a `success` before the model has finished. A `Stop` hook runs after the
 * model has finished, so its reason is not listed.
 */
const HOOK_STOPS: readonly unknown[] = ['blocked_by_hook', 'hook_stopped', 'tool_deferred'];

/** Converts the client's result event to the outcome of the task. */
export function endOf(
  end: ResultEvent,
  transcript: Pick<Transcript, 'last' | 'refused' | 'resetsAt'> & Prose,
  { cwd, remedy, worktree }: Pick<Execution, 'cwd' | 'worktree'> & { readonly remedy: string },
): ClientEnd {
  const { last, refused, remindedText, resetsAt } = transcript;
  const isRefusal = end.stopReason === 'refusal' || last?.stopReason === 'refusal';
  const early = isSuccess(end) ? earlyEnd(end) : undefined;
  if (early !== undefined && remindedText === undefined && !isRefusal) return early;
  // A final message in prose stands if the request for structured output after it fails or exceeds a limit.
  if ((isSuccess(end) || remindedText !== undefined) && !isRefusal) {
    const edits = end.denied.filter(({ id, tool }) => ALL_EDIT_TOOLS.includes(tool) && !refused.has(id));
    // In a worktree an agent that is denied access to other directories can still complete its task.
    const needed =
      worktree === undefined
        ? edits
        : edits.filter(({ file = '' }) => isWithin(worktree.root ?? cwd, resolve(cwd, file)));
    return needed.length === 0 ? done(end, transcript) : permissionFailure(needed, remedy);
  }
  const reason = (end.errors.join('; ') || end.text || end.subtype).trim();
  const failure = isRefusal ? FAILED.REFUSED : clientFailure(reportOf(end, last?.error));
  return { kind: 'failed', reason, ...failure, ...present({ resetsAt: resetsAt ?? resetIn(reason) }) };
}

/** The failure of a `success` that was cut off, or stopped by a hook; undefined if the model has finished. */
function earlyEnd({ stopReason, structured, terminalReason, text, turns }: ResultEvent): ClientEnd | undefined {
  if (structured !== undefined) return undefined;
  // If the hook blocked the prompt (no turns), `text` is the hook's message and then the prompt.
  if (HOOK_STOPS.includes(terminalReason)) return stoppedByHook(turns === 0 ? text.split('\n\n')[0] : '');
  const cutOff = classifyFinish(stopReason);
  return cutOff && { kind: 'failed', ...cutOff };
}

function isSuccess({ isError, subtype }: ResultEvent): boolean {
  return subtype === 'success' && !isError;
}

/** The answer of the model, and the tools that were denied, which often explain an incomplete result. */
function done(end: ResultEvent, transcript: Pick<Transcript, 'refused'> & Prose): ClientEnd {
  // The client reports a skill that `skillHook` has delivered as denied.
  const denied = end.denied.filter(({ tool }) => tool !== STRUCTURED_TOOL && tool !== 'Skill');
  const toolsOf = (calls: typeof denied) =>
    calls.length === 0 ? undefined : [...new Set(calls.map(({ tool }) => tool))];
  const blockedTools = toolsOf(denied.filter(({ id }) => transcript.refused.get(id) === 'hook'));
  return {
    kind: 'done',
    answer: proseOf(end, transcript),
    ...present({ blockedTools, deniedTools: toolsOf(denied), structured: end.structured }),
  };
}

/**
 * The model's final message in prose. With structured output the result's text is only the JSON, so an earlier message
 * is used. A reply to the client's reminder about structured output counts only if it reports a result.
 */
function proseOf(end: ResultEvent, { closingText = '', remindedText }: Prose): string {
  if (end.structured !== undefined) return remindedText ?? closingText;
  const hasResult = isSuccess(end) && readFinalMessage(end.text).result !== undefined;
  return hasResult ? end.text : (remindedText ?? end.text);
}

export const ACCEPT_EDITS_HINT =
  'start the swarm with RAFT_MANAGER_CLAUDE_PERMISSION_MODE=acceptEdits or set `permissionMode: acceptEdits` in the agent file, then retry the task';
/** The remedy for a denied edit of a protected file. After the user's own commit it is an answer, because a retry would not see that commit. */
export const OWN_EDIT_HINT =
  'agents may not edit such files. Please make and commit the change yourself, and say so with "task answer"';

/** Maximum number of denied edits in a reason, and their length. The rest of the line holds the remedy. */
const MAX_LISTED_EDITS = 3;
const MAX_LISTED_CHARS = 220;

/**
 * The failure for edits that were denied. With `-p`, the client denies anything that would need a prompt, and the model
 * then ends its turn as if it were done.
 */
function permissionFailure(edits: ResultEvent['denied'], remedy: string): ClientEnd {
  const calls = [...new Set(edits.map(({ tool, file = '' }) => `${tool} ${file}`.trim()))];
  const more = calls.length > MAX_LISTED_EDITS ? ` and ${calls.length - MAX_LISTED_EDITS} more` : '';
  const listed = clip(calls.slice(0, MAX_LISTED_EDITS).join(', '), MAX_LISTED_CHARS);
  return {
    kind: 'failed',
    reason: `permission denied: ${listed}${more}; ${remedy}`,
    code: 'PERMISSION_DENIED',
    next: 'park',
  };
}

/**
 * The number of consecutive rejections of the credentials at which the client is stopped. It refreshes its token before
 * each retry, and would go on for three minutes; this many take four seconds.
 */
const MAX_REJECTIONS = 4;

/** Detects that the API keeps rejecting the client's credentials. */
export class Rejections {
  #consecutive = 0;
  /** The failure to report, set once further retries are pointless. */
  failure: ClientEnd | undefined;

  add(event: ClaudeEvent): void {
    if (event.type === 'assistant') this.#consecutive = 0;
    if (event.type !== 'retrying') return;
    const { attempt, status } = event;
    this.#consecutive = classify({ status }) === FAILED.API_KEY ? this.#consecutive + 1 : 0;
    // When a token expires, the requests of parallel subagents fail once each.
    if (Math.min(attempt, this.#consecutive) < MAX_REJECTIONS) return;
    this.failure ??= {
      kind: 'failed',
      reason: `the API rejected the key or login (status ${status})`,
      ...FAILED.API_KEY,
    };
  }
}

function reportOf(end: ResultEvent, error: string | undefined): FailureReport {
  const { apiError, apiErrorCode, errors, isError, status, subtype, terminalReason } = end;
  // A failed request has the subtype `success`. With any other, the text of the result is the model's.
  const text = errors.join('; ') || (isError && subtype === 'success' ? end.text : '');
  // The terminal reason `api_error` stands for any failed request, unlike the API's error type of that name.
  const cause = terminalReason === 'api_error' ? undefined : terminalReason;
  return { status, types: [subtype, apiError, apiErrorCode, cause, error], text };
}

/**
 * Parses the reset time with which older releases end their message, as in `Claude AI usage limit reached|1760000000`.
 * Returns Unix time in ms.
 */
function resetIn(message: string): number | undefined {
  const seconds = /\|(\d{10})\b/.exec(message)?.[1];
  return seconds === undefined ? undefined : Number(seconds) * 1_000;
}
