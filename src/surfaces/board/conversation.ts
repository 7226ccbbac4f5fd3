/** Splits the transcript of a task into its conversation and the output of its checks. */

import { shortened, withoutMiddle } from '#base/values/text.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import { type AttemptTranscript, failedOutputOf, type OpenTranscript } from '#runs/inspect/transcript.ts';
import { type CheckSection, splitCheckOutput } from '#views/check-output.ts';
import { agentAndMachine } from '#views/machines.ts';
import { commentText } from '#work/attempt/lease/comments.ts';
import { CLIENTS } from '#work/clients/catalog.ts';
import { reportText } from '#work/executors/results/agent-result.ts';
import { callArgument } from '#work/executors/results/call-line.ts';
import { outputLines } from './output.ts';
import type { CheckOutput, Checks, ConversationItem, ConversationPage, Speaker, ToolArgument } from './task-wire.ts';

/** The most conversation items, characters and check outputs in one response to the board. */
const MAX_ITEMS = 200;
const MAX_PAGE_CHARS = 400_000;
const MAX_CHECKS = 20;
/** The limit of one text. `task logs` prints it in full. */
const MAX_TEXT_CHARS = 16 * 1024;
/** The limit of the argument that stands for a collapsed tool call. */
const MAX_SUMMARY_CHARS = 156;
/** The size of each attempt's range of item numbers. No transcript has that many items. */
const ITEMS_PER_ATTEMPT = 2 ** 20;

type Entry = AttemptTranscript['entries'][number];
type Content = ConversationItem extends infer Item ? (Item extends unknown ? Omit<Item, 'n'> : never) : never;

export interface ConversationSource extends Pick<OpenTranscript, 'attempts'> {
  readonly task: Pick<TaskDetail, 'code' | 'notes' | 'state' | 'worktree'>;
  /** Makes the paths in a text relative to the task's worktree. */
  relative(text: string): string;
}

/** The latest items that fit in a response, of those with `from <= n < before`. Earlier attempts are read only if needed. */
export function conversationPage(
  source: ConversationSource,
  { before = Number.POSITIVE_INFINITY, from = 0 }: { readonly before?: number; readonly from?: number },
): ConversationPage {
  const items: ConversationItem[] = [];
  let chars = 0;
  for (const { attempt, read } of source.attempts.toReversed()) {
    const first = attempt * ITEMS_PER_ATTEMPT;
    if (first >= before || first + ITEMS_PER_ATTEMPT <= from) continue;
    const contents = contentsOf(read(), source.task);
    for (let n = Math.min(before, first + contents.length) - 1; n >= Math.max(from, first); n -= 1) {
      if (items.length === MAX_ITEMS || chars > MAX_PAGE_CHARS) return { items: items.reverse(), hasOlder: true };
      const item = { n, ...displayed(contents[n - first] as Content, source) };
      chars += JSON.stringify(item).length;
      items.push(item);
    }
  }
  return { items: items.reverse(), hasOlder: false };
}

function contentsOf(transcript: AttemptTranscript, task: ConversationSource['task']): readonly Content[] {
  const { attempt, entries, hasTranscript, startedAt } = transcript;
  const contents: Content[] = [{ kind: 'attempt', at: startedAt, attempt, agent: agentAndMachine(transcript) }];
  if (!hasTranscript && startedAt !== null) contents.push({ kind: 'missing' });
  /** The calls that are displayed as a message, and so have no result. */
  const reports = new Set<string>();
  let by: Speaker = 'agent';
  for (const entry of entries) {
    if (entry.type === 'check') {
      const sections = splitCheckOutput(entry.text);
      contents.push(...sections.flatMap((section) => markerOf(section, entry.at)));
      by = speakerAfter(sections);
    } else if (entry.type === 'feedback') contents.push(...feedbackOf(entry.text, entry.at, task));
    else if (entry.type !== 'tool-result' || !reports.has(entry.id)) {
      const content = contentOf(entry, by);
      if (entry.type === 'tool-call' && content.kind === 'message') reports.add(entry.id);
      contents.push(content);
    }
  }
  return withoutRepetition(contents);
}

/** Drops an attempt's closing notice if it repeats the end of the agent's last message, as for a question. */
function withoutRepetition(contents: readonly Content[]): readonly Content[] {
  const [message, reason] = contents.slice(-2);
  if (message?.kind !== 'message' || reason?.kind !== 'notice') return contents;
  return message.text.toLowerCase().endsWith(reason.text.toLowerCase()) ? contents.slice(0, -1) : contents;
}

/** The steps of a reviewer are in the same transcript, between the start of its review and the next check. */
function speakerAfter(check: readonly CheckSection[]): Speaker {
  return check.at(-1)?.kind === 'review' ? 'reviewer' : 'agent';
}

