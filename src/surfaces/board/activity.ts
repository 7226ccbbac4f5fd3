/** Turns the latest output line of a task into the short text on its card. */

import type { BareId } from '#base/values/ids.ts';
import { relativeTo } from '#runs/read/relative-paths.ts';
import { SINGLE_TASKS } from '#runs/submit/worktree-plan.ts';
import { readCallLine } from '#work/executors/results/call-line.ts';

export interface ActivityPlace {
  readonly taskId: BareId;
  /** Null for the default run. */
  readonly runId: string | null;
  /** The user's checkout, in which tasks without a worktree work. */
  readonly repository: string | undefined;
}

/** The tools of all supported clients, in lower case. `alone` describes a call without an argument. */
const TOOLS: readonly { readonly names: RegExp; readonly verb: string; readonly alone: string }[] = [
  { names: /^read(_file|_many_files)?$/, verb: 'Reading', alone: 'Reading files' },
  { names: /^write(_file)?$/, verb: 'Writing', alone: 'Writing a file' },
  { names: /^((multi|notebook)?edit|replace|(apply_)?patch)$/, verb: 'Editing', alone: 'Editing files' },
  { names: /^(bash|shell|run_shell_command)$/, verb: 'Running', alone: 'Running a command' },
  { names: /^(grep(_search)?|glob|search_file_content)$/, verb: 'Searching', alone: 'Searching files' },
  { names: /^(ls|list(_directory)?)$/, verb: 'Listing', alone: 'Listing files' },
  { names: /^web_?fetch$/, verb: 'Fetching', alone: 'Fetching a page' },
  { names: /^(google_)?web[ _]?search$/, verb: 'Searching the web for', alone: 'Searching the web' },
  { names: /^(task|agent)$/, verb: 'Delegating:', alone: 'Delegating' },
  { names: /^(todowrite|write_todos)$/, verb: 'Updating its to-do list:', alone: 'Updating its to-do list' },
];

/** `Editing src/date.ts` for `→ Edit: /work/app.worktrees/RUN/TASK/src/date.ts`. */
export function activityText(line: string, { repository, runId, taskId }: ActivityPlace): string {
  const relative = relativeTo({ repository, taskId, run: runId ?? SINGLE_TASKS, mayShareCheckout: true });
  const { argument, name } = readCallLine(line);
  if (name === undefined) return relative(line);
  const tool = TOOLS.find(({ names }) => names.test(name.toLowerCase()));
  const call = `Calling ${name.replace(/^mcp__.+__/, '')}`;
  const subject = relative(argument ?? '').replace(/^cd (["']?)\.\1 && /, '');
  if (subject === '' || subject === '.') return tool?.alone ?? call;
  return `${tool?.verb ?? `${call}:`} ${subject}`;
}
