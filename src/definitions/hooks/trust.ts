import { readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import * as z from 'zod';
import { hasCode, isCode, isSystemError, messageOf, SwarmError } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { chmodSync, mkdirSync, renameSync, writeFileSync } from '#base/shell/files.ts';
import { readPrivate } from '#base/state/user-folder.ts';
import { lockFolder } from '#consensus/storage/folder-lock.ts';

const schema = z.strictObject({
  format: z.literal(1),
  /** Keys are real paths. */
  files: z.record(
    z.string(),
    z.strictObject({
      sha256: z.string().regex(/^[0-9a-f]{64}$/),
      decision: z.enum(['allowed', 'denied']),
      decidedAt: z.string(),
    }),
  ),
});

type TrustFile = z.output<typeof schema>;
export type TrustDecision = TrustFile['files'][string];

/**
 * - `packaged`: an unchanged file of this package, unless the user denied any version of it at this path.
 * - `changed`: the user decided about other content of this file, and must decide again.
 */
export type TrustVerdict = 'allowed' | 'denied' | 'packaged' | 'changed' | 'unknown';

/** A file with hooks, and the hash of the bytes they were read from. */
export interface HookSource {
  readonly path: string;
  readonly sha256: string;
}

const LOCK_PATIENCE_MS = 5_000;
const LOCK_PAUSE_MS = 10;

/** The user's decisions about agent files on this machine, by real path and content. */
export class TrustStore {
  readonly #folder: string;
  readonly #file: string;
  readonly #packaged: ReadonlySet<string>;

  /** `packaged`: hashes of the agent files in this package. */
  constructor(folder: string, packaged: Iterable<string> = []) {
    this.#folder = folder;
    this.#file = join(folder, 'trust.json');
    this.#packaged = new Set(packaged);
  }

  /** @throws SwarmError DATA_DAMAGED if the decisions cannot be read */
  check({ path, sha256 }: HookSource): TrustVerdict {
    const decision = this.#read().files[realPath(path)];
    if (decision !== undefined && decision.sha256 === sha256) return decision.decision;
    // An upgrade changes the packaged files, and must not lift a denial.
    if (this.#packaged.has(sha256)) return decision?.decision === 'denied' ? 'denied' : 'packaged';
    return decision === undefined ? 'unknown' : 'changed';
  }

  /** @throws SwarmError DISK_FAILED if the decision cannot be saved; earlier decisions remain */
  allow(source: HookSource): Promise<void> {
    return this.#decide(source, 'allowed');
  }

  /** @throws SwarmError DISK_FAILED, as `allow` */
  deny(source: HookSource): Promise<void> {
    return this.#decide(source, 'denied');
  }

  list(): readonly (TrustDecision & { readonly path: string })[] {
    return Object.entries(this.#read().files)
      .map(([path, decision]) => ({ path, ...decision }))
      .sort((a, b) => (a.path < b.path ? -1 : 1));
  }

  async #decide({ path, sha256 }: HookSource, decision: TrustDecision['decision']): Promise<void> {
    const file = realPath(path);
    let unlock: (() => void) | undefined;
    try {
      mkdirSync(this.#folder, { recursive: true, mode: 0o700 });
      unlock = await this.#lock();
      const { files } = this.#read();
      const decided = { sha256, decision, decidedAt: new Date().toISOString() };
      this.#write({ format: 1, files: { ...files, [file]: decided } });
    } catch (error) {
      throw isSystemError(error) ? notKept(this.#folder, error) : error;
    } finally {
      unlock?.();
    }
  }

  /** Concurrent processes must not overwrite each other's decisions. */
  async #lock(): Promise<() => void> {
    for (const deadline = performance.now() + LOCK_PATIENCE_MS; ;) {
      try {
        return lockFolder(this.#folder);
      } catch (error) {
        if (!hasCode(error, 'DATA_LOCKED') || performance.now() > deadline) throw error;
      }
      await delay(LOCK_PAUSE_MS);
    }
  }

  #read(): TrustFile {
    const text = this.#readText();
    if (text === undefined) return { format: 1, files: {} };
    const parsed = schema.safeParse(parseJson(text, this.#file));
    if (parsed.success) return parsed.data;
    throw new SwarmError(
      'DATA_DAMAGED',
      `${this.#file} is not a valid trust file; repair it, or remove it and allow or deny the hooks again`,
    );
  }

  /** Undefined if there are no decisions yet. */
  #readText(): string | undefined {
    try {
      // A user who can write to the folder can replace the file.
      readPrivate(this.#folder, () => undefined);
      return readPrivate(this.#file, (fd) => readFileSync(fd, 'utf8'));
    } catch (error) {
      if (isCode(error, 'ENOENT')) return undefined;
      if (error instanceof SwarmError) throw error;
      const message = `cannot read the hook trust file: ${messageOf(error)}; repair the file first`;
      throw new SwarmError('DATA_DAMAGED', message);
    }
  }

  #write(content: TrustFile): void {
    const draft = `${this.#file}.draft`;
    // Flushed before the rename, or a power failure could leave an empty file under the name.
    writeFileSync(draft, `${JSON.stringify(content, undefined, 2)}\n`, { mode: 0o600, flush: true });
    chmodSync(draft, 0o600);
    renameSync(draft, this.#file);
  }
}

function realPath(path: string): string {
  try {
    return realpathSync(path);
  } catch (error) {
    if (isCode(error, 'ENOENT')) throw new SwarmError('BAD_INPUT', `${path} does not exist`);
    throw error;
  }
}

function notKept(folder: string, { message }: Error): SwarmError {
  return new SwarmError(
    'DISK_FAILED',
    `failed to save the trust decision: cannot write to ${folder}: ${message}; make it writable, or set RAFT_MANAGER_TRUST_DIR to a directory that you own`,
    { folder },
  );
}
