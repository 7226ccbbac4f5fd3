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
  /** The commits into which the change may be folded. Absent if the log can store neither drafts nor amended messages. */
  readonly earlier: readonly { readonly items: readonly string[]; readonly message: string }[];
  /** The latest subjects of the repository. */
  readonly subjects: readonly string[];
  /** The previous answer, and why it was rejected. */
  readonly rejected?: { readonly answer: string; readonly error: string } | undefined;
}

const INSTRUCTION = `Divide this diff into the commits that a maintainer would review, revert or cherry-pick: one for each item that it works on, with all of that item, including its tests and documentation, and nothing of another. Reverting one commit must not break another item. Only items whose code cannot stand apart share a commit. A change that serves no item has a commit without items. Order the commits so that each builds and passes its tests.
Every added or removed line has a number, and so has a file that moves whole. Assign each number to exactly one commit. A commit adds and removes only its own lines, so keep a removed line with the one that replaces it, and give each block its own braces and blank lines.`;

const UNFINISHED =
  'These items were left out or are half built. If the diff has lines that serve one, give them a commit of their own, as late as possible, so that git can take it out. Otherwise name it in no commit and in no message:';

const FIELDS = `Answer with "commits", a list in the order of the commits. Each has:
- "message": a subject in the style of the repository, and a short body if the reason is not obvious. Name its own items as the undivided message does, and no others. Use no keyword that closes an issue. Its trailers are added for you, but repeat any other line of attribution
- "items": the ids of its items. If it has to contain lines that another item needs, such as a helper of both, list that item too; the maintainer is told
- "lines": its numbers, such as "1-40,77"`;

const DRAFTS_FIELD =
  '- "drafts", only where several items change one line, such as an import, a list or a pattern. Assign the removed line to the first of their commits, and the added line to the last. Each commit before the last gives {"line": NUMBER, "text": TEXT}, where NUMBER is that of the added line, and TEXT is the whole line, with its indentation, as it reads after this commit';

const AMENDED_FIELD =
  '- "amended", if it corrects one of the earlier commits. It then names the items of that commit, and is folded into it. "amended" replaces the earlier message, so describe the change as it is in the end, and neither the correction nor what was removed. Keep the subject if it is still true. Leave "amended" out if all of the earlier message is';

export function divisionMessage(brief: DivisionBrief): string {
  const { diff, earlier, goal, items, message, rejected, subjects, unfinished } = brief;
  const optional = items.flatMap(({ id }) => (unfinished.includes(id) ? id : []));
  return [
    INSTRUCTION,
    ...(goal === undefined ? [] : [asBlock('what the items ask for', goal)]),
    items.map(({ id, source, title }) => `item: ${asData({ id, title, source })}`).join('\n'),
    ...(optional.length === 0 ? [] : [`${UNFINISHED} ${asData(optional)}`]),
    asBlock('recent subjects', subjects.join('\n')),
    ...earlier.map((one) => asBlock(`earlier commit of ${one.items.join(', ')}`, one.message)),
    asBlock('undivided message', message),
    asBlock('diff', diff),
    [FIELDS, DRAFTS_FIELD, earlier[0] && AMENDED_FIELD].filter(Boolean).join('\n'),
    ...(rejected === undefined
      ? []
      : [
          `Correct this earlier answer.\n${asBlock('earlier answer', rejected.answer)}\n${asBlock('error', rejected.error)}`,
        ]),
  ].join('\n\n');
}
