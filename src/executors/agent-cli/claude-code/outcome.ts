import { resolve } from 'node:path';
import { present } from '../../../protocol/present.ts';
import { isWithin } from '../../../shell/files.ts';
import { clip } from '../../../tasks/text.ts';
import { FAILED, SPEND_LIMIT, TOO_LONG } from '../../failures.ts';
import type { Execution } from '../../port.ts';
import type { ClientEnd, ClientFailure } from '../client.ts';
import { failureIn, failureOfStatus } from '../outcome.ts';
import { EDIT_TOOLS } from './command-line.ts';
import type { EndedEvent, Transcript } from './events.ts';

/** The client's error names. */
const BY_ERROR = new Map<string, ClientFailure>([
  ['authentication_failed', FAILED.API_KEY],
  ['oauth_org_not_allowed', FAILED.API_KEY],
  ['billing_error', FAILED.API_KEY],
  ['rate_limit', FAILED.RATE_LIMITED],
  ['server_error', FAILED.OVERLOADED],
  ['overloaded', FAILED.OVERLOADED],
  ['model_not_found', FAILED.UNKNOWN_MODEL],
  ['invalid_request', FAILED.BAD_REQUEST],
  // The client has asked for the rest of the answer three times.
  ['max_output_tokens', FAILED.MAX_TOKENS],
]);

/** Limits that end a session early. */
const BY_SUBTYPE = new Map<string, ClientFailure>([
  ['error_max_turns', FAILED.MAX_TURNS],
  ['error_max_budget_usd', FAILED.BUDGET],
]);

/** More exact than the client's error name and the status. */
const BY_EXACT_WORDS: readonly (readonly [RegExp, ClientFailure])[] = [
  [SPEND_LIMIT, FAILED.BILLING],
  [TOO_LONG, FAILED.CONTEXT_FULL],
  [/usage limit|(hit|reached) your .*limit/i, FAILED.USAGE_LIMIT],
];

/** What the client's result means for the task. */
export function endOf(
  end: EndedEvent,
  { last, refused, resetsAt }: Pick<Transcript, 'last' | 'refused' | 'resetsAt'>,
  { cwd, remedy, worktree }: Pick<Execution, 'cwd' | 'worktree'> & { readonly remedy: string },
): ClientEnd {
  const isRefusal = end.stopReason === 'refusal' || last?.stopReason === 'refusal';
  if (end.subtype === 'success' && !end.isError && !isRefusal) {
    const edits = end.denied.filter(({ id, tool }) => EDIT_TOOLS.includes(tool) && !refused.has(id));
    // In a worktree an agent that is kept from other folders can still do its work.
    const needed = worktree === undefined ? edits : edits.filter(({ file = '' }) => isWithin(cwd, resolve(cwd, file)));
    return needed.length === 0 ? done(end) : withoutPermission(needed, remedy);
  }
  const reason = (end.errors.join('; ') || end.text || end.subtype).trim();
  const failure = isRefusal ? FAILED.REFUSED : (BY_SUBTYPE.get(end.subtype) ?? named(last?.error, reason, end.status));
  return { kind: 'failed', reason, ...failure, ...present({ resetsAt: resetsAt ?? resetIn(reason) }) };
}

/** The last text of the model, and the tools that were denied, which often explain an incomplete result. */
function done({ denied, text }: EndedEvent): ClientEnd {
  const tools = [...new Set(denied.map(({ tool }) => tool))];
  return { kind: 'done', answer: tools.length === 0 ? text : `${text}\n[permission denied for: ${tools.join(', ')}]` };
}

export const ASK_FOR_EDITS =
  'start the swarm with RAFT_MANAGER_CLAUDE_PERMISSION_MODE=acceptEdits or set `permissionMode: acceptEdits` in the agent file, then retry the task';
export const ASK_FOR_ALL =
  'editing these files requires RAFT_MANAGER_CLAUDE_PERMISSION_MODE=bypassPermissions, which allows everything; start the swarm with it or make the change yourself, then retry the task';

/** Maximum number of denied edits in a reason, and their length. The rest of the line says what to do. */
const MAX_NAMED = 3;
const MAX_NAMED_CHARS = 220;

/** With `-p`, the client denies what it would ask a person for. The model then ends its turn as if it were done. */
function withoutPermission(edits: EndedEvent['denied'], remedy: string): ClientEnd {
  const calls = [...new Set(edits.map(({ tool, file = '' }) => `${tool} ${file}`.trim()))];
  const more = calls.length > MAX_NAMED ? ` and ${calls.length - MAX_NAMED} more` : '';
  const which = clip(calls.slice(0, MAX_NAMED).join(', '), MAX_NAMED_CHARS);
  return {
    kind: 'failed',
    reason: `permission denied: ${which}${more}; ${remedy}`,
    code: 'PERMISSION_DENIED',
    next: 'park',
  };
}

function named(error: string | undefined, words: string, status: number | undefined): ClientFailure {
  const byWords = BY_EXACT_WORDS.find(([pattern]) => pattern.test(words))?.[1];
  const byError = error === undefined ? undefined : BY_ERROR.get(error);
  return byWords ?? byError ?? failureOfStatus(status) ?? failureIn(words);
}

/** Older releases end their message with the time: `Claude AI usage limit reached|1760000000`. */
function resetIn(words: string): number | undefined {
  const seconds = /\|(\d{10})\b/.exec(words)?.[1];
  return seconds === undefined ? undefined : Number(seconds) * 1_000;
}
