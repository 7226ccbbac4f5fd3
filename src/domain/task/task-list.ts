/** Connects an imported task to the file that lists it. */

/** The last sentence of the prompt of a task that was imported from a file, by the format of the file. */
export const LIST_INSTRUCTIONS = {
  markdown: 'Work only on this item, and do not edit the checklist.',
  taskMaster: 'Work only on this item, and do not update it in Task Master.',
} as const;

/**
 * The path, from the top of the repository, of the list that the prompt of a task forbids its agent to edit. Undefined
 * for a task that was not imported from a file, or whose prompt no longer has that instruction.
 */
export function protectedListOf(task: {
  readonly prompt: string | undefined;
  readonly source?: string | undefined;
}): string | undefined {
  const { prompt, source } = task;
  if (!Object.values(LIST_INSTRUCTIONS).some((instruction) => prompt?.includes(instruction))) return undefined;
  return source?.slice(0, source.lastIndexOf('#'));
}
