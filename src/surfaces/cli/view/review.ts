/** The output of `review`. */

import { plain, plainLines } from '#base/shell/plain-text.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { oneLine } from '#base/values/text.ts';
import { isDenialNotice, isStop } from '#definitions/agents/final-message.ts';
import type { GoalJson } from '#domain/goal/goal.ts';
import { type Choice, choicesOf, type Decision, isHeldBack } from '#domain/task/decision.ts';
import { grantableCommands, whyUngrantable } from '#domain/task/denial.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { visibleCommand } from '#domain/task/visible-command.ts';
import { causeLines, isInCause } from '#views/cause-text.ts';
import { type EvidenceLine, evidenceLines } from '#views/evidence-text.ts';
import { choiceNotes, inSuggestedOrder } from '#views/failed-verification.ts';
import { DUE_TESTS } from '#views/goal-report.ts';
import { nameItem, withItemNamesIn } from '#views/item-names.ts';
import { taskSections } from '#views/report.ts';
import type { TaskChanges } from '#work/worktree/diff/task-diff.ts';
import type { ShownWork } from '#work/worktree/diff/task-work.ts';
import { labelledLines } from './evidence.ts';
import { checkHints } from './goal.ts';
import { detailedSections } from './report-lists.ts';
import { lastLines, noColours, type TableOptions } from './table.ts';
import { failureLines, section, type TaskInRun } from './task-record.ts';
import { wrapLines } from './wrap.ts';

const MAX_PROMPT_LINES = 20;
const MAX_OUTPUT_LINES = 15;
const MAX_DIFF_LINES = 200;

/** The header of a file in a diff, and the context of one hunk. */
const DIFF_ROWS_PER_FILE = 11;

/** The indentation of a section. */
const INDENT = 2;

/** Prints the whole prompt and output. */
const SHOW_ALL = 'raft-manager review --json';

/** A tester with the verdicts of all areas, because the decision applies to all of them. */
function withVerdictOfRound(task: TaskInRun): TaskInRun {
  const { area, id, result, runGoal } = task;
  if (area === undefined || runGoal?.check?.task !== bareId(id)) return task;
  const criteria = runGoal.criteria.flatMap(({ isExempt, status, ...one }) =>
    status === 'unchecked' || isExempt ? [] : { ...one, status },
  );
  return {
    ...task,
    result: { status: 'done', summary: '', ...result, check: { ...runGoal.check, ...result?.check, criteria } },
  };
}

/** The task and why it needs review. `remaining`: the number of tasks after this one. */
export function headerLines(reviewed: TaskInRun, remaining: number, options: TableOptions = {}): readonly string[] {
  const { runGoal, runTasks, ...logged } = withVerdictOfRound(reviewed);
  const task = withItemNamesIn(logged, runGoal?.items);
  const { columns = Number.POSITIVE_INFINITY, paint = noColours } = options;
  const prose = (heading: string, lines: readonly string[]) => wrapLines(section(heading, lines), columns);
  const { code, commit, id, prompt, run, runId, source, title } = task;
  const more = remaining === 0 ? '' : ` (${remaining} more to review)`;
  const name = title === bareId(id) ? plain(id) : `${plain(id)}: ${plain(title)}`;
  const work = firstLines(plainLines(prompt ?? run ?? ''), MAX_PROMPT_LINES, SHOW_ALL);
  const goal = task.role === 'tester' ? runGoal : undefined;
  return [
    '',
    `${paint('bold', name)}${more}`,
    ...(runId == null || id !== bareId(id) ? [] : [`in run ${plain(runId)}`]),
    ...(prompt === null ? section : prose)('task', [...work, ...(source === null ? [] : [`(from ${plain(source)})`])]),
    ...prose(
      code === null ? 'needs review' : `needs review: ${plain(code)}`,
      task.reason === '' ? [task.state] : causeLines(task),
    ),
    ...prose('criteria', unjudgedLines(task, goal)),
    ...prose('warning', goal?.hasDueTests ? [DUE_TESTS] : []),
    ...section('denied commands', deniedLines(task, columns - INDENT)),
    ...section('evidence', labelledLines(evidenceOf(task), columns - INDENT)),
    ...detailedSections(taskSections(logged, runTasks, runGoal?.items), columns),
    ...section('failing earlier tests', task.evidence?.earlierTests?.failing.map(plain) ?? []),
    ...prose('last note', lastNoteLines(task)),
    ...(commit === null ? [] : ['', `changes in commit ${commit.slice(0, 12)}`]),
  ];
}

