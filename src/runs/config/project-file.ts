/** Finds, reads and allows `raft-manager.yaml`. The parser and the trust store are loaded only if there is one. */

import { existsSync, lstatSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { ifBadInput, isBadInput, orElse, SwarmError } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { workingTreesAround } from '#base/state/state-layout.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { HookSource, TrustVerdict } from '#definitions/hooks/trust.ts';
import { EXECUTION_KEYS, pickFields } from '#definitions/task-file/fields.ts';
import type { ProjectContent } from '#definitions/task-file/project-file.ts';
import { PROJECT_FILE_NAME, type ProjectKeys } from '#definitions/task-file/project-keys.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { isInsideTask } from '../record/own-work.ts';

export interface ProjectFile extends ProjectContent, HookSource {
  /** The user's decision about this content. Its keys may apply only if that is `allowed`. */
  readonly trust: Exclude<TrustVerdict, 'packaged'>;
}

interface Caller {
  readonly cwd: string;
  readonly environment: Environment;
}

/** Where the project file belongs: at the top of the checkout around `cwd`, or in `cwd` if there is none. */
export function projectFilePath(cwd: string): string {
  return join(workingTreesAround(resolve(cwd))[0]?.top ?? resolve(cwd), PROJECT_FILE_NAME);
}

function pathInMainCheckout(cwd: string): string {
  return join(workingTreesAround(resolve(cwd))[0]?.home ?? resolve(cwd), PROJECT_FILE_NAME);
}

/**
 * The path of the project file; undefined if there is none. A linked worktree without the file uses that of the main
 * checkout. A task prefers the main checkout's file, because it can edit its own.
 */
export function locateProjectFile({ cwd, environment }: Caller): string | undefined {
  const paths = [projectFilePath(cwd), pathInMainCheckout(cwd)];
  if (isInsideTask(environment)) paths.reverse();
  return paths.find((path) => lstatSync(path, { throwIfNoEntry: false }) !== undefined);
}

/** The project file, allowed or not; undefined if there is none. @throws SwarmError as `readProjectFile` */
export async function findProjectFile(caller: Caller): Promise<ProjectFile | undefined> {
  const path = locateProjectFile(caller);
  if (path !== undefined) return readProjectFile(path);
  const misnamed = projectFilePath(caller.cwd).replace(/yaml$/, 'yml');
  if (!existsSync(misnamed) || (await readProjectFile(misnamed).catch(ifBadInput)) === undefined) return undefined;
  throw new SwarmError('BAD_INPUT', `the settings in ${misnamed} would be ignored; rename it to ${PROJECT_FILE_NAME}`);
}

/**
 * The project file whose keys apply to new work; undefined if there is none.
 *
 * @throws SwarmError HOOK_DENIED unless the user has allowed its content; otherwise as `readProjectFile`.
 */
export async function loadProjectFile(caller: Caller): Promise<ProjectFile | undefined> {
  const file = await findProjectFile(caller);
  const problem = file && whyNotAllowed(file);
  if (problem !== undefined) throw new SwarmError('HOOK_DENIED', problem, { file: file?.path });
  return file;
}

/**
 * The keys of the project file, for a machine that only continues stored runs. Those have their settings, so content that
 * the user has allowed need not pass checks that were added since. Undefined without a file, or if its keys are unreadable.
 *
 * @throws SwarmError as `loadProjectFile`, unless the content is allowed.
 */
export async function loadAllowedKeys(caller: Caller): Promise<ProjectKeys | undefined> {
  try {
    return (await loadProjectFile(caller))?.keys;
  } catch (error) {
    const path = locateProjectFile(caller);
    if (!isBadInput(error) || path === undefined || !lstatSync(path).isFile()) throw error;
    const text = await (await import('#definitions/task-file/task-file.ts')).readTaskText(path);
    if ((await trustOf({ path, sha256: sha256Of(text) })) !== 'allowed') throw error;
    const { parseProjectFile } = await import('#definitions/task-file/project-file.ts');
    return orElse(() => parseProjectFile(path, text, 'earlier')?.keys, ifBadInput);
  }
}

/**
 * The project's defaults for a task that a session does in the user's checkout, and that so has no worktree.
 *
 * @throws SwarmError as `loadProjectFile`
 */
export async function sessionTaskDefaults(caller: Caller): Promise<Partial<TaskSpec>> {
  const keys = (await loadProjectFile(caller))?.keys ?? {};
  return pickFields([...EXECUTION_KEYS, 'retries', 'sandbox', 'sandboxHosts', 'sandboxPaths'], keys);
}

/** Says why the project file may not be used, with the command that allows it. Undefined if it is allowed. */
export function whyNotAllowed({ path, trust }: ProjectFile): string | undefined {
  if (trust === 'allowed') return undefined;
  const state = {
    changed: 'has changed since it was last allowed or denied',
    denied: 'was denied on this machine',
    unknown: 'has not been allowed on this machine',
  }[trust];
  return `${PROJECT_FILE_NAME} ${state}. It can run commands, so the user must review it, and then run: raft-manager trust ${shellWord(path)}`;
}

/**
 * Reads the project file at the absolute `path`, with its trust. Undefined if the file is a task file.
 *
 * @throws SwarmError BAD_INPUT if it is unreadable or invalid; DATA_DAMAGED if the trust store cannot be read.
 */
export async function readProjectFile(path: string): Promise<ProjectFile | undefined> {
  // Reading a device or a pipe may never end.
  if (!existsSync(path) || !statSync(path).isFile()) {
    throw new SwarmError('BAD_INPUT', `${path} does not exist or is not a regular file`);
  }
  const { readTaskText } = await import('#definitions/task-file/task-file.ts');
  const text = await readTaskText(path);
  // Errors would quote the target, and the link would borrow its trust, which may have been given for another purpose.
  if (lstatSync(path).isSymbolicLink()) {
    if (/^\s*"?tasks"?:/m.test(text)) return undefined;
    throw new SwarmError('BAD_INPUT', `${path} is a symbolic link; replace it with a copy`);
  }
  const content = (await import('#definitions/task-file/project-file.ts')).parseProjectFile(path, text);
  const source = { path, sha256: sha256Of(text) };
  return content && { ...content, ...source, trust: await trustOf(source) };
}

/**
 * Looks up whether the user has allowed this content. A decision in the main checkout holds for the same content in its
 * linked worktrees.
 */
async function trustOf({ path, sha256 }: HookSource): Promise<ProjectFile['trust']> {
  const store = (await import('#work/executors/trust/hook-policy.ts')).openTrustStore();
  const paths = [path, pathInMainCheckout(dirname(path))].filter((one) => existsSync(one));
  const verdicts = paths.map((one) => store.check({ path: one, sha256 }));
  const decision = verdicts.find((verdict) => verdict === 'allowed' || verdict === 'denied');
  return decision ?? (verdicts.includes('changed') ? 'changed' : 'unknown');
}

/**
 * Records that the user allows the content with this hash, which is `sha256Of` its text.
 *
 * @throws SwarmError OWN_WORK if the caller is a task; DISK_FAILED.
 */
export async function allowProjectFile(source: HookSource, environment: Environment): Promise<void> {
  if (isInsideTask(environment)) {
    throw new SwarmError('OWN_WORK', `a task cannot allow ${PROJECT_FILE_NAME}; leave that to the user`);
  }
  await (await import('#work/executors/trust/hook-policy.ts')).openTrustStore().allow(source);
}
