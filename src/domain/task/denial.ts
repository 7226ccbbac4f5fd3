/** Shell commands that an agent was denied, and which of them a user can grant. */
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';

/** A denied command that a grant would not allow. */
export interface Ungrantable {
  readonly command: string;
  /** One line for the user. */
  readonly cause: string;
}

/** Maximum length of a command that can be granted, in UTF-16 code units. Of a longer one the log keeps only the start. */
export const MAX_GRANTED_CHARS = MAX_NOTE_CHARS - 1;

/** Maximum number of granted commands of one task, and of one run. */
export const MAX_GRANTS = 50;

/** Maximum number of denied commands that are kept of one attempt. */
export const MAX_DENIALS = 10;

/** `run`: for all tasks of the task's run, including later ones. */
export const GRANT_SCOPES = ['task', 'run'] as const;
export type GrantScope = (typeof GRANT_SCOPES)[number];

/** The denials of a task's latest attempt. */
export interface DeniedCommands {
  readonly deniedCommands?: readonly string[] | undefined;
  readonly ungrantable?: readonly Ungrantable[] | undefined;
}

/** Why `command` cannot be granted for the task; undefined if it can. */
export function whyUngrantable({ deniedCommands, ungrantable }: DeniedCommands, command: string): string | undefined {
  if (deniedCommands?.includes(command) !== true) return 'the latest attempt was not denied exactly this command';
  return ungrantable?.find((one) => one.command === command)?.cause;
}

/** The denied commands that a user can grant. */
export function grantableCommands(task: DeniedCommands): readonly string[] {
  return task.deniedCommands?.filter((command) => whyUngrantable(task, command) === undefined) ?? [];
}

/**
 * Whether a grant of `commands` for the run resumes the task. One that waits for an approval or a budget stays parked, even if
 * it was denied one of them along the way.
 */
export function isParkedFor(
  task: DeniedCommands & { readonly state: string; readonly code: string | null },
  commands: readonly string[],
): boolean {
  if (task.state !== 'parked' || task.code !== 'PERMISSION_DENIED') return false;
  return grantableCommands(task).some((command) => commands.includes(command));
}
