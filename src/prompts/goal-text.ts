/** The part of a goal that an agent reads. Only the sections of GitHub issues are cut; any other goal stays one text. */

import { findLargestShare } from '#base/values/shares.ts';
import { asPath, clip, counted } from '#base/values/text.ts';
import { type GoalTexts, wholeGoal } from '#domain/goal/specification.ts';
import type { PlanContext } from '#domain/task/planned.ts';
import { type IssueSection, isItem, isSection, splitGoal } from './issue-text.ts';

/** The text of all issues in the planner's message, in UTF-16 code units: about 16,000 tokens. */
const MAX_PLANNED_ISSUE_CHARS = 64 * 1024;
/** The least of an issue that the planner gets, which has room for the heading and the longest title. */
const MIN_START_CHARS = 500;

const OTHERS_NOTICE = 'The other issues of the goal are left out here.';

/**
 * The general text of a goal with the user's answers and revisions, the issues with these `ids` and those that they link to,
 * and the titles of the items that link to them. Without `ids`, it is the whole goal.
 */
export function goalForItems(goal: GoalTexts, ids: readonly string[] | undefined): string | undefined {
  const whole = wholeGoal(goal);
  if (whole === undefined || ids === undefined) return whole;
  const parts = splitGoal(whole);
  const sections = parts.filter(isSection);
  const kept = new Set(sections.flatMap(({ id, links }) => (ids.includes(id) ? [id, ...links] : [])));
  if (sections.every(({ id }) => kept.has(id))) return whole;
  const linking = sections.filter(
    (one) => isItem(one) && !kept.has(one.id) && one.links.some((id) => ids.includes(id)),
  );
  const titles = new Set(linking.map(({ id, title }) => `> ${id}: ${title}`));
  const others = titles.size === 0 ? OTHERS_NOTICE : [`${OTHERS_NOTICE} These refer to yours:`, ...titles].join('\n');
  return parts
    .flatMap((part) => {
      if (!isSection(part)) return part;
      return [...(kept.has(part.id) ? [part.text] : []), ...(part === sections.at(-1) ? [others] : [])];
    })
    .join('\n\n');
}

/** The goal as the coder of a task, its second pass, its reviewer and its division read it. */
export function goalForTask(task: Pick<PlanContext, 'goal' | 'quotedItems' | 'specification'>): string | undefined {
  return goalForItems({ specification: task.specification, text: task.goal }, task.quotedItems);
}

/** The items that the coder and the reviewer of a task are told about. A repair has all items, but concerns only a few. */
export function itemsForTask({ items, quotedItems }: Pick<PlanContext, 'items' | 'quotedItems'>): PlanContext['items'] {
  return items?.filter(({ id }) => quotedItems?.includes(id) ?? true);
}

/** A goal for the planner's message, and the files to which it refers, by name. */
export interface PlannerGoal {
  readonly text: string;
  readonly files: ReadonlyMap<string, string>;
}

/** Cuts the longest issues of a large backlog to their start. Each of those names a file in `folder` that has all of it. */
export function goalForPlanner(goal: string, folder: string): PlannerGoal {
  const parts = splitGoal(goal);
  const sections = parts.filter(isSection);
  const sizes = sections.map(({ text }) => text.length);
  const share = Math.max(MIN_START_CHARS, findLargestShare(sizes, MAX_PLANNED_ISSUE_CHARS));
  const long = sections.filter(({ text }) => text.length > share);
  const startOf = ({ id, text }: IssueSection): string => {
    const comments = text.slice(share).match(/^A comment by /gm)?.length;
    const remarks = [
      comments && counted(comments, 'comment'),
      /^An earlier /m.test(text) && 'an earlier attempt, which you must read',
    ].filter(Boolean);
    const rest = `${text.length - share} more characters${remarks.length > 0 ? ` with ${remarks.join(' and ')}` : ''}`;
    return `${clip(text, share).trimEnd()}\n[${rest}: ${asPath(`${folder}/${id}.md`)}]`;
  };
  const texts = parts.map((part) => {
    if (!isSection(part)) return part;
    return long.includes(part) ? startOf(part) : part.text;
  });
  return {
    text: long.length === 0 ? goal : texts.join('\n\n'),
    files: new Map(long.map(({ id, text }) => [`${id}.md`, text])),
  };
}
