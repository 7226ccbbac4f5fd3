/**
 * Files with the output of commands that is too long to quote. The shortened output names its file in a *reference* line,
 * which travels with it through the log and into prompts. That line is written and read here alone.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { ifSwarmError, isSystemError, orElse } from '../errors/errors.ts';
import { KIB } from '../limits/units.ts';
import { mkdirSync, rmSync, writeFileSync } from '../shell/files.ts';
import { OutputTail } from '../shell/output.ts';
import { clip } from '../values/text.ts';
import { trustFolder } from './user-folder.ts';

/** What a file keeps of each end of an output. The search tools of agents skip much larger files. */
const MAX_END_CHARS = 768 * KIB;
/** The number and the age of the files that are kept. Saving a file removes the others. */
const MAX_FILES = 100;
const MAX_AGE_MS = 7 * 24 * 60 * 60 * 1000;

const REFERENCE = /^\[more output: .*\/([\da-f]{16}\.txt)\]$/gm;

/** The beginning and the end of a stream, as far as a file keeps them. */
export class OutputEnds {
  #head = '';
  readonly #tail = new OutputTail(MAX_END_CHARS);
  /** The length of the whole stream. */
  length = 0;

  add(text: string): void {
    const head = clip(text, Math.max(0, MAX_END_CHARS - this.length));
    this.#head += head;
    this.#tail.add(text.slice(head.length));
    this.length += text.length;
  }

  get text(): string {
    return this.#head + this.#tail.text;
  }
}

/** Saves `text` in the user's state directory, and returns the reference line. */
export function saveOutput(text: string): string {
  return referenceTo(() => write(pathOf(`${randomBytes(8).toString('hex')}.txt`), text));
}

/** Makes the references in output from another machine valid here, by saving that output itself in place of their files. */
export function adoptOutput(output: string): string {
  return relocateOutput(output, (path) => (existsSync(path) ? path : write(path, withoutOutputReferences(output))));
}

/**
 * Points each reference in `text` to the path that `move` returns for the saved file. Any program can print such a line,
 * so only its random file name is used.
 */
export function relocateOutput(text: string, move: (path: string) => string): string {
  return text.replaceAll(REFERENCE, (_line, name: string) => referenceTo(() => move(pathOf(name))));
}

/** Removes the reference lines from `text`, for a reader who cannot open the files. */
export function withoutOutputReferences(text: string): string {
  return text.replaceAll(REFERENCE, '');
}

/** The line for the file that `create` returns. A full disk or a missing file must not hide the failure that is reported. */
function referenceTo(create: () => string): string {
  const path = orElse(create, (error) => (isSystemError(error) ? undefined : ifSwarmError(error)));
  return `[more output: ${path ?? 'not available on this machine'}]`;
}

function pathOf(name = ''): string {
  return join(trustFolder(process.env), 'output', name);
}

function write(path: string, text: string): string {
  mkdirSync(pathOf(), { recursive: true, mode: 0o700 });
  const newestFirst = readdirSync(pathOf())
    .map((name) => ({ name, time: statSync(pathOf(name), { throwIfNoEntry: false })?.mtimeMs ?? 0 }))
    .sort((a, b) => b.time - a.time);
  for (const [at, { name, time }] of newestFirst.entries()) {
    if (at + 1 >= MAX_FILES || time < Date.now() - MAX_AGE_MS) rmSync(pathOf(name), { force: true });
  }
  writeFileSync(path, text, { mode: 0o600 });
  return path;
}
