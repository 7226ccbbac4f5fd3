import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isCode } from '#base/errors/errors.ts';
import { decodeText } from '#base/shell/encoding.ts';
import { cp } from '#base/shell/files.ts';
import { type GitRun, gitFolderOf, runGit } from '#base/shell/git.ts';
import { COPY_OPTIONS } from '../isolation/shared-files.ts';

/** The file that lists the ignored files to copy into new worktrees, in `.gitignore` syntax. */
const INCLUDE_FILE = '.worktreeinclude';

/** The most copied files for which each pattern is checked for a match. With more, some pattern must have matched. */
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
      // A file that was deleted in the meantime, a socket and a pipe are skipped.
      if (!isCode(error, 'ENOENT', 'ERR_FS_CP_SOCKET', 'ERR_FS_CP_FIFO_PIPE')) throw error;
    });
  }
  if (ignored.length > MAX_CHECKED_FILES) return [];
  const missing: string[] = [];
  for (const pattern of patternsOf(decodeText(await readFile(file)))) {
    const exclude = `--exclude=${pattern}`;
    const copied =
      ignored.length > 0 && (await list(['--literal-pathspecs', ...others, exclude, '--', ...ignored])).length > 0;
    if (!copied && (await list(['ls-files', '-z', '--cached', '--ignored', exclude])).length === 0) {
      missing.push(pattern);
    }
  }
  return missing;
}

/**
 * The files of a checkout that match one of `patterns` at any depth, even if they are ignored. Ignored directories are not
 * searched. `selection`: options of git-ls-files(1).
 */
export async function findNamedFiles(
  checkout: string,
  patterns: readonly string[],
  { selection, signal }: Pick<GitRun, 'signal'> & { readonly selection: readonly string[] },
): Promise<readonly string[]> {
  if (gitFolderOf(checkout) === undefined) return [];
  const excludes = ['--exclude-standard', ...patterns.map((pattern) => `--exclude=!${pattern}`)];
  const pathspecs = patterns.map((pattern) => `:(glob)**/${pattern}`);
  const { stdout } = await runGit(['ls-files', '-z', ...selection, ...excludes, '--', ...pathspecs], {
    cwd: checkout,
    signal,
  });
  // A nested repository is listed as a directory.
  return stdout.split('\0').filter((path) => /[^/]$/.test(path));
}

function patternsOf(text: string): readonly string[] {
  const lines = text.split(/\r?\n/);
  return lines.map((line) => line.trimEnd()).filter((line) => line !== '' && !/^[#!]/.test(line));
}
