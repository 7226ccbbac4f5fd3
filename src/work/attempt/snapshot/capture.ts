/** Writes the files of a worktree as a git tree while its agent works. Changes neither the files, the index nor a ref. */

import { DEFAULT_MAX_FILE_BYTES } from '#base/limits/tasks.ts';
import { runGit } from '#base/shell/git.ts';
import { withParents } from '#base/values/relative-path.ts';
import { openInspector, type ScreenOptions } from '../../checks/held/screen.ts';
import { type Change, GITLINK_MODE, isPresent, Objects } from '../../git/objects.ts';
import { gitIn, isAncestor, mergeBase } from '../../git/place.ts';
import { type Git, withIndexCopy } from '../../git/temporary-index.ts';
import { changesBetween, editTree, statIn } from '../../git/versions.ts';
import { leftBehind } from '../../worktree/commit/left-behind.ts';
import { hasOnlyOwnWork } from '../../worktree/commit/reconcile.ts';
import { hasOnlyCommits, mergeHeads, readReflog } from '../../worktree/commit/reflog.ts';
import { filesAddedByAgent } from '../../worktree/commit/stage.ts';
import { betweenSubstitutions, listSubstituted, stageOwnFiles } from '../../worktree/files/substitutes.ts';
import type { TaskWorktree } from '../../worktree/open/worktree.ts';
import { readRecord } from '../../worktree/record/record.ts';
import { ownStart } from '../../worktree/record/task-start.ts';
import type { WorkSnapshot } from '../../worktree/result/snapshot-ref.ts';

type Files = Pick<WorkSnapshot, 'start' | 'tip' | 'tree'>;

interface CaptureOptions extends Omit<ScreenOptions, 'approvedCommit' | 'commit' | 'start'> {
  /** The commit of the task's branch in the remote. */
  readonly pushed?: string | undefined;
  /** The previous snapshot of the same agent. */
  readonly previous?: Files | undefined;
  /** Lists the files that hooks of the client have written during the present call. */
  listHookFiles(): Promise<readonly string[]>;
}

/**
 * Captures the changes that could be committed and pushed, whether or not the agent has committed them. Undefined while
 * its git commands have mixed them with commits of others.
 */
export async function captureFiles(worktree: TaskWorktree, options: CaptureOptions): Promise<Files | undefined> {
  const { previous, pushed, signal } = options;
  const { place, record } = worktree;
  const reflog = await readReflog(worktree);
  const head = (await gitIn(worktree, ['rev-parse', 'HEAD'], { signal })).stdout.trim();
  if (!(await hasOnlyOwnWork(worktree, head))) return undefined;
  const own = await ownStart(worktree, head);
  const tip = pushed !== undefined && (await isAncestor(place, pushed, head)) ? pushed : own;
  const start = ((await mergeHeads(worktree)).length > 0 && (await readRecord(record))?.starts?.[0]) || own;
  const objects = new Objects(place, signal);
  // The baseline has the versions of the files that are left out. It must never undo the work of others.
  const fork = await mergeBase(place, [tip, start]);
  const theirs = await changesBetween(worktree, fork, start);
  const ours = (await objects.changes(fork, tip)).filter(({ path }) => !theirs.has(path));
  const baseline = theirs.size === 0 ? tip : await applyChanges(worktree, start, ours);

  const write = (git: Git) => writeFiles(worktree, git, baseline, options);
  const { added, staged } = await betweenSubstitutions(worktree, () => withIndexCopy(worktree, write, signal));
  // If the agent has moved HEAD meanwhile, the files may belong to another start.
  const moves = (await readReflog(worktree)).moves.slice(reflog.moves.length);
  if (!hasOnlyCommits({ ...reflog, isComplete: true, moves })) return undefined;
  const changes = (await objects.changes(baseline, staged)).filter((change) => isTransferable(change, added));
  const inspector = await openInspector(worktree, objects, { ...options, start, known: [start, options.base, tip] });
  const held = new Set((await inspector.files(staged, changes)).map(({ path }) => path));
  // An agent often stashes its work while it tries something without it.
  const isAside = previous?.tip === tip && previous.start === start && (await leftBehind(worktree, reflog));
  const aside = isAside ? await objects.changes(baseline, previous.tree) : [];
  const tree = await applyChanges(worktree, baseline, [...aside, ...changes.filter(({ path }) => !held.has(path))]);
  return { start, tip, tree };
}

/** The agent's files that `baseline` lacks, without ignored ones that it has added by force. */
async function listAdded(
  worktree: TaskWorktree,
  baseline: string,
  { listHookFiles, signal }: CaptureOptions,
): Promise<ReadonlySet<string>> {
  const added = new Set(await filesAddedByAgent(worktree, baseline, signal));
  // `gitIn` is not used, because its exclude file hides whole directories of `setup`.
  const args = ['ls-files', '-z', '--cached', '--ignored', '--exclude-standard'];
  const { stdout: ignored } = await runGit(args, { cwd: worktree.path, signal });
  for (const path of [...ignored.split('\0'), ...(await listHookFiles())]) added.delete(path);
  return added;
}

/**
 * Stages the modified and new files in the index of `git`, and returns the new paths and the staged tree. `git add` is not
 * used: it runs the filters that a confined agent may have configured in a submodule.
 */
async function writeFiles(
  worktree: TaskWorktree,
  git: Git,
  baseline: string,
  options: CaptureOptions,
): Promise<{ readonly added: ReadonlySet<string>; readonly staged: string }> {
  const { maxFileBytes = DEFAULT_MAX_FILE_BYTES } = options;
  const added = await listAdded(worktree, baseline, options);
  const stage = async (paths: readonly string[]): Promise<void> => {
    const run = { input: paths.join('\0'), exitCodes: [128] };
    const { exitCode } = await git(['update-index', '--add', '--remove', '--replace', '-z', '--stdin'], run);
    if (exitCode === 0 || paths.length <= 1) return;
    // Git gives up at the first file that it cannot read or filter, which must not block the others.
    await stage(paths.slice(0, paths.length >> 1));
    await stage(paths.slice(paths.length >> 1));
  };
  const modified = (await git(['ls-files', '-z', '--modified'])).stdout.split('\0').slice(0, -1);
  // Each version of a large file would otherwise stay in the object store, or on the server of Git LFS.
  const small = [...modified, ...added].filter((path) => (statIn(worktree, path)?.size ?? 0) <= maxFileBytes);
  const substituted = listSubstituted(worktree);
  await stage(small.filter((path) => !withParents(path).some((one) => substituted.has(one))));
  const own = await stageOwnFiles(worktree, git);
  return { added: new Set([...added, ...own]), staged: (await git(['write-tree', '--missing-ok'])).stdout.trim() };
}

/** Whether a change is the agent's and can be restored as a file, unlike a submodule or a name that is not UTF-8. */
function isTransferable({ before: [before], mode, path }: Change, added: ReadonlySet<string>): boolean {
  if (path.includes('\uFFFD') || mode === GITLINK_MODE || before?.mode === GITLINK_MODE) return false;
  return before !== undefined || added.has(path);
}

function applyChanges(worktree: TaskWorktree, tree: string, changes: readonly Change[]): Promise<string> {
  const versions = changes.map((one) => [one.path, isPresent(one) ? `${one.mode} ${one.id}` : undefined] as const);
  return editTree(worktree, tree, new Map(versions));
}
