/** Reads which defects the planner of a repair has found to be consequences of the goal. They become changes of behavior. */

import * as z from 'zod';
import { asData } from '#base/values/text.ts';
import { collectFindings } from '#domain/findings/collect.ts';
import { type FindingReport, needsRepair } from '#domain/findings/finding.ts';
import { toJson } from '#domain/task/task-json.ts';
import { objectSchema } from '../../executors/results/agent-result.ts';
import { reportAnswers } from '../../executors/results/finding-answer.ts';
import { matchUnasked } from './asked-changes.ts';
import type { RoleSetting } from './port.ts';

/** The JSON schema of the field `consequences`. */
export const CONSEQUENCES_SCHEMA: object = {
  type: 'array',
  items: objectSchema({ id: { type: 'string' }, quote: { type: 'string' } }),
};

const consequencesSchema = z.array(z.object({ id: z.string(), quote: z.string().trim() })).nullish();

/** The reports for the field `consequences` of an answer, and what the planner must correct. Damage is never a consequence. */
export function readConsequences(
  field: unknown,
  { goal, tasks }: RoleSetting,
): { readonly reports: readonly FindingReport[]; readonly errors: readonly string[] } {
  const { data, success } = consequencesSchema.safeParse(field);
  if (!success) return { reports: [], errors: ['"consequences" must be a list of objects with "id" and "quote"'] };
  const defects = collectFindings(tasks().map(toJson)).filter(needsRepair);
  const isUnasked = matchUnasked(goal, tasks());
  const readings = (data ?? []).map(({ id, quote }): FindingReport | string => {
    const defect = defects.find((one) => one.id === id);
    const [report] = reportAnswers([{ id, quote, state: 'reproduced', kind: 'consequence' }], defects);
    if (defect === undefined || report === undefined) return `${asData(id)} is not in the block "defects"`;
    if (report.kind !== 'behavior-change') return `${asData(id)} is too severe for a note, so plan its repair`;
    return isUnasked({ ...defect, kind: report.kind, about: { quote } })
      ? `the "quote" for ${asData(id)} must have the exact words of the goal; without any, plan its repair`
      : report;
  });
  return {
    reports: readings.filter((one) => typeof one !== 'string'),
    errors: readings.filter((one) => typeof one === 'string'),
  };
}
