/** What an agent is told before a further round of its work. */

import { asData } from '#base/values/text.ts';
import type { Review } from '#consensus/tasks/task/evidence.ts';
import { asBlock } from './blocks.ts';
import { commentText } from './passages.ts';

const MAX_REVIEW_CHARS = 16 * 1024;

/** Passes a reviewer's request for changes to the coder. */
export function changesMessage({ comments, summary }: Review): string {
  return [
    'Your changes were not merged, because a reviewer has requested changes:',
    asBlock('review', [summary, ...comments.map(commentText)].join('\n- '), { maxChars: MAX_REVIEW_CHARS }),
    'Make these changes, and the work is reviewed again. If the reviewer is wrong, change nothing and explain why; a user then decides.',
  ].join('\n');
}

/** Asks the planner of a goal, or that of `init`, for a corrected answer. `noun` names what it has to return. */
export function rejectionMessage(noun: string, errors: readonly string[]): string {
  return `Your answer was rejected. Correct these errors, and answer again with the whole ${noun}, in the same format.\n\nerrors: ${asData(errors)}`;
}

/** Asks a tester, or the planner of a running run, for a corrected answer. */
export function correctionMessage(errors: readonly string[]): string {
  return ['Your answer was rejected. Correct this, and give the whole answer again:', ...errors].join('\n- ');
}
