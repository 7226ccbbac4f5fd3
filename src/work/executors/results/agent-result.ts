/** Turns the final answer of an agent, structured or in prose, into the result of its task. */
import * as z from 'zod';
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { OutputTail } from '#base/shell/output.ts';
import { present } from '#base/values/present.ts';
import { shortened } from '#base/values/text.ts';
import {
  hasExplicitResult,
  isMarkerLine,
  isStop,
  joinedAnswers,
  joinedConcerns,
  lastParagraph,
  readFinalMessage,
  unclosedStop,
} from '#definitions/agents/final-message.ts';
import { LongMessage } from '#definitions/agents/long-message.ts';
import { type AgentResult, RESULT_STATUSES } from '#domain/task/evidence.ts';
import { quotedPath } from '#prompts/blocks.ts';
import type { Execution, ExecutionResult, JsonSchema } from '../port.ts';
import { type Earlier, hasJsonObject } from './earlier-messages.ts';
import { CLAIMS_SCHEMA, readClaims } from './item-answer.ts';
import { passProperties, readPassSearch, withoutPassLines } from './pass-answer.ts';

/** What an agent has answered. `structured` is absent if it answered only in prose. */
export interface Answer {
  readonly text: string;
  readonly structured?: unknown;
  /** Whether the agent was asked for structured output. If that was unavailable, `text` may have the same object. */
  readonly hasSchema?: boolean;
  /** The model ended without a final message. `text` is empty, or what it said before its last tool call. */
  readonly isSilent?: boolean;
  /** Only a marker in `text` is a result. Otherwise a message without one may count as done. */
  readonly needsMarker?: boolean;
  /** The commands that were still running at the end, and have been killed. */
  readonly abandoned?: readonly string[];
  readonly earlier?: Earlier;
}

export type Ending = Pick<
  ExecutionResult,
  | 'abandoned'
  | 'blockedTools'
  | 'commitMessage'
  | 'deniedTools'
  | 'doubt'
  | 'hookFeedback'
  | 'output'
  | 'result'
  | 'search'
  | 'structured'
>;

type Asked = Pick<Execution, 'answerSchema' | 'consultation' | 'items' | 'secondPass' | 'worktree'>;

const field = (description: string) => ({ type: 'string', description });
const list = (items: JsonSchema, description: string) => ({ type: 'array', items, description });

/** Builds the JSON schema of an object that forbids other properties, as `Execution.answerSchema` requires. */
export function objectSchema(properties: object, required = Object.keys(properties)): JsonSchema {
  return { type: 'object', properties, required, additionalProperties: false };
}

const OPTIONAL_FIELDS = ['concerns', 'items', 'keep', 'findings', 'answers', 'notSearched'];
const VERSIONS = ['ours', 'theirs', 'current'] as const;
const KEPT_FILE = objectSchema({ path: { type: 'string' }, version: { type: 'string', enum: VERSIONS } });

/** The schema of the structured output; undefined if none is wanted. */
export function answerSchemaOf({
  answerSchema,
  consultation,
  items,
  secondPass,
  worktree,
}: Asked): JsonSchema | undefined {
  if (answerSchema !== undefined || consultation !== undefined) return answerSchema;
  const properties = {
    status: { type: 'string', enum: RESULT_STATUSES.filter((one) => worktree !== undefined || one !== 'no-change') },
    summary: field('Your final message, including any answer that the task asks for.'),
    reason: field('Empty if done. Otherwise your question, what blocks you, or why nothing has to change, in brief.'),
    concerns: list({ type: 'string' }, 'Remaining problems that do not block this task. Usually empty.'),
    ...(worktree && {
      commitMessage: field('A subject, optionally a blank line and a body. Empty for no changes or the same message.'),
      testChanges: field('Why you changed or removed existing tests or snapshots. Empty if you did not.'),
      keep: list(KEPT_FILE, 'The merge conflicts that you resolve by keeping one version. Usually empty.'),
    }),
    ...(items && CLAIMS_SCHEMA),
    ...(secondPass && passProperties()),
  };
  return objectSchema(
    properties,
    Object.keys(properties).filter((name) => !OPTIONAL_FIELDS.includes(name)),
  );
}

