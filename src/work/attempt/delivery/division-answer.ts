/** Reads the commits into which a model has divided a change. */

import * as z from 'zod';
import { MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { asData } from '#base/values/text.ts';
import type { PlannedPart } from '#consensus/tasks/task/division.ts';
import { MAX_DRAFTS, MAX_PARTS } from '#consensus/tasks/task/division.ts';
import type { ExecutionResult } from '../../executors/port.ts';
import { objectSchema } from '../../executors/results/agent-result.ts';
import { assignLines, findEarlyLine, type NumberedChange } from '../../worktree/parts/lines.ts';
import { markedValues } from '../reviewer/verdict.ts';

const STRING = { type: 'string' };

/** The JSON schema of the answer, for structured output. */
export const DIVISION_SCHEMA = objectSchema(
  {
    commits: {
      type: 'array',
      items: objectSchema(
        {
          message: STRING,
          items: { type: 'array', items: STRING },
          lines: STRING,
          drafts: { type: 'array', items: objectSchema({ line: { type: 'integer' }, text: STRING }) },
          amended: { ...STRING, description: 'Only if the request shows an earlier commit.' },
        },
        ['message', 'items', 'lines'],
      ),
    },
  },
  ['commits'],
);

const partSchema = z.object({
  message: z.string().trim().min(1).max(MAX_STATEMENT_CHARS),
  items: z.array(z.string()).transform((ids) => [...new Set(ids)]),
  lines: z.string().max(MAX_STATEMENT_CHARS),
  drafts: z.array(z.object({ line: z.int(), text: z.string().max(MAX_STATEMENT_CHARS) })).nullish(),
  amended: z.string().trim().max(MAX_STATEMENT_CHARS).nullish(),
});
const answerSchema = z.object({ commits: z.array(partSchema).min(1).max(MAX_PARTS) });

/** The JSON in the structured output, or else after the marker of `id`. Undefined if there is none. */
export function findDivisionAnswer(
  { output, structured }: Pick<ExecutionResult, 'output' | 'structured'>,
  id: string,
): unknown {
  return structured ?? markedValues(output, id).at(-1);
}

/** What an answer is about. */
interface DividedChange {
  readonly change: NumberedChange;
  readonly items: readonly { readonly id: string }[];
  /** The ids of the items that must be in a commit. Reverting another item would otherwise remove their work unnoticed. */
  readonly required: readonly string[];
}

/** The parts in an answer, or what the model must correct. */
export function readParts(answer: unknown, divided: DividedChange): readonly PlannedPart[] | string {
  const { change, items, required } = divided;
  const { data, error } = answerSchema.safeParse(answer);
  if (data === undefined)
    return `the answer is invalid at "${error.issues[0]?.path.join('.')}": ${error.issues[0]?.message}`;
  const named = data.commits.flatMap((part) => part.items);
  const unknown = named.find((id) => !items.some((item) => item.id === id));
  if (unknown !== undefined) return `${asData(unknown)} is none of the listed items`;
  const parts = data.commits.map(({ amended, drafts, ...part }) => ({
    ...part,
    ...present({ amended: amended || undefined, drafts: drafts?.length ? drafts : undefined }),
  }));
  if (parts.flatMap(({ drafts = [] }) => drafts).length > MAX_DRAFTS) return `there are more than ${MAX_DRAFTS} drafts`;
  const assignment = assignLines(parts, change);
  if (typeof assignment === 'string') return assignment;
  const early = findEarlyLine(change, assignment);
  if (early !== undefined) return early;
  const missing = required.filter((id) => !named.includes(id));
  if (missing.length === 0) return parts;
  return `no commit names ${missing.join(', ')}; an item without lines of its own shares the commit that comes closest`;
}
