/** Reads the commits into which a model has divided a change. */

import * as z from 'zod';
import { MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { asData } from '#base/values/text.ts';
import type { PlannedPart } from '#domain/item/division.ts';
import { MAX_DRAFTS, MAX_PARTS } from '#domain/item/division.ts';
import type { ExecutionResult } from '../../executors/port.ts';
import { objectSchema } from '../../executors/results/agent-result.ts';
import { assignLines, findEarlyLine, type NumberedChange } from '../../worktree/parts/lines.ts';
import { markedValues } from '../reviewer/verdict.ts';

const WITHOUT_LINES = 'an entry with empty "lines" that "needs" the commit of the item whose change does it';

const STRING = { type: 'string' };

/** The JSON schema of the answer, for structured output. */
export const DIVISION_SCHEMA = objectSchema(
  {
    commits: {
      type: 'array',
      items: objectSchema(
        {
          message: STRING,
          items: { type: 'array', items: STRING, description: 'At most one.' },
          lines: STRING,
          needs: { type: 'array', items: { type: 'integer' } },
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
  message: z.string().trim().max(MAX_STATEMENT_CHARS),
  items: z.array(z.string()).transform((ids) => [...new Set(ids)]),
  lines: z.string().trim().max(MAX_STATEMENT_CHARS),
  needs: z.array(z.int()).nullish(),
  drafts: z.array(z.object({ line: z.int(), text: z.string().max(MAX_STATEMENT_CHARS) })).nullish(),
  amended: z.string().trim().max(MAX_STATEMENT_CHARS).nullish(),
});
type AnsweredCommit = z.infer<typeof partSchema>;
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
  /** The ids of the items that the answer must name. Reverting another item would otherwise remove their work unnoticed. */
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
  const fault = data.commits.map((_, at) => findFault(data.commits, at)).find(Boolean);
  if (fault !== undefined) return fault;
  const needers = listNeeders(data.commits);
  const parts = data.commits.flatMap(({ amended, drafts, needs: _needs, ...part }, at) => {
    const neededBy = needers[at] ?? [];
    const optional = { amended: amended || undefined, drafts: drafts?.length ? drafts : undefined };
    return part.lines === '' ? [] : { ...part, ...present(optional), ...(neededBy.length > 0 && { neededBy }) };
  });
  if (parts.flatMap(({ drafts = [] }) => drafts).length > MAX_DRAFTS) return `there are more than ${MAX_DRAFTS} drafts`;
  const assignment = assignLines(parts, change);
  if (typeof assignment === 'string') return assignment;
  const early = findEarlyLine(change, assignment);
  if (early !== undefined) return early;
  const missing = required.filter((id) => !named.includes(id));
  if (missing.length === 0) return parts;
  return `no commit names ${missing.join(', ')}; give each a commit of its own, or if it has no line, ${WITHOUT_LINES}`;
}

/** What is wrong with the items, the needs or the message of the commit at the index `at`. */
function findFault(commits: readonly AnsweredCommit[], at: number): string | undefined {
  const { items = [], lines, message, needs } = commits[at] ?? {};
  const name = `commit ${at + 1}`;
  if (items.length > 1)
    return `${name} names ${items.join(', ')}, but a commit has at most one item. Put code that they share into an earlier commit without an item, which each of them "needs", and write a line that they all change with "drafts". If one change does them all, give it to the first, and give each other its own lines, such as its tests, in a commit that "needs" that one`;
  const needed = (needs ?? []).map((position) => (position <= at ? commits[position - 1] : undefined));
  if (needed.includes(undefined)) return `"needs" of ${name} must have positions of earlier commits, counted from 1`;
  if (lines !== '') return message === '' ? `${name} has no message` : undefined;
  const isDoneByItem = items.length === 1 && needed.some((one) => one?.lines && one.items.length > 0);
  return isDoneByItem ? undefined : `${name} has no lines; only an item may have none, and then gets ${WITHOUT_LINES}`;
}

/** Lists the items that depend on each commit, directly or through later commits, other than the commit's own item. */
function listNeeders(commits: readonly AnsweredCommit[]): readonly (readonly string[])[] {
  const needers = commits.map(() => new Set<string>());
  for (const [at, { items, needs }] of [...commits.entries()].reverse())
    for (const position of needs ?? [])
      for (const id of [...items, ...(needers[at] ?? [])]) needers[position - 1]?.add(id);
  return commits.map(({ items }, at) => [...(needers[at] ?? [])].filter((id) => !items.includes(id)).sort());
}