/** A trimmed string; empty for any other value. */
const text = z.string().trim().catch('');

/** The structured result of a task. It is parsed leniently, because not every model provider enforces a schema. */
const reportSchema = z.object({
  status: z.enum(RESULT_STATUSES),
  summary: text,
  reason: text,
  commitMessage: text,
  testChanges: text,
  concerns: z.union([z.array(text), text.transform((one) => [one])]).catch([]),
  items: z.array(z.unknown()).catch([]),
  keep: z.array(z.object({ path: z.string(), version: z.enum(VERSIONS) })).catch([]),
});

const LABELS = { 'no-change': 'NO CHANGES', blocked: 'BLOCKED', question: 'QUESTION' } as const;

/**
 * Maximum length of an answer that is not a task result. It fits a tester's evidence for 50 criteria and its other
 * findings, with room for the escapes of JSON.
 */
export const MAX_VERDICT_CHARS = 512 * 1024;

/** Collects the lines of an answer in bounded memory. A task's result may be anywhere in it; any other answer is at its end. */
export function answerCollector({ answerSchema, consultation }: Asked): Pick<OutputTail, 'add' | 'text'> {
  return answerSchema === undefined && consultation === undefined
    ? new LongMessage()
    : new OutputTail(MAX_VERDICT_CHARS);
}

/** What `answerCollector` keeps of a whole answer. */
export function keptAnswer(answer: string, asked: Asked): string {
  const collector = answerCollector(asked);
  collector.add(answer);
  return collector.text;
}

/**
 * Converts an agent's answer to the fields of its result. Valid structured output takes precedence over the marker
 * lines of the text. The answer to a consultation or to `answerSchema` is passed on as it is.
 */
export function endingOf(answer: Answer, { answerSchema, consultation, secondPass }: Asked): Ending {
  const { earlier, structured, text: last } = answer;
  if (secondPass !== undefined) {
    const whole = [...(earlier?.reports ?? []), last].join('\n');
    const search = readPassSearch(whole, structured ?? objectIn(last), secondPass.findings);
    return { ...endingOf({ ...answer, text: withoutPassLines(last) }, {}), search };
  }
  if (answerSchema !== undefined || consultation !== undefined) {
    const isRemark = earlier?.verdict !== undefined && structured === undefined && last !== '' && !hasJsonObject(last);
    return { output: isRemark ? `${last}\n\n${earlier.verdict}` : last, ...present({ structured }) };
  }
  const ending = (earlier?.reports ?? []).reduceRight(withEarlierReport, lastEnding(answer));
  // The text of an agent that does not separate its messages may have several turns.
  const stop = structured === undefined && ending.result && !isStop(ending.result) && unclosedStop(last);
  return stop ? { ...ending, result: stop, doubt: 'continued' } : ending;
}

/**
 * Combines an earlier `report` of the same call with the `later` ending. The earlier result wins if only it is a block
 * or question, or if `later` is a mere remark. It is then in doubt: the later turn may have changed the outcome.
 */
function withEarlierReport(later: Ending, report: string): Ending {
  const own = endingOf({ text: report, hasSchema: true }, {});
  const question = own.doubt === 'question' ? { status: own.doubt, summary: lastParagraph(report) } : undefined;
  const first = own.result ?? unclosedStop(report) ?? question;
  if (first === undefined) return later;
  const commitMessage = commitOf(later) ?? commitOf(own);
  const kept = { ...later, ...present({ commitMessage }) };
  if (isStop(first) ? !isStop(later.result) : (later.result ?? later.doubt) === undefined) {
    return { ...kept, output: `${later.output}\n\n${report}`.trim(), result: first, doubt: 'continued' };
  }
  if (later.result === undefined || later.output.includes(report)) return kept;
  const summaries = [first.status === later.result.status ? first.summary : '', later.result.summary];
  const summary = shortened([...new Set(summaries)].join('\n\n').trim(), MAX_NOTE_CHARS);
  const output = joinedAnswers({ earlier: report, later: later.output });
  return { ...kept, output, result: { ...first, ...later.result, summary } };
}

