import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { ifCode } from '#base/errors/errors.ts';
import { gitFolderOf, runGit } from '#base/shell/git.ts';
import { clientFiles, isScratch } from '../clients/catalog.ts';

const MAX_TURN_MS = 10;

/** Yields to the event loop during long work, so that the Raft node in this process can answer. */
export class Pauses {
  #begun = performance.now();

  async take(): Promise<void> {
    if (performance.now() - this.#begun < MAX_TURN_MS) return;
    await turn();
    this.#begun = performance.now();
  }
}

/**
 * Records the commit, branch, index and files of the user's checkout, because an agent can write there by absolute
 * paths. The returned function describes each difference since then in a sentence, including those that a person has
 * made. Ignored files are not watched.
 */
export async function watchCheckout(repository: string): Promise<() => Promise<readonly string[]>> {
  // A bare repository has no files.
  if (gitFolderOf(repository) === undefined) return async () => [];
  const before = await look(repository);
  return async () => {
    const now = await look(repository);
    const names = [...new Set([...before.keys(), ...now.keys()])].sort();
    return names.filter((name) => before.get(name) !== now.get(name)).map((name) => sentence(name, before, now));
  };
}

const HEAD = ['branch.oid', 'branch.head'];

function sentence(name: string, before: ReadonlyMap<string, string>, now: ReadonlyMap<string, string>): string {
  if (!HEAD.includes(name)) return `${name} has changed`;
  const what = name === 'branch.oid' ? 'commit' : 'branch';
  return `the ${what} changed from ${before.get(name)} to ${now.get(name)}`;
}

/** Files that differ from the commit, with their state in the index and on disk. */
async function look(repository: string): Promise<ReadonlyMap<string, string>> {
  const asked = ['status', '--porcelain=v2', '--branch', '-z', '--no-renames', '--untracked-files=normal'];
  // `.raft-manager` is left out, because the swarm itself writes there.
  const { stdout } = await runGit(
    [...asked, '--', ':/', ':(top,exclude).raft-manager', ':(top,exclude,glob)**/.raft-manager/**'],
    { cwd: repository },
  );
  const found = new Map<string, string>();
  for (const entry of stdout.split('\0')) {
    const [, name = '', value = ''] = /^# (\S+) (.*)$/s.exec(entry) ?? [];
    if (HEAD.includes(name)) found.set(name, value);
    // Changed (eight fields before the path), in conflict (ten), and untracked (one).
    const [, fields = '', path] = /^(1(?: \S+){7}|u(?: \S+){9}|\?) (.+)$/s.exec(entry) ?? [];
    if (path === undefined) continue;
    found.set(path, `${fields} ${await stateOnDisk(join(repository, path))}`);
  }
  return found;
}

/**
 * The size and time of a file, or of an untracked directory, whose path ends with `/`. A client's sandbox changes the time of
 * the client's directory, so that is described by its other entries.
 */
async function stateOnDisk(path: string): Promise<string> {
  const ifGone = ifCode('ENOENT', 'ENOTDIR');
  if (!clientFiles('directory').some((name) => path.endsWith(`/${name}/`))) {
    const there = await lstat(path).catch(ifGone);
    return `${there?.size} ${there?.mtimeMs}`;
  }
  const names = (await readdir(path).catch(ifGone))?.filter((name) => !isScratch(path + name)) ?? [];
  return (await Promise.all(names.map(async (name) => `${name} ${await stateOnDisk(path + name)}`))).join('/');
}
