/** Decides which plan files may be replaced without asking, and chooses the name of a new one. */

import { lstatSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { ifSwarmError, ifSystemError, isSystemError, orElse } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { realPathOf } from '#base/shell/files.ts';
import { runGit } from '#base/shell/git.ts';
import { besideGit, DEFAULT_PLAN_FILE } from '#base/state/state-layout.ts';
import { hasEnded } from '#domain/run/run.ts';
import { readIfThere, writeWhole } from '#swarm/data-dir/files.ts';
import { prepareStateFolder } from '#swarm/data-dir/state-folder.ts';
import { Catalog } from '../read/catalog.ts';
import type { RunContext } from '../record/context.ts';
import { isRunOfFile, settingsOf } from '../record/settings.ts';
import type { SavedPlan } from './goal-plan.ts';

/** Records that a plan file has nothing that the user has edited. If that fails, the file is merely kept. */
export function recordUnedited({ file, text }: SavedPlan, context: RunContext): void {
  try {
    prepareStateFolder(context.project.state);
    writeWhole(hashFile(file, context), `${sha256Of(text)}\n`, 0o600);
  } catch (error) {
    if (!isSystemError(error)) ifSwarmError(error);
  }
}

/** Whether `text` is what `recordUnedited` has recorded for the file at `path`. */
export function isUnedited(path: string, text: string, context: RunContext): boolean {
  return orElse(() => readIfThere(hashFile(path, context)), ifSystemError) === `${sha256Of(text)}\n`;
}

/**
 * Whether the file at `path` is a plan that has served its purpose: we wrote it, no one has edited it, git does not track
 * it, it has run, and all its runs have ended.
 */
export async function isSpentPlan(path: string, context: RunContext): Promise<boolean> {
  const { cwd, project } = context;
  const file = resolve(cwd, path);
  const text = orElse(() => (lstatSync(file).isFile() ? readIfThere(file) : undefined), ifSystemError);
  if (text === undefined || !isUnedited(file, text, context) || (await isTracked(file))) return false;
  const runs = (await runsOfFile(file, context)).map(({ run }) => run);
  const hashes = runs.map((run) => orElse(() => settingsOf(project, run).fileSha256, ifSwarmError));
  return hashes.includes(sha256Of(text)) && runs.every(({ state }) => hasEnded(state));
}

/** The first of `plan.yaml`, `plan-2.yaml`, … that is unused or a spent plan. `source` is a file that must stay. */
export async function freePlanPath(context: RunContext, source?: string): Promise<string> {
  for (let number = 1; ; number += 1) {
    const path = number === 1 ? DEFAULT_PLAN_FILE : `plan-${number}.yaml`;
    const file = resolve(context.cwd, path);
    if (source !== undefined && realPathOf(resolve(context.cwd, source)) === realPathOf(file)) continue;
    const exists = lstatSync(file, { throwIfNoEntry: false }) !== undefined;
    if (exists ? await isSpentPlan(file, context) : await isUnused(file, context)) return path;
  }
}

/** Whether a missing file may be created. A run whose file was deleted would take the new one for an edit. */
async function isUnused(file: string, context: RunContext): Promise<boolean> {
  return !(await isTracked(file)) && (await runsOfFile(file, context)).every(({ run }) => hasEnded(run.state));
}

async function runsOfFile(file: string, context: RunContext): ReturnType<Catalog['runs']> {
  return (await new Catalog(context).runs()).filter(({ run }) => isRunOfFile(context.project, run, file));
}

async function isTracked(file: string): Promise<boolean> {
  const args = ['--literal-pathspecs', 'ls-files', '--', basename(file)];
  // Git exits with 128 outside a repository.
  return (await runGit(args, { cwd: dirname(file), exitCodes: [128] })).stdout !== '';
}

/** The path is relative to the state directory, so that the record survives a move of the repository. */
function hashFile(path: string, { cwd, project }: RunContext): string {
  const name = relative(besideGit(realPathOf(project.state)), realPathOf(resolve(cwd, path)));
  return join(project.planHashes, sha256Of(name).slice(0, 16));
}
