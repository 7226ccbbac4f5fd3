/** Titles for tasks that have only an id and a prompt. */
import type { TaskDetail } from '#domain/task/task.ts';
import { promptTitle } from '#work/worktree/commit/commit-message.ts';

/** How many tasks are read concurrently. */
const BATCH = 32;

/**
 * The first sentence of each task's prompt, by id; empty if it has none. `ids` has no duplicates. The first read is alone,
 * because it may load a stopped log from disk.
 */
export async function titlesOf(
  ids: readonly string[],
  read: (id: string) => Promise<Pick<TaskDetail, 'prompt'> | null | undefined>,
): Promise<ReadonlyMap<string, string>> {
  const titles = new Map<string, string>();
  while (titles.size < ids.length) {
    const batch = ids.slice(titles.size, titles.size === 0 ? 1 : titles.size + BATCH);
    await Promise.all(batch.map(async (id) => titles.set(id, promptTitle((await read(id))?.prompt ?? ''))));
  }
  return titles;
}
