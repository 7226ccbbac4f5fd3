/** What the agents of a task that repairs a result are told: its coder, its second pass and its reviewer. */

import type { PlanContext } from '#domain/task/planned.ts';
import { findingsBlock } from './findings.ts';
import { baseText } from './passages.ts';

/** Tells the planner and the coders of a repair which remedy to choose. */
export const REMEDY_RULES = `Taking back is the first remedy. If a regression comes from a change that the goal did not need, such as a rewrite of shared code, the repair restores the base's code there, removes the tests and documentation of that change, and keeps only what the goal needs. A fault of the base that then returns is an older fault and stays, unless the goal asks for that very use. A "high" regression or a risk to security that is not "low" must be repaired, because the work does not land with it. If only a new mechanism would cure any other defect that is not "high" and that breaks no criterion, leave that defect, and say so in your summary; the work is done without it.`;

/** The base, the rules for remedies, and the defects of the task. Empty for a task that is no repair. */
export function repairParagraphs({ repair }: Pick<PlanContext, 'repair'>): readonly string[] {
  if (repair === undefined) return [];
  const notice =
    'These are the reproductions of the defects, of which the task covers those that it names or describes. Keep their ids out of code and commit messages.';
  return [
    `The task repairs what a tester has found in the result. ${baseText(repair.base)} The following overrides your method, whether you write or judge the repair. ${REMEDY_RULES}`,
    ...(repair.defects.length === 0 ? [] : [`${notice}\n${findingsBlock('defects', repair.defects)}`]),
  ];
}
