/** Gives a worktree the instructions that the user keeps out of git. */
import { existsSync, statSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { ifCode } from '#base/errors/errors.ts';
import { mkdir, writeFile } from '#base/shell/files.ts';
import { gitFolderOf, runGit } from '#base/shell/git.ts';
import { clientFiles } from '../../clients/catalog.ts';
import type { Worktree } from '../../git/place.ts';
import { canonical, entriesIn, pathsBelow, readSettings } from '../../sandbox/paths.ts';
import { isDependencyPath } from '../files/dependency-folders.ts';
import { CLIENT_DIRECTORY, DOCUMENT_FILE, instructionNames, isAtOrBelow, withImports } from './instruction-files.ts';

/** The instructions in the user's `checkout` that git ignores, and the ignored documents that any instructions import. */
export async function findLocalInstructions(
  checkout: string,
  signal: AbortSignal | undefined,
): Promise<readonly string[]> {
  if (gitFolderOf(checkout) === undefined) return [];
  const list = async (...options: readonly string[]): Promise<readonly string[]> =>
    (await runGit(['ls-files', '-z', ...options], { cwd: checkout, signal })).stdout.split(/\/?\0/).slice(0, -1);
  const excludes = ['--exclude-standard', ...clientFiles('localInstructions').map((name) => `--exclude=${name}`)];
  const ignored = await list('--others', '--ignored', '--directory', ...excludes);
  if (ignored.length === 0) return [];
  const { isLoaded, isSetup } = instructionNames(checkout);
  const listed = new Set(ignored);
  const setup = ignored
    // Git also lists the content of an untracked directory that has only ignored files.
    .filter((path) => !listed.has(dirname(path)))
    .flatMap((path) =>
      CLIENT_DIRECTORY.test(path) ? entriesIn(join(checkout, path)).map(({ name }) => join(path, name)) : path,
    )
    .filter(isSetup)
    .flatMap((path) => pathsBelow(join(checkout, path)).map((one) => relative(checkout, one)));
  const roots = [...setup, ...(await list('--', '*.md'))].filter(isLoaded);
  // An ignored file that is not a document may hold secrets.
  const loaded = withImports(checkout, roots, (path) => DOCUMENT_FILE.test(path));
  const documents = [...loaded].filter(
    (path) => DOCUMENT_FILE.test(path) && ignored.some((one) => isAtOrBelow(path, one)),
  );
  return [...new Set([...setup, ...documents])].filter(
    (path) => !isDependencyPath(path) && existsSync(join(checkout, path)),
  );
}

/** Copies those `files` of `findLocalInstructions` that the worktree lacks. A link becomes a file. */
export async function copyLocalInstructions({ path, place }: Worktree, files: readonly string[]): Promise<void> {
  for (const file of files) {
    const [original, copy] = [join(place.repository, file), join(canonical(path), file)];
    const text = readSettings(original);
    // A committed link could lead out of the worktree.
    if (text === undefined || canonical(dirname(copy)) !== dirname(copy)) continue;
    await mkdir(dirname(copy), { recursive: true })
      .then(() => writeFile(copy, text, { flag: 'wx', mode: 0o600 | (statSync(original).mode & 0o100) }))
      .catch(ifCode('EEXIST', 'ENOENT', 'ENOTDIR'));
  }
}
