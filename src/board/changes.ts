import { parsePatch, type StructuredPatchHunk } from 'diff';
import { type LookedAtTask, readPatch } from '../workspace/task-work.ts';
import type { ChangedFile, ChangedLine, Changes } from './wire.ts';

/** Of all files together. A person who reviews more opens an editor. */
const MAX_LINES = 20_000;
const MAX_FILES = 1_000;
/** Of one file: beyond it there are generated files and lock files. */
const MAX_FILE_LINES = 3_000;

/** What a task has changed so far. */
export async function readTaskChanges(
  task: LookedAtTask,
  repository: string | undefined,
  signal: AbortSignal,
): Promise<Changes> {
  const patch = await readPatch(task, repository, signal);
  return patch === undefined ? { base: null, files: [], isCut: false } : changesIn(patch.base, patch.text);
}

/** `text`: as `git diff` prints it. */
export function changesIn(base: string, text: string): Changes {
  const files: ChangedFile[] = [];
  let room = MAX_LINES;
  for (const part of partsOf(text)) {
    if (files.length === MAX_FILES) return { base, files, isCut: true };
    const file = fileIn(part, Math.min(room, MAX_FILE_LINES));
    if (file === undefined) continue;
    room -= file.hunks.reduce((sum, { lines }) => sum + lines.length, 0);
    files.push(file);
  }
  return { base, files, isCut: false };
}

/** One file each. No line of a file begins like the header: all have a mark in front. */
function* partsOf(text: string): Generator<string> {
  for (let at = text.startsWith('diff --git ') ? 0 : text.indexOf('\ndiff --git ') + 1; at < text.length; ) {
    const next = text.indexOf('\ndiff --git ', at);
    const end = next === -1 ? text.length : next + 1;
    if (text.startsWith('diff --git ', at)) yield text.slice(at, end);
    at = end;
  }
}

function fileIn(part: string, room: number): ChangedFile | undefined {
  const begin = part.search(/^@@ /m);
  const body = begin === -1 ? '' : part.slice(begin);
  const [added, removed] = [/^\+/gm, /^-/gm].map((mark) => body.match(mark)?.length ?? 0);
  const isTooLarge = countLines(body) > room;
  const [patch] = parsePatch(isTooLarge ? part.slice(0, begin) : part);
  if (patch === undefined) return undefined;
  const [before, after] = [nameOf(patch.oldFileName), nameOf(patch.newFileName)];
  const path = after ?? before;
  if (path === undefined) return undefined;
  const headers = body.match(/^@@ .*$/gm) ?? [];
  return {
    path,
    was: before !== undefined && before !== path ? before : null,
    added: added ?? 0,
    removed: removed ?? 0,
    hunks: patch.hunks.map((hunk, at) => ({ header: headers[at] ?? '', lines: linesOf(hunk) })),
    omitted: omissionOf(patch, isTooLarge),
  };
}

function omissionOf({ hunks, isBinary }: ReturnType<typeof parsePatch>[0], isTooLarge: boolean): string | null {
  if (isTooLarge) return 'diff too large to display';
  if (isBinary) return 'binary';
  return hunks.length === 0 ? 'no content changes' : null;
}

function countLines(text: string): number {
  let count = 0;
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) count += 1;
  return count;
}

/** Of `a/path` or `b/path`; undefined for a file that is not there. */
function nameOf(name: string | undefined): string | undefined {
  return name === undefined || name === '/dev/null' ? undefined : name.slice(2);
}

function linesOf({ lines, newStart, oldStart }: StructuredPatchHunk): readonly ChangedLine[] {
  let [from, to] = [oldStart, newStart];
  const changed: ChangedLine[] = [];
  for (const line of lines) {
    const text = line.slice(1);
    if (line.startsWith('+')) changed.push({ kind: '+', from: null, to: to++, text });
    else if (line.startsWith('-')) changed.push({ kind: '-', from: from++, to: null, text });
    // The others say that there is no newline at the end.
    else if (line.startsWith(' ')) changed.push({ kind: ' ', from: from++, to: to++, text });
  }
  return changed;
}
