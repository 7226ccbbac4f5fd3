/** Merges the versions of a file in memory. */

import { createHash } from 'node:crypto';
import { readBlobHeads } from './blobs.ts';
import type { Texts } from './line-merge.ts';
import type { Git } from './temporary-index.ts';
import { isFile, modeOf, objectOf, type Version } from './versions.ts';

/** The size of the largest file that is merged. */
const MAX_FILE_BYTES = 1024 * 1024;

/** A version of a path. `text` is present if it can be merged: a regular file in UTF-8, of at most `MAX_FILE_BYTES`. */
export interface FileVersion {
  readonly version: Version;
  readonly text?: string;
  /** Present if a merge has made it, so that git may lack the object. */
  readonly isNew?: true;
}

/** Reads the texts of `versions`, and returns a function that looks them up. @throws SwarmError as `runGit` does. */
export async function readFileVersions(
  git: Git,
  versions: readonly Version[],
): Promise<(version: Version) => FileVersion> {
  const ids = versions.filter(isFile).flatMap((version) => objectOf(version) ?? []);
  const blobs = await readBlobHeads(git, ids, MAX_FILE_BYTES, { headChars: MAX_FILE_BYTES });
  return (version) => {
    const text = isFile(version) ? blobs.get(objectOf(version) ?? '')?.head : undefined;
    // Decoding changes the bytes of another encoding, and so their id.
    const isText = text !== undefined && !text.includes('\0') && withText(version, text) === version;
    return isText ? { version, text } : { version };
  };
}

/** Merges three versions with `merge`. Undefined if they conflict, one has no text, or their modes differ. */
export function mergeVersions(
  sides: Readonly<Record<'base' | 'ours' | 'theirs', FileVersion>>,
  merge: (texts: Texts) => string | undefined,
): FileVersion | undefined {
  const { base, ours, theirs } = sides;
  if (base.text === undefined || ours.text === undefined || theirs.text === undefined) return undefined;
  if ([ours, theirs].some(({ version }) => modeOf(version) !== modeOf(base.version))) return undefined;
  const text = merge({ base: base.text, ours: ours.text, theirs: theirs.text });
  return text === undefined ? undefined : { version: withText(base.version, text), text, isNew: true };
}

/** Stores the object of a version that a merge has made. */
export async function storeVersion(git: Git, { isNew, text = '', version }: FileVersion): Promise<Version> {
  if (isNew) await git(['hash-object', '-w', '--no-filters', '--stdin'], { input: text });
  return version;
}

/** The version that has the mode and the hash function of `model`, and this text. */
function withText(model: Version, text: string): Version {
  const hash = createHash(objectOf(model)?.length === 40 ? 'sha1' : 'sha256');
  return `${modeOf(model)} ${hash
    .update(`blob ${Buffer.byteLength(text)}\0`)
    .update(text)
    .digest('hex')}`;
}
