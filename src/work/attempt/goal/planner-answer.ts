/** Reads the tasks in a planner's answer. */

import * as z from 'zod';
import { invariant } from '#base/errors/errors.ts';
import { MAX_ANSWER_CHARS, MAX_PLANNED_TASKS } from '#base/limits/task-files.ts';
import { isTruncated } from '#base/shell/output.ts';
import { KEYS, type KeyOf, keysOf, type Written } from '#definitions/task-file/fields.ts';
import { quoted } from '#definitions/task-file/problems.ts';
import type { ExecutionResult } from '../../executors/port.ts';
import { objectSchema } from '../../executors/results/agent-result.ts';

const MAX_ERRORS = 20;

const TASK_PROPERTIES = Object.fromEntries(
  keysOf('planner').flatMap((name) => {
    const { plannerHint: description, type } = KEYS[name];
    const schema = type.form.kind === 'list' ? { type: 'array', items: { type: 'string' } } : { type: 'string' };
    return description === undefined ? [] : [[name, { ...schema, description }]];
  }),
);

/**
 * The JSON schema of `tasks` in the structured output. `agents` are the names that the planner may assign, and `optionalKeys`
 * further keys with text.
 */
export function tasksSchema(agents: readonly string[], optionalKeys: readonly string[] = []): object {
  const { agent: _agent, ...withoutAgent } = TASK_PROPERTIES;
  const required = agents.length === 0 ? withoutAgent : TASK_PROPERTIES;
  const optional = Object.fromEntries(optionalKeys.map((key) => [key, { type: 'string' }]));
  return { type: 'array', items: objectSchema({ ...required, ...optional }, Object.keys(required)) };
}

const text = z
  .string({ error: ({ input }) => (input === undefined ? 'is missing' : 'must be a string') })
  .refine((value) => value.trim() !== '', 'is empty')
  .refine((value) => !value.includes('\0'), 'contains a NUL character');

/** The schema of a task's id, which may be a number, as in a task file. */
const id = z.preprocess((value) => (typeof value === 'number' ? String(value) : value), text);

export const ANSWER_VALUES = { id, text };

const list = (item: z.ZodType<string>) =>
  z
    .array(item, 'must be a list of strings')
    .nullish()
    .transform((items) => items ?? []);

/**
 * The schema of one key of an answered task. Unlike a task file, an answer must have a prompt, and may have null for
 * any other key but the id.
 */
function answerSchemaOf(name: KeyOf<'planner'>): z.ZodType {
  const { form } = KEYS[name].type;
  if (name === 'id') return id;
  if (name === 'prompt') return text;
  // Structured output has every key, so an empty name means none.
  if (name === 'agent') return z.string('must be a string').trim().nullish();
  if (form.kind === 'list') return list(name === 'dependsOn' ? id : text);
  if (form.kind === 'choice') return z.enum(form.choices, `must be one of ${form.choices.join(', ')}`).nullish();
  invariant(form.kind === 'text' && form.max !== undefined, 'a planner sets only lists, choices and bounded text');
  return text.max(form.max, `has more than ${form.max} characters`).nullish();
}

const taskShape = Object.fromEntries(keysOf('planner').map((name) => [name, answerSchemaOf(name)]));

function planSchema(shape: z.ZodRawShape) {
  const tasks = z
    .array(
      z.strictObject(shape, 'must be an object').transform((task) => task as AnsweredTask),
      'must be a list of tasks',
    )
    .min(1, 'is empty')
    .max(MAX_PLANNED_TASKS, `has more than ${MAX_PLANNED_TASKS} tasks; combine some of them`);
  return z.strictObject({ tasks }, 'must be an object such as {"tasks": [...]}');
}

/** A task with only the keys that a planner may set. The task file's reader has yet to check ids and dependencies. */
export type AnsweredTask = { readonly id: string } & {
  readonly [Name in KeyOf<'planner'>]?: Written<Name>[Name] | null;
};

export type PlannerAnswer = ({ readonly tasks: readonly AnsweredTask[] } | { readonly errors: readonly string[] }) & {
  /** The message of a planner that gave no tasks. */
  readonly said?: string;
};

