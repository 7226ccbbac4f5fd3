/** The messages and answers of users, as the agents read them that judge or repair the work of others. */

import { asData } from '#base/values/text.ts';
import type { ResultMessage } from '#consensus/tasks/task/planned.ts';
import { asBlock } from '#prompts/blocks.ts';

/** The longest list of the comments on a whole run, in UTF-16 code units: about 8,000 tokens. */
const MAX_COMMENTS_CHARS = 32 * 1024;

/** Gives the comments precedence. Otherwise a change that a user has asked for counts as a defect. */
export const COMMENTS_NOTICE =
  'Users sent the user-comments during the work. Their "text" overrides the task, the plan and its assumptions, so a change that it asks for is required, and is no defect.';

/** The paragraph with the comments on the work that is part of a run's result. Empty if there are none. */
export function resultComments(messages: readonly ResultMessage[], notice = COMMENTS_NOTICE): readonly string[] {
  const lines = messages.map((message) => asData(message));
  if (lines.length === 0) return [];
  return [`${notice}\n${asBlock('user-comments', lines.join('\n'), { maxChars: MAX_COMMENTS_CHARS })}`];
}
