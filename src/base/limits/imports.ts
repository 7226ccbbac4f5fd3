/** Limits of the lists of work that can be imported. */
import { MIB } from './units.ts';

/** A list of work to import is read as a whole: exports of issue trackers contain all comments. */
export const MAX_IMPORT_BYTES = 64 * MIB;

/** A Markdown file to import: twice the largest task file, which has to hold the text of its open items. */
export const MAX_CHECKLIST_BYTES = 8 * MIB;

/** Task Master's `tasks.json` with all of its tags. It is parsed as one JSON value. */
export const MAX_TASK_MASTER_BYTES = 32 * MIB;

/** Nesting depth of the JSON of an issue tracker. */
export const MAX_IMPORT_JSON_DEPTH = 100;

/** Values in Task Master's `tasks.json`, which bound the memory to parse it. Real files have about 10,000 per MiB. */
export const MAX_IMPORT_JSON_VALUES = 1_000_000;

/** One issue of a beads export with all of its comments. Bounds the memory to parse a line. */
export const MAX_BEADS_LINE_CHARS = 4 * MIB;

/** A settings file of beads or Task Master. */
export const MAX_TRACKER_SETTINGS_BYTES = MIB;

/** Dependencies of all tasks of one import. Two consecutive groups of parallel items need the product of their sizes. */
export const MAX_IMPORT_DEPENDENCIES = 50_000;

/** Items of one source, including those that are done. */
export const MAX_IMPORT_ITEMS = 100_000;

/** Levels of parents above an item of an issue tracker. An item inherits the blockers of all of them. */
export const MAX_IMPORT_DEPTH = 100;

/** Bounds the time to parse a Markdown checklist, and allows 25 lines for each task of the largest submission. */
export const MAX_CHECKLIST_LINES = 50_000;
export const MAX_CHECKLIST_CHARS = 8 * MIB;

/** Columns before a list marker. The parser's work for each line grows with the number of lists around it. */
export const MAX_CHECKLIST_INDENT = 100;

/** That indentation, summed over all lines in lists: 10 columns for each line of the longest file. */
export const MAX_CHECKLIST_NESTING = 500_000;
