/** Runs a scenario with the built command, and kills its processes as planned. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { hasOwner, ownerOf } from '../../support/merge-queue/blocked-run.ts';
import {
  allGone,
  type Command,
  type Ended,
  eventually,
  kill,
  killAll,
  MAIN,
  openProject,
  type Project,
} from '../../support/process/harness.ts';
import { listProcesses } from '../../support/processes.ts';
import { MAX_FILE_BYTES } from './actions.ts';
import { put } from './files.ts';
import type { Ledger } from './ledger.ts';
import { Disconnected, quote, type RemoteShell, type Role, serveShells } from './remote-shell.ts';
import { UserRepository } from './repository.ts';
import { type Crash, isAt, type Scenario } from './scenario.ts';
import { Scripts, type Stage } from './scripts.ts';
import { User } from './user.ts';

/** How a command has ended. */
export interface Stop extends Ended {
  /** The crash that has ended it. */
  readonly cause: 'run' | 'terminal' | undefined;
}

export interface World {
  readonly scenario: Scenario;
  readonly project: Project;
  readonly user: User;
  readonly repository: UserRepository;
  readonly ledger: Ledger;
  /** Every command so far. */
  readonly commands: readonly Ended[];
  /** The command line that starts the run. */
  readonly start: string;
  /** Runs a command line in the user's shell. @throws Error if a script cannot do what the scenario says. */
  execute(commandLine: string): Promise<Stop>;
  /**
   * From now on nothing is killed, and the user acts only on request.
   *
   * @returns the planned crashes whose point no script has reached. A run may end before the step of one in `git`.
   */
  endCrashes(): readonly Crash[];
}

export async function createWorld(scenario: Scenario, ledger: Ledger): Promise<World> {
  let runner: Runner | undefined;
  const scriptOf = await serveShells((shell) => runner?.serve(shell));
  runner = new Runner(scenario, ledger, scriptOf);
  return runner;
}

class Runner implements Stage, World {
  readonly scenario: Scenario;
  readonly ledger: Ledger;
  readonly repository: UserRepository;
  readonly user: User;
  readonly commands: Ended[] = [];
  readonly project = openProject({ GIT_CONFIG_NOSYSTEM: '1' });
  readonly #scripts = new Scripts(this);
  readonly #shells = new Set<RemoteShell>();
  readonly #crashes: Set<Crash>;
  readonly #gitCrash: Crash | undefined;
  #host: Command | undefined;
  #queue: Promise<unknown> = Promise.resolve();
  #cause: Stop['cause'];
  #hasEnded = false;
  #failure: unknown;

