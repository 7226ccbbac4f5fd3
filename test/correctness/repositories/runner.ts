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
import { type Crash, isAt, type Scenario } from './scenario.ts';
import { Scripts, type Stage } from './scripts.ts';
import { User } from './user.ts';

export interface Outcome {
  readonly scenario: Scenario;
  readonly project: Project;
  readonly user: User;
  readonly repository: UserRepository;
  readonly ledger: Ledger;
  /** Of `run`, and of each resume. */
  readonly commands: readonly Ended[];
  /** Planned crashes whose point no script has reached. A run may end before the step of one in `git`. */
  readonly missed: readonly Crash[];
  /** Runs a further command, which is not killed. @throws Error as `runScenario` does. */
  execute(args: readonly string[]): Promise<Ended>;
}

/** @throws Error if a script cannot do what the scenario says. */
export async function runScenario(scenario: Scenario, ledger: Ledger): Promise<Outcome> {
  let runner: Runner | undefined;
  const scriptOf = await serveShells((shell) => runner?.serve(shell));
  runner = new Runner(scenario, ledger, scriptOf);
  return runner.run();
}

class Runner implements Stage {
  readonly scenario: Scenario;
  readonly ledger: Ledger;
  readonly repository: UserRepository;
  readonly #project = openProject({ GIT_CONFIG_NOSYSTEM: '1' });
  readonly #scripts = new Scripts(this);
  readonly #user: User;
  readonly #shells = new Set<RemoteShell>();
  readonly #crashes: Set<Crash>;
  readonly #gitCrash: Crash | undefined;
  #host: Command | undefined;
  #queue: Promise<unknown> = Promise.resolve();
  #needsResume = false;
  #hasEnded = false;
  #failure: unknown;

  constructor(scenario: Scenario, ledger: Ledger, scriptOf: (role: Role) => string) {
    const project = this.#project;
    project.env.HOME = project.folder;
    this.scenario = scenario;
    this.ledger = ledger;
    this.repository = new UserRepository(project, scenario, scriptOf('hook'));
    this.#user = new User(this.repository, ledger, scenario.user);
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
    const { ledger, repository, scenario } = this;
    const project = this.#project;
    const commands: Ended[] = [];
    const executor = `exec: ${this.#script('agent')} {promptFile}`;
    let args = [this.#writePlan(), '--agents', '2', '--lease', '5s', '--executor', executor];
    if (repository.has('with-base') && repository.has('into')) args.push('--with-base');
    do {
      this.#needsResume = false;
      commands.push(await this.#execute(['run', ...args, '--json']));
      args = ['--resume'];
    } while (this.#needsResume);
    this.#hasEnded = true;
    // Commands that follow the run are not killed.
    rmSync(this.#script('git.count'), { force: true });
    const missed = [...this.#crashes].filter(({ at }) => at !== 'git');
    return { scenario, project, user: this.#user, repository, ledger, commands, missed, execute: this.#execute };
  }

  readonly #execute: Outcome['execute'] = async (args) => {
    this.#host = this.#project.start(args, { cwd: join(this.repository.top, this.repository.directory) });
    const ended = await this.#host.ended;
    await this.#queue;
    if (this.#failure !== undefined) throw this.#failure;
    this.ledger.trace.push(`${args.join(' ')} exits with ${ended.exitCode} ${ended.stderr.slice(-1000)}`);
    this.#noteHeads();
    return ended;
  };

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
    if (!this.#hasEnded && this.#user.isWaitingFor(point)) await this.exclusively(shell, () => this.#user.reach(point));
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
    const logs = join(this.repository.gitDirectory, 'logs/refs/heads');
    const runs = existsSync(join(logs, 'raft')) ? readdirSync(join(logs, 'raft')) : [];
    for (const branch of ['main', ...runs.map((run) => `raft/${run}/result`)]) {
      const text = existsSync(join(logs, branch)) ? readFileSync(join(logs, branch), 'utf8') : '';
      const commits = [...text.matchAll(/^\w+ (\w+) /gm)].map(([, commit = '']) => commit);
      for (const commit of commits) if (!heads.has(commit)) heads.set(commit, passed.length);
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
      tasks: this.scenario.tasks.map(({ id }) => ({
        id,
        prompt: `Do ${id}.`,
        ...(this.repository.has('verify-per-task') && { verify: `${this.#script('verify')} ${id}` }),
      })),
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
