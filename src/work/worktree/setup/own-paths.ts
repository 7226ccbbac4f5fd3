/**
 * Finds the paths of a checkout in the output of `setup`, and replaces them in a copy for another checkout. Python
 * environments and pnpm write them into scripts and settings. As in conda, only text is rewritten.
 */
import { createReadStream, lstatSync, readFileSync, readlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { rm, symlink, writeFile } from '#base/shell/files.ts';
import type { Worktree } from '../../git/place.ts';
import { wrapperDirectory } from '../../git/wrapper-path.ts';
import { canonical } from '../../sandbox/paths.ts';

/** The ends of the paths of a checkout and its slot. An end is the same in a URL, in quotes and through a link. */
export type Marks = readonly string[];

/** A larger file is searched as a stream, and is not rewritten. */
const MAX_TEXT_BYTES = 1024 * 1024;
/** Matches Python's bytecode cache. It has the path of its source, which the interpreter corrects at each import. */
const BYTECODE = /\/__pycache__\/[^/]+\.pyc$/;

export function marksOf({ path, slot }: Pick<Worktree, 'path' | 'slot'>): Marks {
  return [path, canonical(path), wrapperDirectory(slot)].map(
    (one) => /[\w.-]*(?:\/[\w.-]+){0,2}$/.exec(one)?.[0] ?? '',
  );
}

/** Whether a regular file or symbolic link has one of the marks, and whether `replaceMarks` would replace them all. */
export async function findMarks(file: string, marks: Marks): Promise<'none' | 'replaceable' | 'fixed'> {
  if (BYTECODE.test(file)) return 'none';
  const hasMark = (content: Buffer | string): boolean => marks.some((mark) => content.includes(mark));
  if (lstatSync(file).size > MAX_TEXT_BYTES) {
    let window = Buffer.alloc(0);
    for await (const chunk of createReadStream(file, { highWaterMark: MAX_TEXT_BYTES })) {
      window = Buffer.concat([window.subarray(-marks.join('').length), chunk]);
      if (hasMark(window)) return 'fixed';
    }
    return 'none';
  }
  const text = contentOf(file);
  if (!hasMark(text)) return 'none';
  return text.includes('\0') || hasMark(text.replace(patternOf(marks), '')) ? 'fixed' : 'replaceable';
}

/** Rewrites files for which `findMarks` has returned `replaceable`. */
export async function replaceMarks(
  files: readonly string[],
  { from, to }: Record<'from' | 'to', Marks>,
): Promise<void> {
  for (const file of files) {
    const stats = lstatSync(file);
    const text = contentOf(file).replace(patternOf(from), (mark) => to[from.indexOf(mark)] ?? mark);
    await rm(file);
    if (stats.isSymbolicLink()) await symlink(text, file);
    else await writeFile(file, text, { encoding: 'latin1', mode: stats.mode });
    // The bytecode of a module that is rewritten within a second, and keeps its size, would count as current.
    if (file.endsWith('.py')) await rm(join(dirname(file), '__pycache__'), { force: true, recursive: true });
  }
}

/** Matches a mark, unless it is the start of a longer name. */
function patternOf(marks: Marks): RegExp {
  return new RegExp(`(?:${marks.map(RegExp.escape).join('|')})(?![\\w.-])`, 'g');
}

/** The target of a link, or the bytes of a file as one character each. */
function contentOf(file: string): string {
  return lstatSync(file).isSymbolicLink() ? readlinkSync(file) : readFileSync(file, 'latin1');
}
