import { externalError } from '#base/errors/errors.ts';
import type { Git } from './temporary-index.ts';

/** Limits the output of one git process. */
const MAX_BATCH_BYTES = 32 * 1024 * 1024;
const HEAD_CHARS = 1024;

export interface BlobHead {
  /** The size in bytes. */
  readonly size: number;
  /** The blob's first characters, by default 1,024, decoded as UTF-8; undefined if the blob was too large to be read. */
  readonly head: string | undefined;
}

/**
 * Checks the output of `cat-file --batch-check` for missing objects. That command can succeed for an object that git
 * could not download, which a check would take for empty.
 *
 * @throws SwarmError BAD_INPUT if its `output` has such an object.
 */
export function checkNoneMissing(output: string): void {
  const id = /^(\w+) missing$/m.exec(output)?.[1];
  if (id === undefined) return;
  throw externalError('git', `cannot read git object ${id}. In a partial clone, check that its remote is reachable`);
}

/** The size and the beginning of each blob, by id. Blobs over `maxBytes` are not read. */
export async function readBlobHeads(
  git: Git,
  ids: readonly string[],
  maxBytes: number,
  { headChars = HEAD_CHARS }: { readonly headChars?: number } = {},
): Promise<ReadonlyMap<string, BlobHead>> {
  const blobs = new Map<string, BlobHead>();
  if (ids.length === 0) return blobs;
  const { stdout } = await git(['cat-file', '--batch-check'], { input: `${[...new Set(ids)].join('\n')}\n` });
  checkNoneMissing(stdout);
  let batch: { readonly id: string; readonly size: number }[] = [];
  let bytes = 0;
  const readBatch = async (): Promise<void> => {
    const text = (await git(['cat-file', '--batch'], { input: batch.map(({ id }) => `${id}\n`).join('') })).stdout;
    // Decoding changes the lengths, so each blob is found by its header.
    let end = text.length;
    for (const { id, size } of batch.reverse()) {
      const header = `${id} blob ${size}\n`;
      const at = text.lastIndexOf(header, end);
      const start = at + header.length;
      blobs.set(id, { size, head: text.slice(start, Math.min(start + headChars, end - 1)) });
      end = at;
    }
    [batch, bytes] = [[], 0];
  };
  for (const [, id = '', digits] of stdout.matchAll(/^(\w+) blob (\d+)$/gm)) {
    const size = Number(digits);
    blobs.set(id, { size, head: undefined });
    if (size > maxBytes) continue;
    batch.push({ id, size });
    bytes += size;
    if (bytes > MAX_BATCH_BYTES) await readBatch();
  }
  if (batch.length > 0) await readBatch();
  return blobs;
}