/** The criteria of a tester that has given no verdicts. */
function unjudgedLines({ result }: TaskDetail, goal: GoalJson | undefined): readonly string[] {
  return result?.check === undefined
    ? (goal?.criteria ?? []).map((one) => plain(`${nameItem(one.id, goal?.items)}: ${one.text}`))
    : [];
}

/**
 * The lines of a task's evidence section. They omit the denied commands, the findings and the agent's words where the
 * sections above have them.
 */
function evidenceOf(task: TaskDetail): readonly EvidenceLine[] {
  const { evidence, result } = task;
  const quoted = [result?.summary.trim(), result?.testChanges, ...(evidence?.holds ?? []).map(({ text }) => text)];
  const lines = evidenceLines({ ...task, deniedCommands: [] });
  return lines.filter(({ text }) => !quoted.includes(text) || !isInCause(task, text.replace(/\.$/, '')));
}

/** Omits the note that only repeats the agent's result. */
function lastNoteLines({ notes, result }: TaskDetail): readonly string[] {
  const text = notes.findLast(({ isAnswer }) => isAnswer !== true)?.text ?? '';
  return result !== undefined && text === `${result.status}: ${result.summary}` ? [] : plainLines(text);
}

/** Each command in full, followed by the cause if it cannot be granted. */
function deniedLines(task: TaskDetail, columns: number): readonly string[] {
  return (task.deniedCommands ?? []).flatMap((command) => {
    const cause = whyUngrantable(task, command);
    const line = `$ ${visibleCommand(command)}`;
    if (cause === undefined) return [line];
    return [line, ...wrapLines([`  cannot be granted${isInCause(task, cause) ? '' : `: ${plain(cause)}`}`], columns)];
  });
}

const ARGUMENTS: Partial<Record<Choice, string>> = { answer: ' TEXT', grant: ' [COMMAND... | --all] [--for run]' };

/** A task with its changes and the commands that decide on it, for output without a terminal. */
export function listedLines(task: TaskInRun, changes: TaskChanges | undefined, failure?: string): readonly string[] {
  const commands = inSuggestedOrder(task, choicesOf(task)).map((choice) => {
    const note = choiceNotes(task)[choice];
    const remark = note === undefined ? '' : `  # ${note}`;
    const parent = choice === 'approve' || choice === 'retry' ? 'review' : 'task';
    return `raft-manager ${parent} ${choice} ${task.id}${ARGUMENTS[choice] ?? ''}${remark}`;
  });
  // This output often ends up in a log.
  const shown = changes && isHeldBack(task) ? { ...changes, text: undefined } : changes;
  return [
    ...headerLines(task, 0),
    ...diffLines(shown),
    ...outputLines(task, failure),
    ...section('next steps', task.role === 'tester' ? checkHints(task) : commands),
  ];
}

function diffLines(changes: TaskChanges | undefined): readonly string[] {
  if (changes === undefined) return [];
  const { command, text } = changes;
  return text === undefined ? [`to show them: ${command}`] : firstLines(plainLines(text), MAX_DIFF_LINES, command);
}

function firstLines(lines: readonly string[], limit: number, command: string): readonly string[] {
  const omitted = lines.length - limit;
  return omitted > 0 ? [...lines.slice(0, limit), `… ${omitted} more lines; see ${command}`] : lines;
}

