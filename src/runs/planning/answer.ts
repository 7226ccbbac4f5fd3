/** Reads the answer to a goal: a plan that says what success is, questions, or why there is no plan. */

import * as z from 'zod';
import { MAX_ANSWER_CHARS, MAX_QUESTIONS } from '#base/limits/task-files.ts';
import { MAX_ITEMS } from '#base/limits/tasks.ts';
import { plain } from '#base/shell/plain-text.ts';
import { present } from '#base/values/present.ts';
import { oneLine } from '#base/values/text.ts';
import { quoted } from '#definitions/task-file/problems.ts';
import type { PlannedCriterion } from '#domain/goal/goal.ts';
import { ITEM_OUTCOMES, needsNoWork } from '#domain/item/item.ts';
import { CANNOT_ASK } from '#prompts/planner.ts';
import { listPlannedItems, nameItem, withItemNames } from '#views/item-names.ts';
import { describeCriteria, formatRow } from '#views/report.ts';
import {
  ANSWER_VALUES,
  findAnswer,
  issueTexts,
  readAnswer,
  TOO_LONG,
  tasksSchema,
} from '#work/attempt/goal/planner-answer.ts';
import type { ExecutionResult, JsonSchema } from '#work/executors/port.ts';
import { objectSchema } from '#work/executors/results/agent-result.ts';
import { withoutNulls } from '#work/executors/results/finding-answer.ts';
import { outcomeSchema, toItemOutcome } from '#work/executors/results/item-answer.ts';
import type { GoalSummary } from './goal-plan.ts';
import type { CheckedAnswer } from './planner.ts';
import { LIMIT_SHAPE, type LimitedTask } from './task-limits.ts';
import { type TicketFile, withTicketIds } from './ticket-ids.ts';

const MAX_QUESTION_CHARS = 1_000;

/** The keys that mark a JSON object in a message as the answer. One is enough. */
const ANSWER_KEYS = ['tasks', 'questions', 'noPlanReason'];

const STRING = { type: 'string' };
const STRINGS = { type: 'array', items: STRING };

const OUTCOME = objectSchema({ is: { type: 'string', enum: ITEM_OUTCOMES }, of: STRING, reason: STRING }, ['is']);

/** The JSON Schema of the answer to a goal, for clients with structured output. */
export function goalSchema({
  agents,
  limitKeys,
  mayAsk,
}: {
  readonly agents: readonly string[];
  readonly limitKeys: readonly string[];
  readonly mayAsk: boolean;
}): JsonSchema {
  const properties = {
    title: STRING,
    criteria: {
      type: 'array',
      items: objectSchema(
        { id: STRING, text: STRING, coveredBy: STRINGS, area: STRING, item: { type: 'boolean' }, outcome: OUTCOME },
        ['id', 'text', 'coveredBy'],
      ),
    },
    assumptions: STRINGS,
    tasks: tasksSchema(agents, limitKeys),
    ...(mayAsk && { questions: STRINGS }),
    noPlanReason: STRING,
  };
  return objectSchema(properties, ['tasks']);
}

const { id, text } = ANSWER_VALUES;
const listOf = <Item>(item: z.ZodType<Item>) => z.array(item, 'must be a list');
const optionalText = z.preprocess(
  (value) => (typeof value === 'string' ? value.trim() || null : value),
  text.nullish(),
);
const criterionShape = {
  id,
  text,
  coveredBy: listOf(id).nullish(),
  area: optionalText,
  item: z.boolean('must be true or false').nullish(),
  outcome: z.preprocess(withoutNulls, outcomeSchema).nullish(),
};
const answerShape = {
  tasks: z.unknown().optional(),
  title: optionalText,
  criteria: listOf(z.strictObject(criterionShape, 'must be an object with "id" and "text"')).nullish(),
  assumptions: listOf(text).nullish(),
  questions: listOf(text.max(MAX_QUESTION_CHARS, `has more than ${MAX_QUESTION_CHARS} characters`))
    .max(MAX_QUESTIONS, `has more than ${MAX_QUESTIONS} questions`)
    .nullish(),
  noPlanReason: optionalText,
};
const answerSchema = z.strictObject(answerShape, 'must be an object such as {"tasks": [...]}');

/** A plan as the planner has answered it. The reader of task files has yet to check its ids and lengths. */
interface AnsweredPlan extends GoalSummary {
  readonly tasks: readonly LimitedTask[];
}

/**
 * Parses and validates the planner's answer to a goal. `commandIds` are the tasks that the user has added, which may
 * also cover a criterion. The items that stand for `tickets` get their ids from that file.
 */
