import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** A plan for scripted agents. Its commands run with the project's directory as `HOME`. */
export interface Workload {
  /** Each follows its dependencies. */
  readonly tasks: readonly { readonly id: string; readonly dependsOn: readonly string[] }[];
  readonly agents: number;
  readonly idealSeconds: number;
  /** Appends a line to `~/setups` whenever it really runs. */
  readonly setup: string;
  /** Appends its tree to `~/verified`. */
  readonly verify: string;
  /** The agent leaves the word "right" in one file at the top of the repository. */
  readonly scripts: { readonly agent: string; readonly reviewer?: string };
  /** Writes the files of the first commit. */
  writeBase?(project: Project): void;
}

/** A new repository, and the scripts of a workload beside it. */
export class Project {
  readonly workload: Workload;
  readonly folder: string;
  readonly repository: string;
  readonly environment: NodeJS.ProcessEnv;

  constructor(parent: string, workload: Workload) {
    this.workload = workload;
    this.folder = mkdtempSync(join(parent, 'project-'));
    this.repository = join(this.folder, 'repository');
    this.environment = { PATH: process.env.PATH, HOME: this.folder };
    const files = {
      '.gitconfig': '[user]\nname = bench\nemail = bench@localhost\n[gc]\nautoDetach = false\n',
      ...workload.scripts,
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.folder, name), text);
    mkdirSync(this.repository);
    this.git('init', '--quiet');
    this.git('checkout', '--quiet', '-b', 'main');
    workload.writeBase?.(this);
    this.git('add', '--all');
    this.git('commit', '--quiet', '--allow-empty', '--message', 'base');
  }

  command(name: keyof Workload['scripts']): string {
    return `bash ${join(this.folder, name)}`;
  }

  /** `path` is relative to the repository. */
  write(path: string, text: string): void {
    const file = join(this.repository, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }

  /** How often each command has run. @throws unless `main` has all work, and has passed. */
  checkResult(): Record<'setup' | 'verify', number> {
    const linesOf = (name: string): string[] => readFileSync(join(this.folder, name), 'utf8').split('\n').slice(0, -1);
    const verified = linesOf('verified');
    const { length } = this.workload.tasks;
    const merged = this.git('grep', '--max-depth=0', '--files-with-matches', 'right', 'main').split('\n').length;
    if (merged !== length) throw new Error(`${merged} of ${length} tasks are in main`);
    if (!verified.includes(this.git('rev-parse', 'main^{tree}'))) throw new Error('main was not verified');
    return { setup: linesOf('setups').length, verify: verified.length };
  }

  git(...args: readonly string[]): string {
    return this.run('git', args);
  }

  /** Runs a program in the repository, and returns its output. */
  run(program: string, args: readonly string[]): string {
    return execFileSync(program, args, { cwd: this.repository, env: this.environment, encoding: 'utf8' }).trim();
  }
}
