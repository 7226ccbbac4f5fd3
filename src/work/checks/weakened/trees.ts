/** The files before and after the work on a task. They are read from git on demand, and never executed. */
import { posix } from 'node:path';
import { withParents } from '#base/values/relative-path.ts';
import { type Entry, isFile, LINK_MODE, normalizeBlobText, Objects } from '../../git/objects.ts';
import { isOmitted, type OmittedPaths, withoutChanged } from '../../git/omitted-paths.ts';
import type { RunPlace } from '../../git/place.ts';

/** The regular files of one commit. */
export interface Tree {
  /** The paths of all files, relative to the top of the repository. */
  paths(): Promise<ReadonlySet<string>>;
  /** The text with LF line endings and no byte order mark. Undefined if the file is missing or over 1 MiB. */
  read(path: string): Promise<string | undefined>;
  /** Prepares `read` for many files with a constant number of git calls. */
  load(paths: readonly string[]): Promise<void>;
}

export interface Comparison {
  readonly before: Tree;
  readonly after: Tree;
  /** Paths that were added, modified or deleted. */
  readonly changed: ReadonlySet<string>;
  /** Both versions of the changed files that `accept` selects. Files over 1 MiB are left out. */
  changes(accept: (path: string) => boolean): Promise<readonly FileChange[]>;
  /** The new path of each file that git finds to be renamed, by its former path. */
  renames(): Promise<ReadonlyMap<string, string>>;
}

/** The text of a changed file before and after the change. A version is undefined where the file does not exist. */
export interface FileChange {
  readonly path: string;
  readonly before: string | undefined;
  readonly after: string | undefined;
}

/** The size of the largest file that is read. Larger files are not written by hand. */
const MAX_FILE_BYTES = 1024 * 1024;

/**
 * Compares two commits or trees, without the `omitted` paths in which they are equal.
 *
 * @throws SwarmError BAD_INPUT if git cannot read them.
 */
export async function compareTrees(
  place: Pick<RunPlace, 'repository'>,
  { from, to }: { readonly from: string; readonly to: string },
  omitted: OmittedPaths = new Set(),
): Promise<Comparison> {
  const objects = new Objects(place, undefined);
  const blobs = new Blobs(objects);
  const changes = (await objects.changes(from, to)).map((change) => ({
    path: change.path,
    before: change.before.find(isFile)?.id,
    after: isFile(change) ? change.id : undefined,
  }));
  const unread = withoutChanged(omitted, changes);
  const oldIds = once(async () => idsByPath((await objects.tree(from)).filter(({ path }) => !isOmitted(unread, path))));
  const newIds = once(async () => {
    const ids = new Map(await oldIds());
    for (const { path, after } of changes) {
      if (after === undefined) ids.delete(path);
      else ids.set(path, after);
    }
    return ids;
  });
  return {
    before: treeOf(oldIds, blobs),
    after: treeOf(newIds, blobs),
    changed: new Set(changes.filter(({ before, after }) => before !== after).map(({ path }) => path)),
    async changes(accept) {
      const selected = changes.filter(({ path, before, after }) => before !== after && accept(path));
      await blobs.load(selected.flatMap(({ before, after }) => [before, after]));
      return selected
        .filter(({ before, after }) => [before, after].every((id) => id === undefined || blobs.text(id) !== undefined))
        .map(({ path, before, after }) => ({ path, before: blobs.text(before), after: blobs.text(after) }));
    },
    renames: once(async () => {
      const pairs = (await objects.changesWithRenames(from, to)).map(
        ({ before, path }) => [before[0]?.path ?? path, path] as const,
      );
      return new Map(pairs.filter(([former, path]) => former !== path));
    }),
  };
}

/**
 * Compares two commits as a program sees their files: a path may lead through one symbolic link, and a change of a mode, a link
 * or a submodule counts. Files are also read in `omitted` paths, but links there are followed only if their path is hidden.
 */
export async function compareLinkedTrees(
  place: Pick<RunPlace, 'repository'>,
  { from, to }: { readonly from: string; readonly to: string },
  omitted: OmittedPaths,
): Promise<Pick<Comparison, 'after' | 'before' | 'changed'>> {
  const objects = new Objects(place, undefined);
  const blobs = new Blobs(objects);
  const list = async (commit: string): Promise<ReadonlyMap<string, Entry>> => {
    const entries = await objects.tree(commit);
    const links = entries.filter(
      ({ mode, path }) => mode === LINK_MODE && (/(^|\/)\./.test(path) || !isOmitted(omitted, path)),
    );
    await blobs.load(links.map(({ id }) => id));
    const byTarget = new Map<string, readonly string[]>();
    for (const { id, path } of links) {
      const target = posix.join(path, '..', blobs.text(id) ?? '').replace(/\/$/, '');
      byTarget.set(target, [...(byTarget.get(target) ?? []), path]);
    }
    const linked = (links.length === 0 ? [] : entries).flatMap((entry) =>
      withParents(entry.path).flatMap(
        (target) =>
          byTarget.get(target)?.map((link) => ({ ...entry, path: link + entry.path.slice(target.length) })) ?? [],
      ),
    );
    return new Map([...entries, ...linked].map((entry) => [entry.path, entry]));
  };
  const [was, is] = [await list(from), await list(to)];
  const differs = (path: string) =>
    was.get(path)?.id !== is.get(path)?.id || was.get(path)?.mode !== is.get(path)?.mode;
  const tree = (entries: typeof was): Tree =>
    treeOf(
      once(async () => idsByPath([...entries.values()])),
      blobs,
    );
  return { before: tree(was), after: tree(is), changed: new Set([...was.keys(), ...is.keys()].filter(differs)) };
}

function idsByPath(entries: readonly Entry[]): ReadonlyMap<string, string> {
  return new Map(entries.filter(isFile).map(({ path, id }) => [path, id]));
}

function treeOf(ids: () => Promise<ReadonlyMap<string, string>>, blobs: Blobs): Tree {
  return {
    paths: once(async () => new Set((await ids()).keys())),
    async read(path) {
      const id = (await ids()).get(path);
      await blobs.load([id]);
      return blobs.text(id);
    },
    async load(paths) {
      const known = await ids();
      await blobs.load(paths.map((path) => known.get(path)));
    },
  };
}

/** A cache that both trees share, so that an unchanged file is read once. */
class Blobs {
  readonly #objects: Objects;
  readonly #texts = new Map<string, string | undefined>();

  constructor(objects: Objects) {
    this.#objects = objects;
  }

  async load(ids: readonly (string | undefined)[]): Promise<void> {
    const missing = ids.filter((id): id is string => id !== undefined && !this.#texts.has(id));
    for await (const [id, text] of this.#objects.texts(missing, MAX_FILE_BYTES)) {
      this.#texts.set(id, normalizeBlobText(text));
    }
    for (const id of missing) if (!this.#texts.has(id)) this.#texts.set(id, undefined);
  }

  text(id: string | undefined): string | undefined {
    return id === undefined ? undefined : this.#texts.get(id);
  }
}

function once<T>(make: () => Promise<T>): () => Promise<T> {
  let value: Promise<T> | undefined;
  return () => {
    value ??= make();
    return value;
  };
}
