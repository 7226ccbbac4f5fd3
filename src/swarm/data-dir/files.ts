import { closeSync, fstatSync, readFileSync, readSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { ifMissing, isCode, orElse } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { chmodSync, linkSync, mkdirSync, openSync, renameSync, rmSync, writeFileSync } from '#base/shell/files.ts';

// Claude Code's hooks and "raft-manager status" load this file: no schema library here.

/**
 * Writes a file so that readers see the old or the new one, never half of it, also after a power cut. A link in its
 * place is replaced, not followed.
 */
export function writeWhole(path: string, text: string | Uint8Array, mode: number): void {
  renameSync(writeDraft(path, text, mode), path);
}

/** Writes a file that is not there yet, whole or not at all; false when there is one. */
export function writeNew(path: string, text: string): boolean {
  const draft = writeDraft(path, text, 0o600);
  try {
    linkSync(draft, path);
    return true;
  } catch (error) {
    if (!isCode(error, 'EEXIST')) throw error;
    return false;
  } finally {
    rmSync(draft, { force: true });
  }
}

function writeDraft(path: string, text: string | Uint8Array, mode: number): string {
  const draft = `${path}.${process.pid}.draft`;
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  // Left by a process that was killed, or a link that a repository brought: never written through.
  rmSync(draft, { force: true });
  writeFileSync(draft, text, { mode, flag: 'wx', flush: true });
  chmodSync(draft, mode);
  return draft;
}

/** The text of a file; undefined when there is none. */
export function readIfThere(path: string): string | undefined {
  return orElse(() => readFileSync(path, 'utf8'), ifMissing);
}

/** The end of a file; empty when there is none. */
export function readTail(path: string, maxBytes: number): string {
  const file = orElse(() => openSync(path, 'r'), ifMissing);
  if (file === undefined) return '';
  try {
    const { size } = fstatSync(file);
    const tail = Buffer.alloc(Math.min(size, maxBytes));
    const read = readSync(file, tail, 0, tail.length, size - tail.length);
    return tail.toString('utf8', 0, read);
  } finally {
    closeSync(file);
  }
}

export function isMissing(error: unknown): boolean {
  return isCode(error, 'ENOENT');
}

/** The wall clock in ms at which a file was last written; 0 when there is none. */
export function modifiedAt(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

/** The value in a stored file; undefined for one that is not there, or was not written whole. */
export function readJson(path: string): unknown {
  return parseJson(readIfThere(path) ?? '', path);
}
