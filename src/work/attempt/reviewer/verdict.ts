/** Reads the verdict in a reviewer's answer. Anything but one valid verdict is an error. */

import * as z from 'zod';
import { MAX_EVIDENCE_ITEMS, MAX_NOTE_CHARS, MAX_REVIEW_COMMENT_CHARS } from '#base/limits/tasks.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { isTruncated } from '#base/shell/output.ts';
import { present } from '#base/values/present.ts';
import { keptItems, shortened } from '#base/values/text.ts';
import { joinedConcerns } from '#definitions/agents/final-message.ts';
import { REVIEW_VERDICTS, type Review } from '#domain/task/evidence.ts';
import { markerOf } from '#prompts/passages.ts';
import type { ExecutionResult } from '../../executors/port.ts';
import { MAX_VERDICT_CHARS, objectSchema } from '../../executors/results/agent-result.ts';
import { findingAnswerSchema, withoutNulls } from '../../executors/results/finding-answer.ts';

export interface ReviewerVerdict extends Pick<Review, 'comments' | 'concerns' | 'summary' | 'verdict'> {
  /** What it says about open findings. */
  readonly answers?: readonly z.output<typeof answerSchema>[];
}

/** The JSON schema of a verdict, for structured output. */
export const VERDICT_SCHEMA = objectSchema(
  {
    verdict: { type: 'string', enum: REVIEW_VERDICTS },
    summary: { type: 'string', description: 'The reasons for the verdict, in one or two sentences.' },
    comments: {
      type: 'array',
      description: 'The required changes. Empty for an approval.',
      items: objectSchema(
        {
          file: { type: 'string', description: 'The path from the top of the repository.' },
          line: { type: ['integer', 'null'], description: 'In the new version; null for the whole file.' },
          text: { type: 'string' },
          finding: { type: ['string', 'null'], description: 'The id of the open finding that it is about, if any.' },
        },
        ['file', 'line', 'text'],
      ),
    },
    concerns: {
      type: 'array',
      description: 'Problems that are only reported, and require no change.',
      items: { type: 'string' },
    },
    answers: {
      type: 'array',
      description: 'The open findings that no longer apply. If any are listed, give this list even if it is empty.',
      items: objectSchema(
        {
          id: { type: 'string' },
          state: { type: 'string', enum: ['repaired', 'absent', 'duplicate'] },
          of: { type: ['string', 'null'], description: 'For a duplicate, the id of its original.' },
        },
        ['id', 'state'],
      ),
    },
  },
  ['verdict', 'summary', 'comments'],
);

const words = z.string().trim().min(1);

const answerSchema = findingAnswerSchema.pick({ id: true, of: true, state: true });
const commentSchema = z.strictObject({
  file: words,
  line: z.int().positive().nullish(),
  text: words,
  finding: z.string().nullish(),
});

const schema = z
  .strictObject({
    verdict: z.enum(REVIEW_VERDICTS),
    summary: words,
    comments: z.array(commentSchema).default([]),
    concerns: z.array(z.string().trim()).nullish(),
    answers: z.array(z.preprocess(withoutNulls, answerSchema)).nullish(),
  })
  .refine(({ comments, verdict }) => verdict !== 'approve' || comments.length === 0, 'an approval has comments')
  .refine(
    ({ comments, verdict }) => verdict !== 'request-changes' || comments.length > 0,
    'a request for changes has no comments',
  );

export const NO_VERDICT_IN_END = `its answer has no verdict in its last ${MAX_VERDICT_CHARS} characters; the rest was discarded`;

/** The verdict in the structured output, or else after the marker of `id`; otherwise why there is none. */
export function readVerdict(
  { output, structured }: Pick<ExecutionResult, 'output' | 'structured'>,
  id: string,
): ReviewerVerdict | { readonly error: string } {
  const marked = markedValues(output, id);
  if (marked.length > 1) return { error: 'its answer has several verdicts' };
  const given = [...(structured === undefined ? [] : [structured]), ...marked];
  const [first, second] = given.map(validate);
  if (first === undefined) {
    if (isTruncated(output)) return { error: NO_VERDICT_IN_END };
    return { error: output.trim() === '' ? 'its answer is empty' : 'its answer is not in the required format' };
  }
  if (second === undefined || 'error' in first) return first;
  if ('error' in second) return second;
  return first.verdict === second.verdict ? first : { error: 'its answer has two different verdicts' };
}

/** What follows each marker of `id` at the start of a line; undefined where that is not JSON. */
export function markedValues(output: string, id: string): readonly unknown[] {
  return `\n${output}`
    .split(`\n${markerOf(id)}`)
    .slice(1)
    .map(parse);
}

/** Parses `text` as one JSON value, which the end of a code block may follow. Undefined if it is not one. */
function parse(text: string): unknown {
  return parseJson(text.trimEnd().replace(/\n```$/, ''));
}

function validate(value: unknown): ReviewerVerdict | { readonly error: string } {
  if (value === undefined) return { error: 'its verdict is not one JSON object at the end of the answer' };
  const { data, error } = schema.safeParse(value);
  if (data === undefined) {
    const { message = '', path = [] } = error.issues[0] ?? {};
    return { error: `its verdict is invalid: ${path.length === 0 ? '' : `${path.join('.')}: `}${message}` };
  }
  const comments = data.comments.map(({ file, finding, line, text }) => ({
    file,
    ...present({ line: line ?? undefined, finding: finding ?? undefined }),
    text: shortened(text, MAX_REVIEW_COMMENT_CHARS),
  }));
  return {
    verdict: data.verdict,
    summary: shortened(data.summary, MAX_NOTE_CHARS),
    ...present({ concerns: joinedConcerns(data.concerns ?? []), answers: data.answers ?? undefined }),
    comments: keptItems(comments, MAX_EVIDENCE_ITEMS, (omitted) => ({
      file: omitted[0]?.file ?? '',
      text: `${omitted.length} more comments were omitted; the first is on this file`,
    })),
  };
}
