import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { hasCode, ifSwarmError, orElse, SwarmError } from '../../protocol/errors.ts';
import { git } from '../../shell/git.ts';
import { type ClientIdentity, type ClusterClient, expectRunning, withClient } from '../../swarm/client/client.ts';
import { findSwarmOrJoined } from '../../swarm/data-dir/discovery.ts';
import { writeWhole } from '../../swarm/data-dir/files.ts';
import type { SwarmFolder } from '../../swarm/data-dir/layout.ts';
import { openProject, type Where } from '../../swarm/data-dir/state-folder.ts';
import { secretWarning } from '../../tasks/secrets.ts';
import { isFinished, PROMPT_WORK } from '../../tasks/task.ts';
import { applyImport, type PruneResult, planForSwarm, pruneTasks } from './apply.ts';
import { type ImportPlan, ownTasks, planImport } from './plan.ts';
import { type ParsedSource, readSource } from './source.ts';
import type { Source } from './sources.ts';
import { intoTaskFile } from './task-file.ts';

/** What an import changed, or would change in a dry run. */
export interface ImportResult {
  readonly target: 'file' | 'swarm';
  readonly plan: ImportPlan;
  readonly parsed: ParsedSource;
  /** The result of pruning. Absent for a task file, from which such tasks are removed instead. */
  readonly ended?: PruneResult;
  /** Warnings about the tasks. Warnings about the source are in `parsed`. */
  readonly warnings: readonly string[];
}

interface FileImport {
  readonly cwd: string;
  /** The task file: absolute, or relative to `cwd`. */
  readonly path: string;
  /** `dry-run` writes nothing. `preview` also ignores an existing file. */
  readonly mode: 'dry-run' | 'preview' | 'write';
}

/**
 * Creates or updates a task file. Returns its `text`, and whether it `exists` afterwards: a file without tasks is not
 * created.
 *
 * @throws SwarmError BAD_INPUT when the existing file is not a task file, and as `source.read` does.
 */
export async function importToFile(
  source: Source,
  { cwd, mode, path }: FileImport,
): Promise<ImportResult & { readonly text: string; readonly exists: boolean }> {
  const parsed = await source.read(() => []);
  const absolute = resolve(cwd, path);
  const before = mode !== 'preview' && existsSync(absolute) ? readSource(path, cwd).text : undefined;
  const { plan, text } = intoTaskFile(parsed, { before, name: path, inWorktrees: hasCommits(cwd) });
  const exists = before !== undefined || (mode === 'write' && plan.added.length > 0);
  if (mode === 'write' && exists && text !== before) writeWhole(absolute, text, 0o644);
  return { target: 'file', plan, parsed, text, exists, warnings: [secretWarning(plan.added) ?? []].flat() };
}

/** A worktree needs a commit to start from. */
function hasCommits(cwd: string): boolean {
  return orElse(() => git(['rev-parse', '--verify', '--quiet', 'HEAD'], { cwd }), ifSwarmError) !== undefined;
}

interface SwarmImport {
  /** Selects the project whose swarm receives the tasks. */
  readonly where: Where & { readonly cwd: string };
  readonly client: ClientIdentity;
  /** Changes nothing, and needs no running swarm. */
  readonly dryRun?: boolean;
  /** Cancels or completes the tasks of items that are done or were removed at the source. */
  readonly prune?: boolean;
  /** Whether the caller will call `followAndWrite`. The swarm of a run is then accepted, and left unchanged. */
  readonly willFollow?: boolean;
}

/**
 * Submits and revises the tasks of a source. `folder` is the swarm's data directory; it is absent after a dry run.
 *
 * @throws SwarmError NOT_RUNNING without a swarm; BAD_INPUT for the swarm of a run; and as `source.read` does.
 */
export async function importToSwarm(
  source: Source,
  options: SwarmImport,
): Promise<ImportResult & { readonly folder?: SwarmFolder }> {
  const { dryRun, prune, willFollow } = options;
  const base = { target: 'swarm', warnings: [] } as const;
  const swarm = await findRunningSwarm(options);
  if (swarm === undefined) {
    const parsed = await source.read(() => []);
    return { ...base, parsed, plan: planImport(parsed, [], new Map()) };
  }
  const { folder, isRun } = swarm;
  if (isRun && !willFollow && !dryRun) {
    const message = 'cannot import tasks into the swarm of a run; start a background swarm with "raft-manager up"';
    throw new SwarmError('BAD_INPUT', message);
  }
  return withClient({ ...options.client, folder }, async (client) => {
    const tasks = await client.query({ kind: 'tasks' });
    const parsed = await source.read((origin) =>
      [...ownTasks(origin, tasks)].flatMap(([key, { state }]) => (isFinished(state) ? [] : key)),
    );
    if (dryRun) return { ...base, parsed, plan: await planForSwarm(client, parsed) };
    // The task file alone defines the tasks of a run.
    if (isRun)
      return { ...base, folder, parsed, plan: { ...(await planForSwarm(client, parsed)), added: [], changed: [] } };
    const plan = await applyImport(client, parsed);
    const warnings = await warningsAbout(client, plan);
    return { ...base, folder, parsed, plan, warnings, ...(prune ? { ended: await pruneTasks(client, plan) } : {}) };
  });
}

/** Undefined in a dry run if no swarm is running. */
async function findRunningSwarm({ client: { name, version }, dryRun, where }: SwarmImport) {
  try {
    const project = openProject(where);
    const folder = findSwarmOrJoined(project);
    await expectRunning({ folder, name, version });
    return { folder, isRun: dirname(folder.root) === project.runs };
  } catch (error) {
    if (!hasCode(error, 'NOT_RUNNING')) throw error;
    if (dryRun) return undefined;
    const remedy = 'add --to plan.yaml, then run "raft-manager run plan.yaml --executor claude-code"';
    throw new SwarmError('NOT_RUNNING', `${error.message}. To import without a swarm, ${remedy}`);
  }
}

const NO_WORKERS =
  'no instance executes prompts, so the tasks stay queued until an agent claims them; to execute them, start the swarm with "raft-manager up --executor claude-code"';

async function warningsAbout(client: ClusterClient, { added, changed }: ImportPlan): Promise<readonly string[]> {
  const warnings = [secretWarning([...added, ...changed]) ?? []].flat();
  if (added.length === 0) return warnings;
  const { instances } = await client.query({ kind: 'overview' });
  return instances.some(({ capabilities }) => capabilities.includes(PROMPT_WORK))
    ? warnings
    : [...warnings, NO_WORKERS];
}
