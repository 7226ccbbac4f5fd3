/** Reads and deletes the refs of runs, with a number of git processes that does not depend on the number of tasks. */
import { gitAt, headRef, idOf, type RunPlace, resultBranch } from '../../git/place.ts';

type Repository = Pick<RunPlace, 'repository'>;

/** Commits by full ref name. */
export type Refs = ReadonlyMap<string, string>;

/** The branches and private refs of each run. */
export async function readRunRefs(place: Repository): Promise<ReadonlyMap<string, Refs>> {
  const args = ['for-each-ref', '--format=%(objectname) %(refname)', 'refs/heads/raft', 'refs/raft-manager'];
  const { stdout } = await gitAt(place, args);
  const runs = new Map<string, Map<string, string>>();
  const line = /^(\S+) (refs\/(?:heads\/raft|raft-manager)\/([^/\n]+)\/.+)$/gm;
  for (const [, commit = '', ref = '', name = ''] of stdout.matchAll(line)) {
    const run = idOf(name);
    runs.getOrInsert(run, new Map()).set(ref, commit);
  }
  return runs;
}

/** The branches that preserve commits which someone else made on a result branch. They are never deleted. */
export function foreignBranches(refs: Refs): readonly string[] {
  return [...refs.keys()].flatMap((ref) => /^refs\/heads\/(raft\/[^/]+\/foreign\/.+)$/.exec(ref)?.[1] ?? []);
}

export function isPrivate(ref: string): boolean {
  return ref.startsWith('refs/raft-manager/');
}

/** The most branches that one git command deletes, which keeps its command line short. */
const BRANCHES_PER_CALL = 500;

/** Deletes `branches`, except those that are checked out, and the private refs among `refs`. Returns the deleted branches. */
export async function deleteRefs(
  place: Repository,
  branches: readonly string[],
  refs: Refs,
): Promise<readonly string[]> {
  const existing = branches.filter((branch) => refs.has(`refs/heads/${branch}`));
  for (let at = 0; at < existing.length; at += BRANCHES_PER_CALL) {
    // Exit code 1: a user has checked out one of them. The others are still deleted.
    await gitAt(place, ['branch', '--quiet', '-D', ...existing.slice(at, at + BRANCHES_PER_CALL)], { exitCodes: [1] });
  }
  const input = [...refs.keys()].flatMap((ref) => (isPrivate(ref) ? `delete ${ref}\n` : [])).join('');
  if (input !== '') await gitAt(place, ['update-ref', '--stdin'], { input });
  const { stdout } = await gitAt(place, ['for-each-ref', '--format=%(refname:lstrip=2)', 'refs/heads/raft']);
  const left = new Set(stdout.split('\n'));
  return existing.filter((branch) => !left.has(branch));
}

/** The refs that may hold a run's result. The pinned head comes first, because the branch may lag behind it. */
export function resultRefs(run: string): readonly string[] {
  return [headRef(run), `refs/heads/${resultBranch(run)}`];
}

/** The given commits or branches, each once and without the missing ones. */
export function distinctNames(names: readonly (string | undefined)[]): readonly string[] {
  return [...new Set(names)].filter((name) => name !== undefined);
}
