/** Asks a model for the rows of a closing message about findings, weakened tests and what was not checked. */

import { asData, shortened } from '#base/values/text.ts';
import { asBlock, BLOCK_NOTICE } from './blocks.ts';

export const DIGEST_RULES: readonly string[] = [
  'You write a part of the message that a maintainer reads after agents have worked on their issues. You have no tools, and change nothing. Answer at once.',
  BLOCK_NOTICE,
];

/** A finding or a note, as the model sees it. */
export interface DigestEntry {
  readonly id: string;
  readonly section: string;
  readonly required: boolean;
  readonly issues: readonly string[];
  readonly rating?: string | undefined;
  readonly text: string;
  readonly detail?: string | undefined;
}

const MAX_TEXT_CHARS = 600;

const INSTRUCTION = `The maintainer has two minutes. They know their issues and their code, and nothing of how the agents work. Choose, merge and rank the notes below into rows.
- Cover every required note. Of the others, add only what the maintainer would act on or would be surprised by, and only while you have fewer than 12 rows. The rest is counted for them.
- Notes of one section with one cause or one effect are one row. Notes of different sections never share a row, and a row tells nothing of a note that it does not cover.
- Within a section, put the worst first.
- A row is one plain sentence of at most 20 words: what a user of the code does, and what then happens. Give a short example if the note has one, and put code in backticks.
- Say only what the notes say. The program adds the issues, the section, and whether a fault is only suspected, so leave those out. Never call a change breaking: the program does that for each commit that is marked so. Write no id, count of tests, commit, command to run, question or advice, and do not speak of tasks, agents, reviews or passes.`;

const SECTIONS = `The sections:
- "new-risk" and "older-risk": a risk to security that the work has added, or that was there before
- "regression": it worked before, and now fails
- "unmet": an issue is not fully met
- "change": an intended change that existing users may notice, for the release notes
- "older": another fault that was there before
- "tests": tests that were weakened or lost
- "unchecked": what was not checked. Cover all these notes with one row, which is no sentence but a list that continues "Not checked:". Begin with the checks that could not run, such as a linter`;

const FIELDS =
  'Answer with "rows", a list. Each has its "section", its "text", and in "ids" the ids of the notes that it covers.';

export function digestMessage(
  entries: readonly DigestEntry[],
  issues: readonly Readonly<Record<'id' | 'title', string>>[],
): string {
  const short = (text: string | undefined) => text && shortened(text, MAX_TEXT_CHARS);
  const notes = entries.map((entry) => asData({ ...entry, text: short(entry.text), detail: short(entry.detail) }));
  return [
    INSTRUCTION,
    SECTIONS,
    asBlock('issues', issues.map(({ id, title }) => asData({ id, title })).join('\n')),
    asBlock('notes', notes.join('\n')),
    FIELDS,
  ].join('\n\n');
}
