/** Tells the files that the hooks of a client create in a worktree from those of its agent. In doubt, a file is the agent's. */
import { existsSync, realpathSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { ifSwarmError } from '#base/errors/errors.ts';
import { runGit } from '#base/shell/git.ts';
import { Pauses } from '../../git/changes.ts';
import type { Worktree } from '../../git/place.ts';
import { DEPENDENCY_PATTERNS } from '../files/dependency-folders.ts';
import { FileState, listFiles } from '../files/path-scan.ts';
import { markWriters, readHookFiles } from '../files/provenance.ts';
import { exclude } from '../files/setup-changes.ts';

/** A call of a tool that can write. */
export type WritingCall =
  /** An edit writes the file at this absolute path, and no other. */
  | { readonly kind: 'edit'; readonly path: string }
  | {
      /** Both kinds can write any file. A `command` has ended when its result arrives, and a `process` may continue. */
      readonly kind: 'command' | 'process';
      readonly id: string;
      /** The input of the call, in which it may name files. */
      readonly text: string;
      /** The client's wall clock in ms, before the call began; undefined if it is unknown. */
      readonly at: number | undefined;
    };

/** What identifies the files of hooks in one session. */
export interface HookSigns {
  /** The id of the client's session. Hooks receive it, and their logs usually contain it. */
  readonly sessionId: string;
  /** Whether the text of a hook says that it writes the file at this absolute path. */
  readonly isOutput: (path: string) => boolean;
}

/** A time in which a call of the agent may have written any file. Wall clock in ms. */
interface Period {
  readonly from: number;
  until: number;
}

/** A file that seems to be a hook's, as it was last seen. */
interface Version extends Pick<FileState, 'size' | 'writeStamp'> {
  readonly hash: string | undefined;
  /** The times at which the file was rewritten. Appending to it, as to a log, does not count. */
  readonly rewrittenAt: readonly number[];
}

/** The tolerance for file times, which come from a clock that lags by up to one tick of the kernel. */
const CLOCK_LAG_MS = 10;

/**
 * Finds the files that a client's hooks write during one call of an executor. After each tool call it lists the
 * untracked files, and notes when each new one was last changed. A command counts as running until the end of the next
 * listing, so a late listing only attributes more files to the agent.
 */
export class HookWatch {
  readonly #worktree: Pick<Worktree, 'path' | 'record'>;
  readonly #signs: HookSigns[] = [];
  /** The change time of each untracked file when it was first listed, keyed by path; undefined if that proves nothing. */
  readonly #seen = new Map<string, number | undefined>();
  readonly #versions = new Map<string, Version>();
  readonly #periods: Period[] = [];
  readonly #running = new Map<string, Period>();
  readonly #edited: string[] = [];
  readonly #inputs: string[] = [];
  /** The `FileState.writeStamp` of each file of `onHookWrites`. */
  readonly #written = new Map<string, string>();
  /** The commands that have ended since the latest listing began; undefined unless another listing is due. */
  #ended: Period[] | undefined;
  #listedAt = Infinity;
  #listing: Promise<void> = Promise.resolve();

  constructor(worktree: Pick<Worktree, 'path' | 'record'>) {
    this.#worktree = worktree;
  }

  /** Starts the watch, which does nothing until then. Must be awaited before a client with hooks starts. */
  async begin(signs: HookSigns): Promise<void> {
    this.#signs.push(signs);
    for (const path of await readHookFiles(this.#worktree)) this.#follow(path);
    this.onProgress();
    await this.#listing;
  }

  onCall(call: WritingCall): void {
    if (this.#signs.length === 0) return;
    if (call.kind === 'edit') {
      this.#edited.push(call.path);
      return;
    }
    const period = { from: (call.at ?? 0) - CLOCK_LAG_MS, until: Infinity };
    this.#inputs.push(call.text);
    this.#periods.push(period);
    if (call.kind === 'command') this.#running.set(call.id, period);
  }

  /** Notes files that a hook has just written for certain. This needs no `begin`. */
  onHookWrites(paths: readonly string[]): void {
    for (const path of paths) this.#written.set(path, new FileState(this.#worktree, path).writeStamp);
  }

  /** Lists the files soon. `results` has the ids of the calls that have ended. */
  onProgress(results: readonly string[] = []): void {
    if (this.#signs.length === 0) return;
    if (this.#ended === undefined) this.#listing = this.#listing.then(() => this.#list());
    this.#ended = [...(this.#ended ?? []), ...results.flatMap((id) => this.#running.get(id) ?? [])];
    // `end` rethrows the error.
    this.#listing.catch(() => undefined);
  }

  async #list(): Promise<void> {
    const [ended = [], startedAt] = [this.#ended, Date.now()];
    this.#ended = undefined;
    const excludes = ['--exclude-standard', ...DEPENDENCY_PATTERNS.map((one) => `--exclude=${one}`)];
    // The agent may be rearranging its repository. The commands then remain open.
    const listed = await listFiles(this.#worktree, { excludes }).catch(ifSwarmError);
    if (listed === undefined) return;
    const pauses = new Pauses();
    for (const path of this.#versions.keys()) {
      this.#follow(path);
      await pauses.take();
    }
    for (const { path, state } of listed) {
      if (state !== 'untracked' || path.endsWith('/') || this.#seen.has(path)) continue;
      const file = new FileState(this.#worktree, path);
      const changedAt = Math.min(file.changedAt, file.writtenAt);
      // An older file was set aside or has come with a renamed directory, or its file system has a coarse clock.
      this.#seen.set(path, changedAt >= this.#listedAt - CLOCK_LAG_MS ? changedAt : undefined);
      if (this.#isOutsideCommands(this.#seen.get(path))) this.#follow(path);
      await pauses.take();
    }
    this.#listedAt = startedAt;
    for (const period of ended) period.until = Date.now() + CLOCK_LAG_MS;
  }

  #follow(path: string): void {
    const [before, file] = [this.#versions.get(path), new FileState(this.#worktree, path)];
    if (!file.exists || before?.writeStamp === file.writeStamp) return;
    const hasGrown =
      before === undefined || (file.size > before.size && [before.hash, undefined].includes(file.hash(before.size)));
    const rewrittenAt = [...(before?.rewrittenAt ?? []), ...(hasGrown ? [] : [file.changedAt])];
    this.#versions.set(path, { size: file.size, writeStamp: file.writeStamp, hash: file.hash(), rewrittenAt });
  }

  /**
   * Records the writers, after the client has ended. Returns the files that are newly left out of the commit.
   *
   * @throws SwarmError DATA_DAMAGED.
   */
  async end(): Promise<readonly string[]> {
    if (this.#signs.length + this.#written.size === 0) return [];
    const known = await readHookFiles(this.#worktree);
    const writers = await this.#findWriters(known);
    const added = (await markWriters(this.#worktree, writers)).filter((path) => !known.has(path));
    exclude(this.#worktree, added);
    return added;
  }

  /** The files that hooks have written so far. Records nothing. */
  async listHookFiles(): Promise<readonly string[]> {
    return this.#signs.length + this.#written.size === 0
      ? []
      : (await this.#findWriters(await readHookFiles(this.#worktree))).hook;
  }

  /** Sorts the files that may be a hook's by their writer. `known` are on record as a hook's. */
  async #findWriters(known: ReadonlySet<string>): Promise<Record<'agent' | 'hook', readonly string[]>> {
    this.onProgress();
    await this.#listing;
    const edited = new Set(this.#edited.flatMap(namesOf));
    const inputs = this.#inputs.join('\n');
    const agent: string[] = [];
    const certain = await this.#listWritten();
    const hook = [...certain];
    const pauses = new Pauses();
    for (const path of this.#signs.length === 0 ? [] : new Set([...known, ...this.#seen.keys()])) {
      if (certain.includes(path)) continue;
      const name = basename(path);
      const isRewritten = this.#versions.get(path)?.rewrittenAt.some((at) => !this.#isOutsideCommands(at));
      if (edited.has(name.toLowerCase()) || (isRewritten && !this.#hasSignOfHook(path))) agent.push(path);
      else if (known.has(path) || this.#isOutsideCommands(this.#seen.get(path)) || this.#hasSignOfHook(path))
        (hasWord(inputs, name) ? agent : hook).push(path);
      await pauses.take();
    }
    return { agent, hook };
  }

  /** The files of `onHookWrites` that have not changed since, and that the repository does not ignore. */
  async #listWritten(): Promise<readonly string[]> {
    const isUnchanged = ([path, stamp]: [string, string]) =>
      stamp && stamp === new FileState(this.#worktree, path).writeStamp;
    const paths = [...this.#written].filter(isUnchanged).map(([path]) => path);
    if (paths.length === 0) return [];
    // `gitIn` would also leave out the files of earlier calls.
    const args = [
      '--literal-pathspecs',
      'ls-files',
      '-z',
      '--cached',
      '--others',
      '--exclude-standard',
      '--',
      ...paths,
    ];
    return (await runGit(args, { cwd: this.#worktree.path })).stdout.split('\0').slice(0, -1);
  }

  #isOutsideCommands(at: number | undefined): boolean {
    return at !== undefined && !this.#periods.some(({ from, until }) => from <= at && at <= until);
  }

  #hasSignOfHook(path: string): boolean {
    const file = new FileState(this.#worktree, path);
    return this.#signs.some(
      ({ isOutput, sessionId }) =>
        isOutput(resolve(this.#worktree.path, path)) || path.includes(sessionId) || file.includes(sessionId),
    );
  }
}

/** The names under which an edited file may be listed: through a link, and on a file system that ignores case. */
function namesOf(path: string): readonly string[] {
  return [path, ...(existsSync(path) ? [realpathSync(path)] : [])].map((one) => basename(one).toLowerCase());
}

/** Whether `text` has the file name `name`, other than as a part of a longer one. */
export function hasWord(text: string, name: string): boolean {
  return new RegExp(`(?<![\\w.-])${RegExp.escape(name)}(?![\\w.-])`).test(text);
}
