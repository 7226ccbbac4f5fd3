/** Reads the outcome of an item, which has one shape in the answers of the planner, a coder and the tester. */

import { z } from 'zod';
import { parseJson } from '#base/protocol/stored-format.ts';
import { isId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { itemLinesIn } from '#definitions/agents/final-message.ts';
import type { ItemClaim, ItemOutcome } from '#domain/item/item.ts';
import { ITEM_OUTCOMES, joinClaims } from '#domain/item/item.ts';
import type { ExecutionResult } from '../port.ts';
import { toStatement, withoutNulls } from './finding-answer.ts';

/** An outcome as an agent writes it. Parse it after `withoutNulls`. */
export const outcomeSchema = z.object({
  is: z.enum(ITEM_OUTCOMES),
  of: z.string().trim().optional(),
  reason: z.string().trim().optional(),
});

const claimSchema = outcomeSchema.extend({ id: z.string().trim().refine(isId) });

/** The JSON schema of a coder's `items`. */
export const CLAIMS_SCHEMA = z.toJSONSchema(
  z.object({ items: z.array(outcomeSchema.extend({ id: z.string() })) }),
).properties;

/** An outcome as the log takes it. Structured output may have every key, so empty ones are left out. */
export function toItemOutcome({ is, of = '', reason }: z.output<typeof outcomeSchema>): ItemOutcome {
  const refers = isId(of) && (is === 'duplicate' || is === 'open');
  return { is, ...(refers && { of }), ...present({ reason: toStatement(reason) }) };
}

/** The valid claims among `values`. An item without one is left to the tester. */
export function readClaims(values: readonly unknown[]): readonly ItemClaim[] | undefined {
  const valid = values.flatMap((value) => claimSchema.safeParse(withoutNulls(value)).data ?? []);
  return joinClaims(valid.map((claim) => ({ id: claim.id, ...toItemOutcome(claim) })));
}

/** The claims of a call, from its structured result and from the `ITEM:` lines of its output. */
export function claimsIn({
  output,
  result,
}: Pick<ExecutionResult, 'output' | 'result'>): readonly ItemClaim[] | undefined {
  const values = itemLinesIn(output).map((line) => parseJson(line.slice(line.indexOf('{'), line.lastIndexOf('}') + 1)));
  return joinClaims(readClaims(values), result?.items);
}
