/** The comment that identifies a plan through all its edits and revisions, and so tells it from another one in its file. */

import { sha256Of } from '#base/shell/digest.ts';

/** A line of a prompt is indented, and cannot match. */
const COMMENT = /^# Plan ([0-9a-f]{12})\b/m;

/** The text of a new plan with its id, which is a hash of that text. */
export function withPlanId(text: string): string {
  return `# Plan ${sha256Of(text).slice(0, 12)}. By this line, a run tells your edits from another plan.\n${text}`;
}

/** The id of the plan in a task file. Undefined if no planner has written the file, or it has lost the comment. */
export function readPlanId(text: string): string | undefined {
  return COMMENT.exec(text)?.[1];
}
