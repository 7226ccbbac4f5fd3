/** Asks a model to assign the changed lines of a task to one commit for each item. */

import { asData } from '#base/values/text.ts';
import type { TaskItem } from '#consensus/tasks/task/planned.ts';
import { asBlock, BLOCK_NOTICE } from './blocks.ts';

export const DIVISION_RULES: readonly string[] = [
  'You divide a finished change into commits. You have no tools, and change nothing. Answer at once.',
  BLOCK_NOTICE,
];

/** What the model is shown. */
export interface DivisionBrief {
  /** The goal, with the text of the items. */
  readonly goal: string | undefined;
  readonly items: readonly Pick<TaskItem, 'id' | 'source' | 'title'>[];
  /** The ids of those that may have no line in the diff. */
  readonly unfinished: readonly string[];
  /** The diff, in which every changed line has a number. */
  readonly diff: string;
  /** The message of the undivided commit. */
  readonly message: string;
  /** The latest subjects of the repository. */
  readonly subjects: readonly string[];
  /** The previous answer, and why it was rejected. */
  readonly rejected?: { readonly answer: string; readonly error: string } | undefined;
}

const INSTRUCTION = `Divide this diff into the commits that a maintainer would review, revert or cherry-pick: one for each item that it works on, with that item's tests and documentation. Only items whose code cannot stand apart share a commit. A change that serves no item has a commit without items. Order the commits so that each builds and passes its tests.
Every added or removed line has a number, and so has a file that moves whole. Assign each number to exactly one commit. A commit adds and removes only its own lines, so keep a removed line with the one that replaces it, and give each block its own braces and blank lines. A line that several commits need goes to the first of them.`;

const UNFINISHED =
  'These items were left out or are half built. If the diff has lines that serve one, give them a commit of their own, as late as possible, so that git can take it out. Otherwise name it in no commit and in no message:';

const FIELDS = `Answer with "commits", a list in the order of the commits. Each has:
- "message": a subject in the style of the repository, and a short body if the reason is not obvious. Name its own items as the undivided message does, and no others. Use no keyword that closes an issue. Its trailers are added for you, but repeat any other line of attribution
- "items": the ids of its items
- "lines": its numbers, such as "1-40,77"`;

export function divisionMessage(brief: DivisionBrief): string {
  const { diff, goal, items, message, rejected, subjects, unfinished } = brief;
  const optional = items.flatMap(({ id }) => (unfinished.includes(id) ? id : []));
  return [
    INSTRUCTION,
    ...(goal === undefined ? [] : [asBlock('what the items ask for', goal)]),
    items.map(({ id, source, title }) => `item: ${asData({ id, title, source })}`).join('\n'),
    ...(optional.length === 0 ? [] : [`${UNFINISHED} ${asData(optional)}`]),
    asBlock('recent subjects', subjects.join('\n')),
    asBlock('undivided message', message),
    asBlock('diff', diff),
    FIELDS,
    ...(rejected === undefined
      ? []
      : [
          `Correct this earlier answer.\n${asBlock('earlier answer', rejected.answer)}\n${asBlock('error', rejected.error)}`,
        ]),
  ].join('\n\n');
}
