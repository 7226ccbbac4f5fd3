/** Tells by content whether work that a branch once had is gone from it. A squash or a rebase changes only the commits. */

import { ifGitRefuses } from '#base/shell/git.ts';
import { asLines } from '#base/values/text.ts';
import { type Entry, isFile, isPresent, Objects } from '../../git/objects.ts';
import type { RunPlace } from '../../git/place.ts';
import { readLog } from '../record/task-commits.ts';

/** Larger files are compared by their ids. */
const MAX_TEXT_BYTES = 1024 * 1024;

/** The change of one file. A side is undefined if it lacks the file. */
interface Edit {
  readonly path: string;
  readonly before: Entry | undefined;
  readonly after: Entry | undefined;
}

type ReadLines = (file: Entry | undefined) => readonly string[];

/**
 * The keys of `work` whose change is gone from the commit `tip`, which must have had it. Each key has its commits, oldest
 * first. A change is gone if every place that it touched is as it was before, and its lines have not moved to another file.
 * In doubt it is not gone: after a later edit of its lines, a partial revert, or if git lacks one of its commits.
 */
export async function findGoneWork<Key>(
  place: Pick<RunPlace, 'repository'>,
  work: ReadonlyMap<Key, readonly string[]>,
  tip: string,
): Promise<ReadonlySet<Key>> {
  return new Set(work.size === 0 ? [] : await listGoneWork(place, work, tip).catch(ifGitRefuses));
}

async function listGoneWork<Key>(
  place: Pick<RunPlace, 'repository'>,
  work: ReadonlyMap<Key, readonly string[]>,
  tip: string,
): Promise<readonly Key[]> {
  const objects = new Objects(place, undefined);
  const log = await readLog(place, ['--no-walk', '--ignore-missing', '--stdin'], asLines([...work.values()].flat()));
  const parents = new Map(log.flatMap(({ id, parents: [first] }) => (first === undefined ? [] : [[id, first]])));
  const edits = await readEdits(objects, [...parents]);
  const now = new Map((await objects.tree(tip)).map((entry) => [entry.path, entry]));
  const files = [...edits.values()].flat().flatMap(({ after, before, path }) => [before, after, now.get(path)]);
  const linesOf = await readLines(objects, files);
  const authors = indexAuthors(edits, linesOf);

  const undone = [...work].flatMap(([key, commits]) => {
    const base = parents.get(commits[0] ?? '');
    if (base === undefined || !commits.every((commit) => parents.has(commit))) return [];
    // Other work may have been added next to this one, or may have been removed with it.
    const ownLines = (path: string, file: Entry | undefined): readonly string[] =>
      linesOf(file).filter((line) => (authors.get(`${path}\0${line}`) ?? []).every((id) => commits.includes(id)));
    const total = combine(commits.flatMap((commit) => edits.get(commit) ?? []));
    const verdicts = total.map((edit) => isUndone(edit, now.get(edit.path), (file) => ownLines(edit.path, file)));
    if (!verdicts.includes(true) || verdicts.includes(false)) return [];
    const [before, after] = (['before', 'after'] as const).map((side) =>
      total.flatMap((edit) => ownLines(edit.path, edit[side])),
    );
    return { key, base, added: surplus(after ?? [], before ?? []) };
  });
  if (undone.length === 0) return [];

  // These edits lead from `tip` back to a base, so their `before` is the file of `tip`.
  const since = await readEdits(objects, [...new Map(undone.map(({ base }) => [base, tip]))]);
  const changed = [...since.values()].flat().flatMap(({ after, before }) => [before, after]);
  const laterLinesOf = await readLines(objects, changed);
  const gone = undone.filter(({ added, base }) => {
    const appeared = (since.get(base) ?? []).flatMap(({ after, before, path }) =>
      surplus(laterLinesOf(before), laterLinesOf(after)).filter((line) => !authors.has(`${path}\0${line}`)),
    );
    const found = new Set(appeared.map(wordsOf));
    return added.length === 0 || 2 * added.filter((line) => found.has(wordsOf(line))).length < added.length;
  });
  return gone.map(({ key }) => key);
}

