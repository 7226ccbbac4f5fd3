import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { ifCode } from '../protocol/errors.ts';
import { gitFolderOf, runGit } from '../shell/git.ts';
import { baselineOf } from './baseline.ts';
import { gitIn, type Worktree } from './place.ts';

/** A text file before and after the work on a task; undefined where it does not exist. */
export interface FileChange {
  readonly path: string;
  readonly before: string | undefined;
  readonly after: string | undefined;
}

/** Larger files are no source code that people wrote. */
const MAX_FILE_BYTES = 1024 * 1024;

/** A hunk with all lines of a file. */
const WHOLE_FILE = `--unified=${MAX_FILE_BYTES}`;

/** They name what `verify` starts, so they are needed also where they have not changed. */
const STARTERS = ['package.json', 'Makefile', 'makefile', 'GNUmakefile', 'justfile', 'Justfile'];

/** The text files that the work up to `commit` has changed, and those that say how tests are started at the top or in `directory`. */
export async function readChanges(
  worktree: Worktree,
  commit: string,
  directory?: string,
): Promise<readonly FileChange[]> {
  const start = await baselineOf(worktree, commit);
  const plain = ['--no-ext-diff', '--no-textconv', '--no-color', '--no-renames', '--src-prefix=a/', '--dst-prefix=b/'];
  const { stdout } = await gitIn(worktree, ['diff-tree', '-r', '--patch', WHOLE_FILE, ...plain, start, commit], {
    settings: [`core.bigFileThreshold=${MAX_FILE_BYTES}`, 'core.quotePath=false'],
  });
  const changes: FileChange[] = [];
  const pauses = new Pauses();
  for (let at = 0; at < stdout.length; ) {
    // No line of a file begins like this: all have a mark in front.
    const next = stdout.indexOf('\ndiff --git ', at);
    const end = next === -1 ? stdout.length : next + 1;
    changes.push(...changeIn(stdout.slice(at, end)));
    at = end;
    await pauses.take();
  }
  const starters = STARTERS.flatMap((name) => (directory === undefined ? name : [name, `${directory}/${name}`]));
  const names = (
    await gitIn(worktree, ['--literal-pathspecs', 'ls-tree', '-z', '--name-only', commit, '--', ...starters])
  ).stdout;
  for (const path of names.split('\0')) {
    if (path === '' || changes.some((change) => change.path === path)) continue;
    const text = (await gitIn(worktree, ['cat-file', 'blob', `${commit}:${path}`])).stdout;
    changes.push({ path, before: text, after: text });
  }
  return changes;
}

const MAX_TURN_MS = 10;

/** Interrupts long work, so that the node in this process can answer. */
export class Pauses {
  #begun = performance.now();

  async take(): Promise<void> {
    if (performance.now() - this.#begun < MAX_TURN_MS) return;
    await turn();
    this.#begun = performance.now();
  }
}

/** Nothing for binary and empty files, which have no lines in a patch. */
function changeIn(patch: string): readonly FileChange[] {
  const begin = patch.search(/^@@ /m);
  const [from, to] = [/^--- (.+)$/m, /^\+\+\+ (.+)$/m].map((line) => nameIn(line.exec(patch.slice(0, begin))?.[1]));
  const path = to ?? from;
  if (begin === -1 || path === undefined) return [];
  const lines = patch.slice(patch.indexOf('\n', begin) + 1).split('\n');
  const before: string[] = [];
  const after: string[] = [];
  for (const line of lines) {
    const mark = line.charAt(0);
    if (mark === ' ' || mark === '-') before.push(line.slice(1));
    if (mark === ' ' || mark === '+') after.push(line.slice(1));
  }
  return [
    {
      path,
      before: from === undefined ? undefined : before.join('\n'),
      after: to === undefined ? undefined : after.join('\n'),
    },
  ];
}

/** Of `a/path` or `b/path`; git puts names with special characters in quotes, and a tab after those with blanks. */
function nameIn(text: string | undefined): string | undefined {
  if (text === undefined || text === '/dev/null') return undefined;
  const name = text.replace(/\t$/, '');
  return (name.startsWith('"') ? name.slice(1, -1).replace(/\\(["\\])/g, '$1') : name).slice(2);
}

/**
 * Remembers commit, branch, index and files of the user's checkout. The returned function says what differs now, a sentence
 * each: an agent can write there by absolute paths. A person who works there changes it, too. Ignored files are not
 * watched.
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
  // The swarm itself writes there.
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
    const there = await lstat(join(repository, path)).catch(ifCode('ENOENT', 'ENOTDIR'));
    found.set(path, `${fields} ${there?.size} ${there?.mtimeMs}`);
  }
  return found;
}
