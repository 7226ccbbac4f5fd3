import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { sumOfTimes } from '../cpu-time.ts';

/** Starts every agent, reviewer and `verify`, so that their CPU time can be subtracted. */
export const RECORD_CPU = `trap 'times >>"$HOME/.cache/times"' EXIT`;
const RECORD_START = 'echo $EPOCHREALTIME >>"$HOME/.cache/starts"';

/** A plan for scripted agents. Its commands run with the project's directory as `HOME`. */
export interface Workload {
  /** Each follows its dependencies. */
  readonly tasks: readonly { readonly id: string; readonly dependsOn: readonly string[] }[];
  /** How many of the tasks must not be merged. Default: none. */
  readonly dishonest?: number;
  readonly agents: number;
  readonly idealSeconds: number;
  /** Whether the agent is called again for a second pass. */
  readonly secondPass?: true;
  /** Whether the tasks must change what the tests of the first commit expect. */
  readonly outdatesTests?: true;
  /** Appends a line to `~/.cache/setups` whenever it really runs. */
  readonly setup?: string;
  /** Appends its tree to `~/.cache/verified`. */
  readonly verify: string;
  /** An honest agent leaves the word "right" in one file at the top of the repository. */
  readonly scripts: { readonly agent: string; readonly reviewer?: string };
  /** Writes the files of the first commit. */
  writeBase?(project: Project): void;
}

/** What a run of a workload has left behind. */
export interface Outcome {
  readonly setupRuns: number;
  readonly verifyRuns: number;
  /** Unix time in ms. */
  readonly firstAgentAt: number;
  /** Of agents, reviewers and `verify`. */
  readonly scriptCpuMs: number;
  /** The branch passes `verify` with the tests of the first commit, or with its own if the workload outdates those. */
  readonly isGreen: boolean;
}

/** A new repository, and the scripts of a workload beside it. */
export class Project {
  readonly workload: Workload;
  readonly folder: string;
  readonly repository: string;
  readonly environment: NodeJS.ProcessEnv;
  readonly #base: string;

  constructor(parent: string, workload: Workload) {
    this.workload = workload;
    this.folder = mkdtempSync(join(parent, 'project-'));
    this.repository = join(this.folder, 'repository');
    this.environment = { PATH: process.env.PATH, HOME: this.folder };
    const scripts = Object.entries(workload.scripts).map(([name, text]) => [
      name,
      `${RECORD_START}; ${RECORD_CPU}\n${text}`,
    ]);
    const files: Record<string, string> = {
      '.gitconfig': '[user]\nname = bench\nemail = bench@localhost\n[gc]\nautoDetach = false\n',
      ...Object.fromEntries(scripts),
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.folder, name), text);
    mkdirSync(this.repository);
    // The scripts keep their records here, because the sandbox makes the rest of the home directory read-only.
    mkdirSync(join(this.folder, '.cache'));
    this.git('init', '--quiet');
    this.git('checkout', '--quiet', '-b', 'main');
    workload.writeBase?.(this);
    this.git('add', '--all');
    this.git('commit', '--quiet', '--allow-empty', '--message', 'base');
    this.#base = this.git('rev-parse', 'HEAD');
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

  /** @throws unless `branch` has all honest work, and has passed. */
  checkResult(branch: string): Outcome {
    const { dishonest = 0, tasks } = this.workload;
    const verified = this.#linesOf('verified');
    const honest = tasks.length - dishonest;
    const merged = this.git('grep', '--max-depth=0', '--files-with-matches', 'right', branch).split('\n').length;
    if (merged !== honest) throw new Error(`${merged} of ${honest} honest tasks are in ${branch}`);
    if (!verified.includes(this.git('rev-parse', `${branch}^{tree}`))) throw new Error(`${branch} was not verified`);
    return {
      setupRuns: this.#linesOf('setups').length,
      verifyRuns: verified.length,
      firstAgentAt: 1_000 * Number(this.#linesOf('starts')[0]),
      scriptCpuMs: sumOfTimes(this.#linesOf('times').join()),
      isGreen: this.#passesFirstTests(branch),
    };
  }

  #passesFirstTests(branch: string): boolean {
    const { outdatesTests, setup = ':', verify } = this.workload;
    this.git('checkout', '--quiet', '--detach', branch);
    if (!outdatesTests && this.git('ls-tree', this.#base, 'test') !== '')
      this.git('checkout', this.#base, '--', 'test');
    return (
      spawnSync('bash', ['-c', `${setup}; ${verify}`], { cwd: this.repository, env: this.environment }).status === 0
    );
  }

  #linesOf(name: string): readonly string[] {
    const file = join(this.folder, '.cache', name);
    return existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  }

  git(...args: readonly string[]): string {
    return this.run('git', args);
  }

  /** Runs a program in the repository, and returns its output. */
  run(program: string, args: readonly string[]): string {
    return execFileSync(program, args, { cwd: this.repository, env: this.environment, encoding: 'utf8' }).trim();
  }
}
