import { ifSwarmError } from '#base/errors/errors.ts';
import type { Diffstat } from '#domain/task/worktree.ts';
import { gitAt, type RunPlace } from '../../git/place.ts';

interface Range {
  /** See `ownStart`. */
  readonly start: string;
  readonly commit: string;
}

/** The size of a task's own change. Undefined if git fails, which must not fail a task that is merged. */
export function readDiffstat(place: RunPlace, range: Range): Promise<Diffstat | undefined> {
  return count(place, range).catch(ifSwarmError);
}

async function count(place: RunPlace, { commit, start }: Range): Promise<Diffstat> {
  const asked = ['diff-tree', '-r', '--shortstat', '--find-renames', start, commit];
  // The counts are not worth a download in a partial clone.
  const environment = { GIT_ALLOW_PROTOCOL: 'none' };
  // Git does not translate this line, and omits the counts that are 0.
  const { stdout } = await gitAt(place, asked, { environment });
  const number = (noun: string): number => Number(new RegExp(`(\\d+) ${noun}`).exec(stdout)?.[1] ?? 0);
  return { files: number('file'), insertions: number('insertion'), deletions: number('deletion') };
}
