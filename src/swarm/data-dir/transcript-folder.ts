/** Locations and retention of transcripts. They are outside the directories of swarms and runs, and outlive both. */
import { lstatSync } from 'node:fs';
import { lstat, readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ifCode, ifMissing } from '#base/errors/errors.ts';
import {
  MAX_ALL_TRANSCRIPT_BYTES,
  MAX_ATTEMPT_TRANSCRIPT_BYTES,
  MAX_TASK_TRANSCRIPT_BYTES,
  MAX_TRANSCRIPT_FILES,
  TRANSCRIPT_PRUNE_INTERVAL_MS,
} from '#base/limits/local.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { rm, rmdir, rmSync, writeFile } from '#base/shell/files.ts';
import { TIMELINE_FILE } from '#base/state/timeline.ts';
import { bareId } from '#domain/task/task-id.ts';

/** Identifies a task on this machine. Its id alone does not: runs and later swarms reuse ids. */
export interface TaskOrigin {
  /** The key of its run. Any other name, or none, stands for the default run. */
  readonly key: string | undefined;
  /** The task's id, with or without the prefix of its run. */
  readonly id: string;
  readonly submittedAt: number;
}

const DEFAULT_RUN = 'default';
const RUN_KEY = /^\d{8}T\d{6}Z-[\w-]+$/;
const STEM = /^[\w-]+\.[0-9a-f]{12}$/;
const FILE = /^[\w-]+\.[0-9a-f]{12}\.(\d+\.jsonl|conversation)$/;
const MAX_ID_CHARS = 64;

const isRunFolder = (name: string): boolean => name === DEFAULT_RUN || RUN_KEY.test(name);

/** `KEY/ID.HASH`, with which the names of a task's files start. The hash separates ids that differ only in case. */
export function historyName({ key = DEFAULT_RUN, id, submittedAt }: TaskOrigin): string {
  const bare = bareId(id);
  const hash = sha256Of(`${bare} ${submittedAt}`).slice(0, 12);
  return `${RUN_KEY.test(key) ? key : DEFAULT_RUN}/${bare.replaceAll(/[^\w-]/g, '_').slice(0, MAX_ID_CHARS)}.${hash}`;
}

interface StoredFile {
  readonly path: string;
  readonly size: number;
  readonly writtenAt: number;
}

interface RetentionLimits {
  readonly maxBytes: number;
  readonly maxFiles: number;
}

const RETENTION: RetentionLimits = { maxBytes: MAX_ALL_TRANSCRIPT_BYTES, maxFiles: MAX_TRANSCRIPT_FILES };

/** The `transcripts` directory of a state directory. `name` is always a result of `historyName`. */
export class TranscriptFolder {
  readonly #root: string;

  constructor(state: string) {
    this.#root = join(state, 'transcripts');
  }

  attemptFile(name: string, fence: number): string {
    return join(this.#root, `${name}.${fence}.jsonl`);
  }

  /** Undefined for an invalid name. It may come from a task, and so from any client. */
  conversationFile(name: string): string | undefined {
    const [run = '', stem = '', ...rest] = name.split('/');
    const isValid = isRunFolder(run) && STEM.test(stem) && rest.length === 0;
    return isValid ? join(this.#root, `${name}.conversation`) : undefined;
  }

  /** Removes the transcripts and conversations of all tasks of a run. */
  removeRun(key: string): void {
    if (RUN_KEY.test(key)) rmSync(join(this.#root, key), { recursive: true, force: true });
  }

  /** Removes the oldest attempts of a task, so that one more fits within its limit. `fences` are oldest first. */
  makeRoom(name: string, fences: readonly number[]): void {
    let bytes = MAX_ATTEMPT_TRANSCRIPT_BYTES;
    for (const fence of fences.toReversed()) {
      const path = this.attemptFile(name, fence);
      bytes += lstatSync(path, { throwIfNoEntry: false })?.size ?? 0;
      if (bytes > MAX_TASK_TRANSCRIPT_BYTES) rmSync(path, { force: true });
    }
  }

  /** Calls `prune`, unless a process has done so recently: it reads the size of every file. */
  async pruneIfDue(): Promise<void> {
    const stamp = join(this.#root, 'pruned');
    const prunedAt = lstatSync(stamp, { throwIfNoEntry: false })?.mtimeMs ?? 0;
    if (Math.abs(Date.now() - prunedAt) < TRANSCRIPT_PRUNE_INTERVAL_MS) return;
    await writeFile(stamp, `${new Date().toISOString()}\n`, { mode: 0o600 });
    await this.prune();
  }

  /** Removes the least recently written files until the rest is within the limits. */
  async prune({ maxBytes, maxFiles } = RETENTION): Promise<void> {
    const newestFirst = (await this.#files()).sort((a, b) => b.writtenAt - a.writtenAt);
    const folders = new Set<string>();
    let bytes = 0;
    for (const [index, { path, size }] of newestFirst.entries()) {
      bytes += size;
      if (index < maxFiles && bytes <= maxBytes) continue;
      await rm(path, { force: true });
      folders.add(dirname(path));
    }
    for (const folder of folders) await rmdir(folder).catch(ifCode('ENOTEMPTY', 'EEXIST', 'ENOENT'));
  }

  /** Only files with our names, because the state directory may be a project (`--dir .`). */
  async #files(): Promise<StoredFile[]> {
    const namesIn = async (folder: string) => (await readdir(folder).catch(ifCode('ENOENT', 'ENOTDIR'))) ?? [];
    const files: StoredFile[] = [];
    for (const run of (await namesIn(this.#root)).filter(isRunFolder)) {
      for (const name of (await namesIn(join(this.#root, run))).filter(
        (one) => FILE.test(one) || one === TIMELINE_FILE,
      )) {
        const path = join(this.#root, run, name);
        const found = await lstat(path).catch(ifMissing);
        if (found !== undefined) files.push({ path, size: found.size, writtenAt: found.mtimeMs });
      }
    }
    return files;
  }
}
