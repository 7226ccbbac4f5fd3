import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ProjectRunsFacts } from './project-runs.ts';
import { type Answered, answerTo, type Running } from './session.ts';

/** Finishes and lands the runs of `project-runs.ts`; `$NAME` is the id of a run. Recorded lines must not change. */
export const RUN_LINES: readonly string[] = [
  'runs list --json',
  'runs show $finished --json',
  'runs show $parked --json',
  'review --json',
  'worktrees list --json',
  'cost --json',
  'task logs $finished/kept --json',
  'task import task-master ../tasks.json --dry-run --json',
  'plan greet --planner $planner --out ../planned.yaml --json',
  'runs resume $interrupted --json',
  'task tell $parked/colour careful --json',
  'review grant $parked/colour make --json',
  'review answer $parked/colour Purple --json',
  'runs land $unlanded --into main --json',
  'task revert $finished/regretted --json',
  'task follow-up $finished/nothing more --json',
  'runs cancel $finished --json',
  'runs delete $unlanded --json',
];

const PLAN = { tasks: [{ id: 'greet', title: 'Greet', prompt: 'Write a greeting.', dependsOn: [], files: [] }] };
const TASK_MASTER = { tasks: [{ id: 1, title: 'Describe it', description: 'Briefly.', status: 'pending' }] };

interface RunsSessionOptions extends Pick<ProjectRunsFacts, 'ids'> {
  /** Starts a command in the repository. */
  start(args: readonly string[]): Running;
}

/** Runs `RUN_LINES` on the recording that is unpacked in `folder`. */
export async function holdRunsSession(
  folder: string,
  { ids, start }: RunsSessionOptions,
): Promise<readonly Answered[]> {
  writeFileSync(join(folder, 'tasks.json'), JSON.stringify(TASK_MASTER));
  const planner = join(folder, 'planner');
  writeFileSync(planner, `cat >/dev/null; echo '${JSON.stringify(PLAN)}'\n`);
  const variables: Readonly<Record<string, string>> = { ...ids, planner: `exec: sh '${planner}'` };
  const expand = (word: string): string => word.replace(/^\$(\w+)/, (text, name) => variables[name] ?? text);
  const answers: Answered[] = [];
  for (const line of RUN_LINES) answers.push(await answerTo(line, (args) => start(args.map(expand))));
  return answers;
}
