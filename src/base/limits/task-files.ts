/** Limits of task files. */
import { MIB } from './units.ts';

/** A task file is read as a whole, and its values go to the log. */
export const MAX_TASK_FILE_BYTES = 4 * MIB;

/** Nesting depth of a task file; a list in a task is at 4. The YAML composer recurses. */
export const MAX_TASK_FILE_DEPTH = 32;

/**
 * Reported problems of one task file. Each may be compared with the ids of all tasks, and people read the first few.
 */
export const MAX_TASK_FILE_PROBLEMS = 50;
