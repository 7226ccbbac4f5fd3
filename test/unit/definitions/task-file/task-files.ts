import { SwarmError } from '#base/errors/errors.ts';
import { admitTasks, type KeySources, type TaskFile } from '#definitions/task-file/admit.ts';
import type { TaskDefaults } from '#definitions/task-file/fields.ts';
import { type InlineTask, inlineInput } from '#definitions/task-file/inline-tasks.ts';
import type { UnplacedTask } from '#definitions/task-file/read-task.ts';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';

/** The lines of the refusal, without `t.yaml:`; fails when there is none. */
export function refusal(act: () => unknown): readonly string[] {
  try {
    act();
  } catch (error) {
    if (error instanceof SwarmError && error.code === 'BAD_INPUT') {
      return error.message.split('\n').map((line) => line.replace('t.yaml:', ''));
    }
    throw error;
  }
  throw new Error('nothing was refused');
}

export const faults = (text: string): readonly string[] => refusal(() => parseTaskFile('t.yaml', text));

/** One task in a worktree, with the top-level `keys` in flow style on line 2. */
export const planWith = (keys: string, besides?: KeySources): TaskFile =>
  parseTaskFile('t.yaml', `{workspace: worktree, tasks: [{id: a, prompt: x}],\n${keys}}`, besides);

/** A task list in which `lines` belong to task `a`, from line 3 and column 5 on. */
export const taskA = (...lines: string[]): string =>
  ['tasks:', '  - id: a', ...lines.map((line) => `    ${line}`)].join('\n');

/** Tasks of which each waits for the next in the file. */
export function chain(length: number): string {
  const tasks = Array.from({ length }, (_, index) => {
    const dependsOn = index + 1 < length ? `, dependsOn: [t${index + 1}]` : '';
    return `  - {id: t${index}, run: x${dependsOn}}`;
  });
  return ['tasks:', ...tasks].join('\n');
}

export function readInlineTasks(tasks: readonly InlineTask[], defaults: TaskDefaults): readonly UnplacedTask[] {
  const { origin } = admitTasks(inlineInput(tasks), { otherwise: defaults });
  return origin.tasks.map(({ spec, steps }) => ({ spec, ...(steps && { steps }) }));
}
