import { isDeepStrictEqual } from 'node:util';
import type { SessionUpdate, ToolCallUpdate } from '@agentclientprotocol/sdk/unstable';
import { OutputTail } from '#base/shell/output.ts';
import { oneLine, shortened } from '#base/values/text.ts';
import { microsOf } from '#consensus/tasks/task/usage.ts';
import { answerCollector } from '../../agent-result.ts';
import { callLine } from '../../call-line.ts';
import { contentText, textEntries, type WorkEntry } from '../../history.ts';
import type { Execution } from '../../port.ts';
import { IGNORED_LINE, type ParsedLine, PROGRESS_LINE } from '../client.ts';
import { isFinal, type Reply } from './ending.ts';
import { commandsIn, pathsIn, toolOf } from './permissions.ts';
import type { Reported } from './usage.ts';
import { MAX_MESSAGE_CHARS } from './wire.ts';

/** Maximum number of unfinished tool calls that are remembered. An agent need not report the end of a call. */
const MAX_OPEN_CALLS = 100;
const MAX_NAME_CHARS = 60;

interface OpenCall {
  readonly call: ToolCallUpdate;
  /** Whether the transcript has the call. An agent may announce one before its model has written the input. */
  readonly isRecorded: boolean;
  readonly isDenied: boolean;
  readonly chars: number;
}

/** Turns the updates of a session into progress, the entries of a transcript, and the agent's last message. */
export class Updates {
  readonly #execution: Execution;
  readonly #report: (line: ParsedLine) => void;
  readonly #calls = new Map<string, OpenCall>();
  /** The text since the latest tool call started or ended. */
  #message: ReturnType<typeof answerCollector>;
  /** The text that the transcript does not have yet. */
  #unrecorded = new OutputTail();
  #lastChunk = '';
  #messageId: string | null | undefined;
  #lastCall: Reply['lastCall'];
  /** The latest call that was denied. */
  #denied: ToolCallUpdate | undefined;
  /** Whether a tool has ended since the latest output of the model, whose next output therefore starts a turn. */
  #isBetweenTurns = false;
  /** The responses of the model that have started. */
  turns = 0;
  isBusy = false;
  /** Whether the latest cost followed a final answer, and the model has not continued. No budget needs to stop it then. */
  isConcluding = false;
  costMicros: Reported['costMicros'];

  constructor(execution: Execution, report: (line: ParsedLine) => void) {
    this.#execution = execution;
    this.#report = report;
    this.#message = answerCollector(execution);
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
    this.isBusy = false;
    // JSON can encode half of a surrogate pair, and the log cannot.
    const text = this.#message.text.replaceAll(/\p{Cs}/gu, '\uFFFD').trim();
    return { text, lastChunk: this.#lastChunk, lastCall: this.#lastCall };
  }

  add(update: SessionUpdate): void {
    if (update.sessionUpdate === 'agent_message_chunk') this.#addText(contentText([update.content]), update.messageId);
    if (update.sessionUpdate === 'agent_thought_chunk') this.#report(PROGRESS_LINE);
    if (update.sessionUpdate === 'tool_call' || update.sessionUpdate === 'tool_call_update') {
      if (!this.#repeatsDenied(update)) this.addCall(update);
    }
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
  addCall(update: ToolCallUpdate): ToolCallUpdate {
    const { toolCallId: id } = update;
    const known = this.#calls.get(id);
    const changes = Object.entries(update).filter(([, value]) => value != null);
    const call: ToolCallUpdate = { ...known?.call, ...Object.fromEntries(changes), toolCallId: id };
    const hasEnded = call.status === 'completed' || call.status === 'failed';
    const isRecorded = known?.isRecorded || hasEnded || isDescribed(call);
    const isDenied = known?.isDenied ?? false;
    this.#flush();
    if (known === undefined) this.#startCall();
    if (known === undefined || hasEnded) this.#startMessage();
    this.#calls.delete(id);
    if (!hasEnded) this.#remember({ call, isRecorded, isDenied, chars: JSON.stringify(call).length });
    // Some agents leave a call `pending` while it runs.
    this.isBusy = [...this.#calls.values()].some(
      (one) => !one.isDenied && (one.isRecorded || one.call.status === 'in_progress'),
    );
    this.#isBetweenTurns ||= hasEnded;
    const started = isRecorded && !known?.isRecorded ? [entryOf(call)] : [];
    const ended = hasEnded ? [resultOf(call, { isError: isDenied || call.status === 'failed' })] : [];
    const text = started.map((entry) => `${callLine(entry)}\n`).join('');
    this.#report({ ...PROGRESS_LINE, text, entries: [...started, ...ended] });
    return call;
  }

  /** Records that a call was denied. Its result is then an error, whatever the agent reports. */
  deny(call: ToolCallUpdate): void {
    const { toolCallId: id } = call;
    this.#denied = call;
    const open = this.#calls.get(id);
    if (open !== undefined) this.#calls.set(id, { ...open, isDenied: true });
    this.#lastCall = 'denied';
    this.isBusy = false;
    this.#report(PROGRESS_LINE);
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
      this.#calls.delete(id);
      total -= chars;
    }
    this.#calls.set(open.call.toolCallId, open);
  }

  #addText(chunk: string, messageId: string | null | undefined): void {
    if (chunk === '') return;
    if (this.#isBetweenTurns) this.#startTurn();
    const text = messageId === this.#messageId ? chunk : `\n\n${chunk}`;
    this.#messageId = messageId;
    this.#message.add(text);
    this.#unrecorded.add(text);
    this.#lastChunk = chunk;
    this.isConcluding = false;
    this.isBusy = false;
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
    const text = this.#unrecorded.text.trim();
    this.#unrecorded = new OutputTail();
    if (text !== '') this.#report({ text: `${text}\n`, isTurn: false, entries: textEntries('text', text) });
  }
}

/** Whether a call has the input for its entry. */
function isDescribed(call: ToolCallUpdate): boolean {
  return (toolOf(call) === 'Bash' ? commandsIn(call) : Object.keys(Object(call.rawInput))).length > 0;
}

/** The name of a call's tool. A title is put in quotes, so that no other tool passes for the shell. */
export function nameOf(call: ToolCallUpdate): string {
  return toolOf(call) ?? `"${shortened(oneLine(call.name ?? call.title ?? 'other'), MAX_NAME_CHARS)}"`;
}

/** The entry for a call. Its input has the command or the path under the usual name, whatever the agent calls it. */
export function entryOf(call: ToolCallUpdate): Extract<WorkEntry, { type: 'tool-call' }> {
  const name = nameOf(call);
  const [path] = pathsIn(call);
  const subject = name === 'Bash' ? { command: commandsIn(call).join('\n') || call.title } : path && { path };
  const fields = typeof call.rawInput === 'string' ? { text: call.rawInput } : Object(call.rawInput);
  return { type: 'tool-call', id: call.toolCallId, name, input: { ...fields, ...subject } };
}

function resultOf(
  { content, rawOutput, toolCallId: id }: ToolCallUpdate,
  { isError }: { isError: boolean },
): WorkEntry {
  const blocks = (content ?? []).map((one) => (one.type === 'content' ? one.content : one));
  return { type: 'tool-result', id, text: contentText(blocks) || contentText(rawOutput), isError };
}
