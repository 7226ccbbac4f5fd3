/**
 * Handles files that git reports as modified right after checking them out, because their blob predates their
 * attributes: CRLF under `eol=lf`, or plain content under `filter=lfs`. Such a file would be committed with every task,
 * and would block merges.
 */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { utimesSync } from '#base/shell/files.ts';
import { gitFolderOf } from '#base/shell/git.ts';
import { asLines } from '#base/values/text.ts';
import { gitIn, type Worktree } from '../../git/place.ts';

type Folder = Pick<Worktree, 'path' | 'record'>;

/**
 * Makes git treat the files whose bytes equal their blob as unmodified. It takes up to a second if there are any. No other
 * process may write in the worktree.
 */
export async function refreshUnchanged(worktree: Folder, signal?: AbortSignal): Promise<void> {
  const suspects = await modifiedFiles(worktree, signal);
  if (suspects.length === 0) return;
  const hashing = { input: pathInput(suspects), exitCodes: [128], signal };
  const hashes = (await gitIn(worktree, ['hash-object', '--no-filters', '--stdin-paths'], hashing)).stdout.split('\n');
  const same = suspects.filter(({ blob }, at) => blob === hashes[at]);
  if (same.length === 0) return;
  await gitIn(worktree, ['checkout-index', '--force', '--index', '--stdin'], { input: pathInput(same), signal });
  // Git compares the content of a file unless it is at least a second older than the index. See racy-git in its docs.
  const index = join(gitFolderOf(worktree.path) ?? worktree.path, 'index');
  const later = Math.floor(statSync(index).mtimeMs / 1000) + 1;
  await sleep(Math.min(Math.max(later * 1000 - Date.now(), 0), 1000) + CLOCK_TICK_MS);
  utimesSync(index, later, later);
}

/** File times come from a clock that lags by up to this much. */
const CLOCK_TICK_MS = 20;

interface Modified {
  readonly blob: string;
  /** The path as git prints and reads it. */
  readonly quoted: string;
}

/** Regular files whose content differs from the index, according to git. */
async function modifiedFiles(worktree: Folder, signal: AbortSignal | undefined): Promise<readonly Modified[]> {
  const args = [
    'diff',
    '--raw',
    '--no-abbrev',
    '--no-renames',
    '--no-ext-diff',
    '--no-textconv',
    '--ignore-submodules',
  ];
  const { stdout } = await gitIn(worktree, args, { settings: ['core.quotePath=true'], signal });
  const lines = stdout.matchAll(/^:(100\d+) \1 (\w+) \w+ M\t(.+)$/gm);
  return [...lines].map(([, , blob = '', quoted = '']) => ({ blob, quoted }));
}

function pathInput(files: readonly Modified[]): string {
  return asLines(files.map(({ quoted }) => quoted));
}
