/**
 * Tells the user's uncommitted changes from the marks that `task import --write-back` has made in a checkout.
 *
 * A receipt in the git directory of the checkout identifies the content of a file that has no other changes. Any further
 * edit invalidates it.
 */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ifMissing, orElse } from '../protocol/errors.ts';
import { sha256Of } from '../shell/digest.ts';
import { mkdirSync, writeFileSync } from '../shell/files.ts';
import { gitFolderOf, runGit } from '../shell/git.ts';

/** Paths are relative to the root of the checkout. */
export interface UncommittedFiles {
  /** Files that differ from the index only by marks. */
  readonly marked: readonly string[];
  /** All other tracked files with changes. */
  readonly edited: readonly string[];
}

/** Lists the tracked files of a checkout that have changes. @throws SwarmError BAD_INPUT if git fails. */
export async function uncommittedFiles(checkout: string): Promise<UncommittedFiles> {
  const files = { marked: [] as string[], edited: [] as string[] };
  for (const change of await changesIn(checkout, [])) {
    files[hasReceipt(checkout, change) ? 'marked' : 'edited'].push(change.path);
  }
  return files;
}

/**
 * Calls `mark`, and records its changes below `path` as marks, except in files that the user had already edited. `path` is
 * relative to `checkout`, which need not be a repository.
 */
export async function recordingMarks(checkout: string, path: string, mark: () => Promise<void>): Promise<void> {
  if (gitFolderOf(checkout) === undefined || path.startsWith('../')) return mark();
  const pathspecs = [`:(literal)${path}`];
  const before = await changesIn(checkout, pathspecs);
  const edited = new Set(before.flatMap((change) => (hasReceipt(checkout, change) ? [] : change.path)));
  await mark();
  for (const change of await changesIn(checkout, pathspecs)) {
    if (change.blob === undefined || edited.has(change.path)) continue;
    const file = receiptFile(checkout, change.path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, receiptOf(checkout, change));
  }
}

interface FileChange {
  readonly path: string;
  /** The blob in the index. Present only for a regular file whose one change is its unstaged content. */
  readonly blob: string | undefined;
}

const UNSTAGED_CONTENT = /^1 \.M N\.\.\. (100\d{3}) \1 \1 \w+ (\w+) /;

async function changesIn(checkout: string, pathspecs: readonly string[]): Promise<readonly FileChange[]> {
  const status = ['status', '--porcelain=v2', '-z', '--no-renames', '--untracked-files=no', '--', ...pathspecs];
  const { stdout } = await runGit(status, { cwd: checkout });
  return stdout.split('\0').flatMap((entry) => {
    // Ordinary entries have 8 fields before the path, and unmerged ones have 10.
    const path = /^(?:1 (?:\S+ ){7}|u (?:\S+ ){9})(.+)$/s.exec(entry)?.[1];
    return path === undefined ? [] : { path, blob: UNSTAGED_CONTENT.exec(entry)?.[2] };
  });
}

function hasReceipt(checkout: string, change: FileChange): boolean {
  if (change.blob === undefined) return false;
  const matches = () => readFileSync(receiptFile(checkout, change.path), 'utf8') === receiptOf(checkout, change);
  return orElse(matches, ifMissing) === true;
}

function receiptFile(checkout: string, path: string): string {
  return join(gitFolderOf(checkout) ?? checkout, 'raft-manager', 'marks', sha256Of(path));
}

function receiptOf(checkout: string, { blob, path }: FileChange): string {
  return `${blob} ${sha256Of(readFileSync(join(checkout, path)))}\n`;
}
