import { join } from 'node:path';
import { hasKind, SwarmError } from '#base/errors/errors.ts';
import { mkdir, rm } from '#base/shell/files.ts';
import { type GitAnswer, type GitRun, gitFolderOf, gitSettings } from '#base/shell/git.ts';
import { lastValue } from '#base/shell/git-settings.ts';
import { type Commit, type CommitDraft, hasSignature, listCommits, UTF8_MESSAGES, writeCommit } from './commits.ts';
import { mergeVersions, readFileVersions, storeVersion } from './file-versions.ts';
import type { Texts } from './line-merge.ts';
import { omittedPaths } from './omitted-paths.ts';
import { gitIn, type Worktree } from './place.ts';
import { type CommitSettings, commitSettings, FALLBACK_IDENTITY } from './signing.ts';
import { type Git, loadIndex } from './temporary-index.ts';
import { parseUnmerged, type Sides } from './versions.ts';

/** A commit and its tree. */
export type Tip = Pick<Commit, 'id' | 'tree'>;

export type Merged = { readonly tree: string } | { readonly conflicts: readonly string[] };

/**
 * Merges trees and writes commits without changing the HEAD, index or files of the checkout, whose lock the caller holds.
 * No hook runs. The caller must `close` it.
 *
 * `git merge-tree` needs git 2.40 for this. Instead, merges use a separate index and an empty working tree: git treats
 * missing files as unchanged, and writes only the files that a merge changes.
 */
export class TreeMerger {
  readonly #checkout: Worktree;
  readonly #signal: AbortSignal | undefined;
  readonly #scratch: string;
  readonly #overrides: readonly string[];
  /** The tree in the index; undefined before the first merge and after a conflict. */
  #loaded: string | undefined;
  #settings: CommitSettings | undefined;
  #strategy: readonly string[] | undefined;

  /** `overrides` are settings of git for the merges, as `name=value`. */
  constructor(checkout: Worktree, signal: AbortSignal | undefined, overrides: readonly string[] = []) {
    this.#overrides = overrides;
    this.#checkout = checkout;
    this.#signal = signal;
    this.#scratch = join(checkout.record, 'scratch');
  }

