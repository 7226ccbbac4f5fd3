/** Reads what a second pass adds to a coder's result: as fields of structured output, or as marked lines of its text. */
import * as z from 'zod';
import { parseJson } from '#base/protocol/stored-format.ts';
import { present } from '#base/values/present.ts';
import type { Finding } from '#domain/findings/finding.ts';
import type { PassSearch } from '../port.ts';
import {
  type DraftReport,
  findingAnswerSchema,
  newFindingSchema,
  reportAnswers,
  reportNewFindings,
  toStatement,
  withoutNulls,
} from './finding-answer.ts';

const findingSchema = newFindingSchema.extend({ state: z.enum(['repaired', 'reproduced']) });

/** The further properties of the result's schema. */
export function passProperties(): object {
  const fields = z.object({
    findings: z.array(findingSchema),
    answers: z.array(findingAnswerSchema),
    notSearched: z.string(),
  });
  return z.toJSONSchema(fields).properties ?? {};
}

const items = z.array(z.unknown()).catch([]);
const fieldsSchema = z.object({ findings: items, answers: items, notSearched: z.string().catch('') });

/** Matches a line with an item. Models often wrap its marker in Markdown. */
const ITEM_LINE = /^ {0,3}(?:- )?[*_`]{0,3}(FINDING|ANSWER|NOT SEARCHED)[*_`]{0,3}:[*_` ]{0,8}(.*)(?:\r?\n|$)/gm;

/** The text without the lines of the pass, which may then stand anywhere in it. */
export function withoutPassLines(text: string): string {
  return text.replaceAll(ITEM_LINE, '').trim();
}

/** Reads the report of a pass that was `given` these findings. An invalid answer is dropped, so its finding stays open. */
export function readPassSearch(text: string, structured: unknown, given: readonly Finding[]): PassSearch {
  const { answers = [], findings = [], notSearched = '' } = fieldsSchema.safeParse(structured).data ?? {};
  let gap = notSearched;
  for (const [, marker, rest = ''] of text.matchAll(ITEM_LINE)) {
    const value = parseJson(rest.slice(0, rest.lastIndexOf('}') + 1)) ?? rest;
    if (marker === 'NOT SEARCHED') gap += `\n${rest}`;
    else (marker === 'FINDING' ? findings : answers).push(value);
  }
  const valid = answers.flatMap((one) => findingAnswerSchema.safeParse(withoutNulls(one)).data ?? []);
  return {
    findings: [...reportAnswers(valid, given), ...reportNewFindings(findings.filter(isStated).map(draftOf))],
    ...(isStated(gap) && present({ notSearched: toStatement(gap.trim()) })),
  };
}

function isStated(value: unknown): boolean {
  return typeof value === 'string' ? !/^(?:none|nothing|n\/a|-)?\.?$/i.test(value.trim()) : value !== null;
}

/** A new finding. An invalid one is kept as a suspicion, in the agent's words. */
function draftOf(value: unknown): DraftReport {
  const { data } = findingSchema.partial().safeParse(withoutNulls(value));
  if (data?.summary) return { ...data, is: data.state ?? 'suspected' };
  return { is: 'suspected', summary: typeof value === 'string' ? value : JSON.stringify(value) };
}