  constructor(scenario: Scenario, ledger: Ledger, scriptOf: (role: Role) => string) {
    const project = this.project;
    project.env.HOME = project.folder;
    // The state is in the repository, and moves with it.
    delete project.env.RAFT_MANAGER_DIR;
    this.scenario = scenario;
    this.ledger = ledger;
    this.repository = new UserRepository(project, scenario, scriptOf('hook'));
    this.user = new User(this.repository, ledger, scenario);
    this.#crashes = new Set(scenario.crashes);
    this.#gitCrash = scenario.crashes.find(({ at }) => at === 'git');
    for (const role of ['agent', 'setup', 'verify', 'git'] as const)
      put(this.#script(role), { executable: scriptOf(role) });
    if (this.#gitCrash !== undefined) this.#wrapGit(this.#gitCrash);
    const executable = `#!/bin/sh\nexec ${quote(process.execPath)} ${quote(MAIN)} "$@"`;
    put(join(project.folder, 'bin/raft-manager'), { executable });
    project.env.PATH = `${join(project.folder, 'bin')}:${project.env.PATH}`;
  }

  /** Once `git.count` exists, the wrapper counts the product's commands, and connects to the test at the planned one. */
  #wrapGit({ step }: Crash): void {
    const git = execFileSync('sh', ['-c', 'command -v git'], { encoding: 'utf8' }).trim();
    const count = this.#script('git.count');
    const executable = `#!/bin/sh
if [ -z "$REMOTE_SHELL" ] && [ -e ${count} ]; then
  printf . >>${count}
  read -r dots <${count}
  if [ \${#dots} -ge ${step} ] && mkdir ${count}.reached 2>/dev/null; then ${this.#script('git')} "$*" </dev/null || exit; fi
fi
exec ${git} "$@"`;
    put(join(this.project.folder, 'bin/git'), { executable });
  }

  async #crashInGit(shell: RemoteShell): Promise<void> {
    const crash = this.#gitCrash;
    this.ledger.trace.push(`git ${shell.argument.replace(/-c \S+ /g, '')}`);
    if (crash !== undefined) await this.exclusively(shell, () => this.#crash(crash, shell));
  }

  get start(): string {
    const executor = quote(`exec: ${this.#script('agent')} {promptFile}`);
    const withBase = this.repository.has('with-base') && this.repository.has('into') ? ' --with-base' : '';
    return `raft-manager run ${this.#writePlan()} --agents 2 --lease 5s --executor ${executor}${withBase}`;
  }

  endCrashes(): readonly Crash[] {
    const missed = [...this.#crashes].filter(({ at }) => at !== 'git');
    this.#crashes.clear();
    this.#hasEnded = true;
    rmSync(this.#script('git.count'), { force: true });
    return missed;
  }

  async execute(commandLine: string): Promise<Stop> {
    const cwd = join(this.repository.top, this.repository.directory);
    this.#cause = undefined;
    this.#host = this.project.start([`exec ${commandLine}`], { cwd, program: ['bash', '-c'] });
    const ended = await this.#host.ended;
    await this.#queue;
    if (this.#failure !== undefined) throw this.#failure;
    const output = commandLine.endsWith('--json')
      ? ended.stderr
      : ended.stdout.slice(-1500) + ended.stderr.slice(-1000);
    this.ledger.trace.push(`${commandLine} exits with ${ended.exitCode}\n${output}`);
    this.commands.push(ended);
    this.#noteHeads();
    return { ...ended, cause: this.#cause };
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
      await killAll(this.project.folder);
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
    if (!this.#hasEnded && this.user.isWaitingFor(point)) await this.exclusively(shell, () => this.user.reach(point));
    if (!this.#hasEnded && point.at === 'git' && point.task === this.#gitCrash?.task)
      appendFileSync(this.#script('git.count'), '');
    const crash = [...this.#crashes].find((planned) => isAt(planned, point));
    if (crash !== undefined) await this.exclusively(shell, () => this.#crash(crash, shell));
  };

  async #crash(crash: Crash, shell: RemoteShell): Promise<void> {
    // The script of a worker that was just killed may still arrive here. The next one takes its place.
    if (crash.victim === 'worker' && !hasOwner(shell.pid)) return shell.disconnect();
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
      this.#cause = crash.victim === 'terminal' ? 'terminal' : 'run';
      await (crash.victim === 'terminal' ? this.#interrupt() : killAll(this.project.folder));
      killed = [...this.#shells];
    }
    for (const one of killed) one.disconnect();
  }

  async #interrupt(): Promise<void> {
    const host = this.#host;
    if (host === undefined) return;
    host.signal('SIGINT');
    await eventually('the answer to Ctrl-C', () => `${host.stdout()}${host.stderr()}`.includes('Ctrl-C again'));
    host.signal('SIGINT');
    await host.ended;
    await allGone(this.project);
  }

  /** Reads the reflogs at every opportunity, because that of the result is deleted when it lands. */
  #noteHeads(): void {
    const { heads, passed } = this.ledger;
    const logs = join(this.repository.gitDirectory, 'logs/refs/heads');
    const runs = existsSync(join(logs, 'raft')) ? readdirSync(join(logs, 'raft')) : [];
    for (const branch of [this.repository.target, ...runs.map((run) => `raft/${run}/result`)]) {
      const text = existsSync(join(logs, branch)) ? readFileSync(join(logs, branch), 'utf8') : '';
      const commits = [...text.matchAll(/^\w+ (\w+) /gm)].map(([, commit = '']) => commit);
      for (const commit of commits) if (!heads.has(commit)) heads.set(commit, passed.length);
    }
  }

  #script(name: string): string {
    return join(this.project.folder, 'scripts', name);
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
    return this.project.write('plan.json', JSON.stringify(plan));
  }
}

/** A process and its descendants. */
function familyOf(pid: number): ReadonlySet<number> {
  const processes = listProcesses();
  const family = new Set([pid]);
  for (const member of family) for (const child of processes) if (child.parent === member) family.add(child.pid);
  return family;
}
