/** Checks a task's commit before it is pushed or submitted. */
import { existsElsewhere } from '../local-commits.ts';
import { type Commit, readAllCommits, squashCommits } from '../own-commits.ts';
import { commitOf } from '../place.ts';
import type { TaskWorktree } from '../worktree.ts';
import { type Finding, Inspector } from './inspector.ts';
import { isFile, Objects } from './objects.ts';
import { readUserSecrets } from './user-secrets.ts';

/** Several times a large lock file, and far below the 100 MiB that GitHub accepts. */
const DEFAULT_MAX_FILE_BYTES = 10 * 1024 * 1024;

export interface ScreenOptions {
  /** The tip of the task's branch. */
  readonly commit: string;
  /** See `ownStart`. */
  readonly start: string;
  /** The task's `WorktreeSpec.base`. */
  readonly base: string;
  readonly maxFileBytes?: number | undefined;
  /** A commit that a user has approved. The approval covers the same content at the same path. */
  readonly approvedCommit?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface Screened {
  /** The tip of the task's branch. It has the same files and message as before. */
  readonly commit: string;
  /** What its files and message contain without approval. */
  readonly findings: readonly Finding[];
  /** What only its earlier commits contained. They were squashed, so it is gone from the history. */
  readonly removed: readonly Finding[];
}

/**
 * Finds what a task adds that must not land, and removes from its branch the commits that contain more of it than the tip.
 *
 * @throws SwarmError as `runGit` does.
 */
export async function screenCommit(worktree: TaskWorktree, options: ScreenOptions): Promise<Screened> {
  const { approvedCommit, base, commit, maxFileBytes = DEFAULT_MAX_FILE_BYTES, signal, start } = options;
  const { place } = worktree;
  const objects = new Objects(place, signal);
  const known = [...new Set([start, base, place.head ?? start])];
  const [secrets, changes, commits] = await Promise.all([
    readUserSecrets(place.repository, signal),
    objects.changes(start, commit),
    readAllCommits(worktree, [commit, '--not', ...known]),
  ]);
  const inspector = new Inspector({
    ...{ known, maxFileBytes, objects, secrets },
    isAvailable: ({ id, path }) => existsElsewhere(worktree, path, id),
  });
  const message = commits.at(-1)?.message ?? '';
  const present = [...(await inspector.files(commit, changes)), ...(await inspector.message(message))];

  const earlier = commits.slice(0, -1);
  const added = earlier.length === 0 ? undefined : await objects.changesOf(earlier.map(({ id }) => id));
  const tainted = new Map<Commit, readonly Finding[]>();
  for (const one of earlier) {
    const files = await inspector.files(one.id, added?.get(one.id) ?? []);
    const gone = without([...files, ...(await inspector.message(one.message))], present);
    if (gone.length > 0) tainted.set(one, gone);
  }
  const tip = tainted.size === 0 ? commit : await squashCommits(worktree, commits, { from: [...tainted.keys()], signal });
  const screened = { commit: tip, removed: [...tainted.values()].flat() };

  const approved = present.length > 0 && approvedCommit !== undefined && (await commitOf(place, approvedCommit));
  if (!approved) return { ...screened, findings: present };
  const paths = new Set(present.map(({ path }) => path));
  const [then] = await readAllCommits(worktree, ['--max-count=1', approved]);
  const relevant = (await objects.changes(start, approved)).filter((one) => paths.has(one.path) || !isFile(one));
  const covered = [...(await inspector.files(approved, relevant)), ...(await inspector.message(then?.message ?? ''))];
  return { ...screened, findings: without(present, covered) };
}

function without(findings: readonly Finding[], others: readonly Finding[]): readonly Finding[] {
  const keyOf = ({ path, rule, value }: Finding): string => `${rule}\0${path ?? ''}\0${value}`;
  const keys = new Set(others.map(keyOf));
  return findings.filter((finding) => !keys.has(keyOf(finding)));
}
