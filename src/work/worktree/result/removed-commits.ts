/**
 * Keeps the commits that a fold has left out of the history. Their refs outlast the other refs of their run, because a
 * follow-up or a later night starts from that work.
 */

import { type RunPlace, refName } from '../../git/place.ts';
import { readRefs, updateRefs } from '../../git/refs.ts';
import { pushRefs } from '../../git/remote-refs.ts';

function removedPrefix(run: string): string {
  return `refs/raft-removed/${refName(run)}/`;
}

/** Keeps `head` and its history, also in the `remote` of a shared run. @throws SwarmError as `updateRefs` and `pushRefs` do. */
export async function keepRemovedCommits(place: RunPlace, head: string, remote: string | undefined): Promise<void> {
  const updates = [{ ref: `${removedPrefix(place.run)}${head.slice(0, 12)}`, to: head }];
  await updateRefs(place, updates);
  if (remote !== undefined) await pushRefs(place, updates, { remote });
}

/** Deletes the local refs of `keepRemovedCommits`. */
export async function releaseRemovedCommits(place: RunPlace): Promise<void> {
  const refs = await readRefs(place, [removedPrefix(place.run)]);
  await updateRefs(
    place,
    [...refs.keys()].map((ref) => ({ ref, to: undefined })),
  );
}
