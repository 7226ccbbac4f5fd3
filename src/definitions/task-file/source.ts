import type { TaskInput } from './admit.ts';
import { type InlineTask, inlineInput, type PlanObject, planInput } from './inline-tasks.ts';

/** A task file (`-` is standard input), its text in YAML or JSON with a name for the run and for messages, or its content. */
export type PlanSource = { readonly path: string } | { readonly name: string; readonly text: string } | PlanObject;

/**
 * Reads `source` once, as standard input requires; `admitTasks` can then be called with any defaults.
 *
 * @throws SwarmError BAD_INPUT if a file cannot be read, or a list is empty or too long.
 */
export async function openTasks(source: PlanSource | readonly InlineTask[]): Promise<TaskInput> {
  if ('length' in source) return inlineInput(source);
  if ('plan' in source) return planInput(source);
  // Objects do not need the YAML parser.
  const { readTaskText, yamlInput } = await import('./task-file.ts');
  return 'path' in source
    ? yamlInput(source.path, await readTaskText(source.path))
    : yamlInput(source.name, source.text);
}
