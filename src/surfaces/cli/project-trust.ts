/** Shows `raft-manager.yaml` to the user, who decides whether it applies. */
import { ifBadInput } from '#base/errors/errors.ts';
import { writeKeys } from '#definitions/task-file/fields.ts';
import { PROJECT_KEYS } from '#definitions/task-file/project-keys.ts';
import { allowProjectFile, findProjectFile, type ProjectFile } from '#runs/config/project-file.ts';
import { isInsideTask } from '#runs/record/own-work.ts';
import { printable } from './exit.ts';
import { confirm } from './prompt.ts';

const NO_VERIFY = 'warning: no `verify`, so work is merged untested unless its plan has one; add "verify: COMMAND"';

/** Whether a person can answer. A task may have a terminal too, but must not allow files for itself. */
export function canAskForTrust(): boolean {
  return process.stdin.isTTY && process.stderr.isTTY && !isInsideTask(process.env);
}

/**
 * Asks the user to trust a new or changed project file, if there is a terminal. The service that needs the file rejects
 * an invalid or unallowed one.
 */
export async function askToTrustProject(): Promise<void> {
  if (!canAskForTrust()) return;
  const file = await findProjectFile({ cwd: process.cwd(), environment: process.env }).catch(ifBadInput);
  if (file === undefined || file.trust === 'allowed' || file.trust === 'denied') return;
  const heading = `${printable(file.path)} ${file.trust === 'changed' ? 'has changed, and now sets' : 'sets'}:`;
  process.stderr.write(`${[heading, ...projectKeyLines(file)].join('\n')}\n`);
  if (await confirm('Allow these settings, and run their commands?')) await allowProjectFile(file, process.env);
}

/** `writtenKeyLines`, and a warning if the file has no `verify`. */
export function projectKeyLines(file: ProjectFile): readonly string[] {
  return [...writtenKeyLines(file), ...(file.writtenKeys.verify === undefined ? [NO_VERIFY] : [])];
}

/** The values as they were parsed, so that comments and control characters cannot hide one. */
export function writtenKeyLines({ writtenKeys }: ProjectFile): readonly string[] {
  return Object.entries(writeKeys(PROJECT_KEYS, writtenKeys)).map(([key, value]) =>
    printable(`  ${key}: ${valueText(value)}`),
  );
}

/** The whole value on one line. */
export function valueText(value: unknown): string {
  return typeof value === 'string' && !value.includes('\n') ? value : JSON.stringify(value);
}