  /** Runs a git command that needs no index. */
  git(args: readonly string[], run: Partial<GitRun> = {}): Promise<GitAnswer> {
    return gitIn(this.#checkout, args, { signal: this.#signal, settings: UTF8_MESSAGES, ...run });
  }

  /** The commits that these arguments of `git rev-list` select. */
  list(...selection: readonly string[]): Promise<readonly Commit[]> {
    return listCommits(this.#checkout, selection, this.#signal);
  }

  /** Reads commits by their full ids with one process, and returns a function that looks them up. */
  async read(ids: readonly string[]): Promise<(id: string) => Commit> {
    const commits = new Map((await this.list('--no-walk', ...ids)).map((commit) => [commit.id, commit]));
    return (id) => {
      const commit = commits.get(id);
      if (commit === undefined) throw new SwarmError('BAD_INPUT', `${id} is not the full id of a commit`);
      return commit;
    };
  }

  /** Writes a commit, which is signed if the user's commits are. */
  async write(draft: CommitDraft): Promise<Tip> {
    const settings = await this.#commitSettings();
    return { id: await writeCommit(this.#checkout, draft, { settings, signal: this.#signal }), tree: draft.tree };
  }

  /** True if `commit` is unsigned although `write` would sign it. */
  async lacksSignature(commit: string): Promise<boolean> {
    return (await this.#commitSettings()).isSigned && !(await hasSignature(this.#checkout, commit, this.#signal));
  }

  /** True if `commit` is signed although `write` would not sign its copy, as after the key agent has forgotten a passphrase. */
  async losesSignature(commit: string): Promise<boolean> {
    return !(await this.#commitSettings()).isSigned && (await hasSignature(this.#checkout, commit, this.#signal));
  }

  /** Applies the difference between `base` and `theirs` to `ours` with a three-way merge. */
  async apply(ours: Tip, base: string, theirs: Commit): Promise<Merged> {
    if (base === ours.id) return { tree: theirs.tree };
    let change = theirs.id;
    if (theirs.parents.join() !== base) {
      const squash = ['commit-tree', '--no-gpg-sign', '-m', 'Squash', '-p', base, theirs.tree];
      change = (await this.git(squash, { environment: FALLBACK_IDENTITY })).stdout.trim();
    }
    // With `--no-commit`, git merges into the index and ignores HEAD.
    const pick = ['cherry-pick', '--no-commit', ...(await this.#strategyOptions()), change];
    const sides = { ours, base, theirs };
    try {
      return await this.#mergeWith(pick, sides);
    } catch (error) {
      // The strategy of git before 2.34 cannot write a file whose line endings contradict its attributes.
      if (!hasKind(error, 'git') || !String(error.details.output).includes('add_cacheinfo')) throw error;
      return this.#mergeWith([...pick, '--strategy-option=renormalize'], sides);
    }
  }

  /**
   * Merges as `git merge` does. Undefined if `ours` contains `theirs`.
   *
   * @throws SwarmError BAD_INPUT if they have no common ancestor.
   */
  async merge(ours: Tip, theirs: Commit): Promise<Merged | undefined> {
    if (theirs.parents.includes(ours.id)) return { tree: theirs.tree };
    const { stdout } = await this.git(['merge-base', '--all', ours.id, theirs.id], { exitCodes: [1] });
    const [base, ...others] = stdout.split('\n').filter((id) => id !== '');
    if (base === undefined) {
      throw new SwarmError('BAD_INPUT', `cannot merge ${theirs.id} into ${ours.id}: they have no common ancestor`);
    }
    if (base === theirs.id) return undefined;
    if (others.length === 0) return this.apply(ours, base, theirs);
    return this.#mergeWith(['merge-recursive', base, ...others, '--', ours.id, theirs.id], { ours, base, theirs });
  }

  /** Resolves the conflicts of the last merge with the versions of `files` in `tree`, and returns the merged tree. */
  async resolve(files: readonly string[], tree: string): Promise<string> {
    const reset = ['--literal-pathspecs', 'reset', '--quiet', '--pathspec-from-file=-', '--pathspec-file-nul', tree];
    await this.#inScratch(reset, { input: files.join('\0') });
    return (await this.#inScratch(['write-tree'])).stdout.trim();
  }

  /**
   * Resolves the conflicts of the last merge with `merge`, and returns the merged tree. Undefined if one remains, or is in a
   * file that git does not merge as text.
   */
  async resolveTexts(merge: (path: string, texts: Texts) => string | undefined): Promise<string | undefined> {
    const git: Git = (args, run) => this.#inScratch(args, run);
    const unmerged = await this.#unmerged();
    if (unmerged.size === 0 || !(await this.#mergesAsText([...unmerged.keys()]))) return undefined;
    const read = await readFileVersions(git, [...unmerged.values()].flatMap(Object.values));
    let entries = '';
    for (const [path, { base, ours, theirs }] of unmerged) {
      const merged = mergeVersions({ base: read(base), ours: read(ours), theirs: read(theirs) }, (texts) =>
        merge(path, texts),
      );
      if (merged === undefined) return undefined;
      entries += `${await storeVersion(git, merged)}\t${path}\0`;
    }
    await git(['update-index', '-z', '--index-info'], { input: entries });
    return (await git(['write-tree'])).stdout.trim();
  }

  async close(): Promise<void> {
    this.#loaded = undefined;
    await rm(this.#scratch, { recursive: true, force: true });
  }

  async #mergeWith(
    command: readonly string[],
    { base, ours, theirs }: { readonly ours: Tip; readonly base: string; readonly theirs: Commit },
  ): Promise<Merged> {
    const isFresh = this.#loaded !== ours.tree;
    if (isFresh) await this.#load(ours.tree);
    this.#loaded = undefined;
    const { exitCode } = await this.#inScratch(command, {
      exitCodes: isFresh ? [1] : [1, 128],
      settings: this.#overrides,
    });
    // A file from an earlier merge can look modified, for example if it was committed with the wrong line endings.
    if (exitCode === 128) return this.#mergeWith(command, { base, ours, theirs });
    if (exitCode === 0) {
      this.#loaded = (await this.#inScratch(['write-tree'])).stdout.trim();
      return { tree: this.#loaded };
    }
    const conflicts = [...(await this.#unmerged()).keys()];
    if (conflicts.length > 0) return { conflicts };
    // Some conflicts between renamed directories leave no unmerged entry.
    return { conflicts: entriesOf(await this.git(['diff-tree', '-r', '-z', '--name-only', base, theirs.id])) };
  }

  /** Whether each path has git's own driver for text, or one that `overrides` have replaced. */
  async #mergesAsText(paths: readonly string[]): Promise<boolean> {
    const { stdout } = await this.#inScratch(['check-attr', '-z', '--stdin', 'merge'], { input: paths.join('\0') });
    const byDefault = lastValue(await gitSettings(this.#checkout.path), 'merge.default') ?? 'text';
    const isText = (driver: string): boolean =>
      ['set', 'text'].includes(driver) || this.#overrides.some((one) => one.startsWith(`merge.${driver}.driver=`));
    return stdout.split('\0').every((value, at) => at % 3 !== 2 || isText(value === 'unspecified' ? byDefault : value));
  }

  async #unmerged(): Promise<ReadonlyMap<string, Sides>> {
    return parseUnmerged((await this.#inScratch(['ls-files', '--unmerged', '-z'])).stdout);
  }

  async #load(tree: string): Promise<void> {
    await this.close();
    await mkdir(join(this.#scratch, 'files'), { recursive: true, mode: 0o700 });
    await loadIndex((args, run) => this.#inScratch(args, run), this.#checkout.place, tree);
    // `.gitattributes` files select merge drivers, and recent releases of git do not read them from the index. Exit
    // code 1 means that there are none.
    await this.#inScratch(['checkout', '--quiet', '--', ':(glob)**/.gitattributes'], { exitCodes: [1] });
  }

  async #inScratch(args: readonly string[], run: Partial<GitRun> = {}): Promise<GitAnswer> {
    const { path, place } = this.#checkout;
    // The patterns of the checkout keep a merge from writing, and so downloading, omitted files.
    const isSparse = (await omittedPaths(place.repository)).size > 0;
    const cwd = join(this.#scratch, 'files');
    return this.git(args, {
      ...run,
      cwd,
      settings: [`core.sparseCheckout=${isSparse}`, 'core.splitIndex=false', ...(run.settings ?? [])],
      environment: {
        GIT_DIR: gitFolderOf(path) ?? path,
        GIT_WORK_TREE: cwd,
        GIT_INDEX_FILE: join(this.#scratch, 'index'),
      },
    });
  }

  async #commitSettings(): Promise<CommitSettings> {
    this.#settings ??= await commitSettings(this.#checkout);
    return this.#settings;
  }

  /**
   * The options that override an unusual merge strategy of the user. `git cherry-pick` obeys `pull.twohead`, and a
   * strategy such as `ours` would discard the change.
   */
  async #strategyOptions(): Promise<readonly string[]> {
    if (this.#strategy === undefined) {
      const strategy = lastValue(await gitSettings(this.#checkout.path), 'pull.twohead') ?? '';
      this.#strategy = ['', 'ort'].includes(strategy.trim()) ? [] : ['--strategy=recursive'];
    }
    return this.#strategy;
  }
}

function entriesOf({ stdout }: GitAnswer): readonly string[] {
  return stdout.split('\0').filter((entry) => entry !== '');
}
