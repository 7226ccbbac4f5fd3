/** What a user can do to a run from outside its host: cancel, land and delete it. */

import { setTimeout as delay } from 'node:timers/promises';
import { ifCode, SwarmError } from '../protocol/errors.ts';
import type { Millis } from '../protocol/ids.ts';
import { shellWord } from '../shell/processes.ts';
import { findRun } from '../swarm/client/run-scope.ts';
import { withBareIds } from '../swarm/client/run-view.ts';
import {
  hostOf,
  type RunWorktrees,
  readArchive,
  readRunOrder,
  removeIfOnlyLock,
  removeRun,
  runFolderOf,
  saveArchive,
} from '../swarm/data-dir/run-folder.ts';
import { TranscriptFolder } from '../swarm/data-dir/transcript-folder.ts';
import type { RunResult } from '../tasks/command.ts';
import { hasEnded, type RunJson, resultJson } from '../tasks/run.ts';
import type { TaskJson } from '../tasks/task.ts';
import { qualifiedId } from '../tasks/task-id.ts';
import { checkBranchName, currentBranch, hasCommits } from '../workspace/branches.ts';
import { commitOf, resultBranch } from '../workspace/place.ts';
import { type RunEntry, withCatalog } from './catalog.ts';
import { archiveRun, releaseRun, removePrivateLog } from './clean-up.ts';
import { withRunClient } from './connect.ts';
import type { RunContext } from './context.ts';
import { keepRunCosts } from './costs.ts';
import type { RunListener } from './events.ts';
import { type Landing, landRun } from './landing.ts';
import { takeRunLock } from './lock.ts';
import { checkOutsideRun } from './own-work.ts';
import { worktreesOf } from './settings.ts';
import { findPullRequestTarget } from './worktree-plan.ts';

/** Time for the host of a cancelled run to stop its workers. */
const HOST_EXIT_MS: Millis = 30_000;
const POLL_MS: Millis = 50;

function findEntry(context: RunContext, name: string): Promise<RunEntry> {
  return withCatalog(context, (catalog) => catalog.run(name));
}

/**
 * Cancels the unfinished tasks of a run, and waits for its workers to stop. Branches and worktrees stay.
 *
 * @throws SwarmError UNKNOWN_RUN; WRONG_STATE if it has finished.
 */
export async function cancelRun(context: RunContext, name: string, by: string): Promise<RunJson> {
  const entry = await findEntry(context, name);
  const { id: runId, key, state } = entry.run;
  if (state === 'cancelled') return entry.run;
  if (state === 'finished') throw new SwarmError('WRONG_STATE', `run ${runId} has already finished`);
  const folder = runFolderOf(context.project, key);
  const run = await withRunClient(context, entry, async (client) => {
    await client.execute({ kind: 'cancel-run', runId, reason: `the run was cancelled by ${by}` });
    const cancelled = findRun(await client.query({ kind: 'runs', runId }), runId);
    if (hostOf(folder) === undefined) await archiveRun(client, folder, cancelled);
    return cancelled;
  });
  const deadline = performance.now() + HOST_EXIT_MS;
  while (hostOf(folder) !== undefined && performance.now() < deadline) await delay(POLL_MS);
  if (hostOf(folder) === undefined) await keepRunCosts(context, key);
  // A host does this itself, and removes the order.
  const order = hostOf(folder) === undefined ? readRunOrder(folder) : undefined;
  if (order !== undefined) await releaseRun(folder, context, { keep: order.keep === true });
  return run;
}

/**
 * Removes a run, its tasks and their transcripts from the history. Branches, worktrees and its cost file stay.
 *
 * @throws SwarmError UNKNOWN_RUN; WRONG_STATE if it is running.
 */
export async function deleteRun(context: RunContext, name: string): Promise<RunJson> {
  const entry = await findEntry(context, name);
  const { id: runId, key, state, fence } = entry.run;
  if (state === 'running') {
    throw new SwarmError('WRONG_STATE', `run ${runId} is running; cancel it first: raft-manager runs cancel ${runId}`);
  }
  const folder = runFolderOf(context.project, key);
  const unlock = await takeRunLock(context, key);
  try {
    await keepRunCosts(context, key);
    if (entry.kind === 'project') {
      await withRunClient(context, entry, async (client) => {
        // The log still has the run as running if its host died.
        await client.execute({ kind: 'stop-run', runId, fence }).catch(ifCode('STALE_FENCE'));
        await client.execute({ kind: 'delete-run', runId });
      });
    }
    await removePrivateLog(folder, context);
    removeRun(folder);
    new TranscriptFolder(context.project.state).removeRun(key);
  } finally {
    unlock();
  }
  return entry.run;
}

export interface LandOptions {
  /** Default: the `into` of the run, else the branch that is checked out. */
  readonly into?: string | undefined;
  /** Open a pull request instead of updating a local branch. */
  readonly pr?: true | undefined;
  /** Aborts `verify`. */
  readonly signal?: AbortSignal | undefined;
  readonly onEvent?: RunListener | undefined;
}

/**
 * Lands the result of a run that has ended. Landing it again has no effect.
 *
 * @throws SwarmError UNKNOWN_RUN; BAD_INPUT for an invalid target; WRONG_STATE if the run is unfinished, has nothing to land,
 *   or its result was not accepted.
 */
