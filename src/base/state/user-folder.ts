import { closeSync, fstatSync } from 'node:fs';
import { userInfo } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { SwarmError } from '../errors/errors.ts';
import { openSync } from '../shell/files.ts';

// Claude Code's hooks read this folder at every tool call, so this file must not load a schema library.

/**
 * The folder of this user's decisions about repositories: `RAFT_MANAGER_TRUST_DIR`, else a folder in the user's state
 * folder. It is outside of repositories, so that none can allow itself.
 *
 * @throws SwarmError BAD_INPUT if `RAFT_MANAGER_TRUST_DIR` is relative
 */
export function trustFolder(environment: Readonly<Record<string, string | undefined>>): string {
  const { RAFT_MANAGER_TRUST_DIR: named = '', XDG_STATE_HOME = '', HOME = '' } = environment;
  if (named !== '') {
    if (isAbsolute(named)) return named;
    throw new SwarmError(
      'BAD_INPUT',
      `RAFT_MANAGER_TRUST_DIR must be an absolute path, got "${named}"; a relative path would let a repository supply its own trust file`,
    );
  }
  if (isAbsolute(XDG_STATE_HOME)) return join(XDG_STATE_HOME, 'raft-manager');
  // Not `os.homedir()`, which accepts an empty HOME: that would be the current folder.
  const home = isAbsolute(HOME) ? HOME : userInfo().homedir;
  return join(home, '.local', 'state', 'raft-manager');
}

/** The state folder that holds the folder of a swarm, or its draft; a swarm that lies in none is its own. */
export function stateAround(swarm: string): string {
  const inside = /\/(?:swarm(?:\.[^/]+|\/workers\/[^/]+)?|(?:runs|joined)\/[^/]+|sessions\/[^/]+\/nodes\/[^/]+)$/;
  return swarm.replace(inside, '') || '/';
}

/**
 * Reads a file that only its owner can have written.
 *
 * @throws SwarmError DATA_DAMAGED if others could have written it
 */
export function readPrivate<T>(path: string, read: (fd: number) => T): T {
  const fd = openSync(path, 'r');
  try {
    const { mode, uid } = fstatSync(fd);
    const [own, root] = [process.getuid?.() ?? uid, 0];
    if (uid !== own && uid !== root) {
      throw new SwarmError(
        'DATA_DAMAGED',
        `cannot use ${path}: it is owned by another user (uid ${uid}); remove it, or set RAFT_MANAGER_TRUST_DIR to a directory that you own`,
      );
    }
    if ((mode & 0o022) !== 0) {
      throw new SwarmError(
        'DATA_DAMAGED',
        `cannot use ${path}: it is writable by other users; check its contents, then run: chmod go-w ${path}`,
      );
    }
    return read(fd);
  } finally {
    closeSync(fd);
  }
}