export function readGoalAnswer(
  { output, structured }: Pick<ExecutionResult, 'output' | 'structured'>,
  {
    commandIds,
    mayAsk,
    tickets,
  }: { readonly commandIds: readonly string[]; readonly mayAsk: boolean; readonly tickets?: TicketFile | undefined },
): CheckedAnswer<AnsweredPlan> {
  const candidates =
    structured === undefined ? ANSWER_KEYS.map((key) => findAnswer(output, key)) : [{ value: structured }];
  // An object with `tasks` counts only if it was found by that key. Otherwise an empty `noPlanReason` would select a
  // draft of the plan although a malformed correction follows it.
  const [found] = candidates.flatMap((one, at) =>
    'value' in one && (at === 0 || !('tasks' in Object(one.value))) ? one : [],
  );
  const { data, error } = answerSchema.safeParse(found === undefined ? {} : found.value);
  if (data === undefined)
    return { errors: issueTexts(error, { answer: Object.keys(answerShape), item: Object.keys(criterionShape) }) };
  if (JSON.stringify(data).length > MAX_ANSWER_CHARS) return { errors: [TOO_LONG] };
  const { noPlanReason, questions, tasks } = data;
  const hasTasks = Array.isArray(tasks) && tasks.length > 0;
  if (questions?.length && mayAsk) return { questions };
  const named = withTicketIds({ ...data, criteria: data.criteria?.map(toCriterion) }, tickets);
  const refused = refuseItems(named.criteria ?? [], { hasTasks });
  if (refused !== undefined) return refused;
  if (noPlanReason && !hasTasks) return { noPlanReason };
  if (questions?.length && !hasTasks) return { errors: [CANNOT_ASK], said: questions.join(' ') };
  const answer = readAnswer({ output, structured: found && { tasks: named.tasks } }, LIMIT_SHAPE);
  return 'errors' in answer ? answer : checkPlan({ ...named, tasks: answer.tasks }, commandIds);
}

/** A criterion as a task file has it. Structured output may give every item an outcome, of which `done` says nothing. */
function toCriterion({
  area,
  coveredBy,
  item,
  outcome,
  ...criterion
}: z.output<z.ZodObject<typeof criterionShape>>): PlannedCriterion {
  const claim = outcome && needsNoWork(outcome.is) ? toItemOutcome(outcome) : undefined;
  return {
    ...criterion,
    ...(coveredBy && (coveredBy.length > 0 || claim === undefined) && { coveredBy }),
    ...(area && { area }),
    ...((item || claim) && { item: present({ outcome: claim }) }),
  };
}

function checkPlan(
  {
    assumptions,
    criteria,
    noPlanReason,
    tasks,
    title,
  }: Omit<z.output<typeof answerSchema>, 'criteria'> &
    Pick<AnsweredPlan, 'tasks'> & { readonly criteria: GoalSummary['criteria'] },
  commandIds: readonly string[],
): CheckedAnswer<AnsweredPlan> {
  const known = new Set([...commandIds, ...tasks.map((task) => task.id)]);
  const errors = (criteria ?? []).flatMap(({ coveredBy }, at) => {
    if (coveredBy?.length === 0) return `criteria[${at}].coveredBy is empty; a task must achieve the criterion`;
    const unknown = coveredBy?.find((taskId) => !known.has(taskId));
    return unknown === undefined ? [] : `criteria[${at}].coveredBy names ${quoted(unknown)}, which is not a task`;
  });
  if (noPlanReason) errors.push('"noPlanReason" excludes tasks; if the goal can be reached, move it to "assumptions"');
  if (errors.length > 0) return { errors };
  const summary = present({
    title: title ?? undefined,
    criteria,
    assumptions: assumptions ?? undefined,
  });
  const items = listPlannedItems(criteria);
  const titled = tasks.map((task) => (task.title ? { ...task, title: withItemNames(task.title, items) } : task));
  return { plan: { ...summary, tasks: titled } };
}

/** Why planning ends with these items, with the remedy; undefined if it can go on. A correction would invite the planner to drop some. */
function refuseItems(
  criteria: readonly PlannedCriterion[],
  { hasTasks }: { readonly hasTasks: boolean },
): CheckedAnswer<never> | undefined {
  const items = criteria.filter(({ item }) => item !== undefined);
  if (items.length > MAX_ITEMS)
    return { refusal: `the goal lists ${items.length} items, and the limit is ${MAX_ITEMS}; plan one part at a time` };
  if (hasTasks || items.length === 0 || items.some(({ item }) => item?.outcome === undefined)) return undefined;
  const example = items.find(({ item }) => item?.outcome?.is === 'open') ?? items[0];
  const lines = [
    'the planner has found no item to work on, and no tester has checked its reasons:',
    ...describeCriteria(items).map((row) => `  - ${plain(oneLine(formatRow(row)))}`),
    `to continue, repeat the command with your answers as a further argument, such as "${plain(nameItem(example?.id ?? ''))}: ANSWER"`,
  ];
  return { refusal: lines.join('\n'), idle: items };
}
