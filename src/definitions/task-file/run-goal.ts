/** Combines the keys of `goal-keys.ts` into the goal of a run. */
import { present } from '#base/values/present.ts';
import { type AgentChoice, hasItems, type RunGoal } from '#domain/goal/goal.ts';
import { isContainedIn } from '#domain/goal/specification.ts';
import type { Fields } from './fields.ts';
import type { GOAL } from './goal-keys.ts';

/** The ids of the criteria whose text `edited` lacks. Generated ids shift with an edit, so they are not compared. */
export function lostCriteria(
  { criteria = [] }: Partial<Pick<RunGoal, 'criteria'>>,
  edited?: RunGoal,
): readonly string[] {
  return criteria.filter(({ text }) => !edited?.criteria.some((kept) => kept.text === text)).map(({ id }) => id);
}

/** The key whose text `edited` has shortened or reworded, if any. Text that is added at its start or end loses nothing. */
export function shortenedKey(
  { specification = '', text = '' }: RunGoal,
  edited?: RunGoal,
): 'goal' | 'specification' | undefined {
  if (!isContainedIn(specification, edited ?? {})) return 'specification';
  return isContainedIn(text, edited ?? {}) ? undefined : 'goal';
}

/** The last of `layers` that is set decides, and `true` keeps the agent of an earlier one. Undefined: turned off. */
export function effectiveAgent(...layers: readonly (AgentChoice | boolean | undefined)[]): AgentChoice | undefined {
  if (layers.findLast((layer) => layer !== undefined) === false) return undefined;
  return layers.findLast((layer) => typeof layer === 'object') ?? {};
}

/**
 * The goal of a run; undefined if the task file has no criteria, assumptions, title or specification. The option
 * `tester` overrides `file`, which overrides `project`.
 */
export function runGoalOf(
  file: Fields<keyof typeof GOAL | 'goal'>,
  {
    project,
    tester,
  }: Fields<'tester'> & { readonly project?: Fields<'planner' | 'tester' | 'unfinished'> | undefined },
): RunGoal | undefined {
  const { assumptions = [], criteria = [], goal: text, specification, title } = file;
  if (criteria.length + assumptions.length === 0 && (title ?? specification) === undefined) return undefined;
  const agents = {
    tester: effectiveAgent(project?.tester, file.tester, tester),
    planner: effectiveAgent(project?.planner, file.planner),
  };
  return {
    ...present({ text, specification, title }),
    criteria,
    assumptions,
    ...(criteria.length > 0 && present(agents)),
    ...((file.unfinished ?? project?.unfinished) === 'skip' && hasItems({ criteria }) && { unfinished: 'skip' }),
  };
}
