/** The task list of a session: where the hooks keep it, and how its changes reach the log. */
import { processInfo } from '#base/shell/processes.ts';
import { mirrorEntries } from '#runs/act/task-list-entry.ts';
import {
  changeTaskList,
  readTaskList,
  type TaskList,
  type TaskListEntry,
  taskListFolder,
} from '#swarm/data-dir/claude-task-list.ts';
import { type HookInput, teamOf } from './hook-format.ts';
import type { LinkTimeout } from './node-link.ts';
import { READ_TIMEOUT, type Session } from './session.ts';

/** The name of the list. Sessions share one as a team, or by configuration. */
export function listNameOf(input: HookInput, session: Session): string {
  return session.environment.CLAUDE_CODE_TASK_LIST_ID ?? joinedTeam(session) ?? teamOf(input);
}

/** The team of a teammate that has a process of its own. The events of its tools do not name it. */
export function joinedTeam({ environment: { CLAUDE_PID: pid } }: Session): string | undefined {
  if (pid === undefined) return undefined;
  return / --agent-name \S+ --team-name (\S+)/.exec(processInfo(Number(pid))?.command ?? '')?.[1];
}

export function listFolderOf(input: HookInput, session: Session): string {
  return taskListFolder(session.project.state, listNameOf(input, session));
}

/** Writes the changed entries to the log. What fails now is written with the next change or prompt. */
export function mirrorList(list: TaskList, session: Session, timeout: LinkTimeout): Promise<void> {
  const defaults = async () => {
    const { sessionTaskDefaults } = await import('#runs/config/project-file.ts');
    return sessionTaskDefaults({ cwd: session.project.project, environment: session.environment });
  };
  return session.withNode(timeout, (node) => mirrorEntries(node, list, defaults));
}

/** Gives each entry the holder that `holderOf` returns, and mirrors the list. Only reads a file if nothing has changed. */
export async function setHolders(
  input: HookInput,
  session: Session,
  holderOf: (entry: TaskListEntry) => string | undefined,
): Promise<void> {
  const folder = listFolderOf(input, session);
  const isCurrent = (entry: TaskListEntry): boolean => entry.isMirrored && entry.holder === holderOf(entry);
  if ([...readTaskList(folder).values()].every(isCurrent)) return;
  await changeTaskList(folder, (list) => {
    for (const [number, entry] of list) {
      list.set(number, { ...entry, holder: holderOf(entry), isMirrored: isCurrent(entry) });
    }
    return mirrorList(list, session, READ_TIMEOUT);
  });
}
