import { chmodSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { type ApiRequest, blocksOf } from '../../support/anthropic-api/request.ts';
import { fails, type Reply, says, silence, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { eventually, json, kill } from '../../support/process/harness.ts';
import { coordinatorOf, standingFolder } from '../../support/process/swarm-view.ts';
import { installGh } from '../../support/runs/install-gh.ts';
import { openRepositoryProject, type RepositoryProject } from '../../support/runs/repository-project.ts';
import { addRemote } from '../../support/worktree/queue.ts';

/** In the order in which they occur, with the error of each. An outage lasts while the file `down-KIND` exists. */
const OUTAGES = {
  registry: 'code E503',
  model: 'Overloaded tonight',
  disk: 'No space left on device',
  remote: 'Connection timed out',
};

/** These start together, and append to the same file. */
const OPTIONS = ['option-1', 'option-2', 'option-3'];
const FILES = ['stalls', 'outlives', ...Array.from({ length: 15 }, (_, at) => `file-${at + 1}`)];

const SCRIPTS = {
  prepare: `[ ! -e "$T/down-registry" ] || { echo 'npm error ${OUTAGES.registry}'; exit 1; }`,
  git: `case " $* " in *' commit '*)
      [ ! -e "$T/down-disk" ] || { echo 'fatal: unable to write loose object file: ${OUTAGES.disk}' >&2; exit 128; }
    esac
    PATH=\${PATH#*"$T/bin:"} exec git "$@"`,
  connect: `[ ! -e "$T/down-remote" ] || { echo 'ssh: connect to host localhost port 22: ${OUTAGES.remote}' >&2; exit 255; }
    exec sh -c "$2"`,
  work: `case $1 in option-*) ;; *) echo "$1" >"$1.txt"; exit ;; esac
    if grep -q '^<<<<<<<' base.txt; then echo "$1" >>"$T/repairs"; else echo "$1" >>"$T/options"; fi
    lines=$({ grep '^[a-z]' base.txt; echo "$1"; } | sort -u)
    echo "$lines" >base.txt`,
};

/** Returns the remote, which git reaches through the script `connect` in place of ssh. */
function installScripts(project: RepositoryProject): string {
  const { env, folder, repository } = project;
  installGh(project);
  mkdirSync(join(folder, 'bin'));
  env.PATH = `${folder}/bin:${env.PATH}`;
  for (const [name, text] of Object.entries(SCRIPTS)) {
    chmodSync(project.write(`bin/${name}`, `#!/bin/sh\nT='${folder}'\n${text}\n`), 0o755);
  }
  const remote = addRemote(repository);
  repository.git('config', 'core.sshCommand', `${folder}/bin/connect`);
  repository.git('config', 'ssh.variant', 'simple');
  repository.git('remote', 'set-url', 'origin', `localhost:${remote}`);
  return remote;
}

test('20 tasks end in 20 commits without a decision, despite outages, a stall, conflicts and a killed coordinator', async () => {
  const project = openRepositoryProject({ ANTHROPIC_API_KEY: 'none' });
  const { folder, repository } = project;
  const remote = installScripts(project);
  const asked: string[] = [];
  const model = async ({ body: { messages } }: ApiRequest): Promise<Reply> => {
    if (project.read('down-model') !== '') {
      return fails(529, 'overloaded_error', { message: OUTAGES.model, headers: { 'x-should-retry': 'false' } });
    }
    const [, id = ''] = /prompt\W+Write ([\w-]+) now/.exec(JSON.stringify(messages[0])) ?? [];
    const isFirst = !asked.includes(id);
    asked.push(id);
    if (id === 'stalls' && isFirst) return silence;
    if (id === 'outlives') await eventually('a new coordinator', () => project.read('elected') !== '');
    const hasWorked = blocksOf(messages.at(-1)).at(-1)?.type === 'tool_result';
    return hasWorked ? says('DONE') : wants(use('Bash', { command: `work ${id}` }));
  };
  const api = await startClaudeApi(Array(500).fill(model));
  project.env.ANTHROPIC_BASE_URL = api.url;
  const tasks = [...OPTIONS, ...FILES].map((id) => ({
    id,
    prompt: `Write ${id} now.`,
    dependsOn: FILES.includes(id) ? OPTIONS : [],
    ...(id === 'stalls' ? { stall: '5s' } : {}),
  }));
  const plan = project.plan({ setup: 'prepare', verify: 'grep -q base base.txt', retries: 0, sandbox: 'off', tasks });
  const agent = project.write('writer.md', '---\nname: writer\ndescription: writes\ntools: Bash\n---\nYou write.\n');
  for (const kind of ['registry', 'model', 'disk']) project.write(`down-${kind}`, 'down');
  const flags = ['--agent-file', agent, '--executor', 'claude', '--model', 'haiku', '--pr'];
  const run = project.start(['run', plan, ...flags], { cwd: repository.top });
  const output = (): string => run.stdout() + run.stderr();
  const endOnceShown = async (kind: keyof typeof OUTAGES): Promise<void> => {
    const isShown = (line: string): boolean => line.includes(OUTAGES[kind]) && line.includes('waiting out an outage');
    await eventually(
      () => `the reason "${OUTAGES[kind]}" in:\n${output()}`,
      () => output().split('\n').some(isShown),
    );
    rmSync(join(folder, `down-${kind}`));
  };

  await endOnceShown('registry');
  await endOnceShown('model');
  await eventually('three changes to the same line', () => OPTIONS.every((id) => project.read('options').includes(id)));
  await endOnceShown('disk');
  await eventually('the task that outlives the coordinator', () => asked.includes('outlives'));
  await eventually('the stalled agent to be called again', () => asked.filter((id) => id === 'stalls').length > 1);
  const killed = await coordinatorOf(standingFolder(project));
  kill(killed.pid, 'SIGKILL');
  await coordinatorOf(standingFolder(project), killed);
  project.write('down-remote', 'down');
  project.write('elected', 'yes');
  await endOnceShown('remote');

  const { exitCode } = await run.ended;
  expect(exitCode, output()).toBe(0);
  expect(run.stdout()).toMatch(/^outages: .*\n(?:limits: .*\n)?delayed by a stall of stalls/m);
  const report = await json<{ tasks: TaskJson[] }>(project, ['runs', 'show', 'plan']);
  expect(report.tasks).toMatchObject(Array(20).fill({ state: 'completed', merged: true, failures: 0 }));
  const result = repository.in(remote, 'for-each-ref', '--format=%(refname)', 'refs/heads/raft');
  const subjects = repository.in(remote, 'log', '--format=%s', `main..${result}`).split('\n');
  expect(subjects.sort()).toEqual(tasks.map(({ id }) => `Write ${id} now`).sort());
  expect(repository.in(remote, 'show', `${result}:base.txt`).split('\n')).toEqual(['base', ...OPTIONS]);
  expect(project.read('repairs').trim().split('\n')).toHaveLength(OPTIONS.length - 1);
  const told = JSON.stringify(api.requests.map(({ body }) => body));
  expect(Object.values(OUTAGES).filter((error) => told.includes(error))).toEqual([]);
  expect(api.faults).toEqual([]);
});