export const TOO_LONG = `the answer has more than ${MAX_ANSWER_CHARS} characters; use fewer tasks or shorter prompts`;

/**
 * The tasks in the structured output, or else in the last JSON object of the message that has the key `tasks`. They may also
 * have the keys of `extraShape`.
 */
export function readAnswer(
  { output, structured }: Pick<ExecutionResult, 'output' | 'structured'>,
  extraShape: z.ZodRawShape = {},
): PlannerAnswer {
  const found = structured === undefined ? findAnswer(output, 'tasks') : { value: structured };
  if (!('value' in found) && isTruncated(output)) return { errors: [TOO_LONG] };
  if ('error' in found) return { errors: [found.error], said: output };
  if (JSON.stringify(found.value).length > MAX_ANSWER_CHARS) return { errors: [TOO_LONG] };
  const shape = { ...taskShape, ...extraShape };
  const { data, error } = planSchema(shape).safeParse(found.value);
  if (data !== undefined) return data;
  const isEmpty = error.issues.some(({ code, path }) => code === 'too_small' && path.length === 1);
  return {
    errors: issueTexts(error, { answer: ['tasks'], item: Object.keys(shape) }),
    ...(isEmpty && { said: output }),
  };
}

/** The keys that are allowed in the answer itself, and in the objects of its lists. */
type AllowedKeys = Readonly<Record<'answer' | 'item', readonly string[]>>;

/** Describes the schema errors of an answer, for the planner to correct. */
export function issueTexts({ issues }: z.ZodError, keys: AllowedKeys): readonly string[] {
  return issues.flatMap((issue) => describe(issue, keys)).slice(0, MAX_ERRORS);
}

function describe(issue: z.core.$ZodIssue, keys: AllowedKeys): readonly string[] {
  const path = issue.path.map((part, at) =>
    typeof part === 'number' ? `[${part}]` : `${at > 0 ? '.' : ''}${String(part)}`,
  );
  const where = path.join('') || 'the answer';
  if (issue.code !== 'unrecognized_keys') return [`${where} ${issue.message}`];
  const allowed = path.length === 0 ? keys.answer : keys.item;
  return issue.keys.map((key) => `${where} has the key ${quoted(key)}; a planner may set only ${allowed.join(', ')}`);
}

/** How many invalid objects `findAnswer` tries. This bounds the time for a message with many unmatched braces. */
const MAX_INVALID_OBJECTS = 200;

/** The last JSON object in a message that has `key`, which is a plain word. */
export function findAnswer(output: string, key: string): { readonly value: unknown } | { readonly error: string } {
  let found: ReturnType<typeof findAnswer> = {
    error:
      output.trim() === '' ? 'the answer is empty' : `the answer contains no JSON object with the key ${quoted(key)}`,
  };
  const opening = new RegExp(String.raw`^\{\s*(?:"(?:title|criteria|assumptions)"[^]*)?"${key}"\s*:\s*\[\s*\{`);
  const start = /\{\s*"/g;
  for (
    let invalid = 0, match = start.exec(output);
    match && invalid < MAX_INVALID_OBJECTS;
    match = start.exec(output)
  ) {
    const candidate = objectAt(output, match.index);
    try {
      const value: object = JSON.parse(candidate);
      if (key in value) found = { value };
      start.lastIndex = match.index + candidate.length;
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      invalid += 1;
      // Invalid JSON that starts like an answer overrides an earlier valid draft. A mere mention of `key` does not.
      const isAnswer = opening.test(candidate) || (!('value' in found) && candidate.includes(`"${key}"`));
      if (isAnswer) found = { error: `the answer is not valid JSON: ${error.message}` };
    }
  }
  return found;
}

/** The text from the brace at `start` to the one that closes it, or else to the end. */
function objectAt(output: string, start: number): string {
  let depth = 0;
  let isInString = false;
  for (let at = start; at < output.length; at += 1) {
    const character = output[at];
    if (character === '"') isInString = !isInString;
    else if (isInString) at += character === '\\' ? 1 : 0;
    else if (character === '{') depth += 1;
    else if (character === '}' && --depth === 0) return output.slice(start, at + 1);
  }
  return output.slice(start);
}
