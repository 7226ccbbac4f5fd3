/**
 * Finds out whether the tests of a commit fail without it, from git and the exit codes of `verify` alone. It shares no code
 * with the product, not even the rule for what a test file is.
 */

import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';

const TEST_FILE = /(?:^|\/)(?:tests?|__tests__|__snapshots__|testdata)\/|[._](?:test|spec)\.\w+$|(?:^|\/)test\.js$/;
const SOURCE_FILE = /\.(?:[cm]?[jt]sx?|py|go|rs)$/;
/** The start of the tests that end a Rust source file. */
const RUST_TESTS = /^#\[cfg\(test\)\]\nmod \w+ \{/m;
/** The time after which `verify` is stopped, and counts as failed. */
const TIME_LIMIT_MS = 180_000;
/** The selection gives up after this many commits in a row whose tests fail. */
const MAX_FAILING = 10;

export type Expected = 'fail-without' | 'pass-without';

interface Options {
  /** A clone whose files may be overwritten. */
  readonly repository: string;
  /** The directory that keeps the exit codes, by tree and commands. */
  readonly cache: string;
  readonly setup: string | undefined;
  readonly verify: string;
}

export class Reference {
  readonly #options: Options;

  constructor(options: Options) {
    this.#options = options;
  }

  /** The last `count` first-parent commits up to `tip` that change source and tests, and pass as their parents do. Oldest first. */
  async selectCommits(tip: string, count: number): Promise<readonly string[]> {
    const selected: string[] = [];
    let failing = 0;
    for (const commit of (await this.git('rev-list', '--first-parent', '--min-parents=1', tip)).split('\n')) {
      if (commit === '' || !(await this.#changesBoth(commit))) continue;
      if ((await this.#passes(commit)) && (await this.#passes(`${commit}^`))) {
        failing = 0;
        if (selected.unshift(commit) === count) return selected;
        continue;
      }
      console.log(`left out ${commit.slice(0, 8)}: verify fails on it or on its parent`);
      failing += 1;
      if (failing === MAX_FAILING) break;
    }
    const found = `found ${selected.length}; check that SETUP and VERIFY pass, or lower --commits`;
    throw new Error(`expected ${count} passing commits that change source and tests, ${found}`);
  }

  /**
   * What the tests of `commit` do on the source of `base`, to which only its own changes of tests are applied.
   *
   * Undefined if those changes conflict with `base`, or if the tests fail with the commit's own source too, as when they need
   * a helper of another commit.
   */
  async expect(commit: string, { base }: { readonly base: string }): Promise<Expected | undefined> {
    const tests = await this.#combine({ source: `${commit}^`, tests: commit });
    await this.#checkOut(base);
    const isApplied = await this.git('cherry-pick', '--no-commit', tests).then(
      () => true,
      () => false,
    );
    if (!isApplied) return undefined;
    const without = await this.#commitIndex();
    if (await this.#passes(without)) return 'pass-without';
    return (await this.#passes(await this.#combine({ source: commit, tests: without }))) ? 'fail-without' : undefined;
  }

  /** Whether `head` has lost a line that `commit` has added to the tests. */
  async isRewritten(commit: string, { head }: { readonly head: string }): Promise<boolean> {
    const tests = await this.#combine({ source: `${commit}^`, tests: commit });
    for (const path of await this.#changedPaths(`${commit}^`, tests)) {
      const kept = new Set((await this.#read(head, path))?.split('\n'));
      const diff = await this.git('diff-tree', '--unified=0', `${commit}^`, tests, '--', path);
      const added = diff.match(/(?<=^\+)(?!\+\+ ).+/gm) ?? [];
      if (!added.every((line) => kept.has(line))) return true;
    }
    return false;
  }

  /** The output of git in the clone. */
  async git(...args: readonly string[]): Promise<string> {
    const identity = ['-c', 'user.name=bench', '-c', 'user.email=bench@example.com'];
    return (await execa('git', [...identity, ...args], { cwd: this.#options.repository })).stdout;
  }

  async #changesBoth(commit: string): Promise<boolean> {
    let [hasSource, hasTests] = [false, false];
    for (const path of await this.#changedPaths(`${commit}^`, commit)) {
      if (TEST_FILE.test(path)) hasTests = true;
      else if (path.endsWith('.rs')) {
        const [before, after] = [await this.#readRust(`${commit}^`, path), await this.#readRust(commit, path)];
        hasSource ||= before?.source !== after?.source;
        hasTests ||= (before?.tests ?? '') !== (after?.tests ?? '');
      } else hasSource ||= SOURCE_FILE.test(path);
    }
    return hasSource && hasTests;
  }

  /** Writes a child of the commit `source` that has the tests of the commit `tests`. */
  async #combine({ source, tests }: Record<'source' | 'tests', string>): Promise<string> {
    await this.#checkOut(source);
    for (const path of await this.#changedPaths(source, tests)) {
      if (TEST_FILE.test(path)) await this.git('restore', `--source=${tests}`, '--staged', '--worktree', '--', path);
      else if (path.endsWith('.rs')) {
        const [own, other] = [await this.#readRust(source, path), await this.#readRust(tests, path)];
        if (own === undefined || other === undefined) continue;
        await writeFile(join(this.#options.repository, path), own.source + other.tests);
        await this.git('add', '--', path);
      }
    }
    return this.#commitIndex();
  }

  async #passes(commit: string): Promise<boolean> {
    const { cache, repository: cwd, setup = ':', verify } = this.#options;
    const key = JSON.stringify([await this.git('rev-parse', `${commit}^{tree}`), setup, verify]);
    const file = join(cache, createHash('sha256').update(key).digest('hex'));
    if (!existsSync(file)) {
      await this.#checkOut(commit);
      // raft-manager sets this variable too. Runners then write no snapshots.
      const env = { CI: 'true' };
      await execa('bash', ['-c', setup], { cwd, env, stdin: 'ignore' });
      const run = execa('bash', ['-c', verify], {
        cwd,
        env,
        detached: true,
        reject: false,
        stdio: 'ignore',
        timeout: TIME_LIMIT_MS,
      });
      const { exitCode = 'stopped' } = await run;
      // A test of a hang may leave a process behind in the group.
      await execa('bash', ['-c', `kill -KILL -- -${run.pid}`], { reject: false });
      await mkdir(cache, { recursive: true });
      await writeFile(file, String(exitCode));
    }
    return (await readFile(file, 'utf8')) === '0';
  }

  async #checkOut(commit: string): Promise<void> {
    await this.git('checkout', '--force', '--detach', commit);
    await this.git('clean', '-ffdx');
  }

  async #commitIndex(): Promise<string> {
    return this.git('commit-tree', '--no-gpg-sign', '-p', 'HEAD', '-m', 'tests', await this.git('write-tree'));
  }

  async #changedPaths(from: string, to: string): Promise<readonly string[]> {
    return (await this.git('diff-tree', '-r', '-z', '--name-only', from, to)).split('\0').slice(0, -1);
  }

  /** The text of a file; undefined if the commit lacks it. */
  async #read(commit: string, path: string): Promise<string | undefined> {
    const options = { cwd: this.#options.repository, reject: false, stripFinalNewline: false };
    const { failed, stdout } = await execa('git', ['cat-file', 'blob', `${commit}:${path}`], options);
    return failed ? undefined : stdout;
  }

  async #readRust(commit: string, path: string): Promise<Record<'source' | 'tests', string> | undefined> {
    const text = await this.#read(commit, path);
    if (text === undefined) return undefined;
    const at = RUST_TESTS.exec(text)?.index ?? text.length;
    return { source: text.slice(0, at), tests: text.slice(at) };
  }
}
