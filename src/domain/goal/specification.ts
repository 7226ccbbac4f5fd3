/** The specification of a run: the text that belongs to its goal, but that the log stores once instead of in each task. */
import { MAX_GOAL_CHARS, MAX_SPECIFICATION_CHARS } from '#base/limits/tasks.ts';
import { clip } from '#base/values/text.ts';
import type { RunGoal } from './goal.ts';

const EXCERPT_NOTICE = '\n\n[This is the start of a longer specification.]';
/** The notice in a stored goal. Plans of release 0.6.0 have a second sentence in it. */
const STORED_NOTICE = /^\[This is the start of a longer specification\..*\]$/m;

/** The first `maxChars` of `text`, with a notice that there is more. */
export function excerptOf(text: string, maxChars = MAX_GOAL_CHARS - EXCERPT_NOTICE.length): string {
  return `${clip(text, maxChars).trimEnd()}${EXCERPT_NOTICE}`.trimStart();
}

/** Whether the text of a goal has the notice of `excerptOf`. */
export function isExcerpt(text = ''): boolean {
  return STORED_NOTICE.test(text);
}

/** Whether the text or the specification of `goal` has all of `text`, apart from the notice of an excerpt. */
export function isContainedIn(text: string, goal: Pick<RunGoal, 'specification' | 'text'>): boolean {
  const whole = [goal.text, goal.specification].join('\n\n');
  return text.split(STORED_NOTICE).every((part) => whole.includes(part.trim()));
}

/** The two texts of a goal. */
export type GoalTexts = { readonly [Key in 'specification' | 'text']?: string | undefined };

/** Whether a specification is too long for the log below level 13. */
export function hasLargeSpecification({ specification = '' }: GoalTexts = {}): boolean {
  return specification.length > MAX_SPECIFICATION_CHARS;
}

/** The whole goal: its text and then its specification. An excerpt that adds nothing is left out. */
export function wholeGoal({ specification, text }: GoalTexts): string | undefined {
  if (text === undefined || specification === undefined) return text ?? specification;
  const isRepeated = isExcerpt(text) && isContainedIn(text, { specification });
  return isRepeated ? specification : `${text}\n\n${specification}`;
}

/** The goal without its specification. Its text becomes an excerpt, which shows that something is missing. */
export function withoutSpecification({ specification, ...goal }: RunGoal): RunGoal {
  return specification === undefined || isExcerpt(goal.text) ? goal : { ...goal, text: excerptOf(goal.text ?? '') };
}
