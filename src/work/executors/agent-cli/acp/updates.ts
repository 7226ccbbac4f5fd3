import { isDeepStrictEqual } from 'node:util';
import type { SessionUpdate, ToolCallUpdate } from '@agentclientprotocol/sdk/unstable';
import { OutputTail } from '#base/shell/output.ts';
import { oneLine, shortened } from '#base/values/text.ts';
import { BoundedMap } from '#domain/machine/state.ts';
import { microsOf } from '#domain/task/usage.ts';
import { contentText, textEntries, type WorkEntry } from '../../history.ts';
import type { Execution } from '../../port.ts';
import { answerCollector } from '../../results/agent-result.ts';
import { callLine } from '../../results/call-line.ts';
import { IGNORED_LINE, type ParsedLine, PROGRESS_LINE } from '../client.ts';
import { isFinal, type Reply } from './ending.ts';
import { argumentsOf, commandsIn, hasEnded, pathsIn, type ToolCall, toolOf, updatedCall } from './tool-call.ts';
import type { Reported } from './usage.ts';
import { MAX_MESSAGE_CHARS } from './wire.ts';

/** Maximum number of unfinished tool calls that are remembered. An agent need not report the end of a call. */
export const MAX_OPEN_CALLS = 100;
const MAX_NAME_CHARS = 60;

/** Matches the start of a block or question that is joined to the previous message, because neither has a message id. */
const JOINED_STOP = /(?<=[\p{Ll}\d.!)]|DONE)(?=(?:BLOCKED|QUESTION): )/gu;

interface OpenCall {
  readonly call: ToolCall;
  /** Whether the transcript has the call. An agent may announce one before its model has written the input. */
  readonly isRecorded: boolean;
  /** Our answer to its request for permission, if there was one. */
  readonly answer: 'allowed' | 'denied' | undefined;
  readonly chars: number;
}

/** Turns the updates of a session into progress, the entries of a transcript, and the agent's last message. */
export class Updates {
  readonly #execution: Execution;
  readonly #report: (line: ParsedLine) => void;
  readonly #calls = new Map<string, OpenCall>();
  /** The ids of the calls that may be running. */
  readonly #running = new Set<string>();
  /** The ids of the latest calls that have ended. */
  readonly #ended = new BoundedMap<true>(MAX_OPEN_CALLS);
  /** The text since the latest tool call started or ended. */
  #message: ReturnType<typeof answerCollector>;
  /** The text that the transcript does not have yet. */
  #unrecorded = new OutputTail();
  #lastChunk = '';
  #messageId: string | undefined;
  #lastCall: Reply['lastCall'];
  /** The latest call that was denied. */
  #denied: ToolCallUpdate | undefined;
  /** Whether a tool has ended since the latest output of the model, whose next output therefore starts a turn. */
  #isBetweenTurns = false;
  /** The responses of the model that have started. */
  turns = 0;
  /** Whether the latest cost followed a final answer, and the model has not continued. No budget needs to stop it then. */
  isConcluding = false;
  costMicros: Reported['costMicros'];

  constructor(execution: Execution, report: (line: ParsedLine) => void) {
    this.#execution = execution;
    this.#report = report;
    this.#message = answerCollector(execution);
  }

  get isBusy(): boolean {
    return this.#running.size > 0;
  }

  /** The text since the latest tool call. */
  get text(): string {
    return this.#message.text.replaceAll(JOINED_STOP, '\n').trim();
  }

  /** Whether the latest call with this id has ended. */
  isOver(id: string): boolean {
    return this.#ended.has(id) && !this.#calls.has(id);
  }

  /** Starts the reply to a prompt. That counts as a turn, so that the session is saved before the agent can crash. */
  begin(): void {
    this.#startMessage();
    this.#lastCall = undefined;
    this.#startTurn();
  }

