import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { type Command, type Ended, openProject, type Project } from '../process/harness.ts';
import { TestRepository } from '../worktree/repository.ts';

/** Shell scripts. They can call `commit_on_main FILE TEXT`, and find the test's files in `$here`. */
interface LandingScripts {
  /** Runs in the last task of the plan, after it has written its file. */
  readonly during?: string;
  /** The agent of the task `land`, with the path of its prompt in `$1`. */
  readonly land?: string;
  /** Part of every `verify`. */
  readonly verify?: string;
  /** Part of each `verify` during landing. `$count` is its number, from 1. */
  readonly onLanding?: string;
}

/** For `during`: the target gets a commit that does not conflict. */
export const MOVES = 'commit_on_main user.txt user';
/** For `onLanding`: the first `verify` creates the file `held`, and never ends. */
export const HOLD = 'if [ $count = 1 ]; then touch "$here/held"; exec sleep 600; fi';

export interface Report {
  readonly run: string;
  readonly state: string;
  readonly into: string | null;
  readonly verified?: false;
  readonly landingError?: string;
  readonly tasks: readonly TaskJson[];
}

/** A plan whose tasks `a` and `b` write `a.txt` and `b.txt`, one after the other. */
export class LandingProject {
  readonly repository = new TestRepository();
  readonly project: Project = openProject();
  readonly git = this.repository.git;
  readonly #options: readonly string[];

  constructor({ during = '', land = '', onLanding = '', verify = '' }: LandingScripts = {}) {
    const { project, repository } = this;
    repository.commit({ 'base.txt': 'base\n' });
    const prelude = `here='${project.folder}'; top='${repository.top}'
      commit_on_main() { echo "$2" > "$top/$1"; git -C "$top" add "$1"; git -C "$top" commit -qm "user: $1"; }\n`;
    const agent = `case $TASK_ID in
      land*) ${land}\n;;
      a) echo a > a.txt ;;
      b) echo b > b.txt; ${during}\n;;
      esac`;
    const check = `if [ "$AGENT_ID" = landing ]; then
      echo >> "$here/landing-verifies"; count=$(wc -l < "$here/landing-verifies" | tr -d ' '); ${onLanding}
      fi; ${verify}`;
    const tasks = [
      { id: 'a', prompt: 'Add a' },
      { id: 'b', prompt: 'Add b', dependsOn: ['a'] },
    ];
    const plan = { workspace: 'worktree', verify: `bash ${project.write('verify.sh', prelude + check)}`, tasks };
    const executor = `exec: bash ${project.write('agent.sh', prelude + agent)} {promptFile}`;
    this.#options = [project.write('plan.json', JSON.stringify(plan)), '--agents', '1', '--executor', executor];
  }

  /** Runs the body of a shell function after each git command of the program, before the program sees its end. */
  afterGit(script: string): void {
    const { env, folder } = this.project;
    const wrapper = `#!/bin/bash\nhere='${folder}'; top='${this.repository.top}'; PATH='${env.PATH}'
      after() { ${script}\n}
      git "$@"; status=$?; after "$@" >/dev/null 2>&1; exit $status`;
    mkdirSync(this.path('bin'));
    writeFileSync(this.path('bin/git'), wrapper, { mode: 0o755 });
    env.PATH = `${this.path('bin')}:${env.PATH}`;
  }

  start(...args: readonly string[]): Command {
    return this.project.start(args, { cwd: this.repository.top });
  }

  command(...args: readonly string[]): Promise<Ended> {
    return this.project.run(args, { cwd: this.repository.top });
  }

  startRun(...flags: readonly string[]): Command {
    return this.start('run', ...this.#options, ...flags);
  }

  async run(...flags: readonly string[]): Promise<Report & Ended> {
    const ended = await this.startRun('--json', ...flags).ended;
    if (ended.stdout === '') throw new Error(ended.stderr);
    return { ...(JSON.parse(ended.stdout) as Report), ...ended };
  }

  /** Default: the latest run. */
  async show(...run: readonly string[]): Promise<{ readonly run: RunJson; readonly tasks: readonly TaskJson[] }> {
    return JSON.parse((await this.command('runs', 'show', ...run, '--json')).stdout);
  }

  /** How often landing has run `verify`. */
  get verifies(): number {
    return this.project.read('landing-verifies').length;
  }

  files(ref = 'main'): readonly string[] {
    return this.git('ls-tree', '--name-only', ref).split('\n');
  }

  /** The commits of main, oldest first: the task of each, or else its subject. */
  history(): readonly string[] {
    return this.git('log', '--reverse', '--topo-order', '--format=%x00%B', 'main')
      .split('\0')
      .slice(1)
      .map((message) => /^Raft-Task: .*\/(.+)$/m.exec(message)?.[1] ?? message.split('\n', 1).join());
  }

  path(name: string): string {
    return join(this.project.folder, name);
  }
}
