/** Runs a scenario with the built command, kills its processes as planned, and resumes it. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ownerOf } from '../../support/merge-queue/blocked-run.ts';
import { type Command, type Ended, kill, killAll, openProject, type Project } from '../../support/process/harness.ts';
import { listProcesses } from '../../support/processes.ts';
import { MAX_FILE_BYTES } from './actions.ts';
import { put } from './files.ts';
import type { Ledger } from './ledger.ts';
import { Disconnected, type RemoteShell, type Role, serveShells } from './remote-shell.ts';
import { UserRepository } from './repository.ts';
import type { Crash, Point, Scenario } from './scenario.ts';
import { Scripts, type Stage } from './scripts.ts';

export interface Outcome {
  readonly project: Project;
  readonly repository: UserRepository;
  readonly ledger: Ledger;
  /** Of `run`, and of each resume. */
  readonly commands: readonly Ended[];
  /** Planned crashes whose point no script has reached. A run may end before the step of one in `git`. */
  readonly missed: readonly Crash[];
}

/** @throws Error if a script cannot do what the scenario says. */
export async function runScenario(scenario: Scenario, ledger: Ledger): Promise<Outcome> {
  let runner: Runner | undefined;
  const scriptOf = await serveShells((shell) => runner?.serve(shell));
  runner = new Runner(scenario, ledger, scriptOf);
  return runner.run();
}

const isAt = (one: Point, other: Point): boolean =>
  one.at === other.at && one.task === other.task && one.step === other.step;

class Runner implements Stage {
  readonly scenario: Scenario;
  readonly ledger: Ledger;
  readonly repository: UserRepository;
  readonly #project = openProject({ GIT_CONFIG_NOSYSTEM: '1' });
  readonly #scripts = new Scripts(this);
  readonly #shells = new Set<RemoteShell>();
  readonly #crashes: Set<Crash>;
  readonly #gitCrash: Crash | undefined;
  #host: Command | undefined;
  #queue: Promise<unknown> = Promise.resolve();
  #needsResume = false;
  #failure: unknown;

