/** Checks the inputs of `setup` against access times, because the install script of any dependency can read the project's sources. */
import { readFileSync, type Stats } from 'node:fs';
import { orElse } from '#base/errors/errors.ts';
import { utimesSync } from '#base/shell/files.ts';
import { ifInaccessible, statsOf } from '#base/shell/restricted-paths.ts';
import { Pauses } from '../../git/changes.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { readSettings } from '../../sandbox/paths.ts';

/** Matches the files that installers, git and the sandbox read without an effect on the installed code. */
const METADATA =
  /(?:^|\/)(?:(?:readme|(?:un)?licen[cs]e|notice|authors)(?:-\w+)?(?:\.(?:md|markdown|rst|txt))?|\.\w*ignore|\.gitattributes)$/i;
const INSTALLED_MANIFEST = /node_modules\/(?:@[^/]+\/)?[^/]+\/package\.json$/;
const INSTALL_SCRIPT = /"(?:pre|post)?install"\s*:/;

export class SourceReads {
  readonly #worktree: Worktree;
  readonly #inputs: ReadonlySet<string>;
  readonly #read: string[] = [];
  #hasAccessTimes = true;

  constructor(worktree: Worktree, inputs: ReadonlySet<string>) {
    this.#worktree = worktree;
    this.#inputs = inputs;
  }

  /** The tracked files that the command has read besides its inputs; undefined if the file system does not say. */
  otherFiles(): readonly string[] | undefined {
    return this.#hasAccessTimes
      ? this.#read.filter((path) => !this.#inputs.has(path) && !METADATA.test(path))
      : undefined;
  }

  /** Why the output, given as its paths, may depend on more than the inputs; undefined if it does not. Call it after `watch`. */
  findOtherInput(output: Iterable<string>): string | undefined {
    const source = this.otherFiles()?.[0];
    if (source !== undefined) return `it reads ${source}`;
    // Every installer reads a manifest, so this file system records reads. A lock file may have been replaced instead.
    if (this.#read.some((path) => path.endsWith('package.json'))) return undefined;
    const scripted = [...output].find(
      (path) =>
        INSTALLED_MANIFEST.test(path) && INSTALL_SCRIPT.test(readFileSync(`${this.#worktree.path}/${path}`, 'utf8')),
    );
    return scripted && `${scripted} has an install script, and the file system has no access times`;
  }

  /**
   * Runs `command`, and notes the tracked files that it reads. `command` must not include our own `git status`, which
   * reads files too.
   */
  async watch<T>(command: () => Promise<T>): Promise<T> {
    const tracked = (await gitIn(this.#worktree, ['ls-files', '-z'])).stdout.split('\0').slice(0, -1);
    const accessTimes = new Map<string, number>();
    const pauses = new Pauses();
    for (const path of tracked) {
      const stats = statsOf(`${this.#worktree.path}/${path}`);
      if (stats?.isFile()) accessTimes.set(path, this.#markUnread(path, stats));
      await pauses.take();
    }
    const result = await command();
    for (const [path, before] of accessTimes) {
      if (statsOf(`${this.#worktree.path}/${path}`)?.atimeMs !== before) this.#read.push(path);
      await pauses.take();
    }
    if (this.#read.length === 0) this.#hasAccessTimes = this.#recordsOwnRead(accessTimes);
    // Otherwise plumbing commands report the files with new times as modified.
    await gitIn(this.#worktree, ['update-index', '-q', '--refresh'], { exitCodes: [1, 128] });
    return result;
  }

  /** Whether a read of our own changes one of these access times. It tells a command that reads nothing from `noatime`. */
  #recordsOwnRead(accessTimes: ReadonlyMap<string, number>): boolean {
    for (const [path, before] of accessTimes) {
      const file = `${this.#worktree.path}/${path}`;
      if (readSettings(file)?.length) return statsOf(file)?.atimeMs !== before;
    }
    return true;
  }

  /**
   * Resets a file's access time so that the next read shows, and returns that time. Only the first read after a write
   * is recorded: see `relatime` in mount(8).
   */
  #markUnread(path: string, { atimeMs, mtime, mtimeMs }: Stats): number {
    if (atimeMs <= mtimeMs) return atimeMs;
    orElse(() => utimesSync(`${this.#worktree.path}/${path}`, 0, mtime), ifInaccessible);
    return 0;
  }
}
