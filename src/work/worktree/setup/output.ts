/** Finds what a run of `setup` has written, and whether a copy of that can replace another run. */
import { constants, existsSync, lstatSync, readdirSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { settleStamps } from '#base/shell/file-stamps.ts';
import { isWithin } from '#base/shell/files.ts';
import { gitFolderOf } from '#base/shell/git.ts';
import { Pauses } from '../../git/changes.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { wrapperDirectory } from '../../git/wrapper-path.ts';
import { canonical, entriesIn } from '../../sandbox/paths.ts';
import { hasDaemons } from '../isolation/daemons.ts';
import { compareStamps, type Stamps, stampTrees } from './file-trees.ts';
import { HUSKY_PATH, readHuskySetting, settingsFile } from './husky.ts';
import { findMarks, marksOf } from './own-paths.ts';

export interface Output {
  /** The outermost paths that the command has created, from the top of the checkout. */
  readonly roots: readonly string[];
  readonly stamps: Stamps;
  readonly bytes: number;
  /** The files in which a copy for another checkout must get the path of that checkout. */
  readonly marked: readonly string[];
  /** True if the output contains the path of its checkout where it cannot be replaced. */
  readonly isPathBound: boolean;
  /** True if the run's directory has more than checkouts, such as a dependency that the command has linked there. */
  readonly isRunBound: boolean;
  /** See `readHuskySetting`. */
  readonly gitSetting?: string | undefined;
}

/** The output, or why it is not the whole effect of the command. */
export type Observation = Output | { readonly reason: string };

/** Matches the tools that by default keep an environment for each checkout in the home directory. */
const ENVIRONMENT_MANAGER = /\b(?:poetry|pipenv|hatch)\s/;

/**
 * Starts to watch what `setup` writes, and returns a function that reports it. Call this before `setup`, and the
 * returned function once `setup` has passed and its changes to tracked files are undone. Undefined if the file system
 * does not show changes.
 */
export async function watchSetup(
  worktree: Worktree,
  command: string,
): Promise<(() => Promise<Observation>) | undefined> {
  const stampCheckout = () => stampTrees(worktree.path, readdirSync(worktree.path));
  const [all, outsideBefore] = [await stampCheckout(), await stampOutside(worktree)];
  if (!(await settleStamps(worktree.path))) return undefined;
  return async () => {
    if (await hasDaemons(worktree)) return { reason: 'it leaves a process running' };
    const outside = compareStamps({ before: outsideBefore, after: await stampOutside(worktree) });
    const gitSetting = outside.added.includes(settingsFile(worktree)) ? readHuskySetting(worktree) : undefined;
    const isCopied = (path: string): boolean => gitSetting !== undefined && path === settingsFile(worktree);
    if ([...outside.added, ...outside.changed].some((path) => !path.includes('__pycache__') && !isCopied(path))) {
      return { reason: "it changes git's settings or hooks, or a Python environment outside the checkout" };
    }
    const tracked = new Set((await gitIn(worktree, ['ls-files', '-z'])).stdout.split('\0'));
    const hasNewHooks = gitSetting !== undefined && ![...tracked].some((path) => HUSKY_PATH.test(path));
    const before = new Map([...all].filter(([path]) => !(hasNewHooks && HUSKY_PATH.test(path))));
    const after = await stampCheckout();
    const { added: roots, changed } = compareStamps({ after, before });
    // Git does not see, and so does not undo, what `git lfs pull` or most calls of chmod do.
    const lasting = changed.find(
      (path) => !tracked.has(path) || modeAndSize(before, path) !== modeAndSize(after, path),
    );
    if (lasting !== undefined) return { reason: `it changes ${lasting}` };
    const stamps = new Map([...after].filter(([path]) => !before.has(path)));
    const names = new Set([...stamps.keys()].map((path) => basename(path)));
    if (names.has('.git')) return { reason: 'it checks out a submodule or another repository' };
    if (roots.length === 0 || (ENVIRONMENT_MANAGER.test(command) && !names.has('pyvenv.cfg'))) {
      return { reason: 'it does not install into the checkout' };
    }
    return inspectFiles(worktree, { gitSetting, roots, stamps });
  };
}

function modeAndSize(stamps: Stamps, path: string): string {
  const [mode, , size] = stamps.get(path)?.split(':') ?? [];
  return `${mode}:${size}`;
}

/** Stamps the files that belong to a checkout but lie outside it: its git settings, hooks and Python layer. */
function stampOutside({ path, slot }: Worktree): Promise<Stamps> {
  const paths = ['local', 'global', 'hooks', 'isolation/python'].map((name) => join(wrapperDirectory(slot), name));
  return stampTrees('', [...paths, join(gitFolderOf(path) ?? path, 'config.worktree')].filter(existsSync));
}

async function inspectFiles(
  worktree: Worktree,
  output: Pick<Output, 'gitSetting' | 'roots' | 'stamps'>,
): Promise<Observation> {
  const top = canonical(worktree.path);
  const marks = marksOf(worktree);
  const pauses = new Pauses();
  const marked: string[] = [];
  let [bytes, isPathBound] = [0, false];
  for (const path of output.stamps.keys()) {
    const file = join(top, path);
    const stats = lstatSync(file);
    bytes += stats.blocks * 512;
    if (stats.isSymbolicLink() && leadsToSharedData(top, path))
      return { reason: `${path} is a link out of the checkout` };
    const found = !isPathBound && (stats.isFile() || stats.isSymbolicLink()) ? await findMarks(file, marks) : 'none';
    if (found === 'replaceable') marked.push(path);
    if (found === 'fixed') isPathBound = true;
    await pauses.take();
  }
  return { ...output, bytes, isPathBound, isRunBound: hasNeighbour(worktree), marked };
}

/** Whether anything beside the worktree is neither a checkout, nor one that is being created or removed. */
function hasNeighbour({ path }: Worktree): boolean {
  return entriesIn(dirname(path)).some((entry) => {
    if (!entry.isDirectory()) return true;
    const content = entry.name.includes('=') ? [] : entriesIn(join(dirname(path), entry.name));
    return content.length > 0 && !content.some((one) => one.name === '.git' && one.isFile());
  });
}

/**
 * Whether a link leads out of the checkout. A link to a program does not count, because a virtual environment links to
 * its interpreter.
 */
function leadsToSharedData(top: string, link: string): boolean {
  const target = canonical(join(top, link));
  if (isWithin(top, target)) return false;
  const stats = statSync(target, { throwIfNoEntry: false });
  return !stats?.isFile() || (stats.mode & constants.S_IXUSR) === 0;
}