export async function landEndedRun(context: RunContext, name: string, options: LandOptions): Promise<Landing> {
  const { run: found } = await findEntry(context, name);
  checkOutsideRun('land', found.id, context.environment);
  checkLandable(found);
  const unlock = await takeRunLock(context, found.key);
  const folder = runFolderOf(context.project, found.key);
  try {
    const entry = await findEntry(context, found.key);
    const landing = await land(context, entry.run, options);
    if (landing.record !== undefined) await recordResult(context, entry, landing.record);
    if (landing.into !== null || landing.pullRequest !== undefined) return landing;
    throw new SwarmError('WRONG_STATE', `run ${found.id} did not land: ${landing.lines.join('\n')}`);
  } finally {
    unlock();
    removeIfOnlyLock(folder);
  }
}

function checkLandable({ branch, id, state }: RunJson): void {
  if (branch === null) throw new SwarmError('WRONG_STATE', `run ${id} has nothing to land: its tasks use no worktrees`);
  if (hasEnded(state)) return;
  const next = {
    running: 'wait for it to finish',
    'needs-review': 'decide on its tasks with "raft-manager review"',
    interrupted: `resume it with "raft-manager runs resume ${id}"`,
  }[state];
  const message = `run ${id} has unfinished tasks; ${next}, or cancel it to land the work that is already merged`;
  throw new SwarmError('WRONG_STATE', message);
}

async function land(context: RunContext, run: RunJson, options: LandOptions): Promise<Landing> {
  const { onEvent = () => undefined, signal = new AbortController().signal } = options;
  const worktrees = worktreesOf(context.project, run);
  if (worktrees === undefined) throw new SwarmError('DATA_DAMAGED', `the settings of run ${run.id} name no repository`);
  return withCatalog(context, async (catalog) => {
    const { log } = await catalog.run(run.key);
    const tasks = withBareIds(run.id, await log.tasks(run.id));
    if (!(await hasBranch(worktrees, resultBranch(run.id)))) return landedEarlier(run, { options, tasks, worktrees });
    const target = await targetOf(worktrees, options);
    const isNew = target.into !== undefined && !(await hasBranch(worktrees, target.into));
    const specOf = (id: string) => log.spec(qualifiedId(run.id, id));
    const landing = await landRun(target, { delivery: 'all', onEvent, signal, specOf, tasks });
    return isNew && landing.into !== null
      ? { ...landing, lines: [`created branch ${landing.into}`, ...landing.lines] }
      : landing;
  });
}

async function hasBranch(worktrees: RunWorktrees, name: string): Promise<boolean> {
  return (await commitOf(worktrees, `refs/heads/${name.replace(/^refs\/heads\//, '')}`)) !== undefined;
}

/** The result branch is deleted once it has landed, whether through this program or by hand. */
async function landedEarlier(
  run: RunJson,
  {
    options,
    tasks,
    worktrees,
  }: { readonly options: LandOptions; readonly tasks: readonly TaskJson[]; readonly worktrees: RunWorktrees },
): Promise<Landing> {
  const result = resultBranch(run.id);
  const earlier = run.result?.into ?? undefined;
  const into = options.pr ? undefined : (options.into ?? earlier ?? worktrees.into ?? (await currentBranch(worktrees)));
  const commits = tasks.flatMap(({ commit, merged }) => (merged && commit !== null ? [commit] : []));
  if (into !== undefined && into === earlier) return { result, into, lines: [`already merged into ${into}`] };
  if (into !== undefined && commits.length > 0 && (await hasCommits(worktrees, into, commits))) {
    return { result, into, lines: [`already merged into ${into}`], record: { into } };
  }
  const cause = commits.length === 0 ? 'nothing was merged' : `${result} no longer exists`;
  const line =
    earlier === undefined
      ? cause
      : `it has landed on ${earlier}; to merge that branch: git merge ${shellWord(earlier)}`;
  return { result, into: null, lines: [line] };
}

async function targetOf({ pullRequest, ...worktrees }: RunWorktrees, options: LandOptions): Promise<RunWorktrees> {
  const { into = worktrees.into, pr } = options;
  if (into !== undefined) await checkBranchName(worktrees, into);
  if (pr) return { ...worktrees, pullRequest: await findPullRequestTarget(worktrees.repository, into) };
  if (pullRequest !== undefined && options.into === undefined) return { ...worktrees, pullRequest };
  const branch = into ?? (await currentBranch(worktrees));
  if (branch !== undefined) return { ...worktrees, into: branch };
  throw new SwarmError('BAD_INPUT', 'no branch is checked out; specify the branch to land on with --into');
}

async function recordResult(context: RunContext, entry: RunEntry, result: RunResult): Promise<void> {
  const archive = entry.kind === 'archive' ? readArchive(entry.folder) : undefined;
  if (archive !== undefined)
    return saveArchive(entry.folder, { ...archive, run: { ...archive.run, result: resultJson(result) } });
  await withRunClient(context, entry, (client) => client.execute({ kind: 'land-run', runId: entry.run.id, result }));
}
