/** Limits of task files, and of the answers from which a planner's task file is written. */

import { MAX_OUTPUT_CHARS } from './tasks.ts';
import { MIB } from './units.ts';

/** The size of the largest task file. It is read as a whole, and its values go to the log. */
export const MAX_TASK_FILE_BYTES = 4 * MIB;

/** Nesting depth of a task file; a list in a task is at 4. The YAML composer recurses. */
export const MAX_TASK_FILE_DEPTH = 32;

/** The most problems that are reported for one task file. Each may be compared with the ids of all tasks. */
export const MAX_TASK_FILE_PROBLEMS = 50;

/** The most tasks in a plan. It is more than a user reads before approving them. */
export const MAX_PLANNED_TASKS = 100;

/** The longest answer of a planner. A longer one is rejected, and the planner is told to shorten it. */
export const MAX_ANSWER_CHARS = MAX_OUTPUT_CHARS;

/** The most questions that the planner may ask. More would be an interview. */
export const MAX_QUESTIONS = 3;
