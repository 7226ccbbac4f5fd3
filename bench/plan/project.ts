import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Agents, `setup` and `verify` only sleep, so only the coordination is measured. Durations are in seconds. */
export interface Workload {
  readonly tasks: number;
  readonly agents: number;
  /** Every nth task fails `verify` until its agent has been told. */
  readonly failEvery?: number;
  readonly work: number;
  readonly setup: number;
  readonly verify: number;
}

/** One `setup`, the work of the agents side by side, and one `verify`. */
export function idealSeconds({ agents, setup, tasks, verify, work }: Workload): number {
  return setup + Math.ceil(tasks / agents) * work + verify;
}

/** A new repository, and the scripts of a workload beside it. */
export class Project {
  readonly workload: Workload;
  readonly folder: string;
  readonly repository: string;
  readonly environment: NodeJS.ProcessEnv;
  readonly ids: readonly string[];

  constructor(parent: string, workload: Workload) {
    const { failEvery, setup, tasks, verify, work } = workload;
    this.workload = workload;
    this.folder = mkdtempSync(join(parent, 'project-'));
    this.repository = join(this.folder, 'repository');
    this.environment = { PATH: process.env.PATH, HOME: this.folder };
    this.ids = Array.from({ length: tasks }, (_, at) => `t${at + 1}`);
    const isWrong =
      failEvery === undefined ? 'false' : `[ ! -e "$TASK_ID.txt" ] && ((\${TASK_ID#t} % ${failEvery} == 0))`;
    const files = {
      '.gitconfig': '[user]\nname = bench\nemail = bench@localhost\n',
      agent: `sleep ${work}; if ${isWrong}; then echo wrong; else echo right; fi >"$HOME/$TASK_ID"; mv "$HOME/$TASK_ID" "$TASK_ID.txt"`,
      setup: `sleep ${setup}`,
      verify: `git rev-parse 'HEAD^{tree}' >>"$HOME/verified"; sleep ${verify}; ! git grep wrong`,
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.folder, name), text);
    mkdirSync(this.repository);
    this.git('init', '--quiet');
    this.git('checkout', '--quiet', '-b', 'main');
    this.git('commit', '--quiet', '--allow-empty', '--message', 'base');
  }

  command(name: 'agent' | 'setup' | 'verify'): string {
    return `bash ${join(this.folder, name)}`;
  }

  /** The number of runs of `verify`. @throws unless `main` has all work, and has passed. */
  checkResult(): number {
    const verified = readFileSync(join(this.folder, 'verified'), 'utf8').trim().split('\n');
    const merged = this.git('grep', '--files-with-matches', 'right', 'main').split('\n').length;
    if (merged !== this.ids.length) throw new Error(`${merged} of ${this.ids.length} tasks are in main`);
    if (!verified.includes(this.git('rev-parse', 'main^{tree}'))) throw new Error('main was not verified');
    return verified.length;
  }

  git(...args: readonly string[]): string {
    return execFileSync('git', args, { cwd: this.repository, env: this.environment, encoding: 'utf8' }).trim();
  }
}
