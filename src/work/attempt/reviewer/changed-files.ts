/** Selects the changed files that a reviewer may skip, and those that it needs for the holds. */

import { readBlobHeads } from '../../git/blobs.ts';
import { isFile, Objects } from '../../git/objects.ts';
import { gitAt, type RunPlace } from '../../git/place.ts';
import { isLockFile } from '../../worktree/conflicts/lock-tools.ts';
import type { Range } from '../../worktree/diff/review-diff.ts';
import { isTestFile } from '../../worktree/files/test-files.ts';
import type { ReviewOrder } from './port.ts';

const GENERATED_NAME = /\.(?:min\.(?:js|css)|(?:js|css)\.map)$/;
/** The conventional marks of generators. Looser ones also occur in the comments of handwritten code. */
const GENERATED_MARK = /^\W.*(?:@generated\b|[Gg]enerated\b.*DO NOT EDIT)/m;
/** The largest file in which a mark is looked for. Git prints the whole of it. */
const MAX_MARKED_BYTES = 16 * 1024 * 1024;

/** Matches the files that usually configure a build or its tests. */
const SETTINGS = /(?:^|\/)(?:\.[^/]+|makefile|justfile)$|\.(?:json|ya?ml|toml|ini|cfg|xml|gradle|kts|config\.\w+)$/i;

/** The lock files and generated files of a change. A mark that the change adds to an existing file does not count. */
export async function findGeneratedFiles(place: RunPlace, { commit, start }: Range): Promise<ReadonlySet<string>> {
  const changes = await new Objects(place, undefined).changes(start, commit);
  const files = changes.map((change) => change.before[0] ?? change).filter(isFile);
  const ids = files.map(({ id }) => id);
  const blobs = await readBlobHeads((args, run) => gitAt(place, args, run), ids, MAX_MARKED_BYTES);
  const generated = files.filter(
    ({ id, path }) => isLockFile(path) || GENERATED_NAME.test(path) || GENERATED_MARK.test(blobs.get(id)?.head ?? ''),
  );
  return new Set(generated.map(({ path }) => path));
}

/** The changed files that bear on the holds. */
export async function findFilesForHolds(place: RunPlace, order: ReviewOrder): Promise<readonly string[]> {
  const changes = await new Objects(place, undefined).changes(order.start, order.commit);
  return changes.map(({ path }) => path).filter((path) => bearsOnHolds(path, order));
}

/** Whether a changed file bears on the holds: it has tests or settings, or a hold names it. */
export function bearsOnHolds(path: string, { holds }: Pick<ReviewOrder, 'holds'>): boolean {
  return (
    isTestFile(path) || (SETTINGS.test(path) && !isLockFile(path)) || holds.some(({ text }) => text.includes(path))
  );
}
