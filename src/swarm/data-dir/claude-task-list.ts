/** What the hooks have seen of a task list of Claude Code. They keep it because an update names only an entry's number. */
import { join } from 'node:path';
import { hasCode } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { mkdirSync } from '#base/shell/files.ts';
import { retry } from '#base/time/request-retry.ts';
import { lockFolder } from '#consensus/storage/folder-lock.ts';
import { sessionsOf } from './claude-session.ts';
import { readJson, writeWhole } from './files.ts';

export const ENTRY_STATUSES = ['pending', 'in_progress', 'completed', 'deleted'] as const;

export interface TaskListEntry {
  readonly taskId: string;
  readonly subject: string;
  readonly description: string;
  readonly status: (typeof ENTRY_STATUSES)[number];
  readonly hasOwner: boolean;
  /** The numbers of the entries that must be completed first. */
  readonly blockedBy: readonly string[];
  /** The session that has started the entry or given it an owner. */
  readonly session?: string | undefined;
  /** The session or subagent for which the task is kept, by its name in the log. Undefined once that has ended. */
  readonly holder?: string | undefined;
  /** The fence of the latest claim that a hook has made for the entry. */
  readonly fence?: number | undefined;
  /** Whether the log has the latest change. */
  readonly isMirrored: boolean;
}

/** The entries by their numbers. */
export type TaskList = Map<string, TaskListEntry>;

const FILE = 'task-list.json';
/** The calls of one message run their hooks in parallel, and each takes its turn. */
const LOCK_TIMEOUT_MS = 8_000;

/** The directory of a list, which several sessions may share. */
export function taskListFolder(state: string, name: string): string {
  return join(sessionsOf(state), `list-${sha256Of(name).slice(0, 16)}`);
}

export function readTaskList(folder: string): TaskList {
  const stored = readJson(join(folder, FILE)) as { readonly entries: Record<string, TaskListEntry> } | undefined;
  return new Map(Object.entries(stored?.entries ?? {}));
}

/** Lets `change` modify the list under its lock. The list is stored even if `change` throws. */
export async function changeTaskList<T>(folder: string, change: (list: TaskList) => Promise<T>): Promise<T> {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const when = (error: unknown): boolean => hasCode(error, 'DATA_LOCKED');
  const unlock = await retry(async () => lockFolder(folder), { when, timeoutMs: LOCK_TIMEOUT_MS });
  try {
    const list = readTaskList(folder);
    const store = (): void =>
      writeWhole(join(folder, FILE), JSON.stringify({ entries: Object.fromEntries(list) }), 0o600);
    return await change(list).finally(store);
  } finally {
    unlock();
  }
}
