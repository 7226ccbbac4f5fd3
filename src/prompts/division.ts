/** Asks a model to assign the changed lines of a task to one commit for each item. */

import { asData } from '#base/values/text.ts';
import type { TaskItem } from '#domain/task/planned.ts';
import { asBlock, BLOCK_NOTICE } from './blocks.ts';
import { BREAKING_MARK_RULE } from './items.ts';

export const DIVISION_RULES: readonly string[] = [
  'You divide a finished change into commits. You have no tools, and change nothing. Answer at once.',
  BLOCK_NOTICE,
];

/** What the model is shown. */
export interface DivisionBrief {
  /** The goal, with the text of the items. */
  readonly goal: string | undefined;
  /** The `reference` of an item is added to its subject. */
  readonly items: readonly (Pick<TaskItem, 'id' | 'title'> & { readonly reference?: string })[];
  /** The ids of those that may have no line in the diff. */
  readonly unfinished: readonly string[];
  /** The diff, in which every changed line has a number. */
  readonly diff: string;
  /** The message of the undivided commit. */
  readonly message: string;
  /** The commits into which the change may be folded. */
  readonly earlier: readonly { readonly items: readonly string[]; readonly message: string }[];
  /** The latest subjects of the repository. */
  readonly subjects: readonly string[];
  /** The previous answer, and why it was rejected. */
  readonly rejected?: { readonly answer: string; readonly error: string } | undefined;
}

const INSTRUCTION = `Divide this diff into the commits that a maintainer would review, revert or cherry-pick: one for each item that it works on, with all of that item, including its tests and documentation, and nothing of another. A commit never has two items, so that the maintainer can reject each by itself. Code that several items need, such as a helper, is groundwork: an earlier commit without an item. A change that serves no item has such a commit too. If one change does several items, the first has it, and each other has its own lines, such as its tests or its note, in a later commit. Order the commits so that each builds and passes its tests.
Every added or removed line has a number, and so has a file that moves whole. Assign each number to exactly one commit. A commit adds and removes only its own lines, so keep a removed line with the one that replaces it, and give each block its own braces and blank lines.`;

const UNFINISHED =
  'These items were left out or are half built. If the diff has lines that serve one, give them a commit of their own, as late as possible, so that git can take it out. Otherwise name it in no commit and in no message:';

/** The customary limit of a subject, and that of gitlint. */
const MAX_SUBJECT_CHARS = 72;

function describeFields(items: DivisionBrief['items']): string {
  const suffix = Math.max(0, ...items.map(({ reference }) => (reference ? ` (${reference})`.length : 0)));
  return `Answer with "commits", a list in the order of the commits. Each has:
- "message": a subject of at most ${MAX_SUBJECT_CHARS - suffix} characters in the style of the repository, and a short body if the reason is not obvious. ${BREAKING_MARK_RULE} Write no number or id of an item: those and the trailers are added for you. Repeat any other line of attribution
- "items": a list with the id of its one item, or an empty list
- "lines": its numbers, such as "1-40,77". Empty for an item that has no line of its own, because the commit of another does it; that entry makes no commit
- "needs": the positions in your list, from 1, of the earlier commits without which it would not work or pass its tests, such as [1]. It is reverted with them, so name none that merely changes the same file. Every commit of groundwork is named by all that need it`;
}

const DRAFTS_FIELD =
  '- "drafts", only where several items change one line, such as an import, a list or a pattern. Assign the removed line to the first of their commits, and the added line to the last. Each commit before the last gives {"line": NUMBER, "text": TEXT}, where NUMBER is that of the added line, and TEXT is the whole line, with its indentation, as it reads after this commit';

const AMENDED_FIELD =
  '- "amended", if it corrects one of the earlier commits. It then names the item of that commit, or one of several, and is folded into it. "amended" replaces the earlier message, so describe the change as it is in the end, and neither the correction nor what was removed. Keep the subject if it is still true. Leave "amended" out if all of the earlier message is';

export function divisionMessage(brief: DivisionBrief): string {
  const { diff, earlier, goal, items, message, rejected, subjects, unfinished } = brief;
  const optional = items.flatMap(({ id }) => (unfinished.includes(id) ? id : []));
  return [
    INSTRUCTION,
    ...(goal === undefined ? [] : [asBlock('what the items ask for', goal)]),
    items.map(({ id, reference, title }) => `item: ${asData({ id, title, reference })}`).join('\n'),
    ...(optional.length === 0 ? [] : [`${UNFINISHED} ${asData(optional)}`]),
    asBlock('recent subjects', subjects.join('\n')),
    ...earlier.map((one) => asBlock(`earlier commit of ${one.items.join(', ')}`, one.message)),
    asBlock('undivided message', message),
    asBlock('diff', diff),
    [describeFields(items), DRAFTS_FIELD, earlier[0] && AMENDED_FIELD].filter(Boolean).join('\n'),
    ...(rejected === undefined
      ? []
      : [
          `Correct this earlier answer.\n${asBlock('earlier answer', rejected.answer)}\n${asBlock('error', rejected.error)}`,
        ]),
  ].join('\n\n');
}
