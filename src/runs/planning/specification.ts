/** Reads and records what the user asks for: a goal, a specification file, or both. */

import { SwarmError } from '#base/errors/errors.ts';
import { MAX_GOAL_CHARS } from '#base/limits/tasks.ts';
import { invalidFile, readSourceFile } from '#base/shell/text-file.ts';
import { shortened } from '#base/values/text.ts';
import { excerptOf } from '#domain/goal/specification.ts';
import type { UserReply } from '#prompts/planner.ts';
import type { GoalRequest, PlanDraft } from './goal-plan.ts';
import { withKeys } from './plan-file.ts';

/** The size limit of a specification that every agent reads whole: about 64,000 tokens, which leaves most of a model's context for the repository. */
export const MAX_SPECIFICATION_BYTES = 256 * 1024;

/** How much of a request is kept as the goal if the whole request is too long for that. */
const EXCERPT_CHARS = 2_000;

export interface Objective {
  /** The request, or an excerpt if it is too long to be stored in each task. */
  readonly goal: string;
  /** The whole request, if `goal` is only its start. */
  readonly specification?: string;
}

/**
 * Combines the goal of a request with the text of its `file` and of its `issues`.
 *
 * @throws SwarmError BAD_INPUT if the request is empty, too long or not text.
 */
export function composeObjective(
  { goal }: GoalRequest,
  { file, issues }: Readonly<Partial<Record<'file' | 'issues', string | undefined>>>,
): Objective {
  const parts = [
    ...((file ?? issues) !== undefined && (goal ?? '').trim() === '' ? [] : [checkedText(goal, 'goal')]),
    ...(file ? [file] : []),
    ...(issues === undefined ? [] : [issues]),
  ];
  return objectiveOf(parts.join('\n\n'));
}

/** Appends the answered questions to `request`, so that they reach every agent. @throws SwarmError as `checkedText` */
export function withReplies(request: string, replies: readonly UserReply[]): Objective {
  const answered = replies
    .filter(({ answer }) => answer !== '')
    .map(
      ({ answer, question }) =>
        `\n\nThe planner asked: ${question}\nThe user answered: ${checkedText(answer, 'answer')}`,
    );
  return objectiveOf(request, answered.join(''));
}

/** Appends a revision, if any, to the specification of a plan, so that the tester does not demand what it takes out. */
export function withRevision(plan: PlanDraft, revision: string | undefined): PlanDraft {
  if (revision === undefined) return plan;
  const notice = 'The user then asked for this change to the plan, which overrides the text above';
  const specification = `${plan.specification ?? ''}\n\n${notice}: ${revision}`.trim();
  return { ...plan, text: withKeys(plan.text, { specification }) };
}

function objectiveOf(request: string, answers = ''): Objective {
  const whole = `${request}${answers}`;
  if (whole.length <= MAX_GOAL_CHARS) return { goal: whole };
  const goal = `${excerptOf(request, EXCERPT_CHARS)}${answers}`;
  return { goal: shortened(goal, MAX_GOAL_CHARS), specification: whole };
}

const EXAMPLES = { goal: 'Move all date handling to Temporal', revision: 'Split the first task in two', answer: 'Yes' };

/** `text` without surrounding whitespace. @throws SwarmError BAD_INPUT if it is empty, too long or not text. */
export function checkedText(text: string | undefined, what: keyof typeof EXAMPLES): string {
  const invalid = (reason: string) => new SwarmError('BAD_INPUT', `the ${what} ${reason}`);
  if (typeof text !== 'string' || text.trim() === '') {
    throw invalid(`is empty; describe the change, for example "${EXAMPLES[what]}"`);
  }
  if (text.includes('\0')) throw invalid('contains a NUL character; remove it');
  if (Buffer.byteLength(text) > MAX_SPECIFICATION_BYTES) throw invalid(TOO_LONG);
  return text.trim();
}

const REMEDY = 'plan one part at a time';
const TOO_LONG = `exceeds the limit of ${MAX_SPECIFICATION_BYTES / 1024} KiB; ${REMEDY}`;

/** The text of a specification file, with Unix line endings. @throws SwarmError BAD_INPUT if it is unreadable, empty or too long. */
export async function readSpecification(path: string, { signal, stdin }: GoalRequest, cwd: string): Promise<string> {
  const input = path === '-' || path === '/dev/stdin' ? stdin : undefined;
  const source = { cwd, file: path, input, maxBytes: MAX_SPECIFICATION_BYTES, remedy: REMEDY };
  const text = (await readSourceFile(source, signal)).replaceAll(/\r\n?/g, '\n').trim();
  if (text === '') throw invalidFile(path, 'the specification is empty; describe the change in it');
  return text;
}
