/** Asks the user the questions of the planner. */

import { SwarmError } from '#base/errors/errors.ts';
import { whenAborted } from '#base/time/abortable-wait.ts';
import type { UserReply } from '#prompts/planner.ts';
import type { GoalRequest } from './goal-plan.ts';

/**
 * Passes the planner's questions to `ask`, and pairs them with the answers. Stops waiting when `signal` is aborted.
 *
 * @throws SwarmError BAD_INPUT if `ask` returns anything but strings.
 */
export async function askUser(
  { ask, signal }: Pick<GoalRequest, 'ask'> & { readonly signal: AbortSignal },
  questions: readonly string[],
): Promise<readonly UserReply[]> {
  const answers = await Promise.race([ask?.(questions), whenAborted(signal)]);
  signal.throwIfAborted();
  if (!Array.isArray(answers) || answers.some((answer) => typeof answer !== 'string'))
    throw new SwarmError('BAD_INPUT', '`ask` must resolve to a list of strings, one for each question');
  return questions.map((question, at) => ({ question, answer: answers[at]?.trim() ?? '' }));
}
