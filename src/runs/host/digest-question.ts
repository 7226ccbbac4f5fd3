/** The question for the rows of a closing message, and the check of its answer. */

import * as z from 'zod';
import { oneLine } from '#base/values/text.ts';
import { type DigestRow, MAX_DIGEST_ROWS } from '#domain/goal/digest.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { DIGEST_RULES, digestMessage } from '#prompts/digest.ts';
import { fingerprintOf, type Remark, TOPICS } from '#views/closing/remarks.ts';
import { objectSchema } from '#work/executors/results/agent-result.ts';
import { toStatement } from '#work/executors/results/finding-answer.ts';
import type { WriterRequest } from '../prepare/writer-call.ts';

const STRING = { type: 'string' };

/** The JSON schema of the answer, for structured output. */
const DIGEST_SCHEMA = objectSchema({
  rows: {
    type: 'array',
    items: objectSchema({ section: { ...STRING, enum: TOPICS }, text: STRING, ids: { type: 'array', items: STRING } }),
  },
});

/** The longest row. A model that needs more has not chosen. */
const MAX_ROW_CHARS = 400;

const rowSchema = z.object({
  section: z.string(),
  text: z.string().transform(oneLine).pipe(z.string().trim().min(1).max(MAX_ROW_CHARS)),
  ids: z.array(z.string()).min(1),
});

/** The request for rows about `remarks`, and the function that reads its answer. */
export function askForRows(
  remarks: readonly Remark[],
  items: readonly ItemJson[],
): Pick<WriterRequest, 'question'> & { read(answer: unknown): readonly DigestRow[] } {
  const ranked = remarks.toSorted((one, other) => Number(one.isMinor) - Number(other.isMinor));
  const distinct = [...new Map(ranked.map((remark) => [fingerprintOf(remark), remark])).values()];
  const byId = new Map(distinct.slice(0, MAX_DIGEST_ROWS).map((remark, at) => [`n${at + 1}`, remark]));
  const entries = [...byId].map(([id, { detail, isMinor, items: issues, rating, text, topic: section }]) => ({
    ...{ id, section, required: !isMinor, issues, rating, text, detail },
  }));
  const question = { message: digestMessage(entries, items), rules: DIGEST_RULES, schema: DIGEST_SCHEMA };
  return { question, read: (answer) => readRows(answer, byId) };
}

/** The rows whose remarks all belong to their section, and to no earlier row. The message adds the required remarks that they lack. */
function readRows(answer: unknown, byId: ReadonlyMap<string, Remark>): readonly DigestRow[] {
  const left = new Map(byId);
  const given = z.object({ rows: z.array(z.unknown()) }).safeParse(answer).data?.rows ?? [];
  return given.flatMap((value) => {
    const { data } = rowSchema.safeParse(value);
    const ids = [...new Set(data?.ids)];
    const covered = ids.flatMap((id) => left.get(id) ?? []).filter(({ topic }) => topic === data?.section);
    const text = toStatement(data?.text);
    if (text === undefined || covered.length < ids.length) return [];
    for (const id of ids) left.delete(id);
    return { text, covers: covered.map(fingerprintOf) };
  });
}
