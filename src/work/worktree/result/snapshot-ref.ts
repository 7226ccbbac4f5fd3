/** Keeps the snapshot of a task's unfinished work in the remote: one commit, under a ref that is not a branch. */

import { SwarmError } from '#base/errors/errors.ts';
import { gitAt, privatePrefix, type RunPlace } from '../../git/place.ts';
import { branchPrefix } from '../../git/refs.ts';
import { fetchObjects, hasObjects, listRemote, pushRefs, type RemoteOptions } from '../../git/remote-refs.ts';
import { FALLBACK_IDENTITY } from '../../git/signing.ts';
import type { TaskWorktree } from '../open/worktree.ts';

/** The files of a task's worktree at one moment. Its parents are `tip` and `start`, so it has none of the agent's commits. */
export interface WorkSnapshot {
  readonly tree: string;
  /** The commit that the files build on: the pushed commit of the task, or else the one from which it has started. */
  readonly tip: string;
  /** The work of others that is merged, or being merged, into the files. */
  readonly start: string;
  /** The fence of the lease under which the snapshot was taken. */
  readonly fence: number;
  readonly writer: 'author' | 'second-pass';
  /** The commit of the task's branch in the remote at that time, if it had one. */
  readonly pushed: string | undefined;
}

type Task = Pick<TaskWorktree, 'branch' | 'place'>;

/** The tree, the parents and the body of a snapshot's commit. */
const FIELDS = /^(\w+) (\w+)(?: (\w+))?\nFence: (\d+)\nWriter: (author|second-pass)\n(?:Pushed: (\w+)\n)?/m;

/** How often a push is tried while other attempts change the ref. */
const MAX_TRIES = 3;

function snapshotPrefix({ run }: RunPlace): string {
  return `${privatePrefix(run)}snapshot/`;
}

/** The full name of the ref that holds a task's snapshot in the remote. */
export function snapshotRef({ branch, place }: Task): string {
  return snapshotPrefix(place) + branch.slice(branch.lastIndexOf('/') + 1);
}

/** Fetches the commit under the task's ref, if there is one. It has no `snapshot` if its format is unknown. */
export async function fetchSnapshot(
  task: Task,
  options: RemoteOptions,
): Promise<{ readonly commit?: string; readonly snapshot?: WorkSnapshot }> {
  const [{ place }, ref] = [task, snapshotRef(task)];
  const list = async (): Promise<string | undefined> => (await listRemote(place, ref, options)).get(ref);
  const commit = await list();
  if (commit === undefined) return {};
  if (!(await hasObjects(place, [commit], options))) {
    await fetchObjects(place, [ref], options);
    // The previous holder of the task may have pushed once more.
    if ((await list()) !== commit) return fetchSnapshot(task, options);
  }
  const { stdout } = await gitAt(place, ['rev-list', '-1', '--encoding=UTF-8', '--format=%T %P%n%b', commit, '--']);
  const [, tree, tip = '', start = tip, fence, writer, pushed] = FIELDS.exec(stdout) ?? [];
  if (tree === undefined) return { commit };
  const origin = { fence: Number(fence), writer: writer as WorkSnapshot['writer'], pushed };
  return { commit, snapshot: { tree, tip, start, ...origin } };
}

/**
 * Replaces the task's snapshot by compare-and-swap.
 *
 * @throws SwarmError STALE_FENCE if the remote has the snapshot of a later lease; as `pushRefs` does.
 */
export async function pushSnapshot(task: Task, snapshot: WorkSnapshot, options: RemoteOptions): Promise<void> {
  const { fence, pushed, start, tip, tree, writer } = snapshot;
  const input = `Unfinished work [skip ci]\n\nFence: ${fence}\nWriter: ${writer}\n${pushed ? `Pushed: ${pushed}\n` : ''}`;
  const args = ['commit-tree', '--no-gpg-sign', ...[...new Set([tip, start])].flatMap((id) => ['-p', id]), tree];
  const to = (await gitAt(task.place, args, { environment: FALLBACK_IDENTITY, input })).stdout.trim();
  const ref = snapshotRef(task);
  for (let tries = 0; tries < MAX_TRIES; tries++) {
    const { commit: from = null, snapshot: current } = await fetchSnapshot(task, options);
    if (current !== undefined && current.fence > fence) break;
    if (await pushRefs(task.place, [{ ref, from, to }], options)) return;
  }
  throw new SwarmError('STALE_FENCE', `another attempt has written ${ref} in remote ${options.remote}`);
}

/**
 * Deletes the run's snapshots of the tasks with these `branches`. Those of unfinished tasks may be the only copy of their work.
 *
 * @throws SwarmError as `pushRefs`
 */
export async function removeSnapshots(
  place: RunPlace,
  remote: string,
  branches: ReadonlySet<string> | 'all',
): Promise<void> {
  const ofRun =
    branches === 'all'
      ? []
      : [...branches].filter((branch) => `refs/heads/${branch}`.startsWith(branchPrefix(place.run)));
  const refs = new Set(ofRun.map((branch) => snapshotRef({ branch, place })));
  const listed = await listRemote(place, `${snapshotPrefix(place)}*`, { remote });
  const updates = [...listed].flatMap(([ref, from]) =>
    branches === 'all' || refs.has(ref) ? { ref, from, to: undefined } : [],
  );
  await pushRefs(place, updates, { remote });
}
