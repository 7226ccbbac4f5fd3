/** The files of the commit that worktrees start from. Untracked and modified files are not in them. */
import { randomUUID } from 'node:crypto';
import { posix } from 'node:path';
import { runGit } from '#base/shell/git.ts';
import { normalizeBlobText } from '#work/git/objects.ts';
import { isOmitted, omittedPaths } from '#work/git/omitted-paths.ts';

interface Entry {
  readonly mode: string;
  readonly id: string;
}

const SYMBOLIC_LINK = '120000';
const EXECUTABLE = '100755';

/** The files of one commit. Paths are relative to the top of the repository, which is `.`. */
export class GitTree {
  readonly #repository: string;
  readonly #entries: ReadonlyMap<string, Entry>;
  readonly #texts = new Map<string, string>();

  private constructor(repository: string, entries: ReadonlyMap<string, Entry>) {
    this.#repository = repository;
    this.#entries = entries;
  }

  /** The tree of `commit` without its omitted paths; empty if there is no commit. */
  static async open(repository: string, commit = 'HEAD'): Promise<GitTree> {
    const { stdout } = await runGit(['ls-tree', '-r', '-z', '--full-tree', commit], {
      cwd: repository,
      exitCodes: [128],
    });
    const omitted = await omittedPaths(repository);
    const entries = new Map<string, Entry>();
    for (const line of stdout.split('\0')) {
      const [, mode, id, path] = /^(\d+) blob (\S+)\t(.*)$/s.exec(line) ?? [];
      if (mode !== undefined && id !== undefined && path !== undefined && !isOmitted(omitted, path))
        entries.set(path, { mode, id });
    }
    return new GitTree(repository, entries);
  }

  has(directory: string, name: string): boolean {
    return this.#entries.has(posix.join(directory, name));
  }

  isExecutable(directory: string, name: string): boolean {
    return this.#entries.get(posix.join(directory, name))?.mode === EXECUTABLE;
  }

  /** The files in `directory` and its subdirectories, relative to it. */
  below(directory: string): readonly string[] {
    const prefix = directory === '.' ? '' : `${directory}/`;
    return [...this.#entries.keys()].filter((path) => path.startsWith(prefix)).map((path) => path.slice(prefix.length));
  }

  /** The text of a file without a byte order mark and with LF line endings; empty if it does not exist. */
  async read(directory: string, name: string): Promise<string> {
    const path = posix.join(directory, name);
    await this.load([path]);
    const text = this.#texts.get(path) ?? '';
    if (this.#entries.get(path)?.mode !== SYMBOLIC_LINK) return text;
    // Only one link is followed, so that a cycle ends.
    const target = posix.join(posix.dirname(path), text);
    await this.load([target]);
    return this.#texts.get(target) ?? '';
  }

  /** Fetches files for later calls of `read`, with one git process. */
  async load(paths: readonly string[]): Promise<void> {
    const wanted = paths.filter((path) => this.#entries.has(path) && !this.#texts.has(path));
    if (wanted.length === 0) return;
    // Sizes in bytes cannot delimit decoded text.
    const separator = randomUUID();
    const input = wanted.map((path) => `${this.#entries.get(path)?.id}\n`).join('');
    const { stdout } = await runGit(['cat-file', `--batch=${separator}`], { cwd: this.#repository, input });
    const [, ...texts] = stdout.split(`${separator}\n`);
    for (const [at, path] of wanted.entries()) {
      const text = (texts[at] ?? '').slice(0, -1);
      this.#texts.set(path, normalizeBlobText(text));
    }
  }
}
