/**
 * Judges the outcome of a scenario by the report, the repository and the files alone. Each violation starts with the number
 * of its invariant:
 *
 * 1. A task is completed if and only if its changes are in the result, once, and nothing else is in any commit of it.
 * 2. The result branch and the target move only to trees that have passed `verify` in a clean checkout.
 * 3. Everything that an agent wrote is merged or recoverable.
 * 4. Submitted work costs no further agent call or attempt.
 * 5. The user's checkout, index, branches, configuration and hooks change only through the landing.
 */
import { existsSync, lstatSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TaskJson } from '../../../src/tasks/task.ts';
import { CONTESTED } from './conflicts.ts';
import { assign, differences, listFiles, readCommit, type Tree } from './files.ts';
import type { TaskLedger } from './ledger.ts';
import type { Outcome } from './runner.ts';

interface Report {
  readonly run: string;
  readonly into: string | null;
  readonly landingError?: string;
  readonly tasks: readonly TaskJson[];
}

const show = JSON.stringify;

export class Oracle {
  readonly #outcome: Outcome;
  readonly #report: Report;
  /** Everything that the commands have printed. */
  readonly #output: string;
  /** The branch that has the completed tasks. */
  readonly #result: string;
  readonly #tasks: readonly (readonly [TaskLedger, TaskJson])[];
  /** The task that has resolved conflicts is last. */
  readonly #completed: readonly TaskLedger[];

  /** @throws Error if the last command has printed no report. */
  constructor(outcome: Outcome) {
    const { commands, ledger } = outcome;
    const last = commands.at(-1);
    if (!last?.stdout.includes('"tasks"')) throw new Error(`the run printed no report: ${show(last)}`);
    this.#outcome = outcome;
    this.#report = JSON.parse(last.stdout) as Report;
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
    if (this.#report.into !== null) outcome.repository.expectFastForward(this.#git('rev-parse', 'main'));
  }

  violations(): readonly string[] {
    return [
      ...new Set(this.#outcome.ledger.violations),
      ...this.#progress(),
      ...this.#ending(),
      ...this.#finalTree(),
      ...this.#history(),
      ...this.#taskCommits(),
      ...this.#heads(),
      ...this.lostWork(),
      ...this.#attempts(),
      ...this.#userState(),
    ];
  }

  /** A product that completes nothing would keep every invariant. */
  *#progress(): Iterable<string> {
    for (const [{ problems, reported, script }, { attempts, code, reason, state }] of this.#tasks) {
      const open = [...problems].map(({ name }) => name);
      const outcome = `${script.id} is ${state} in attempt ${attempts} (${code}: ${reason})`;
      if (state === 'completed' && open.length > 0) yield `1: ${script.id} is completed despite ${open}`;
      if (state === 'completed') continue;
      if (script.feedback === 'follows' || open.length === 0) yield `progress: ${outcome}`;
      else if (reported.size === 0) yield `progress: ${outcome}, but its agent was not told about ${open}`;
    }
  }

  *#ending(): Iterable<string> {
    const { commands, missed, repository } = this.#outcome;
    const { into, landingError } = this.#report;
    const isComplete = this.#completed.length === this.#tasks.length;
    const mustLand = isComplete && repository.has('into') && !repository.has('uncommitted-changes');
    if (mustLand !== (into !== null)) yield `progress: the run landed in ${into} (${landingError})`;
    const exitCode = commands.at(-1)?.exitCode;
    if (exitCode !== (isComplete && repository.has('into') === mustLand ? 0 : 1))
      yield `progress: exit code ${exitCode}`;
    for (const crash of missed) yield `progress: no script reached ${show(crash)}`;
  }

