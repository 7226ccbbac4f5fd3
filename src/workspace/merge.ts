import { SwarmError } from '../protocol/errors.ts';
import { moveForward } from './branches.ts';
import {
  commitOf,
  gitIn,
  isMergedInto,
  mergeOf,
  type RunPlace,
  resultBranch,
  startOf,
  type Worktree,
} from './place.ts';
import { changeRecord } from './record.ts';
import { commitSettings } from './signing.ts';
import { MERGE_FOLDER, type OpenOptions, openFolder, type TaskWorktree } from './worktree.ts';

export interface FinishedTask {
  readonly taskId: string;
  /** One line, for the message of the merge. */
  readonly title: string;
  /** The recorded commit, not the branch, which may have moved since. */
  readonly commit: string;
}

export interface Merge {
  readonly commit: string;
  /** Id of the merged files. */
  readonly tree: string;
  /** The tip of `result` that the task was merged onto. */
  readonly parent: string;
}

export type MergeOutcome =
  /** `result` has the work already, for example after a crash. `commit`: the merge. */
  | { readonly kind: 'merged-already'; readonly commit: string }
  /** `worktree` has the merged files. The caller verifies them after `makeClean`, publishes them, and must `release` it. */
  | ({ readonly kind: 'merged'; readonly worktree: Worktree } & Merge)
  /** Nothing is left of the merge. `mergeResultInto` brings the conflicts to the agent. */
  | { readonly kind: 'conflict'; readonly files: readonly string[] };

/**
 * Merges the commit of a task onto the tip of `result`, in a worktree that only merging uses. `result` itself moves with
 * `publishMerge`. The caller holds the swarm's merge lock.
 *
 * @throws SwarmError as `openWorktree` does.
 */
export async function mergeTask(
  place: RunPlace,
  { taskId, title, commit }: FinishedTask,
  { signal }: OpenOptions = {},
): Promise<MergeOutcome> {
  const result = `refs/heads/${resultBranch(place.run)}`;
  if (await isMergedInto(place, commit, result)) {
    return { kind: 'merged-already', commit: (await mergeOf(place, commit))?.commit ?? commit };
  }
  const worktree = await openFolder(place, { name: MERGE_FOLDER, branch: undefined, signal });
  let isMerged = false;
  try {
    const inside = async (...args: readonly string[]) => (await gitIn(worktree, args, { signal })).stdout;
    // Untracked files would be in the way of the merge.
    await inside('clean', '--quiet', '-ffd');
    await inside('checkout', '--quiet', '--force', '--detach', result);
    const parent = (await inside('rev-parse', 'HEAD')).trim();
    const message = `Merge task ${taskId}: ${title}`;
    const merge = ['merge', '--quiet', '--no-ff', '--no-edit', '-m', message, commit];
    const { exitCode, output } = await gitIn(worktree, merge, {
      settings: ['commit.gpgSign=false'],
      environment: (await commitSettings(worktree)).identity,
      exitCodes: [1],
      signal,
    });
    if (exitCode !== 0) {
      const files = namesIn(await inside('diff', '--name-only', '--diff-filter=U', '-z'));
      await inside('reset', '--quiet', '--hard');
      if (files.length === 0)
        throw new SwarmError('BAD_INPUT', `git merge failed in ${worktree.path}: ${output.trim()}`);
      return { kind: 'conflict', files };
    }
    const [merged = '', tree = ''] = (await inside('rev-parse', 'HEAD', 'HEAD^{tree}')).split('\n');
    isMerged = true;
    return { kind: 'merged', worktree, commit: merged, tree, parent };
  } finally {
    if (!isMerged) worktree.release();
  }
}

/**
 * Moves `result` to a merge. False if it has moved since the merge was made: then the task must be merged again.
 *
 * @throws SwarmError BAD_INPUT when a person has checked out `result`, and changed files there.
 */
export async function publishMerge(place: RunPlace, { commit, parent }: Merge): Promise<boolean> {
  const result = resultBranch(place.run);
  const tip = await commitOf(place, `refs/heads/${result}`);
  if (tip !== parent) return tip === commit;
  try {
    const obstacle = await moveForward(place, result, { from: parent, to: commit });
    if (obstacle === undefined) return true;
    throw new SwarmError(
      'BAD_INPUT',
      `${obstacle.reason}. Switch to another branch there, or run: ${obstacle.command}`,
    );
  } catch (error) {
    // Another process was faster.
    if ((await commitOf(place, `refs/heads/${result}`)) !== parent) return false;
    throw error;
  }
}

export interface Conflict {
  readonly file: string;
  /** The merges that changed it in `result`, one a line. */
  readonly theirs: string;
}

/**
 * Merges `result` into the worktree of a task, in which everything is committed. Conflict markers stay there for the
 * agent, and the next `commitAll` ends the merge.
 */
export async function mergeResultInto(
  worktree: TaskWorktree,
  { signal }: OpenOptions = {},
): Promise<{ readonly conflicts: readonly Conflict[] }> {
  const { place, record } = worktree;
  const result = resultBranch(place.run);
  await changeRecord(record, { isMerging: true });
  const { exitCode, output } = await gitIn(
    worktree,
    ['merge', '--quiet', '--no-edit', '-m', `Merge ${result}`, result],
    {
      // With the common ancestor, it is visible what either side has changed.
      settings: ['commit.gpgSign=false', 'merge.conflictStyle=diff3', 'merge.ff=true'],
      environment: (await commitSettings(worktree)).identity,
      exitCodes: [1],
      signal,
    },
  );
  const conflicts = await openConflicts(worktree, { signal });
  await changeRecord(record, { isMerging: false });
  if (exitCode !== 0 && conflicts.length === 0) {
    throw new SwarmError('BAD_INPUT', `git merge failed in ${worktree.path}: ${output.trim()}`);
  }
  return { conflicts };
}

/** Conflicts that `mergeResultInto` has left, and that no commit has ended since. */
export async function openConflicts(
  worktree: TaskWorktree,
  { signal }: OpenOptions = {},
): Promise<readonly Conflict[]> {
  const inside = async (...args: readonly string[]) => (await gitIn(worktree, args, { signal })).stdout;
  const files = namesIn(await inside('diff', '--name-only', '--diff-filter=U', '-z'));
  if (files.length === 0) return [];
  const start = await startOf(worktree.place, (await inside('rev-parse', 'HEAD')).trim());
  const log = ['--literal-pathspecs', 'log', '--first-parent', '-m', '--format=%h %s', `${start}..MERGE_HEAD`];
  const conflicts: Conflict[] = [];
  for (const file of files) conflicts.push({ file, theirs: (await inside(...log, '--', file)).trim() });
  return conflicts;
}

/** Gives the work in the worktree up, and lets it begin again at the tip of `result`: for commands that can be repeated. */
export async function beginAgain(worktree: TaskWorktree, { signal }: OpenOptions = {}): Promise<void> {
  const result = `refs/heads/${resultBranch(worktree.place.run)}`;
  await gitIn(worktree, ['reset', '--quiet', '--hard', result], { signal });
}

function namesIn(output: string): readonly string[] {
  return output.split('\0').filter((name) => name !== '');
}
