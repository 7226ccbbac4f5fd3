/** A swarm of three voters, each in its own network namespace and clone, and their remote on a fourth host. */
import { spawn } from 'node:child_process';
import { readlinkSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterStatus } from '../../../src/swarm/client/status.ts';
import type { TaskJson } from '../../../src/tasks/task/task.ts';
import { bare, describeTasks } from '../../support/merge-queue/invariants.ts';
import { executorOf, installScripts, planWith } from '../../support/merge-queue/steps.ts';
import { eventually, json, MAIN, ok, type Project } from '../../support/process/harness.ts';
import { openRepositoryProject, type RepositoryProject } from '../../support/runs/repository-project.ts';
import { attachHost, type Host, openHub } from './namespaces.ts';

/** Its commands run in its namespace and clone, with its own state directory. */
export interface Clone extends Project, Host {}

export interface Clones {
  readonly project: RepositoryProject;
  readonly remote: Host & { git(...args: readonly string[]): string };
  readonly clones: readonly [Clone, Clone, Clone];
  /** Submits the tasks of `planWith`. */
  submit(): Promise<void>;
}

/** Nothing else listens in a new namespace. */
const PORT = 7101;

export async function startClones(): Promise<Clones> {
  const project = openRepositoryProject();
  const { folder, repository } = project;
  const scripts = installScripts(project);
  const hub = await openHub(project);
  const path = join(folder, 'remote.git');
  repository.git('clone', '--quiet', '--bare', '.', path);
  symlinkSync(scripts['post-receive'], join(path, 'hooks/post-receive'));
  const [program, ...enter] = hub.enter;
  const daemon = ['git', 'daemon', '--export-all', '--enable=receive-pack', `--base-path=${folder}`, path];
  spawn(program, [...enter, ...daemon], { env: project.env, stdio: 'ignore' });

  const open = async (name: string, number: number): Promise<Clone> => {
    const host = await attachHost(project, hub, number);
    const cwd = join(folder, name);
    repository.git('clone', '--quiet', '-c', `user.name=${name}`, '-c', `user.email=${name}@example.com`, path, cwd);
    repository.in(cwd, 'remote', 'set-url', 'origin', `git://${hub.address}/remote.git`);
    const state = `RAFT_MANAGER_DIR=${join(folder, `${name}.state`)}`;
    const place = { cwd, program: [...host.enter, 'env', state, process.execPath, MAIN] } as const;
    return {
      ...project,
      ...host,
      start: (args) => project.start(args, place),
      run: (args) => project.run(args, place),
    };
  };
  const clones = await Promise.all([open('a', 11), open('b', 12), open('c', 13)]);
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
    remote: { ...hub, git: (...args) => repository.in(path, ...args) },
    async submit() {
      await ok(first, ['task', 'add', '--file', project.plan(planWith(scripts)), '--remote', 'origin']);
    },
  };
}

/** The clone in which a process runs. */
export function cloneOf({ clones }: Clones, pid: number): Clone {
  const namespace = (of: number): string => readlinkSync(`/proc/${of}/ns/net`);
  const clone = clones.find((one) => namespace(one.pid) === namespace(pid));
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
