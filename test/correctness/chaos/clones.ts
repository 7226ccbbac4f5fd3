/** A swarm of three voters, each in its own network namespace and clone, and their remote on a fourth host. */
import { spawn } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import type { Invitation } from '#runs/machines/invite.ts';
import type { ClusterStatus } from '#swarm/client/status.ts';
import { GitHubServer } from '../../support/forge/github-server.ts';
import { bare, describeTasks } from '../../support/merge-queue/invariants.ts';
import { executorOf, installScripts, planWith, type Scripts } from '../../support/merge-queue/steps.ts';
import { type Command, eventually, json, MAIN, ok, type Project } from '../../support/process/harness.ts';
import { openRepositoryProject, type RepositoryProject } from '../../support/runs/repository-project.ts';
import { attachHost, type Host, namespaceOf, openHub } from './namespaces.ts';

/** Its commands run in its namespace and clone, with its own home and state directory. */
export interface Clone extends Project, Host {
  readonly cwd: string;
  readonly home: string;
  shell(script: string): Command;
  git(...args: readonly string[]): string;
}

export interface Clones {
  readonly project: RepositoryProject;
  readonly remote: Host & { git(...args: readonly string[]): string };
  readonly clones: readonly [Clone, Clone, Clone];
  /** Submits the tasks of `planWith`. */
  submit(): Promise<void>;
}

/** Nothing else listens in a new namespace. */
const PORT = 7101;

/** Three clones of a project, none of which runs anything yet. */
export async function openClones(project: RepositoryProject, scripts: Scripts): Promise<Omit<Clones, 'submit'>> {
  const { folder, repository } = project;
  const hub = await openHub(project);
  const path = join(folder, 'remote.git');
  repository.git('clone', '--quiet', '--bare', '.', path);
  symlinkSync(scripts['post-receive'], join(path, 'hooks/post-receive'));
  const [program, ...intoHub] = hub.enter;
  const daemon = ['git', 'daemon', '--export-all', '--enable=receive-pack', `--base-path=${folder}`, path];
  spawn(program, [...intoHub, ...daemon], { env: project.env, stdio: 'ignore' });

  const open = async (name: string, number: number): Promise<Clone> => {
    const host = await attachHost(project, hub, number);
    const [cwd, home] = [join(folder, name), join(folder, `${name}.home`)];
    mkdirSync(home);
    repository.git('clone', '--quiet', '-c', `user.name=${name}`, '-c', `user.email=${name}@example.com`, path, cwd);
    repository.in(cwd, 'remote', 'set-url', 'origin', `git://${hub.address}/remote.git`);
    const variables = [`HOME=${home}`, `RAFT_MANAGER_DIR=${cwd}.state`, `RAFT_MANAGER_TRUST_DIR=${home}/trust`];
    const enter = [...host.enter, 'env', ...variables] as const;
    const place = { cwd, program: [...enter, process.execPath, MAIN] } as const;
    return {
      ...project,
      ...host,
      cwd,
      home,
      shell: (script) => project.start([script], { cwd, program: [...enter, 'bash', '-ec'] }),
      git: (...args) => repository.in(cwd, ...args),
      start: (args) => project.start(args, place),
      run: (args) => project.run(args, place),
    };
  };
  const clones = await Promise.all([open('a', 11), open('b', 12), open('c', 13)]);
  return { project, clones, remote: { ...hub, git: (...args) => repository.in(path, ...args) } };
}

/** Starts the mock of GitHub, whose repository is the remote of the clones. It ends with the test. */
export async function serveGitHub({ clones, project }: Pick<Clones, 'clones' | 'project'>): Promise<GitHubServer> {
  const github = await GitHubServer.start(project.folder, join(project.folder, 'remote.git'));
  onTestFinished(() => github.close());
  Object.assign(project.env, github.environment);
  // gh finds the repository by this remote. Git never contacts it.
  for (const { git } of clones) git('remote', 'add', 'github', `https://${github.model.host}/acme/app.git`);
  return github;
}

