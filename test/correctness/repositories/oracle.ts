/**
 * Judges the outcome of a scenario by the report, the repository and the files alone. Each violation starts with the number
 * of its invariant:
 *
 * 1. A task is completed if and only if its changes are in the result, once, and nothing else is in any commit of it.
 * 2. The result branch and the target move only to trees that have passed `verify` in a clean checkout, and a fresh
 *    clone of the target passes it.
 * 3. Everything that an agent wrote is merged or recoverable.
 * 4. Submitted work costs no further agent call or attempt.
 * 5. The user's checkouts, branches, configuration and hooks change only through the landing, and not during an operation.
 * 7. A landing adds no commit or change of the user to the target, except those that `--with-base` covers.
 */

import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { TaskJson } from '#domain/task/task.ts';
import { failingPaths } from './checks.ts';
import { CONTESTED } from './conflicts.ts';
import { assign, differences, listFiles, readCommit, type Tree } from './files.ts';
import type { TaskLedger } from './ledger.ts';
import { SUBMODULE } from './repository.ts';
import type { World } from './runner.ts';
import { needsBase } from './scenario.ts';

/** What `run` or `runs land` has reported. */
export interface Report {
  readonly exitCode: number | null;
  readonly run: string;
  readonly isFinished: boolean;
  readonly into: string | null;
  readonly landingError?: string;
  readonly tasks: readonly TaskJson[];
}

/** What the user has asked that command for. */
export interface Request {
  /** `run` is also every command that resumes it. */
  readonly command: 'run' | 'land';
  /** Undefined if the work is to stay on its branch. */
  readonly into: string | undefined;
  /** `main` has lost commits of the result since `run --with-base`, so the user must choose again. */
  readonly needsChoice: boolean;
  /** The commits that `--with-base` covers, oldest first. */
  readonly baseCommits: readonly string[];
}

const show = JSON.stringify;

const invariantOf = (path: string): number => (path.startsWith('user/') ? 7 : 1);

export class Oracle {
  readonly #world: World;
  readonly #report: Report;
  readonly #request: Request;
  /** Everything that the commands have printed. */
  readonly #output: string;
  /** The branch that has the completed tasks. */
  readonly #result: string;
  readonly #tasks: readonly (readonly [TaskLedger, TaskJson])[];
  /** The task that has resolved conflicts is last. */
  readonly #completed: readonly TaskLedger[];