/** Whether the file, which is `now`, lacks `edit`. Undefined if the edit has no lines by which to tell. */
function isUndone({ after, before }: Edit, now: Entry | undefined, linesOf: ReadLines): boolean | undefined {
  if (isSame(before, after)) return undefined;
  if (isSame(now, before) || isSame(now, after)) return isSame(now, before);
  if (now === undefined) return surplus(linesOf(after), linesOf(before)).length > 0 || undefined;
  // Pairs of neighbouring lines tell a removed line from a replaced one: only a removal joins its neighbours again.
  const pairsOf = (file: Entry | undefined): readonly string[] =>
    [...linesOf(file), ''].map((line, at, lines) => `${lines[at - 1] ?? ''}\n${line}`);
  const [old, edited, current] = [pairsOf(before), pairsOf(after), pairsOf(now)];
  const touched = new Set([...surplus(old, edited), ...surplus(edited, old)]);
  if (touched.size === 0) return undefined;
  return ![...surplus(old, current), ...surplus(current, old)].some((pair) => touched.has(pair));
}

function isSame(one: Entry | undefined, other: Entry | undefined): boolean {
  return one?.id === other?.id && one?.mode === other?.mode;
}

/** One edit for each file, from its first version to its last. */
function combine(edits: readonly Edit[]): readonly Edit[] {
  const total = new Map<string, Edit>();
  for (const edit of edits) total.set(edit.path, { ...edit, before: (total.get(edit.path) ?? edit).before });
  return [...total.values()];
}

/** The commits that have added or removed a line, by its path and text, which NUL separates. */
function indexAuthors(edits: ReadonlyMap<string, readonly Edit[]>, linesOf: ReadLines): ReadonlyMap<string, string[]> {
  const authors = new Map<string, string[]>();
  for (const [commit, own] of edits) {
    for (const { after, before, path } of own) {
      const [old, edited] = [linesOf(before), linesOf(after)];
      for (const line of new Set([...surplus(old, edited), ...surplus(edited, old)]))
        authors.set(`${path}\0${line}`, [...(authors.get(`${path}\0${line}`) ?? []), commit]);
    }
  }
  return authors;
}

/** The edits that lead to each commit from the one that it is paired with. */
async function readEdits(
  objects: Objects,
  pairs: readonly (readonly [commit: string, from: string])[],
): Promise<ReadonlyMap<string, readonly Edit[]>> {
  const changes = await objects.changesOf(pairs.map((pair) => pair.join(' ')));
  const editsOf = (commit: string): readonly Edit[] =>
    (changes.get(commit) ?? []).map(({ before: [before], ...file }) => ({
      path: file.path,
      before,
      after: isPresent(file) ? file : undefined,
    }));
  return new Map(pairs.map(([commit]) => [commit, editsOf(commit)]));
}

/** Reads the lines of `files` that have a word, without white space. A link or a large file has its id as its line. */
async function readLines(objects: Objects, files: readonly (Entry | undefined)[]): Promise<ReadLines> {
  const ids = files.flatMap((file) => (file !== undefined && isFile(file) ? file.id : []));
  const texts = new Map<string, readonly string[]>();
  for await (const [id, text] of objects.texts(ids, MAX_TEXT_BYTES)) {
    const lines = text.split('\n').flatMap((line) => (wordsOf(line) === '' ? [] : line.replace(/\s+/g, '')));
    texts.set(id, lines);
  }
  return (file) => (file === undefined ? [] : (texts.get(file.id) ?? [file.id]));
}

/** The letters and digits of a line, which a formatter leaves alone. */
function wordsOf(line: string): string {
  return line.replace(/[^\p{L}\p{N}]+/gu, '');
}

/** The elements of `values` that remain after each of `others` has cancelled an equal one. */
function surplus(values: readonly string[], others: readonly string[]): readonly string[] {
  const counts = new Map<string, number>();
  for (const value of others) counts.set(value, (counts.get(value) ?? 0) + 1);
  return values.filter((value) => {
    const count = counts.get(value) ?? 0;
    counts.set(value, count - 1);
    return count <= 0;
  });
}