/** The end of the output of the latest attempt, and of `failure`, the output of a failed `verify`. */
export function outputLines(
  { runGoal, runTasks: _tasks, ...logged }: TaskInRun,
  failure: string | undefined,
  columns?: number,
): readonly string[] {
  const task = withItemNamesIn(logged, runGoal?.items);
  // The output of a check only repeats its verdicts.
  const output = plainLines(task.result?.check === undefined ? task.output : '');
  const words = oneLine(plain(task.result?.summary ?? ''));
  const isRepeated = (line: string): boolean =>
    isStop(task.result) && words.includes(oneLine(line.replace(/^\W*\w+\W*:/, '')));
  const end = output.findLastIndex((line) => !isRepeated(line) && !isDenialNotice(line)) + 1;
  const notices = output.slice(end).filter(isDenialNotice);
  const own = lastLines([...output.slice(0, end), ...notices], MAX_OUTPUT_LINES, SHOW_ALL);
  return [
    ...wrapLines(section('last output', own), task.isPrompt ? columns : undefined),
    ...failureLines(task, failure),
  ];
}

/** The cause again, if the changes push it off the screen. `rows`: those that the rest of the dialogue leaves for them. */
export function reminderLines(
  task: TaskDetail,
  { columns, rows }: { readonly columns?: number | undefined; readonly rows: number },
): readonly string[] {
  const { commit, diffstat, reason } = task;
  const fits =
    diffstat != null && diffstat.files * DIFF_ROWS_PER_FILE + diffstat.insertions + diffstat.deletions <= rows;
  return commit === null || reason === '' || fits ? [''] : ['', ...wrapLines(causeLines(task), columns)];
}

/** The effects of a decision. `dependents`: the ids of the tasks that depend on this one. */
export function decidedLines(
  task: TaskDetail,
  decision: Decision,
  { dependents, work }: { readonly dependents: readonly string[]; readonly work: ShownWork | undefined },
): readonly string[] {
  const { branch, commit, id, role } = task;
  switch (decision.choice) {
    case 'approve':
      if (role === 'tester') return [`approved ${id}; the result is accepted as it is`];
      return [`approved ${id}; ${commit === null ? 'it can now run' : 'it will be merged if it passes verification'}`];
    case 'grant': {
      const { commands, scope } = decision;
      const others = scope === 'run' ? ', and the other tasks that are parked for the same command' : '';
      return [...commands.map((one) => `allowed for this ${scope}: ${visibleCommand(one)}`), `resuming ${id}${others}`];
    }
    case 'answer': {
      const hint = 'an answer allows no command; if one is denied again, use "raft-manager task grant"';
      return [`resuming ${id} with your answer`, ...(grantableCommands(task).length === 0 ? [] : [hint])];
    }
    case 'retry':
      return [`retrying ${id}`];
    case 'drop': {
      if (role === 'tester') return [`dropped ${id}; the run finishes without landing`];
      const blocked = dependents.length === 0 ? [] : [`dependent tasks will not run: ${dependents.join(', ')}`];
      return [`dropped ${id}`, ...blocked, ...keptLines(work, branch)];
    }
  }
}

function keptLines(work: ShownWork | undefined, branch: string | null): readonly string[] {
  if (work === undefined) return [];
  const { commit, folder, repository, start } = work;
  const isEmpty = commit === null || commit === start;
  if (folder === null && (isEmpty || branch === null)) return [];
  // A worktree without changes is removed when its run ends, and its branch with it.
  if (isEmpty && folder !== null) {
    return [`uncommitted changes, if any, are kept in ${plain(folder)}; see "raft-manager worktrees list"`];
  }
  const git = `git -C ${shellWord(repository)}`;
  const commands = [
    ...(folder === null ? [] : [`${git} worktree remove --force ${shellWord(folder)}`]),
    ...(branch === null ? [] : [`${git} branch -D ${branch}`]),
  ];
  const location = folder === null ? `on branch ${branch}` : `in ${plain(folder)}`;
  return [`its changes are kept ${location}; to delete them:`, ...commands.map((command) => `  ${plain(command)}`)];
}