function contentOf(entry: Entry, by: Speaker): Content {
  const { at } = entry;
  switch (entry.type) {
    case 'tool-call': {
      const { id, input, name } = entry;
      const report = CLIENTS.some(({ resultTool }) => resultTool === name) ? reportText(input) : undefined;
      if (report !== undefined) return { kind: 'message', at, by, text: report };
      return { kind: 'call', at, by, id, name, summary: '', input: argumentsOf(input) };
    }
    case 'tool-result':
      return { kind: 'result', id: entry.id, isError: entry.isError, text: entry.text };
    case 'text':
      return { kind: 'message', at, by, text: entry.text };
    case 'output':
      return { kind: 'output', at, by, text: entry.text };
    case 'prompt':
    case 'command':
      return { kind: entry.type, at, text: entry.text };
    default:
      return { kind: 'notice', at, text: entry.text };
  }
}

/** The conversation has the verdict of a review, but only the heading of a check. */
function markerOf(section: CheckSection, at: number): readonly Content[] {
  if (section.kind === 'verify') return [{ kind: 'check', at, text: section.text.split('\n', 1).join() }];
  if (section.kind !== 'verdict') return [];
  const label = VERDICTS[section.verdict];
  const text = label === undefined ? section.text : `${label}: ${section.summary}`;
  return [{ kind: 'message', at, by: 'reviewer', text: text.trimEnd() }];
}

const VERDICTS: Readonly<Record<string, string>> = {
  approve: 'Approved',
  'request-changes': 'Changes requested',
  escalate: 'Escalated',
  'no verdict': 'No verdict',
};

/** An agent receives the messages of users and the result of a check as one text. The log says which part is a user's. */
function feedbackOf(text: string, at: number, { notes }: ConversationSource['task']): readonly Content[] {
  let rest = `\n\n${text}\n\n`;
  const messages = notes.flatMap((note): readonly Content[] => {
    const paragraph = `\n\n${commentText(note)}\n\n`;
    if (note.isAnswer !== true || !rest.includes(paragraph)) return [];
    rest = rest.replace(paragraph, '\n\n');
    return [{ kind: 'user', at, name: note.agent, text: note.text }];
  });
  return rest.trim() === '' ? messages : [{ kind: 'feedback', at, text: rest.trim() }, ...messages];
}

function argumentsOf(input: unknown): readonly ToolArgument[] {
  if (input === null || input === undefined) return [];
  const fields = typeof input === 'object' && !Array.isArray(input) ? input : { input };
  return Object.entries(fields).map(([name, value]) => {
    return { name, text: typeof value === 'string' ? value : JSON.stringify(value) };
  });
}

/** Shortens the texts of an item for display, and makes their paths relative. What a user wrote stays as it is. */
function displayed(content: Content, source: ConversationSource): Content {
  if (content.kind === 'attempt' || content.kind === 'missing' || content.kind === 'user') return content;
  if (content.kind !== 'call') return { ...content, text: displayedText(content.text, source) };
  const input = content.input.map(({ name, text }) => ({ name, text: displayedText(text, source) }));
  const argument = callArgument(Object.fromEntries(input.map(({ name, text }) => [name, text])));
  const summary = shortened(argument ?? '', MAX_SUMMARY_CHARS);
  return { ...content, summary, input: input.filter(({ text }) => text !== summary) };
}

function displayedText(text: string, { relative }: ConversationSource): string {
  return relative(outputLines(withoutMiddle(text, MAX_TEXT_CHARS)).join('\n'));
}

/** The latest output of `setup` and `verify`, oldest first. */
export function checksOf(source: ConversationSource): Checks {
  let checks: readonly CheckOutput[] = [];
  for (const { read } of source.attempts.toReversed()) {
    if (checks.length > MAX_CHECKS) break;
    checks = [...checksIn(read(), source.task), ...checks];
  }
  const latest = checks.slice(-MAX_CHECKS).map((check) => ({ ...check, text: displayedText(check.text, source) }));
  const failure = failedOutputOf(source.task, source.attempts);
  return {
    checks: latest,
    hasOlder: checks.length > MAX_CHECKS,
    ...(failure !== undefined && { failure: displayedText(failure, source) }),
  };
}

function checksIn({ attempt, entries }: AttemptTranscript, task: ConversationSource['task']): readonly CheckOutput[] {
  const setup = task.worktree?.setup;
  return entries.flatMap((entry, index) => {
    if (entry.type !== 'check') return [];
    return splitCheckOutput(entry.text).flatMap(({ kind, text }, position) => {
      const head = { attempt, at: entry.at };
      if (kind === 'review' || kind === 'verdict') return [];
      const [first = '', ...rest] = text.split('\n');
      if (kind === 'verify') return { ...head, title: first, text: rest.join('\n') };
      // The output of `setup` has no heading, and directly follows the prompt.
      const isSetup = setup !== undefined && index === 1 && position === 0;
      return { ...head, title: isSetup ? `setup: ${setup.trim()}` : (outputLines(first)[0] ?? ''), text };
    });
  });
}
