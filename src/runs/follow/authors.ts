/** Finds the task that wrote a part of a pull request. */

import type { Location } from '#integrations/forge.ts';
import { gitAt, type RunPlace } from '#work/git/place.ts';
import { readLog } from '#work/worktree/record/task-commits.ts';

type Repository = Pick<RunPlace, 'repository'>;

/** The commits of a pull request. Only first parents count, so a merge of the base belongs to no one. */
export interface CommitRange {
  readonly head: string;
  readonly base: string;
}

/** The most locations that are looked up. Each one costs git processes. */
const MAX_LOCATIONS = 20;

/**
 * The tasks (`RUN/TASK`) in the trailers of the commits that may have written the locations, best first: those that wrote a
 * line, then those that changed a file, latest first. Anyone who can push can write a trailer.
 */
export async function tasksBehind(
  place: Repository,
  { base, head }: CommitRange,
  all: readonly Location[],
): Promise<readonly string[]> {
  // Paths of annotations come from the output of tests.
  const locations = all.filter(({ path }) => !/^$|^\/|(?:^|\/)\.\.(?:\/|$)|\0/.test(path)).slice(0, MAX_LOCATIONS);
  if (locations.length === 0) return [];
  const range = ['--first-parent', `${base}..${head}`];
  const commits: string[] = [];
  for (const { line, path } of locations) {
    if (line === undefined) continue;
    const args = ['blame', '--porcelain', '--no-textconv', `-L${line},${line}`, ...range, '--', path];
    commits.push((await gitAt(place, args, { exitCodes: [128, 129] })).stdout.split(' ', 1).join());
  }
  const paths = locations.map(({ path }) => path);
  commits.push(
    ...(await gitAt(place, ['--literal-pathspecs', 'rev-list', ...range, '--', ...paths])).stdout.split('\n'),
  );
  const tasks = new Map((await readLog(place, range)).map((entry) => [entry.id, entry.tasks]));
  return commits.flatMap((commit) => tasks.get(commit) ?? []);
}

/** The files that both sides have changed since they diverged. */
export async function changedByBoth(place: Repository, { base, head }: CommitRange): Promise<readonly Location[]> {
  const changed = async (range: string): Promise<readonly string[]> =>
    (await gitAt(place, ['diff', '--name-only', '--no-renames', '-z', range, '--'])).stdout.split('\0');
  const inBase = new Set(await changed(`${head}...${base}`));
  return (await changed(`${base}...${head}`))
    .filter((path) => path !== '' && inBase.has(path))
    .map((path) => ({ path }));
}
