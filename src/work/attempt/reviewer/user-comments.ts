/** The messages and answers of users, for the agents that judge or repair the work of others. */

import { asBlock } from '#base/values/quote.ts';
import { asData } from '#base/values/text.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { bareId } from '#consensus/tasks/task/task-id.ts';
import { messagedTasks } from '#views/goal-report.ts';
import { isStopNote } from '../delivery/stops.ts';

/** The longest list of the comments on a whole run, in UTF-16 code units: about 8,000 tokens. */
const MAX_COMMENTS_CHARS = 32 * 1024;

/** Gives the comments precedence. Otherwise a change that a user has asked for counts as a defect. */
export const COMMENTS_NOTICE =
  'Users sent the user-comments during the work. Their "text" overrides the task, the plan and its assumptions, so a change that it asks for is required, and is no defect.';

/** The comments on one task. An answer comes with the words of the agent that had stopped for it; see `noteStop`. */
export function userComments({ notes }: Pick<TaskJson, 'notes'>): readonly object[] {
  const dialogue = notes.filter(({ isAnswer, text }) => isAnswer || isStopNote(text));
  return dialogue.flatMap(({ agent, isAnswer, text }, at) => {
    const before = dialogue[at - 1];
    return isAnswer ? [{ inReplyTo: before?.isAnswer ? undefined : before?.text, by: agent, text }] : [];
  });
}

/** The paragraph with the comments on the work that is part of a run's result. Empty if there are none. */
export function resultComments(tasks: readonly TaskJson[]): readonly string[] {
  const lines = messagedTasks(tasks).flatMap((task) =>
    userComments(task).map((comment) => asData({ task: bareId(task.id), ...comment })),
  );
  if (lines.length === 0) return [];
  return [`${COMMENTS_NOTICE}\n${asBlock('user-comments', lines.join('\n'), { maxChars: MAX_COMMENTS_CHARS })}`];
}
