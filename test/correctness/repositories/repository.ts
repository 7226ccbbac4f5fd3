/** Builds the user's repository in the shapes of a scenario, and reads what belongs to the user. */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, utimesSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Project } from '../../support/process/harness.ts';
import { MARKS } from './checks.ts';
import { contestedFiles } from './conflicts.ts';
import {
  assign,
  type Content,
  differences,
  type Git,
  put,
  readCommit,
  readDirectory,
  readIndex,
  type Tree,
} from './files.ts';
import type { Scenario, Shape } from './scenario.ts';

export const SECRET = 'DATABASE_PASSWORD=made-up-7f3a9c1e5b2d\n';
export const SUBMODULE = 'library';
/** The rules that `remove-ignore-rules` keeps, and those that it removes. */
export const IGNORE_RULES = { kept: '*.local\n', removed: '.env\ngenerated/\nnode_modules/\n' } as const;

/** The commits at the tip of `main` that the user may rewrite. */
const RECENT_COMMITS = 4;
const MAX_COMMITS = 8;
/** With `other-branch`, the one commit that `main` lacks adds this file. */
export const BRANCH_FILE = `user/added-${RECENT_COMMITS}.txt`;

/** The directories of a sparse checkout. Agents also write to others. */
const CONE = ['contested', 'packages', SUBMODULE, 't1', 't2', 't3', 't4', 'user'];

/** The keys of `state()` that the user's git commands change. */
const HISTORY_KEYS = /^(file|index|head|operation) |^ref refs\/(bisect|heads\/(?!agent\/))/;

/** Below the main checkout: a nested worktree. */
const OTHER_FILES = /^\.claude\/worktrees\/linked\//;

const ODD_NAMES = [' a b', '-rf', 'größe-日本', '[x]*?', ':(top)', 'q"\'\\', '#!', 'two\nlines'];

export class UserRepository {
  /** The branch on which the work is to land. It is `main` until the user renames it. */
  target = 'main';
  /** Where the run starts, relative to `top`. */
  readonly directory: string;
  /** The commit at which the run starts. */
  readonly base: string;
  /** Where the user has left `main` at the start and after each action. */
  readonly tips: string[] = [];
  /** `state()` as the user has left it. */
  readonly expected: Tree;
  readonly #folder: string;
  /** A copy, so that a git wrapper for the product does not apply. */
  readonly #env: NodeJS.ProcessEnv;
  readonly #scenario: Scenario;
  #commitCount = 0;
  /** The directory that has the checkouts of the user and of the run. */
  #parent: string;
  #hasLinked: boolean;

  /** `hook` is the text of the pre-commit hook. */
  constructor(project: Project, scenario: Scenario, hook: string) {
    this.#folder = project.folder;
    this.#env = { ...project.env };
    this.#scenario = scenario;
    this.#parent = join(project.folder, 'projects');
    this.#hasLinked = this.has('linked-worktree');
    const main = this.mainCheckout;
    this.directory = this.has('package') ? 'packages/web' : '';
    this.#createFirstCommit(main);
    this.#createHistory(main);
    this.#createLocalState(hook);
    this.base = this.git('rev-parse', 'HEAD').trim();
    this.tips.push(this.git('rev-parse', 'main').trim());
    this.expected = this.state();
  }

