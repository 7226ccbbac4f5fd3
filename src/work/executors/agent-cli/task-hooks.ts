/**
 * Protects the hooks of any client in a worktree. A hook runs its script at that script's place in the worktree, so it
 * finds the task's files by any means. While it runs, the script and its directory of hooks have the run's versions.
 */

import { join, relative } from 'node:path';
import { isWithin, writeFile } from '#base/shell/files.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { asPath, listText } from '#base/values/text.ts';
import type { ClientLaunch } from '#definitions/agents/client-keys.ts';
import {
  findHookScripts,
  findRelativeScript,
  type HookScripts,
  hookDirectory,
  withLocatedScripts,
  withMovedDirectories,
} from '../../clients/hook-scripts.ts';
import { canonical, isFile } from '../../sandbox/paths.ts';
import { HookSubstitutes } from '../../worktree/checkout/hook-substitutes.ts';
import { RunFiles } from '../../worktree/checkout/run-files.ts';
import type { Execution } from '../port.ts';
import { candidatePaths, type ScriptPlace } from './checkout-scripts.ts';
import { behindGate, openGate } from './hook-gate.ts';
import { parseSettingsFile, type Settings } from './settings-files.ts';

const MAX_NAMED_FILES = 3;

type Checkout = NonNullable<Execution['checkout']> & { readonly files: RunFiles };

/** A file that a hook may mean. One of the repository has a `name` from its top, and its `path` is in the worktree. */
interface Candidate {
  readonly path: string;
  readonly name?: string;
  readonly exists: boolean;
}

/** The hooks of one call. Without a worktree, the task works in the user's own files, and nothing is substituted. */
export class TaskHooks {
  readonly #checkout: Checkout | undefined;
  readonly #watch: Execution['hookWatch'];
  /** The scripts of the hooks, relative to the top of the worktree. */
  readonly #scripts = new Set<string>();
  readonly #pinned = new Set<string>();
  readonly #added = new Map<string, string>();

  private constructor(checkout?: Checkout, watch?: Execution['hookWatch']) {
    this.#checkout = checkout;
    this.#watch = watch;
  }

  /** @throws SwarmError as `RunFiles.open`. */
  static async open({ checkout, hookWatch }: Pick<Execution, 'checkout' | 'hookWatch'>): Promise<TaskHooks> {
    if (checkout === undefined) return new TaskHooks();
    const files = await RunFiles.open({ base: checkout.base, repository: checkout.worktree.place.repository });
    return new TaskHooks({ ...checkout, files }, hookWatch);
  }

  /** A directory that exists while the client runs, and that no sandbox may write. Undefined without a worktree. */
  get directory(): string | undefined {
    return this.#checkout && join(this.#checkout.worktree.record, 'hook-gate');
  }

  /**
   * The base's version of the settings file at `path` in the user's checkout. Empty unless a switch of branches has
   * removed or changed that file.
   *
   * @throws SwarmError as `parseSettingsFile` and `runGit`.
   */
  async readLostSettings(path: string): Promise<Settings> {
    const name = this.#inRepository(path);
    const text = name === undefined ? undefined : await this.#checkout?.files.readLostText(name);
    return text === undefined ? {} : parseSettingsFile(text, path);
  }

