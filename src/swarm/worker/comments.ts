import type { Execution } from '../../executors/port.ts';
import type { TaskRecord } from '../../tasks/task.ts';

/** The comments of users since the last attempt. */
export function followUpOf({ notes }: Pick<TaskRecord, 'notes'>): Pick<Execution, 'followUp'> {
  const followUp = commentsIn(notes.slice(notes.findLastIndex(({ isAnswer }) => isAnswer !== true) + 1));
  return followUp === undefined ? {} : { followUp };
}

/** The comments of users among these notes, as a message for the agent. */
export function commentsIn(notes: TaskRecord['notes']): string | undefined {
  const said = notes
    .filter(({ isAnswer }) => isAnswer === true)
    .map(({ agent, text }) => `Comment from ${agent}: ${text}`);
  return said.length === 0 ? undefined : said.join('\n\n');
}
