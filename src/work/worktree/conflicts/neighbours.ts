/**
 * The rule for changes to neighbouring lines, which git reports as a conflict. Such lines often depend on each other: a
 * setting belongs to the section above it, and a key may be there only once. They are therefore joined, or taken apart, only
 * in documentation and between whole tests, and only if every line stays below its headings.
 */

import { type Hunk, mergeLines, splitLines, type Texts } from '../../git/line-merge.ts';
import type { Merged, TreeMerger } from '../../git/tree-merger.ts';
import { isTestFile } from '../files/test-files.ts';
import { isDocumentPath } from './documents.ts';
import { findHeadings, hasWords } from './headings.ts';
import { isWholeTests } from './whole-tests.ts';

/** Resolves `merged`, the last merge of `merger`, if the rule allows that for all its conflicts. */
export async function joinNeighbours(merger: TreeMerger, merged: Merged): Promise<Merged> {
  const tree = 'conflicts' in merged && (await merger.resolveTexts(mergeIndependent));
  return tree ? { tree } : merged;
}

/** As `joinNeighbours`, but only if all conflicts are in documentation. */
export async function joinDocuments(merger: TreeMerger, merged: Merged): Promise<Merged> {
  return 'conflicts' in merged && merged.conflicts.every(isDocumentPath) ? joinNeighbours(merger, merged) : merged;
}

/**
 * As `mergeIndependent`, but our side may remove lines next to any change. This is only for moving a removal back to the work
 * that it undoes: the commits that it passes then have their lines as the last tree has them.
 */
export function mergeRemoval(path: string, texts: Texts): string | undefined {
  return mergeIndependent(path, texts, ({ added }) => added.start === added.end);
}

/**
 * Merges the texts of the file at `path`. Undefined unless the changes of the two sides are independent. `isFree` selects changes
 * of our side that may touch any other.
 */
export function mergeIndependent(path: string, texts: Texts, isFree?: (ours: Hunk) => boolean): string | undefined {
  const mayTouch = (...hunks: readonly Hunk[]): boolean =>
    isDocumentPath(path) || (isTestFile(path) && hunks.flatMap(Object.values).every(isWholeTests));
  const merged = mergeLines(texts, (our, their) => isFree?.(our) || mayTouch(our, their));
  if (merged === undefined) return undefined;
  const [base, ours, theirs] = [outline(path, texts.base), outline(path, texts.ours), outline(path, texts.theirs)];
  // A section or a test that both sides have added would be there twice.
  if (!ours.headings.intersection(theirs.headings).isSubsetOf(base.lines)) return undefined;
  const written = ours.lines.union(theirs.lines);
  const isInPlace = (text: string): boolean => outline(path, text).lines.isSubsetOf(written);
  if (isInPlace(merged)) return merged;
  // If we have added a section where they have added an entry, the entry comes first.
  const reversed = mergeLines({ ...texts, ours: texts.theirs, theirs: texts.ours }, mayTouch);
  return reversed !== undefined && isInPlace(reversed) ? reversed : undefined;
}

/** The lines of a text, each preceded by all its headings, and those of them that are the heading of another. */
function outline(path: string, text: string): Readonly<Record<'headings' | 'lines', ReadonlySet<string>>> {
  const lines = splitLines(text);
  const headings = findHeadings(path, lines);
  const full: string[] = [];
  for (const [at, line] of lines.entries())
    full.push(hasWords(line) ? `${full[headings[at] ?? at] ?? ''}\n${line.trim()}` : '');
  return {
    lines: new Set(full),
    headings: new Set(headings.flatMap((at) => (at === undefined ? [] : (full[at] ?? [])))),
  };
}