function commitOf({ commitMessage, output }: Ending): string | undefined {
  return commitMessage ?? readFinalMessage(output).commit;
}

/** The ending that the last message has by itself. */
function lastEnding(answer: Answer): Ending {
  const { abandoned = [], isSilent } = answer;
  const ending = reportedEnding(answer);
  if (isStop(ending.result)) return ending;
  if (answer.needsMarker && !(ending.result && hasExplicitResult(answer.text))) {
    return { output: ending.output, doubt: isSilent ? 'silent' : 'unmarked' };
  }
  const isUnreported = isSilent === true && ending.result === undefined && ending.doubt === undefined;
  return { ...ending, ...(isUnreported && { doubt: 'silent' }), ...(abandoned.length > 0 && { abandoned }) };
}

function reportedEnding(answer: Answer): Ending {
  const { data: report } = reportSchema.safeParse(answer.structured);
  if (report === undefined) return endingInText(answer);
  const { commitMessage, reason, status } = report;
  const message = withProse(report.summary, answer.text);
  const summary = shortened(status === 'done' ? report.summary || message : reason || message, MAX_NOTE_CHARS);
  const testsNote = shortened(report.testChanges, MAX_NOTE_CHARS) || readFinalMessage(message).result?.testChanges;
  const concerns = joinedConcerns(report.concerns);
  const result: AgentResult = {
    status,
    summary,
    ...present({ testChanges: testsNote, concerns, items: readClaims(report.items) }),
  };
  const label = status === 'done' || reason === '' ? '' : `${LABELS[status]}: ${reason}`;
  // The conflict choices become `KEEP` lines of the output, the form in which users and claimants give theirs.
  const kept = report.keep.map(({ path, version }) => `KEEP ${version.toUpperCase()}: ${quotedPath(path)}`);
  const output = [message === reason && label !== '' ? '' : message, ...kept, label].join('\n\n').trim();
  return { output, result, ...present({ commitMessage: commitMessage || undefined }) };
}

function endingInText({ hasSchema, structured, text: prose }: Answer): Ending {
  const output = prose || (JSON.stringify(structured) ?? '');
  const { doubt, result } = readFinalMessage(output);
  const written = hasSchema && !result && objectIn(prose);
  if (reportSchema.safeParse(written).success) return endingOf({ text: '', structured: written }, {});
  return { output, ...present({ doubt, result }) };
}

/** The JSON object that an agent has written in place of structured output. */
function objectIn(prose: string): unknown {
  return parseJson(prose.slice(prose.search(/^\{/m), prose.lastIndexOf('}') + 1));
}

/**
 * Combines the structured summary with the prose, because a model may give its answer in prose and only summarize it in
 * the structured output.
 */
function withProse(summary: string, prose: string): string {
  if (summary.includes(prose)) return summary;
  if (prose.includes(summary)) return prose;
  return prose.length > summary.length || prose.split('\n').some(isMarkerLine) ? `${summary}\n\n${prose}` : summary;
}

/** The readable text of a structured result; undefined if `value` is not such a result. */
export function reportText(value: unknown): string | undefined {
  return reportSchema.safeParse(value).success ? endingOf({ text: '', structured: value }, {}).output : undefined;
}

/**
 * Whether the conversation may continue after this ending: with the result of a check in a worktree, with a request for
 * the result, with the feedback of a hook, or with a user's answer.
 */
export function mayContinue({ abandoned, doubt, hookFeedback, result }: Ending, { worktree }: Asked): boolean {
  return worktree !== undefined || (doubt ?? abandoned ?? hookFeedback) !== undefined || isStop(result);
}
