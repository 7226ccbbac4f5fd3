/** Tells a tester which work others have searched for defects, and so how far its own search goes. */
import type { GoalCheck } from '#domain/goal/goal.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { asBlock } from './blocks.ts';

/** The longest list of tasks: about 8,000 tokens. */
const MAX_LIST_CHARS = 32 * 1024;

/** The request to look for risks. Every first check gets it, also after a second pass. */
const RISKS = `Whatever was searched before, look for risks in all of the work. Read the diff for changed code that handles input from outside: requests, files, arguments, or what callers pass on from their users. If there is none, go on. Otherwise run each such place on the result and on the base, and compare:
- the time and memory for an input and for one ten times as large, also with input that almost matches a changed pattern or parser, such as a long run of one character with a wrong end
- text with quotes, markup, separators or line breaks, wherever it reaches a page, a query, a command, a path or a header
- whether each new path, option or shortcut passes the checks of permission, validation and limits that the old paths do
- whether a cache or other state lets one user or request see or change that of another
Report each risk with "security": true. One that the base lacks is a regression, also in new code. One that the base has too is an older fault; search for no further ones.`;

/** The paragraphs on the depth of a check. `searched` is an earlier check of another commit, if there is one. */
export function searchParagraphs(tasks: readonly TaskJson[], searched: GoalCheck | undefined): readonly string[] {
  if (searched !== undefined) {
    return [
      `An earlier check has covered commit ${searched.commit}, so do not search again. Read what has changed since that commit, and try what those changes should repair or may have broken, including time, escaping and guards where they handle input from outside. For a criterion that was met and that they do not reach, one short case is enough. If something worked in that commit and fails now, give it "fromRepair": true, in your answer if it is listed and otherwise in a new finding, and try it on the base. A repair may take back a change that the goal did not need. So if the base has the same fault, its kind is "older-fault", or "defect" if the goal asks for that very use. Test in depth only what that check could not try, because it was blocked or not yet built.`,
    ];
  }
  const merged = tasks.filter((task) => task.merged && task.revertedBy === undefined);
  const passes = merged.flatMap(passText);
  if (passes.length === 0) return ['No one has searched this work for defects by running it. Search all of it.', RISKS];
  const rest = merged.filter(({ secondPass }) => secondPass?.state !== 'done').map(taskText);
  const list = (label: string, items: readonly string[]) =>
    asBlock(label, items.join('\n'), { maxChars: MAX_LIST_CHARS });
  return [
    `A second pass has run each of these tasks beside its start, and repaired it. Do not repeat that search, except for the risks below. Show each criterion with a few cases, and look for unbuilt parts. Then search only what no pass could see or has searched: the places where tasks meet, the code that was written after the author's commit, and what is listed as not searched. \`git diff AUTHOR PASS\` shows the code of the pass. \`git diff PASS MERGED\` shows that of later rounds, along with other tasks, so limit it to the task's files. If this clone lacks a commit, search around the listed repairs.\n${list('searched tasks', passes)}`,
    ...(rest.length === 0
      ? []
      : [`No one has searched these tasks. Search all of their work.\n${list('unsearched tasks', rest)}`]),
    RISKS,
  ];
}

function taskText({ commit, id, title }: TaskJson): string {
  return `- ${bareId(id)}: ${title}\n  merged: ${commit}`;
}

function passText(task: TaskJson): readonly string[] {
  if (task.secondPass?.state !== 'done') return [];
  const { authorCommit, commit, notSearched } = task.secondPass;
  return [
    `${taskText(task)}\n  author: ${authorCommit}\n  pass: ${commit}${notSearched ? `\n  not searched: ${notSearched}` : ''}`,
  ];
}
