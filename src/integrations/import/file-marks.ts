/** Marks items as done in the file that lists them. */
import { closeSync, fstatSync, readFileSync, statSync, writeSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { externalError, ifCode, orElse, SwarmError } from '#base/errors/errors.ts';
import { encodeLike } from '#base/shell/encoding.ts';
import { openSync, rmSync } from '#base/shell/files.ts';
import { decodeSourceFile, fileTooLarge, type SourceFile } from '#base/shell/text-file.ts';
import { writeWhole } from '#swarm/data-dir/files.ts';
import type { Marker, TextEdit } from './source.ts';
import type { WriteBack } from './write-back.ts';

/** An editor that saves by replacing the file can discard the change, so it is written again, up to this limit. */
const MAX_WRITES = 5;

/**
 * Applies the edits of `marker` to a file, and preserves all other bytes. An edit that keeps the size of the file is
 * written in place, so that concurrent edits are preserved too. `action` describes it in messages: `checked off`.
 */
export function fileWriter(source: SourceFile, marker: Marker, action: string): WriteBack {
  return async (key, { id, title }) => {
    for (let writes = 0; ; writes += 1) {
      if (!edit(source, (text) => marker(text, { key, title }))) {
        return writes === 0 ? undefined : `${id} completed; ${action} in ${source.file}`;
      }
      if (writes === MAX_WRITES) {
        throw externalError('contention', `cannot update ${source.file}: another program keeps overwriting it`);
      }
    }
  };
}

/** Task Master takes over a lock that is older than 10 s. */
const LOCK_TIMEOUT_MS = 12_000;
const LOCK_POLL_MS = 50;

/** Calls `writeBack` while holding `FILE.lock`, which other programs create exclusively before they replace the file. */
export function withLockFile({ cwd, file }: SourceFile, writeBack: WriteBack, timeoutMs = LOCK_TIMEOUT_MS): WriteBack {
  const lock = `${resolve(cwd, file)}.lock`;
  // All items share the time, so that an abandoned lock is waited for only once.
  let deadline: number | undefined;
  return async (key, task) => {
    deadline ??= performance.now() + timeoutMs;
    const tryLock = (): number | undefined => orElse(() => openSync(lock, 'wx'), ifCode('EEXIST'));
    let held = tryLock();
    for (; held === undefined; held = tryLock()) {
      if (performance.now() >= deadline) {
        throw externalError('contention', `${file}.lock exists; remove it if no program is writing ${file}`);
      }
      await delay(LOCK_POLL_MS);
    }
    deadline = undefined;
    closeSync(held);
    return writeBack(key, task).finally(() => rmSync(lock, { force: true }));
  };
}

/** Returns false if no edit was needed. After true, the caller must check that the edit has taken effect. */
function edit(source: SourceFile, editOf: (text: string) => TextEdit | undefined): boolean {
  const path = resolve(source.cwd, source.file);
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) {
    throw new SwarmError('BAD_INPUT', `cannot update ${source.file}: it is missing or not a regular file`);
  }
  const file = openSync(path, 'r+');
  try {
    const { mode, size } = fstatSync(file);
    if (size > source.maxBytes) throw fileTooLarge(source);
    const bytes = readFileSync(file);
    const text = decodeSourceFile(source.file, bytes);
    const change = editOf(text);
    if (change === undefined) return false;
    // Parsing takes long enough for another program to save the file.
    if (!readFileSync(path).equals(bytes)) return true;
    const head = text.slice(0, change.at);
    const edited = encodeLike(bytes, head + change.text + text.slice(change.at + change.length));
    const [start, end] = [encodeLike(bytes, head).length, encodeLike(bytes, head + change.text).length];
    if (edited.length === bytes.length) writeSync(file, edited, start, end - start, start);
    else writeWhole(path, edited, mode & 0o777);
    return true;
  } finally {
    closeSync(file);
  }
}