  /** Ends the reply to a prompt, and returns it. */
  end(): Reply {
    this.#flush();
    this.#running.clear();
    return { text: this.text, lastChunk: this.#lastChunk, lastCall: this.#lastCall };
  }

  add(update: SessionUpdate): void {
    if (update.sessionUpdate === 'agent_message_chunk')
      this.#addText(contentText([update.content]), update.messageId ?? undefined);
    if (/^(?:agent_thought|plan|compaction|subagent)/.test(update.sessionUpdate)) this.#report(PROGRESS_LINE);
    if (update.sessionUpdate === 'tool_call' && !this.#repeatsDenied(update)) this.addCall(update);
    if (update.sessionUpdate === 'tool_call_update' && !this.isOver(update.toolCallId)) this.addCall(update);
    if (update.sessionUpdate === 'usage_update' && update.cost?.currency === 'USD') this.#addCost(update.cost.amount);
  }

  #addCost(usd: number): void {
    const last = microsOf(usd);
    if (last < 0 || !Number.isSafeInteger(last)) return;
    this.costMicros = { first: this.costMicros?.first ?? last, last };
    this.isConcluding = isFinal(this.#message.text, this.#execution);
    this.#report(IGNORED_LINE);
  }

  /** Applies an update to its tool call, and returns all that is known about that call. */
  addCall(update: ToolCallUpdate): ToolCall {
    const { toolCallId: id } = update;
    const known = this.#calls.get(id);
    const call = updatedCall(known?.call, update);
    const [isLast, answer] = [hasEnded(call), known?.answer];
    const isRecorded = known?.isRecorded || isLast || answer !== undefined || isDescribed(call);
    this.#flush();
    if (known === undefined) this.#startCall();
    if (known === undefined || isLast) this.#startMessage();
    this.#forget(id);
    if (isLast) this.#ended.set(id, true);
    else this.#remember({ call, isRecorded, answer, chars: JSON.stringify(call).length });
    this.#isBetweenTurns ||= isLast;
    const started = isRecorded && !known?.isRecorded ? [entryOf(call)] : [];
    const ended = isLast ? [resultOf(call, { isError: answer === 'denied' || call.status === 'failed' })] : [];
    const text = started.map((entry) => `${callLine(entry)}\n`).join('');
    this.#report({ ...PROGRESS_LINE, text, entries: [...started, ...ended] });
    return call;
  }

  /** Records our answer to the request for a call. The result of a denied call is an error, whatever the agent reports. */
  addAnswer(call: ToolCall, answer: NonNullable<OpenCall['answer']>): void {
    const { toolCallId } = call;
    if (answer === 'denied') {
      this.#denied = call;
      this.#lastCall = 'denied';
    }
    const open = this.#calls.get(toolCallId);
    if (open === undefined) return;
    this.#calls.set(toolCallId, { ...open, answer });
    this.addCall({ toolCallId });
  }

  /** Whether an update is about a denied call that has ended. An agent may announce that call again, or reuse its id. */
  #repeatsDenied({ rawInput, toolCallId: id }: ToolCallUpdate): boolean {
    if (id !== this.#denied?.toolCallId || this.#calls.has(id)) return false;
    return rawInput === undefined || isDeepStrictEqual(rawInput, this.#denied.rawInput);
  }

  #startCall(): void {
    if (this.#isBetweenTurns) this.#startTurn();
    this.#lastCall = 'other';
  }

  /** Stores an unfinished call. The oldest ones are forgotten if there are too many, or they are too large. */
  #remember(open: OpenCall): void {
    let total = [...this.#calls.values()].reduce((sum, { chars }) => sum + chars, open.chars);
    for (const [id, { chars }] of this.#calls) {
      if (total <= MAX_MESSAGE_CHARS && this.#calls.size < MAX_OPEN_CALLS) break;
      this.#forget(id);
      total -= chars;
    }
    this.#calls.set(open.call.toolCallId, open);
    if (mayBeRunning(open)) this.#running.add(open.call.toolCallId);
  }

  #forget(id: string): void {
    this.#calls.delete(id);
    this.#running.delete(id);
  }

  #addText(chunk: string, messageId: string | undefined): void {
    if (chunk === '') return;
    if (this.#isBetweenTurns) this.#startTurn();
    if (messageId !== this.#messageId) this.#flush();
    const text = messageId === this.#messageId ? chunk : `\n\n${chunk}`;
    this.#messageId = messageId;
    this.#message.add(text);
    this.#unrecorded.add(text);
    this.#lastChunk = chunk;
    this.isConcluding = false;
    // Text is the only sign that a call is over if the agent does not report its status.
    for (const id of this.#running) if (this.#calls.get(id)?.call.status !== 'in_progress') this.#running.delete(id);
    this.#report(PROGRESS_LINE);
  }

  #startMessage(): void {
    this.#message = answerCollector(this.#execution);
    this.#lastChunk = '';
    this.isConcluding = false;
  }

  #startTurn(): void {
    this.#isBetweenTurns = false;
    this.turns += 1;
    this.#report({ text: '', isTurn: true });
  }

  #flush(): void {
    const text = this.#unrecorded.text.replaceAll(JOINED_STOP, '\n').trim();
    this.#unrecorded = new OutputTail();
    if (text !== '') this.#report({ text: `${text}\n`, isTurn: false, entries: textEntries('text', text) });
  }
}

/** Whether a call may be running. Some agents leave it `pending` meanwhile, so only incomplete input shows that it is not. */
function mayBeRunning({ answer, call, isRecorded }: OpenCall): boolean {
  if (answer === 'denied') return false;
  return isRecorded || call.status === 'in_progress' || (call.rawInput ?? call.shownInput) === undefined;
}

/** Whether a call has the input for its entry. */
function isDescribed(call: ToolCall): boolean {
  if (call.rawInput === undefined && typeof call.shownInput === 'string') return false;
  return (toolOf(call) === 'Bash' ? commandsIn(call) : Object.keys(argumentsOf(call))).length > 0;
}

/** The name of a call's tool. A title is put in quotes, so that no other tool passes for the shell. */
export function nameOf(call: ToolCall): string {
  return toolOf(call) ?? `"${shortened(oneLine(call.name ?? call.title ?? 'other'), MAX_NAME_CHARS)}"`;
}

/** The entry for a call. Its input has the command or the path under the usual name, whatever the agent calls it. */
export function entryOf(call: ToolCall): Extract<WorkEntry, { type: 'tool-call' }> {
  const name = nameOf(call);
  const [path] = pathsIn(call);
  const subject = name === 'Bash' ? { command: commandsIn(call).join('\n') || call.title } : path && { path };
  return { type: 'tool-call', id: call.toolCallId, name, input: { ...argumentsOf(call), ...subject } };
}

function resultOf(
  { content, rawOutput, toolCallId: id }: ToolCallUpdate,
  { isError }: { isError: boolean },
): WorkEntry {
  const blocks = (content ?? []).map((one) => (one.type === 'content' ? one.content : one));
  return { type: 'tool-result', id, text: contentText(blocks) || contentText(rawOutput), isError };
}
