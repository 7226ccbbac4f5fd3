/** Checks a task's commit before it is pushed or submitted. */

import { DEFAULT_MAX_FILE_BYTES } from '#base/limits/tasks.ts';
import type { Commit } from '../../git/commits.ts';
import { type Change, isFile, Objects } from '../../git/objects.ts';
import { isOmitted, type OmittedPaths, omittedPaths, withoutChanged } from '../../git/omitted-paths.ts';
import { commitOf } from '../../git/place.ts';
import { findUnfiltered } from '../../git/unfiltered.ts';
import { readAllCommits, squashCommits } from '../../worktree/commit/own-commits.ts';
import { isDependencyPath, isInOneOf, markedFolders } from '../../worktree/files/dependency-folders.ts';
import { existsElsewhere } from '../../worktree/files/local-commits.ts';
import { readAttribution } from '../../worktree/files/provenance.ts';
import type { TaskWorktree } from '../../worktree/open/worktree.ts';
import { type Described, type Finding, Inspector } from './inspector.ts';
import { type Handover, readKnownSecrets } from './known-secrets.ts';

export interface ScreenOptions {
  /** The tip of the task's branch. */
  readonly commit: string;
  /** The commit after which the task's own work begins. See `ownStart`. */
  readonly start: string;
  /** The task's `WorktreeSpec.base`. */
  readonly base: string;
  readonly maxFileBytes?: number | undefined;
  /** The path of the task list that the task must not edit. See `protectedListOf`. */
  readonly taskList?: string | undefined;
  /** A commit that a user has approved. The approval covers the same content at the same path. */
  readonly approvedCommit?: string | undefined;
  /** The task and the environment from which it has its secrets. Default: no task, and that of this process. */
  readonly handover?: Handover;
  readonly signal?: AbortSignal | undefined;
}

export interface Screened {
  /** The tip of the task's branch after screening. It has the same files and message as the original tip. */
  readonly commit: string;
  /** The findings in the files and message of `commit` that no user has approved. */
  readonly findings: readonly Finding[];
  /** The findings that `commit` has too, and that a user has approved. Absent if there is no approved commit to compare. */
  readonly approved?: readonly Finding[];
  /** The findings that only earlier commits of the branch had. Squashing has removed them from the history. */
  readonly removed: readonly Described[];
}

/**
 * Finds content that a task adds and that must not land. Squashes the commits of the task's branch that have such
 * content where the tip does not.
 *
 * @throws SwarmError as `runGit` does.
 */
export async function screenCommit(worktree: TaskWorktree, options: ScreenOptions): Promise<Screened> {
  const { approvedCommit, base, commit, signal, start } = options;
  const { place } = worktree;
  const objects = new Objects(place, signal);
  const known = [...new Set([start, base, place.head ?? start])];
  const omitted = await omittedPaths(place.repository);
  const [inspector, changes, commits] = await Promise.all([
    openInspector(worktree, objects, { ...options, known }),
    changesToInspect(objects, omitted, options),
    readAllCommits(worktree, [commit, '--not', ...known]),
  ]);
  const message = commits.at(-1)?.message ?? '';
  const present = [...(await inspector.files(commit, changes)), ...(await inspector.message(message))];

  const tainted = await taintedCommits(worktree, commits, { inspector, objects, present });
  const from = [...tainted.keys()];
  const tip = from.length === 0 ? commit : await squashCommits(worktree, commits, { from, signal });
  const screened = { commit: tip, removed: [...tainted.values()].flat() };

  const approved = present.length > 0 && approvedCommit !== undefined && (await commitOf(place, approvedCommit));
  if (!approved) return { ...screened, findings: present };
  const paths = new Set(present.map(({ path }) => path));
  const [then] = await readAllCommits(worktree, ['--max-count=1', approved]);
  const relevant = (await objects.changes(start, approved)).filter((one) => paths.has(one.path) || !isFile(one));
  const covered = [...(await inspector.files(approved, relevant)), ...(await inspector.message(then?.message ?? ''))];
  const findings = without(present, covered);
  return { ...screened, findings, approved: without(present, findings) };
}

/** The inspector for a task's content. What the `known` commits contain is not the task's. */
export async function openInspector(
  worktree: TaskWorktree,
  objects: Objects,
  options: Omit<ScreenOptions, 'commit'> & { readonly known: readonly string[] },
): Promise<Inspector> {
  const { known, maxFileBytes = DEFAULT_MAX_FILE_BYTES, signal, start, taskList } = options;
  const { handover = { environment: process.env, tasks: [] } } = options;
  return new Inspector({
    ...{ known, maxFileBytes, objects, taskList },
    secrets: await readKnownSecrets(worktree.place.repository, handover, signal),
    isAvailable: ({ id, path }) => existsElsewhere(worktree, path, id),
    findUnfiltered: (versions) => findUnfiltered(worktree, versions, start),
  });
}

/**
 * The changes from `start` to `commit`, without the omitted files that a merge of the base has brought. Those are not
 * the task's, and reading them would need a download.
 */
async function changesToInspect(
  objects: Objects,
  omitted: OmittedPaths,
  { base, commit, start }: ScreenOptions,
): Promise<readonly Change[]> {
  const changes = await objects.changes(start, commit);
  if (omitted.size === 0) return changes;
  const asInBase = withoutChanged(omitted, await objects.changes(base, commit));
  return changes.filter(({ path }) => !isOmitted(asInBase, path));
}

interface Tip {
  readonly inspector: Inspector;
  readonly objects: Objects;
  /** The findings in the files and message of the tip. */
  readonly present: readonly Finding[];
}

/** The commits before the tip that have findings, or files that are not the agent's, which the tip does not have. */
async function taintedCommits(
  worktree: TaskWorktree,
  commits: readonly Commit[],
  { inspector, objects, present }: Tip,
): Promise<ReadonlyMap<Commit, readonly Described[]>> {
  const tainted = new Map<Commit, readonly Described[]>();
  const [earlier, tip] = [commits.slice(0, -1), commits.at(-1)];
  if (earlier.length === 0 || tip === undefined) return tainted;
  const [added, entries, attributionOf] = await Promise.all([
    objects.changesOf(earlier.map(({ id }) => id)),
    objects.tree(tip.id),
    readAttribution(worktree),
  ]);
  const kept = new Set(entries.map(({ path }) => path));
  for (const one of earlier) {
    const changes = added.get(one.id) ?? [];
    const dropped = changes
      .filter(({ before, path }) => before.length === 0 && !kept.has(path))
      .map(({ path }) => path);
    const marked = markedFolders(dropped, kept);
    const stray = dropped
      .filter((path) => isDependencyPath(path) || isInOneOf(marked, path) || attributionOf(path).writer !== 'agent')
      .map((path) => ({ path, kind: 'a file that is never committed' }));
    // Installed packages are too many to search, and a commit with stray files is squashed anyway.
    const gone =
      stray.length > 0
        ? stray
        : without([...(await inspector.files(one.id, changes)), ...(await inspector.message(one.message))], present);
    if (gone.length > 0) tainted.set(one, gone);
  }
  return tainted;
}

function without(findings: readonly Finding[], others: readonly Finding[]): readonly Finding[] {
  const keyOf = ({ path, rule, value }: Finding): string => `${rule}\0${path ?? ''}\0${value}`;
  const keys = new Set(others.map(keyOf));
  return findings.filter((finding) => !keys.has(keyOf(finding)));
}
