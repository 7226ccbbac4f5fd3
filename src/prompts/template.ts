/** Asks a model to fill in a repository's template for the description of a pull request. */

import { asBlock, BLOCK_NOTICE } from './blocks.ts';

export const TEMPLATE_RULES: readonly string[] = [
  'You fill in the template of a pull request whose change was made by coding agents. You have no tools, and change nothing. Answer at once.',
  BLOCK_NOTICE,
];

/** What the model is shown. */
export interface TemplateBrief {
  readonly template: string;
  /** What was asked for: the text of the issues, or else the goal or the prompts. */
  readonly request: string;
  /** The messages of the commits, each with its changed files. */
  readonly commits: string;
  /** The generated part of the description, which has the evidence. */
  readonly report: string;
}

/** The most text of each kind of fact, in UTF-16 code units. */
const MAX_FACT_CHARS = 16_000;

const INSTRUCTION = `Answer the questions of the template for the reviewer of this pull request, in the language of the template. Its comments say what each section wants. Your answers are inserted into it, and the report follows below it.
- Say only what the request, the commits and the report show. Invent no reason, command, result or link. What was asked for is no evidence that it was done.
- Comments that you do not see may have changed the request, so do not point out where the change differs from it.
- The reader does not know the names "request" and "report". State a fact itself, and never cite them.
- Answer each section in one to three plain sentences, or a short list. Do not copy the report, or repeat the template's words.
- Steps for testing are what the reviewer can run or do, and what they should then see. Say that something was tested only if the report says so, and then by what: the verify command or the tester, which is an agent. If tests were skipped, say so. No person has read or tried the change, so never write "I" or "we".
- If a section does not apply, say so in a few words. Skip one that the facts do not answer, and one that is meant for a person, such as a screenshot, an approval or a signature.
- Tick a box only if the facts show that it is true, such as the kind of the change, that tests were added, or that the commits are signed off. Never tick one by which a person vouches for what they have done, know or accept, such as reading, reviewing, testing by hand, following guidelines or agreeing to terms. If in doubt, leave it empty.
- The report links and closes the issues, so skip a field that only asks for them. Write no mention, link, heading, table, code block or HTML. Put code and commands in single backticks.`;

const FIELDS = `Answer with two lists, in which a line is the number before a line of the template:
- "answers": each has "line", the last line of the heading, question or comment that it answers, and "text", which is inserted below that line
- "ticks": the lines of the boxes to tick`;

export function templateMessage({ commits, report, request, template }: TemplateBrief): string {
  const numbered = template.split('\n').map((line, at) => `${at + 1}: ${line}`.trimEnd());
  // The report has zero-width spaces for the forge, which a model would copy as escapes.
  const facts = Object.entries({ request, commits, report: report.replaceAll('\u200B', '') });
  return [
    INSTRUCTION,
    asBlock('template', numbered.join('\n')),
    ...facts.map(([label, text]) => asBlock(label, text, { maxChars: MAX_FACT_CHARS })),
    FIELDS,
  ].join('\n\n');
}