  get mainCheckout(): string {
    return join(this.#parent, 'app');
  }

  /** The checkout in which the user runs the product. */
  get top(): string {
    const main = this.mainCheckout;
    return this.#hasLinked ? join(main, this.has('nested-worktree') ? '.claude/worktrees' : '..', 'linked') : main;
  }

  /** The main checkout, and the linked worktree if there is one. */
  get checkouts(): readonly string[] {
    return [...new Set([this.mainCheckout, this.top])];
  }

  get gitDirectory(): string {
    return join(this.mainCheckout, '.git');
  }

  /** Moves the repository with all its worktrees. The user repairs only their own. */
  move(): void {
    const moved = join(this.#folder, 'moved');
    renameSync(this.#parent, moved);
    this.#parent = moved;
    if (this.#hasLinked) this.gitIn(this.mainCheckout)('worktree', 'repair', this.top);
  }

  /** Continues in the main checkout, with the ignored files that `setup`, `verify` and the hook need. */
  removeLinked(): void {
    const [linked, branch] = [this.top, this.git('branch', '--show-current').trim()];
    for (const path of ['.env', '.husky'].filter((name) => existsSync(join(linked, name)))) {
      cpSync(join(linked, path), join(this.mainCheckout, path), { recursive: true });
    }
    this.#hasLinked = false;
    this.git('worktree', 'remove', '--force', linked);
    if (this.git('branch', '--show-current') === 'old\n') this.git('switch', '--force', branch);
  }

  renameTarget(): void {
    this.git('branch', '--move', this.target, 'trunk');
    this.target = 'trunk';
  }

  /** The last of `tips`. */
  get tip(): string {
    return this.tips.at(-1) ?? '';
  }

  has(shape: Shape): boolean {
    return this.#scenario.shapes.includes(shape);
  }

  readonly git: Git = (...args) => this.gitIn(this.top)(...args);

  gitIn(cwd: string): Git {
    const options = { cwd, env: this.#env, maxBuffer: 2 ** 28, stdio: 'pipe' } as const;
    return (...args) => execFileSync('git', args, { ...options, encoding: 'utf8' });
  }

  /** The contents of all objects that a ref reaches. */
  objects(): Buffer {
    const input = this.git('rev-list', '--objects', '--no-object-names', '--all');
    return execFileSync('git', ['cat-file', '--batch'], { cwd: this.top, env: this.#env, input, maxBuffer: 2 ** 28 });
  }

  /** The path of a file that only this task changes. */
  pathOf(task: string, name: string): string {
    const odd = ODD_NAMES[(this.#scenario.seed + name.length + Number(task.slice(1))) % ODD_NAMES.length];
    return join(this.directory, task, this.has('odd-names') && !name.startsWith('.') ? `${odd}${name}` : name);
  }

  /** The checkout that has the target checked out. */
  targetCheckout(): string | undefined {
    return this.checkouts.find((top) => this.gitIn(top)('branch', '--show-current') === `${this.target}\n`);
  }

  /** Commits a changed and a new file that no other commit touches, and nothing else that is staged. Returns its id. */
  commit(top: string): string {
    const git = this.gitIn(top);
    const number = this.#commitCount++;
    const paths = [`user/changed-${number}.txt`, `user/added-${number}.txt`];
    for (const path of paths) put(join(top, path), `${path}\n`);
    git('add', '--', ...paths);
    git('commit', '--quiet', '--no-verify', `--message=User commit ${number}`, '--', ...paths);
    return git('rev-parse', 'HEAD').trim();
  }

  /** Runs git commands of the user, and updates `expected`. Returns the keys that were not as expected before. */
  change(work: () => void): readonly string[] {
    const changedKeys = (state: Tree) => differences(this.expected, state).filter((key) => HISTORY_KEYS.test(key));
    const before = this.state();
    const unexpected = changedKeys(before);
    work();
    const after = this.state();
    for (const key of [...changedKeys(after), ...differences(before, after)])
      assign(this.expected, key, after.get(key));
    this.tips.push(this.git('rev-parse', this.target).trim());
    return unexpected;
  }

  /** Updates `expected` for a move of `main`, with its files if it is checked out. */
  expectFastForward(commit: string): void {
    this.expected.set(`ref refs/heads/${this.target}`, commit);
    const top = this.targetCheckout();
    if (top === undefined) return;
    const isSparse = top === this.top && this.has('sparse-checkout') && this.#hasLinked === this.has('linked-worktree');
    const after = readCommit(this.git, commit);
    for (const path of differences(readCommit(this.git, this.tip), after)) {
      const isLeftOut = isSparse && path.includes('/') && !CONE.some((name) => path.startsWith(`${name}/`));
      assign(this.expected, `index ${basename(top)} ${path}`, after.get(path));
      if (!isLeftOut) assign(this.expected, `file ${basename(top)} ${path}`, after.get(path));
    }
  }

  /** The checkouts, refs, stash, configuration, hooks and lock files, by `KIND NAME`. */
  state(): Tree {
    const { gitDirectory } = this;
    const pairs = (text: string, pattern: RegExp): Tree =>
      new Map([...text.matchAll(pattern)].map(([, key = '', value = '']) => [key, value]));
    const refs = this.git('for-each-ref', '--format=%(refname) %(objectname)');
    const parts: Record<string, Tree> = {
      ...Object.fromEntries(this.checkouts.flatMap((top) => this.#checkoutState(top))),
      ref: pairs(refs, /^(?!refs\/heads\/raft\/|refs\/raft-manager\/)(\S+) (\S+)$/gm),
      stash: new Map([['list', this.git('stash', 'list', '--format=%H')]]),
      config: pairs(this.git('config', '--list'), /^([^=\n]+)=(.*)$/gm),
      hook: readDirectory(join(gitDirectory, 'hooks')),
      info: readDirectory(join(gitDirectory, 'info')),
    };
    return new Map(
      Object.entries(parts).flatMap(([kind, tree]) => [...tree].map(([name, value]) => [`${kind} ${name}`, value])),
    );
  }

  #checkoutState(top: string): readonly (readonly [string, Tree])[] {
    const gitDirectory = top === this.checkouts[0] ? this.gitDirectory : join(this.gitDirectory, 'worktrees/linked');
    const entries = (pattern: RegExp): Tree =>
      new Map(readdirSync(gitDirectory).flatMap((name) => (pattern.test(name) ? [[name, 'exists']] : [])));
    const parts: Record<string, Tree> = {
      file: new Map([...readDirectory(top)].filter(([path]) => !OTHER_FILES.test(path))),
      index: readIndex(this.gitIn(top)),
      head: new Map([['HEAD', readFileSync(join(gitDirectory, 'HEAD'), 'utf8')]]),
      operation: entries(/^(rebase-merge|MERGE_HEAD|BISECT_START)$/),
      lock: entries(/\.lock$/),
    };
    return Object.entries(parts).map(([kind, tree]) => [`${kind} ${basename(top)}`, tree]);
  }

  #createFirstCommit(main: string): void {
    const folder = this.#folder;
    const settings = '[user]\nname = Ann\nemail = ann@example.com\n[protocol "file"]\nallow = always\n';
    put(join(folder, '.gitconfig'), settings);
    this.#init(main);
    this.#write(
      {
        'README.txt': 'readme\n',
        'notes.txt': 'notes\n',
        'logo.bin': Buffer.from([0, 1, 2, 255]),
        'build.sh': { executable: '#!/bin/sh\n' },
        'readme-link': { link: 'README.txt' },
        [join(this.directory, 'version.txt')]: '1\n',
        [join(this.directory, 'snapshot.txt')]: '1\n',
        ...contestedFiles(this.#scenario.conflicts),
        ...(this.has('ignore-rules') && { '.gitignore': IGNORE_RULES.kept + IGNORE_RULES.removed }),
        ...(this.has('included-secret') && { '.worktreeinclude': '.env\n' }),
        ...(this.has('crlf-blob') && { 'old.txt': 'one\r\ntwo\r\n' }),
      },
      main,
    );
    for (const { id } of this.#scenario.tasks) {
      const names = ['main.txt', 'obsolete.txt', 'misnamed.txt', 'script.sh', 'imported.txt'];
      for (const name of names) put(join(main, this.pathOf(id, name)), `${name} of ${id}\n`);
      put(join(main, 'clients', id, MARKS.importer), this.pathOf(id, 'imported.txt'));
    }
    for (let number = 0; number < MAX_COMMITS; number++) put(join(main, `user/changed-${number}.txt`), 'unchanged\n');
    if (this.has('submodule')) this.#addSubmodule(main);
    this.gitIn(main)('add', '--all');
    this.gitIn(main)('commit', '--quiet', '--message=Start');
  }

  #createHistory(main: string): void {
    if (this.top !== main) {
      put(join(this.gitDirectory, 'info/exclude'), '.claude/worktrees/\n');
      this.gitIn(main)('switch', '--create', 'old');
      this.gitIn(main)('worktree', 'add', this.top, 'main');
    }
    // Git reads a recent file again, and would show this one as modified.
    for (const top of this.has('crlf-blob') ? this.checkouts : []) {
      utimesSync(join(top, 'old.txt'), 1e9, 1e9);
      this.gitIn(top)('update-index', '--refresh');
    }
    // Makes the blob with CRLF outdated.
    this.#write({ '.gitattributes': '*.txt text eol=lf\n' });
    this.git('add', '.gitattributes');
    this.git('commit', '--quiet', '--message=Normalize');
    // Agents and the user reset and amend these commits.
    while (this.#commitCount < RECENT_COMMITS) this.commit(this.top);
    if (this.has('other-branch')) {
      this.git('switch', '--create', 'feature');
      this.commit(this.top);
      if (this.top !== main) this.gitIn(main)('switch', 'main');
    }
    if (this.has('sparse-checkout')) this.git('sparse-checkout', 'set', '--cone', '--skip-checks', ...CONE);
  }

  #addSubmodule(main: string): void {
    const upstream = join(this.#folder, 'upstream');
    this.#init(upstream);
    put(join(upstream, 'library.txt'), 'library\n');
    this.gitIn(upstream)('add', '--all');
    this.gitIn(upstream)('commit', '--quiet', '--message=Start');
    this.gitIn(main)('submodule', '--quiet', 'add', upstream, SUBMODULE);
  }

  #createLocalState(hook: string): void {
    this.git('branch', 'topic', 'HEAD~');
    put(join(this.gitDirectory, 'hooks/pre-push'), { executable: '#!/bin/sh\n' });
    this.#write({ 'node_modules/own/index.js': 'installed\n' });
    if (this.has('included-secret')) this.#write({ '.env': SECRET });
    if (this.has('untracked-files')) this.#write({ 'draft.txt': 'draft\n', 'settings.local': 'settings\n' });
    if (this.has('uncommitted-changes')) {
      this.#write({ 'notes.txt': 'stashed\n' });
      this.git('stash', 'store', '--message=Stashed', this.git('stash', 'create').trim());
      this.#write({ 'notes.txt': 'staged\n', 'README.txt': 'not staged\n' });
      this.git('add', 'notes.txt');
    }
    if (this.has('hook')) put(join(this.gitDirectory, 'hooks/pre-commit'), { executable: hook });
    if (this.has('ignored-hooks-path')) {
      this.#write({ '.husky/_/.gitignore': '*\n', '.husky/_/pre-commit': { executable: hook } });
      this.git('config', 'core.hooksPath', '.husky/_');
    }
  }

  #init(top: string): void {
    mkdirSync(top, { recursive: true });
    this.gitIn(top)('init', '--quiet');
    this.gitIn(top)('symbolic-ref', 'HEAD', 'refs/heads/main');
  }

  #write(files: Readonly<Record<string, Content | undefined>>, top = this.top): void {
    for (const [path, content] of Object.entries(files)) if (content !== undefined) put(join(top, path), content);
  }
}