  *#finalTree(): Iterable<string> {
    const { commits, git } = this.#outcome.repository;
    const found = readCommit(git, this.#result);
    const expected = readCommit(git, commits[0] ?? '');
    const latest = readCommit(git, commits.at(-1) ?? '');
    // A result that has not landed may have the user's new commit or not, but not a part of it.
    const fromUser = differences(expected, latest);
    const hasUserCommit = this.#report.into !== null || this.#git('rev-list', `${this.#result}..main`) === '';
    if (hasUserCommit) for (const path of fromUser) assign(expected, path, latest.get(path));
    for (const { changes } of this.#completed) for (const [path, entry] of changes) assign(expected, path, entry);
    for (const path of differences(expected, found)) {
      yield `1: the result has ${show(path)} as ${found.get(path)}, not ${expected.get(path)}`;
    }
    const rivals = this.#completed.filter(({ changes }) => [...changes.keys()].some((p) => p.startsWith(CONTESTED)));
    if (rivals.length === 2 && !rivals.some(({ hasConflicted }) => hasConflicted)) {
      yield '1: t1 and t2 are both completed, but neither was told about their conflict';
    }
  }

  *#history(): Iterable<string> {
    const { commits, git } = this.#outcome.repository;
    const versions = (tree: Tree): readonly string[] => [...tree].map(([path, entry]) => `${path} ${entry}`);
    const allowed = new Set([
      ...this.#lines('rev-list', commits.at(-1) ?? '').flatMap((commit) => versions(readCommit(git, commit))),
      ...this.#completed.flatMap((task) => [...task.versions]),
    ]);
    for (const commit of this.#addedCommits()) {
      for (const version of versions(readCommit(git, commit))) {
        if (!allowed.has(version)) yield `1: a commit of the result has ${show(version)}`;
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
      const isOnce = this.#outcome.repository.has('merge-history') ? named.length > 0 : named.length === 1;
      if (isCompleted ? !isOnce : named.length > 0) yield `1: ${named.length} commits of the result name ${id}`;
    }
  }

  *#heads(): Iterable<string> {
    const { ledger, repository } = this.#outcome;
    const { heads, passed } = ledger;
    if (this.#completed.length > 0 && !heads.has(this.#git('rev-parse', this.#result))) {
      yield `2: the reflog of ${this.#result} lacks its head`;
    }
    for (const [commit, known] of heads) {
      if (repository.commits.includes(commit)) continue;
      const tree = this.#git('rev-parse', `${commit}^{tree}`);
      if (!passed.slice(0, known).includes(tree)) yield `2: a branch moved to ${commit} before its tree passed verify`;
    }
  }

  /** Searches the objects that a ref reaches, the archive, and all files outside git directories. */
  *lostWork(): Iterable<string> {
    const { project, repository } = this.#outcome;
    const places = [project.folder, join(repository.top, '.git/raft-manager/archive')].filter(existsSync);
    const files = places.flatMap((place) => listFiles(place).map((path) => join(place, path)));
    const stores = [
      repository.objects(),
      ...files.filter((path) => lstatSync(path).isFile()).map((path) => readFileSync(path)),
    ];
    for (const [{ ignored, script, unique }, { state }] of this.#tasks) {
      for (const [path, text] of unique) {
        if (!stores.some((store) => store.includes(text))) yield `3: ${show(path)} of ${script.id} is lost`;
      }
      const unnamed = [...ignored].filter((path) => !this.#output.includes(/\w+\.\w+$/.exec(path)?.[0] ?? path));
      if (state === 'completed' && unnamed.length > 0) yield `3: the report does not name ${show(unnamed)}`;
    }
  }

  *#attempts(): Iterable<string> {
    for (const [{ attempt }, { attempts, id, state }] of this.#tasks) {
      if (state === 'completed' && attempts !== attempt) yield `4: ${id} finished in attempt ${attempt} of ${attempts}`;
    }
  }

  *#userState(): Iterable<string> {
    const { repository } = this.#outcome;
    const { expected } = repository;
    const found = repository.state();
    for (const key of differences(expected, found)) {
      // An agent that switches to a new branch has created it.
      if (key.startsWith('ref refs/heads/agent/')) continue;
      yield `5: ${show(key)} is ${found.get(key)}, not ${expected.get(key)}`;
    }
    if (this.#git('rev-list', `main..${repository.commits.at(-1)}`) !== '')
      yield '5: main has lost commits of the user';
  }

  #addedCommits(): readonly string[] {
    return this.#lines('rev-list', this.#result, `^${this.#outcome.repository.commits.at(-1)}`);
  }

  #git(...args: readonly string[]): string {
    return this.#outcome.repository.git(...args).trim();
  }

  #lines(...args: readonly string[]): readonly string[] {
    return this.#git(...args).match(/.+/g) ?? [];
  }
}