  constructor(scenario: Scenario, ledger: Ledger, scriptOf: (role: Role) => string) {
    const project = this.#project;
    project.env.HOME = project.folder;
    this.scenario = scenario;
    this.ledger = ledger;
    this.repository = new UserRepository(project, scenario, scriptOf('hook'));
    this.#crashes = new Set(scenario.crashes);
    this.#gitCrash = scenario.crashes.find(({ at }) => at === 'git');
    for (const role of ['agent', 'setup', 'verify', 'git'] as const)
      put(this.#script(role), { executable: scriptOf(role) });
    if (this.#gitCrash !== undefined) this.#wrapGit(this.#gitCrash);
  }

  /** Once `git.count` exists, the wrapper counts the product's commands, and connects to the test at the planned one. */
  #wrapGit({ step }: Crash): void {
    const { env, folder } = this.#project;
    const git = execFileSync('sh', ['-c', 'command -v git'], { encoding: 'utf8' }).trim();
    const count = this.#script('git.count');
    const executable = `#!/bin/sh
if [ -z "$REMOTE_SHELL" ] && [ -e ${count} ]; then
  printf . >>${count}
  read -r dots <${count}
  if [ \${#dots} -ge ${step} ] && mkdir ${count}.reached 2>/dev/null; then ${this.#script('git')} "$*" </dev/null || exit; fi
fi
exec ${git} "$@"`;
    put(join(folder, 'bin/git'), { executable });
    env.PATH = `${join(folder, 'bin')}:${env.PATH}`;
  }

  async #crashInGit(shell: RemoteShell): Promise<void> {
    const crash = this.#gitCrash;
    this.ledger.trace.push(`git ${shell.argument.replace(/-c \S+ /g, '')}`);
    if (crash !== undefined) await this.exclusively(shell, () => this.#crash(crash, shell));
  }

  async run(): Promise<Outcome> {
    const { ledger, repository } = this;
    const project = this.#project;
    const commands: Ended[] = [];
    const cwd = join(repository.top, repository.directory);
    const executor = `exec: ${this.#script('agent')} {promptFile}`;
    let args = [this.#writePlan(), '--agents', '2', '--lease', '5s', '--executor', executor];
    do {
      this.#needsResume = false;
      this.#host = project.start(['run', ...args, '--json'], { cwd });
      commands.push(await this.#host.ended);
      await this.#queue;
      if (this.#failure !== undefined) throw this.#failure;
      args = ['--resume'];
    } while (this.#needsResume);
    this.#noteHeads();
    // Commands that follow the run are not killed.
    rmSync(this.#script('git.count'), { force: true });
    return { project, repository, ledger, commands, missed: [...this.#crashes].filter(({ at }) => at !== 'git') };
  }

  async serve(shell: RemoteShell): Promise<void> {
    this.#shells.add(shell);
    try {
      this.#noteHeads();
      if (shell.role === 'git') await this.#crashInGit(shell);
      else await this.#scripts.serve(shell);
    } catch (error) {
      if (error instanceof Disconnected) return;
      this.#failure ??= error;
      await killAll(this.#project.folder);
    } finally {
      this.#shells.delete(shell);
    }
  }

  readonly exclusively: Stage['exclusively'] = async (shell, work) => {
    const done = this.#queue.then(() => {
      shell.assertConnected();
      return work();
    });
    this.#queue = Promise.allSettled([done]);
    await done;
    shell.assertConnected();
  };

  readonly reach: Stage['reach'] = async (shell, point) => {
    const { commits } = this.repository;
    if (this.repository.has('user-commit') && commits.length === 1 && isAt(point, this.scenario.userCommit)) {
      this.ledger.trace.push('the user commits');
      this.repository.commit();
    }
    if (point.at === 'git' && point.task === this.#gitCrash?.task) appendFileSync(this.#script('git.count'), '');
    const crash = [...this.#crashes].find((planned) => isAt(planned, point));
    if (crash !== undefined) await this.exclusively(shell, () => this.#crash(crash, shell));
  };

  async #crash(crash: Crash, shell: RemoteShell): Promise<void> {
    this.#crashes.delete(crash);
    this.ledger.trace.push(`kill the ${crash.victim} in ${crash.at}`);
    let killed = [shell];
    if (crash.victim === 'client') kill(shell.pid, 'SIGKILL');
    else if (crash.victim === 'worker' && ownerOf(shell.pid) !== this.#host?.pid) {
      const worker = ownerOf(shell.pid);
      const family = familyOf(worker);
      kill(worker, 'SIGKILL');
      killed = [...this.#shells].filter(({ pid }) => family.has(pid));
    } else {
      this.#needsResume = true;
      await killAll(this.#project.folder);
      killed = [...this.#shells];
    }
    for (const one of killed) one.disconnect();
  }

  /** Reads the reflogs at every opportunity, because that of the result is deleted when it lands. */
  #noteHeads(): void {
    const { heads, passed } = this.ledger;
    const logs = join(this.repository.top, '.git/logs/refs/heads');
    const runs = existsSync(join(logs, 'raft')) ? readdirSync(join(logs, 'raft')) : [];
    for (const branch of ['main', ...runs.map((run) => `raft/${run}/result`)]) {
      const text = existsSync(join(logs, branch)) ? readFileSync(join(logs, branch), 'utf8') : '';
      const commits = [...text.matchAll(/^\w+ (\w+) /gm)].map(([, commit = '']) => commit);
      const sinceBase = commits.slice(commits.indexOf(this.repository.commits[0] ?? '') + 1);
      for (const commit of sinceBase) if (!heads.has(commit)) heads.set(commit, passed.length);
    }
  }

  #script(name: string): string {
    return join(this.#project.folder, 'scripts', name);
  }

  #writePlan(): string {
    const plan = {
      workspace: 'worktree',
      setup: this.#script('setup'),
      verify: this.#script('verify'),
      history: this.repository.has('merge-history') ? 'merge' : 'linear',
      maxFileSize: MAX_FILE_BYTES,
      ...(this.repository.has('into') && { into: 'main' }),
      tasks: this.scenario.tasks.map(({ id }) => ({ id, prompt: `Do ${id}.` })),
    };
    return this.#project.write('plan.json', JSON.stringify(plan));
  }
}

/** A process and its descendants. */
function familyOf(pid: number): ReadonlySet<number> {
  const processes = listProcesses();
  const family = new Set([pid]);
  for (const member of family) for (const child of processes) if (child.parent === member) family.add(child.pid);
  return family;
}
