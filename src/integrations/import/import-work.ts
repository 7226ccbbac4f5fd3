import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { ifSwarmError, orElse } from '#base/errors/errors.ts';
import { MAX_TASK_FILE_BYTES } from '#base/limits/task-files.ts';
import { encodeLike } from '#base/shell/encoding.ts';
import { git } from '#base/shell/git.ts';
import { readSourceFile } from '#base/shell/text-file.ts';
import { withoutCrLineEnds } from '#definitions/agents/line-ends.ts';
import type { ProjectKeys } from '#definitions/task-file/project-keys.ts';
import { writeWhole } from '#swarm/data-dir/files.ts';
import { secretWarning } from '#views/secrets.ts';
import { hasSchemaComment, type SchemaTarget, withSchemaComment } from '../editors/schema-comment.ts';
import type { PruneResult } from './apply.ts';
import type { ImportPlan } from './plan.ts';
import type { ParsedSource } from './source.ts';
import type { Source } from './sources.ts';
import { intoTaskFile, type WorkspaceChoice } from './task-file.ts';

/** What an import changed, or would change in a dry run. */
export interface ImportResult {
  readonly target: 'file' | 'swarm';
  readonly plan: ImportPlan;
  readonly parsed: ParsedSource;
  /** The result of pruning. Absent for a task file, from which such tasks are removed instead. */
  readonly ended?: PruneResult;
  /** The run that has the tasks. Absent for the default run and for a task file. */
  readonly runId?: string;
  /** The branch that the work of added and changed tasks is merged into. Absent without worktrees. */
  readonly branch?: string;
  /** Warnings about the tasks. Warnings about the source are in `parsed`. */
  readonly warnings: readonly string[];
}

export interface FileImport {
  readonly cwd: string;
  /** The task file: absolute, or relative to `cwd`. */
  readonly path: string;
  /** `dry-run` writes nothing. `preview` also ignores an existing file. */
  readonly mode: 'dry-run' | 'preview' | 'write';
  readonly defaults: WorkspaceChoice;
  readonly projectKeys?: ProjectKeys | undefined;
}

/**
 * Creates or updates a task file. Returns its `text`, and whether it `hasTasks`. A file without tasks is not created.
 * A new file points to the schema, which may be copied to the state directory of `project`.
 *
 * @throws SwarmError BAD_INPUT when the existing file is not a task file, and as `source.read` does.
 */
export async function importToFile(
  source: Source,
  { cwd, defaults, mode, path, projectKeys }: FileImport,
  project?: SchemaTarget['project'],
): Promise<ImportResult & { readonly text: string; readonly hasTasks: boolean }> {
  const parsed = await source.read(() => []);
  const absolute = resolve(cwd, path);
  const target = { cwd, file: path, maxBytes: MAX_TASK_FILE_BYTES, remedy: 'specify a task file' };
  const isUpdate = mode !== 'preview' && existsSync(absolute);
  const before = isUpdate ? withoutCrLineEnds(await readSourceFile(target)) : undefined;
  const imported = intoTaskFile(parsed, {
    before,
    defaults,
    projectKeys,
    name: path,
    inWorktrees: hasCommits(cwd),
  });
  const { hasTasks, hasVerify, plan, workspace } = imported;
  const writes = mode === 'write' && (hasTasks || before !== undefined);
  // An existing file without the comment is the user's choice.
  const pointsToSchema = writes && (before === undefined || hasSchemaComment(before));
  const text = pointsToSchema ? withSchemaComment(imported.text, { file: absolute, project }) : imported.text;
  if (writes && text !== before) saveTaskFile(absolute, text);
  const shared = workspace === undefined && plan.added.length > 0 ? sharedCheckoutWarning(cwd) : [];
  const unverified = hasVerify || plan.added.length === 0 ? [] : unverifiedWarning(source);
  return {
    target: 'file',
    plan,
    parsed,
    text,
    hasTasks,
    warnings: [secretWarning(plan.added) ?? [], shared, unverified].flat(),
  };
}

/** Writes a task file. One that exists keeps its encoding. */
function saveTaskFile(path: string, text: string): void {
  writeWhole(path, existsSync(path) ? encodeLike(readFileSync(path), text) : text, 0o644);
}

/** The warning for imported tasks whose work no command will verify. */
export function unverifiedWarning({ readProposal }: Source): string {
  const flags = readProposal === undefined ? '--from FILE' : '--label NAME';
  return `these tasks have no "verify" command, so no test will run on their work. Add --verify COMMAND, or use "raft-manager plan ${flags}", which also has a tester check each item`;
}

/** A worktree needs a commit to start from. */
function hasCommits(cwd: string): boolean {
  return orElse(() => git(['rev-parse', '--verify', '--quiet', 'HEAD'], { cwd }), ifSwarmError) !== undefined;
}

/** The warning for tasks that were imported into the shared directory although the user did not choose it. */
export function sharedCheckoutWarning(cwd: string): string {
  const remedy = hasCommits(cwd) ? 'repeat the import' : 'commit the files to a git repository and repeat the import';
  return `the agents of these tasks share one checkout, where they can overwrite each other's edits. To give each task its own worktree, ${remedy} with --workspace worktree; to accept this, add --workspace shared`;
}
