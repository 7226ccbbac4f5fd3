import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { ifMissing, ifSwarmError, orElse } from '#base/errors/errors.ts';
import { rmSync, writeFileSync } from '#base/shell/files.ts';
import { git } from '#base/shell/git.ts';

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
  const differing = merged.map((parent) => new Set(changedSince(cwd, parent)));
  const candidates = changed.filter((path) => differing.every((paths) => paths.has(path)));
  const [head = '', ...others] = merged;
  if (others.length > 0) return candidates;
  const carried = automaticMerge(cwd, head);
  if (carried === undefined) return candidates.filter((path) => !isMergedText(cwd, { head, path }));
  const edited = new Set(changedSince(cwd, carried));
  return candidates.filter((path) => edited.has(path));
}

/** The staged files that differ from the commit or tree `tree`. Default: HEAD, which may not exist yet. */
function changedSince(cwd: string, tree?: string): readonly string[] {
  const output = git(['diff', '--cached', '--name-only', '--no-renames', '-z', ...(tree === undefined ? [] : [tree])], {
    cwd,
  });
  return output.split('\0').filter((path) => path !== '');
}

function mergeHeads(cwd: string): readonly string[] {
  const path = gitPath(cwd, 'MERGE_HEAD');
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

/** True if the staged file is the result of a merge without conflicts. False for binary and renamed files. */
function isMergedText(cwd: string, { head, path }: { readonly head: string; readonly path: string }): boolean {
  const files: string[] = [];
  const textAt = (revision: string): string => git(['cat-file', 'blob', `${revision}:${path}`], { cwd });
  const merge = (): boolean => {
    for (const revision of ['HEAD', git(['merge-base', 'HEAD', head], { cwd }).trim(), head]) {
      const file = gitPath(cwd, `raft-manager-guard-${process.pid}-${files.length}`);
      files.push(file);
      writeFileSync(file, textAt(revision));
    }
    return git(['merge-file', '--stdout', ...files], { cwd }) === textAt(':0');
  };
  try {
    return orElse(merge, ifSwarmError) === true;
  } finally {
    for (const file of files) rmSync(file, { force: true });
  }
}

function gitPath(cwd: string, name: string): string {
  return resolve(cwd, git(['rev-parse', '--git-path', name], { cwd }).trimEnd());
}