/** Makes the first clone invite the others. `workers`: the options of both `invite` and `join`. */
export async function joinAll([inviter, ...members]: Clones['clones'], workers: readonly string[]): Promise<void> {
  for (const member of members) {
    const { command } = await json<Invitation>(inviter, ['invite', ...workers]);
    await ok(member, [...command.replaceAll("'", '').split(' ').slice(1), ...workers]);
  }
}

export async function startClones(): Promise<Clones> {
  const project = openRepositoryProject();
  const scripts = installScripts(project);
  const { clones, remote } = await openClones(project, scripts);
  const [first, ...others] = clones;
  const agent = project.write('writer.md', '---\nname: writer\ndescription: writes\n---\nYou write files.\n');
  await ok(first, ['security', 'init']);
  const listen = ['--host', first.address, '--port', `${PORT}`];
  await ok(first, ['up', '--agents', '1', '--agent-file', agent, '--lease', '5s', ...listen, ...executorOf(scripts)]);
  for (const [at, clone] of others.entries()) {
    const { token } = await json<{ token: string }>(first, ['security', 'token']);
    const joining = ['--join', `wss://${first.address}:${PORT}`, '--token', token, '--name', `joined-${at}`];
    clone.start([
      'agent',
      agent,
      ...joining,
      '--listen',
      `${clone.address}:${PORT}`,
      '--voter',
      ...executorOf(scripts),
    ]);
  }
  await eventually('three voters', async () => {
    const { nodes, quorum } = JSON.parse((await first.run(['status', '--json'])).stdout) as ClusterStatus;
    return quorum && nodes.filter(({ voter }) => voter).length === 3;
  });
  return {
    project,
    clones,
    remote,
    async submit() {
      await ok(first, ['task', 'add', '--file', project.plan(planWith(scripts)), '--remote', 'origin']);
    },
  };
}

/** The clone in which a process runs. */
export function cloneOf({ clones }: Clones, pid: number): Clone {
  const clone = clones.find((one) => namespaceOf(one.pid) === namespaceOf(pid));
  if (clone === undefined) throw new Error(`process ${pid} runs in no clone`);
  return clone;
}

/** Waits until a clone reports the tasks `ids` in the expected condition. Returns all tasks. */
export function untilTasks(
  clone: Clone,
  ids: readonly string[],
  isReached: (task: TaskJson) => boolean,
): Promise<readonly TaskJson[]> {
  let shown = '';
  return eventually(
    () => `${isReached} for ${ids.join(', ')}; the tasks are: ${shown}`,
    async () => {
      const { stderr, stdout } = await clone.run(['task', 'list', '--json']);
      const listed: unknown = JSON.parse(stdout || '[]');
      const tasks = Array.isArray(listed) ? (listed as TaskJson[]) : [];
      shown = stderr + describeTasks(tasks);
      return ids.every((id) => tasks.some((task) => bare(task.id) === id && isReached(task))) && tasks;
    },
  );
}

/** Waits until the oldest run that a clone reports `matches`, and returns that run. */
export function untilRun(clone: Clone, matches: (run: RunJson) => unknown): Promise<RunJson> {
  let shown = '';
  return eventually(
    () => `${matches}; the runs are: ${shown}`,
    async () => {
      const { exitCode, stderr, stdout } = await clone.run(['runs', '--json']);
      shown = stderr + stdout;
      const run = exitCode === 0 ? (JSON.parse(stdout) as RunJson[]).at(-1) : undefined;
      return run !== undefined && Boolean(matches(run)) && run;
    },
  );
}

/** Waits until no clone has a branch or a worktree of a run. */
export function untilClean(clones: readonly Clone[]): Promise<unknown> {
  const leftovers = () =>
    clones.flatMap(({ git }) => [git('branch', '--list', 'raft/*'), ...git('worktree', 'list').split('\n').slice(1)]);
  return eventually(
    () => `the removal of ${leftovers()}`,
    () => leftovers().join('') === '',
  );
}
