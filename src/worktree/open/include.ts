import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isCode } from '../../protocol/errors.ts';
import { cp } from '../../shell/files.ts';
import { type GitRun, runGit } from '../../shell/git.ts';
import { COPY_OPTIONS } from '../isolation/shared-files.ts';

/** Lists the ignored files to copy into new worktrees, in `.gitignore` syntax. */
const INCLUDE_FILE = '.worktreeinclude';

/** Beyond this, patterns are not checked one by one: they cannot all have matched nothing. */
const MAX_CHECKED_FILES = 500;

/**
 * Copies the files that `.worktreeinclude` names from a checkout to a worktree, if git ignores them: tracked files are
 * there already, and others would be committed. Symbolic links are preserved, and existing files are not overwritten.
 *
 * @returns the patterns for which the checkout has no such file.
 */
export async function copyIncluded(
  checkout: string,
  worktree: string,
  signal: AbortSignal | undefined,
): Promise<readonly string[]> {
  const file = join(checkout, INCLUDE_FILE);
  if (!existsSync(file)) return [];
  const list = async (args: readonly string[], run: Partial<GitRun> = {}): Promise<readonly string[]> => {
    const { stdout } = await runGit(args, { cwd: checkout, signal, exitCodes: [1], ...run });
    return stdout.split('\0').filter((path) => path !== '');
  };
  const others = ['ls-files', '-z', '--others', '--ignored'];
  const named = await list([...others, `--exclude-from=${file}`]);
  const ignored = named.length === 0 ? [] : await list(['check-ignore', '-z', '--stdin'], { input: named.join('\0') });
  for (const path of ignored) {
    await cp(join(checkout, path), join(worktree, path), { ...COPY_OPTIONS, force: false }).catch((error: unknown) => {
      // Deleted in the meantime, or a socket.
      if (!isCode(error, 'ENOENT', 'ERR_FS_CP_SOCKET', 'ERR_FS_CP_FIFO_PIPE')) throw error;
    });
  }
  if (ignored.length > MAX_CHECKED_FILES) return [];
  const missing: string[] = [];
  for (const pattern of patternsOf(await readFile(file, 'utf8'))) {
    const exclude = `--exclude=${pattern}`;
    const copied =
      ignored.length > 0 && (await list(['--literal-pathspecs', ...others, exclude, '--', ...ignored])).length > 0;
    if (!copied && (await list(['ls-files', '-z', '--cached', '--ignored', exclude])).length === 0) {
      missing.push(pattern);
    }
  }
  return missing;
}

function patternsOf(text: string): readonly string[] {
  const lines = text.replace(/^\uFEFF/, '').split(/\r?\n/);
  return lines.map((line) => line.trimEnd()).filter((line) => line !== '' && !/^[#!]/.test(line));
}
