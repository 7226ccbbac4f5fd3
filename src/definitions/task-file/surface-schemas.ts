/** The schemas with which the API, the board and MCP check keys of the task file. */
import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { REVIEW_CONDITIONS } from '#domain/task/evidence.ts';
import { isSandboxHost, MAX_SANDBOX_HOSTS, SANDBOX_HOST_RULE } from '#domain/task/sandbox.ts';
import { type Fields, fieldOf, KEYS, type KeyName, type KeyOf, keysOf, type Written } from './fields.ts';
import { valueAt } from './inline-tasks.ts';
import type { Surface } from './key.ts';
import type { Problem } from './problems.ts';
import { DIRECTORY, PATTERNS_OR_OFF } from './value-types.ts';

type Shape<Names extends KeyName> = {
  [Name in Names]: z.ZodExactOptional<z.ZodType<Required<Written<KeyName>>[Name]>>;
};

/** The keys that `surface` accepts, all optional. */
export function shapeOf<Where extends Surface>(surface: Where): Shape<KeyOf<Where>> {
  const entries = keysOf(surface).map((name: KeyName) => {
    const { hint } = KEYS[name];
    const schema = schemaOf(name, surface).optional();
    return [name, hint === undefined ? schema : schema.describe(hint)];
  });
  return Object.fromEntries(entries);
}

/**
 * The fields for the keys of `surface` in `options`, which have passed its schema.
 *
 * @throws SwarmError BAD_INPUT
 */
export function readOptions<Where extends Surface>(
  surface: Where,
  options: Written<KeyOf<Where>>,
): Fields<KeyOf<Where>> {
  const problems: Problem[] = [];
  const entries = keysOf(surface)
    .filter((name) => options[name] !== undefined)
    .map((name) => [fieldOf(name), isConverted(name) ? readValue(name, options[name], problems) : options[name]]);
  if (problems.length > 0) throw new SwarmError('BAD_INPUT', problems.map(({ message }) => message).join('\n'));
  return Object.fromEntries(entries);
}

/** Whether the field has another unit or spelling than the user's value. */
function isConverted(name: KeyName): boolean {
  return fieldOf(name) !== name || KEYS[name].type === DIRECTORY || KEYS[name].type === PATTERNS_OR_OFF;
}

function readValue(key: KeyName, value: unknown, problems: Problem[]): unknown {
  return KEYS[key].type.read({ key, keyAt: 0, value: valueAt(value, 0) }, problems, new Map());
}

const reviewCondition = z.strictObject({ when: z.enum(REVIEW_CONDITIONS) });

/** `review` where the caller may not choose the reviewer, whose executor can be any command. */
const reviewSwitch = z
  .unknown()
  .refine(
    (value) => typeof value === 'boolean' || reviewCondition.safeParse(value).success,
    'expected boolean, or { "when": "findings" }',
  )
  .meta({ type: 'boolean' });

/** Some MCP clients reject arguments with two types, so only one is advertised. */
function schemaOf(name: KeyName, surface: Surface): z.ZodType {
  const form = KEYS[name].forms?.[surface] ?? KEYS[name].type.form;
  const isReadable = (value: unknown): boolean => {
    const problems: Problem[] = [];
    readValue(name, value, problems);
    return problems.length === 0;
  };
  const agentKeys = name === 'review' ? 'agent, executor, model, when' : 'agent, executor, model';
  switch (form.kind) {
    case 'text':
      return textSchema(name, surface, form.max);
    case 'integer': {
      const integer = form.min === undefined ? z.int() : z.int().min(form.min);
      return form.max === undefined ? integer : integer.max(form.max);
    }
    case 'choice':
      return form.choices.length === 1 ? z.literal(form.choices) : z.enum(form.choices);
    case 'boolean':
      return z.boolean();
    case 'list':
      return z.array(z.string());
    case 'list-or-off':
      return z.union([z.array(z.string()), z.literal(false)], 'expected false, or an array of strings');
    case 'hosts':
      return z.array(z.string().refine(isSandboxHost, SANDBOX_HOST_RULE)).max(MAX_SANDBOX_HOSTS);
    case 'variables':
      return z.record(z.string(), z.string());
    case 'dollars':
      return z.number().positive();
    case 'duration':
    case 'size': {
      const unit = form.kind === 'duration' ? 's' : 'B';
      return z.preprocess((value) => (typeof value === 'number' ? `${value}${unit}` : value), z.string());
    }
    case 'report':
      if (surface !== 'api') return z.string();
      return z.custom(isReadable, 'expected false, or a relative path or glob without ".." or ".git"');
    case 'review':
      if (surface !== 'api') return reviewSwitch;
      return z.custom(isReadable, `expected true, false or { ${agentKeys} } with the executor of a model`);
  }
}

function textSchema(name: KeyName, surface: Surface, max = Number.POSITIVE_INFINITY): z.ZodType {
  const isPlanning = surface === 'plan' || surface === 'boardPlan';
  // Planning detects these commands unless they are given, so an empty one means none.
  if (isPlanning && (name === 'setup' || name === 'verify')) return z.string();
  if (surface === 'api' || surface === 'plan') return z.string().min(1).max(max);
  return surface === 'board' || surface === 'boardPlan' ? z.string().trim().min(1, 'must not be empty') : z.string();
}
