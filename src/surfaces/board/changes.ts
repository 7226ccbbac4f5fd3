import { parsePatch, type StructuredPatchHunk } from 'diff';
import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { currentReview, type DecidedTask } from '#views/approvals.ts';
import { reviewLimit } from '#views/evidence-text.ts';
import { type LookedAtTask, readLinesAt, readPatch } from '#work/worktree/diff/task-work.ts';
import { findingsOn } from './findings.ts';
import type { BaseFile, ChangedFile, ChangedLine, Changes, ReviewedChanges } from './task-wire.ts';

/** The limit across all files. A larger diff is better reviewed in an editor. */
const MAX_LINES = 20_000;
const MAX_FILES = 1_000;
/** The limit per file. Larger diffs are usually generated files or lock files. */
const MAX_FILE_LINES = 3_000;

/** Reads the current diff of a task. */
export async function readTaskChanges(
  task: LookedAtTask,
  repository: string | undefined,
  signal: AbortSignal,
): Promise<Changes> {
  const patch = await readPatch(task, repository, signal);
  return patch === undefined ? { base: null, files: [], isCut: false } : changesIn(patch.base, patch.text);
}

/** Reads the current diff of a task, with the findings of its reviews. */
export async function readReviewedChanges(
  task: LookedAtTask & DecidedTask,
  repository: string | undefined,
  signal: AbortSignal,
): Promise<ReviewedChanges> {
  const changes = await readTaskChanges(task, repository, signal);
  const latest = currentReview(task);
  return {
    ...changes,
    review:
      latest === undefined
        ? null
        : {
            verdict: latest.verdict,
            summary: latest.summary,
            commit: latest.commit,
            ...present({ limit: reviewLimit(latest) }),
          },
    findings: await findingsOn({ files: changes.files, repository, signal }, task.evidence?.reviews ?? [], latest),
  };
}

/**
 * Reads the context of a file whose hunks the diff shows. It comes from the base commit and never from the worktree, so it
 * has nothing that the task has written or linked to.
 *
 * @throws SwarmError WRONG_STATE if the diff has another base by now, or no such context.
 */
export async function readBaseFile(
  task: LookedAtTask,
  { base, path }: { readonly base: string; readonly path: string },
  source: { readonly repository: string | undefined; readonly signal: AbortSignal },
): Promise<BaseFile> {
  const changes = await readTaskChanges(task, source.repository, source.signal);
  if (changes.base !== base) throw new SwarmError('WRONG_STATE', 'the base of the diff has changed; reload the page');
  const file = changes.files.find((one) => one.path === path && one.hunks.length > 0);
  const lines = file && (await readLinesAt(source, { commit: base, path: file.was ?? path }));
  if (lines === undefined) throw new SwarmError('WRONG_STATE', `the diff has no unchanged lines of ${path}`);
  return { lines: lines.at(-1) === '' ? lines.slice(0, -1) : lines };
}

/** Parses the output of `git diff`. */
export function changesIn(base: string, text: string): Changes {
  const files: ChangedFile[] = [];
  let remainingLines = MAX_LINES;
  for (const part of splitByFile(text)) {
    if (files.length === MAX_FILES) return { base, files, isCut: true };
    const file = parseFile(part, Math.min(remainingLines, MAX_FILE_LINES));
    if (file === undefined) continue;
    remainingLines -= file.hunks.reduce((sum, { lines }) => sum + lines.length, 0);
    files.push(file);
  }
  return { base, files, isCut: false };
}

/** Splits a diff by file. A content line cannot be mistaken for a header, because it always has a prefix. */
function* splitByFile(text: string): Generator<string> {
  for (let at = text.startsWith('diff --git ') ? 0 : text.indexOf('\ndiff --git ') + 1; at < text.length;) {
    const next = text.indexOf('\ndiff --git ', at);
    const end = next === -1 ? text.length : next + 1;
    if (text.startsWith('diff --git ', at)) yield text.slice(at, end);
    at = end;
  }
}

function parseFile(part: string, remainingLines: number): ChangedFile | undefined {
  const begin = part.search(/^@@ /m);
  const body = begin === -1 ? '' : part.slice(begin);
  const [added, removed] = [/^\+/gm, /^-/gm].map((mark) => body.match(mark)?.length ?? 0);
  const isTooLarge = countLines(body) > remainingLines;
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
    hunks: patch.hunks.map((hunk, at) => ({ header: headers[at] ?? '', lines: changedLines(hunk) })),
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

/** Strips the prefix of `a/path` or `b/path`. Returns undefined if the file is absent on that side. */
function nameOf(name: string | undefined): string | undefined {
  return name === undefined || name === '/dev/null' ? undefined : name.slice(2);
}

function changedLines({ lines, newStart, oldStart }: StructuredPatchHunk): readonly ChangedLine[] {
  let [from, to] = [oldStart, newStart];
  const changed: ChangedLine[] = [];
  for (const line of lines) {
    const text = line.slice(1);
    if (line.startsWith('+')) changed.push({ kind: '+', from: null, to: to++, text });
    else if (line.startsWith('-')) changed.push({ kind: '-', from: from++, to: null, text });
    // A backslash starts the "No newline at end of file" marker. With `diff.suppressBlankEmpty`, a blank line has no prefix.
    else if (!line.startsWith('\\')) changed.push({ kind: ' ', from: from++, to: to++, text });
  }
  return changed;
}
