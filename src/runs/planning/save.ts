/** Writes the file of a plan, whole or not at all. */
import { randomBytes } from 'node:crypto';
import { accessSync, constants, existsSync, lstatSync, type Stats, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isCode, isSystemError, SwarmError } from '#base/errors/errors.ts';
import { chmodSync, linkSync, mkdirSync, renameSync, rmSync, writeFileSync } from '#base/shell/files.ts';
import { withSchemaComment } from '#integrations/editors/schema-comment.ts';
import type { RunContext } from '../record/context.ts';
import type { SavedPlan, SaveOptions } from './goal-plan.ts';

/**
 * Checks that `savePlan` can write the file. Changes nothing.
 *
 * @throws SwarmError BAD_INPUT; `details.exists` is true if only `overwrite` is missing.
 */
export function checkPlanPath({ overwrite = false, path }: SaveOptions, cwd: string): void {
  if (path.trim() === '' || path.endsWith('/') || path.includes('\0')) {
    throw new SwarmError('BAD_INPUT', `expected the name of a file for the plan, got ${JSON.stringify(path)}`);
  }
  const file = resolve(cwd, path);
  try {
    const found = lstatSync(file, { throwIfNoEntry: false });
    if (found?.isFile() === false) throw unwritable(path, `it is ${kindOf(found)}`);
    let parent = dirname(file);
    while (!existsSync(parent)) parent = dirname(parent);
    if (!statSync(parent).isDirectory()) throw unwritable(path, `${parent} is not a directory`);
    accessSync(parent, constants.W_OK);
    // This removes nothing, but refuses a path through a repository's link as the write would.
    rmSync(draftIn(dirname(file)), { force: true });
    if (found !== undefined && !overwrite) throw exists(path);
  } catch (error) {
    throw isSystemError(error) ? unwritable(path, error.message) : error;
  }
}

/** Writes a plan to its file, and creates missing directories. @throws SwarmError as `checkPlanPath` */
export function savePlan(
  plan: string,
  options: SaveOptions,
  { cwd, project }: Pick<RunContext, 'cwd' | 'project'>,
): SavedPlan {
  checkPlanPath(options, cwd);
  const { overwrite = false, path } = options;
  const file = resolve(cwd, path);
  const text = withSchemaComment(plan, { file, project });
  const draft = draftIn(dirname(file));
  try {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(draft, text, { flag: 'wx', flush: true });
    const mode = lstatSync(file, { throwIfNoEntry: false })?.mode;
    if (mode !== undefined) chmodSync(draft, mode);
    if (overwrite) renameSync(draft, file);
    else publish(draft, file);
    return { file, text };
  } catch (error) {
    if (isCode(error, 'EEXIST')) throw exists(path);
    throw isSystemError(error) ? unwritable(path, error.message) : error;
  } finally {
    rmSync(draft, { force: true });
  }
}

/** Gives `draft` the name `file`. Fails with EEXIST instead of replacing an existing file. */
function publish(draft: string, file: string): void {
  try {
    linkSync(draft, file);
  } catch (error) {
    // The file system has no hard links.
    if (!isCode(error, 'EPERM', 'ENOTSUP', 'ENOSYS')) throw error;
    writeFileSync(file, '', { flag: 'wx' });
    renameSync(draft, file);
  }
}

function kindOf(found: Stats): string {
  if (found.isSymbolicLink()) return 'a symbolic link';
  return found.isDirectory() ? 'a directory' : 'a special file';
}

function draftIn(directory: string): string {
  return join(directory, `.plan-${randomBytes(8).toString('hex')}.draft`);
}

function exists(path: string): SwarmError {
  const message = `${path} already exists; choose another file, or remove it`;
  return new SwarmError('BAD_INPUT', message, { file: path, exists: true });
}

function unwritable(path: string, cause: string): SwarmError {
  return new SwarmError('BAD_INPUT', `cannot write the plan to ${path}: ${cause}; choose another file`, { file: path });
}
