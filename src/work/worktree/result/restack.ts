import { MAX_REWRITES } from '#base/limits/tasks.ts';
import type { Rewrite } from '#domain/commands/queue-command.ts';
import type { Commit } from '../../git/commits.ts';
import { type RunPlace, refName } from '../../git/place.ts';
import type { Tip, TreeMerger } from '../../git/tree-merger.ts';
import { withRewrittenIds } from '../record/task-commits.ts';

/**
 * The commits of `head` that `onto` lacks, oldest first. Undefined if they must not be rewritten: they include a merge, are
 * too many, or a tag, a remote-tracking branch or a branch of the user contains one.
 */
export async function rewritableCommits(
  merger: TreeMerger,
  { head, onto, run }: Pick<RunPlace, 'run'> & { readonly head: string; readonly onto: string },
): Promise<readonly Commit[] | undefined> {
  const commits = await merger.list(`--max-count=${MAX_REWRITES + 1}`, '--reverse', `${onto}..${head}`);
  const [oldest] = commits;
  if (oldest === undefined) return [];
  if (commits.length > MAX_REWRITES || commits.some(({ parents }) => parents.length !== 1)) return undefined;
  const refs = ['refs/heads', 'refs/tags', 'refs/remotes'];
  const { stdout } = await merger.git(['for-each-ref', '--format=%(refname)', `--contains=${oldest.id}`, ...refs]);
  const own = `refs/heads/raft/${refName(run)}/`;
  const isOwn = (ref: string): boolean => ref === `${own}result` || ref.startsWith(`${own}task/`);
  return stdout.split('\n').every((ref) => ref === '' || isOwn(ref)) ? commits : undefined;
}

interface Replay {
  readonly onto: Tip;
  /** The tree whose version of a file resolves a conflict. */
  readonly resolved: string;
  /** The tree of the last commit. Default: what replaying gives. */
  readonly last?: string;
}

interface Replayed {
  readonly tip: Tip;
  readonly rewritten: readonly Rewrite[];
  /** True if a commit has received the changes of later ones, because it took a file that they change from `resolved`. */
  readonly isMisattributed: boolean;
}

/** Replays a chain of commits with their authors and messages. A commit that becomes empty is kept. */
export async function replay(
  merger: TreeMerger,
  commits: readonly Commit[],
  { last, onto, resolved }: Replay,
): Promise<Replayed> {
  let tip = onto;
  let isMisattributed = false;
  const rewritten: Rewrite[] = [];
  for (const commit of commits) {
    const isGiven = last !== undefined && commit === commits.at(-1);
    const merged = isGiven ? { tree: last } : await merger.apply(tip, commit.parents.join(), commit);
    const tree = 'tree' in merged ? merged.tree : await merger.resolve(merged.conflicts, resolved);
    if ('conflicts' in merged && !isMisattributed) {
      const later = ['rev-list', '--max-count=1', `${commit.id}..${commits.at(-1)?.id}`, '--', ...merged.conflicts];
      isMisattributed = (await merger.git(['--literal-pathspecs', ...later])).stdout !== '';
    }
    tip = await merger.write({
      ...commit,
      message: withRewrittenIds(commit.message, rewritten),
      tree,
      parents: [tip.id],
    });
    rewritten.push({ from: commit.id, to: tip.id });
  }
  return { tip, rewritten, isMisattributed };
}
