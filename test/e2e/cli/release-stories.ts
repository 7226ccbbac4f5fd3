import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { swarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { connectSwarm, crdt, type Swarm } from '#index.ts';
import { forgetRemoval, noteRemoval } from '#swarm/data-dir/identity.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { takeOverProject } from '#swarm/hosting/take-over.ts';
import { INSTRUCTIONS } from '../../compatibility/backlog-runs.ts';
import { holdBacklogSession, unpackBacklogRuns } from '../../compatibility/backlog-session.ts';
import type { BusySwarmFacts } from '../../compatibility/busy-swarm.ts';
import { git } from '../../compatibility/git-repository.ts';
import type { ProjectRunsFacts } from '../../compatibility/project-runs.ts';
import {
  asStored,
  LATEST_RELEASE,
  needsRaise,
  readFacts,
  releasesWith,
  unpack,
} from '../../compatibility/recording.ts';
import { detailsIn, replay } from '../../compatibility/replay.ts';
import { finishRun, type InterruptedRunFacts } from '../../compatibility/resumed-run.ts';
import { holdRunsSession } from '../../compatibility/runs-session.ts';
import { holdSession, type Running, wrongAnswers } from '../../compatibility/session.ts';
import type { SurfaceFacts } from '../../compatibility/surface.ts';
import type { UnattendedRunsFacts } from '../../compatibility/unattended-runs.ts';
import { holdUnattendedSession } from '../../compatibility/unattended-session.ts';
import type { UnfinishedRunsFacts } from '../../compatibility/unfinished-runs.ts';
import { holdUnfinishedSession } from '../../compatibility/unfinished-session.ts';
import { isClientCommand } from '../../support/cli/in-process.ts';
import { type Command, openProject, type Project } from '../../support/process/harness.ts';
import { standingFolder } from '../../support/process/swarm-view.ts';
import { testKilledRuns } from './killed-run-story.ts';

/** Defines the stories with processes on the recordings of these releases. */
export function testReleases(releases: readonly string[]): void {
  const having = (subject: string) => test.each(releasesWith(subject, releases));
  having('busy-swarm')('the data of %s are all there, and every command works on them', openBusySwarm, SESSION_MS);
  having('interrupted-run')('an interrupted run of %s is listed, reviewed, answered and resumed', finishInterruptedRun);
  having('project-runs')(
    'the finished, parked and interrupted runs of %s are listed, restored, resumed and landed',
    finishProjectRuns,
    SESSION_MS,
  );
  testKilledRuns('killed-run', releases);
  having('unattended-runs')(
    'the goal and the pull request of %s are shown, and its shared run lands without its lost member',
    finishUnattendedRuns,
    SESSION_MS,
  );
  having('backlog-runs')(
    'the saved state of %s is restored, its second pass is resumed, and an item is reverted',
    continueBacklogRuns,
    SESSION_MS,
  );
  having('unfinished-runs')(
    'the rest of a backlog of %s lands after an answer, without the item that was taken out',
    finishUnfinishedRuns,
    SESSION_MS,
  );
}

/** What the latest release answered on its own recordings. */
const LATEST = readFacts<SurfaceFacts>(LATEST_RELEASE, 'surface');

/** Some hundred commands: ten seconds on a machine that has nothing else to do. */
const SESSION_MS = 600_000;

/** The lines of the session that start or stop a swarm, or run until they are stopped. */
const NEEDS_PROCESS = /^(up|down|run|agent|board|(task|crdt) watch|.* --follow)\b/;

/** What an instance worked on when it stopped is queued again, and after a raise also what was claimed. All else is as it was. */
function tasksIn(release: string, facts: BusySwarmFacts): readonly object[] {
  const returned = needsRaise(release) ? ['long', 'held'] : ['long'];
  return facts.tasks
    .filter((task) => task !== null)
    .map((task) => (returned.includes(task.id) ? { id: task.id, state: 'queued', failures: 0 } : task));
}

/** Certificates end, and are replaced when the instances start: which there are stays, not what is in them. */
function keptIn(records: BusySwarmFacts['records']): readonly unknown[] {
  const isReplaced = /^security\/(cert|trust):|^audit\/head$/;
  return Object.entries(records).flatMap(([namespace, found]) =>
    found.map(({ key, value }) => {
      const name = `${namespace}/${key}`;
      return isReplaced.test(name) ? { name } : { name, value };
    }),
  );
}

async function recordsOf(swarm: Swarm, namespaces: readonly string[]): Promise<BusySwarmFacts['records']> {
  const all = namespaces.map(async (namespace) => [namespace, await swarm.query({ kind: 'records', namespace })]);
  return Object.fromEntries(await Promise.all(all));
}

async function expectAll(swarm: Swarm, release: string, facts: BusySwarmFacts): Promise<void> {
  const ids = facts.tasks.map((task) => task?.id ?? '');
  const tasks = await Promise.all(ids.map((id) => swarm.query({ kind: 'task', id })));
  expect(tasks).toMatchObject(tasksIn(release, facts));
  const { paused, usage, budget } = facts.overview;
  expect(await swarm.query({ kind: 'overview' })).toMatchObject({ paused, usage, budget });
  // `poem` was reserved under the claim on `held`.
  const reservations = facts.reservations.filter(({ id }) => id !== 'poem' || !needsRaise(release));
  expect(await swarm.query({ kind: 'reservations' })).toMatchObject(reservations);
  const members = facts.members.map(({ id, name }) => ({ id, name }));
  expect(await swarm.query({ kind: 'members' })).toMatchObject(members);
  const records = await recordsOf(swarm, Object.keys(facts.records));
  expect(keptIn(records)).toEqual(expect.arrayContaining([...keptIn(facts.records)]));
  const documents = crdt(swarm);
  for (const document of facts.documents) expect(await documents.get(document.path)).toMatchObject(document);
  expect(await documents.blackboard()).toMatchObject(facts.blackboard);
  const { configuration } = await swarm.query({ kind: 'status' });
  expect([...configuration.voters].sort()).toEqual(facts.voters);
}

async function whileConnected(dir: string, use: (swarm: Swarm) => Promise<void>): Promise<void> {
  const swarm = await connectSwarm({ dir });
  try {
    await use(swarm);
  } finally {
    await swarm.close();
  }
}

async function openBusySwarm(release: string): Promise<void> {
  const project = openProject();
  const facts = unpack<BusySwarmFacts>(release, 'busy-swarm', project.folder);
  vi.stubEnv('RAFT_MANAGER_TRUST_DIR', project.env.RAFT_MANAGER_TRUST_DIR);
  onTestFinished(() => void vi.unstubAllEnvs());
  // Without a mark, an unpacked archive is accepted only after a confirmation, as "up --adopt" gives it.
  if (!existsSync(join(project.state, 'mark.json')))
    await takeOverProject({ dir: project.state }, async () => undefined);
  const folder = standingFolder(project);
  const answers = await holdSession(project.folder, {
    start(args) {
      // It was just added again. If it started now it would miss its removal, and delay every later client by seconds.
      if (args[0] === 'members' && args[1] === 'remove') noteRemoval(folder, 'builder-1' as NodeId);
      // An instance may stop before it learns of its removal, which must not keep `run` from working.
      if (args[0] === 'run') forgetRemoval(folder, 'builder-1' as NodeId);
      if (NEEDS_PROCESS.test(args.join(' '))) return project.start(args);
      return { ended: project.call(args), stdout: () => '', signal: () => undefined };
    },
    third: facts.voters.find((id) => id.startsWith('builder-3.')) ?? '',
    async whenUp() {
      await whileConnected(project.state, (swarm) => expectAll(swarm, release, facts));
      for (const { id } of loadRoster(folder).nodes)
        expect(readdirSync(folder.blobs(id as NodeId))).toEqual(facts.blobs);
    },
  });
  const missing = wrongAnswers('busy-swarm', { release, recorded: LATEST.session, now: answers });
  expect(missing, missing.join('\n')).toEqual([]);

  const restored = swarmFolder(join(project.folder, 'restored/swarm'));
  const { machine } = await replay(restored.wal('builder-1' as NodeId));
  expect(detailsIn(machine)).toMatchObject(facts.tasks);
}

async function finishInterruptedRun(release: string): Promise<void> {
  const project = openProject({ RAFT_MANAGER_DIR: undefined });
  const { run, tasks } = unpack<InterruptedRunFacts>(release, 'interrupted-run', project.folder);
  const cwd = join(project.folder, 'repository');
  const list = async () => JSON.parse((await project.run(['runs', 'list', '--json'], { cwd })).stdout);
  expect(await list()).toMatchObject([
    { id: run, state: 'interrupted', counts: { completed: 1, parked: 1, failed: 1 } },
  ]);
  const commands = new Map<string, Command>();
  const answers = await finishRun(project.folder, {
    start(args) {
      const command = project.start(args, { cwd });
      commands.set(args.join(' '), command);
      return command;
    },
  });
  // The answer resumes the run, which ends with its failed task.
  expect(answers.map(({ exitCode }) => exitCode)).toEqual([0, 0, 0, 1, 0, 0]);

  const recorded = (id: string) => asStored(tasks).find((task) => task.id === id);
  expect(JSON.parse(commands.get('review --json')?.stdout() ?? '')).toMatchObject([
    {
      ...recorded('colour'),
      code: 'VERIFY_FAILED',
      choices: ['approve', 'answer', 'retry', 'drop'],
      folder: join(project.folder, 'repository.worktrees', run, 'colour'),
    },
    { ...recorded('broken'), state: 'failed' },
  ]);
  const files = ['early', 'colour', 'copy', 'long', 'broken'].map((name) => git(cwd, 'show', `main:${name}.txt`));
  expect(files).toEqual(['early\n', 'blue\n', 'blue\n', 'begun\nresumed\n', 'fixed\n']);
  expect(git(cwd, 'status', '--porcelain')).toBe('');
  expect(git(cwd, 'branch', '--format=%(refname:short)')).toBe('main\n');
  const directory = join(cwd, '.git/.raft-manager/runs');
  expect(readdirSync(directory).flatMap((key) => readdirSync(join(directory, key)))).toEqual(['history.json']);
  expect(await list()).toMatchObject([{ id: run, state: 'finished', result: { into: 'main' } }]);
}

async function finishProjectRuns(release: string): Promise<void> {
  const project = openProject({ RAFT_MANAGER_DIR: undefined });
  // The tasks and `verify` look there for files of their earlier attempts.
  project.env.HOME = project.folder;
  const { ids, runs } = unpack<ProjectRunsFacts>(release, 'project-runs', project.folder);
  const cwd = join(project.folder, 'repository');
  const start = (args: readonly string[]): Running => startOrCall(project, args, cwd);
  const listed = runs.map(({ id, result, state }) =>
    expect.objectContaining({
      id,
      result: result && expect.objectContaining(result),
      state: state === 'running' ? 'interrupted' : state,
    }),
  );
  await start(['restore', '../swarm.backup', '--agent-file', 'coder.md', '--dir', '../restored']).ended;
  for (const dir of ['.raft-manager', '../restored']) {
    const { stdout } = await start(['runs', 'list', '--dir', dir, '--json']).ended;
    expect(JSON.parse(stdout), dir).toEqual(expect.arrayContaining(listed));
  }
  expect(git(cwd, 'worktree', 'list')).toMatch(new RegExp(`${ids.interrupted}/merge(\\+|--raft) `));

  const answers = await holdRunsSession(project.folder, { ids, start });
  expect(wrongAnswers('project-runs', { release, recorded: LATEST.resumedRun, now: answers })).toEqual([]);
  const names = git(cwd, 'ls-tree', '--name-only', 'main')
    .split('\n')
    .filter((name) => name.endsWith('.txt'));
  expect(Object.fromEntries(names.map((name) => [name, git(cwd, 'show', `main:${name}`)]))).toEqual({
    'colour.txt': 'purple\n',
    'early.txt': 'early\n',
    'extra.txt': 'extra\n',
    'kept.txt': 'kept\n',
    'long.txt': 'begun\nresumed\n',
    'queued.txt': 'once\n',
  });
  expect(git(cwd, 'status', '--porcelain')).toBe('');
  expect(git(cwd, 'branch', '--format=%(refname:short)')).toBe('main\n');
  expect(git(cwd, 'worktree', 'list').trim().split('\n')).toHaveLength(1);
}

async function finishUnattendedRuns(release: string): Promise<void> {
  const project = openProject({ RAFT_MANAGER_DIR: undefined });
  project.env.HOME = project.folder;
  const { ids, runs } = unpack<UnattendedRunsFacts>(release, 'unattended-runs', project.folder);
  const cwd = join(project.folder, 'repository');
  const answers = await holdUnattendedSession(project.folder, {
    ids,
    start: (args, place) => startOrCall(project, args, place),
  });
  expect(wrongAnswers('unattended-runs', { release, recorded: LATEST.unattendedRuns, now: answers })).toEqual([]);

  const shown = async (id: string) =>
    JSON.parse((await project.call(['runs', 'show', id, '--json'], { cwd })).stdout).run;
  const recorded = (id: string) => runs.find((run) => run.id === id);
  expect((await shown(ids.checked)).goal).toMatchObject({ ...recorded(ids.checked)?.goal, status: 'met' });
  const { checks, comments, head, repairRuns } = recorded(ids.followed)?.follow ?? {};
  expect((await shown(ids.followed)).follow).toMatchObject({ checks, comments, head, repairRuns });
  expect(await shown(ids.shared)).toMatchObject({ state: 'finished', result: { into: 'main' } });
  const files = ['connect', 'last', 'left', 'library', 'right'];
  expect(files.map((name) => git(cwd, 'show', `main:${name}.txt`).trim())).toEqual(files);
  expect(git(cwd, 'status', '--porcelain')).toBe('');
}

async function continueBacklogRuns(release: string): Promise<void> {
  const project = openProject({ RAFT_MANAGER_DIR: undefined });
  project.env.HOME = project.folder;
  const { ids } = unpackBacklogRuns(release, project.folder);
  const cwd = join(project.folder, 'repository');
  const answers = await holdBacklogSession(project.folder, { ids, start: (args) => startOrCall(project, args, cwd) });
  expect(wrongAnswers('backlog-runs', { release, recorded: LATEST.backlogRuns, now: answers })).toEqual([]);
  expect(git(cwd, 'show', 'main:CLAUDE.md')).toBe(INSTRUCTIONS.own);
  expect(git(cwd, 'ls-tree', '--name-only', 'main').match(/.*\.txt/g)).toEqual(['1.txt']);
}

async function finishUnfinishedRuns(release: string): Promise<void> {
  const project = openProject({ RAFT_MANAGER_DIR: undefined });
  project.env.HOME = project.folder;
  const { run } = unpack<UnfinishedRunsFacts>(release, 'unfinished-runs', project.folder);
  const cwd = join(project.folder, 'repository');
  const part = git(cwd, 'rev-parse', 'main').trim();
  const answers = await holdUnfinishedSession(run.id, (args) => startOrCall(project, args, cwd));
  expect(wrongAnswers('unfinished-runs', { release, recorded: LATEST.unfinishedRuns, now: answers })).toEqual([]);

  expect(git(cwd, 'ls-tree', '--name-only', 'main').match(/.*\.txt/g)).toEqual(['logo.txt', 'manual.txt']);
  expect(git(cwd, 'show', 'main:logo.txt')).toBe('round\npurple\n');
  expect(git(cwd, 'diff', '--name-only', part, 'main')).toBe('logo.txt\n');
  const { stdout } = await project.call(['runs', 'show', run.id, '--json'], { cwd });
  expect(JSON.parse(stdout).run).toMatchObject({
    state: 'finished',
    result: { into: 'main' },
    goal: { items: [{ state: 'done' }, { state: 'unmet', takenOutBy: 'take-out' }, { state: 'done' }] },
  });
}

/** Runs a client command inside this process, which is cheaper. */
function startOrCall(project: Project, args: readonly string[], cwd: string): Running {
  if (!isClientCommand(args)) return project.start(args, { cwd });
  return { ended: project.call(args, { cwd }), stdout: () => '', signal: () => undefined };
}