  /** The scripts of `hook`, as the task runs them. */
  findScripts(hook: ClientLaunch, place: ScriptPlace): HookScripts {
    return findHookScripts(hook, (path) => this.#listCandidates(path, place).find(({ exists }) => exists)?.path);
  }

  /** The hook as the client must run it. If it has a script of the project, it becomes a command for a shell. */
  protect(written: ClientLaunch, place: ScriptPlace): ClientLaunch {
    const inWorktree = (path: string) => this.#listCandidates(path, place).find(({ name }) => name !== undefined)?.path;
    const hook = written.args
      ? written
      : { ...written, command: withMovedDirectories(written.command ?? '', inWorktree) };
    const located = withLocatedScripts(hook, (path) => this.#choose(path, place)?.path);
    if (this.#register(hook, place).length === 0) return findRelativeScript(hook) === undefined ? hook : located;
    const { args: _args, ...rest } = located;
    return { ...rest, command: this.guard(toShellCommand(located, place.cwd)) };
  }

  /** The shell command that runs `command` while the files of all hooks have the run's versions. */
  guard(command: string): string {
    return this.directory === undefined ? command : behindGate(this.directory, command);
  }

  /**
   * Substitutes the scripts of a hook that cannot be wrapped, for the whole call. Returns their absolute paths and those
   * of their directories of hooks, which the client must keep the task from editing.
   */
  pin(hook: ClientLaunch, place: ScriptPlace): readonly string[] {
    const paths = this.#register(hook, place).map((script) => hookDirectory(script) ?? script);
    for (const path of paths) this.#pinned.add(path);
    return paths.map((path) => join(canonical(this.#checkout?.worktree.path ?? ''), path));
  }

  /** Adds an executable file to `directory`, and returns its path. */
  addScript(name: string, text: string): string {
    const path = join(this.directory ?? '', name);
    this.#added.set(path, text);
    return path;
  }

  /**
   * Starts to serve the hooks. The returned function gives the task its own files back, and must be called when the
   * client has ended. Undefined if there is nothing to serve.
   *
   * @throws SwarmError as `openGate` and `runGit`.
   */
  async start(): Promise<(() => Promise<void>) | undefined> {
    const [checkout, directory, pinned] = [this.#checkout, this.directory, [...this.#pinned]];
    if (checkout === undefined || directory === undefined || this.#scripts.size + this.#added.size === 0)
      return undefined;
    const substitutes = await HookSubstitutes.read(checkout.worktree, checkout.files, [...this.#scripts]);
    const close = await openGate(directory, {
      onEnter: async () => replacedFilesNotice(await substitutes.beginHook()),
      onEmpty: async () => {
        const written = await substitutes.endHooks(pinned);
        this.#watch?.onHookWrites(written);
      },
    });
    const stop = (): Promise<void> => close().finally(() => substitutes.restore());
    try {
      for (const [path, text] of this.#added) await writeFile(path, text, { mode: 0o700 });
      await substitutes.apply(pinned);
      return stop;
    } catch (error) {
      await stop();
      throw error;
    }
  }

  /** Adds the scripts of `hook` in the repository to those that are substituted, and returns them. */
  #register(hook: ClientLaunch, place: ScriptPlace): readonly string[] {
    const scripts = findHookScripts(hook, (path) => this.#choose(path, place)?.name).paths;
    for (const script of scripts) this.#scripts.add(script);
    return scripts;
  }

  /** The file that a hook means by `path`. One that is missing counts too, because the task must not provide it. */
  #choose(path: string, place: ScriptPlace): Candidate | undefined {
    const candidates = this.#listCandidates(path, place);
    return candidates.find(({ exists }) => exists) ?? candidates.find(({ name }) => name !== undefined);
  }

  #listCandidates(written: string, place: ScriptPlace): readonly Candidate[] {
    const checkout = this.#checkout;
    // A home directory under version control also has installed programs, which must stay where they are.
    const isInstalled = /^~?\//.test(written) && isWithin(checkout?.worktree.place.repository ?? '/', place.home);
    return candidatePaths(written, place).map((path) => {
      const name = isInstalled ? undefined : this.#inRepository(path);
      if (checkout === undefined || name === undefined) return { path, exists: isFile(path) };
      return { path: join(canonical(checkout.worktree.path), name), name, exists: checkout.files.has(name) };
    });
  }

  /**
   * The path from the top of the worktree or the user's checkout. Undefined if `path` leads into neither, or into a git directory.
   */
  #inRepository(path: string): string | undefined {
    if (this.#checkout === undefined) return undefined;
    const { path: worktree, place } = this.#checkout.worktree;
    const tops = [worktree, place.repository].map(canonical);
    const names = [path, canonical(path)].flatMap((one) =>
      tops.flatMap((top) => (isWithin(top, one) ? relative(top, one) : [])),
    );
    return names[0]?.split('/').includes('.git') ? undefined : names[0];
  }
}

/** What the agent, and the user of a parked task, are told if a hook fails while the task's versions of `paths` are set aside. */
function replacedFilesNotice(paths: readonly string[]): string {
  if (paths.length === 0) return '';
  return `This hook ran without the task's edits of ${listText(paths.map(asPath), MAX_NAMED_FILES)}. It gets them only if the user copies them to their checkout.\n`;
}

/** The command of a hook for a shell. A hook with `args` has none, so its client would have replaced the placeholder. */
export function toShellCommand({ args, command = '' }: ClientLaunch, cwd: string): string {
  if (args === undefined) return command;
  return [command, ...args].map((word) => shellWord(word.replaceAll(/\$\{[A-Z]+_PROJECT_DIR\}/g, () => cwd))).join(' ');
}
