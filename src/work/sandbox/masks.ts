/**
 * Shows a substitute in place of each file with a secret. On Linux the substitute is mounted over the file, so it applies
 * to every tool, also in a client's own sandbox, and the file can have any name.
 */
import { randomUUID } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import { sha256Of } from '#base/shell/digest.ts';
import { mkdirSync, renameSync, writeFileSync } from '#base/shell/files.ts';
import { trustFolder } from '#base/state/user-folder.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import { canonical, installedPath, readSettings, UserDirectories } from './paths.ts';
import { npmUserFiles, registryFilters, type SecretFilter } from './registry-tokens.ts';

export interface Mask {
  readonly path: string;
  /** The file that a confined process reads at `path`. */
  readonly substitute: string;
  /** The variable that makes its tool read the substitute on macOS, which has no such mounts. */
  readonly variable?: string;
}

interface MaskRequest {
  readonly environment: Environment;
  /** The git directory that all checkouts share. */
  readonly gitDir: string | undefined;
  /** The files of which nothing may be read. */
  readonly secretFiles: readonly string[];
}

const NOTICE_FILE = 'notice';
const NOTICE = '# The sandbox of raft-manager hides this file. The user can list it in .worktreeinclude.\n';

/** Matches the login in a remote's URL, and the header in which CI systems store their token. */
const GIT_LOGIN = /(?<=\bhttps?:\/\/)[^\s/"]+@|^[ \t]*extraheader\b.*/gim;

/** The most secret files that rules name. Clients get their rules in one argument, which Linux limits to 128 KiB. */
const MAX_DENIED = process.platform === 'linux' ? 100 : 1000;

/** The masks for the secret files and for the settings that have a token. Writes their substitutes. */
export function createMasks({ environment, gitDir, secretFiles }: MaskRequest): readonly Mask[] {
  const user = new UserDirectories(environment);
  const folder = canonical(join(trustFolder(environment), 'substitutes'));
  const ofGit: SecretFilter = [gitDir ? [join(gitDir, 'config')] : [], (text) => text.replace(GIT_LOGIN, '')];
  const filtered = [...registryFilters(user, environment), ofGit].flatMap(([paths, filter]) =>
    paths.flatMap((named): readonly Mask[] => {
      // Latin-1 keeps every byte.
      const text = readSettings(named)?.toString('latin1');
      if (text === undefined || filter(text) === text) return [];
      const variable = process.platform === 'darwin' &&
        named === npmUserFiles(user)[0] && { variable: 'NPM_CONFIG_USERCONFIG' };
      return [
        {
          path: canonical(named),
          substitute: store(join(folder, sha256Of(named)), filter(text), 'latin1'),
          ...variable,
        },
      ];
    }),
  );
  const substitute = secretFiles.length === 0 ? '' : store(join(folder, NOTICE_FILE), NOTICE, 'utf8');
  const hidden = secretFiles.filter((path) => !filtered.some((mask) => mask.path === path));
  return [...filtered, ...hidden.map((path) => ({ path, substitute }))];
}

/**
 * The masked files that a policy also makes unreadable. Such a rule holds on macOS, and for a file that is replaced while
 * a client runs. Clients would read a name with a wildcard as a pattern.
 */
export function pathsToDeny(masks: readonly Mask[]): readonly string[] {
  return masks
    .flatMap(({ path, substitute, variable }) => (variable || basename(substitute) === NOTICE_FILE ? path : []))
    .filter((path) => !/[*?[\]]/.test(path))
    .slice(0, MAX_DENIED);
}

/**
 * The program and arguments that run the command after them with `masks` applied. Empty if that would change nothing.
 *
 * @param sandbox - the prefix of a sandbox to add them to. On Linux, that is bubblewrap with its options and `--`.
 */
export function maskPrefix(
  masks: readonly Mask[],
  environment: Environment,
  sandbox?: readonly string[],
): readonly string[] {
  const [first] = masks;
  if (first === undefined) return sandbox ?? [];
  if (process.platform === 'darwin') {
    const variables = masks.flatMap(({ substitute, variable }) => (variable ? `${variable}=${substitute}` : []));
    return [...(sandbox ?? []), '/usr/bin/env', ...variables];
  }
  // A script lists the mounts when the command starts, because bubblewrap would create a file that has been deleted.
  const mounts = masks.map(({ path, substitute }) => `mask ${shellWord(substitute)} ${shellWord(path)}\n`).join('');
  const text = `mask() { [ -f "$2" ] && printf '%s\\0' --ro-bind "$@"; }\nexec "$@" 9< <(\n${mounts})\n`;
  const script = store(join(dirname(first.substitute), sha256Of(text)), text, 'utf8');
  const [bash = '/bin/bash', bwrap = 'bwrap'] = ['bash', 'bwrap'].map((name) => installedPath(name, environment));
  return [bash, '-p', script, ...(sandbox?.slice(0, -1) ?? [bwrap, '--dev-bind', '/', '/']), '--args', '9', '--'];
}

/** Replaces the private file at `path` atomically, unless it has this text. Returns `path`. */
function store(path: string, text: string, encoding: BufferEncoding): string {
  if (readSettings(path)?.toString(encoding) === text) return path;
  const draft = `${path}.${randomUUID()}`;
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  writeFileSync(draft, text, { encoding, mode: 0o600 });
  renameSync(draft, path);
  return path;
}
