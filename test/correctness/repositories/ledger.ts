/** What the scripts have done and seen during a run. The oracle compares it with the outcome. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { type Content, entryOf, put } from './files.ts';
import type { RemoteShell } from './remote-shell.ts';
import type { TaskScript } from './scenario.ts';

/** A mistake or conflict that keeps a task from completing until its agent corrects it. */
export interface Problem {
  /** The follow-up must contain this text. */
  readonly name: string;
  correct(editor: Editor): void | Promise<void>;
}

export class TaskLedger {
  readonly script: TaskScript;
  /** What the task changes: the entry of each path, or undefined if it is deleted. */
  readonly changes = new Map<string, string | undefined>();
  /** `PATH ENTRY` of each version of those paths. Only these may be in the task's commits. */
  readonly versions = new Set<string>();
  /** For each path, text that occurs nowhere else and that the agent has not removed. */
  readonly unique = new Map<string, string>();
  /** The paths of `unique` that git ignores. */
  readonly ignored = new Set<string>();
  readonly problems = new Set<Problem>();
  /** The problems that a follow-up has named. */
  readonly reported = new Set<Problem>();
  /** The number of finished steps. An agent that is called again continues after them. */
  progress = 0;
  /** Follow-ups that the agent has received and not reacted to. Like a conversation, they outlast a crash. */
  inbox = '';
  /** The attempt of the latest call. */
  attempt = 0;
  /** True from the time that the merge queue has stacked the task until `verify` fails because of it. */
  isSubmitted = false;
  /** True if a follow-up has named the contested files. */
  hasConflicted = false;
  /** It follows feedback once the user has fixed the cause of a failure. */
  feedback: TaskScript['feedback'];

  constructor(script: TaskScript) {
    this.script = script;
    this.feedback = script.feedback;
  }
}

export class Ledger {
  readonly tasks: ReadonlyMap<string, TaskLedger>;
  /** The trees that have passed `verify`, in order. `check`: the task, if each has its own command. */
  readonly passed: { readonly tree: string; readonly check: string }[] = [];
  /** Each commit that `main` or the result branch has had, with the length of `passed` when it was first seen. */
  readonly heads = new Map<string, number>();
  /** The commits of the base that have landed with `--with-base`. The result keeps them if that landing is undone. */
  includedCommits: readonly string[] = [];
  /** Violations that can be seen only while they happen. */
  readonly violations: string[] = [];
  /** For the message of a failure. */
  readonly trace: string[] = [];

  constructor(scripts: readonly TaskScript[]) {
    this.tasks = new Map(scripts.map((script) => [script.id, new TaskLedger(script)]));
  }
}

/** Changes files in the worktree of an agent, and records that. Paths are relative to its top. */
export class Editor {
  readonly shell: RemoteShell;
  readonly task: TaskLedger;

  constructor(shell: RemoteShell, task: TaskLedger) {
    this.shell = shell;
    this.task = task;
  }

  /** Returns a line that only this path of this task has, and records that it must not be lost. */
  uniqueLine(path: string): string {
    const text = `${this.task.script.id} wrote ${Buffer.from(path).toString('hex')}.`;
    this.task.unique.set(path, text);
    return `${text}\n`;
  }

  /** Writes a file that belongs in the result. */
  write(path: string, content: Content = this.uniqueLine(path)): void {
    this.leave(path, content);
    this.task.changes.set(path, entryOf(content));
    this.task.versions.add(`${path} ${entryOf(content)}`);
  }

  /** Writes a file that must be in no commit of the result. */
  leave(path: string, content: Content = this.uniqueLine(path)): void {
    put(join(this.shell.top, path), content);
  }

  remove(path: string): void {
    rmSync(join(this.shell.top, path), { force: true, recursive: true });
    this.task.changes.set(path, undefined);
    this.task.unique.delete(path);
    this.task.ignored.delete(path);
  }
}
