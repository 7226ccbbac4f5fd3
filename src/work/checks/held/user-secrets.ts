/** Reads the secret files of the user's checkout. What it learns stays in memory. */
import { existsSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { ifCode } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { gitFolderOf, runGit } from '#base/shell/git.ts';
import { clientFiles } from '../../clients/catalog.ts';
import { Pauses } from '../../git/changes.ts';
import { withoutNul } from '../../git/objects.ts';
import { gitFolder } from '../../git/place.ts';
import { expandFolders, isSearched, isSecretPath, TEMPLATE } from '../../worktree/files/secret-files.ts';
import { type SecretValue, searchFor, secretValuesOf } from './secret-values.ts';
import type { Match } from './tokens.ts';

export interface UserSecrets {
  /**
   * The path of the user's file that a blob with this path and text copies, directly or as a Git LFS pointer. Undefined
   * if there is none.
   */
  originalOf(path: string, text: string): string | undefined;
  readonly values: readonly SecretValue[];
  valuesIn(text: string): readonly Match[];
}

const MAX_FILES = 500;
const MAX_FILE_BYTES = 256 * 1024;
const MAX_VALUES = 1000;
/** The shortest file whose copies are reported. A shorter file, such as `{}`, may equal another one by chance. */
const MIN_COPY_CHARS = { secret: 8, included: 64 } as const;

const unreadable = ifCode('ENOENT', 'ENOTDIR', 'EACCES', 'EPERM', 'ELOOP');

/**
 * Reads the files of the user's checkout that may hold secrets: the untracked files with the name of a secret file,
 * those that are copied to worktrees, and those of git-crypt. The search also finds the values of `others`.
 */
export async function readUserSecrets(
  checkout: string,
  signal: AbortSignal | undefined,
  others: readonly SecretValue[] = [],
): Promise<UserSecrets> {
  const copies = new Map<string, string>();
  const values: SecretValue[] = [];
  const pauses = new Pauses();
  for (const [source, isSecretFile] of await secretPaths(checkout, signal)) {
    const found = await stat(join(checkout, source)).catch(unreadable);
    if (!found?.isFile() || found.size > MAX_FILE_BYTES) continue;
    const bytes = await readFile(join(checkout, source)).catch(unreadable);
    if (bytes === undefined) continue;
    const text = withoutNul(bytes.toString());
    const isCertificate = /^-----BEGIN (?:CERTIFICATE|PUBLIC KEY)/m.test(text) && !text.includes('PRIVATE KEY');
    if (!isCertificate && text.trim().length >= MIN_COPY_CHARS[isSecretFile ? 'secret' : 'included']) {
      copies.set(sha256Of(normalized(text)), source).set(sha256Of(bytes), source);
    }
    values.push(...secretValuesOf(text, { source, isSecretFile }).slice(0, MAX_VALUES - values.length));
    await pauses.take();
  }
  values.push(...others);
  return {
    values,
    // A template such as `.env.example` never counts as a copy. Only secret values in it are reported.
    originalOf: (path, text) => {
      if (copies.size === 0 || TEMPLATE.test(path) || text.length > 2 * MAX_FILE_BYTES) return undefined;
      return copies.get(/^version \S+\noid sha256:(\w{64})\n/.exec(text)?.[1] ?? sha256Of(normalized(text)));
    },
    valuesIn: searchFor(values),
  };
}

function normalized(text: string): string {
  return text.replaceAll('\r', '').trim();
}

/** The paths to read, each with a flag: true for a secret file, false for one that is merely copied to worktrees. */
async function secretPaths(checkout: string, signal: AbortSignal | undefined): Promise<readonly [string, boolean][]> {
  // A bare repository has no files.
  if (gitFolderOf(checkout) === undefined) return [];
  const list = async (...options: readonly string[]): Promise<readonly string[]> => {
    const { stdout } = await runGit(['ls-files', '-z', ...options], { cwd: checkout, signal });
    return stdout.split('\0').filter((path) => path !== '' && isSearched(path));
  };
  const include = join(checkout, '.worktreeinclude');
  const [untracked, included, encrypted] = await Promise.all([
    list('--others', '--directory'),
    existsSync(include) ? list('--others', '--ignored', `--exclude-from=${include}`) : [],
    existsSync(join(gitFolder(checkout), 'git-crypt')) ? list('--', ':(attr:filter=git-crypt)') : [],
  ]);
  const secret = new Set([...[...expandFolders(checkout, untracked), ...included].filter(isSecretPath), ...encrypted]);
  const instructions = untracked.filter((path) => clientFiles('localInstructions').includes(basename(path)));
  return [...new Set([...secret, ...instructions, ...included])]
    .slice(0, MAX_FILES)
    .map((path) => [path, secret.has(path)]);
}
