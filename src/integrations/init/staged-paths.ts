import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { ifMissing, orElse } from '../../protocol/errors.ts';
import { git } from '../../shell/git.ts';

/**
 * The paths that the next commit changes, relative to the repository root. A rename yields both paths. For a merge
 * commit, returns only files that differ from the automatic merge, because the other changes are already committed.
 *
 * @throws SwarmError BAD_INPUT outside of a repository, or when git is missing.
 */
export function stagedPaths(cwd: string): readonly string[] {
  const changed = changedSince(cwd);
  const merged = mergeHeads(cwd);
  if (merged.length === 0) return changed;
  const carried = merged.length === 1 ? automaticMerge(cwd, merged[0] ?? '') : undefined;
  const edited = new Set(carried === undefined ? changed : changedSince(cwd, carried));
  const differing = merged.map((head) => new Set(changedSince(cwd, head)));
  return changed.filter((path) => edited.has(path) && differing.every((paths) => paths.has(path)));
}

/** The staged files that differ from the commit or tree `tree`. Default: HEAD, which may not exist yet. */
function changedSince(cwd: string, tree?: string): readonly string[] {
  const output = git(['diff', '--cached', '--name-only', '--no-renames', '-z', ...(tree === undefined ? [] : [tree])], {
    cwd,
  });
  return output.split('\0').filter((path) => path !== '');
}

function mergeHeads(cwd: string): readonly string[] {
  const path = resolve(cwd, git(['rev-parse', '--git-path', 'MERGE_HEAD'], { cwd }).trimEnd());
  return orElse(() => readFileSync(path, 'utf8').trim().split('\n'), ifMissing) ?? [];
}

/** The tree of a merge with HEAD, conflict markers included. Undefined before git 2.38. */
function automaticMerge(cwd: string, head: string): string | undefined {
  try {
    // Exit code 1 means that the merge has conflicts.
    return git(['merge-tree', '--write-tree', '--name-only', 'HEAD', head], { cwd, exitCodes: [1] }).split('\n')[0];
  } catch {
    return undefined;
  }
}
