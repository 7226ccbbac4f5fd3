/**
 * The comments of a plan that a run reads. One identifies the plan through all its edits and revisions, and so tells it from
 * another one in its file. The other names the commands that were detected, which the trial of the base may change.
 */

import { sha256Of } from '#base/shell/digest.ts';

/** A line of a prompt is indented, and cannot match. */
const COMMENT = /^# Plan ([0-9a-f]{12})\b/m;
const DETECTED = /^# Detected: (setup, verify|setup|verify)\./m;

/** The text of a new plan with its id, which is a hash of that text. */
export function withPlanId(text: string): string {
  return `# Plan ${sha256Of(text).slice(0, 12)}. By this line, a run tells your edits from another plan.\n${text}`;
}

/** The id of the plan in a task file. Undefined if no planner has written the file, or it has lost the comment. */
export function readPlanId(text: string): string | undefined {
  return COMMENT.exec(text)?.[1];
}

/** The text of the comment that names the detected commands, in the order `setup`, `verify`. */
export function formatDetected(keys: readonly string[]): string {
  return `Detected: ${keys.join(', ')}. By this line, a run may correct what fails, and add checks of CI that pass.`;
}

/** The keys that the comment of `formatDetected` names. Undefined if the file has no such comment. */
export function readDetected(text: string): readonly string[] | undefined {
  return DETECTED.exec(text)?.[1]?.split(', ');
}
