/** A run of real processes that is blocked at one step of the task `target`. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { ifSwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { openRun } from '#index.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { runFolders } from '#swarm/data-dir/discovery.ts';
import { startBoard } from '../board/client.ts';
import { type Command, eventually, json, ok, ROOT } from '../process/harness.ts';
import { ask, standingFolder } from '../process/swarm-view.ts';
import { listProcesses } from '../processes.ts';
import { openRepositoryProject, type RepositoryProject } from '../runs/repository-project.ts';
import {
  bare,
  describeTasks,
  expectCompletedMeansMerged,
  expectNothingRedone,
  expectOnlyVerifiedTrees,
  isSubmitted,
  type Spent,
  spentOn,
} from './invariants.ts';
import { executorOf, installScripts, planWith, type Step, writeAgentFile } from './steps.ts';

/** The nearest ancestor of a process that is a command or an instance of this build. */
export function ownerOf(pid: number): number {
  const owner = findOwner(pid);
  if (owner === undefined) throw new Error(`process ${pid} does not belong to raft-manager`);
  return owner;
}

export const hasOwner = (pid: number): boolean => findOwner(pid) !== undefined;

function findOwner(pid: number): number | undefined {
  const parents = new Map(listProcesses().map((one) => [one.pid, one.parent]));
  for (let at = parents.get(pid); at !== undefined && at !== 0; at = parents.get(at)) {
    const [, ...args] = readFileSync(`/proc/${at}/cmdline`, 'utf8').split('\0');
    if (args.some((arg) => arg.startsWith(`${ROOT}/dist/bin/`))) return at;
  }
  return undefined;
}

export class BlockedRun {
  readonly project: RepositoryProject = openRepositoryProject();
  readonly #baseTree = this.project.repository.git('rev-parse', 'HEAD^{tree}');
  #host: Command | undefined;
  #spent: Spent = {};

  /** Resolves when a process is blocked at `step`. `flags` are added to `run`. */
  static async at(step: Step, flags: readonly string[] = []): Promise<BlockedRun> {
    const run = new BlockedRun();
    await run.#start(step, flags);
    return run;
  }

  async #start(step: Step, flags: readonly string[]): Promise<void> {
    const { project } = this;
    const scripts = installScripts(project);
    const agent = writeAgentFile(project, scripts);
    await ok(project, ['trust', agent]);
    project.write(`armed-${step}`, '');
    if (step === 'landing' || step === 'landed') project.write('finish', '');
    const workers = ['--agent-file', agent, ...executorOf(scripts), '--lease', '5s'];
    this.#run([project.plan(planWith(scripts)), ...workers, '--into', 'main', ...flags]);
    await this.until('the first three tasks to be submitted', (tasks) => {
      const missing = ['target', 'left', 'right'].filter(
        (id) => !tasks.has(id) || !isSubmitted(tasks.get(id) as TaskJson),
      );
      return missing.length === 0 || (missing.join() === 'target' && this.blocked !== 0);
    });
    project.write('open', '');
    await this.until(`the step ${step}`, () => this.blocked !== 0);
    this.#spent = spentOn(project, await ask(await this.folder(), { kind: 'tasks' }));
  }

  #run(args: readonly string[]): void {
    this.#host = this.project.start(['run', ...args, '--json'], { cwd: this.project.repository.top });
  }

  /** The pid of the blocked script, or 0. */
  get blocked(): number {
    return Number(this.project.read('blocked'));
  }

  get host(): Command {
    if (this.#host === undefined) throw new Error('the run has not started');
    return this.#host;
  }

  /** The data directory of its swarm, once that exists. A run on etcd has a dedicated one. */
  folder(): Promise<SwarmFolder> {
    const { project } = this;
    return eventually('the run to create its swarm', () => {
      const folders = [standingFolder(project), ...runFolders({ runs: join(project.state, 'runs') })];
      return folders.find(({ root, roster }) => !root.endsWith('.draft') && existsSync(roster));
    });
  }

  resume(): void {
    this.#run(['--resume']);
  }

  /** `isReached` gets the tasks by bare id. @throws Error if the run exits first. */
  async until(what: string, isReached: (tasks: ReadonlyMap<string, TaskJson>) => boolean): Promise<void> {
    const client = new ClusterClient({ folder: await this.folder(), name: 'test', version: 'test' });
    let tasks: readonly TaskJson[] = [];
    let isOver = false;
    const reached = eventually(
      () => `${what}: ${describeTasks(tasks)}`,
      async () => {
        if (isOver) return true;
        // The swarm does not answer while it starts or elects a leader.
        tasks = (await client.query({ kind: 'tasks' }).catch(ifSwarmError)) ?? tasks;
        return isReached(new Map(tasks.map((task) => [bare(task.id), task])));
      },
    );
    const ended = await Promise.race([reached, this.host.ended]).finally(() => {
      isOver = true;
      return client.close();
    });
    if (ended !== true) throw new Error(`the run exited before ${what}: ${JSON.stringify(ended)}`);
  }

  /** Lets the run finish, and checks the guarantees. Returns the exit code and the states of the tasks. */
  async finish(): Promise<{ readonly exitCode: number | null; readonly states: Readonly<Record<string, string>> }> {
    const { project } = this;
    const { git } = project.repository;
    project.write('finish', '');
    const { exitCode, stderr, stdout } = await this.host.ended;
    expect(stdout, stderr).not.toBe('');
    const { run, tasks } = JSON.parse(stdout) as { run: string; tasks: TaskJson[] };
    const shown = await this.#expectOneTruth(run, tasks);
    expect(shown.state, stdout).toBe('finished');
    const hasLanded = shown.result?.into === 'main';
    expect(hasLanded, stdout).toBe(git('rev-parse', 'main^{tree}') !== this.#baseTree);
    expect(hasLanded || exitCode !== 0, stdout).toBe(true);
    expectCompletedMeansMerged(git, hasLanded ? 'main' : `raft/${run}/result`, tasks);
    expectOnlyVerifiedTrees(project, this.#baseTree);
    expectNothingRedone(project, this.#spent, tasks);
    expect(git('status', '--porcelain')).toBe('');
    return { exitCode, states: Object.fromEntries(tasks.map(({ id, state }) => [id, state])) };
  }

  /** The report of `run`, `runs show`, the API and the board agree. */
  async #expectOneTruth(id: string, reported: readonly TaskJson[]): Promise<RunJson> {
    const { project } = this;
    const cwd = project.repository.top;
    vi.stubEnv('RAFT_MANAGER_TRUST_DIR', project.env.RAFT_MANAGER_TRUST_DIR);
    const [cli, api, board] = await Promise.all([
      json<{ run: RunJson; tasks: TaskJson[] }>(project, ['runs', 'show', id]),
      openRun(id, { dir: project.state, cwd }).then((handle) => handle.status()),
      startBoard(project, [], { cwd }).then((page) => page.ask<{ run: RunJson; tasks: TaskJson[] }>(`/api/runs/${id}`)),
    ]);
    const run = { result: cli.run.result, state: cli.run.state };
    const tasks = reported.map(({ attempts, commit, merged, state }) => ({ attempts, commit, merged, state }));
    expect(cli).toMatchObject({ tasks });
    expect(api).toMatchObject({ ...run, tasks });
    expect(board).toMatchObject({ run, tasks });
    return cli.run;
  }
}
