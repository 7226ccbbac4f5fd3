/** What the end of a turn or an error of the protocol means for the task. */
import type { RequestError } from '@agentclientprotocol/sdk/unstable';
import { shortened } from '#base/values/text.ts';
import { hasExplicitResult } from '#definitions/agents/final-message.ts';
import type { Execution } from '../../port.ts';
import { classify, classifyFinish } from '../../results/failure-table.ts';
import { FAILED, type Failure } from '../../results/failures.ts';
import type { ClientEnd } from '../client.ts';

/** What an agent said in reply to one prompt. */
export interface Reply {
  /** The text after its last tool call. */
  readonly text: string;
  /** The last piece of `text` as it was sent. Agents append their own errors to the model's words without a line break. */
  readonly lastChunk: string;
  /** What became of its last tool call; undefined if it made none. */
  readonly lastCall: 'denied' | 'other' | undefined;
}

type Task = Pick<Execution, 'consultation' | 'followUp' | 'prompt' | 'title'>;

/** The result of a turn. `needsMarker` leaves an answer without a marker in doubt, because any turn ends like this. */
export function endOfTurn(stopReason: string, reply: Reply, task: Task): ClientEnd {
  if (stopReason === 'max_turn_requests') {
    return { kind: 'failed', reason: 'the agent has reached its limit of turns', ...FAILED.MAX_TURNS };
  }
  const failure = classifyFinish(stopReason);
  if (failure !== undefined) return { kind: 'failed', ...failure };
  // An agent may cancel its own turn, for example after a denial. What it said until then is incomplete.
  const answer = stopReason === 'end_turn' ? withQuoted(task.prompt ?? '', reply.text) : '';
  const hasMarker = task.consultation === undefined && hasExplicitResult(answer);
  const error = hasMarker ? undefined : statedError(reply, task);
  return error ?? { kind: 'done', answer, isSilent: answer === '', needsMarker: true };
}

/** `text` with every copy of `prompt` as a block quote, in which no marker counts. */
function withQuoted(prompt: string, text: string): string {
  return text.replaceAll(prompt.trim(), (copy) => copy.replaceAll('\n', '\n> '));
}

/** Whether `text` seems to be a final answer. That of a consulted agent has a JSON object instead of a marker. */
export function isFinal(text: string, { consultation }: Task): boolean {
  return consultation === undefined ? hasExplicitResult(text) : text.includes('{');
}

/** Whether `text` seems to be a final answer of which no part is missing. */
export function isWhole(text: string, task: Task): boolean {
  if (task.consultation === undefined) return isFinal(text, task);
  return /\}\s*(?:```)?$/.test(text) && text.split('{').length === text.split('}').length;
}

/** Matches the label at the start of an error message, such as `Error:` or `[API Error:`. */
const ERROR_START = /^\W{0,3}(?:\w+ )?\w*error(?: code)?[:\]]/i;

/** Matches the HTTP status in an error message. */
const STATUS = /(?:error|code|status|HTTP)\W{1,3}([45]\d\d)\b/i;

/** Matches the words of a task about failed connections. */
const CONNECTION_TOPIC = /connect|network|unreachable|offline|socket|fetch|ECONN|ENOTFOUND|EAI_AGAIN/i;

const MAX_ERROR_CHARS = 4_096;

/**
 * The failure in the last line of a reply, if that is an error message with an API status or a failed connection. A task
 * about such errors may end with the same words, so for it the reply must consist of the error alone. If the error is
 * real, the request for a result gets such a reply.
 */
function statedError({ lastCall, lastChunk, text }: Reply, task: Task): ClientEnd | undefined {
  const asked = [task.title, task.prompt, task.followUp, task.consultation?.message].join('\n');
  const isAlone = lastCall === undefined && lastLine(text) === text;
  for (const line of [lastLine(text), lastLine(lastChunk)]) {
    const error = errorIn(line.slice(0, MAX_ERROR_CHARS));
    if (error && (isAlone || !error.topic.test(asked))) return { kind: 'failed', reason: line, ...error.failure };
  }
  return undefined;
}

/** The failure that `line` states, and the words by which a task about that failure is recognized. */
function errorIn(line: string): { readonly failure: Failure; readonly topic: RegExp } | undefined {
  if (!ERROR_START.test(line)) return undefined;
  const status = STATUS.exec(line)?.[1];
  const failure = classify({ status: status === undefined ? undefined : Number(status), text: line });
  if (status === undefined) return failure === FAILED.UNREACHABLE ? { failure, topic: CONNECTION_TOPIC } : undefined;
  return failure && { failure, topic: new RegExp(String.raw`\b${status}\b|(rate|usage).?limit|quota|throttl`, 'i') };
}

/** The last line of `text`, together with the indented lines that continue it. */
function lastLine(text: string): string {
  const lines = text.trim().split('\n');
  return lines.slice(lines.findLastIndex((line) => /^\S/.test(line))).join('\n');
}

/** The failures for the protocol's own error codes. Source: https://agentclientprotocol.com/protocol/v1/schema#errorcode */
const PROTOCOL_FAILURES: ReadonlyMap<number, Failure> = new Map<number, Failure>([
  [-32000, FAILED.API_KEY],
  [-32003, FAILED.USAGE_LIMIT],
  [-32004, FAILED.OVERLOADED],
]);

/** The result for an error that the agent has answered. */
export function endOfError({ code, data, message }: Pick<RequestError, 'code' | 'data' | 'message'>): ClientEnd {
  const text = data == null ? message : `${message} ${JSON.stringify(data)}`;
  // Some agents use the HTTP status as the code.
  const quoted = code >= 400 && code < 600 ? code : STATUS.exec(`Error: ${text.slice(0, MAX_ERROR_CHARS)}`)?.[1];
  const failure =
    classify({ status: quoted === undefined ? undefined : Number(quoted), text }) ?? PROTOCOL_FAILURES.get(code);
  return { kind: 'failed', reason: text, ...(failure ?? { next: 'retry' }) };
}

const MAX_LOGIN_ERROR_CHARS = 160;

/** `end` with the agent's own ways to log in, if it is a rejected or missing login. */
export function withLogins(end: ClientEnd, logins: readonly string[]): ClientEnd {
  if (end.kind !== 'failed' || end.code !== FAILED.API_KEY.code || end.accountRemedy || logins.length === 0) return end;
  return { ...end, reason: `${shortened(end.reason, MAX_LOGIN_ERROR_CHARS)} (its login: ${logins.join('; or ')})` };
}