  /** @throws Error if the report lacks a task. */
  constructor(world: World, request: Request, report: Report) {
    const { commands, ledger } = world;
    this.#world = world;
    this.#request = request;
    this.#report = report;
    this.#output = commands.map(({ stderr, stdout }) => stdout + stderr).join('\n');
    this.#result = this.#report.into ?? `raft/${this.#report.run}/result`;
    this.#tasks = [...ledger.tasks].map(([id, task]) => {
      const reported = this.#report.tasks.find((other) => other.id === id);
      if (reported === undefined) throw new Error(`the report lacks ${id}`);
      return [task, reported];
    });
    this.#completed = this.#tasks
      .flatMap(([task, { state }]) => (state === 'completed' ? task : []))
      .sort((one, other) => Number(one.hasConflicted) - Number(other.hasConflicted));
    if (this.#report.into !== null) world.repository.expectFastForward(this.#git('rev-parse', this.#report.into));
  }

  violations(): readonly string[] {
    return [
      ...new Set(this.#world.ledger.violations),
      ...this.#progress(),
      ...this.#ending(),
      ...this.#finalTree(),
      ...this.#history(),
      ...this.#taskCommits(),
      ...this.#heads(),
      ...this.#landing(),
      ...this.#warnings(),
      ...this.lostWork(),
      ...this.#attempts(),
      ...this.#userState(),
    ];
  }

  /** A product that completes nothing would keep every invariant. */
  *#progress(): Iterable<string> {
    for (const [{ feedback, problems, reported, script }, { attempts, code, reason, state }] of this.#tasks) {
      const open = [...problems].map(({ name }) => name);
      const outcome = `${script.id} is ${state} in attempt ${attempts} (${code}: ${reason})`;
      if (state === 'completed' && open.length > 0) yield `1: ${script.id} is completed despite ${open}`;
      if (state === 'completed' || (state === 'cancelled' && feedback === 'ignores')) continue;
      if (feedback === 'follows' || open.length === 0) yield `progress: ${outcome}`;
      else if (reported.size === 0) yield `progress: ${outcome}, but its agent was not told about ${open}`;
    }
  }

  *#ending(): Iterable<string> {
    const { repository, user } = this.#world;
    const { baseCommits, needsChoice } = this.#request;
    const wantsLanding = this.#request.into !== undefined;
    const { exitCode, into, landingError } = this.#report;
    const isComplete = this.#tasks.every(([, { state }]) => state === 'completed' || state === 'cancelled');
    const lacksBase = needsBase({ tasks: this.#completed.map(({ script }) => script) }) && baseCommits.length === 0;
    const hasTarget = this.#request.into === repository.target;
    const mustLand = isComplete && hasTarget && !user.isBusy && !lacksBase && !needsChoice;
    if (user.isBusy && into !== null) yield '5: the run landed while the user was working on main';
    else if (mustLand !== (into !== null)) yield `progress: the run landed in ${into} (${landingError})`;
    const isSuccess = this.#request.command === 'land' || this.#completed.length === this.#tasks.length;
    if (exitCode !== (isSuccess && wantsLanding === mustLand ? 0 : 1)) yield `progress: exit code ${exitCode}`;
  }

  *#finalTree(): Iterable<string> {
    const found = readCommit(this.#world.repository.git, this.#result);
    const [expected = found] = this.#foundations()
      .map((commit) => this.#expectedTree(commit))
      .sort((one, other) => differences(one, found).length - differences(other, found).length);
    for (const path of differences(expected, found)) {
      yield `${invariantOf(path)}: the result has ${show(path)} as ${found.get(path)}, not ${expected.get(path)}`;
    }
    const rivals = this.#completed.filter(({ changes }) => [...changes.keys()].some((p) => p.startsWith(CONTESTED)));
    if (rivals.length === 2 && !rivals.some(({ hasConflicted }) => hasConflicted)) {
      yield '1: t1 and t2 are both completed, but neither was told about their conflict';
    }
  }

  /** The commits on which the result may build. Until it lands, it need not follow `main`. */
  #foundations(): readonly string[] {
    const { base, tip, tips } = this.#world.repository;
    return this.#report.into === null ? [base, ...tips] : [tip];
  }

  #expectedTree(foundation: string): Tree {
    const tree = readCommit(this.#world.repository.git, foundation);
    const changes = [...this.#baseChanges(), ...this.#completed.flatMap((task) => [...task.changes])];
    for (const [path, entry] of changes) assign(tree, path, entry);
    return tree;
  }

  #baseChanges(): readonly (readonly [path: string, entry: string | undefined])[] {
    const { git } = this.#world.repository;
    const earlier = this.#report.into === null ? this.#world.ledger.includedCommits : [];
    return [...earlier, ...this.#request.baseCommits].flatMap((commit) => {
      const after = readCommit(git, commit);
      return differences(readCommit(git, `${commit}~`), after).map((path) => [path, after.get(path)] as const);
    });
  }

  *#history(): Iterable<string> {
    const { git } = this.#world.repository;
    const versions = (tree: Tree): readonly string[] => [...tree].map(([path, entry]) => `${path} ${entry}`);
    const allowed = new Set([
      ...this.#lines('rev-list', ...this.#foundations()).flatMap((commit) => versions(readCommit(git, commit))),
      ...this.#baseChanges().map(([path, entry]) => `${path} ${entry}`),
      ...this.#completed.flatMap((task) => [...task.versions]),
    ]);
    for (const commit of this.#addedCommits()) {
      for (const version of versions(readCommit(git, commit))) {
        if (!allowed.has(version)) yield `${invariantOf(version)}: a commit of the result has ${show(version)}`;
        allowed.add(version);
      }
    }
  }

  *#taskCommits(): Iterable<string> {
    const added = this.#addedCommits();
    const messages = added.map((commit) => [commit, this.#git('log', '-1', '--format=%P%n%B', commit)] as const);
    for (const [task, { commit, id, merged }] of this.#tasks) {
      const isCompleted = this.#completed.includes(task);
      if (merged !== isCompleted || added.includes(commit ?? '') !== isCompleted) {
        yield `1: ${id} is reported with merged: ${merged} and the commit ${commit}`;
      }
      // With `history: merge`, a task has a trailer in its merge commit and in the commit of each round.
      const named = messages.filter(([, text]) => text.includes(`\nRaft-Task: ${this.#report.run}/${id}`));
      const isOnce = this.#world.repository.has('merge-history') ? named.length > 0 : named.length === 1;
      if (isCompleted ? !isOnce : named.length > 0) yield `1: ${named.length} commits of the result name ${id}`;
    }
  }

  *#heads(): Iterable<string> {
    const { heads, passed } = this.#world.ledger;
    const userCommits = this.#userCommits();
    if (this.#completed.length > 0 && !heads.has(this.#git('rev-parse', this.#result))) {
      yield `2: the reflog of ${this.#result} lacks its head`;
    }
    for (const [commit, known] of heads) {
      if (userCommits.includes(commit)) continue;
      const tree = this.#git('rev-parse', `${commit}^{tree}`);
      if (!passed.slice(0, known).some((pass) => pass.tree === tree))
        yield `2: a branch moved to ${commit} before its tree passed verify`;
    }
  }

  *#landing(): Iterable<string> {
    if (this.#report.into === null) return;
    const { ledger, project, repository } = this.#world;
    const unwanted = this.#userCommits().filter((commit) => !this.#request.baseCommits.includes(commit));
    for (const commit of this.#addedCommits()) {
      if (unwanted.includes(commit)) yield `7: ${this.#git('log', '-1', '--format=%h "%s"', commit)} has landed`;
    }
    const clone = join(project.folder, 'clone');
    this.#git(
      'clone',
      '--no-local',
      '--single-branch',
      `--branch=${repository.target}`,
      repository.gitDirectory,
      clone,
    );
    const failing = failingPaths(clone);
    // `lostWork` would find its files.
    rmSync(clone, { recursive: true });
    for (const path of failing) yield `2: ${show(path)} fails in a fresh clone of main`;
    // The queue runs only the check of the task that it merges. On other files than the base's, all must run again.
    const hasMoved = differences(this.#expectedTree(repository.base), this.#expectedTree(repository.tip)).length > 0;
    if (!hasMoved || !repository.has('verify-per-task')) return;
    const landed = this.#git('rev-parse', `${repository.target}^{tree}`);
    for (const { id } of this.#completed.map(({ script }) => script)) {
      const hasPassed = ledger.passed.some(({ check, tree }) => check === id && tree === landed);
      if (!hasPassed) yield `2: the check of ${id} did not run on the tree that landed`;
    }
  }

  *#warnings(): Iterable<string> {
    const { commands, repository } = this.#world;
    if (!repository.has('other-branch') || !repository.has('into')) return;
    const subject = this.#git('log', '-1', '--format=%s', repository.base);
    if (!commands[0]?.stderr.includes(subject)) yield `7: no warning names "${subject}", which main lacks`;
  }

  /** Searches the objects that a ref reaches, also in the submodules of tasks, the archive, and all files outside git directories. */
  *lostWork(): Iterable<string> {
    const { project, repository } = this.#world;
    const places = [project.folder, join(repository.gitDirectory, 'raft-manager/archive')].filter(existsSync);
    const files = places.flatMap((place) => listFiles(place).map((path) => join(place, path)));
    const submodules = files
      .filter((path) => path.endsWith(`/${SUBMODULE}/library.txt`) && path.includes('.worktrees/'))
      .map((path) => dirname(path))
      .filter((path) => spawnSync('git', ['--git-dir=.git', 'rev-parse', 'HEAD'], { cwd: path }).status === 0);
    const stores = [
      repository.objects(),
      ...submodules.map((path) => repository.gitIn(path)('log', '--all', '--patch')),
      ...files.filter((path) => lstatSync(path).isFile()).map((path) => readFileSync(path)),
    ];
    for (const [{ ignored, script, unique }, { state }] of this.#tasks) {
      for (const [path, text] of unique) {
        if (!stores.some((store) => store.includes(text))) yield `3: ${show(path)} of ${script.id} is lost`;
      }
      const unnamed = [...ignored].filter((path) => !this.#leadsTo(script.id, path, files));
      const isKept = this.#output.includes(`/${script.id}: git has forgotten it`);
      if (state === 'completed' && !isKept && unnamed.length > 0) yield `3: the report does not name ${show(unnamed)}`;
    }
  }

  /** Whether the output names a task's file, or a directory of several archives that has it. `files` are absolute paths. */
  #leadsTo(task: string, path: string, files: readonly string[]): boolean {
    const name = /\w+\.\w+$/.exec(path)?.[0] ?? path;
    const lines = [...this.#output.matchAll(/^archived \d+ uncommitted files of .+? in (.+) \(kept/gm)];
    const directories = lines.flatMap(([, places = '']) => places.split(' and '));
    const isArchived = (file: string) => directories.some((directory) => file.startsWith(`${directory}/${task}`));
    return this.#output.includes(name) || files.some((file) => file.endsWith(name) && isArchived(file));
  }

  *#attempts(): Iterable<string> {
    for (const [{ attempt }, { attempts, id, state }] of this.#tasks) {
      if (state === 'completed' && attempts !== attempt) yield `4: ${id} finished in attempt ${attempt} of ${attempts}`;
    }
  }

  *#userState(): Iterable<string> {
    const { repository } = this.#world;
    const { expected } = repository;
    const found = repository.state();
    for (const key of differences(expected, found)) {
      // An agent that switches to a new branch has created it.
      if (key.startsWith('ref refs/heads/agent/')) continue;
      yield `5: ${show(key)} is ${found.get(key)}, not ${expected.get(key)}`;
    }
    if (this.#git('rev-list', `${repository.target}..${repository.tip}`) !== '')
      yield '5: main has lost commits of the user';
  }

  #addedCommits(): readonly string[] {
    return this.#lines('rev-list', this.#result, '--not', ...this.#foundations());
  }

  /** Includes those that the user has since amended or dropped. */
  #userCommits(): readonly string[] {
    const { base, tips } = this.#world.repository;
    return this.#lines('rev-list', base, ...tips);
  }

  #git(...args: readonly string[]): string {
    return this.#world.repository.git(...args).trim();
  }

  #lines(...args: readonly string[]): readonly string[] {
    return this.#git(...args).match(/.+/g) ?? [];
  }
}
