/** Builds the user's repository in the shapes of a scenario, and reads what belongs to the user. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import type { Project } from '../../support/process/harness.ts';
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

const ODD_NAMES = [' a b', '-rf', 'größe-日本', '[x]*?', ':(top)', 'q"\'\\', '#!', 'two\nlines'];

export class UserRepository {
  readonly top: string;
  /** Where the run starts, relative to `top`. */
  readonly directory: string;
  /** The commits that the user has made on `main`, from the base of the run on. */
  readonly commits: string[] = [];
  /** `state()` as the user has left it. */
  readonly expected: Tree;
  readonly #folder: string;
  /** A copy, so that a git wrapper for the product does not apply. */
  readonly #env: NodeJS.ProcessEnv;
  readonly #scenario: Scenario;

  /** `hook` is the text of the pre-commit hook. */
  constructor(project: Project, scenario: Scenario, hook: string) {
    this.#folder = project.folder;
    this.#env = { ...project.env };
    this.#scenario = scenario;
    this.top = join(project.folder, 'app');
    this.directory = this.has('package') ? 'packages/web' : '';
    this.#createHistory();
    this.#createLocalState(hook);
    this.commits.push(this.git('rev-parse', 'HEAD').trim());
    this.expected = this.state();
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

  /** Commits a changed and a new file, and nothing else that is staged. */
  commit(): void {
    const files = { 'NEWS.txt': 'changed during the run\n', 'user/new.txt': 'added during the run\n' };
    this.#write(files);
    this.git('add', '--', ...Object.keys(files));
    this.git('commit', '--quiet', '--no-verify', '--message=User', '--', ...Object.keys(files));
    const commit = this.git('rev-parse', 'HEAD').trim();
    this.expectFastForward(commit);
    this.commits.push(commit);
  }

  /** Updates `expected` for a move of `main` with its files. */
  expectFastForward(commit: string): void {
    const after = readCommit(this.git, commit);
    for (const path of differences(readCommit(this.git, this.commits.at(-1) ?? ''), after)) {
      for (const kind of ['file', 'index']) assign(this.expected, `${kind} ${path}`, after.get(path));
    }
    this.expected.set('ref refs/heads/main', commit);
  }

  /** The checkout, index, refs, stash, configuration, hooks and lock files, by `KIND NAME`. */
  state(): Tree {
    const gitDirectory = join(this.top, '.git');
    const pairs = (text: string, pattern: RegExp): Tree =>
      new Map([...text.matchAll(pattern)].map(([, key = '', value = '']) => [key, value]));
    const refs = this.git('for-each-ref', '--format=%(refname) %(objectname)');
    const locks = readdirSync(gitDirectory).filter((name) => name.endsWith('.lock'));
    const parts: Record<string, Tree> = {
      file: readDirectory(this.top),
      index: readIndex(this.git),
      ref: pairs(refs, /^(?!refs\/heads\/raft\/|refs\/raft-manager\/)(\S+) (\S+)$/gm),
      head: new Map([['HEAD', this.git('symbolic-ref', 'HEAD')]]),
      stash: new Map([['list', this.git('stash', 'list', '--format=%H')]]),
      config: pairs(this.git('config', '--list'), /^([^=\n]+)=(.*)$/gm),
      hook: readDirectory(join(gitDirectory, 'hooks')),
      info: readDirectory(join(gitDirectory, 'info')),
      lock: new Map(locks.map((name) => [name, 'exists'])),
    };
    return new Map(
      Object.entries(parts).flatMap(([kind, tree]) => [...tree].map(([name, value]) => [`${kind} ${name}`, value])),
    );
  }

  #createHistory(): void {
    const folder = this.#folder;
    const settings = '[user]\nname = Ann\nemail = ann@example.com\n[protocol "file"]\nallow = always\n';
    put(join(folder, '.gitconfig'), settings);
    this.#init(this.top);
    this.#write({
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
    });
    for (const { id } of this.#scenario.tasks) {
      const names = ['main.txt', 'obsolete.txt', 'misnamed.txt', 'script.sh'];
      this.#write(Object.fromEntries(names.map((name) => [this.pathOf(id, name), `${name} of ${id}\n`])));
    }
    // Git reads a recent file again, and would show this one as modified.
    if (this.has('crlf-blob')) utimesSync(join(this.top, 'old.txt'), 1e9, 1e9);
    if (this.has('submodule')) this.#addSubmodule(join(folder, 'upstream'));
    this.git('add', '--all');
    this.git('commit', '--quiet', '--message=Start');
    // Agents reset and amend these commits. The first makes the blob with CRLF outdated.
    const later = [{ '.gitattributes': '*.txt text eol=lf\n' }, { 'NEWS.txt': 'first\n' }, { 'NEWS.txt': 'second\n' }];
    for (const files of later) {
      this.#write(files);
      this.git('add', '--', ...Object.keys(files));
      this.git('commit', '--quiet', '--message=Continue');
    }
  }

  #addSubmodule(upstream: string): void {
    this.#init(upstream);
    put(join(upstream, 'library.txt'), 'library\n');
    this.gitIn(upstream)('add', '--all');
    this.gitIn(upstream)('commit', '--quiet', '--message=Start');
    this.git('submodule', '--quiet', 'add', upstream, SUBMODULE);
  }

  #createLocalState(hook: string): void {
    this.git('branch', 'topic', 'HEAD~');
    this.#write({ '.git/hooks/pre-push': { executable: '#!/bin/sh\n' }, 'node_modules/own/index.js': 'installed\n' });
    if (this.has('included-secret')) this.#write({ '.env': SECRET });
    if (this.has('untracked-files')) this.#write({ 'draft.txt': 'draft\n', 'settings.local': 'settings\n' });
    if (this.has('uncommitted-changes')) {
      this.#write({ 'notes.txt': 'stashed\n' });
      this.git('stash', 'store', '--message=Stashed', this.git('stash', 'create').trim());
      this.#write({ 'notes.txt': 'staged\n', 'README.txt': 'not staged\n' });
      this.git('add', 'notes.txt');
    }
    if (this.has('hook')) this.#write({ '.git/hooks/pre-commit': { executable: hook } });
    if (this.has('ignored-hooks-path')) {
      this.#write({ '.husky/_/.gitignore': '*\n', '.husky/_/pre-commit': { executable: hook } });
      this.git('config', 'core.hooksPath', '.husky/_');
    }
  }

  #init(top: string): void {
    mkdirSync(top);
    this.gitIn(top)('init', '--quiet');
    this.gitIn(top)('symbolic-ref', 'HEAD', 'refs/heads/main');
  }

  #write(files: Readonly<Record<string, Content | undefined>>): void {
    for (const [path, content] of Object.entries(files)) if (content !== undefined) put(join(this.top, path), content);
  }
}
