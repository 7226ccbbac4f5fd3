import { ifSwarmError } from '../protocol/errors.ts';
import type { Diffstat } from '../tasks/command.ts';
import { gitAt, type RunPlace, startOf } from './place.ts';

/**
 * The size of a task's changes up to `commit`, before or after its merge. Work that it took from the result branch does
 * not count. Undefined if git fails, which must not fail a task that is merged.
 */
export function readDiffstat(place: RunPlace, commit: string): Promise<Diffstat | undefined> {
  return count(place, commit).catch(ifSwarmError);
}

async function count(place: RunPlace, commit: string): Promise<Diffstat> {
  const asked = ['diff-tree', '-r', '--shortstat', '--find-renames', await startOf(place, commit), commit];
  // Git does not translate this line, and omits the counts that are 0.
  const { stdout } = await gitAt(place, asked);
  const number = (noun: string): number => Number(new RegExp(`(\\d+) ${noun}`).exec(stdout)?.[1] ?? 0);
  return { files: number('file'), insertions: number('insertion'), deletions: number('deletion') };
}
